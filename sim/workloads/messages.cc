// Pub/Sub messages, which clients publish and subscribe to at every node.
//
// Each message carries the token of its transaction. So a subscriber can check that the data is
// visible before the message, and at which revision. At the end, the revisions of all tokens
// determine what a subscription had to receive between its first and last revision: exactly those
// messages, in order, and once.
#include <algorithm>
#include <limits>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "channels/subscriptions.h"
#include "sim/workloads/workload.h"
#include "store/reading.h"

namespace ram::sim {
namespace {

constexpr const char* kChannel = "news";
constexpr size_t kListenersMax = 3;  // at one place

class Messages final : public Workload {
 public:
  explicit Messages(const Scene& scene) : Workload(scene) {}

  void act(Place& place, Random& random, Next next) override {
    const uint64_t dice = random.below(12);
    if (dice > 2) return publish(place, std::move(next));
    // As another thread of the process would, if that runs. Most subscriptions last until a fault
    // ends them.
    place.run([this, &place, dice] { dice > 0 ? subscribe(place) : end_one(place); });
    scene_.world.after(Duration(0), std::move(next));
  }

  std::vector<KeyName> keys() const override {
    std::vector<KeyName> keys;
    keys.reserve(published_.size());
    for (const std::string& token : published_) keys.push_back({"tokens", token});
    return keys;
  }

  void saw_all(const StoreOperation& operation) override {
    std::vector<std::pair<uint64_t, std::string>> all;
    for (size_t i = 0; i < operation.keys.size(); ++i) {
      if (operation.seen[i].value) {
        all.emplace_back(operation.seen[i].revision, operation.keys[i].key);
      }
    }
    std::ranges::sort(all);
    for (const auto& listener : listeners_) check(*listener, all);
    check_counts();
  }

 private:
  struct Listener {
    Place* place = nullptr;
    ClusterId cluster;   // at its last message
    uint64_t after = 0;  // it had to receive all messages after this revision,
    uint64_t up_to = 0;  // up to this one
    bool is_open = true;
    std::vector<std::string> heard;
    Subscription subscription;
  };

  static uint64_t revision_at(const Place& place) {
    return store::Reading(place.slot()).revision().value;
  }

  void publish(Place& place, Next next) {
    const std::string token = scene_.calls.next_token();
    published_.push_back(token);
    scene_.calls.write(place,
                       {{.edits = {{.kind = value::OperationKind::kPublish,
                                    .key = {"", kChannel},
                                    .value = token}}},
                        /*tracked=*/true},
                       {}, [next = std::move(next)](const StoreOperation&) { next(); });
  }

  void subscribe(Place& place) {
    const auto is_here = [&place](const auto& each) {
      return each->is_open && each->place == &place;
    };
    if (std::ranges::count_if(listeners_, is_here) >= ptrdiff_t{kListenersMax}) return;
    auto listener = std::make_unique<Listener>();
    Listener& one = *listener;
    const bool by_pattern = listeners_.size() % 2 == 0;
    Result<Subscription> made = place.audience().subscribe(
        {by_pattern ? ChannelKind::kPattern : ChannelKind::kPlain, by_pattern ? "n*" : kChannel},
        [this, &one](const Result<ram::Message>& message) { hear(one, message); });
    if (!made.ok()) return;
    one.place = &place;
    one.cluster = place.core().cluster();
    one.after = one.up_to = revision_at(place);
    one.subscription = *std::move(made);
    listeners_.push_back(std::move(listener));
  }

  void end_one(Place& place) {
    for (const auto& listener : listeners_) {
      if (!listener->is_open || listener->place != &place) continue;
      listener->is_open = false;
      listener->cluster = place.core().cluster();
      listener->up_to = revision_at(place);
      listener->subscription = Subscription();
      return;
    }
  }

  void hear(Listener& listener, const Result<ram::Message>& message) {
    if (!message.ok()) {
      // Its process may be exiting. It received everything up to its last message.
      listener.is_open = false;
      return;
    }
    const Place& place = *listener.place;
    const std::string token(message->text);
    const Version data = look_up(store::Reading(place.slot()), {"tokens", token},
                                 ElapsedMs(std::numeric_limits<int64_t>::min()));
    const std::string what = "message " + token + " came to " + place.name();
    if (!data.value) fail(what + " before its data");
    if (data.revision <= listener.up_to) fail(what + " again, or after a later one");
    listener.cluster = place.core().cluster();
    listener.up_to = data.revision;
    listener.heard.push_back(token);
  }

  // `all`: the messages by revision. Those of a cluster that was lost are not known.
  void check(const Listener& listener, const std::vector<std::pair<uint64_t, std::string>>& all) {
    const Place& place = *listener.place;
    if (listener.cluster != scene_.places.front()->core().cluster()) return;
    const uint64_t up_to = listener.is_open ? revision_at(place) : listener.up_to;
    std::vector<std::string> there;
    for (const auto& [revision, token] : all) {
      if (revision > listener.after && revision <= up_to) there.push_back(token);
    }
    if (there == listener.heard) return;
    std::string text = "a subscriber at " + place.name() + " was to hear, after revision " +
                       std::to_string(listener.after) + ":";
    for (const std::string& token : there) text += " " + token;
    text += "\nand heard:";
    for (const std::string& token : listener.heard) text += " " + token;
    fail(text);
  }

  void check_counts() {
    uint64_t open = 0;
    for (const auto& listener : listeners_) open += listener->is_open ? 1 : 0;
    for (Place* place : scene_.places) {
      const uint64_t known = place->audience().reached_by({ChannelKind::kPlain, kChannel});
      if (known == open) continue;
      fail(place->name() + " knows of " + std::to_string(known) + " subscribers, and there are " +
           std::to_string(open));
    }
  }

  std::vector<std::string> published_;  // their tokens; perhaps without an effect
  std::vector<std::unique_ptr<Listener>> listeners_;
};

}  // namespace

std::unique_ptr<Workload> make_messages(const Scene& scene) {
  return std::make_unique<Messages>(scene);
}

}  // namespace ram::sim

// Watches whose clients move between nodes: when their node dies, falls behind or is removed, or at
// random.
//
// Each transaction writes its token to two keys. A client that receives a change can check that the
// node has it, or a later one. At the end, the revisions of all tokens determine what a client had
// to receive: exactly those changes, in order, and once, across all the nodes it used. If no node
// has the next changes any more, the stream ends and another begins.
#include <algorithm>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "changes/watches.h"
#include "sim/workloads/workload.h"
#include "store/reading.h"

namespace ram::sim {
namespace {

class Watching final : public Workload {
 public:
  explicit Watching(const Scene& scene) : Workload(scene), clients_(kClients) {}

  void act(Place& place, Random& random, Next next) override {
    const uint64_t dice = random.below(8);
    if (dice > 3) return write(place, random, std::move(next));
    // As other threads of the process would, if that runs.
    place.run([this, &place, dice, who = random.below(kClients)] {
      if (dice == 0) leave(clients_[who]);
      if (dice <= 1) go_on(clients_[who], place);
      tell(place);
    });
    scene_.world.after(Duration(0), std::move(next));
  }

  std::vector<KeyName> keys() const override {
    std::vector<KeyName> keys;
    keys.reserve(written_.size());
    for (const std::string& token : written_) keys.push_back({"tokens", token});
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
    for (Place* place : scene_.places) tell(*place);
    for (Client& client : clients_) {
      if (client.hears()) {
        client.streams.back().up_to = store::Reading(client.place->slot()).revision().value;
      }
      for (const Stream& stream : client.streams) check(stream, all);
    }
  }

 private:
  static constexpr const char* kTable = "watched";
  static constexpr size_t kClients = 5;
  static constexpr uint64_t kKeys = 4;

  struct Stream {
    ClusterId cluster;   // at its last change
    uint64_t after = 0;  // it had to receive all changes after this revision,
    uint64_t up_to = 0;  // up to this one
    std::vector<std::string> heard;
  };
  struct Client {
    // Its process may be gone.
    bool hears() const { return place != nullptr && place->lives() && place->life() == life; }

    Place* place = nullptr;  // null: not watching
    uint64_t life = 0;
    ram::Watch watch;
    std::optional<ram::Place> last;  // nullopt: start a new stream
    std::vector<Stream> streams;
  };

  void write(Place& place, Random& random, Next next) {
    const std::string token = scene_.calls.next_token();
    written_.push_back(token);
    const std::string key = std::to_string(random.below(kKeys));
    const auto put = [&token](const std::string& name) {
      return Edit{.kind = value::OperationKind::kPut, .key = {kTable, name}, .value = token};
    };
    scene_.calls.write(place, {{.edits = {put("a" + key), put("b" + key)}}, /*tracked=*/true}, {},
                       [next = std::move(next)](const StoreOperation&) { next(); });
  }

  static void tell(Place& place) {
    while (place.watches().tell()) {
    }
  }

  // Resumes the watch at `place`, once that node knows the client's position.
  void go_on(Client& client, Place& place) {
    if (client.hears()) return;
    if (!client.last || !place.watches().history().is_ahead(*client.last)) {
      return begin(client, place);
    }
    place.deliver([this, &client, &place](node::NodeCore& core, Instant now) {
      core.fence(now, now + std::chrono::seconds(2), node::Trust::kLeader,
                 [this, &client, &place](const Status& status) {
                   if (status.ok() && !client.hears()) begin(client, place);
                 });
    });
  }

  void begin(Client& client, Place& place) {
    Result<ram::Watch> made = place.watches().watch(
        {.table = kTable, .key = {}}, client.last,
        [this, &client](const Result<Change>& change) { hear(client, change); });
    if (!made.ok()) {
      if (made.status().code() == Code::kInvalid) client.last.reset();
      return;
    }
    client.place = &place;
    client.life = place.life();
    client.watch = *std::move(made);
    if (client.last) return;
    client.last = client.watch.place();
    client.streams.push_back({.cluster = place.core().cluster(),
                              .after = client.last->revision,
                              .up_to = client.last->revision,
                              .heard = {}});
  }

  void hear(Client& client, const Result<Change>& change) {
    if (!change.ok()) {
      client.place = nullptr;
      return;
    }
    const Place& place = *client.place;
    const std::string token(change->value.value_or(""));
    const std::string what = "the change of " + std::string(change->key) + " to " + token +
                             " was told at " + place.name();
    const Version data = look_up(store::Reading(place.slot()), {kTable, std::string(change->key)},
                                 ElapsedMs(std::numeric_limits<int64_t>::min()));
    if (data.revision < change->place.revision) fail(what + " before it was there");
    if (!changes::is_before(*client.last, change->place)) fail(what + " again, or too late");
    Stream& stream = client.streams.back();
    stream.cluster = place.core().cluster();
    stream.up_to = change->place.revision;
    stream.heard.push_back(std::string(change->key.substr(0, 1)) + token);
    client.last = change->place;
    // Some clients leave between two changes of one transaction.
    if (stream.heard.size() % 7 == 0) leave(client);
  }

  static void leave(Client& client) {
    client.place = nullptr;
    client.watch = ram::Watch();
  }

  // `all`: the tokens by revision. Those of a cluster that was lost are not known.
  void check(const Stream& stream, const std::vector<std::pair<uint64_t, std::string>>& all) {
    if (stream.cluster != scene_.places.front()->core().cluster()) return;
    std::vector<std::string> there;
    for (const auto& [revision, token] : all) {
      if (revision <= stream.after || revision > stream.up_to) continue;
      there.push_back("a" + token);
      there.push_back("b" + token);
    }
    if (there.size() == stream.heard.size() + 1) there.pop_back();
    if (there == stream.heard) return;
    std::string text =
        "who watched was to hear, after revision " + std::to_string(stream.after) + ":";
    for (const std::string& token : there) text += " " + token;
    text += "\nand heard:";
    for (const std::string& token : stream.heard) text += " " + token;
    fail(text);
  }

  std::vector<std::string> written_;  // their tokens; perhaps without an effect
  std::vector<Client> clients_;
};

}  // namespace

std::unique_ptr<Workload> make_watching(const Scene& scene) {
  return std::make_unique<Watching>(scene);
}

}  // namespace ram::sim

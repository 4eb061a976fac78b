// Clients of RAM.CHANGES. Each call goes to any node, passes a read barrier, and may block. COUNT
// is so small that most replies end inside a transaction.
//
// Each transaction writes its token to three keys with the watched prefix, and to one without. At
// the end, the tokens' revisions determine what a client had to receive between its first and last
// position: exactly those changes, in order, and once. After GONE it starts a new stream.
#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "changes/change_page.h"
#include "changes/page.h"
#include "changes/watches.h"
#include "sim/workloads/workload.h"

namespace ram::sim {
namespace {
namespace change_pages {

constexpr const char* kTable = "paged";
constexpr const char* kPrefix = "in:";
constexpr const char* kKeys[] = {"in:a", "in:b", "in:c"};
constexpr size_t kClients = 3;

// What a client has received between two positions.
struct Stream {
  ClusterId cluster;
  ram::Place first;
  ram::Place last;
  std::vector<std::string> received;
};

struct Call {
  bool has_lost_its_node() const { return !place->lives() || place->life() != life; }

  Place* place = nullptr;
  uint64_t life = 0;
  bool blocks = false;
  size_t skipped_max = 0;
  ChangePage page;
  std::unique_ptr<ChangeWait> wait = nullptr;  // null: it is not blocked
};

struct Client {
  std::shared_ptr<Call> call;  // shared with its callbacks; null: there is none
  bool has_position = false;
  std::vector<Stream> streams;
};

class ChangePages final : public Workload {
 public:
  explicit ChangePages(const Scene& scene) : Workload(scene), clients_(kClients) {}

  void act(Place& place, Random& random, Next next) override {
    if (random.one_in(8)) return write(place, std::move(next));
    Client& client = clients_[random.below(kClients)];
    if (client.call == nullptr || client.call->has_lost_its_node()) {
      start(client, place, random);
    } else if (client.call->wait != nullptr) {
      look_at_wait(client, /*times_out=*/random.one_in(8));
    }
    next();
  }

  std::vector<KeyName> keys() const override {
    std::vector<KeyName> keys;
    keys.reserve(tokens_.size());
    for (const std::string& token : tokens_) keys.push_back({"tokens", token});
    return keys;
  }

  void saw_all(const StoreOperation& operation) override {
    std::vector<std::pair<uint64_t, std::string>> applied;
    for (size_t i = 0; i < operation.keys.size(); ++i) {
      if (operation.seen[i].value) {
        applied.emplace_back(operation.seen[i].revision, operation.keys[i].key);
      }
    }
    std::ranges::sort(applied);
    for (const Client& client : clients_) {
      for (const Stream& stream : client.streams) check(stream, applied);
    }
  }

 private:
  void write(Place& place, Next next) {
    const std::string token = scene_.calls.next_token();
    tokens_.push_back(token);
    const auto put = [&token](const char* key) {
      return Edit{.kind = value::OperationKind::kPut, .key = {kTable, key}, .value = token};
    };
    scene_.calls.write(
        place,
        {{.edits = {put(kKeys[0]), put(kKeys[1]), put("other"), put(kKeys[2])}}, /*tracked=*/true},
        {}, [next = std::move(next)](const StoreOperation&) { next(); });
  }

  void start(Client& client, Place& place, Random& random) {
    const auto call = std::make_shared<Call>();
    call->place = &place;
    call->life = place.life();
    call->blocks = random.one_in(2);
    call->skipped_max = random.between(1, 200);
    call->page = {.table = kTable,
                  .key = kPrefix,
                  .is_prefix = true,
                  .count_max = random.between(1, 8),
                  .bytes_max = random.between(1, 100)};
    client.call = call;
    place.deliver([this, &client, call](node::NodeCore& core, Instant now) {
      core.fence(now, now + std::chrono::seconds(2), node::Trust::kLeader,
                 [this, &client, call](const Status& status) {
                   if (client.call != call) return;
                   status.ok() ? on_fenced(client) : client.call.reset();
                 });
    });
  }

  void on_fenced(Client& client) {
    Place& place = *client.call->place;
    const changes::History& history = place.watches().history();
    const ClusterId cluster = place.core().cluster();
    if (!client.has_position || client.streams.back().cluster != cluster) {
      client.streams.push_back(
          {.cluster = cluster, .first = history.now(), .last = history.now(), .received = {}});
      client.has_position = true;
    }
    const ram::Place position = client.streams.back().last;
    if (position.revision > history.now().revision) {
      fail("after a read barrier, " + place.name() + " is behind the position " + position.text());
    }
    client.call->page.place = position;
    read(client);
  }

  // Replies, or blocks.
  void read(Client& client) {
    Call& call = *client.call;
    ChangePage& page = call.page;
    changes::Watches& watches = call.place->watches();
    Stream& stream = client.streams.back();
    const Status status =
        changes::fill_page(watches.history(), page, call.skipped_max, [&](const Change& change) {
          stream.received.push_back(std::string(change.key) + "=" +
                                    std::string(change.value.value_or("")));
        });
    if (page.count > page.count_max) fail("a reply of RAM.CHANGES has more changes than COUNT");
    if (status.ok() && page.count == 0 && std::exchange(call.blocks, false)) {
      call.wait = std::make_unique<ChangeWait>();
      Result<ram::Watch> watch =
          watches.watch({.table = kTable, .key = kPrefix}, page.place, call.wait->listener([] {}));
      if (watch.ok()) return call.wait->start(*std::move(watch));
    }
    if (status.ok() || page.count > 0) {
      stream.last = page.place;
    } else if (status.code() == Code::kInvalid) {
      client.has_position = false;
    }
    client.call.reset();
  }

  void look_at_wait(Client& client, bool times_out) {
    const std::shared_ptr<Call> call = client.call;
    call->place->run([this, &client, call, times_out] {
      if (client.call != call || call->has_lost_its_node()) return;
      while (call->place->watches().tell()) {
      }
      if (!call->wait->is_woken() && !times_out) return;
      call->page.place = call->wait->stop();
      const bool is_same_cluster = call->place->core().cluster() == client.streams.back().cluster;
      is_same_cluster ? read(client) : client.call.reset();
    });
  }

  // `applied`: the tokens by revision. Those of a cluster that was lost are not known.
  void check(const Stream& stream, const std::vector<std::pair<uint64_t, std::string>>& applied) {
    if (stream.cluster != scene_.places.front()->core().cluster()) return;
    std::vector<std::string> expected;
    size_t certain = 0;  // the others are of the transaction in which the last position lies
    for (const auto& [revision, token] : applied) {
      if (revision <= stream.first.revision || revision > stream.last.revision) continue;
      for (const char* const key : kKeys) expected.push_back(key + ("=" + token));
      if (revision < stream.last.revision || stream.last.left == 0) certain = expected.size();
    }
    expected.resize(std::clamp(stream.received.size(), certain, expected.size()));
    const auto [wanted, got] = std::ranges::mismatch(expected, stream.received);
    if (wanted == expected.end() && got == stream.received.end()) return;
    fail("RAM.CHANGES lost or repeated a change between " + stream.first.text() + " and " +
         stream.last.text() + ": expected " + (wanted == expected.end() ? "none" : *wanted) +
         ", got " + (got == stream.received.end() ? "none" : *got));
  }

  std::vector<std::string> tokens_;  // perhaps without an effect
  std::vector<Client> clients_;
};

}  // namespace change_pages
}  // namespace

std::unique_ptr<Workload> make_change_pages(const Scene& scene) {
  return std::make_unique<change_pages::ChangePages>(scene);
}

}  // namespace ram::sim

// A model of clients that cache what they read, and drop what CLIENT TRACKING invalidates. For
// every order of events between the clients, the server and the node: no client ends with a stale
// value, and no reply overtakes the invalidation for a write that was acknowledged before its
// request. A write of a key that no client caches delays no client.
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "resp/push/tracking.h"
#include "resp/testing/fake_cluster.h"
#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {

constexpr uint64_t kKeys = 4;
constexpr std::string_view kNone = "none";
constexpr std::string_view kUnrelated = "unrelated";

// Adds the words of the first reply to `words`; returns its type.
char take_reply(std::string_view& bytes, std::vector<std::string>& words) {
  const size_t end = bytes.find("\r\n");
  const char type = bytes.front();
  const std::string line(bytes.substr(1, end - 1));
  bytes.remove_prefix(end + 2);
  if (type == '*' || type == '>') {
    for (int left = std::stoi(line); left > 0; --left) take_reply(bytes, words);
  } else if (line == "-1") {
    words.emplace_back(kNone);
  } else if (type == '$') {
    const size_t size = std::stoul(line);
    words.emplace_back(bytes.substr(0, size));
    bytes.remove_prefix(size + 2);
  } else {
    words.push_back(type == '_' ? std::string(kNone) : line);
  }
  return type;
}

// The request that a reply belongs to.
struct Asked {
  std::vector<std::string> read = {};  // the keys whose values the reply has
  std::string written = {};            // the key that is set to `value`; empty: none
  std::string value = {};
  size_t acknowledged = 0;  // how many writes were acknowledged when it was sent
};

using Values = std::map<std::string, std::string>;

// What a client had cached when it got a reply.
struct Observation {
  Values kept;
  size_t acknowledged;  // as in Asked
};

// Each is empty, or describes a violation.
struct ModelResult {
  std::string old_value;
  std::string late_invalidation;
  std::string needless_wait;
};

class TrackingModelTest : public FrontTest {
 protected:
  struct Cache {
    void hear() {
      const std::string received = client.replies();
      std::set<std::string> own;  // written, and not invalidated since
      for (std::string_view bytes = received; !bytes.empty();) {
        std::vector<std::string> words;
        const char type = take_reply(bytes, words);
        if (type == '>') {
          if (words.at(1) == kNone) {
            kept.clear();
            own.clear();
          } else {
            kept.erase(words.at(1));
            own.erase(words.at(1));
          }
          continue;
        }
        const Asked about = std::move(asked.front());
        asked.pop_front();
        if (type != '-') {
          for (size_t i = 0; i < about.read.size(); ++i) kept[about.read[i]] = words.at(i);
          // With BCAST a client may keep what it wrote; otherwise only to a key that it tracks.
          if (!about.written.empty() && (broadcasts || kept.contains(about.written))) {
            kept[about.written] = about.value;
            own.insert(about.written);
          }
        }
        observations.push_back({kept, about.acknowledged});
      }
      if (!no_loop && !own.empty()) missed_own = *own.begin();
    }

    TestClient& client;
    bool opts_in = false;
    bool opts_out = false;
    bool broadcasts = false;
    bool no_loop = false;
    std::deque<Asked> asked = {};
    Values kept = {};
    std::vector<Observation> observations = {};
    std::string missed_own = {};  // a key whose write was answered without its invalidation
  };

  void send(Cache& cache, const std::vector<std::string>& words, Asked about = {}) {
    cache.client.type(request(words));
    about.acknowledged = states_.size() - 1 + unapplied_.size();
    cache.asked.push_back(std::move(about));
  }

  static std::string any_key(Random& random) { return "k" + std::to_string(random.below(kKeys)); }

  void act(Cache& cache, Random& random) {
    if (cache.opts_in) send(cache, {"CLIENT", "CACHING", "YES"});
    if (cache.opts_out && random.one_in(4)) {
      send(cache, {"CLIENT", "CACHING", "NO"});
      return send(cache, {"GET", std::string(kUnrelated)});
    }
    const std::string a = any_key(random), b = any_key(random), c = any_key(random);
    const std::string value = std::to_string(++last_value_);
    switch (random.below(9)) {
      case 0:
        return send(cache, {"MGET", a, b, c}, {.read = {a, b, c}});
      case 1:
        send(cache, {"MULTI"});
        send(cache, {"GET", a});
        send(cache, {"GET", b});
        return send(cache, {"EXEC"}, {.read = {a, b}});
      case 2:
        send(cache, {"MULTI"});
        send(cache, {"GET", a});
        send(cache, {"SET", b, value});
        return send(cache, {"EXEC"}, {.read = {a}, .written = b, .value = value});
      case 3:
      case 4:
        return send(cache, {"SET", a, value}, {.written = a, .value = value});
      case 5:
        // PING asks the node for its status while a write is pending, and ECHO does not.
        return random.one_in(2) ? send(cache, {"PING"}) : send(cache, {"ECHO", "x"});
      default:
        return send(cache, {"GET", a}, {.read = {a}});
    }
  }

  void write(TestClient& writer, Random& random) {
    const std::string value = std::to_string(++last_value_);
    if (random.one_in(50)) return writer.type("FLUSHDB\r\n");
    switch (random.below(8)) {
      case 0:
      case 1:
        return writer.type(request({"DEL", any_key(random)}));
      case 2:
        return writer.type(request({"MSET", any_key(random), value, any_key(random), value}));
      default:
        return writer.type(request({"SET", any_key(random), value}));
    }
  }

  void hear_changes() {
    while (fake_node().cluster().watches().tell()) {
    }
  }

  // ---- the node, a follower that may lag ----

  void record_state() {
    const Moment now = node_->moment();
    Values& state = states_.emplace_back();
    for (uint64_t i = 0; i < kKeys; ++i) {
      const std::string key = "k" + std::to_string(i);
      const std::optional<Found> found = now.get("0", key);
      state[key] = found ? found->value : kNone;
    }
  }

  // Another node has acknowledged it.
  void write_elsewhere(Random& random) {
    const std::string key = random.one_in(3) ? std::string(kUnrelated) : any_key(random);
    unapplied_.emplace_back(key, std::to_string(++last_value_));
    fake_node().unapplied_keys.push_back(key);
    if (random.one_in(10)) fake_node().pending_key = "";  // the node cannot list the keys
  }

  void apply_log() {
    for (const auto& [key, value] : std::exchange(unapplied_, {})) {
      Batch batch;
      batch.put("0", key, value);
      ASSERT_TRUE(fake_node().cluster().commit(std::move(batch)).ok());
      record_state();
      fake_node().unapplied_keys.pop_front();
      ++fake_node().applied_records;
    }
    fake_node().pending_key.reset();
  }

  bool run_write() {
    apply_log();
    if (fake_node().run_writes(1) == 0) return false;
    record_state();
    return true;
  }

  void run_fence(bool has_quorum) {
    if (has_quorum) apply_log();
    if (!has_quorum) fake_node().fence_status = [] { return Status::unavailable("no quorum"); };
    fake_node().run_fences(1);
    fake_node().fence_status = nullptr;
  }

  // ---- a run ----

  void step(std::vector<Cache>& caches, TestClient& writer, Random& random) {
    switch (random.below(12)) {
      case 0:
        return write(writer, random);
      case 1:
        return random.one_in(2) ? write_elsewhere(random) : write(writer, random);
      case 2:
      case 3: {
        Cache& cache = caches[random.below(caches.size())];
        for (uint64_t left = 1 + random.below(3); left > 0; --left) act(cache, random);
        return;
      }
      case 4:
      case 5:
        for (uint64_t left = 1 + random.below(2); left > 0; --left) run_write();
        return;
      case 6:
        fake_node().run_calls();
        return run_fence(/*has_quorum=*/!random.one_in(30));
      case 7:
        return random.one_in(20) ? fake_node().miss_changes() : hear_changes();
      default:
        front_->turn();
        for (Cache& cache : caches) cache.hear();
    }
  }

  ModelResult run(uint64_t seed) {
    Random random(seed);
    FrontOptions options;
    options.keys_per_turn = 2;
    if (random.one_in(5)) options.tracked_keys_max = kKeys - 1;
    make_front(std::move(options));
    fake_node().lease = !random.one_in(3);
    TestClient& writer = connect();
    std::vector<Cache> caches;
    for (const std::string_view how :
         {"", " NOLOOP", " OPTIN", " OPTOUT", " BCAST PREFIX k", " BCAST PREFIX k NOLOOP"}) {
      caches.push_back({.client = connect(),
                        .opts_in = how == " OPTIN",
                        .opts_out = how == " OPTOUT",
                        .broadcasts = how.starts_with(" BCAST"),
                        .no_loop = how.ends_with("NOLOOP")});
      ask(caches.back().client, "HELLO 3\r\nCLIENT TRACKING ON" + std::string(how) + "\r\n");
    }
    states_.clear();
    record_state();
    fake_node().cluster().tell_at_once(false);
    for (int steps = 0; steps < 200; ++steps) step(caches, writer, random);
    fake_node().cluster().tell_at_once(true);
    for (bool goes_on = true; goes_on;) {
      wakes_ = 0;
      front_->turn();
      for (Cache& cache : caches) cache.hear();
      hear_changes();
      goes_on = run_write() || fake_node().run_fences() + fake_node().run_calls() + wakes_ > 0;
    }
    return {old_value(caches, writer), late_invalidation(caches), needless_wait(caches, random)};
  }

  // Requires: no request is under way, and the node has applied its log.
  std::string needless_wait(std::vector<Cache>& caches, Random& random) {
    fake_node().lease = true;
    fake_node().unapplied_keys.emplace_back(kUnrelated);
    for (size_t at = 0; at < caches.size(); ++at) {
      send(caches[at], {"GET", any_key(random)});
      for (int turns = 0; turns < 3; ++turns) front_->turn();
      caches[at].hear();
      if (!caches[at].asked.empty()) return "client " + std::to_string(at) + " waits";
    }
    fake_node().unapplied_keys.clear();
    ++fake_node().applied_records;
    return {};
  }

  // After a reply, each cached value must have been current at some time since the request.
  std::string late_invalidation(const std::vector<Cache>& caches) const {
    for (size_t at = 0; at < caches.size(); ++at) {
      const std::string client = "client " + std::to_string(at);
      if (!caches[at].asked.empty()) return client + " lacks a reply";
      if (!caches[at].missed_own.empty()) {
        return client + " wrote " + caches[at].missed_own +
               ", and got the reply without its invalidation";
      }
      for (const Observation& seen : caches[at].observations) {
        const auto since = states_.begin() + static_cast<ptrdiff_t>(seen.acknowledged);
        for (const auto& kept : seen.kept) {
          const auto has_it = [&](const Values& state) {
            return state.at(kept.first) == kept.second;
          };
          if (std::any_of(since, states_.end(), has_it)) continue;
          return client + " got a reply while it had an overwritten value of " + kept.first;
        }
      }
    }
    return {};
  }

  static std::string difference(size_t client, const std::string& key, const std::string& kept,
                                const std::string& now) {
    return "client " + std::to_string(client) + " has " + kept + " for " + key + ", which is " +
           now;
  }

  std::string old_value(std::vector<Cache>& caches, TestClient& writer) {
    writer.replies();
    for (uint64_t i = 0; i < kKeys; ++i) {
      const std::string key = "k" + std::to_string(i);
      const std::string reply = ask(writer, request({"GET", key}));
      std::string_view bytes = reply;
      std::vector<std::string> words;
      take_reply(bytes, words);
      const std::string& now = words.at(0);
      for (size_t at = 0; at < caches.size(); ++at) {
        caches[at].hear();
        const auto kept = caches[at].kept.find(key);
        if (kept == caches[at].kept.end() || kept->second == now) continue;
        return difference(at, key, kept->second, now);
      }
    }
    return {};
  }

  uint64_t last_value_ = 0;
  std::vector<Values> states_;  // before the first write, and after each
  std::vector<std::pair<std::string, std::string>> unapplied_;
};

constexpr uint64_t kSeeds = 400;

TEST_F(TrackingModelTest, NobodyKeepsAnOldValue) {
  for (uint64_t seed = 0; seed < kSeeds; ++seed) {
    ASSERT_EQ(run(seed).old_value, "") << "seed " << seed;
  }
}

TEST_F(TrackingModelTest, NoReplyOvertakesAnInvalidation) {
  for (uint64_t seed = kSeeds; seed < 2 * kSeeds; ++seed) {
    ASSERT_EQ(run(seed).late_invalidation, "") << "seed " << seed;
  }
}

TEST_F(TrackingModelTest, AnUnrelatedWriteDelaysNobody) {
  for (uint64_t seed = 0; seed < kSeeds / 4; ++seed) {
    ASSERT_EQ(run(seed).needless_wait, "") << "seed " << seed;
  }
}

}  // namespace
}  // namespace ram::resp

// Subscribers come and go at all nodes, while messages are lost and nodes restart or are cut off.
#include <gtest/gtest.h>

#include <array>
#include <map>
#include <memory>
#include <string>
#include <variant>

#include "base/random.h"
#include "channels/subscriptions.h"
#include "sim/plays/test_play.h"

namespace ram::sim::subscriber_counts {
namespace {

using namespace std::chrono_literals;

constexpr size_t kNodes = 3;
constexpr std::array kKinds = {ChannelKind::kPlain, ChannelKind::kPattern, ChannelKind::kSharded};

// The subscribing clients of all nodes, and the checker of their counts.
class Clients {
 public:
  explicit Clients(Script& script) : script_(script) {}

  // False: the node accepts no subscription yet. Channels have long names, so that a transfer takes
  // several steps.
  bool subscribe(size_t node, uint64_t number, uint64_t subscribers = 1) {
    const ChannelKind kind = kKinds[number % kKinds.size()];
    const std::string padding(kind == ChannelKind::kPattern ? 0 : 2'000, '.');
    const channels::Topic topic{kind, std::to_string(number) + padding};
    Result<Subscription> made = audience(node).subscribe(view_of(topic), [](const auto&) {});
    if (!made.ok()) return false;
    made->count_as(subscribers);
    at_[node][number] = {topic, subscribers, *std::move(made)};
    return true;
  }
  void churn(size_t node) {
    subscribe(node, 0);
    for (uint64_t left = random_.one_in(3) ? 60 : 2; left > 0; --left) {
      const uint64_t number = random_.between(1, 50);
      if (at_[node].erase(number) == 0) subscribe(node, number, random_.between(1, 3));
    }
  }
  void disconnect(size_t node) { at_[node].clear(); }

  // Requires: all earlier changes at other nodes were confirmed.
  void expect_counted_when_confirmed(size_t node) {
    audience(node).set_wake([] {});
    const auto is_confirmed = std::make_shared<bool>(false);
    at_[node].at(0).subscription.when_counted([this, is_confirmed] {
      if (!script_.failure().empty()) return;
      script_.expect(all_count_all(), "a confirmed change is not counted");
      *is_confirmed = true;
    });
    script_.expect(script_.pass_until([&] { return *is_confirmed; }), "it is never confirmed");
  }
  void expect_counted_soon() {
    script_.pass(3s);
    script_.expect(all_count_all(), "the counts stay wrong");
  }

 private:
  struct Client {
    channels::Topic topic;
    uint64_t subscribers = 0;
    Subscription subscription;
  };

  channels::Subscriptions& audience(size_t node) { return script_.at(node).audience(); }
  bool all_count_all() {
    channels::Counts expected;
    for (const auto& clients : at_) {
      for (const auto& [number, client] : clients) expected[client.topic] += client.subscribers;
    }
    for (size_t node = 0; node < kNodes; ++node) {
      channels::Counts counted;
      for (const ChannelKind kind : kKinds) {
        audience(node).for_each(kind, [&](std::string_view name, uint64_t subscribers) {
          counted[{kind, std::string(name)}] = subscribers;
        });
      }
      if (counted != expected) return false;
    }
    return true;
  }

  Script& script_;
  Random random_{1};
  std::array<std::map<uint64_t, Client>, kNodes> at_;
};

TEST(CountingSubscribers, AConfirmedChangeIsCountedDespiteLossRepeatsAndReordering) {
  expect_well([](Script& s) {
    if (!s.found()) return false;
    s.network().set_weather({.late = 0.1, .late_max = 80ms, .repeat = 0.2});
    s.lose([random = Random(2)](size_t, size_t, const node::Frame& frame) mutable {
      return (std::holds_alternative<node::SubscriberUpdate>(frame.message) ||
              std::holds_alternative<node::SubscriberAck>(frame.message)) &&
             random.one_in(20);
    });
    Clients clients(s);
    for (size_t round = 0; round < 90 && s.failure().empty(); ++round) {
      clients.churn(round % kNodes);
      clients.expect_counted_when_confirmed(round % kNodes);
    }
    return true;
  });
}

// A short partition leaves a gap. After a long one, the nodes have forgotten each other's counts.
TEST(CountingSubscribers, TheyAreRightAgainAfterAPartition) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    Clients clients(s);
    for (const Duration length : {200ms, 2'000ms, 700ms}) {
      s.isolate(s.at(0));
      for (size_t round = 0; round < 4 * kNodes; ++round) {
        clients.churn(round % kNodes);
        s.pass(length / 12);
      }
      s.rejoin(s.at(0));
      clients.expect_counted_soon();
    }
    return true;
  };
  expect_well(play);
}

// It keeps its member id, and soon has more changes than the others have seen of its predecessor.
TEST(CountingSubscribers, AResumedNodeIsCountedAnew) {
  expect_well_on_disks([](Script& s) {
    if (!s.found() || !s.settle()) return false;
    Clients clients(s);
    const size_t node = s.other(0, {&s.leader()}).number();
    for (size_t each = 0; each < kNodes; ++each) clients.subscribe(each, 1);
    clients.expect_counted_soon();
    clients.disconnect(node);
    s.at(node).crash();
    s.at(node).start();
    if (!s.pass_until([&] { return clients.subscribe(node, 2); }, 500ms)) return false;
    clients.subscribe(node, 3);
    clients.expect_counted_soon();
    return true;
  });
}

TEST(CountingSubscribers, EachNameIsSentOnceThoughEveryMessageArrivesTwice) {
  expect_well([](Script& s) {
    if (!s.found()) return false;
    s.network().set_weather({.repeat = 1});
    const auto sent = std::make_shared<size_t>(0);
    s.lose([sent](size_t, size_t, const node::Frame& frame) {
      const auto* message = std::get_if<node::SubscriberUpdate>(&frame.message);
      if (message != nullptr && message->update) *sent += message->update->counts.size();
      return false;
    });
    Clients clients(s);
    for (uint64_t number = 0; number < 60; ++number) clients.subscribe(0, number);
    clients.expect_counted_when_confirmed(0);
    clients.subscribe(0, 60);
    clients.expect_counted_when_confirmed(0);
    s.expect(*sent == 61 * (kNodes - 1), "names are sent more than once");
    return true;
  });
}

}  // namespace
}  // namespace ram::sim::subscriber_counts

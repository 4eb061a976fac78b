// Holds +switch-master back from ioredis while the client may be reconnecting.
//
// On that message, ioredis drops its connection to the master and reconnects. But if the connection
// has closed already, and the message arrives while ioredis asks the Sentinels, it cancels that
// attempt and never starts another (ioredis 5.9, FailoverDetector and SentinelConnector.connect).
//
// So ioredis needs the message only when its node hangs, and must not get it soon after its node's
// process has ended. Membership does not tell the two apart, so this probes the members' ports. If
// the old master hangs, the message is sent at once. Otherwise it waits until the cluster has been
// stable for a while. A client that has reconnected by then has replaced its subscription.
//
// Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "resp/push/sentinel_events.h"
#include "resp/push/subscriber.h"
#include "resp/push/topic.h"

namespace ram::resp {

enum class PortState : uint8_t {
  kAnswers,
  kClosed,  // the process has ended
  kSilent,  // the process is frozen, or its host is down or cut off
};
using PortStates = std::map<std::string, PortState>;
// Probes peer addresses, and calls `done` later. A call cancels the one before.
using PortProber = std::function<void(const std::set<std::string>& addresses,
                                      std::function<void(const PortStates&)> done)>;

// `name` is that of CLIENT SETINFO LIB-NAME.
SentinelLibrary sentinel_library_named(std::string_view name);

class HeldSwitches {
 public:
  // The delay after any change, in calls of sweep(). It also applies to a client without a library
  // name, which may be ioredis before 5.8.
  static constexpr uint64_t kSweepsAfterChange = 1;
  // The delay for ioredis after a node was lost. It covers the client's longest backoff, and a
  // Sentinel that times out.
  static constexpr uint64_t kSweepsAfterLoss = 5;
  // For one client. The oldest are dropped.
  static constexpr size_t kMessagesMax = 256;

  // Nothing is held before this.
  void start(PortProber prober) { prober_ = std::move(prober); }

  // Returns false if the caller should send `message` itself. `topic` is the subscription.
  bool hold(Subscriber& subscriber, const Topic& topic, const SharedBytes& message);
  // The subscription has ended.
  void forget(Subscriber& subscriber, const Topic& topic);

  // Call it for each change, before hold() gets its messages.
  void on_change(const SentinelView& before, const SentinelView& now);
  // Call it for each view, after its messages. Null: the node can name no master.
  void on_view(const SentinelView* view);
  // Call it about once a second.
  void sweep() { ++sweeps_; }

 private:
  struct Held {
    Subscriber* subscriber = nullptr;
    std::vector<SharedBytes> messages;
  };

  void note_change() { change_settles_ = sweeps_ + kSweepsAfterChange; }
  void note_loss();
  void on_probed(const PortStates& states);
  bool is_due(SentinelLibrary library) const;

  PortProber prober_;
  std::map<uint64_t, Held> held_;  // by client id
  // Peer addresses: of the old master and the lost members, until they have been probed; and those
  // that the last probe found closed.
  std::set<std::string> suspects_;
  std::set<std::string> closed_;
  uint64_t sweeps_ = 0;
  uint64_t change_settles_ = 0;  // at this value of sweeps_
  uint64_t loss_settles_ = 0;
};

}  // namespace ram::resp

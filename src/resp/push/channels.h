// The pub/sub subscriptions of one front's clients, and the delivery of messages to them.
//
// The front subscribes at the node once for each channel or pattern, however many clients want it,
// and gets each message once. A message is encoded once for each protocol version. Connections
// share the bytes of a large one.
//
// No message is dropped silently. A client that does not read its messages is closed
// (Subscriber::tell), and so is a client whose subscription has ended at the node.
//
// After a client subscribes or unsubscribes, its output is held back until the other nodes have the
// new count. So a PUBLISH that follows the confirmation counts it, on any node.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/function_ref.h"
#include "base/hash_slot.h"
#include "base/log.h"
#include "ram/node.h"
#include "ram/status.h"
#include "resp/protocol/reply.h"
#include "resp/push/completions.h"
#include "resp/push/held_switches.h"
#include "resp/push/sentinel_events.h"
#include "resp/push/subscriber.h"
#include "resp/push/topic.h"
#include "resp/push/topic_counts.h"

namespace ram::resp {

// Where clients of RESP2 receive invalidations.
inline constexpr std::string_view kInvalidationChannel = "__redis__:invalidate";

class Channels {
 public:
  // The references outlive this.
  Channels(Node& node, std::shared_ptr<Completions> completions, Log& log,
           TopicCounts& topic_counts, const MasterNames& master_names);

  // Fails, with the reason, if the node accepts no subscription now. Both functions are idempotent.
  Status subscribe(Subscriber& subscriber, const Topic& topic);
  void unsubscribe(Subscriber& subscriber, const Topic& topic);
  // Unsubscribes the client from all topics.
  void forget(Subscriber& subscriber);

  // The number of clients of this front that subscribe to `topic`.
  size_t subscribers(const Topic& topic) const;
  // Calls `each` with the name of every topic of that kind that they subscribe to.
  void for_each_topic(ChannelKind kind, FunctionRef<void(const std::string&)> each) const;
  // The size of the shared messages. Each counts once, until the last connection has sent it.
  size_t unread_bytes() const { return *unread_bytes_; }
  // Makes a shared message of `bytes`.
  SharedBytes share(std::string bytes) const;

  // Whether the messages of `topic` come from this node itself, so that a partition does not stop
  // them.
  static bool is_local(const Topic& topic);

  // Whether a client subscribes to a topic that is not local.
  bool has_cluster_topics() const;

  // Delivers a message, or the end of a subscription, that came from the node.
  void deliver(const Completed::Heard& heard);
  // Whether `heard` is an ordinary message for a few clients.
  bool is_light(const Completed::Heard& heard) const;
  // Call it for each entry of the client in Completed::counted.
  static void on_counted(Subscriber& subscriber);
  // Closes the subscribers of all topics that are not local.
  void dismiss_all(std::string_view why);
  // Closes the subscribers of all topics that may match a keyspace notification.
  void dismiss_key_event_subscribers(std::string_view why);
  // Ends the subscriptions to shard channels outside `range`, after the messages in flight are
  // delivered.
  void end_outside(SlotRange range);
  // Delivers a message only to the subscribers on this front.
  void tell_here(std::string_view channel, std::string_view text);
  // Call it about once a second.
  void sweep();
  HeldSwitches& held_switches() { return held_switches_; }

 private:
  // The clients that subscribe to one channel or pattern.
  struct TopicSubscribers {
    uint64_t number = 0;                      // its id in Completed::Heard
    std::optional<Subscription> at_node;      // empty: ended, or not accepted yet
    std::map<uint64_t, Subscriber*> clients;  // by id
  };
  using SubscribersByTopic = std::map<Topic, TopicSubscribers>;

  Status listen(const Topic& topic, TopicSubscribers& group);
  static void leave(Subscriber& subscriber, TopicSubscribers& group);
  void drop(SubscribersByTopic::iterator group);
  void unsubscribe_all(SubscribersByTopic::iterator group);
  static void count(TopicSubscribers& group);
  void tell(const Topic& topic, const TopicSubscribers& group, const Completed::Heard& heard);
  void tell_sentinel_events();
  SharedBytes encode(const Topic& topic, const Completed::Heard& heard, Version version) const;
  void hold_until_counted(Subscriber& subscriber, const TopicSubscribers& group);
  void dismiss(const TopicSubscribers& group, std::string_view why);

  Node& node_;
  const std::shared_ptr<Completions> completions_;
  Log& log_;
  TopicCounts& topic_counts_;
  SentinelEvents sentinel_;
  HeldSwitches held_switches_;
  SubscribersByTopic by_topic_;
  std::map<uint64_t, SubscribersByTopic::iterator> by_number_;
  uint64_t last_number_ = SentinelEvents::kNumber;
  bool some_wait_ = false;  // some Sentinel topics wait for the node to accept them
  // Shared with the messages, which may outlive this.
  const std::shared_ptr<size_t> unread_bytes_ = std::make_shared<size_t>(0);

  // Since the last sweep().
  size_t ended_ = 0;
  std::string why_ended_;
};

}  // namespace ram::resp

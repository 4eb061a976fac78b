// Which clients of this server subscribe to what, and the way of a message to them.
//
// The node is asked for each name once, however many clients want it, and hands each message over
// once. Its bytes are made once for each protocol; if they are many, connections share them.
//
// Nothing is skipped without a word: who does not read what it subscribed to is closed
// (Subscriber::tell), and so is everybody whose subscription has ended at the node.
//
// After a client subscribes or unsubscribes, its output is held back until the other nodes have the
// new count. So a PUBLISH that follows the confirmation counts it, on any node.
//
// Loop thread only.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/log.h"
#include "ram/node.h"
#include "ram/status.h"
#include "resp/protocol/reply.h"
#include "resp/push/completions.h"
#include "resp/push/sentinel_events.h"
#include "resp/push/subscriber.h"
#include "resp/push/topic.h"

namespace ram::resp {

// Where clients of RESP2 receive invalidations.
inline constexpr std::string_view kInvalidationChannel = "__redis__:invalidate";

class Channels {
 public:
  // `node` and `log` outlive this.
  Channels(Node& node, std::shared_ptr<Completions> completions, Log& log, std::string master_name);

  SentinelEvents& sentinel() { return sentinel_; }

  // Not OK: the node takes no subscription now, and says why. Both may be said again.
  Status subscribe(Subscriber& subscriber, const Topic& topic);
  void unsubscribe(Subscriber& subscriber, const Topic& topic);
  // From all.
  void forget(Subscriber& subscriber);

  // How many names of that kind clients of this server subscribe to.
  size_t topics(ChannelKind kind) const { return topics_[static_cast<size_t>(kind)]; }
  // Of messages that connections share: each counts once, until the last of them has sent it.
  size_t unread_bytes() const { return *unread_bytes_; }
  // Makes such a message of `bytes`.
  SharedBytes share(std::string bytes) const;

  // Whether `topic` carries news of this node itself, which a partition does not stop.
  static bool is_local(const Topic& topic);

  // What the node told.
  void deliver(const Completed::Heard& heard);
  // The client is in Completed::counted.
  static void on_counted(Subscriber& subscriber);
  // Closes the subscribers of all topics that are not local.
  void dismiss_all(std::string_view why);
  // As if the node had told it, but to clients of this server alone.
  void tell_here(std::string_view channel, std::string_view text);
  // Each second or so.
  void sweep();

 private:
  // The clients that subscribe to one channel or pattern.
  struct TopicSubscribers {
    uint64_t number = 0;                      // by which the node calls it
    std::optional<Subscription> at_node;      // none: it has ended, or is not taken yet
    std::map<uint64_t, Subscriber*> clients;  // by id
  };
  using SubscribersByTopic = std::map<Topic, TopicSubscribers>;

  Status listen(const Topic& topic, TopicSubscribers& group);
  static void leave(Subscriber& subscriber, TopicSubscribers& group);
  void drop(SubscribersByTopic::iterator group);
  static void count(TopicSubscribers& group);
  void tell(const Topic& topic, const TopicSubscribers& group, const Completed::Heard& heard);
  void tell_sentinel_events();
  SharedBytes encode(const Topic& topic, const Completed::Heard& heard, Version version) const;
  void hold_until_counted(Subscriber& subscriber, const TopicSubscribers& group);
  void dismiss(const TopicSubscribers& group, std::string_view why);

  Node& node_;
  const std::shared_ptr<Completions> completions_;
  Log& log_;
  SentinelEvents sentinel_;
  SubscribersByTopic by_topic_;
  std::map<uint64_t, SubscribersByTopic::iterator> by_number_;
  uint64_t last_number_ = SentinelEvents::kNumber;
  std::array<size_t, 3> topics_{};
  bool some_wait_ = false;  // of Sentinel's topics, to be taken by the node
  // Shared: with the messages, which may outlive this.
  const std::shared_ptr<size_t> unread_bytes_ = std::make_shared<size_t>(0);

  // Since the last sweep().
  size_t ended_ = 0;
  std::string why_ended_;
};

}  // namespace ram::resp

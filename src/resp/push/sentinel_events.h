// The events that clients of Redis Sentinel subscribe to, such as +switch-master and +sdown.
//
// A leader that freezes closes no connection, so these events are all that tells a client to move.
// They are not published through the log. Each server compares its node's view of the cluster with
// the one before, also while it has no quorum, and tells its own subscribers (channels.h).
//
// Source: redis.io, "High availability with Redis Sentinel", section "Pub/Sub messages".
// Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "resp/push/completions.h"
#include "resp/push/master_names.h"
#include "resp/push/topic.h"

namespace ram {
class Node;
}

namespace ram::resp {

// The cluster as one node sees it. Members are identified by their client addresses.
struct SentinelView {
  std::string self;
  std::string master;
  std::map<std::string, bool> is_up;
  std::map<std::string, std::string> peer_address;  // of all but `self`

  bool operator==(const SentinelView&) const = default;
};

inline constexpr std::string_view kSwitchMaster = "+switch-master";

struct SentinelEvent {
  std::string_view channel;
  std::string text;

  bool is_for(const Topic& topic) const;
};

class SentinelEvents {
 public:
  // The subscription number that these events use in Completed::Heard.
  static constexpr uint64_t kNumber = 0;

  // The references outlive this.
  SentinelEvents(Node& node, std::shared_ptr<Completions> completions,
                 const MasterNames& master_names);

  // Whether `topic` is one of Sentinel's channels, or a pattern of them. Such a subscription is
  // accepted and kept whatever the state of the node.
  static bool is_known(const Topic& topic);

  // Called when a topic gets its first subscriber, and when it loses its last.
  void want(const Topic& topic);
  void forget(const Topic& topic);
  // The subscribed topics that match some event.
  const std::set<Topic>& topics() const { return topics_; }

  // Asks the node for its view. A Completed::Heard with kNumber signals that the view has arrived.
  void poll();
  // True if a subscriber of `topic` could miss an event, as there is no view to compare with yet.
  bool lacks_view_for(const Topic& topic) const;
  // Like poll(), and then adds `client` to Completed::counted, even if the node has no view.
  void poll_for(uint64_t client);
  // Consumes the views that have arrived, up to the first that differs from its predecessor.
  // Returns false if none differs.
  bool update();
  // The views around the last change.
  const SentinelView& before() const { return before_; }
  const SentinelView& now() const { return now_; }
  // Whether the node could name a master when it last answered.
  bool has_master() const { return has_master_; }
  // What the last update changed. `unadvertised_address`: see SubscriberState.
  std::vector<SentinelEvent> events(const std::string& unadvertised_address) const;

 private:
  struct Inbox;

  void ask(std::optional<uint64_t> waiting_client);

  Node& node_;
  const std::shared_ptr<Completions> completions_;
  const std::shared_ptr<Inbox> inbox_;  // shared: the node may answer when this is gone
  const MasterNames& master_names_;
  std::set<Topic> topics_;
  SentinelView before_;
  SentinelView now_;  // without a master: not known
  bool has_master_ = false;
};

// `address`, with the host of `advertised` if its own is a wildcard.
std::string with_host(const std::string& address, const std::string& advertised);

// Calls `tell` in the node's thread; the view is empty if the node can name no master
// (commands_sentinel.cc).
void ask_for_view(Node& node, std::function<void(SentinelView)> tell);

}  // namespace ram::resp

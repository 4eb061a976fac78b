// What clients of Redis' Sentinel subscribe to: that another node is the master now.
//
// A client that cannot have it may take the whole of Sentinel for broken; one that has it goes on
// at the new master before the old one refuses it. No node publishes it: each server looks for
// itself, also while its node is part of no cluster, and tells its own clients (channels.h).
// Whoever subscribes to everything hears it, too: Lettuce does so at Sentinels.
//
// Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "resp/push/completions.h"
#include "resp/push/topic.h"

namespace ram {
class Node;
}

namespace ram::resp {

// What the master is called where nobody chose: clients list masters to find theirs by its name.
inline constexpr std::string_view kMasterName = "mymaster";

class MasterNews {
 public:
  // Stands for the number of a subscription (Completed::Heard).
  static constexpr uint64_t kNumber = 0;

  // `node` outlives this.
  MasterNews(Node& node, std::shared_ptr<Completions> completions)
      : node_(node), completions_(std::move(completions)) {}

  // Whether `topic` is one of Sentinel's channels, or a pattern of them: who subscribes to it may
  // do so, and stays, whatever becomes of the node.
  static bool is_known(const Topic& topic);

  // Somebody subscribes to `topic`; nobody does any more. Others than those that hear the news are
  // let be.
  void want(const Topic& topic);
  void forget(const Topic& topic);
  const std::set<Topic>& topics() const { return topics_; }

  // Each second or so. The address of the master comes as what kNumber heard.
  void look();
  // Takes it; returns what is to be told to topics(), if it is another one.
  std::optional<Completed::Heard> news(const std::string& address);

 private:
  Node& node_;
  const std::shared_ptr<Completions> completions_;
  std::set<Topic> topics_;
  std::string master_;  // its address; empty: not known
};

// Has `node` look who the master is, and calls `tell` with its address, in the node's thread, if
// there is one (commands_sentinel.cc).
void ask_for_master(Node& node, std::function<void(const std::string& address)> tell);

}  // namespace ram::resp

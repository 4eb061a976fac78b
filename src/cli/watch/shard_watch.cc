#include "cli/watch/shard_watch.h"

#include <algorithm>
#include <string_view>
#include <thread>
#include <utility>

#include "cli/client/failure.h"
#include "cli/common/output.h"

namespace ram::cli {
namespace {

// Each reply renews the position, so that it is still in the history after a failover.
constexpr std::string_view kWatchBlockMs = "1000";
// It grows with each round that fails, in case the nodes are slow rather than frozen.
constexpr std::chrono::milliseconds kWatchTimeout{3'000};
constexpr size_t kWatchTimeoutFactorMax = 5;
constexpr std::chrono::milliseconds kWatchPause{200};
constexpr std::chrono::seconds kWatchRefreshInterval{5};
// A node that has the position may be unavailable for a moment, as in an election.
constexpr size_t kWatchRefusedRoundsMax = 3;

Status watch_gap(const std::string& why) {
  return Status::invalid("changes were missed, because " + why +
                         "; start the watch again, and then read the current data");
}

}  // namespace

ShardWatch::ShardWatch(const WatchTarget& target, const WatchedShard& shard)
    : target_(target), slots_(shard.slots), has_typed_node_(shard.has_asked_node) {
  set_addresses(shard.addresses);
}

// The node in use and the typed address are kept, since either may be a load balancer.
void ShardWatch::set_addresses(const std::vector<std::string>& listed) {
  std::erase_if(addresses_, [&](const std::string& address) {
    return address != node_->address() && std::ranges::count(listed, address) == 0;
  });
  const auto add = [this](const std::string& address) {
    if (std::ranges::count(addresses_, address) == 0) addresses_.push_back(address);
  };
  if (has_typed_node_) add(target_.typed);
  for (const std::string& address : listed) add(address);
}

Result<std::vector<RespValue>> ShardWatch::next() {
  Result<std::vector<RespValue>> changes = ask();
  if (!changes.ok()) {
    if (Status fatal = on_failure(changes.status()); !fatal.ok()) return fatal;
    return std::vector<RespValue>();
  }
  if (std::exchange(failures_, 0) > 0) note("watch", "continuing at " + addresses_.front());
  refused_rounds_ = 0;
  refusal_ = {};
  return changes;
}

Result<std::vector<RespValue>> ShardWatch::ask() {
  if (!node_) {
    const std::string& address = addresses_.front();
    if (exposes_password(target_.credentials, target_.typed, address)) {
      return Status::invalid("the password would go to " + address +
                             " unencrypted; use --tls-ca, or allow it by writing the node's "
                             "network address instead of " +
                             target_.typed);
    }
    const size_t factor = std::min(1 + failures_ / addresses_.size(), kWatchTimeoutFactorMax);
    Result<RespClient> node = RespClient::connect(
        address, kWatchTimeout * static_cast<int64_t>(factor), target_.credentials);
    if (!node.ok()) return node.status();
    // A connection starts in table 0, so its user needs no right to SELECT for that.
    if (target_.table != "0") {
      const Result<RespValue> selected = node->call({"SELECT", target_.table});
      if (!selected.ok()) return selected.status();
    }
    node_.emplace(std::move(*node));
    refresh_at_ = {};
  }
  std::vector<std::string_view> words = {"RAM.CHANGES", target_.key};
  if (target_.is_prefix) words.emplace_back("PREFIX");
  if (has_started()) words.insert(words.end(), {"AFTER", position_, "BLOCK", kWatchBlockMs});
  Result<RespValue> reply = node_->call(words);
  if (!reply.ok() && !is_refusal(reason_of(reply.status()))) return reply.status();
  const bool is_gone = !reply.ok() && node_->last_error().starts_with("GONE");

  // After the call, so that the first position cannot be from after a split that went unnoticed.
  Result<std::optional<WatchedShard>> own = std::optional<WatchedShard>();
  if (!reply.ok() || std::chrono::steady_clock::now() >= refresh_at_) own = ask_own_shard();
  if (!own.ok()) return own.status();
  if (*own && (*own)->slots != slots_) return watch_gap("the slots of the shard have changed");
  if (is_gone) {
    return watch_gap("no node that answers has the position " + position_ +
                     " in its history (--watch-history)");
  }
  if (!reply.ok()) return reply.status();
  if (reply->items.size() != 2) {
    return Status::invalid(node_->address() + " sent an invalid reply; is it a ram node?");
  }
  if (*own) set_addresses((*own)->addresses);
  position_ = std::move(reply->items[0].text);
  return std::move(reply->items[1].items);
}

// Empty if the node does not list its shard. A watch that has started can continue without it.
Result<std::optional<WatchedShard>> ShardWatch::ask_own_shard() {
  refresh_at_ = std::chrono::steady_clock::now() + kWatchRefreshInterval;
  const Result<std::vector<WatchedShard>> shards = list_watched_shards(*node_);
  std::optional<WatchedShard> own;
  if (shards.ok()) {
    const auto found = std::ranges::find(*shards, true, &WatchedShard::has_asked_node);
    if (found != shards->end()) own = *found;
  } else if (!has_started() || !is_refusal(reason_of(shards.status()))) {
    return shards.status();
  }
  return own;
}

// Turns to the next node. Not OK: it is time to give up.
Status ShardWatch::on_failure(const Status& failure) {
  const Reason reason = reason_of(failure);
  if (failures_++ == 0) note("watch", without_advice(failure.message()) + "; trying other nodes");
  // A watch that cannot start fails, as other subcommands do.
  const bool is_lasting = !has_started() || failure.code() == Code::kInvalid ||
                          is_access_error(reason) || is_plain_error(reason);
  if (is_lasting && refusal_.code() != Code::kInvalid) {
    refusal_ = reason == Reason::kUnknownCommand
                   ? reworded(failure, addresses_.front() + std::string(kIsNoNode))
                   : failure;
  }
  node_.reset();
  std::rotate(addresses_.begin(), addresses_.begin() + 1, addresses_.end());
  if (failures_ % addresses_.size() != 0) return {};
  Status refusal = std::exchange(refusal_, Status());
  if (!refusal.ok() && ++refused_rounds_ == kWatchRefusedRoundsMax) return refusal;
  std::this_thread::sleep_for(kWatchPause);  // tidy: sleep: polls a server
  return {};
}

}  // namespace ram::cli

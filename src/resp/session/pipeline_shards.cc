// A pipeline on a node of a shard: one slot for each request, holds and redirects (shard_router.h).
//
// A held request stays where it is, in the parser or at the front of the queue. So the requests
// behind it wait too, and a client is redirected in the order in which it has sent them.
#include <optional>
#include <string>
#include <utility>

#include "base/ascii.h"
#include "resp/registry/request_slots.h"
#include "resp/session/connection.h"
#include "resp/session/failed_watch.h"
#include "resp/session/front.h"
#include "resp/session/pipeline.h"

namespace ram::resp {
namespace {

// For a request without slots, on a node that serves none. Users, functions and messages need a
// shard that has started, but no slots. A dump states the slots of its own snapshot.
bool runs_without_slots(const Command& command, const ShardView& view) {
  if (command.name.starts_with("ram.dump|")) return true;
  if (command.keys.any() || (command.is_data_command() && !command.has(kPubsub))) return false;
  return (command.has(kLoading) && !command.has(kSubscribes)) || view.is_in_doubt();
}

// A restore writes only while no client can: each of its transactions watches the absent `self`.
// Returns the error, if any.
std::string_view guard_restore(const Node& node, const Command& command, Client& client) {
  const Moment now = node.moment();
  if (now.peek(kShardsTable, kShardSelfKey).exists()) return kRestoreIsOver;
  if (!client.in_multi()) {
    const bool may_write_keys =
        (command.is<Scripted>() || command.has(kWrite)) && !command.name.starts_with("function|");
    return may_write_keys ? "ERR a restore writes keys only between MULTI and EXEC" : "";
  }
  if (command.is<Exec>() && !client.transaction->watch(now, kShardsTable, kShardSelfKey)) {
    return "ERR the transaction is too large";
  }
  return {};
}

}  // namespace

[[gnu::noinline]] Pipeline::Routed Pipeline::route(const Command& command, Words words) {
  ShardRouter& router = front_.shard_router();
  const bool is_exec = command.is<Exec>() && client_.in_multi() && !client_.transaction->is_refused;
  slots_ = is_exec ? client_.transaction->slots() : slots_of_request(command, words);
  if (queue_.empty()) follower_slots_ = {};
  const auto reject = [&](std::string_view error) {
    if (!refuse(error)) return Routed::kWaits;
    front_.command_stats().rejected(command);
    // A redirected WATCH is repeated on another connection, and must not fail an EXEC on this one.
    error.starts_with("MOVED") ? front_.command_stats().redirected(command)
                               : on_failed(command, client_);
    if (is_exec) client_.transaction.reset();
    return Routed::kRefused;
  };
  if (command.has(kUnsharded)) {
    return reject("ERR " + to_upper(words[0]) + " is not available on a node with --shard");
  }
  // Watched keys may have other slots of this shard.
  const SlotRange named = is_exec ? slots_of_commands(client_.transaction->commands) : slots_;
  if (named.size() > 1 && !client_.allows_cross_slot) {
    return reject("CROSSSLOT Keys in request don't hash to the same slot");
  }
  if (client_.is_restoring) {
    slots_ = {};
    const std::string_view error = guard_restore(front_.node(), command, client_);
    return error.empty() ? Routed::kHere : reject(error);
  }
  if (route_fence_ != 0 && !await_route_fence()) return Routed::kWaits;
  if (!router.serves(slots_)) router.refresh();
  if (is_exec && !named.empty() && router.has_moved(slots_) && !router.has_moved(named)) {
    // No shard has both the commands' slot and the watched key, so a redirect would not help.
    client_.transaction->has_failed_watch = true;
    slots_ = named;
  }
  if (router.serves(slots_) || (slots_.empty() && runs_without_slots(command, router.view()))) {
    if (scripts_ != nullptr) add_slots(follower_slots_, slots_);
    return Routed::kHere;
  }
  if (!queue_.empty() || is_held(slots_)) return Routed::kWaits;
  if (router.view().is_in_doubt() && !router.has_moved(slots_)) {
    // This node may only be behind, or still be joining.
    if (parsed_ >= route_fence_covers_) {
      route_fence_ = front_.calls().join_fence(connection_.caller(), client_.reads);
      route_fence_covers_ = input_.end();
      return Routed::kWaits;
    }
    if (was_joining_) return reject("LOADING this node is joining its shard");
  }
  return reject(router.error_for(slots_));
}

bool Pipeline::route_follower(std::span<const Deferred> commands) {
  if (client_.is_restoring) return false;  // route() guards each of its transactions
  const SlotRange slots = slots_of_commands(commands);
  if (slots.size() > 1 || !front_.shard_router().serves(slots)) return false;
  add_slots(follower_slots_, slots);
  return true;
}

bool Pipeline::await_route_fence() {
  const Status* const fenced = front_.calls().fence_status(route_fence_);
  if (fenced == nullptr) return false;
  was_joining_ = fenced->code() == Code::kJoining;
  front_.calls().leave_fence(std::exchange(route_fence_, 0));
  return true;
}

bool Pipeline::is_held(SlotRange slots) {
  const std::optional<Duration> time = front_.shard_router().hold_time(slots);
  if (time) connection_.wake_within(*time);
  return time.has_value();
}

[[gnu::noinline]] bool Pipeline::holds_reply(const Queued& queued) {
  SlotRange slots = queued.slots;
  add_slots(slots, follower_slots_);
  front_.shard_router().refresh();
  return !slots.empty() && is_held(slots);
}

[[gnu::noinline]] bool Pipeline::answer_unserved(const Queued& queued) {
  slow_.reset();
  return !holds_reply(queued) && reply([](Reply& to) {
    to.error(kNotServedLine);
    return true;
  });
}

[[gnu::noinline]] void Pipeline::redirect_unserved(size_t reply_begin) {
  std::string& output = output_.tail();
  if (queue_.empty() || !is_not_served_reply(std::string_view(output).substr(reply_begin))) return;
  output.resize(reply_begin);
  Reply(output, client_.version).error(front_.shard_router().error_for(queue_.front().slots));
}

}  // namespace ram::resp

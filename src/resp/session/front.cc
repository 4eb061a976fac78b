#include "resp/session/front.h"

#include <algorithm>
#include <string>
#include <utility>

#include "api/server_port.h"
#include "base/check.h"
#include "base/limits.h"
#include "resp/exec/loop_link.h"
#include "resp/exec/script_runner.h"
#include "resp/push/tracking.h"
#include "resp/session/direct_reads.h"

namespace ram::resp {
namespace {

// Keys for FrontInbox::post_once(). monitors.cc has one more; the rest are the ids of clients.
constexpr uint64_t kAdoptOptionsTask = 0;
constexpr uint64_t kLostMissesTask = UINT64_MAX;

// For what clients cause without a grant: tracked keys, and messages that wait for their delivery.
size_t bound_of_holder(const FrontOptions& options) {
  return options.memory_room == 0 ? SIZE_MAX : options.all_unread_bytes_max;
}

}  // namespace

Front::Front(ServerState& server, std::function<void()> wake)
    : server_(server),
      node_(server.node()),
      clock_(server.clock()),
      options_(*server.options()),
      wake_(std::move(wake)),
      inbox_(*this, wake_),
      run_queue_(wake_),
      calls_(server, options_, run_queue_, wake_),
      loop_link_(std::make_shared<LoopLink>(*this, server, node_, wake_)),
      acl_(node_, server.users()),
      key_events_(node_, acl_),
      direct_reads_(std::make_unique<DirectReads>(*this)),
      channels_(node_, calls_.completions(), server.log(), server.topic_counts(),
                server.master_names()),
      watchers_(node_, channels_, server.log(), server.watch_bytes(), wake_),
      tracking_(std::make_unique<Tracking>(
          node_, channels_,
          Tracking::Clients{.find = [this](uint64_t client) -> Subscriber* { return find(client); },
                            .forward = std::bind_front(&Front::redirect, this),
                            .count_source = std::bind_front(&Front::count_redirect_source, this)},
          wake_)),
      tracked_keys_(server.totals().tracked_keys),
      tracked_bytes_(server.totals().tracked_bytes),
      absent_keys_(node_, wake_),
      quorum_(node_),
      memory_(server, options_, channels_, connections_),
      command_stats_(clock_),
      last_sample_{.at = clock_.now()},
      command_rate_(server.totals().commands_per_second) {
  server_.fronts()->add(inbox_);
  adopt_options();  // after that, so that no change is missed
}

Front::~Front() {
  RAM_CHECK(connections_.empty());
  server_.fronts()->remove(inbox_);
  loop_link_->close();
}

// ---- connections ----

void Front::add(Connection& connection) {
  ++stats_.connections_received;
  connections_.emplace(connection.client().id, &connection);
  server_.add_client(connection.client().id, inbox_);
  memory_.on_added();
}

void Front::remove(Connection& connection) {
  RAM_CHECK(!in_turn_);
  channels_.forget(connection);
  tracking_->end(connection);
  watchers_.forget(connection);
  monitors_.forget(connection);
  memory_.on_removed(connection);
  run_queue_.remove(connection.run_entry());
  server_.remove_client(connection.client().id);
  connections_.erase(connection.client().id);
}

Connection* Front::find(uint64_t client) const {
  const auto found = connections_.find(client);
  return found == connections_.end() ? nullptr : found->second;
}

void Front::for_each_connection(FunctionRef<void(Connection&)> each) {
  for (const auto& [id, connection] : connections_) each(*connection);
}

void Front::recheck_rights() {
  calls_.submit_writes();  // which the old rights have allowed
  for (const auto& [id, connection] : connections_) connection->recheck_rights();
}

void Front::stop() {
  watchers_.dismiss_all("this node is stopping; resume the watch at another node");
  for (const auto& [id, connection] : connections_) connection->stop();
}

// ---- configuration ----

void Front::change_options(FunctionRef<void(FrontOptions&)> change) {
  server_.publish_options(change);
  adopt_options();
  server_.fronts()->for_each(this, [](FrontInbox& inbox) {
    inbox.post_once(kAdoptOptionsTask, [](Front& other) { other.adopt_options(); });
  });
}

void Front::adopt_options() {
  options_ = *server_.options();
  for (const auto& [id, connection] : connections_) connection->pipeline().invalidate_context();
  memory_.on_options_changed();
  calls_.completions()->limit_messages(bound_of_holder(options_));
  limit_tracking();
}

// ---- client-side caching ----

// The invalidation is posted in the next turn, when the replies before it have been sent.
bool Front::redirect(uint64_t client, std::optional<std::string> key) {
  if (!server_.has_client(client)) return false;
  redirected_.emplace_back(client, std::move(key));
  wake_();
  return true;
}

void Front::post_redirected() {
  const auto delivery = [](uint64_t client, std::optional<std::string> key) {
    return [client, key = std::move(key)](Front& there) {
      if (Connection* const to = there.find(client)) there.tracking().deliver(*to, key);
    };
  };
  for (auto& each : std::exchange(redirected_, {})) {
    const uint64_t client = each.first;
    const size_t bytes = each.second ? each.second->size() : 0;
    server_.with_inbox_of(client, [&](FrontInbox& inbox) {
      if (inbox.try_post(bytes, delivery(client, std::move(each.second)))) return;
      inbox.post_once(client, delivery(client, std::nullopt));
    });
  }
}

void Front::flush_redirected(uint64_t target) {
  tracking_->flush_redirected(target);
  post_redirected();
}

void Front::count_redirect_source(uint64_t client, int by) {
  const auto count = [client, by](Front& front) {
    Connection* const target = front.find(client);
    if (target == nullptr) return;
    target->client().redirect_sources += by;
    target->client().has_cache = true;
  };
  if (find(client) != nullptr) return count(*this);
  server_.with_inbox_of(client, [&](FrontInbox& inbox) { inbox.post(count); });
}

// The limits apply to the sum over all fronts.
void Front::limit_tracking() {
  tracked_keys_.refresh();
  tracked_bytes_.refresh();
  const size_t keys_max = options_.tracked_keys_max.value_or(CachedKeys::kKeysMax);
  const size_t fronts = server_.front_count();
  const size_t bytes_max = std::min(CachedKeys::kBytesMax, bound_of_holder(options_));
  tracking_->keys().set_max(keys_max == 0 ? 0 : tracked_keys_.allowance(keys_max, fronts),
                            tracked_bytes_.allowance(bytes_max, fronts));
}

void Front::count_tracking() {
  tracked_keys_.publish(tracking_->keys().size());
  tracked_bytes_.publish(tracking_->keys().bytes());
}

// ---- a turn ----

inline void Front::begin_turn() {
  in_turn_ = true;
  arrival_.reset();
  recent_time_uses_ = 0;
  acl_.begin_turn();
  calls_.begin_turn();
}

inline void Front::end_turn() {
  calls_.hand_over();
  run_queue_.finish_batch([](Connection& connection) {
    connection.flush();
    connection.count_memory();
  });
  command_stats_.settle();

  if (run_queue_.has_ready() || calls_.has_writes() ||
      (run_queue_.has_waiting_for_room() && calls_.has_room())) {
    wake_();
  }
  in_turn_ = false;
}

void Front::turn() {
  begin_turn();
  if (!redirected_.empty()) post_redirected();
  if (tracking_->is_active()) limit_tracking();
  inbox_.run();
  memory_.begin_turn();
  if (calls_.completions()->has_any() || !completed_.heard.empty()) collect();
  if (!options_.shard.empty()) follow_shard();
  if (watchers_.is_active()) watchers_.turn(options_.turn_bytes_max);
  loop_link_->run();
  if (tracking_->is_active()) tracking_->begin_turn();
  if (absent_keys_.is_active()) absent_keys_.catch_up();
  run_queue_.begin_turn();
  if (run_queue_.has_waiting_for_room() && calls_.has_room()) run_queue_.on_room();

  run_queue_.run_batch([this](Connection& connection) { direct_reads_->run(connection); });
  direct_reads_->finish();
  if (std::exchange(is_used_, false)) mark_in_use(node_);
  if (key_events_.has_misses()) publish_misses();
  if (monitors_.has_lines()) monitors_.publish();
  if (tracking_->is_active()) {
    tracking_->end_turn();
    count_tracking();
  }
  server_.scripts().go();
  end_turn();
  memory_.end_turn();
}

void Front::send_results() {
  const auto are_light = [this](const Completed& results) {
    return results.is_light() &&
           std::ranges::all_of(results.heard, std::bind_front(&Channels::is_light, &channels_));
  };
  // Invalidations and watch events must keep their place among the replies.
  if (tracking_->is_active() || watchers_.is_active() || !completed_.heard.empty() ||
      !calls_.completions()->take_if(completed_, are_light)) {
    return wake_();
  }
  begin_turn();
  deliver(/*has_rest=*/false);
  if (!options_.shard.empty()) follow_shard();
  if (run_queue_.all_ready_are(std::mem_fn(&Connection::only_awaits_writes))) {
    run_queue_.run_batch(std::mem_fn(&Connection::pump));
  }
  end_turn();
}

void Front::collect() {
  const bool has_rest = !completed_.heard.empty();
  calls_.completions()->take(completed_);
  deliver(has_rest);
}

void Front::deliver(bool has_rest) {
  // What was heard goes out a turn's worth at a time, the last here first: between them others are
  // answered, and the kernel takes what was sent. What comes meanwhile is left where it is.
  if (!has_rest) std::ranges::reverse(completed_.heard);
  const uint64_t sent_before = stats_.output_bytes;
  while (!completed_.heard.empty() && stats_.output_bytes - sent_before < options_.turn_bytes_max) {
    channels_.deliver(completed_.heard.back());
    completed_.heard.pop_back();
  }
  if (has_rest || !completed_.heard.empty()) wake_();
  for (const uint64_t client : completed_.lost) {
    // At once: another may own them soon.
    if (Connection* const connection = find(client)) connection->kill(kOwnerLost);
  }
  for (const uint64_t client : completed_.counted) {
    if (Connection* const connection = find(client)) Channels::on_counted(*connection);
  }
  completed_.lost.clear();
  completed_.counted.clear();
  calls_.collect(completed_);
}

// The node ends the subscriptions that it has at the end of a split. This ends those that were on
// their way to it then.
[[gnu::noinline]] void Front::follow_shard() {
  if (const std::optional<SlotRange> range = shard_router_.begin_turn()) {
    channels_.end_outside(*range);
  }
}

void Front::publish_misses() {
  // Shared by the tasks of all fronts.
  const auto misses = std::make_shared<const std::vector<Looked>>(key_events_.take_misses());
  const auto publish = [misses, events = key_events()](Front& front) {
    for (const Looked& each : *misses) {
      events.tell_miss(each.table, each.key,
                       [&front](std::string_view channel, std::string_view text) {
                         front.channels().tell_here(channel, text);
                       });
    }
  };
  publish(*this);
  size_t bytes = 0;
  for (const Looked& each : *misses) bytes += sizeof each + each.table.size() + each.key.size();
  server_.fronts()->for_each(this, [&](FrontInbox& inbox) {
    if (inbox.try_post(bytes, publish)) return;
    inbox.post_once(kLostMissesTask, [](Front& other) {
      other.channels().dismiss_key_event_subscribers(
          "keymiss events came faster than this node could deliver them");
    });
  });
}

// ---- each second ----

namespace {

std::string does_not_fit(uint64_t limit, uint64_t room, bool is_resized) {
  const auto mebibytes = [](uint64_t bytes) { return std::to_string(bytes >> 20U) + " MiB"; };
  std::string line = (is_resized ? "--max-memory is " : "maxmemory is ") + mebibytes(limit) +
                     ", but only " + mebibytes(largest_limit(room)) +
                     " of data fit into this node's memory, which is " + mebibytes(room) +
                     "; give it " + mebibytes(least_room(limit) + (1U << 20U) - 1);
  if (largest_limit(room) >= kMemoryBytesMin) {
    line += ", or lower the limit at all nodes with CONFIG SET maxmemory and in their options";
  }
  return line + ", or the kernel may kill it";
}

// Divides the room anew if it, or the node's memory limit, has changed.
void follow_room(Front& front) {
  const FrontOptions& old = front.options();
  const uint64_t limit = front.server().memory()->own_limit();
  const uint64_t room = old.current_room != nullptr ? old.current_room->load() : old.memory_room;
  if (room == old.memory_room && limit == old.memory_shared_for) return;
  if (limit != 0 && least_room(limit) > room) {
    front.server().log().warning(does_not_fit(limit, room, /*is_resized=*/room != old.memory_room));
  }
  front.change_options([room, limit](FrontOptions& options) {
    options.memory_room = room;
    options.share_memory(limit);
  });
}

}  // namespace

void Front::sweep() {
  const Instant now = clock_.now();
  const Duration interval = now - last_sample_.at;
  sample_rate(now);
  if (server_.fronts()->is_oldest(inbox_)) {
    if (interval > Duration::zero()) record_interval(interval);
    server_.sweep(now);
    if (options_.memory_room != 0) follow_room(*this);
  }
  acl_.begin_turn();
  if (!options_.shard.empty()) shard_router_.refresh();
  recheck_rights();
  buffers_ = {};
  for (const auto& [id, connection] : connections_) {
    connection->sweep(now);
    const uint64_t input = connection->input_bytes();
    const uint64_t output = connection->output_bytes();
    buffers_.total += input + output;
    buffers_.input_max = std::max(buffers_.input_max, input);
    buffers_.output_max = std::max(buffers_.output_max, output);
  }
  memory_.sweep();
  if (quorum_.is_cut_off()) {
    watchers_.dismiss_all(kWhyCutOff);
    channels_.dismiss_all(kWhyCutOff);
    // A blocked RAM.CHANGES notices this when it runs.
    for (const auto& [id, connection] : connections_) {
      if (connection->is_blocked()) again(*connection);
    }
  }
  // The node itself knows of watches, blocked clients and owners of ephemeral keys.
  if (channels_.has_cluster_topics() || tracking_->is_active() || monitors_.are_on()) {
    mark_in_use(node_);
  }
  closed_clients_.sweep(server_.log());
  quorum_.look();
  channels_.sweep();
  tracking_->sweep(options_.request_timeout);
  count_tracking();
  watchers_.sweep();
  absent_keys_.sweep();
  acl_.sweep();
}

// ---- statistics ----

void Front::sample_rate(Instant now) {
  if (now > last_sample_.at) {
    const std::chrono::duration<double> since = now - last_sample_.at;
    const auto rate = [since](uint64_t count) {
      return static_cast<uint64_t>(static_cast<double>(count) / since.count());
    };
    stats_.commands_per_second = rate(stats_.commands_processed - last_sample_.commands);
    stats_.input_bytes_per_second = rate(stats_.input_bytes - last_sample_.input_bytes);
    stats_.output_bytes_per_second = rate(stats_.output_bytes - last_sample_.output_bytes);
  }
  last_sample_ = {.at = now,
                  .commands = stats_.commands_processed,
                  .input_bytes = stats_.input_bytes,
                  .output_bytes = stats_.output_bytes};
  command_rate_.publish(stats_.commands_per_second);
}

void Front::record_interval(Duration length) {
  server_.fronts()->ask<IntervalCounts>(
      this, [](Front& other) { return other.take_interval(); },
      [&server = server_, own = take_interval(), at = clock_.wall(),
       length](const std::vector<IntervalCounts>& others) {
        IntervalCounts sum = own;
        for (const IntervalCounts& other : others) {
          sum.commands += other.commands;
          sum.refused_writes += other.refused_writes;
        }
        server.rate_history().record(sum.commands, at, length);
        server.refused_write_log().add(server.clock().now(), sum.refused_writes);
      });
}

Front::IntervalCounts Front::take_interval() {
  const IntervalCounts before = std::exchange(
      counted_, {.commands = command_stats_.sum(), .refused_writes = stats_.refused_writes()});
  return {.commands = {.failed = counted_.commands.failed - before.commands.failed,
                       .rejected = counted_.commands.rejected - before.commands.rejected,
                       .latencies = counted_.commands.latencies.since(before.commands.latencies)},
          .refused_writes = counted_.refused_writes - before.refused_writes};
}

void Front::reset_stats() {
  stats_ = {};
  command_stats_.reset();
  counted_ = {};
  last_sample_ = {.at = last_sample_.at};
}

FrontReport Front::report(FrontReport::Detail detail) const {
  FrontReport report;
  report.stats = stats_;
  if (detail == FrontReport::Detail::kWithCommands) report.commands.emplace(command_stats_);
  report.clients = connections_.size();
  report.tracking_clients = tracking_->clients();
  report.tracked_keys = tracking_->keys().size();
  report.waiting_commands = calls_.waiting_commands();
  report.unread_bytes = memory_.unread_bytes();
  report.clients_waiting_for_memory = memory_.waiting_clients();
  report.blocked_clients = blocked_clients_;
  report.buffered_bytes = buffers_.total;
  report.input_bytes_max = buffers_.input_max;
  report.output_bytes_max = buffers_.output_max;
  return report;
}

}  // namespace ram::resp

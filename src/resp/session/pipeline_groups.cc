// How a pipeline finds the requests that can share a commit, and answers them (request_group.h).
#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "resp/exec/on_attempt.h"
#include "resp/exec/script_runner.h"
#include "resp/registry/command_table.h"
#include "resp/registry/key_words.h"
#include "resp/session/client_call.h"
#include "resp/session/connection.h"
#include "resp/session/execution.h"
#include "resp/session/front.h"
#include "resp/session/pipeline.h"
#include "resp/session/redirect.h"
#include "resp/session/request_group.h"
#include "resp/session/tracking_barrier.h"

namespace ram::resp {
namespace {

constexpr Duration kPipelineStaysContended = std::chrono::seconds(1);

bool is_optimistic(const Deferred& one) {
  return one.command().is<UpdateHandler>();
}

bool uses_the_log(const Deferred& one) {
  return !one.command().has(kReadonly);
}

bool may_share_attempt(const Deferred& one) {
  const Command& command = one.command();
  return command.is_data_command() && (command.flags & (kSolo | kOwns | kWraps)) == 0 &&
         !tells_revision(command, one.words());
}

bool only_pushes(const Command& command) {
  return command.group == Group::kList && command.keys.begin()->use == use::kExtend;
}

// The node cannot serve a blocked client within a commit. So once a request has written to a key
// that one waits for, later requests may only push to such keys.
class WaiterGuard {
 public:
  explicit WaiterGuard(const BlockedKeys& blocked)
      : blocked_(blocked), last_waiter_(blocked.last_waiter()) {}

  bool admit(std::span<const Deferred> request) {
    if (last_waiter_ == 0) return true;
    const bool was_written = is_written_;
    for (const Deferred& one : request) {
      if (!uses_the_log(one) || !is_awaited(one)) continue;
      if (was_written && !only_pushes(one.command())) return false;
      is_written_ = true;
    }
    return true;
  }

 private:
  bool is_awaited(const Deferred& one) const {
    const auto other_table = one.command().needs(one.words()).destination_table;
    bool found = false;
    for_each_key(one.command(), one.words(), [&](std::string_view key) {
      found = found || blocked_.awaited(one.table(), key, last_waiter_) ||
              (other_table && blocked_.awaited(*other_table, key, last_waiter_));
    });
    return found;
  }

  const BlockedKeys& blocked_;
  const uint64_t last_waiter_;
  bool is_written_ = false;
};

}  // namespace

// ---- looking ahead ----

bool Pipeline::may_group() const {
  if (!has_more_input() || parsed_ + parser_.size() < ungrouped_until_) return false;
  // The requests behind it are likely to return as much, and nothing would pay for that.
  if (admitted_ * RequestGroup::kFollowersMax > front_.memory().window()) return false;
  // The revisions within a commit are not known, and CLIENT CACHING is meant for one request.
  const TrackingState* const tracked = client_.tracked.get();
  if (tracked != nullptr && (tracked->no_loop || tracked->caching)) return false;
  return !front_.monitors().are_on() && !front_.server().redirect()->has_begun();
}

// The checks of dispatch() that depend on the request. One that fails ends the group, and
// dispatch() refuses the request when its turn comes.
bool Pipeline::may_follow(const Command& command, Words words, uint64_t position) {
  if (!arity_fits(command, words)) return false;
  bool keys_fit = true;
  for_each_key(command, words,
               [&](std::string_view key) { keys_fit &= key.size() <= kKeyBytesMax; });
  const Login::Position at{.request = position, .received = input_.end()};
  const auto later = [](std::string_view) { return false; };
  return keys_fit &&
         connection_.login().admit(command, words, at, later) == Login::Admission::kTaken;
}

std::shared_ptr<RequestGroup> Pipeline::look_ahead(std::shared_ptr<Transaction> first,
                                                   AcceptFollower accept) {
  std::vector<Deferred>& commands = first->commands;
  std::vector<RequestGroup::Follower> followers;
  Parser parser(front_.options().parser);
  std::vector<std::string_view> words;
  uint64_t position = parsed_ + parser_.size();
  const uint64_t admitted = client_.has_cache && tracking_barrier_ != nullptr
                                ? tracking_barrier_->admitted()
                                : input_.end();
  const uint64_t end = std::min<uint64_t>(admitted, position + RequestGroup::kBytesMax);
  size_t accepted = commands.size();
  bool in_block = false;
  while (position < end && followers.size() < RequestGroup::kFollowersMax &&
         commands.size() < RequestGroup::kCommandsMax) {
    const std::span<char> input = input_.from(position).first(end - position);
    // An inline request cannot be parsed twice, because it is unescaped in place.
    if (input.front() != '*' || parser.next(input) != Parser::Progress::kRequest) break;
    words.clear();
    for (const Span span : parser.words()) words.emplace_back(&input[span.offset], span.size);
    const Command* const command = words.empty() ? nullptr : find_command(words);
    if (command == nullptr) break;
    // After WATCH, a block has conditions of its own.
    const bool opens = command == &multi_command() && !in_block && client_.transaction == nullptr;
    const bool closes = command->is<Exec>() && in_block;
    if (!opens && !closes && !command->is_data_command()) break;
    if (!may_follow(*command, words, position)) break;
    position += parser.size();
    parser.accept();
    if (opens || closes) {
      in_block = opens;
    } else if (!first->add(*command, words)) {
      break;
    }
    if (in_block) continue;
    if (is_shard_ && !route_follower(std::span(commands).subspan(accepted))) break;
    if (commands.size() == accepted || !accept(std::span(commands).subspan(accepted), closes))
      break;
    followers.push_back({accepted, commands.size(), position, closes});
    accepted = commands.size();
  }
  while (commands.size() > accepted) commands.pop_back();
  if (followers.empty()) return nullptr;
  ungrouped_until_ = followers.back().input_end;  // unless the group succeeds
  group_ = std::make_shared<RequestGroup>();
  group_->transaction = std::move(first);
  group_->followers = std::move(followers);
  group_->asked = client_.active_at;
  return group_;
}

// ---- optimistic requests ----

void Pipeline::share_attempt(const std::shared_ptr<Transaction>& first, bool is_alone) {
  const std::vector<Deferred>& commands = first->commands;
  if (!first->watches.empty() || first->bytes > RequestGroup::kBytesMax ||
      std::ranges::none_of(commands, is_optimistic) ||
      std::ranges::none_of(commands, uses_the_log) ||
      !std::ranges::all_of(commands, may_share_attempt) || !may_group()) {
    return;
  }
  // After a conflict, only a group that a worker can take over is worth trying.
  const bool is_contended = front_.recent_time() < contended_until_;
  if (is_contended && !is_alone) return;
  bool is_row = is_alone;
  WaiterGuard waiters(*front_.server().scripts().blocked_keys());
  waiters.admit(commands);
  const auto accept = [&](std::span<const Deferred> request, bool is_block) {
    // A read must not get the error of a commit.
    if (std::ranges::none_of(request, uses_the_log)) return false;
    if (!is_block && request.front().command().blocks != nullptr) return false;
    const bool keeps_row = !is_block && is_optimistic(request.front());
    if (is_contended && !keeps_row) return false;
    if (!std::ranges::all_of(request, may_share_attempt) || !waiters.admit(request)) return false;
    is_row &= keeps_row;
    return true;
  };
  if (look_ahead(first, accept) == nullptr) return;
  Executor::Sharing sharing{.starts = {}, .is_row = is_row, .starts_on_worker = is_contended};
  sharing.starts.reserve(group_->followers.size());
  for (const auto& follower : group_->followers) sharing.starts.push_back(follower.begin);
  execution_->executor().share(std::move(sharing));
}

// Leaves the executor with the replies of the first request.
void Pipeline::take_shared_replies(Executor& executor) {
  if (executor.has_conflicted()) contended_until_ = front_.recent_time() + kPipelineStaysContended;
  const size_t own = group_->followers.front().begin;
  if (group_->transaction->commands.size() == own) return;
  if (executor.refusal()) {
    group_->error = *executor.refusal();
    return;
  }
  executor.replies().join_pieces();
  std::vector<std::string>& replies = executor.replies().each;
  group_->replies = std::exchange(replies, {});
  for (size_t i = 0; i < own; ++i) replies.push_back(std::move(group_->replies[i]));
}

// ---- blocking pops ----

// Returns true if it has written the reply.
bool Pipeline::restart_alone(Queued& queued, Reply& to) {
  const std::shared_ptr<RequestGroup> group = std::move(group_);
  blocked_.reset();
  ClientCall call(front_, connection_, group->transaction->commands.front().words(),
                  /*in_transaction=*/false);
  queued.command->shortcut(call, to);
  if (!call.deferred()) return true;
  front_.calls().release(std::exchange(queued.call, *call.deferred()));
  return false;
}

// ---- replies ----

void Pipeline::answer_followers() {
  static const Command& exec = *find_command("exec");
  const std::shared_ptr<const RequestGroup> group = std::move(group_);
  const bool has_failed = !group->error.empty();
  if (!has_failed && group->replies.empty()) return;
  const std::vector<Deferred>& commands = group->transaction->commands;
  const auto count = [&](const Command& command, bool is_error) {
    front_.command_stats().answered(command, group->asked, is_error);
  };
  for (const RequestGroup::Follower& follower : group->followers) {
    if (follower.end > commands.size()) break;
    if (follower.is_block) {
      acknowledge_block(1 + follower.end - follower.begin);
      count(multi_command(), false);
    }
    client_.last_command = follower.is_block ? &exec : &commands[follower.begin].command();
    if (follower.is_block || has_failed) count(*client_.last_command, has_failed);
    front_.stats().commands_processed += follower.is_block ? 2 : 1;
    client_.commands += follower.end - follower.begin + (follower.is_block ? 2 : 0);
    reply([&](Reply& to) {
      if (has_failed) {
        to.error(group->error);
        return true;
      }
      if (follower.is_block) to.array(follower.end - follower.begin);
      for (size_t i = follower.begin; i < follower.end; ++i) {
        const std::string& its = group->replies[i];
        its.empty() ? to.null() : front_.shard_router().write_reply(commands[i], its, to);
        count(commands[i].command(), its.starts_with('-'));
      }
      return true;
    });
    budget_ -= std::min(budget_, follower.end - follower.begin);
    parsed_ = follower.input_end;
  }
  ungrouped_until_ = 0;
}

}  // namespace ram::resp

#include "node/writes/no_op_writes.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/codec.h"
#include "machine/no_op_check.h"

namespace ram::node {
namespace {

// A commit would follow the leader's removal of an expired key, which a barrier can miss. So keys
// this close to their deadline get a commit. The margin covers the error of a follower's estimate.
constexpr int64_t kNoOpExpiryMarginMs = 1'000;
// In flight at once. Reads need the other questions of the FenceAsker.
constexpr uint64_t kNoOpBarriersMax = 2;

}  // namespace

bool NoOpWrites::answer_or_keep(const MemoryGate& gate) {
  if (own_.waiting() == 0) return false;
  // Writes behind others are sent unchecked, since they may depend on them. But overlapping polls
  // would then keep each other in the log, so a round trip that has changed nothing ends that.
  const bool is_behind = own_.in_flight() > 0;
  if (is_behind && own_.floor() < committing_) return false;
  const Revision revision = node_.machine().revision();
  if ((!is_behind || revision == revision_) && check_waiting(gate)) return true;
  committing_ = own_.last_sent() + own_.waiting();
  revision_ = revision;
  return false;
}

bool NoOpWrites::check_waiting(const MemoryGate& gate) {
  const ElapsedMs horizon{static_cast<int64_t>(node_.slot().time_now()) + kNoOpExpiryMarginMs};
  machine::NoOpCheck check(node_.slot().current(), node_.machine().served(), horizon);
  const auto is_due = [this](const WriteGroup& group) {
    return own_.in_flight() == 0 && group.barrier != 0 && group.barrier <= passed_;
  };
  std::vector<value::Reply> replies;
  bool has_new = false;
  const bool are_no_ops = own_.all_of_waiting([&](WriteGroup& group, std::string_view writes) {
    if (group.barrier != 0 && !is_due(group)) return group.barrier > failed_;
    if (!group.writers.empty()) return false;  // the loss of their ephemeral keys follows the log
    has_new |= group.barrier == 0;
    for (Reader in(writes); !in.rest().empty();) {
      const std::string_view transaction = in.bytes();
      std::optional<value::Reply> reply = check.reply_to(transaction);
      if (!reply ||
          gate.judge(transaction, group.allow_oom, {}).action != MemoryGate::Action::kSend) {
        return false;
      }
      if (is_due(group)) replies.push_back(std::move(*reply));
    }
    return true;
  });
  if (!are_no_ops) return false;
  if (!replies.empty()) {
    for (size_t i = 0; i < replies.size(); ++i) reporter_.count_write();
    // The new writes get their barrier in the next pass, with those that the callbacks add.
    own_.answer_waiting(is_due, replies);
    node_.wake_if(own_.waiting() > 0);
  } else if (has_new && asked_ - std::max(passed_, failed_) < kNoOpBarriersMax) {
    ask_for_barrier();
  }
  return true;
}

void NoOpWrites::ask_for_barrier() {
  const uint64_t number = ++asked_;
  own_.all_of_waiting([number](WriteGroup& group, std::string_view /*writes*/) {
    if (group.barrier == 0) group.barrier = number;
    return true;
  });
  // The writes have their own deadlines.
  asker_.add(kNever, /*quorum=*/true, [this, number](const Status& status) {
    uint64_t& ended = status.ok() ? passed_ : failed_;
    ended = std::max(ended, number);
    node_.wake();
  });
}

}  // namespace ram::node

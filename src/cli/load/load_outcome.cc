#include "cli/load/load_outcome.h"

#include "base/text.h"
#include "cli/common/interrupt.h"
#include "cli/common/output.h"

namespace ram::cli {

int report_load(const LoadFlags& flags, const LoadTarget& target, LoadTarget::Counts left_out,
                const KeyLosses& losses, uint64_t users, const std::string& shard) {
  for (const auto& [what, count] : target.not_taken()) left_out[what] += count;
  const int told = finish(
      "load", std::to_string(target.taken()) + " writes of " + printable(flags.source) +
                  (shard.empty() ? " are in the cluster of " + flags.address
                                 : " were added to shard " + shard) +
                  losses.text() +
                  (users == 0 ? "" : "; users skipped without --users: " + std::to_string(users)) +
                  "\n");
  if (left_out.empty()) return told;
  for (const std::string& example : target.examples()) note("load", example);
  return fail(kFailed, "load", "not loaded: " + list_counts(left_out));
}

int report_stop(const LoadFlags& flags, const LoadTarget& target, const Status& why,
                const std::string& stream) {
  (void)fail("load", Status(why.code(),
                            why.message() + "; " + std::to_string(target.taken()) +
                                " writes were loaded; to resume: " + same_again(flags, stream)));
  if (interrupt_signal() != 0) exit_by_interrupt();
  return why.code() == Code::kInvalid ? kWrongUsage : kFailed;
}

Status asked_to_stop() {
  return interrupt_signal() == 0 ? Status() : Status::unavailable("stopped");
}

}  // namespace ram::cli

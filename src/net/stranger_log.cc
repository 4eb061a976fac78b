#include "net/stranger_log.h"

#include <algorithm>
#include <utility>

namespace ram::net {

void StrangerLog::closed(Instant now, const Endpoint& from, std::string_view why) {
  // Leave out the client's port, which differs for each connection.
  const std::string what = from.with_port(0).text() + " " + std::string(why);
  const auto found = told_.find(what);
  if (found != told_.end() && now < found->second.quiet_until) {
    ++found->second.again;
    return;
  }
  if (!may_log_line(now)) {
    ++untold_;
    return;
  }
  std::string line = "connection from " + from.text() + " closed: " + std::string(why);
  if (found != told_.end() && found->second.again > 0) {
    line += " (as were " + std::to_string(found->second.again) + " since this was last logged)";
  }
  if (untold_ > 0) {
    line += " (and " + std::to_string(std::exchange(untold_, 0)) + " others before it, not shown)";
  }
  log_.warning(line);
  // A message that does not recur is forgotten after another hour.
  std::erase_if(told_,
                [now](const auto& one) { return now >= one.second.quiet_until + kSameAgain; });
  told_[what] = {.quiet_until = now + kSameAgain};
}

bool StrangerLog::may_log_line(Instant now) {
  if (left_ == kAtOnce) refilled_at_ = now;
  const int64_t refills = (now - refilled_at_) / kEach;
  left_ = std::min(kAtOnce, left_ + static_cast<size_t>(refills));
  refilled_at_ += refills * kEach;
  if (left_ == 0) return false;
  --left_;
  return true;
}

}  // namespace ram::net

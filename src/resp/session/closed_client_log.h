// Logs the clients that the server has closed, with the cause. There may be thousands at once, so
// it gathers those of one cause for a second.
//
// Loop thread only.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/log.h"

namespace ram::resp {

// Its line is "ACTION=COUNT WHY: client=ADDRESS client=ADDRESS; ADVICE".
struct CloseCause {
  std::string_view why;
  std::string_view advice = {};
  std::string_view action = "closed clients";
  Severity severity = Severity::kWarning;
};

class ClosedClientLog {
 public:
  void add(const CloseCause& cause, std::string_view address) {
    Closed& closed = by_cause_[std::string(cause.why)];
    if (closed.count++ == 0) {
      closed.action = cause.action;
      closed.advice = cause.advice;
      closed.severity = cause.severity;
    }
    if (named_++ < kNamedMax) closed.addresses.emplace_back(address);
  }

  // About once a second.
  void sweep(Log& log) {
    named_ = 0;
    for (const auto& [why, closed] : std::exchange(by_cause_, {})) {
      for (size_t done = 0; done < closed.count;) {
        const size_t end = std::min(done + kNamedInLineMax, closed.addresses.size());
        const size_t count = (end < closed.addresses.size() ? end : closed.count) - done;
        std::string line = closed.action + "=" + std::to_string(count) + " " + why + ":";
        for (size_t i = done; i < end; ++i) line += " client=" + closed.addresses[i];
        if (done + count > end) line += " and " + std::to_string(done + count - end) + " more";
        if (!closed.advice.empty()) line += "; " + closed.advice;
        log.write(closed.severity, line);
        done += count;
      }
    }
  }

 private:
  static constexpr size_t kNamedInLineMax = 25;
  // More would overflow the queue of the log's thread.
  static constexpr size_t kNamedMax = 500;

  struct Closed {
    std::string action;
    std::string advice;
    Severity severity = Severity::kWarning;
    size_t count = 0;
    std::vector<std::string> addresses;
  };

  std::map<std::string, Closed> by_cause_;
  size_t named_ = 0;
};

}  // namespace ram::resp

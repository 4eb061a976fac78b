// Recent failed logins and denied commands, for ACL LOG. Failed logins also go to the process log,
// at most one line a minute.
//
// Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "net/tally.h"

namespace ram::resp {

struct AclLogEntry {
  std::string_view reason;   // "command", "key", "channel", "table", "auth"
  std::string_view context;  // "toplevel", "multi"
  std::string object;        // which command, key, channel or table
  std::string user;
  std::string client;  // its line of CLIENT LIST
  uint64_t count = 1;
  Instant at{};  // of the latest occurrence
};

class AclLog {
 public:
  static constexpr size_t kKept = 128;

  // `log` outlives this.
  explicit AclLog(Log& log) : log_(log) {}

  // A repeat within a minute raises the count of the existing entry.
  void add(AclLogEntry denied);
  // `client`: its line of CLIENT LIST.
  void on_wrong_password(std::string_view user, std::string_view address, std::string client,
                         Instant now);
  // Call it periodically.
  void sweep(Instant now);

  // At most `count` entries, the latest first.
  std::vector<AclLogEntry> latest(size_t count) const;
  void clear();

 private:
  Log& log_;
  mutable std::mutex mutex_;
  std::deque<AclLogEntry> all_;
  net::Tally wrong_passwords_;
  std::string last_wrong_;  // the address and user of the last failed login
};

}  // namespace ram::resp

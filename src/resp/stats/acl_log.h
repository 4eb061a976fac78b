// What was refused for want of a password or a right: ACL LOG shows the last of it, and the log of
// the process has a line a minute, at most, about wrong passwords.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/log.h"
#include "net/tally.h"

namespace ram::resp {

struct Denied {
  std::string_view reason;   // "command", "key", "channel", "table", "auth"
  std::string_view context;  // "toplevel", "multi"
  std::string object;        // which command, key, channel or table
  std::string user;
  std::string client;  // its line of CLIENT LIST
  uint64_t count = 1;
  Instant at{};  // the last time
};

class Denials {
 public:
  static constexpr size_t kKept = 128;

  // `log` outlives this.
  explicit Denials(Log& log) : log_(log) {}

  // The same again within a minute is counted, not listed.
  void add(Denied denied);
  // `client`: its line of CLIENT LIST.
  void on_wrong_password(std::string_view user, std::string_view address, std::string client,
                         Instant now);
  // Now and then.
  void sweep(Instant now);

  // The newest first.
  const std::deque<Denied>& all() const { return all_; }
  void clear() { all_.clear(); }

 private:
  Log& log_;
  std::deque<Denied> all_;
  net::Tally wrong_passwords_;
  std::string last_wrong_;  // who
};

}  // namespace ram::resp

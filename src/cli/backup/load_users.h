// The users that `ram load --users` takes last, when all else is done: `default`, and as whom it
// asks itself. What the file says of them may shut it out, and before they lose a right somebody
// else has to have it.
//
// Not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cli/backup/load_target.h"
#include "resp/registry/command.h"

namespace ram::cli {

// Returns `words`, unless they are a line of Redis' ACL file, `user NAME RULE...`: then the ACL
// SETUSER that it stands for, which is made in `storage`.
resp::Words translate_acl_line(resp::Words words, std::vector<std::string_view>& storage);

class LastUsers {
 public:
  // As whom the load asks; empty: `default`.
  explicit LastUsers(std::string own);

  // Whether `words` are an ACL SETUSER of one of them.
  bool has(resp::Words words) const;
  // Requires: has().
  void keep(resp::Words words);
  // Nothing can be asked of `target` after it. Who was not taken is counted in `left_out`, with
  // why.
  void take(LoadTarget& target, std::map<std::string, uint64_t>& left_out) const;

 private:
  using Rules = std::vector<std::string>;
  static void take_one(const std::string& name, const Rules& rules, LoadTarget& target,
                       std::map<std::string, uint64_t>& left_out);

  const std::string own_;
  std::map<std::string, Rules, std::less<>> kept_;  // by name
};

}  // namespace ram::cli

// Translates a request for the ACL check: which command, tables, keys and channels it uses.
//
// Not thread-safe; the catalogue is.
#pragma once

#include <string_view>
#include <vector>

#include "access/catalogue.h"
#include "access/rights.h"
#include "resp/registry/command.h"

namespace ram::resp {

// The command table in the form that ACL rules use. Both give each command the same number.
const access::Catalogue& catalogue();

class AccessRequest {
 public:
  // Checks whether `rights` allow the request `words` in `table`. `command` is the request's row in
  // the command table. The name in the verdict refers to one of the words.
  access::Verdict check(const access::Rights& rights, const Command& command, Words words,
                        std::string_view table);

 private:
  access::Verdict check_one(const access::Rights& rights, const Command& command, Words words,
                            std::string_view table);

  std::vector<access::KeyUse> keys_;  // kept for its memory
};

}  // namespace ram::resp

// What a request of a client is to access rules: which command, tables, keys and channels.
//
// Not thread-safe; the catalogue is.
#pragma once

#include <string_view>
#include <vector>

#include "access/catalogue.h"
#include "access/rights.h"
#include "resp/registry/command.h"

namespace ram::resp {

// The command table, as rights see it: both number commands alike.
const access::Catalogue& catalogue();

class AccessRequest {
 public:
  // Whether `rights` allow `words`, which `command` is the row of, in `table`. What the verdict
  // names is one of the words.
  access::Verdict check(const access::Rights& rights, const Command& command, Words words,
                        std::string_view table);

 private:
  access::Verdict check_one(const access::Rights& rights, const Command& command, Words words,
                            std::string_view table);

  std::vector<access::KeyUse> keys_;  // kept for its memory
};

}  // namespace ram::resp

// For tests: a few commands, and one that only Redis has.
#pragma once

#include "access/catalogue.h"

namespace ram::access {

inline const Catalogue& test_catalogue() {
  static const CategorySet read = category_of("read");
  static const CategorySet write = category_of("write");
  static const CategorySet admin = category_of("admin") | category_of("dangerous");
  static const Catalogue made({{"get", read},
                               {"set", write},
                               {"select", category_of("connection")},
                               {"client", category_of("slow")},
                               {"client|id", category_of("connection")},
                               {"client|kill", admin},
                               {"flushall", write | category_of("dangerous")}},
                              [](std::string_view name) { return name == "debug"; });
  return made;
}

}  // namespace ram::access

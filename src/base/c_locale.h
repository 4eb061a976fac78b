// Makes the calling thread use the "C" locale while this lives.
//
// A program that embeds a server may have set any locale. With a decimal comma, strtod() and
// printf() would change the numbers of commands and scripts.
//
// One thread.
#pragma once

#include <clocale>

#include "base/check.h"

namespace ram {

class CLocale {
 public:
  CLocale() { RAM_CHECK(locale_ != locale_t{}); }
  ~CLocale() {
    uselocale(before_);
    freelocale(locale_);
  }
  CLocale(const CLocale&) = delete;
  CLocale& operator=(const CLocale&) = delete;

 private:
  locale_t locale_ = newlocale(LC_ALL_MASK, "C", locale_t{});
  locale_t before_ = uselocale(locale_);
};

}  // namespace ram

#include "base/log_format.h"

#include <gtest/gtest.h>

namespace ram {
namespace {

TEST(JournalPriority, BeginsEachLineOnlyInTheJournal) {
  set_log_to_journal(true);
  EXPECT_EQ(log_line(Severity::kError, "one\n\n<1>two"), "<3>one\n<3>\n<3><1>two\n");
  EXPECT_EQ(log_line(Severity::kWarning, "x"), "<4>x\n");
  EXPECT_EQ(log_line(Severity::kInfo, "x"), "<6>x\n");
  EXPECT_EQ(with_priority(Severity::kDebug, "x"), "<7>x");
  EXPECT_EQ(formatted_line(Severity::kInfo, "x"), "x\n");
  set_log_to_journal(false);
  EXPECT_EQ(log_line(Severity::kError, "one\ntwo"), "one\ntwo\n");
}

}  // namespace
}  // namespace ram

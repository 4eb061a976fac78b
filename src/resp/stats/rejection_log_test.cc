#include "resp/stats/rejection_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

namespace ram::resp {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class Lines final : public Log {
 public:
  void write(Severity, std::string_view line) override { lines.emplace_back(line); }
  bool enabled(Severity) const override { return true; }

  std::vector<std::string> lines;
};

TEST(RejectionLog, SaysTheFirstAtOnceAndThoseOfAMinuteTogether) {
  Lines log;
  RejectionLog rejections(log);
  const Instant start;
  rejections.sweep(start);
  EXPECT_THAT(log.lines, IsEmpty());
  rejections.add(start, 2);
  EXPECT_THAT(log.lines, ElementsAre(HasSubstr("clients_max=2 refused=1")));
  log.lines.clear();

  const Instant over = start + net::Tally::kEvery;
  for (int i = 0; i < 3; ++i) rejections.add(over - Duration(1), 2);
  rejections.sweep(over - Duration(1));
  EXPECT_THAT(log.lines, IsEmpty());
  rejections.sweep(over);
  EXPECT_THAT(log.lines, ElementsAre(HasSubstr("refused=3")));
  rejections.sweep(over + net::Tally::kEvery);
  EXPECT_EQ(log.lines.size(), 1);
}

}  // namespace
}  // namespace ram::resp

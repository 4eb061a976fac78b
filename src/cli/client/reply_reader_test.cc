#include "cli/client/reply_reader.h"

#include <gtest/gtest.h>

#include "base/random.h"

namespace ram::cli {
namespace {

using Next = ReplyReader::Next;

constexpr std::string_view kReplies =
    "+OK\r\n:12\r\n$5\r\nhel\r\n\r\n$0\r\n\r\n$-1\r\n*-1\r\n*0\r\n-ERR no\r\n"
    "*3\r\n:1\r\n*2\r\n$1\r\na\r\n$-1\r\n-ERR inner\r\n+end\r\n";
constexpr int kCount = 10;

TEST(ReplyReader, FindsWhereRepliesEnd) {
  ReplyReader reader(ReplyReader::Mode::kSkipValues);
  std::string_view input = kReplies;
  for (int i = 0; i < kCount; ++i) {
    ASSERT_EQ(reader.next(input), Next::kReply) << i;
    EXPECT_EQ(reader.error(), i == 7 ? "ERR no" : "") << i;
  }
  EXPECT_TRUE(input.empty());
}

TEST(ReplyReader, TakesThemInPiecesOfAnySize) {
  for (size_t size = 1; size < 12; ++size) {
    ReplyReader reader(ReplyReader::Mode::kSkipValues);
    int replies = 0;
    for (size_t at = 0; at < kReplies.size(); at += size) {
      std::string_view piece = kReplies.substr(at, size);
      while (!piece.empty()) {
        const Next came = reader.next(piece);
        ASSERT_NE(came, Next::kMalformed);
        replies += came == Next::kReply ? 1 : 0;
      }
    }
    EXPECT_EQ(replies, kCount) << size;
  }
}

std::string described(const RespValue& value) {
  std::string text = std::to_string(static_cast<int>(value.kind)) + value.text;
  if (value.kind == RespValue::Kind::kInteger) text += std::to_string(value.integer);
  for (const RespValue& item : value.items) text += "(" + described(item) + ")";
  return text;
}

TEST(ReplyReader, BuildsTheSameValuesFromPiecesOfAnySize) {
  for (size_t size = 1; size <= kReplies.size(); ++size) {
    ReplyReader reader(ReplyReader::Mode::kBuildValues);
    std::string all;
    for (size_t at = 0; at < kReplies.size(); at += size) {
      for (std::string_view piece = kReplies.substr(at, size); !piece.empty();) {
        const Next came = reader.next(piece);
        ASSERT_NE(came, Next::kMalformed);
        if (came == Next::kReply) all += described(reader.take_value()) + "|";
      }
    }
    EXPECT_EQ(all, "0OK|212|0hel\r\n|0|3|3|4|1ERR no|4(21)(4(0a)(3))(1ERR inner)|0end|") << size;
  }
}

TEST(ReplyReader, BuildsNoValueBeyondItsLimit) {
  ReplyReader reader(ReplyReader::Mode::kBuildValues);
  std::string_view input = "$70000000\r\n";
  EXPECT_EQ(reader.next(input), Next::kMalformed);
}

TEST(ReplyReader, NamesWhatIsNoReply) {
  for (const std::string_view bad :
       {"OK\r\n", "\r\n", "+OK\n", "$x\r\n", "$-2\r\n", "*9999999999999\r\n",
        "HTTP/1.1 400 Bad Request\r\n", "$ 5\r\n"}) {
    ReplyReader reader(ReplyReader::Mode::kSkipValues);
    std::string_view input = bad;
    EXPECT_EQ(reader.next(input), Next::kMalformed) << bad;
  }
}

TEST(ReplyReader, EndsWhateverComes) {
  Random random(1);
  constexpr std::string_view kSigns = "+-:$*\r\n0123459a";
  for (int i = 0; i < 20'000; ++i) {
    std::string bytes;
    for (uint64_t size = random.below(40); size > 0; --size)
      bytes += kSigns[random.below(kSigns.size())];
    ReplyReader reader(i % 2 == 0 ? ReplyReader::Mode::kSkipValues
                                  : ReplyReader::Mode::kBuildValues);
    std::string_view input = bytes;
    while (!input.empty()) {
      const size_t before = input.size();
      if (reader.next(input) == Next::kMalformed) break;
      ASSERT_LT(input.size(), before);
    }
  }
}

}  // namespace
}  // namespace ram::cli

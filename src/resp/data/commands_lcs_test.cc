// Compares LCS with the textbook algorithm, which fills a table one pair of characters at a time.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/random.h"
#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {

class Lcs : public FrontTest {
 protected:
  std::string lcs(const std::string& a, const std::string& b, const std::string& how = "") {
    if (clients_.empty()) connect();
    TestClient& client = *clients_.front();
    ask(client, request({"MSET", "a", a, "b", b}));
    return ask(client, "LCS a b " + how + "\r\n");
  }
};

// Where the last characters differ, backtracking follows the longer LCS. On a tie, it drops a
// character of `b`.
std::string model(const std::string& a, const std::string& b) {
  std::vector<std::vector<size_t>> lengths(a.size() + 1, std::vector<size_t>(b.size() + 1));
  for (size_t i = 1; i <= a.size(); ++i) {
    for (size_t j = 1; j <= b.size(); ++j) {
      lengths[i][j] = a[i - 1] == b[j - 1] ? lengths[i - 1][j - 1] + 1
                                           : std::max(lengths[i - 1][j], lengths[i][j - 1]);
    }
  }
  std::string text;
  for (size_t i = a.size(), j = b.size(); i > 0 && j > 0;) {
    if (a[i - 1] == b[j - 1]) {
      text += a[i - 1];
      --i, --j;
    } else {
      lengths[i - 1][j] > lengths[i][j - 1] ? --i : --j;
    }
  }
  std::ranges::reverse(text);
  return text;
}

TEST_F(Lcs, FindsWhatTheTableFinds) {
  Random random(7);
  const auto text = [&random] {
    std::string made(random.below(200), ' ');
    const uint64_t letters = 1 + random.below(5);
    for (char& c : made) c = static_cast<char>('a' + random.below(letters));
    return made;
  };
  for (int i = 0; i < 500; ++i) {
    const std::string a = text();
    const std::string b = text();
    const std::string common = model(a, b);
    const std::string size = std::to_string(common.size());
    std::string reply = "$" + size + "\r\n";
    reply.append(common).append("\r\n");
    EXPECT_EQ(lcs(a, b), reply) << a << " " << b;
    EXPECT_EQ(lcs(a, b, "LEN"), ":" + size + "\r\n");
  }
}

TEST_F(Lcs, TellsThePartsFromTheLastOn) {
  EXPECT_EQ(lcs("ohmytext", "mynewtext", "IDX MINMATCHLEN 3 WITHMATCHLEN"),
            "*4\r\n$7\r\nmatches\r\n*1\r\n*3\r\n*2\r\n:4\r\n:7\r\n*2\r\n:5\r\n:8\r\n:4\r\n"
            "$3\r\nlen\r\n:6\r\n");
}

TEST_F(Lcs, ComparesNoMoreThanItSays) {
  const std::string half(11'585, 'x');
  EXPECT_EQ(lcs(half, half, "LEN"), ":11585\r\n");
  EXPECT_TRUE(lcs(half, half + 'x', "LEN").starts_with("-ERR Insufficient memory"));
  const std::string large(4 << 20, 'x');
  EXPECT_EQ(lcs(large, "x"), "$1\r\nx\r\n");
  EXPECT_TRUE(lcs(large, std::string(33, 'x')).starts_with("-ERR Insufficient memory"));
  EXPECT_EQ(lcs("", half, "LEN"), ":0\r\n");
}

}  // namespace
}  // namespace ram::resp

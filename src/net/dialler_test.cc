#include "net/dialler.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "net/testing/test_support.h"

namespace ram::net {
namespace {

using namespace std::chrono_literals;

// An address that listens but never answers: its accept queue is full, and nothing accepts from it.
class DeadEnd {
 public:
  DeadEnd() : listener_(/*backlog=*/0), first_(endpoint()) {}
  Endpoint endpoint() const { return Endpoint::literal(listener_.address()).front(); }

 private:
  RawListener listener_;
  RawPeer first_;
};

class DiallerTest : public testing::Test {
 protected:
  void dial(const std::vector<Endpoint>& to, Duration patience) {
    dialler.dial(to, patience, [this](Result<std::unique_ptr<Stream>> answer) {
      EXPECT_FALSE(result);
      result = std::move(answer);
    });
    EXPECT_FALSE(result);
    ASSERT_TRUE(run_until(loop, [this] { return result.has_value(); }));
  }

  Loop loop;
  Dialler dialler{loop};
  std::optional<Result<std::unique_ptr<Stream>>> result;
  RawListener listener;
  const Endpoint good = Endpoint::literal(listener.address()).front();
};

TEST_F(DiallerTest, DoesNotWaitForADeadAddress) {
  const DeadEnd dead;
  dial({dead.endpoint(), good}, 1h);
  ASSERT_TRUE(result->ok());
  EXPECT_EQ((**result)->peer(), good);
  // Once started, the connection works like any other.
  End end;
  end.stream = std::move(**result);
  end.stream->start(end.events());
  end.stream->write("hello");
  const auto other = listener.accept();
  ASSERT_NE(other, nullptr);
  other->send("you");
  EXPECT_TRUE(run_until(loop, [&] {
    other->receive();
    return end.got == "you" && other->got == "hello";
  }));
}

TEST_F(DiallerTest, TakesTheFirstThatConnects) {
  const RawListener second;
  dial({good, Endpoint::literal(second.address()).front()}, 1h);
  ASSERT_TRUE(result->ok());
  EXPECT_EQ((**result)->peer(), good);
}

TEST_F(DiallerTest, BeginsWithTheOneThatIsKnownToWork) {
  const RawListener second;
  const Endpoint known = Endpoint::literal(second.address()).front();
  dialler.prefer(known);
  dial({good, known}, 1h);
  ASSERT_TRUE(result->ok());
  EXPECT_EQ((**result)->peer(), known);
}

TEST_F(DiallerTest, SaysWhyNobodyAnswers) {
  std::optional<RawListener> gone(std::in_place);
  const Endpoint nobody = Endpoint::literal(gone->address()).front();
  gone.reset();
  dial({nobody, nobody}, 1h);
  EXPECT_EQ(result->status().message(), "connection refused");
  result.reset();
  const DeadEnd dead;
  dial({nobody, dead.endpoint()}, 10ms);
  EXPECT_EQ(result->status().message(), "it does not answer");
}

}  // namespace
}  // namespace ram::net

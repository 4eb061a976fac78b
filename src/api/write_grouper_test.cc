#include "api/write_grouper.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/batch_access.h"
#include "base/limits.h"
#include "value/answer.h"

namespace ram {
namespace {

class WriteGrouperTest : public ::testing::Test, private CommitSink {
 protected:
  // Fills the same batch each time, and expects the bytes that a new batch would have.
  template <class Fill>
  void add(Fill fill) {
    Batch fresh;
    fill(fresh);
    const Result<HeadroomBuffer> taken = BatchAccess::take(std::move(fresh));
    if (taken.ok()) expected_.emplace_back(taken->view());
    fill(batch_);
    grouper_.add(batch_, next_tag_++);
    EXPECT_TRUE(batch_.empty());
  }
  void add_put(size_t value_bytes) {
    add([&](Batch& batch) { batch.put("t", "k", std::string(value_bytes, 'v')); });
  }
  // Returns the sizes of the groups.
  std::vector<uint32_t> finish() {
    groups_ = std::exchange(grouper_.finish(), {});
    std::vector<uint32_t> sizes;
    std::vector<std::string> transactions;
    for (const auto& group : groups_) {
      sizes.push_back(group->count);
      group->for_each([&](uint32_t, std::string_view bytes) { transactions.emplace_back(bytes); });
    }
    EXPECT_EQ(transactions, std::exchange(expected_, {}));
    return sizes;
  }
  node::WriteGroup& group(size_t index) { return *groups_.at(index); }
  // One line for each push, with "tag=value" or "tag:error" for each result.
  const std::vector<std::string>& pushes() const { return pushes_; }

  static value::Reply reply_of(std::string_view text) {
    value::Reply reply;
    reply.answers = 1;
    value::AnswerWriter(reply.answer_bytes).value(text);
    return reply;
  }

 private:
  static std::string text_of(uint32_t tag, const Result<BatchResult>& result) {
    return std::to_string(tag) + (result.ok()
                                      ? "=" + result->answers.at(0).value.value_or("none")
                                      : ":" + std::string(code_name(result.status().code())));
  }
  void push(uint32_t tag, Result<BatchResult> result) override {
    pushes_.push_back(text_of(tag, result));
  }
  void push(std::span<const ShortReply> replies, std::string_view answer_bytes) override {
    std::string& line = pushes_.emplace_back();
    BatchResult result;
    for (const ShortReply& reply : replies) {
      CommitQueue::decode(reply, answer_bytes.substr(0, reply.bytes), result);
      answer_bytes.remove_prefix(reply.bytes);
      line += (line.empty() ? "" : " ") + text_of(reply.tag, result);
    }
  }

  channels::Subscriptions subscriptions_;
  WriteGrouper grouper_{subscriptions_, *this};
  Batch batch_;
  uint32_t next_tag_ = 0;
  std::vector<std::string> expected_;
  WriteGrouper::Groups groups_;
  std::vector<std::string> pushes_;
};

TEST_F(WriteGrouperTest, KeepsTheBytesAndTheOrderAtEverySize) {
  for (size_t bytes = 0; bytes < 2'200; ++bytes) add_put(bytes);
  add_put(100'000);
  add_put(1);
  const std::vector<uint32_t> sizes = finish();
  EXPECT_GT(sizes.front(), 100U);
  EXPECT_EQ(sizes.back(), 1U);
}

TEST_F(WriteGrouperTest, StartsANewGroupForOtherOptions) {
  add_put(1);
  add([](Batch& batch) { batch.if_absent("t", "k").persist("u", "k"); });
  add([](Batch& batch) { batch.allow_oom().erase("t", "k"); });
  add([](Batch& batch) { BatchAccess::writers_of(batch.erase("t", "k")) = {7}; });
  add_put(1);
  add([](Batch& batch) { batch.publish("c", "m"); });
  add([](Batch& batch) { batch.step().erase("t", "k"); });
  add_put(1);
  ASSERT_EQ(finish(), (std::vector<uint32_t>{2, 1, 1, 1, 1, 1, 1}));
  EXPECT_TRUE(group(1).allow_oom);
  EXPECT_FALSE(group(2).allow_oom);
  EXPECT_EQ(group(2).writers, owners::Writers{7});
  EXPECT_TRUE(group(3).writers.empty());
}

TEST_F(WriteGrouperTest, AnInvalidBatchFailsAlone) {
  add_put(1);
  add([](Batch& batch) { batch.erase("t", "k").erase("t", std::string(kKeyBytesMax + 1, 'k')); });
  add_put(2);
  EXPECT_EQ(finish(), std::vector<uint32_t>{2});
  EXPECT_EQ(pushes(), std::vector<std::string>{"1:invalid"});
}

TEST_F(WriteGrouperTest, PushesShortRepliesTogetherAndAllResultsInOrder) {
  for (int i = 0; i < 6; ++i) add_put(1);
  finish();
  const std::string long_value(ShortReply::kSizeMax, 'x');
  value::Reply nothing;
  nothing.answers = 1;
  group(0).on_reply(0, reply_of("a"));
  group(0).on_reply(1, nothing);
  group(0).on_reply(2, reply_of("c"));
  group(0).on_reply(3, reply_of(long_value));
  group(0).on_reply(4, reply_of("e"));
  group(0).flush();
  group(0).on_failure(5, Status::unavailable("no leader"));
  group(0).flush();
  EXPECT_EQ(pushes(), (std::vector<std::string>{"0=a 1=none 2=c", "3=" + long_value, "4=e",
                                                "5:unavailable"}));
}

}  // namespace
}  // namespace ram

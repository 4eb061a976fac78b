#include "value/answer.h"

#include <gtest/gtest.h>

#include "value/testing/testing.h"

namespace ram::value {
namespace {

using testing::from_hex;
using testing::to_hex;

TEST(AnswerCodec, TheyHaveTheseBytes) {
  std::string bytes;
  AnswerWriter writer(bytes);
  writer.nothing();
  writer.number(-2);
  writer.value("v");
  writer.nothing();
  EXPECT_EQ(to_hex(bytes),
            "00"
            "0103"
            "020176");
}

TEST(AnswerCodec, AFailedStepSaysWhy) {
  std::string bytes;
  AnswerWriter writer(bytes);
  writer.value("before");
  const AnswerWriter::Mark mark = writer.mark();
  writer.number(1);
  writer.nothing();
  writer.back_to(mark);
  writer.nothing();
  writer.failed(Outcome::kOverflow);
  EXPECT_EQ(to_hex(bytes),
            "02066265666f7265"
            "00"
            "0303");
  AnswerReader reader(4, bytes);
  Answer answer;
  EXPECT_TRUE(reader.next(answer) && reader.next(answer) && reader.next(answer));
  EXPECT_EQ(answer.outcome, Outcome::kOverflow);
  EXPECT_TRUE(reader.next(answer));
  EXPECT_EQ(answer.outcome, Outcome::kApplied);
  EXPECT_TRUE(reader.finished());
}

TEST(AnswerCodec, TrailingNothingsTakeNoBytes) {
  Reply reply;
  AnswerWriter writer(reply.answer_bytes);
  for (int i = 0; i < 1000; ++i) writer.nothing();
  reply.answers = 1000;
  EXPECT_TRUE(reply.answer_bytes.empty());
  AnswerReader reader(reply);
  int count = 0;
  for (Answer answer; reader.next(answer); ++count) {
    EXPECT_FALSE(answer.value);
    EXPECT_EQ(answer.number, 0);
  }
  EXPECT_EQ(count, 1000);
  EXPECT_TRUE(reader.finished());
}

TEST(AnswerCodec, ListsNest) {
  AnswerList inner;
  inner.number(-1);
  AnswerList outer;
  outer.value("a");
  outer.list(inner);
  outer.nothing();
  std::string bytes;
  AnswerWriter(bytes).list(outer);
  EXPECT_EQ(bytes, from_hex("04 06 08  020161  04 02 02 0101"));

  Answer list;
  ASSERT_TRUE(AnswerReader(1, bytes).next(list));
  AnswerReader elements = AnswerReader::of_list(list);
  EXPECT_EQ(elements.left(), 3U);
  Answer element;
  ASSERT_TRUE(elements.next(element) && elements.next(element));
  Answer number;
  ASSERT_TRUE(AnswerReader::of_list(element).next(number));
  EXPECT_EQ(number.number, -1);
  EXPECT_TRUE(elements.next(element) && !element.value && elements.finished());
}

TEST(AnswerCodec, BadBytesAreNoAnswers) {
  for (const char* hex :
       {"03", "0300", "03ff", "04", "0400", "040002", "05", "01", "0205", "00 00 00"}) {
    const std::string bytes = from_hex(hex);
    AnswerReader reader(2, bytes);
    for (Answer answer; reader.next(answer);) {
    }
    EXPECT_FALSE(reader.finished()) << hex;
  }
}

TEST(SharedAnswers, EncodeAndCountAsCopiesDo) {
  const SharedBytes value(std::string(kLargeValueBytes, 'v'));
  Reply shared{.answers = 3};
  Reply copied{.answers = 3};
  AnswerWriter sharing(shared);
  AnswerWriter copying(copied.answer_bytes);
  const AnswerWriter::Mark start = sharing.mark();
  for (AnswerWriter* const writer : {&sharing, &copying}) {
    writer->shared_value(value);
    const AnswerWriter::Mark second = writer->mark();
    writer->number(1);
    writer->back_to(second);
    writer->number(2);
    writer->shared_value(value);
  }
  EXPECT_EQ(shared.encoded(), copied.answer_bytes);
  EXPECT_EQ(shared.encoded_size(), copied.answer_bytes.size());
  EXPECT_EQ(sharing.mark().bytes, copying.mark().bytes);
  AnswerReader reader(shared);
  Answer answer;
  EXPECT_TRUE(reader.next(answer) && answer.value.value_or("").data() == value.view().data());
  EXPECT_TRUE(reader.next(answer) && answer.number == 2);
  EXPECT_TRUE(reader.next(answer) && answer.value == value.view() && reader.finished());
  sharing.back_to(start);
  EXPECT_EQ(shared.encoded_size(), 0U);
}

}  // namespace
}  // namespace ram::value

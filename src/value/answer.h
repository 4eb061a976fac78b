// The reply to a transaction: its outcome, and an answer for each of its operations.
//
// Answers are sent to other nodes only inside a snapshot (docs/formats/snapshot.md):
//
//   answers = answer*, where answer = 0:u8 (nothing) | 1:u8 number:zigzag | 2:u8 value:bytes
//                                    | 3:u8 outcome:u8
//                                    | 4:u8 number:zigzag value:bytes
//   a list is the last form: the number of its answers, and those answers
//   trailing "nothing" is not written
//
// Decoders are total and allocate nothing: they hand out views into their input. Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/codec.h"
#include "base/ids.h"
#include "base/limits.h"

namespace ram::value {

// The outcome of a transaction. With any outcome but kApplied, it had no effect.
enum class Outcome : uint8_t {
  kApplied = 0,
  kConditionFailed = 1,
  kNotANumber = 2,     // kAdd met a value that is no decimal number of 64 bits
  kOverflow = 3,       // a sum beyond 64 bits, or a value beyond kValueBytesMax
  kTooManyTables = 4,  // it would make more than kTablesMax
  kTooLarge = 5,       // its answers and appended values exceed kTransactionBytesMax
  kOverloaded = 6,     // those of its record exceed kRecordWorkBytesMax; the same call may succeed
  kWrongKind = 7,      // the key holds another kind of value
  kNoKey = 8,          // the operation needs a key that is absent
  kOutOfRange = 9,     // an index or an id is not in the range that the operation needs
  kNoGroup = 10,       // the consumer group does not exist
  kExists = 11,        // what the operation is to create exists already
  kReadOnly = 12,      // it would change a table in import mode
  kNotServed = 13,     // it names a hash slot that this shard does not serve
};
inline constexpr uint8_t kOutcomes = 14;

// The answer to one operation: a value, a number, or nothing.
struct Answer {
  std::optional<std::string_view> value;
  int64_t number = 0;
  // Why this operation's step failed, if it failed alone. The step's other operations have no
  // answer.
  Outcome outcome = Outcome::kApplied;
};

// The reply to one transaction. Kept in the replicated state until its origin has seen it, on every
// node: hence compact. Most are "applied, at revision r", and short answers fit into the string's
// own space, so that few replies own memory.
struct Reply {
  Revision revision;  // of the transaction; none if it changed nothing
  Outcome outcome = Outcome::kApplied;
  uint32_t answers = 0;      // how many: one per operation if kApplied, else none
  std::string answer_bytes;  // for AnswerReader; what is missing at the end is "nothing"
  // Not null: the first answer is this value, which is shared with the store. `answer_bytes` then
  // has only its tag and its length.
  std::shared_ptr<const SharedBytes> first_value = {};

  // The answers with that value in its place.
  std::string encoded() const;
  size_t encoded_size() const {
    return answer_bytes.size() + (first_value ? first_value->size() : 0);
  }

  bool operator==(const Reply& other) const;
};

class AnswerList;

// Appends answers to Reply::answer_bytes.
class AnswerWriter {
 public:
  explicit AnswerWriter(std::string& out) : out_(out) {}
  // Requires: `reply` has no answers yet.
  explicit AnswerWriter(Reply& reply) : out_(reply.answer_bytes), reply_(&reply) {}

  void nothing() { ++nothings_; }
  void number(int64_t number);
  void value(std::string_view value);
  // The same, but without a copy if it is the first answer of a Reply.
  void shared_value(const SharedBytes& bytes);
  void number_and_value(int64_t number, std::string_view value);
  void list(const AnswerList& list);
  void failed(Outcome outcome);

  // A position to which the writer can be rolled back.
  struct Mark {
    size_t bytes;
    size_t nothings;
  };
  Mark mark() const { return {out_.size() + shared_bytes_, nothings_}; }
  void back_to(const Mark& mark);

 private:
  void write_nothings();

  std::string& out_;
  Reply* reply_ = nullptr;
  size_t shared_bytes_ = 0;
  size_t nothings_ = 0;  // empty answers not written yet, because trailing ones are omitted
};

// One answer that consists of several. Lists can nest.
class AnswerList {
 public:
  AnswerList() = default;
  AnswerList(const AnswerList&) = delete;
  AnswerList& operator=(const AnswerList&) = delete;

  void nothing() { next().nothing(); }
  void number(int64_t number) { next().number(number); }
  void value(std::string_view value) { next().value(value); }
  void list(const AnswerList& list) { next().list(list); }

  uint32_t size() const { return size_; }
  // Whether the list exceeds what any transaction may return. The operation should then stop, and
  // fail with kTooLarge.
  bool is_too_large() const { return bytes_.size() > kTransactionBytesMax; }

 private:
  friend class AnswerWriter;
  AnswerWriter& next() {
    ++size_;
    return writer_;
  }

  std::string bytes_;
  AnswerWriter writer_{bytes_};
  uint32_t size_ = 0;
};

// Reads the answers of a reply, which it borrows.
class AnswerReader {
 public:
  explicit AnswerReader(const Reply& reply)
      : reader_(reply.answer_bytes), first_value_(reply.first_value.get()), left_(reply.answers) {}
  AnswerReader(uint32_t count, std::string_view bytes) : reader_(bytes), left_(count) {}

  // Reads the answers of a list, given as an Answer or a ram::Answer. Any other answer has none.
  template <class ListAnswer>
  static AnswerReader of_list(const ListAnswer& list) {
    if (!list.value) return {0, {}};
    return {static_cast<uint32_t>(list.number), *list.value};
  }
  uint32_t left() const { return left_; }

  // Returns false after the last answer, or if the bytes are malformed.
  bool next(Answer& answer);
  bool finished() const { return left_ == 0 && reader_.finished(); }

 private:
  Reader reader_;
  const SharedBytes* first_value_ = nullptr;  // until it is read
  uint32_t left_ = 0;
};

}  // namespace ram::value

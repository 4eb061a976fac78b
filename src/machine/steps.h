// The operations of a transaction, one after the other, alike where the log is applied (staging.h)
// and where an attempt is worked out (attempt.h).
//
// A step that fails alone leaves nothing behind but its reason, in the place of its first answer.
// Any other failure, and lack of room, is the whole transaction's.
#pragma once

#include <cstddef>
#include <cstdint>

#include "value/answer.h"
#include "value/operation.h"
#include "value/transaction_codec.h"

namespace ram::machine {

// `transaction` hands them out, as TransactionReader::next() does. `worker` does them:
//   void begin_step(uint32_t alone)   the number of its first operation, from 1; 0: not alone
//   Outcome operate(Operation& operation, AnswerWriter& answers)
//   Outcome room(size_t answered)     with so many bytes of answers; kApplied: there is some left
//   void undo_step(size_t answered)   it had so many
template <class Operations, class Worker>
value::Outcome run_steps(Operations& transaction, value::AnswerWriter& answers, Worker& worker) {
  value::AnswerWriter::Mark before = answers.mark();
  uint32_t number = 0;
  uint32_t alone = 0;
  bool has_failed = false;
  for (value::Operation operation; transaction.next(operation);) {
    ++number;
    if (operation.step != value::Step::kSame) {
      alone = operation.step == value::Step::kAlone ? number : 0;
      has_failed = false;
      before = answers.mark();
      worker.begin_step(alone);
    }
    if (has_failed) {
      answers.nothing();
      continue;
    }
    const value::Outcome outcome = worker.operate(operation, answers);
    const value::Outcome room = worker.room(answers.mark().bytes);
    if (room != value::Outcome::kApplied) return room;
    if (outcome == value::Outcome::kApplied) continue;
    if (alone == 0 || outcome == value::Outcome::kReadOnly || outcome == value::Outcome::kNotServed)
      return outcome;
    worker.undo_step(answers.mark().bytes - before.bytes);
    answers.back_to(before);
    for (uint32_t undone = alone; undone < number; ++undone) answers.nothing();
    answers.failed(outcome);
    has_failed = true;
  }
  return value::Outcome::kApplied;
}

}  // namespace ram::machine

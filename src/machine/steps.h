// Runs the operations of a transaction in order. Applying the log (staging.h) and evaluating an
// attempt (attempt.h) share this code.
//
// If an independent step (Step::kAlone) fails, it is undone, and only its failed operation
// answers, with the outcome. Any other failure, or an exceeded limit, fails the whole transaction.
#pragma once

#include <cstddef>
#include <cstdint>

#include "value/answer.h"
#include "value/operation.h"
#include "value/transaction_codec.h"

namespace ram::machine {

// `transaction` yields the operations, as TransactionReader::next() does. `worker` runs them:
//   void begin_step(uint32_t alone)   the number of its first operation, from 1; 0: not alone
//   Outcome operate(Operation& operation, AnswerWriter& answers)
//   Outcome room(size_t answered)     kApplied if so many bytes of answers are within the limits
//   void undo_step(size_t answered)   the step had written so many bytes of answers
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

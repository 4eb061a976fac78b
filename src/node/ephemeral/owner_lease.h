// How long this node can be sure that nobody else ends the keys that its owners have.
//
// A leader ends the keys of a node that it has not heard for the owner timeout, T. While this node
// has owners it asks the leader for fences. Say it asked at s, by its own clock, and was answered:
//
// - Who answered has heard it at s or later.
// - Nobody else led when the question came, as a majority confirmed the leader afterwards. So any
//   later leader began after s, and counts from there.
// - A leader may also count from when it applied a silence mark (membership/silence_marks.h). An
//   answer is a proof only if this node is not marked then, so that time is after s, too.
//
// Each waits for T by his clock. That is T/(1+epsilon) by ours at least, from s on; and somewhat
// before it is over our owners are told. An owner that has just begun has nothing yet, and what it
// writes is heard, too: so its time counts from then.
//
// One thread.
#pragma once

#include <algorithm>

#include "base/clock.h"

namespace ram::node {

class OwnerLease {
 public:
  // Somebody has begun while there was nobody, or everybody has gone.
  void begin(Instant now) { sure_from_ = now; }
  void end() { sure_from_ = kNone; }
  bool is_held() const { return sure_from_ != kNone; }

  // Requires: is_held(); nobody ends anything sooner than `span` after a proof.
  Instant until(Duration span) const { return sure_from_ + span; }

  // Our clock has missed `gap`, so the proofs, and the question under way, are older than it shows.
  // Requires: is_held().
  void age_by(Duration gap) {
    sure_from_ -= gap;
    asked_ -= gap;
  }

  // Whether to ask for another proof now; one is under way at a time.
  bool wants_proof(Instant now, Duration every) const {
    return is_held() && !asks_ && now - std::max(asked_, sure_from_) >= every;
  }
  void ask(Instant now) {
    asks_ = true;
    asked_ = now;
  }
  // What was asked last was answered; or nobody will answer it.
  void on_answer(bool is_proof) {
    asks_ = false;
    if (is_held() && is_proof) sure_from_ = std::max(sure_from_, asked_);
  }

 private:
  static constexpr Instant kNone = Instant::min();

  Instant sure_from_ = kNone;
  Instant asked_ = Instant{};
  bool asks_ = false;
};

}  // namespace ram::node

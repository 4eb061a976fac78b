// The time that a handshake between nodes may take. It doubles whenever a handshake times out. With
// a fixed limit, a slow peer or link would fail every attempt in the same way, and never connect.
//
// One thread.
#pragma once

#include <algorithm>
#include <chrono>

#include "base/clock.h"

namespace ram::net {

class HandshakeTimeout {
 public:
  static constexpr int kFactorMax = 8;

  // For a handshake that begins now. `usual` is the limit while none has timed out.
  Duration at(Instant now, Duration usual) const { return factor_at(now) * usual; }

  // A success does not undo this: the other side may have given up on that very connection.
  void note_expiry(Instant now, Duration usual) {
    factor_ = std::min(2 * factor_at(now), kFactorMax);
    until_ = now + kLasts + kFactorMax * usual;
  }

 private:
  // Longer than the longest pause between two attempts of a link.
  static constexpr Duration kLasts = std::chrono::seconds(30);

  int factor_at(Instant now) const { return now < until_ ? factor_ : 1; }

  int factor_ = 1;
  Instant until_ = Instant::min();
};

}  // namespace ram::net

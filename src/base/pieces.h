// Builds a message as a sequence of pieces, so that long byte strings are shared instead of copied.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/codec.h"

namespace ram {

using Pieces = std::vector<SharedBytes>;

class PieceWriter {
 public:
  // Strings of at least this size are shared. For shorter ones, an extra piece costs more than a
  // copy.
  static constexpr size_t kSharedFrom = 512;

  PieceWriter() { run_.reserve(kSharedFrom); }

  // Returns a writer that appends to the message. It is valid as long as this object.
  Writer end() { return Writer(run_); }
  void add(const SharedBytes& bytes) {
    if (bytes.size() < kSharedFrom) return end().raw(bytes.view());
    end_run();
    pieces_.push_back(bytes);
  }

  // Returns the pieces. None of them is empty.
  Pieces finish() && {
    end_run();
    return std::move(pieces_);
  }

 private:
  void end_run() {
    if (!run_.empty()) pieces_.emplace_back(std::exchange(run_, {}));
  }

  Pieces pieces_;
  std::string run_;  // the bytes written since the last piece
};

}  // namespace ram

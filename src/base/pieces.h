// Bytes that are sent in pieces, one after the other, so that long ones among them are not copied.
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
  // From this size on bytes are shared: below, one more piece costs more than the copy.
  static constexpr size_t kSharedFrom = 512;

  PieceWriter() { run_.reserve(kSharedFrom); }

  // Writes behind all that there is, as long as this lives.
  Writer end() { return Writer(run_); }
  void add(const SharedBytes& bytes) {
    if (bytes.size() < kSharedFrom) return end().raw(bytes.view());
    end_run();
    pieces_.push_back(bytes);
  }

  // None of them is empty.
  Pieces finish() && {
    end_run();
    return std::move(pieces_);
  }

 private:
  void end_run() {
    if (!run_.empty()) pieces_.emplace_back(std::exchange(run_, {}));
  }

  Pieces pieces_;
  std::string run_;  // what was written since the last of them
};

}  // namespace ram

// The replies of one connection that have not been handed to its socket.
//
// A long reply is kept in the pieces in which it was written, so that it is never copied. A long
// stored string is only referred to.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "resp/protocol/reply.h"
#include "resp/protocol/shared_output.h"
#include "resp/registry/calls.h"
#include "resp/session/wire.h"

namespace ram::resp {

class ReplyBuffer final : public SharedOutput {
 public:
  size_t size() const { return pieces_bytes_ + tail_.size(); }
  size_t spare_bytes() const { return tail_.capacity() - tail_.size(); }
  // New replies are appended here.
  std::string& tail() { return tail_; }

  void bulk(const SharedBytes& string) override;
  void truncate(size_t bytes) override;

  // Writes the OK of a MULTI, or a QUEUED. Requires: `to` appends to tail().
  void acknowledge(Reply& to, std::string_view word) {
    const bool had_no_other_reply = has_only_acknowledgements();
    to.simple(word);
    if (had_no_other_reply) acknowledgement_bytes_ = size();
  }
  bool has_only_acknowledgements() const { return acknowledgement_bytes_ == size(); }

  // Takes the pieces of a reply that was written over several turns.
  void append_pieces(Progress& progress) {
    pieces_bytes_ += tail_.size() + progress.bytes;
    pieces_.push_back(std::move(tail_));
    tail_.clear();
    for (std::string& piece : progress.pieces) pieces_.push_back(std::move(piece));
  }

  void send(Wire& wire) {
    acknowledgement_bytes_ = 0;
    if (pieces_bytes_ > 0) send_pieces(wire);
    if (!tail_.empty()) wire.send(tail_);
  }

  void release_memory() {
    if (tail_.empty()) tail_.shrink_to_fit();
    if (pieces_.empty()) pieces_.shrink_to_fit();
    if (strings_.empty()) strings_.shrink_to_fit();
  }

 private:
  struct SharedString {
    size_t piece;  // pieces_.size() stands for tail_
    size_t offset;
    SharedBytes bytes;
  };

  // Leaves in tail_ what follows the last string.
  void send_pieces(Wire& wire);

  std::vector<std::string> pieces_;    // they come before tail_
  std::vector<SharedString> strings_;  // in order
  size_t pieces_bytes_ = 0;            // of those two
  std::string tail_;
  size_t acknowledgement_bytes_ = 0;  // at the start of the output, from acknowledge()
};

}  // namespace ram::resp

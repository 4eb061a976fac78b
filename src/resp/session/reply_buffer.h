// The replies of one connection that have not been handed to its socket.
//
// A long reply is kept in the pieces in which it was written, so that it is never copied.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "resp/registry/calls.h"
#include "resp/session/wire.h"

namespace ram::resp {

class ReplyBuffer {
 public:
  size_t size() const { return pieces_bytes_ + tail_.size(); }
  // New replies are appended here.
  std::string& tail() { return tail_; }

  // Takes the pieces of a reply that was written over several turns.
  void append_pieces(Progress& progress) {
    pieces_bytes_ += tail_.size() + progress.bytes;
    pieces_.push_back(std::move(tail_));
    tail_.clear();
    for (std::string& piece : progress.pieces) pieces_.push_back(std::move(piece));
  }

  void send(Wire& wire) {
    for (std::string& piece : pieces_) wire.send(piece);
    pieces_.clear();
    pieces_bytes_ = 0;
    if (!tail_.empty()) wire.send(tail_);
  }

  void release_memory() {
    if (tail_.empty()) tail_.shrink_to_fit();
    if (pieces_.empty()) pieces_.shrink_to_fit();
  }

 private:
  std::vector<std::string> pieces_;  // they come before tail_
  size_t pieces_bytes_ = 0;
  std::string tail_;
};

}  // namespace ram::resp

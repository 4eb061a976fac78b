// Replies of a session in the order of their numbers, in chunks that it shares with frozen states.
//
// A chunk is filled from its first reply to its last, never changed, and freed as a whole. Each
// keeps the next one alive: who holds one has all that follow. So a state is frozen without a look
// at the replies, and a session lets go of any number of them at once.
//
// What nobody holds waits in the limbo, and is freed a chunk at a time. A few chunks are kept for
// reuse, together with the memory of their short answers.
//
// Loop thread only.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/ids.h"
#include "value/answer.h"

namespace ram::machine {

struct ReplyChunk : std::enable_shared_from_this<ReplyChunk> {
  static constexpr size_t kReplies = 64;
  // No reply is added to one with answers of so many bytes.
  static constexpr size_t kAnswerBytes = size_t{64} << 10;

  static constexpr size_t kSpareAnswerBytesMax = 128;

  // Whether `reply` holds more memory than a spare chunk may keep.
  static bool is_long(const value::Reply& reply) {
    return reply.answer_bytes.capacity() > kSpareAnswerBytesMax || reply.first_value != nullptr;
  }

  // Requires: it holds `sequence`.
  const value::Reply& at(Sequence sequence) const { return replies[sequence - first]; }

  Sequence first;
  size_t size = 0;
  size_t bytes = 0;  // of answers
  bool has_long = false;
  std::shared_ptr<ReplyChunk> next;
  std::array<value::Reply, kReplies> replies;  // those from `size` on are left over
};

// Chunks that nobody holds, and how much is in those that are held. Outlives all of them.
class ReplyLimbo {
 public:
  ReplyLimbo() = default;
  ReplyLimbo(const ReplyLimbo&) = delete;
  ~ReplyLimbo();

  // An empty chunk, whose first reply will be `first`. Its last owner hands it back to the limbo.
  std::shared_ptr<ReplyChunk> make_chunk(Sequence first);
  size_t size() const { return chunks_.size(); }
  // Answers in all chunks that are not freed yet.
  size_t answer_bytes() const { return answer_bytes_; }
  void on_answer(size_t bytes) { answer_bytes_ += bytes; }
  // Frees so many. True: there are more.
  bool give_back(size_t chunks);

 private:
  std::vector<std::unique_ptr<ReplyChunk>> chunks_;
  std::vector<std::unique_ptr<ReplyChunk>> spare_;  // empty
  size_t answer_bytes_ = 0;
};

}  // namespace ram::machine

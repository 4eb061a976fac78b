#include "machine/reply_chunk.h"

#include <string>
#include <utility>

#include "base/limits.h"

namespace ram::machine {
namespace {

// Enough for the replies that one pass drops under load. They hold at most 400 KiB.
constexpr size_t kSpareChunksMax = 32;
constexpr size_t kSpareAnswerBytesMax = 128;

void make_empty(ReplyChunk& chunk) {
  for (value::Reply& reply : chunk.replies) {
    reply.revision = Revision();
    reply.outcome = value::Outcome::kApplied;
    reply.answers = 0;
    if (reply.answer_bytes.capacity() > kSpareAnswerBytesMax) {
      std::string().swap(reply.answer_bytes);
    }
    reply.answer_bytes.clear();
  }
  if (chunk.bytes >= kLargeValueBytes) {
    for (value::Reply& reply : chunk.replies) reply.first_value.reset();
  }
  chunk.size = 0;
  chunk.bytes = 0;
}

}  // namespace

ReplyLimbo::~ReplyLimbo() {
  while (give_back(ReplyChunk::kReplies)) {
  }
}

boost::intrusive_ptr<ReplyChunk> ReplyLimbo::make_chunk(Sequence first) {
  if (spare_.empty()) return new ReplyChunk(*this, first);
  ReplyChunk* const chunk = spare_.back().release();
  spare_.pop_back();
  chunk->first = first;
  return chunk;
}

bool ReplyLimbo::give_back(size_t chunks) {
  for (; chunks > 0 && !chunks_.empty(); --chunks) {
    std::unique_ptr<ReplyChunk> chunk = std::move(chunks_.back());
    chunks_.pop_back();
    answer_bytes_ -= chunk->bytes;
    chunk->next.reset();  // which comes here as well, if nobody else holds it
    if (spare_.size() == kSpareChunksMax) continue;
    make_empty(*chunk);
    spare_.push_back(std::move(chunk));
  }
  return !chunks_.empty();
}

}  // namespace ram::machine

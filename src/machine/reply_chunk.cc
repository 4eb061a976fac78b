#include "machine/reply_chunk.h"

#include <string>
#include <utility>

#include "base/prefetch.h"

namespace ram::machine {
namespace {

// Enough for the replies that one pass drops under load. They hold at most 800 KiB.
constexpr size_t kSpareChunksMax = 64;

// Leaves short replies alone: they are not in the cache.
void make_empty(ReplyChunk& chunk) {
  if (std::exchange(chunk.has_long, false)) {
    for (value::Reply& reply : chunk.replies) {
      if (!ReplyChunk::is_long(reply)) continue;
      std::string().swap(reply.answer_bytes);
      reply.first_value.reset();
    }
  }
  chunk.size = 0;
  chunk.bytes = 0;
}

}  // namespace

ReplyLimbo::~ReplyLimbo() {
  while (give_back(ReplyChunk::kReplies)) {
  }
}

std::shared_ptr<ReplyChunk> ReplyLimbo::make_chunk(Sequence first) {
  if (spare_.empty()) spare_.push_back(std::make_unique<ReplyChunk>());
  ReplyChunk* const chunk = spare_.back().release();
  spare_.pop_back();
  prefetch_for_write(chunk, sizeof *chunk);
  chunk->first = first;
  return {chunk, [this](ReplyChunk* unowned) { chunks_.emplace_back(unowned); }};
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

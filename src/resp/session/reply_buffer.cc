#include "resp/session/reply_buffer.h"

#include <algorithm>

#include "resp/registry/run_memory.h"

namespace ram::resp {

[[gnu::noinline]] void ReplyBuffer::bulk(const SharedBytes& string) {
  tail_.append("$").append(std::to_string(string.size())).append("\r\n");
  strings_.push_back({pieces_.size(), tail_.size(), string});
  pieces_bytes_ += string.size();
  tail_.append("\r\n");
}

[[gnu::noinline]] void ReplyBuffer::truncate(size_t bytes) {
  tail_.resize(bytes);
  if (spare_bytes() > bytes + kSmallItemBytes) tail_.shrink_to_fit();
  acknowledgement_bytes_ = std::min(acknowledgement_bytes_, bytes);
  while (!strings_.empty() && strings_.back().piece == pieces_.size() &&
         strings_.back().offset > bytes) {
    pieces_bytes_ -= strings_.back().bytes.size();
    strings_.pop_back();
  }
}

[[gnu::noinline]] void ReplyBuffer::send_pieces(Wire& wire) {
  auto string = strings_.begin();
  std::string part;
  for (size_t piece = 0; piece <= pieces_.size(); ++piece) {
    std::string& text = piece < pieces_.size() ? pieces_[piece] : tail_;
    size_t sent = 0;
    for (; string != strings_.end() && string->piece == piece; ++string) {
      wire.send(part.assign(text, sent, string->offset - sent));
      sent = string->offset;
      wire.send_stored(std::move(string->bytes));
    }
    text.erase(0, sent);
    if (piece < pieces_.size()) wire.send(text);
  }
  pieces_.clear();
  strings_.clear();
  pieces_bytes_ = 0;
}

}  // namespace ram::resp

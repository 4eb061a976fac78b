#include "resp/data/element_replies.h"

#include <algorithm>
#include <array>
#include <cstddef>

#include "base/copy_bytes.h"
#include "resp/protocol/scores.h"
#include "resp/registry/stream.h"
#include "value/collections/view_walk.h"

namespace ram::resp {
namespace {

// Gathers short strings in a buffer, because an append to the output costs more than one of them.
class BulkWriter {
 public:
  using Buffer = std::array<char, 2'048>;

  BulkWriter(Reply& out, Buffer& buffer)
      : out_(out), start_(out.output().size()), begin_(buffer.data()), at_(begin_) {}

  [[gnu::always_inline]] void bulk(std::string_view bytes) {
    const size_t size = bytes.size();
    if (size > kShortBytesMax) [[unlikely]] {
      return write_directly([bytes](Reply& out) { out.bulk(bytes); });
    }
    if (at_ > begin_ + (sizeof(Buffer) - kEncodedBytesMax)) [[unlikely]] {
      flush();
    }
    *at_++ = '$';
    const auto tens = static_cast<uint32_t>(size) / 10;
    if (tens >= 10) {
      *at_++ = static_cast<char>('0' + tens / 10);
      *at_++ = static_cast<char>('0' + tens % 10);
    } else if (tens > 0) {
      *at_++ = static_cast<char>('0' + tens);
    }
    *at_++ = static_cast<char>('0' + size - size_t{10} * tens);
#pragma GCC diagnostic push
#if __GNUC__ == 12  // it does not see that the text of a set's integer fits its buffer
#pragma GCC diagnostic ignored "-Wstringop-overread"
#endif
    at_ = copy_bytes(copy_bytes(copy_bytes(at_, "\r\n"), bytes), "\r\n");
#pragma GCC diagnostic pop
  }
  // Calls write(Reply&) for anything else.
  template <class Write>
  [[gnu::always_inline]] void write_directly(Write write) {
    flush();
    write(out_);
    flushed_ = out_.output().size() - start_;
  }
  [[gnu::always_inline]] void flush() {
    if (at_ == begin_) return;
    out_.raw({begin_, at_});
    flushed_ = bytes();
    at_ = begin_;
  }
  size_t bytes() const { return flushed_ + static_cast<size_t>(at_ - begin_); }

 private:
  static constexpr size_t kShortBytesMax = 256;
  static constexpr size_t kEncodedBytesMax = kShortBytesMax + sizeof "$256\r\n\r\n";

  Reply& out_;
  const size_t start_;
  size_t flushed_ = 0;
  char* const begin_;
  char* at_;
};

// Writes each element that it is called with, and returns whether it wants another one.
template <ElementParts kParts>
class ElementWriter {
 public:
  ElementWriter(Reply& out, BulkWriter::Buffer& buffer, uint64_t count, size_t bytes_max)
      : to_(out, buffer), version_(out.version()), left_(count), bytes_max_(bytes_max) {}

  [[gnu::always_inline]] bool operator()(const Element& element) {
    if (kParts == ElementParts::kKeyAndScore && version_ == Version::k3) {
      to_.write_directly([&](Reply& out) { write_scored(out, element.key, element.score); });
    } else {
      to_.bulk(kParts == ElementParts::kValue ? element.value : element.key);
      if (kParts == ElementParts::kKeyAndValue) to_.bulk(element.value);
      if (kParts == ElementParts::kKeyAndScore) to_.bulk(ScoreText(element.score).text());
    }
    return --left_ > 0 && to_.bytes() < bytes_max_;
  }
  // Returns how many elements are left.
  [[gnu::always_inline]] uint64_t finish() {
    to_.flush();
    return left_;
  }

 private:
  BulkWriter to_;
  const Version version_;
  uint64_t left_;
  const size_t bytes_max_;
};

// Stops early once it has written `bytes_max`. Returns the number of elements that it wrote.
// Requires: the range is not empty.
template <ElementParts kParts>
uint64_t write_elements(Reply& out, const View& view, const ElementRange& range, size_t bytes_max) {
  BulkWriter::Buffer buffer;
  // Each direction has its own writer, so that the forward loop can keep it in registers.
  if (range.direction == Direction::kForward) {
    ElementWriter<kParts> write(out, buffer, range.count, bytes_max);
    value::walk_forward<kParts == ElementParts::kKey>(view, range.first, write);
    return range.count - write.finish();
  }
  ElementWriter<kParts> write(out, buffer, range.count, bytes_max);
  view.for_each(range.first, Direction::kBackward, [&](const Element& one) { return write(one); });
  return range.count - write.finish();
}

constexpr std::array kElementWriters = {
    write_elements<ElementParts::kKey>, write_elements<ElementParts::kValue>,
    write_elements<ElementParts::kKeyAndValue>, write_elements<ElementParts::kKeyAndScore>};

}  // namespace

[[gnu::flatten]] void reply_with_elements(ReadCall& call, Reply& reply, const View& view,
                                          const ElementRange& range, ElementParts parts,
                                          void (*header)(Reply& out, uint64_t count),
                                          std::string_view advice) {
  // The count is known, so a reply of one slice need not be moved to make room for its header.
  const bool is_one_slice = call.progress == nullptr;
  const auto write_slice = [&](Reply& out, Progress& progress) {
    if (is_one_slice) header(out, range.count);
    const uint64_t done = progress.count;
    const ElementRange slice{
        .first = range.direction == Direction::kForward ? range.first + done : range.first - done,
        .direction = range.direction,
        .count = std::min<uint64_t>(call.context.keys_per_turn, range.count - done)};
    if (slice.count > 0) {
      progress.count += kElementWriters[static_cast<size_t>(parts)](out, view, slice,
                                                                    call.context.turn_bytes_max);
    }
    progress.position = progress.count == range.count ? 0 : progress.count;
  };
  const auto write_header = [&](Reply& out, uint64_t count) {
    if (!is_one_slice) header(out, count);
  };
  stream_slices(call, reply, write_slice, write_header, advice);
}

}  // namespace ram::resp

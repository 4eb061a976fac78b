#include "resp/data/element_replies.h"

#include <algorithm>
#include <array>
#include <cstddef>

#include "base/copy_bytes.h"
#include "resp/protocol/scores.h"
#include "resp/registry/stream.h"
#include "value/view_walk.h"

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
    if (tens > 0) *at_++ = static_cast<char>('0' + tens);
    *at_++ = static_cast<char>('0' + size - size_t{10} * tens);
    at_ = copy_bytes(copy_bytes(copy_bytes(at_, "\r\n"), bytes), "\r\n");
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
  static constexpr size_t kShortBytesMax = 99;
  static constexpr size_t kEncodedBytesMax = kShortBytesMax + sizeof "$99\r\n\r\n";

  Reply& out_;
  const size_t start_;
  size_t flushed_ = 0;
  char* const begin_;
  char* at_;
};

// Stops early once it has written `bytes_max`. Returns the number of elements that it wrote.
// Requires: the range is not empty.
template <ElementParts kParts>
[[gnu::flatten]] uint64_t write_elements(Reply& out, const View& view, const ElementRange& range,
                                         size_t bytes_max) {
  BulkWriter::Buffer buffer;
  const auto write = [bytes_max](BulkWriter& to, uint64_t& left, Version version,
                                 const Element& element) {
    if (kParts == ElementParts::kKeyAndScore && version == Version::k3) {
      to.write_directly([&](Reply& pair) { write_scored(pair, element.key, element.score); });
    } else {
      to.bulk(kParts == ElementParts::kValue ? element.value : element.key);
      if (kParts == ElementParts::kKeyAndValue) to.bulk(element.value);
      if (kParts == ElementParts::kKeyAndScore) to.bulk(ScoreText(element.score).text());
    }
    return --left > 0 && to.bytes() < bytes_max;
  };
  // Each direction has its own variables, so that the forward loop can keep them in registers.
  const auto write_all = [&](auto for_each) {
    BulkWriter writer(out, buffer);
    uint64_t left = range.count;
    for_each([&, version = out.version()](const Element& element) {
      return write(writer, left, version, element);
    });
    writer.flush();
    return range.count - left;
  };
  if (range.direction == Direction::kForward) {
    return write_all([&](auto each) { value::walk_forward(view, range.first, each); });
  }
  return write_all([&](auto each) { view.for_each(range.first, Direction::kBackward, each); });
}

constexpr std::array kElementWriters = {
    write_elements<ElementParts::kKey>, write_elements<ElementParts::kValue>,
    write_elements<ElementParts::kKeyAndValue>, write_elements<ElementParts::kKeyAndScore>};

}  // namespace

void reply_with_elements(ReadCall& call, Reply& reply, const View& view, const ElementRange& range,
                         ElementParts parts, void (*header)(Reply& out, uint64_t count),
                         std::string_view advice) {
  const auto write_slice = [&](Reply& out, Progress& progress) {
    const uint64_t done = progress.count;
    const ElementRange slice{
        .first = range.direction == Direction::kForward ? range.first + done : range.first - done,
        .count = std::min<uint64_t>(call.keys_per_turn, range.count - done),
        .direction = range.direction};
    if (slice.count > 0) {
      progress.count +=
          kElementWriters[static_cast<size_t>(parts)](out, view, slice, call.turn_bytes_max);
    }
    progress.position = progress.count == range.count ? 0 : progress.count;
  };
  stream_slices(call, reply, write_slice, header, advice);
}

}  // namespace ram::resp

// Reads that visit many items, a slice in each turn of the loop, so that other clients are served
// in between. All slices see the same read snapshot. The reply is gathered and bounded, so the
// snapshot never waits for the client to read.
//
//   stream(call, reply, each_of(keys),
//          [&](Reply& out, std::string_view key) { out.bulk(key); return true; },
//          [](Reply& out, uint64_t count) { out.array(count); });
//
// Runs on the thread of the call.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "resp/registry/calls.h"

namespace ram::resp {

// A source is called as source(cursor, most, visit). It calls visit(item) for about `most` items
// from `cursor` on (0: the start), and returns the next cursor (0: the end). It should stop early
// when visit() returns false.

// The source of a request's words, such as its keys.
inline auto each_of(Words words) {
  return [words](uint64_t cursor, size_t most, auto visit) {
    const uint64_t end = cursor + std::min<uint64_t>(most, words.size() - cursor);
    while (cursor < end && visit(words[cursor++])) {
    }
    return cursor == words.size() ? 0 : cursor;
  };
}

// The source of all keys of the call's table. Requires: the command names no keys.
inline auto each_key_in_table(const ReadCall& call) {
  return [&call](uint64_t cursor, size_t most, auto visit) {
    return call.moment->scan_all(call.table, cursor, most,
                                 [&visit](std::string_view key, const View&) { (void)visit(key); });
  };
}

// The source of `count` elements of a collection, from the rank `first` on. Requires: they exist.
inline auto each_element(const View& view, uint64_t first, uint64_t count,
                         Direction direction = Direction::kForward) {
  return [=](uint64_t cursor, size_t most, auto visit) {
    if (cursor == count) return uint64_t{0};
    const uint64_t end = cursor + std::min<uint64_t>(most, count - cursor);
    view.for_each(direction == Direction::kForward ? first + cursor : first - cursor, direction,
                  [&](const Element& element) {
                    ++cursor;
                    return visit(element) && cursor < end;
                  });
    return cursor == count ? 0 : cursor;
  };
}
inline auto each_element(const View& view) {
  return each_element(view, 0, view.size());
}

inline constexpr std::string_view kAskForLess = "ask for less at once";

// write_slice(out, progress) writes the elements of one turn, and updates the position (0: the end)
// and the count of `progress`. header(out, count) is called after the last slice, and writes what
// precedes the elements. `advice` ends the error for a reply that is too large.
//
// The handler is called again for each slice, so this must be the last thing that it does.
template <class WriteSlice, class Header>
void stream_slices(ReadCall& call, Reply& reply, const WriteSlice& write_slice, Header header,
                   std::string_view advice) {
  // A read that shares its snapshot gets one slice, and writes that directly into the reply.
  Progress single;
  Progress& progress = call.progress != nullptr ? *call.progress : single;
  std::string piece;
  std::string& bytes = call.progress != nullptr ? piece : reply.output();
  const size_t start = bytes.size();
  Reply out(bytes, reply.version());
  write_slice(out, progress);
  progress.bytes += bytes.size() - start;
  if (progress.bytes > call.context.reply_bytes_max) {
    bytes.resize(start);
    progress = {};
    return reply.error("ERR the reply would be larger than " +
                       std::to_string(call.context.reply_bytes_max) +
                       " bytes: " + std::string(advice));
  }
  call.is_paused = progress.position != 0;
  if (call.progress != nullptr) {
    if (!piece.empty()) progress.pieces.push_back(std::move(piece));
    if (!call.is_paused) header(reply, progress.count);
  } else if (call.is_paused) {
    bytes.resize(start);
  } else {
    Reply before(piece, reply.version());
    header(before, progress.count);
    if (!piece.empty()) bytes.insert(start, piece);
  }
}

// The same for the items of a source. element(out, item) may write reply elements for an item, and
// returns whether the item counts.
template <class Source, class Element, class Header>
void stream(ReadCall& call, Reply& reply, Source source, Element element, Header header,
            std::string_view advice = kAskForLess) {
  const auto write_slice = [&](Reply& out, Progress& progress) {
    const size_t start = out.output().size();
    progress.position =
        source(progress.position, call.context.keys_per_turn, [&](const auto& item) {
          if (element(out, item)) ++progress.count;
          return out.output().size() - start < call.context.turn_bytes_max;
        });
  };
  stream_slices(call, reply, write_slice, std::move(header), advice);
}

// Headers for stream().
inline void array_of_count(Reply& out, uint64_t count) {
  out.array(count);
}
inline void map_of_count(Reply& out, uint64_t count) {
  out.map(count);
}
inline void set_of_count(Reply& out, uint64_t count) {
  out.set(count);
}
inline void count_alone(Reply& out, uint64_t count) {
  out.integer(count);
}

}  // namespace ram::resp

#include "resp/data/collections.h"

#include <algorithm>
#include <random>
#include <string>
#include <utility>

#include "api/detail.h"
#include "base/glob.h"
#include "base/limits.h"
#include "base/random.h"
#include "ram/attempt.h"
#include "resp/data/edits.h"
#include "resp/data/result_memory.h"
#include "resp/data/scan_args.h"
#include "resp/registry/stream.h"
#include "value/collections/editor.h"
#include "value/collections/field_ttl.h"
#include "value/collections/view_walk.h"
#include "value/keys/generic.h"
#include "value/keys/key_events.h"
#include "value/operation_table.h"
#include "value/staged_values.h"
#include "value/tables/staged_table.h"

namespace ram::resp {
namespace {

Random& element_picker() {
  thread_local Random random(std::random_device{}());  // tidy: chance: any element will do
  return random;
}

// The rank at `index` in a random order of `size` ranks. It needs no state but `seed`, so a reply
// can be written in slices. Hoang, Morris and Rogaway, "An enciphering scheme based on a card
// shuffle" (2012), section 1: swap-or-not.
uint64_t shuffled_rank(uint64_t index, uint64_t size, uint64_t seed) {
  constexpr uint64_t kRounds = 24;
  for (uint64_t round = 1; round <= kRounds; ++round) {
    const uint64_t key = mix64(seed << 8U | round);
    const uint64_t partner = (key % size + size - index) % size;
    if ((mix64(key ^ std::max(index, partner)) & 1U) != 0) index = partner;
  }
  return index;
}

// A source for stream(). The cursor has the seed in its upper half, and the index in its lower one.
auto each_random_element(const View& view, uint64_t count, bool may_repeat) {
  return [=](uint64_t cursor, size_t most, auto visit) {
    const uint64_t seed = (cursor == 0 ? element_picker().next() : cursor) >> 32U;
    const uint64_t size = view.size();
    uint64_t index = cursor & UINT32_MAX;
    const uint64_t end = index + std::min<uint64_t>(most, count - index);
    for (bool more = true; more && index < end; ++index) {
      const uint64_t rank =
          may_repeat ? element_picker().below(size) : shuffled_rank(index, size, seed);
      value::with_element(view, rank, [&](const Element& element) { more = visit(element); });
    }
    return index == count ? 0 : seed << 32U | index;
  };
}

}  // namespace

// ---- scans ----

void reply_to_scan(ReadCall& call, Reply& reply, Kind kind, WriteDetail detail) {
  const std::optional<uint64_t> cursor = parse_cursor(call.words[2]);
  if (!cursor) return reply.error(kInvalidCursor);
  const View view = call.view(call.words[1], kind);
  // Like Redis, it checks the options only if the key exists.
  Args args(call.words, reply, view.exists() ? 3 : call.words.size());
  ScanArgs options;
  while (args.more()) {
    if (kind != Kind::kSet && args.flag(kind == Kind::kHash ? "NOVALUES" : "NOSCORES")) {
      detail = nullptr;
    } else {
      options.take(args);
    }
  }
  if (!args.finish()) return;
  std::string encoded;
  Reply found(encoded, reply.version());
  size_t count = 0;
  const auto write = [&](const Element& element) {
    if (options.match && !glob_match(*options.match, element.key)) return;
    found.bulk(element.key);
    if (detail != nullptr) detail(found, element);
    count += detail != nullptr ? 2 : 1;
  };
  // In small steps, because COUNT large elements would exceed the size of a turn.
  constexpr uint64_t kStepMax = 16;
  const uint64_t element_bytes = view.exists() ? view.bytes() / view.size() + 1 : 1;
  const size_t step_max =
      std::clamp<uint64_t>(call.context.turn_bytes_max / element_bytes, 1, kStepMax);
  uint64_t next = *cursor;
  size_t left = std::min(options.count, call.context.keys_per_turn);
  do {
    const size_t step = std::min(left, step_max);
    next = view.scan(next, step, write);
    left -= step;
  } while (next != 0 && left > 0 && encoded.size() < call.context.turn_bytes_max);
  reply.array(2);
  reply.bulk(std::to_string(next));
  reply.array(count);
  reply.raw(encoded);
}

// ---- random elements ----

void reply_random_element(const View& view, Reply& reply) {
  if (!view.exists()) return reply.null();
  value::with_element(view, element_picker().below(view.size()),
                      [&](const Element& element) { reply.bulk(element.key); });
}

void reply_random_elements(ReadCall& call, Reply& reply, const View& view, int64_t count,
                           WriteDetail detail) {
  if (!view.exists()) return reply.array(0);
  const bool nests = detail != nullptr && reply.version() == Version::k3;
  const auto write = [=](Reply& out, const Element& element) {
    if (nests) out.array(2);
    out.bulk(element.key);
    if (detail != nullptr) detail(out, element);
    return true;
  };
  const auto header = [=](Reply& out, uint64_t elements) {
    out.array(detail != nullptr && !nests ? 2 * elements : elements);
  };
  const uint64_t wanted = count < 0 ? -static_cast<uint64_t>(count) : static_cast<uint64_t>(count);
  if (count >= 0 && wanted >= view.size()) {
    return stream(call, reply, each_element(view), write, header);
  }
  stream(call, reply, each_random_element(view, wanted, /*may_repeat=*/count < 0), write, header);
}

void note_field_ttls_read(const Attempt& attempt, std::string_view table, std::string_view key) {
  const View hash = attempt.find(table, key);
  if (hash.kind() != Kind::kHash) return;
  for (const uint64_t rank : value::due_ranks(hash, ElapsedMs{INT64_MAX}, 1)) {
    attempt.field_ending(table, key, hash.at(rank).key);
  }
}

// ---- Replacement ----

bool Replacement::is_too_large() const {
  return !has_memory_ || of_all_.bytes > kStagedBytesMax;
}

bool Replacement::add(const Element& element) {
  if (is_too_large()) return false;
  value::add_element(open_chunk(), kind_, element);
  return count_added(value::parts_of_element(kind_));
}

bool Replacement::add_with_ttl(const value::HashField& field) {
  if (is_too_large()) return false;
  operation_ = value::kFillHashWithTtls;
  value::add_field(open_chunk(), field);
  return count_added(value::kPartsOfFieldTtl);
}

value::ArgumentWriter& Replacement::open_chunk() {
  if (chunks_.empty() || of_last_chunk_.fills_a_part()) {
    chunks_.emplace_back();
    of_last_chunk_ = {};
    of_all_.bytes += key_.size();
  }
  return chunks_.back();
}

bool Replacement::count_added(uint64_t parts) {
  const EditSize added{.parts = parts, .bytes = chunks_.back().bytes() - of_last_chunk_.bytes};
  of_last_chunk_.add(added);
  of_all_.add(added);
  ++size_;
  has_memory_ = call_.results == nullptr || call_.results->take(added.bytes);
  // On the loop, store() will ask for a worker.
  return !is_too_large() && (!call_.is_on_loop || of_all_.fits(nullptr));
}

void Replacement::fill(Batch& batch, std::string_view event) const {
  if (call_.names_events()) batch.publish(value::kCalledChannel, event);
  uint32_t flags = value::kFillReplaces;
  if (kind_ == Kind::kSortedSet && chunks_.size() > 1) {
    // One operation builds the member index in one pass.
    std::string members;
    members.reserve(of_all_.bytes);
    for (const value::ArgumentWriter& chunk : chunks_) members += chunk.in({}).value;
    Detail::add(batch, {.kind = operation_,
                        .flags = flags,
                        .table = table_,
                        .key = key_,
                        .value = members,
                        .count = static_cast<uint32_t>(2 * size_)});
    return;
  }
  for (const value::ArgumentWriter& chunk : chunks_) {
    Detail::add(
        batch,
        chunk.in(
            {.kind = operation_, .flags = std::exchange(flags, 0), .table = table_, .key = key_}));
  }
}

bool Replacement::stage(Batch& batch, std::string_view event) {
  if (is_too_large()) {
    call_.over_limit = "ERR the result is too large for one transaction, which can store " +
                       std::to_string(kStagedBytesMax) +
                       " bytes; nothing was applied. Read the source with a scan, and write it in "
                       "parts";
    return false;
  }
  StagedValue staged(call_, /*is_computed=*/!call_.is_last);
  for (value::ArgumentWriter& chunk : chunks_) {
    const value::ArgumentWriter elements = std::move(chunk);  // to free it early
    Detail::add(
        staged.part(),
        elements.in({.kind = operation_, .table = value::kStagedTable, .key = staged.key()}));
    if (!staged.finish_part()) return false;
  }
  staged.move_to(batch, table_, key_, event);
  return true;
}

bool Replacement::store(std::string_view event, Reply& error, const std::optional<Ending>& ttl) {
  // Only a worker counts the copies that the commit will make.
  constexpr size_t kStoredOnLoopMax = size_t{2} << 20U;
  call_.stored_bytes += of_all_.bytes;
  if (call_.is_on_loop && call_.stored_bytes > kStoredOnLoopMax &&
      call_.moves_to_worker(UINT64_MAX)) {
    return false;
  }
  Batch batch;
  const bool is_whole = size_ > 0 && of_all_.fits(&call_.attempt);
  // A staged result asks for each of its parts instead.
  if (has_memory_ && is_whole && call_.results != nullptr) {
    has_memory_ = call_.results->take_copies(of_all_.bytes);
  }
  if (!has_memory_) {
    call_.over_limit = call_.results->refusal();
    error.error(call_.over_limit);
    return false;
  }
  if (size_ == 0) {
    batch.erase(table_, key_);
  } else if (is_whole) {
    fill(batch, event);
    chunks_.clear();  // before the attempt builds the collection
  } else if (call_.moves_to_worker(UINT64_MAX)) {
    return false;
  } else if (!stage(batch, event)) {
    error.error(call_.over_limit);
    return false;
  }
  if (size_ > 0 && ttl) {
    if (call_.names_events()) batch.publish(value::kCalledChannel, value::kNoEvent);
    batch.expire(table_, key_, *ttl);
  }
  return apply_within_limits(call_, std::move(batch), error);
}

}  // namespace ram::resp

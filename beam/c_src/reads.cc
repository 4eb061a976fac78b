// Reads. Under a read lease they are answered on the caller's scheduler. A Moment is bound to its
// thread, and processes migrate, so none outlives a call.

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <unordered_set>
#include <utility>
#include <vector>

#include "api/server_port.h"
#include "beam/c_src/external.h"
#include "beam/c_src/instance.h"
#include "beam/c_src/key.h"
#include "beam/c_src/nifs.h"
#include "ram/view.h"

namespace ram::beam::nif {
namespace {

constexpr char kObjectMark = static_cast<char>(130);

// A chunk of a scan or a range ends after about this many keys, or after kInlineCopyBytesMax.
constexpr size_t kScanRows = 512;
constexpr size_t kScanStep = 16;
constexpr size_t kRowsPerPercent = 4;

// Accepts only the canonical decimal text of a 64-bit integer, as Redis' INCR does.
std::optional<int64_t> parse_integer(std::string_view text) {
  const std::string_view digits = text.starts_with('-') ? text.substr(1) : text;
  if (digits.empty() || text.size() > 20 || (digits.front() == '0' && text != "0")) return {};
  int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return {};
  return number;
}

// Always a copy. Neither the VM nor the memory limit would count bytes that a binary shares with
// the store, so old versions would pile up. Returns nullopt if this needs a dirty scheduler.
std::optional<Term> copy_string(ErlNifEnv* env, const View& string) {
  if (string.bytes() > kInlineCopyBytesMax && on_normal_scheduler()) return std::nullopt;
  charge(env, string.bytes() / kCopyBytesPerPercent);
  return make_binary(env, string.string());
}

// The quick cases of ram_value:decode/1. Another value is {stored, Bytes}, or nullopt if it is too
// large for a normal scheduler.
std::optional<Term> decode_value(ErlNifEnv* env, std::string_view value) {
  const bool is_term = value.starts_with(kExternalMark) || value.starts_with(kObjectMark);
  if (is_term) {
    if (const auto term = decode_quickly(env, value)) return make_tuple(env, atoms.ok, *term);
  } else if (const std::optional<int64_t> number = parse_integer(value)) {
    return make_tuple(env, atoms.ok, enif_make_int64(env, *number));
  }
  if (value.size() > kInlineCopyBytesMax) return std::nullopt;
  charge(env, value.size() / kCopyBytesPerPercent);
  return make_tuple(env, is_term ? atoms.stored : atoms.ok, make_binary(env, value));
}

Term fetch_encoded(ErlNifEnv* env, std::string_view table, std::string_view key, bool needs_lease) {
  const PinnedNode node;
  if (!node) return atoms.wait;
  if (needs_lease) {
    std::optional<Term> result = atoms.error;
    const auto decode = [&](std::string_view value) { result = decode_value(env, value); };
    if (try_leased_read(*node, table, key, decode) && result) return *result;
    if (!node->may_read(table, key)) return atoms.wait;
  }
  const Moment moment = node->moment();
  const View found = moment.find(table, key);
  if (!found.exists()) return atoms.error;
  if (found.kind() != Kind::kString) return atoms.wait;  // read() has the error
  if (found.bytes() > kInlineCopyBytesMax) return atoms.wait;
  return decode_value(env, found.string()).value_or(atoms.wait);
}

// The rows of one call of scan(), range() or walk().
class Chunk {
 public:
  // The arguments outlive this object.
  Chunk(ErlNifEnv* env, const Moment& moment, std::string_view table)
      : env_(env), moment_(moment), table_(table) {}

  // A collection is only counted.
  void add(std::string_view key, const View& value) {
    ++keys_;
    if (value.kind() != Kind::kString) return;
    bytes_ += key.size() + value.bytes();
    const std::optional<Term> stored = copy_string(env_, value);
    if (stored) rows_.push_back(make_tuple(env_, make_binary(env_, key), *stored));
    needs_dirty_scheduler_ |= !stored;
  }

  bool is_full(size_t keys_max) const { return keys_ >= keys_max || bytes_ >= kInlineCopyBytesMax; }
  bool needs_dirty_scheduler() const { return needs_dirty_scheduler_; }

  // {Rows, Next, the table's last change}
  Term finish(Term next) const {
    charge(env_, 1 + keys_ / kRowsPerPercent + bytes_ / kCopyBytesPerPercent);
    return make_tuple(env_, make_list(env_, rows_), next,
                      enif_make_uint64(env_, moment_.last_change(table_)));
  }

 private:
  ErlNifEnv* env_;
  const Moment& moment_;
  std::string_view table_;
  std::vector<Term> rows_;
  size_t keys_ = 0;
  size_t bytes_ = 0;
  bool needs_dirty_scheduler_ = false;
};

// The order of walk(). Unlike that of scan(), it depends on nothing but the keys.
using WalkPlace = std::pair<uint64_t, std::string_view>;

// Adds the rows that follow `after`. Returns the key at which the chunk became full, if it did.
std::optional<std::string_view> fill_in_walk_order(const Moment& moment, std::string_view table,
                                                   std::optional<std::string_view> after,
                                                   size_t limit, Chunk& chunk) {
  using Row = std::pair<WalkPlace, View>;
  std::optional<WalkPlace> reached;
  if (after) reached = {scan_position(moment, *after), *after};
  std::vector<Row> rows;
  const auto gather = [&](std::string_view key, const View& value) {
    rows.emplace_back(WalkPlace(scan_position(moment, key), key), value);
  };
  uint64_t cursor = after ? scan_cursor_at(moment, *after) : 0;
  for (bool more = true; more; more = cursor != 0) {
    rows.clear();
    cursor = moment.scan_all(table, cursor, std::min(limit, kScanStep), gather);
    std::ranges::sort(rows, {}, &Row::first);
    for (const auto& [place, value] : rows) {
      if (reached && place <= *reached) continue;  // also a key that the scan has repeated
      reached = place;
      chunk.add(place.second, value);
      if (chunk.is_full(limit)) return place.second;
    }
  }
  return std::nullopt;
}

// An atom is never freed, and is the same term in every environment.
struct EncodedAtom {
  Term atom = 0;
  uint8_t size = 0;
  std::array<char, 55> bytes{};
};

EncodedAtom& cache_slot_of(Term key) {
  constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
  constexpr unsigned kSlotBits = 6;
  static constinit thread_local std::array<EncodedAtom, size_t{1} << kSlotBits> slots{};
  return slots[key * kGoldenRatio >> (64 - kSlotBits)];
}

}  // namespace

Term epoch(ErlNifEnv* env, const Term* /*arguments*/) {
  const PinnedNode node;
  return enif_make_uint64(env, node ? epoch_of(*node) : 0);
}

Term fetch(ErlNifEnv* env, const Term* arguments) {
  const bool is_default = arguments[0] == atoms.default_table;
  if (is_default && isolates_tests.load()) return atoms.wait;  // each test has its own
  const std::string_view table = is_default ? "0" : get_bytes(env, arguments[0]);
  const Term key = arguments[1];
  const bool needs_lease = arguments[2] == atoms.lease;
  EncodedAtom& cached = cache_slot_of(key);
  if (cached.atom == key) {
    return fetch_encoded(env, table, {cached.bytes.data(), cached.size}, needs_lease);
  }
  KeyEncoder encoder(env);
  if (!encoder.encode(key)) return atoms.wait;
  const std::string_view encoded = encoder.key();
  if (encoded.size() <= cached.bytes.size() && enif_is_atom(env, key) != 0) {
    cached.atom = key;
    cached.size = static_cast<uint8_t>(encoded.copy(cached.bytes.data(), encoded.size()));
  }
  charge_codec(env, encoded.size());
  return fetch_encoded(env, table, encoded, needs_lease);
}

Term read(ErlNifEnv* env, const Term* arguments) {
  const std::string_view table = get_bytes(env, arguments[0]);
  const std::string_view key = get_bytes(env, arguments[1]);
  const PinnedNode node;
  if (!node) return atoms.stopped;
  if (arguments[2] == atoms.lease && !node->may_read(table, key)) return atoms.wait;
  const Moment moment = node->moment();
  const View found = moment.find(table, key);
  if (found.kind() != Kind::kString) {
    return make_failure(env,
                        Status::invalid("the key holds a " + std::string(kind_name(found.kind())) +
                                        ", which only a Redis client can read"));
  }
  const std::optional<Term> value = found.exists() ? copy_string(env, found) : atoms.none;
  if (!value) return restart_dirty<read>(env, "read", 3, arguments);
  charge(env, key.size() / kCopyBytesPerPercent);
  return make_tuple(env, *value, enif_make_uint64(env, moment.last_change(table, key)));
}

Term time_to_live(ErlNifEnv* env, const Term* arguments) {
  const std::string_view table = get_bytes(env, arguments[0]);
  const std::string_view key = get_bytes(env, arguments[1]);
  const PinnedNode node;
  if (!node) return atoms.stopped;
  const Moment moment = node->moment();
  Term left = atoms.none;
  if (const std::optional<Ending> ending = moment.ending(table, key)) {
    left = enif_make_int64(env, std::max<int64_t>(0, ending->left.count()));
  } else if (moment.peek(table, key).exists()) {
    left = make_atom(env, "infinity");
  }
  return make_tuple(env, left, enif_make_uint64(env, moment.last_change(table, key)));
}

Term scan(ErlNifEnv* env, const Term* arguments) {
  const std::string_view table = get_bytes(env, arguments[0]);
  uint64_t cursor = get_unsigned(env, arguments[1]);
  const PinnedNode node;
  if (!node) return atoms.stopped;
  const Moment moment = node->moment();
  Chunk chunk(env, moment, table);
  // One step of a scan repeats keys if their bucket moves while it is read.
  std::unordered_set<std::string_view> seen;
  const auto add_row = [&](std::string_view key, const View& value) {
    if (seen.insert(key).second) chunk.add(key, value);
  };
  for (bool more = true; more;) {
    cursor = moment.scan_all(table, cursor, kScanStep, add_row);
    more = cursor != 0 && !chunk.is_full(kScanRows);
  }
  if (chunk.needs_dirty_scheduler()) return restart_dirty<scan>(env, "scan", 2, arguments);
  return chunk.finish(enif_make_uint64(env, cursor));
}

Term range(ErlNifEnv* env, const Term* arguments) {
  const std::string_view table = get_bytes(env, arguments[0]);
  const std::span<const Term> wanted = get_tuple(env, arguments[1]);
  if (wanted.size() != 4) throw BadArgument();
  const RangeOptions options{
      .direction = wanted[1] == atoms.forward ? Direction::kForward : Direction::kBackward,
      .limit = std::min<uint64_t>(get_unsigned(env, arguments[2]), kScanRows)};
  const PinnedNode node;
  if (!node) return atoms.stopped;
  if (arguments[3] == atoms.lease && !node->may_read_table(table)) return atoms.wait;
  const Moment moment = node->moment();
  RangeCursor cursor = moment.range(
      table, KeyRange().from(get_bytes(env, wanted[2])).before(get_bytes(env, wanted[3])), options);
  if (!cursor.status().ok()) {
    return make_failure(env, Status::invalid("the table is no longer ordered: it was dropped"));
  }
  Chunk chunk(env, moment, table);
  Term last = atoms.none;
  for (const RangeRow& row : cursor) {
    chunk.add(row.key, row.value);
    if (!chunk.is_full(options.limit)) continue;
    last = make_binary(env, row.key);
    break;
  }
  if (chunk.needs_dirty_scheduler()) return restart_dirty<range>(env, "range", 4, arguments);
  return chunk.finish(last);
}

Term walk(ErlNifEnv* env, const Term* arguments) {
  const std::string_view table = get_bytes(env, arguments[0]);
  std::optional<std::string_view> after;
  if (arguments[1] != atoms.none) after = get_bytes(env, arguments[1]);
  const size_t limit = std::clamp<uint64_t>(get_unsigned(env, arguments[2]), 1, kScanRows);
  const PinnedNode node;
  if (!node) return atoms.stopped;
  if (arguments[3] == atoms.lease && !node->may_read_table(table)) return atoms.wait;
  const Moment moment = node->moment();
  Chunk chunk(env, moment, table);
  const auto last = fill_in_walk_order(moment, table, after, limit, chunk);
  if (chunk.needs_dirty_scheduler()) return restart_dirty<walk>(env, "walk", 4, arguments);
  return chunk.finish(last ? make_binary(env, *last) : atoms.none);
}

Term position(ErlNifEnv* env, const Term* arguments) {
  const std::string_view key = get_bytes(env, arguments[0]);
  const PinnedNode node;
  if (!node) return atoms.stopped;
  charge(env, key.size() / kCopyBytesPerPercent);
  return enif_make_uint64(env, scan_position(node->moment(), key));
}

Term await_key(ErlNifEnv* env, const Term* arguments) {
  const ReadOptions options{.timeout = get_timeout(env, arguments[1])};
  const std::string_view table = get_bytes(env, arguments[2]);
  const std::string_view key = get_bytes(env, arguments[3]);
  return ask_node(env, arguments[0], [&](Node& node, const Reply& reply) {
    node.table(table).contains(key, options, reply.with([](ErlNifEnv*, bool) { return atoms.ok; }));
  });
}

Term fence(ErlNifEnv* env, const Term* arguments) {
  const ReadOptions options{.timeout = get_timeout(env, arguments[1])};
  return ask_node(env, arguments[0], [&](Node& node, const Reply& reply) {
    // The node outlives its callbacks.
    node.fence(options, [&node, reply](const Status& fenced) {
      fenced.ok() ? reply.send(enif_make_uint64(reply.env(), node.moment().revision()))
                  : reply.send(fenced);
    });
  });
}

Term table_size(ErlNifEnv* env, const Term* arguments) {
  const ReadOptions options{.timeout = get_timeout(env, arguments[1])};
  const std::string_view table = get_bytes(env, arguments[2]);
  return ask_node(env, arguments[0], [&](Node& node, const Reply& reply) {
    node.table(table).size(options, reply.with([](ErlNifEnv* to, uint64_t size) {
      return enif_make_uint64(to, size);
    }));
  });
}

}  // namespace ram::beam::nif

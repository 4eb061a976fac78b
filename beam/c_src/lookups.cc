// The fast paths of reads of one key. Each encodes the key, checks the read lease and decodes the
// row in one call. It answers `wait` to anything unusual, and Erlang then takes the general path.

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>

#include "api/server_port.h"
#include "beam/c_src/definition.h"
#include "beam/c_src/external.h"
#include "beam/c_src/external_format.h"
#include "beam/c_src/instance.h"
#include "beam/c_src/key.h"
#include "beam/c_src/key_format.h"
#include "beam/c_src/nifs.h"
#include "beam/c_src/row.h"
#include "ram/view.h"
#include "value/tables/beam_catalog.h"

namespace ram::beam::nif {
namespace {

using value::kBeamCatalog;

// It has no definition.
constexpr std::string_view kDefaultTable = "0";

// A cache. An atom is never freed, and is the same term in every environment.
class BytesOfAtoms {
 public:
  // Empty if the atom is not here. Valid until the next add().
  std::string_view find(Term atom) const {
    const Slot& slot = slots_[index_of(atom)];
    return {slot.bytes.data(), slot.atom == atom ? slot.size : size_t{0}};
  }

  // Does nothing if the bytes are too many.
  void add(Term atom, std::string_view bytes) {
    Slot& slot = slots_[index_of(atom)];
    if (bytes.size() > slot.bytes.size()) return;
    slot.atom = atom;
    slot.size = static_cast<uint8_t>(bytes.copy(slot.bytes.data(), bytes.size()));
  }

 private:
  static constexpr unsigned kSlotBits = 6;
  struct Slot {
    Term atom = kNoTerm;
    uint8_t size = 0;
    std::array<char, 119> bytes{};
  };

  static size_t index_of(Term atom) {
    constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
    return atom * kGoldenRatio >> (64 - kSlotBits);
  }

  std::array<Slot, size_t{1} << kSlotBits> slots_{};
};

// The name of the atom, if that is also the table's stored name and its key in the catalog. Empty
// otherwise. Valid until this thread's next call.
std::string_view plain_table_name(ErlNifEnv* env, Term atom) {
  if (isolates_tests.load()) return {};  // each test has its own tables
  static constinit thread_local BytesOfAtoms names;
  if (const std::string_view known = names.find(atom); !known.empty()) return known;
  std::array<char, 256> buffer{};
  const int size = enif_get_atom(env, atom, buffer.data(), buffer.size(), ERL_NIF_LATIN1);
  if (size == 0) return {};
  const std::string_view name(buffer.data(), static_cast<size_t>(size - 1));
  const auto is_ascii = [](char byte) { return static_cast<signed char>(byte) > 0; };
  if (name.starts_with("ram.") || !std::ranges::all_of(name, is_ascii)) return {};
  names.add(atom, name);
  return names.find(atom);
}

// {ok, Term}, {stored, Bytes}, or `wait` if the value is too large for a normal scheduler.
[[gnu::flatten]] Term fetch_result(ErlNifEnv* env, std::string_view value) {
  if (const Term term = decode_value(env, value); term != kNoTerm) {
    return make_tuple(env, atoms.ok, term);
  }
  const Term bytes = copy_bytes(env, value);
  return bytes != kNoTerm ? make_tuple(env, atoms.stored, bytes) : atoms.wait;
}

// The same, but a value that is stored as its bytes or digits comes without a tuple.
[[gnu::flatten]] Term get_result(ErlNifEnv* env, std::string_view value) {
  const bool is_term = value.starts_with(kExternalMark) || value.starts_with(kObjectMark);
  const Term plain = is_term ? kNoTerm : decode_value(env, value);
  return plain != kNoTerm ? plain : fetch_result(env, value);
}

Term bytes_result(ErlNifEnv* env, std::string_view value) {
  const Term bytes = copy_bytes(env, value);
  return bytes != kNoTerm ? bytes : atoms.wait;
}

Term presence_result(ErlNifEnv* /*env*/, std::string_view /*value*/) {
  return atoms.ok;
}

enum class TableType : uint8_t { kSet, kOrderedSet, kBag, kDuplicateBag, kOther };

TableType type_of(std::string_view definition) {
  if (!definition.starts_with(kExternalMark)) {
    if (parse_integer(definition)) return TableType::kSet;
    if (!value::defines_bag(definition)) return TableType::kOther;
    if (!parse_integer(definition.substr(definition.find(' ') + 1))) return TableType::kOther;
    return definition.starts_with("bag") ? TableType::kBag : TableType::kDuplicateBag;
  }
  // {ordered_set, Keypos}, as any release of OTP encodes it
  std::string_view in = definition.substr(1);
  if (take_word(in, 1) != kSmallTupleExt || take_word(in, 1) != 2) return TableType::kOther;
  const uint64_t tag = take_word(in, 1);
  const bool is_ordered = (tag == kAtomExt || tag == kSmallAtomUtf8Ext) &&
                          take_bytes(in, take_word(in, tag == kAtomExt ? 2 : 1)) == "ordered_set" &&
                          in.size() == 2 && in[0] == kSmallIntegerExt;
  return is_ordered ? TableType::kOrderedSet : TableType::kOther;
}

// A miss counts only in a table that encodes its keys as a set does. Returns `error` if one
// snapshot shows both, and otherwise `none`. Requires that the key has passed the lease's check.
[[gnu::noinline]] Term confirm_miss(std::string_view table, std::string_view key, bool needs_lease,
                                    bool accepts_bag) {
  const PinnedNode node;
  const bool is_own_key = !table.empty() && table.front() != kEscape;  // in the catalog
  if (!node || !is_own_key) return atoms.none;
  if (needs_lease && !node->may_read(kBeamCatalog, table)) return atoms.none;
  const Moment moment = node->moment();
  const std::string_view definition = definition_in(moment, table);
  const TableType type = definition.empty() ? TableType::kSet : type_of(definition);
  const bool is_bag = type == TableType::kBag || type == TableType::kDuplicateBag;
  const bool counts = type == TableType::kSet || (is_bag && accepts_bag);
  return counts && !moment.peek(table, key).exists() ? atoms.error : atoms.none;
}

using MakeResult = Term (*)(ErlNifEnv* env, std::string_view value);

template <MakeResult kMakeResult>
Term fetch_encoded(ErlNifEnv* env, std::string_view table, std::string_view key, bool needs_lease) {
  const PinnedNode node;
  if (!node) return atoms.wait;
  if (needs_lease) {
    Term result = atoms.error;
    const auto decode = [&](std::string_view value) { result = kMakeResult(env, value); };
    if (try_leased_read(*node, table, key, decode)) return result;
    if (!node->may_read(table, key)) return atoms.wait;
  }
  const Moment moment = node->moment();
  const View found = moment.find(table, key);
  if (!found.exists()) return atoms.error;
  if (found.kind() != Kind::kString) return atoms.wait;  // read() has the error
  if (found.bytes() > kInlineCopyBytesMax) return atoms.wait;
  return kMakeResult(env, found.string());
}

template <MakeResult kMakeResult>
Term fetch_key(ErlNifEnv* env, std::string_view table, Term key, bool needs_lease) {
  static constinit thread_local BytesOfAtoms encoded_atoms;
  const bool is_atom = enif_is_atom(env, key) != 0;
  KeyEncoder encoder(env);
  std::string_view encoded = is_atom ? encoded_atoms.find(key) : "";
  if (encoded.empty()) {
    if (!encoder.encode(key)) return atoms.wait;
    encoded = encoder.key();
    if (is_atom) encoded_atoms.add(key, encoded);
    charge_codec(env, encoded.size());
  }
  const Term result = fetch_encoded<kMakeResult>(env, table, encoded, needs_lease);
  if (result != atoms.error || table == kDefaultTable) return result;
  return confirm_miss(table, encoded, needs_lease, /*accepts_bag=*/kMakeResult == presence_result);
}

// A linearizable read of one row of a table of ram_ets. It reads the table's definition at the
// same revision, so the key has the right encoding, and a miss is not that of a deleted table.
class RowRead {
 public:
  using Use = FunctionRef<void(std::string_view row)>;

  RowRead(ErlNifEnv* env, Term table, Term key)
      : env_(env), table_(plain_table_name(env, table)), key_(key), encoder_(env) {}

  // Calls `use` unless the key is absent. Returns false, and has not called it, to give up.
  bool run(Use use) {
    if (table_.empty()) return false;
    const PinnedNode node;
    if (!node) return false;
    const DependentKey key{.first_table = kBeamCatalog, .first_key = table_, .table = table_};
    const auto derive = [this](std::string_view definition) {
      return encode_for(definition) ? std::optional(encoded_key()) : std::nullopt;
    };
    return try_leased_read(*node, key, derive, use) ||
           (type_ != TableType::kOther && run_in_steps(*node, use));
  }

  TableType type() const { return type_.value_or(TableType::kOther); }
  bool is_ordered() const { return type_ == TableType::kOrderedSet; }
  bool is_bag() const { return type_ == TableType::kBag || type_ == TableType::kDuplicateBag; }
  std::string_view encoded_key() const { return encoder_.key(); }

 private:
  // For what try_leased_read() declines, such as a row that is stored in pages, or a write during
  // the read. For an overdue row, may_read() starts its removal.
  [[gnu::noinline]] bool run_in_steps(const Node& node, Use use) {
    if (!type_ && !encode_for(definition_in(node.moment(), table_))) return false;
    if (!node.may_read(kBeamCatalog, table_) || !node.may_read(table_, encoded_key())) return false;
    const Moment moment = node.moment();
    if (type_of(definition_in(moment, table_)) != type_) return false;
    const View row = moment.find(table_, encoded_key());
    if (row.kind() != Kind::kString || row.bytes() > kInlineCopyBytesMax) return false;
    if (row.exists()) use(row.string());
    return true;
  }

  [[gnu::flatten]] bool encode_for(std::string_view definition) {
    type_ = type_of(definition);
    if (type_ == TableType::kOther) return false;
    if (!(is_ordered() ? encoder_.encode_ordered(key_) : encoder_.encode(key_))) {
      type_ = TableType::kOther;
      return false;
    }
    charge_codec(env_, encoded_key().size());
    return true;
  }

  ErlNifEnv* env_;
  std::string_view table_;
  Term key_;
  KeyEncoder encoder_;
  std::optional<TableType> type_;  // that the key is encoded for; kOther if it cannot be
};

// The pair of a set has the caller's key. That of an ordered_set may have 1 where the caller
// has 1.0.
[[gnu::flatten]] Term lookup_result(ErlNifEnv* env, const RowRead& read, Term key,
                                    std::string_view row) {
  Term form = atoms.stored;  // of a row that is left to Erlang
  Term object = kNoTerm;
  if (read.is_bag()) {
    const Term objects = decode_bag(env, row, read.type() == TableType::kDuplicateBag);
    if (objects != kNoTerm) return objects;
    form = read.type() == TableType::kBag ? atoms.bag : atoms.duplicate_bag;
  } else if (read.is_ordered() || row.starts_with(kObjectMark)) {
    object = decode_object(env, read.encoded_key(), row);
  } else if (const Term value = decode_value(env, row); value != kNoTerm) {
    object = make_tuple(env, key, value);
  }
  if (object != kNoTerm) return enif_make_list_from_array(env, &object, 1);
  const Term bytes = copy_bytes(env, row);
  if (bytes == kNoTerm) return atoms.wait;
  if (!read.is_ordered()) return make_tuple(env, form, bytes);
  return make_tuple(env, atoms.row, make_binary(env, read.encoded_key()), bytes);
}

}  // namespace

[[gnu::flatten]] Term get(ErlNifEnv* env, const Term* arguments) {
  if (isolates_tests.load()) return atoms.wait;  // each test has its own default table
  return fetch_key<get_result>(env, kDefaultTable, arguments[0], /*needs_lease=*/true);
}

[[gnu::flatten]] Term fetch(ErlNifEnv* env, const Term* arguments) {
  const bool is_named = enif_is_atom(env, arguments[0]) != 0;
  const std::string_view table =
      is_named ? plain_table_name(env, arguments[0]) : get_bytes(env, arguments[0]);
  if (is_named && table.empty()) return atoms.wait;
  return fetch_key<fetch_result>(env, table, arguments[1], arguments[2] == atoms.lease);
}

Term contains(ErlNifEnv* env, const Term* arguments) {
  return fetch_key<presence_result>(env, get_bytes(env, arguments[0]), arguments[1],
                                    arguments[2] == atoms.lease);
}

[[gnu::flatten]] Term lookup(ErlNifEnv* env, const Term* arguments) {
  RowRead read(env, arguments[0], arguments[1]);
  Term result = kNoTerm;
  const auto decode = [&](std::string_view row) {
    result = lookup_result(env, read, arguments[1], row);
  };
  if (!read.run(decode)) return atoms.wait;
  return result != kNoTerm ? result : enif_make_list_from_array(env, nullptr, 0);
}

[[gnu::flatten]] Term lookup_element(ErlNifEnv* env, const Term* arguments) {
  unsigned position = 0;
  if (enif_get_uint(env, arguments[2], &position) == 0) return atoms.wait;
  RowRead read(env, arguments[0], arguments[1]);
  Term result = kNoTerm;
  const auto decode = [&](std::string_view row) {
    const bool is_whole = row.starts_with(kObjectMark) && !read.is_bag();
    const Term element = is_whole ? decode_element(env, row.substr(1), position) : kNoTerm;
    result = element != kNoTerm ? make_tuple(env, atoms.ok, element)
                                : lookup_result(env, read, arguments[1], row);
    if (read.is_bag() && enif_is_list(env, result) != 0) {
      result = make_tuple(env, atoms.objects, result);
    }
  };
  if (!read.run(decode)) return atoms.wait;
  return result != kNoTerm ? result : enif_make_list_from_array(env, nullptr, 0);
}

[[gnu::flatten]] Term member(ErlNifEnv* env, const Term* arguments) {
  RowRead read(env, arguments[0], arguments[1]);
  Term result = atoms.no;
  return read.run([&](std::string_view) { result = atoms.yes; }) ? result : atoms.wait;
}

Term definition(ErlNifEnv* env, const Term* arguments) {
  KeyEncoder encoder(env);
  if (!encoder.encode(arguments[0])) return atoms.wait;
  const Term found =
      fetch_encoded<bytes_result>(env, kBeamCatalog, encoder.key(), arguments[1] == atoms.lease);
  return found == atoms.error ? atoms.none : found;
}

}  // namespace ram::beam::nif

// StateLoader, which loads the snapshot pieces that FrozenState wrote (snapshot_codec.cc).
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/table_name.h"
#include "machine/snapshot_codec.h"
#include "machine/snapshot_trees.h"
#include "machine/state_items.h"
#include "value/answer.h"
#include "value/collections/inline_collection.h"
#include "value/kind.h"
#include "value/strings/paged_string.h"

namespace ram::machine {
namespace {

using Item = StateItem;

// Counters stay below this, so that none of them can wrap.
constexpr uint64_t kCounterMax = uint64_t{1} << 63;

End read_expiry(Reader& reader) {
  End end;
  end.at = static_cast<ElapsedMs>(reader.i64());
  end.wall = static_cast<WallMs>(reader.i64());
  return end;
}

}  // namespace

StateLoader::StateLoader(store::Store& store)
    : machine_(std::make_unique<Machine>(store, Parameters())), drafts_(store.tree_allocator()) {}

StateLoader::~StateLoader() = default;

Status StateLoader::add(std::string_view piece) {
  if (stage_ == Stage::kBad) return Status::invalid("snapshot: an earlier piece was invalid");
  Reader reader(piece);
  const uint8_t version = reader.u8();
  const uint64_t number = reader.u64();
  if (!reader.ok()) return Status::invalid("snapshot: not a piece");
  const bool begins_old_version =
      stage_ == Stage::kBegin && number == 0 && version != 0 && version < kStateVersion;
  if (version != kStateVersion && !begins_old_version) {
    return Status::invalid("snapshot: unknown format version");
  }
  if (number < next_number_) return {};
  if (number > next_number_) return Status::invalid("snapshot: a piece is missing");
  const char* wrong = begins_old_version ? refuse_as_too_old() : nullptr;
  while (wrong == nullptr && !reader.rest().empty()) {
    wrong = stage_ == Stage::kComplete ? "bytes after its end" : read_item(reader);
  }
  if (wrong != nullptr) {
    stage_ = Stage::kBad;
    return Status::invalid("snapshot: " + std::string(wrong));
  }
  ++next_number_;
  return {};
}

std::unique_ptr<Machine> StateLoader::take() {
  RAM_CHECK(complete());
  RAM_CHECK(machine_ != nullptr);
  return std::move(machine_);
}

std::unique_ptr<Machine> StateLoader::give_up() {
  stage_ = Stage::kBad;
  if (tree_) machine_->tables_.store().abandon(*tree_->draft);
  tree_.reset();
  drafts_.clear();
  return std::move(machine_);
}

const char* StateLoader::refuse_as_too_old() {
  is_too_old_ = true;
  return "its format level is below 3";
}

const char* StateLoader::read_item(Reader& reader) {
  const auto item = static_cast<Item>(reader.u8());
  if ((item == Item::kBegin) != (stage_ == Stage::kBegin)) return "an item out of order";
  if ((item == Item::kElements) != tree_.has_value()) {
    return tree_ ? "elements are missing" : "elements without a tree";
  }
  switch (item) {
    case Item::kBegin:
      return read_begin(reader);
    case Item::kTable:
      return read_table(reader);
    case Item::kSession:
      return read_session(reader);
    case Item::kReply:
      return read_reply(reader);
    case Item::kEntry:
      return read_entry(reader, std::nullopt);
    case Item::kClock:
      return read_clock(reader);
    case Item::kEnding:
      return read_ending(reader);
    case Item::kMarks:
      return read_marks(reader);
    case Item::kTree:
      return read_tree(reader);
    case Item::kElements:
      return read_elements(reader);
    case Item::kLastStamp:
      if (!snapshot_has_last_stamp(machine_->level())) break;
      machine_->stamps_.last = static_cast<WallMs>(reader.i64());
      return reader.ok() && machine_->stamps_.last < machine_->time() ? nullptr : "bad stamp";
    case Item::kEnd:
      return read_end();
  }
  return "an item of unknown kind";
}

const char* StateLoader::read_begin(Reader& reader) {
  revision_ = Revision(reader.u64());
  applied_ = LogIndex(reader.u64());
  const auto time = static_cast<WallMs>(reader.i64());
  machine_->stamps_ = {.highest = time, .last = time};
  digest_ = reader.u64();
  tables_ = reader.varint();
  sessions_ = reader.varint();
  entries_ = reader.varint();
  if (has_unsupported_level(reader)) return refuse_as_too_old();
  machine_->set_parameters(decode_parameters(reader));
  if (!reader.ok()) return "bad beginning";
  if (revision_.value >= kCounterMax || applied_.value >= kCounterMax) return "bad counters";
  machine_->take_order();
  stage_ = Stage::kItems;
  return nullptr;
}

const char* StateLoader::read_table(Reader& reader) {
  const std::string_view name = reader.bytes();
  if (!reader.ok() || !is_table_name(name)) return "bad table";
  const size_t of_clients = Tables::is_internal(name) ? 0 : 1;
  if (!machine_->tables_.has_room(1, of_clients, machine_->level())) return "too many tables";
  if (machine_->tables_.find(name) != nullptr) return "a table twice";
  machine_->tables_.make(name);
  return nullptr;
}

const char* StateLoader::read_session(Reader& reader) {
  if (session_ != nullptr && session_->last() != session_last_) return "replies are missing";
  const NodeId origin(reader.u64());
  const Sequence last(reader.varint());
  const Sequence floor(reader.varint());
  if (!reader.ok() || !origin || floor > last || last.value >= kCounterMax) return "bad session";
  if (last - floor > kTransactionsInFlightMax) return "too many replies";
  session_ = machine_->sessions_.restore(origin, floor);
  if (session_ == nullptr) return "a session twice";
  session_last_ = last;
  return nullptr;
}

const char* StateLoader::read_reply(Reader& reader) {
  if (session_ == nullptr || session_->last() == session_last_) return "a reply too many";
  const uint8_t outcome = reader.u8();
  const Revision revision(reader.varint());
  const uint64_t answers = reader.varint();
  const std::string_view answer_bytes = reader.bytes();
  if (!reader.ok() || outcome >= value::kOutcomes || revision > revision_ ||
      answers > kTransactionParts) {
    return "bad reply";
  }
  value::Reply reply{.revision = revision,
                     .outcome = static_cast<value::Outcome>(outcome),
                     .answers = static_cast<uint32_t>(answers),
                     .answer_bytes = std::string(answer_bytes)};
  if (reply.outcome != value::Outcome::kApplied && (answers != 0 || revision)) return "bad reply";
  value::AnswerReader check(reply);
  for (value::Answer answer; check.next(answer);) {
  }
  if (!check.finished()) return "bad answers";
  session_->add(std::move(reply));
  return nullptr;
}

const char* StateLoader::read_clock(Reader& reader) {
  machine_->elapsed_ = static_cast<ElapsedMs>(reader.i64());
  return reader.ok() && machine_->elapsed_ >= ElapsedMs(0) ? nullptr : "bad clock";
}

const char* StateLoader::read_ending(Reader& reader) {
  return read_entry(reader, read_expiry(reader));
}

const char* StateLoader::read_marks(Reader& reader) {
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    const uint64_t mark = reader.varint();
    const Revision revision(reader.varint());
    if (!reader.ok() || mark > store::ChangeStamps::kCount || !revision || revision > revision_) {
      return "bad mark";
    }
    machine_->tables_.restore_mark(mark, revision);
  }
  return reader.ok() ? nullptr : "bad marks";
}

const char* StateLoader::read_entry_head(Reader& reader, EntryHead& head) {
  const uint64_t number = reader.varint();
  head.key = reader.bytes();
  head.revision = Revision(reader.varint());
  head.type = reader.u8();
  Tables& tables = machine_->tables_;
  if (!reader.ok() || number >= tables.count() || head.key.size() > kKeyBytesMax ||
      !head.revision || head.revision > revision_) {
    return "bad entry";
  }
  head.table = tables.all()[number].get();
  const store::Key key = tables.key(head.key);
  const uint64_t entries_left = entries_ - std::min(entries_, tables.entries());
  tables.store().prepare_ordered_put(*head.table->stored, key.hash,
                                     tables.size(*head.table) + entries_left);
  return tables.find(*head.table, key) == nullptr ? nullptr : "a key twice";
}

const char* StateLoader::read_entry(Reader& reader, const std::optional<End>& end) {
  EntryHead head{};
  if (const char* const wrong = read_entry_head(reader, head)) return wrong;
  const std::string_view value = reader.bytes();
  if (!reader.ok() || value.size() > kValueBytesMax) return "bad entry";
  if (!value::is_valid_inline(head.type, value)) return "a value that is not of its type";
  Tables& tables = machine_->tables_;
  tables.restore(*head.table, tables.key(head.key), value, head.revision, head.type, end);
  return nullptr;
}

const char* StateLoader::read_tree(Reader& reader) {
  std::optional<End> end;
  if (reader.flag()) end = read_expiry(reader);
  EntryHead head{};
  if (const char* const wrong = read_entry_head(reader, head)) return wrong;
  const uint64_t count = reader.varint();
  const uint64_t digest = reader.u64();
  if (!reader.ok() || !is_tree_type(head.type) || count == 0 || count > tree::kElementsMax) {
    return "bad tree";
  }
  tree_ = {.table = head.table,
           .key = std::string(head.key),
           .revision = head.revision,
           .type = head.type,
           .end = end,
           .count = count,
           .digest = digest,
           .draft = &drafts_.create(value::order_of(value::kind_of(head.type)))};
  return nullptr;
}

const char* StateLoader::read_elements(Reader& reader) {
  RAM_CHECK(tree_.has_value());
  const OpenTree& tree = *tree_;
  const tree::Version& so_far = tree.draft->version();
  const uint64_t count = reader.varint();
  if (count == 0 || count > kRunElementsMax) return "bad elements";
  if (count > tree.count - so_far.count()) return "too many elements";
  run_.clear();
  while (run_.size() < count) run_.push_back(read_element(reader, value::kind_of(tree.type)));
  if (!reader.ok()) return "bad elements";
  if (!tree.draft->append(run_)) return "elements out of order, twice, or without a valid score";
  if (so_far.count() < tree.count) return nullptr;

  if (so_far.digest() != tree.digest) return "the digest of a tree is wrong";
  if (value::kind_of(tree.type) == Kind::kString && !value::is_valid_paged_string(so_far)) {
    return "the pages of a string have wrong sizes";
  }
  Tables& tables = machine_->tables_;
  tables.restore(*tree.table, tables.key(tree.key), *tree.draft, tree.revision, tree.type,
                 tree.end);
  tree_.reset();
  drafts_.clear();
  return nullptr;
}

const char* StateLoader::read_end() {
  if (session_ != nullptr && session_->last() != session_last_) return "replies are missing";
  Machine& machine = *machine_;
  if (machine.tables_.count() != tables_) return "tables are missing";
  const auto is_empty = [&](const auto& table) { return machine.tables_.size(*table) == 0; };
  const auto& tables = machine.tables_.all();
  if (std::any_of(tables.begin(), tables.end(), is_empty)) return "a table without keys";
  if (machine.sessions_.size() != sessions_) return "sessions are missing";
  if (machine.tables_.entries() != entries_) return "entries are missing";
  if (!machine.tables_.restore_orders()) return "a key order does not fit its table";
  machine.tables_.pause_expiry_of_imports();
  machine.revision_ = revision_;
  if (machine.digest() != digest_) return "its digest is wrong";
  if (!machine.load_shard_table()) return "a malformed row in the table of shards";
  machine.publish_with_slots(applied_);
  stage_ = Stage::kComplete;
  return nullptr;
}

}  // namespace ram::machine

#include "sim/workloads/collection_calls.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <utility>

#include "sim/mutants/injected.h"
#include "value/arguments.h"
#include "value/collections/hash.h"
#include "value/collections/list.h"
#include "value/collections/set.h"
#include "value/collections/sorted_set.h"
#include "value/collections/views.h"
#include "value/keys/generic.h"
#include "value/kind.h"
#include "value/streams/stream.h"
#include "value/streams/stream_view.h"
#include "value/strings/string_copies.h"

namespace ram::sim {
namespace {
namespace translation {

using value::ArgumentWriter;

constexpr size_t kMsDigits = 14;
constexpr size_t kSequenceDigits = 6;

std::string padded(uint64_t number, size_t digits) {
  const std::string text = std::to_string(number);
  return std::string(digits - std::min(digits, text.size()), '0') + text;
}

// Empty for 0-0.
std::string id_text(value::StreamId id) {
  return id.is_zero() ? "" : padded(id.ms, kMsDigits) + "-" + padded(id.sequence, kSequenceDigits);
}

value::StreamId id_from(const std::string& text) {
  return {std::stoull(text), std::stoull(text.substr(text.find('-') + 1))};
}

// An entry has one field.
Item entry_of(const value::StreamEntry& entry) {
  Item item{.key = id_text(entry.id)};
  value::for_each_word(entry, [&item](std::string_view word) { item.value = word; });
  return item;
}

// ---- commands ----

class Encoder {
 public:
  Encoder(const std::string& table, const CollectionCommand& command, std::vector<Edit>& edits)
      : table_(table), command_(command), edits_(edits) {}

  void encode() {
    const size_t begin = edits_.size();
    if (command_.verb >= Verb::kStreamAdd) {
      encode_stream();
    } else if (command_.verb >= Verb::kListStore) {
      encode_list();
    } else if (command_.verb >= Verb::kHashSet) {
      encode_keyed();
    } else {
      encode_generic();
    }
    if (value::is_of_family(edits_[begin].kind)) edits_[begin].flags |= value::kEmptiesHand;
  }

 private:
  Edit& add(value::OperationKind kind, const ArgumentWriter& arguments = {}, uint32_t flags = 0) {
    return edits_.emplace_back(Edit{.kind = kind,
                                    .key = {table_, command_.keys.front()},
                                    .value = std::string(arguments.in({}).value),
                                    .flags = flags,
                                    .count = arguments.count()});
  }
  void add_at_destination(value::OperationKind kind, uint32_t flags = 0) {
    add(kind, {}, flags).key.key = command_.keys.back();
  }
  void set_numbers(Edit& edit) const {
    edit.delta = command_.first;
    edit.second = command_.last;
  }
  void add_pops(value::OperationKind kind, uint32_t flags) {
    for (const std::string& key : command_.keys) {
      Edit& pop = add(kind, {}, flags);
      pop.key.key = key;
      pop.delta = command_.first;
    }
  }

  ArgumentWriter elements(ram::Kind kind) const {
    ArgumentWriter arguments;
    for (const Item& item : command_.items) {
      value::add_element(arguments, kind, {item.key, item.value, item.score});
    }
    return arguments;
  }
  ArgumentWriter names() const { return elements(ram::Kind::kSet); }

  void encode_generic() {
    switch (command_.verb) {
      case Verb::kExists:
        add(value::kCapture, {}, value::kCaptureOnlyKind);
        break;
      case Verb::kCapture:
        add(value::kCapture);
        break;
      case Verb::kSet:
        add(value::OperationKind::kPut).value = command_.items.front().value;
        break;
      case Verb::kDelete:
        add(value::OperationKind::kErase);
        break;
      case Verb::kExpire:
        add(value::OperationKind::kSetEnd).delta = command_.first;
        break;
      case Verb::kPersist:
        add(value::OperationKind::kDropEnd);
        break;
      default:
        add(value::kLift);
        add_at_destination(value::kPlace);
    }
  }

  void encode_keyed() {
    switch (command_.verb) {
      case Verb::kHashSet:
        add(value::kHashSet, elements(ram::Kind::kHash));
        break;
      case Verb::kHashTake:
        add(value::kHashTake, names());
        break;
      case Verb::kSetAdd:
        add(value::kSetAdd, names());
        break;
      case Verb::kSetRemove:
        add(value::kSetErase, names());
        break;
      case Verb::kSetPop:
        set_numbers(add(value::kSetPop));
        break;
      case Verb::kSetMove:
        add(value::kSetMoveOut, names());
        add_at_destination(value::kSetMoveIn);
        break;
      case Verb::kScoreAdd:
        add(value::kSortedSetAdd, elements(ram::Kind::kSortedSet));
        break;
      case Verb::kScoreIncrement:
        add(value::kSortedSetIncrement, elements(ram::Kind::kSortedSet));
        break;
      case Verb::kScoreRemove:
        add(value::kSortedSetErase, names());
        break;
      case Verb::kScoreCutRanks:
        set_numbers(add(value::kSortedSetEraseByRank));
        break;
      case Verb::kScoreCutScores:
        add(value::kSortedSetEraseByScore, ArgumentWriter()
                                               .add_score(static_cast<double>(command_.first))
                                               .add_score(static_cast<double>(command_.last)));
        break;
      default:
        add_pops(value::kSortedSetPop,
                 value::kScorePopsFirstKey | (command_.at_tail ? value::kScorePopsHighest : 0));
    }
  }

  void encode_list() {
    const ArgumentWriter values = elements(ram::Kind::kList);
    const uint32_t end = command_.at_tail ? value::kListAtTail : 0;
    switch (command_.verb) {
      case Verb::kListStore:
        add(value::fill_operation(ram::Kind::kList), values, value::kFillReplaces);
        break;
      case Verb::kListPush:
        add(value::kListPush, values, end);
        break;
      case Verb::kListPop:
        add_pops(value::kListPop, value::kListPopOfMany | end);
        break;
      case Verb::kListMove:
        add(value::kListPeek, {}, end);
        add_at_destination(value::kListPushHand, command_.to_tail ? value::kListAtTail : 0);
        add(value::kListPop, {}, value::kListPopAnswersOne | end).delta = 1;
        break;
      case Verb::kListTrim:
        set_numbers(add(value::kListTrim));
        break;
      case Verb::kListSet:
        add(value::kListSet, values).delta = command_.first;
        break;
      case Verb::kListRemove:
        add(value::kListRemove, values).delta = command_.first;
        break;
      default:
        add(value::kListInsert, values);
    }
  }

  void encode_stream() {
    const std::string no_id = value::id_bytes({});
    ArgumentWriter group;
    group.add(kStreamGroup);
    switch (command_.verb) {
      case Verb::kStreamAdd:
        add(value::kStreamAdd, ArgumentWriter().add("field").add(command_.items.front().value),
            value::kStreamAutoId);
        break;
      case Verb::kStreamTrim:
        add(value::kStreamTrim, ArgumentWriter().add(no_id)).delta = command_.first;
        break;
      case Verb::kGroupCreate:
        add(value::kStreamCreateGroup, group.add(no_id), value::kStreamCreatesKey);
        break;
      case Verb::kGroupRead: {
        Edit& read = add(value::kStreamDeliver, group.add(command_.consumer).add(no_id),
                         injected::bug("group-entry-lost") ? value::kStreamNoAck : 0);
        read.delta = command_.first;
        read.second = value::kStreamDeliveryBytesMax;
        break;
      }
      case Verb::kGroupAcknowledge:
        for (const Item& entry : command_.items) group.add(value::id_bytes(id_from(entry.key)));
        add(value::kStreamAcknowledge, group);
        break;
      case Verb::kGroupClaimAll:
        add(value::kStreamAutoClaim, group.add(command_.consumer).add(no_id), value::kStreamJustId)
            .second = value::kStreamDeliveryEntriesMax;
        break;
      default:
        add(value::kStreamEraseConsumer, group.add(command_.consumer));
    }
  }

  const std::string& table_;
  const CollectionCommand& command_;
  std::vector<Edit>& edits_;
};

// ---- answers ----

// An answer that is nothing becomes an empty string.
std::vector<std::string> words_of(const Answer& list) {
  std::vector<std::string> words;
  auto reader = value::AnswerReader::of_list(list);
  for (value::Answer answer; reader.next(answer);) words.emplace_back(answer.value.value_or(""));
  return words;
}

// Of an answer that starts with its key.
void read_popped(Verb verb, const Answer& answer, CommandResult& result) {
  const std::vector<std::string> words = words_of(answer);
  if (words.empty()) return;
  result.key = words.front();
  for (size_t i = 1; i < words.size(); i += verb == Verb::kListPop ? 1 : 2) {
    if (verb == Verb::kListPop) {
      result.items.push_back({.value = words[i]});
    } else if (verb == Verb::kScorePop) {
      result.items.push_back({.score = value::score_in(words.at(i + 1)), .key = words[i]});
    } else {
      result.items.push_back(entry_of({value::id_in(words[i]), words.at(i + 1)}));
    }
  }
}

std::optional<Contents> read_capture(const Answer& answer) {
  if (!answer.value) return Contents();
  const std::optional<View> view = value::Views::of_capture(answer.number, *answer.value);
  return view ? std::optional(contents_of(*view)) : std::nullopt;
}

CommandResult result_of(Verb verb, std::span<const Answer> answers) {
  const Answer& first = answers.front();
  switch (verb) {
    case Verb::kExists:
      return {.number = first.value ? 1 : 0};
    case Verb::kCapture:
      return {.captured = read_capture(first)};
    case Verb::kDelete:
    case Verb::kExpire:
    case Verb::kPersist:
      return {};
    case Verb::kScoreIncrement:
      return {.items = {{.score = value::score_in(first.value.value_or(""))}}};
    case Verb::kStreamAdd:
      return {.items = {{.key = id_text(value::id_in(first.value.value_or("")))}}};
    case Verb::kGroupClaimAll:
      return {.number = std::min<int64_t>(first.number, 0)};
    default:
      break;
  }
  CommandResult result;
  if (verb == Verb::kHashTake) {
    for (const std::string& word : words_of(first)) result.items.push_back({.value = word});
  } else if (verb == Verb::kSetPop) {
    for (const std::string& word : words_of(first)) result.items.push_back({.key = word});
  } else if (verb == Verb::kListMove) {
    if (const auto& moved = answers.back().value) result.items.push_back({.value = *moved});
  } else if (verb == Verb::kListPop || verb == Verb::kScorePop ||
             (verb == Verb::kGroupRead && first.number >= 0)) {
    for (const Answer& answer : answers) read_popped(verb, answer, result);
  } else {
    result.number = first.number;
  }
  return result;
}

// ---- views ----

Item item_of(const Element& element) {
  return {element.score, std::string(element.key), std::string(element.value)};
}

void read_stream(const value::StreamView& stream, Contents& contents) {
  std::string buffer;
  stream.for_each(stream.entries(), [&](const Element& row) {
    contents.items.push_back(entry_of(stream.entry_in(row, buffer)));
    return true;
  });
  contents.last_id = id_text(stream.last_id());
  const std::optional<value::StreamGroup> group = stream.group(kStreamGroup);
  if (!group) return;
  contents.last_delivered = id_text(group->last_delivered);
  stream.for_each(stream.pending_rows(*group), [&](const Element& row) {
    const value::StreamPending pending = value::stream_rows::pending_in(row);
    if (const auto name = stream.consumer_name(*group, pending.consumer)) {
      contents.pending[id_text(pending.id)] = *name;
    }
    return true;
  });
  if (stream.pending_count(*group) != contents.pending.size()) {
    contents.flaw = "its group counts other pending entries";
  }
}

// `items` are in the order of the iteration.
std::string find_flaw(View view, const std::vector<Item>& items) {
  constexpr uint64_t kSamples = 12;
  value::StringCopies copies;
  value::Views::keep_copies_in(view, copies);
  if (view.size() != items.size() || items.empty()) return "its size is wrong";
  const bool has_keys = view.kind() != ram::Kind::kList;
  for (size_t rank = 0; rank < items.size(); rank += items.size() / kSamples + 1) {
    if (item_of(view.at(rank)) != items[rank] ||
        (has_keys && view.rank_of(items[rank].key) != rank)) {
      return "a lookup of rank " + std::to_string(rank) + " finds something else";
    }
  }
  // The index of a sorted set can still have members that were cut off.
  for (uint64_t number = 0; has_keys && number < kSamples; ++number) {
    const std::string name = member_name(number);
    if (view.find(name) && std::ranges::find(items, name, &Item::key) == items.end()) {
      return "a lookup finds " + name;
    }
  }
  return {};
}

}  // namespace translation
}  // namespace

EncodedCall::EncodedCall(const CollectionCall& call) {
  std::vector<Edit>& edits = transaction_.edits;
  for (const CollectionCommand& command : call.commands) {
    const size_t begin = edits.size();
    translation::Encoder(call.table, command, edits).encode();
    if (command.begins_step || injected::bug("collection-undo-partly")) {
      edits[begin].step = value::Step::kAlone;
    }
    commands_.push_back({command.verb, command.begins_step, begin, edits.size()});
    if (injected::bug("collection-pop-twice") && command.verb == Verb::kListPop) {
      translation::Encoder(call.table, command, edits).encode();
    }
  }
}

CommandResults EncodedCall::results(const std::vector<Answer>& answers) const {
  CommandResults results;
  size_t step = 0;
  value::Outcome outcome = value::Outcome::kApplied;
  for (const Span& command : commands_) {
    if (command.begins_step) {
      step = results.size();
      outcome = value::Outcome::kApplied;
    }
    const auto own = std::span(answers).subspan(command.begin, command.end - command.begin);
    for (const Answer& answer : own) {
      if (outcome == value::Outcome::kApplied) outcome = answer.outcome;
    }
    results.push_back(translation::result_of(command.verb, own));
    if (outcome != value::Outcome::kApplied) {
      std::ranges::fill(std::span(results).subspan(step), CommandResult{.outcome = outcome});
    }
  }
  return results;
}

View view_of(const store::Reading& reading, const KeyName& key) {
  const store::Table* const table = reading.table(key.table);
  const store::Entry* const entry =
      table == nullptr ? nullptr : reading.find(*table, reading.store().key(key.key));
  if (entry == nullptr) return {};
  const ram::Kind kind = value::kind_of(entry->type());
  return entry->is_tree()
             ? value::Views::of(kind, entry->tree(), entry->revision(), entry->ends())
             : value::Views::of(kind, entry->value(), entry->revision(), entry->ends());
}

Contents contents_of(const View& view) {
  Contents contents{.exists = view.exists(), .kind = view.kind(), .has_ttl = view.has_ttl()};
  if (!view.exists()) return contents;
  if (view.kind() == ram::Kind::kString) {
    contents.items = {{.value = std::string(view.string())}};
  } else if (view.kind() == ram::Kind::kStream) {
    translation::read_stream(value::StreamView(view), contents);
  } else {
    view.for_each([&contents](const Element& element) {
      contents.items.push_back(translation::item_of(element));
      return true;
    });
    contents.flaw = translation::find_flaw(view, contents.items);
    if (view.kind() <= ram::Kind::kSet) std::ranges::sort(contents.items);
  }
  return contents;
}

std::string member_name(uint64_t number) {
  std::string name = "m" + std::to_string(number);
  if (number == 11) name.resize(1'500, '.');
  if (number > 8 && number < 40 && number % 10 == 0) name.resize(300, '.');
  return name;
}

void record_local_read(const Scene& scene, const Place& place, std::vector<KeyName> keys,
                       Tick begun) {
  const store::Reading reading(place.slot());
  if (!reading.store().has_data()) return;
  StoreOperation read{.ending = StoreOperation::Ending::kDone,
                      .begun = begun,
                      .ended = scene.world.tick(),
                      .revision = reading.revision().value,
                      .keys = std::move(keys)};
  for (const KeyName& key : read.keys) read.seen.push_back(look_up(reading, key, ElapsedMs{}));
  if (read.revision > 0) scene.history.anything_known = true;
  scene.history.operations.push_back(std::move(read));
}

}  // namespace ram::sim

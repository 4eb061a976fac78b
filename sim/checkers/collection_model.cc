#include "sim/checkers/collection_model.h"

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <utility>

namespace ram::sim {
namespace {
namespace plain {

using Items = std::vector<Item>;
using value::Outcome;

// The answers of a group's commands if the key or the group is absent.
constexpr int64_t kLacksKey = -1;
constexpr int64_t kLacksGroup = -2;

ram::Kind kind_needed(Verb verb) {
  if (verb >= Verb::kStreamAdd) return ram::Kind::kStream;
  if (verb >= Verb::kListStore) return ram::Kind::kList;
  if (verb >= Verb::kScoreAdd) return ram::Kind::kSortedSet;
  if (verb >= Verb::kSetAdd) return ram::Kind::kSet;
  return verb >= Verb::kHashSet ? ram::Kind::kHash : ram::Kind::kString;
}

bool is_other_kind(const Contents& contents, ram::Kind kind) {
  return contents.exists && contents.kind != kind;
}

// After an edit: a collection exists while it has elements, and a stream also stays without.
void settle(Contents& contents, ram::Kind kind) {
  contents.exists = !contents.items.empty() || !contents.last_id.empty() || contents.last_delivered;
  contents.kind = kind;
  if (!contents.exists) contents = {};
}

// Returns the number of new keys.
int64_t put(Items& items, const Items& added) {
  std::map<std::string, Item> by_key;
  for (const Item& item : items) by_key[item.key] = item;
  for (const Item& item : added) by_key[item.key] = item;
  const int64_t before = std::ssize(items);
  items.clear();
  for (auto& [key, item] : by_key) items.push_back(std::move(item));
  std::ranges::sort(items);
  return std::ssize(items) - before;
}

std::optional<Item> take(Items& items, const std::string& key) {
  const auto found = std::ranges::find(items, key, &Item::key);
  if (found == items.end()) return std::nullopt;
  Item item = std::move(*found);
  items.erase(found);
  return item;
}

Items pop(Items& items, int64_t count, bool at_tail) {
  Items popped;
  while (std::ssize(popped) < count && !items.empty()) {
    popped.push_back(at_tail ? items.back() : items.front());
    items.erase(at_tail ? items.end() - 1 : items.begin());
  }
  return popped;
}

void push(Items& items, const Item& item, bool at_tail) {
  items.insert(at_tail ? items.end() : items.begin(), item);
}

// Removes the items in the command's range of ranks, and returns them.
Items cut_ranks(Items& items, const CollectionCommand& command) {
  const int64_t size = std::ssize(items);
  const int64_t first = command.first < 0 ? command.first + size : command.first;
  const int64_t last = command.last < 0 ? command.last + size : command.last;
  Items inside;
  Items outside;
  int64_t rank = 0;
  for (Item& item : items) {
    (first <= rank && rank <= last ? inside : outside).push_back(std::move(item));
    ++rank;
  }
  items = std::move(outside);
  return inside;
}

// Removes the members that the reply named, as far as the set has them, and otherwise any others.
Items pop_members(Items& items, int64_t count, const Items& told) {
  Items popped;
  while (std::ssize(popped) < count && !items.empty()) {
    std::optional<Item> member;
    if (popped.size() < told.size()) member = take(items, told[popped.size()].key);
    popped.push_back(member ? *member : pop(items, 1, /*at_tail=*/true).front());
  }
  return popped;
}

// Hashes, sets and sorted sets.
void edit_keyed(Items& items, const CollectionCommand& command, const CommandResult& told,
                CommandResult& result) {
  switch (command.verb) {
    case Verb::kHashTake:
      for (const Item& field : command.items) {
        result.items.push_back({.value = take(items, field.key).value_or(Item()).value});
      }
      break;
    case Verb::kSetRemove:
    case Verb::kScoreRemove:
      for (const Item& member : command.items) result.number += take(items, member.key) ? 1 : 0;
      break;
    case Verb::kSetPop:
      result.items = pop_members(items, command.first, told.items);
      break;
    case Verb::kScoreIncrement: {
      Item member = command.items.front();
      member.score += take(items, member.key).value_or(Item()).score;
      put(items, {member});
      result.items = {{.score = member.score}};
      break;
    }
    case Verb::kScoreCutRanks:
      result.number = std::ssize(cut_ranks(items, command));
      break;
    case Verb::kScoreCutScores:
      result.number = static_cast<int64_t>(std::erase_if(items, [&](const Item& member) {
        return static_cast<double>(command.first) <= member.score &&
               member.score <= static_cast<double>(command.last);
      }));
      break;
    default:
      result.number = put(items, command.items);
  }
}

int64_t remove_equal(Items& items, const Item& wanted, int64_t count) {
  if (count < 0) std::ranges::reverse(items);
  int64_t removed = 0;
  Items kept;
  for (Item& item : items) {
    if (item == wanted && (count == 0 || removed < std::abs(count))) {
      ++removed;
    } else {
      kept.push_back(std::move(item));
    }
  }
  if (count < 0) std::ranges::reverse(kept);
  items = std::move(kept);
  return removed;
}

Outcome edit_list(Items& items, const CollectionCommand& command, CommandResult& result) {
  const int64_t size = std::ssize(items);
  if (command.verb == Verb::kListPush) {
    for (const Item& item : command.items) push(items, item, command.at_tail);
    result.number = std::ssize(items);
  } else if (command.verb == Verb::kListTrim) {
    items = cut_ranks(items, command);
  } else if (command.verb == Verb::kListRemove) {
    result.number = remove_equal(items, command.items.front(), command.first);
  } else if (command.verb == Verb::kListSet) {
    if (size == 0) return Outcome::kNoKey;
    if (command.first < -size || command.first >= size) return Outcome::kOutOfRange;
    items[static_cast<size_t>((command.first + size) % size)] = command.items.front();
  } else if (size > 0) {
    const auto pivot = std::ranges::find(items, command.items.front());
    result.number = pivot == items.end() ? -1 : size + 1;
    if (pivot != items.end()) items.insert(pivot, command.items.back());
  }
  return Outcome::kApplied;
}

void edit_group(Contents& stream, std::string& last_delivered, const CollectionCommand& command,
                CommandResult& result) {
  if (command.verb == Verb::kGroupRead) {
    for (const Item& entry : stream.items) {
      if (entry.key <= last_delivered || std::ssize(result.items) == command.first) continue;
      last_delivered = entry.key;
      stream.pending[entry.key] = command.consumer;
      result.key = command.keys.front();
      result.items.push_back(entry);
    }
  } else if (command.verb == Verb::kGroupAcknowledge) {
    for (const Item& entry : command.items) {
      result.number += static_cast<int64_t>(stream.pending.erase(entry.key));
    }
  } else if (command.verb == Verb::kGroupClaimAll) {
    std::erase_if(stream.pending, [&](const auto& pending) {
      return std::ranges::find(stream.items, pending.first, &Item::key) == stream.items.end();
    });
    for (auto& [id, consumer] : stream.pending) consumer = command.consumer;
  } else {
    result.number = static_cast<int64_t>(std::erase_if(
        stream.pending, [&](const auto& pending) { return pending.second == command.consumer; }));
  }
}

Outcome edit_stream(Contents& stream, const CollectionCommand& command, CommandResult& result) {
  if (command.verb == Verb::kStreamTrim) {
    result.number = std::ssize(pop(stream.items, std::ssize(stream.items) - command.first, false));
  } else if (command.verb == Verb::kGroupCreate) {
    if (stream.last_delivered) return Outcome::kExists;
    stream.last_delivered = "";
  } else if (stream.last_delivered) {
    edit_group(stream, *stream.last_delivered, command, result);
  } else {
    result.number = stream.exists ? kLacksGroup : kLacksKey;
  }
  return Outcome::kApplied;
}

void add_entry(Contents& stream, std::string id, const std::string& value, CommandResult& result) {
  if (id <= stream.last_id) id = stream.last_id + " (an id above this)";
  stream.last_id = id;
  stream.items.push_back({.key = id, .value = value});
  result.items = {{.key = id}};
}

std::string text_of(const Items& items) {
  constexpr size_t kShown = 40;
  std::string text = std::to_string(items.size()) + " [";
  for (size_t i = 0; i < std::min(items.size(), kShown); ++i) text += " " + describe(items[i]);
  return text + " ]";
}

}  // namespace plain
}  // namespace

std::string describe(const Item& item) {
  constexpr size_t kShown = 24;
  std::string text = item.key.substr(0, kShown);
  if (!item.value.empty()) text += "=" + item.value.substr(0, kShown);
  if (item.score != 0) text += "@" + std::to_string(static_cast<int64_t>(item.score));
  return text;
}

std::string describe(const Contents& contents) {
  if (!contents.exists) return "absent";
  std::string text =
      std::string(kind_name(contents.kind)) + " of " + plain::text_of(contents.items);
  if (contents.has_ttl) text += " with a TTL";
  if (!contents.last_id.empty()) text += ", last id " + contents.last_id;
  if (contents.last_delivered) {
    text += ", delivered up to " + *contents.last_delivered + ", " +
            std::to_string(contents.pending.size()) + " pending";
  }
  return contents.flaw.empty() ? text : text + ", but " + contents.flaw;
}

std::string describe(const CollectionCommand& command) {
  std::string text = "verb " + std::to_string(static_cast<int>(command.verb));
  for (const std::string& key : command.keys) text += " " + key;
  return text + " " + std::to_string(command.first) + " " + std::to_string(command.last) + " " +
         plain::text_of(command.items);
}

std::string describe(const CommandResult& result) {
  if (result.outcome != value::Outcome::kApplied) {
    return "outcome " + std::to_string(static_cast<int>(result.outcome));
  }
  if (result.captured) return describe(*result.captured);
  return "number " + std::to_string(result.number) + " " + result.key + " " +
         plain::text_of(result.items);
}

std::optional<CommandResults> CollectionModel::run(std::span<const CollectionCommand> commands,
                                                   std::span<const CommandResult> told) {
  const auto is_unknown = [this](const std::string& key) { return unknown_.contains(key); };
  const auto is_open = [&](const CollectionCommand& command) {
    return std::ranges::any_of(command.keys, is_unknown) || (told.empty() && !is_decided(command));
  };
  if (std::ranges::any_of(commands, is_open)) {
    for (const CollectionCommand& command : commands) {
      unknown_.insert(command.keys.begin(), command.keys.end());
    }
    return std::nullopt;
  }
  CommandResults results;
  for (size_t begin = 0, end = 0; begin < commands.size(); begin = end) {
    end = begin + 1;
    while (end < commands.size() && !commands[end].begins_step) ++end;
    run_step(commands.subspan(begin, end - begin), told.empty() ? told : told.subspan(begin),
             results);
  }
  return results;
}

// Whether its effect is known without its reply.
bool CollectionModel::is_decided(const CollectionCommand& command) {
  if (command.verb == Verb::kStreamAdd) return ids_.contains(command.items.front().value);
  return command.verb != Verb::kSetPop && !keys_[command.keys.front()].has_ttl;
}

bool CollectionModel::observe(const std::string& key, const Contents& seen) {
  Contents& contents = keys_[key];
  if (!seen.flaw.empty()) return false;
  if (unknown_.erase(key) > 0 || (contents.has_ttl && !seen.exists)) contents = seen;
  return contents == seen;
}

void CollectionModel::run_step(std::span<const CollectionCommand> step,
                               std::span<const CommandResult> told, CommandResults& results) {
  std::map<std::string, Contents> before;
  for (const CollectionCommand& command : step) {
    for (const std::string& key : command.keys) before.try_emplace(key, keys_[key]);
  }
  const CommandResult not_told{.outcome = value::Outcome::kOverloaded};
  const size_t first = results.size();
  for (size_t i = 0; i < step.size(); ++i) {
    const value::Outcome outcome =
        run_command(step[i], told.empty() ? not_told : told[i], results.emplace_back());
    if (outcome == value::Outcome::kApplied) continue;
    for (auto& [key, contents] : before) keys_[key] = std::move(contents);
    results.resize(first);
    results.resize(first + step.size(), {.outcome = outcome});
    return;
  }
}

value::Outcome CollectionModel::run_command(const CollectionCommand& command,
                                            const CommandResult& told, CommandResult& result) {
  const Verb verb = command.verb;
  const ram::Kind kind = plain::kind_needed(verb);
  if (kind == ram::Kind::kString) return run_generic(command, told, result);
  if (verb == Verb::kSetMove || verb == Verb::kListMove) return move(command, kind, result);
  const auto found = std::ranges::find_if(command.keys.begin(), command.keys.end() - 1,
                                          [this](const auto& key) { return keys_[key].exists; });
  Contents& contents = keys_[*found];
  value::Outcome outcome = value::Outcome::kApplied;
  if (verb == Verb::kListStore) {
    contents = {.items = command.items};
  } else if (plain::is_other_kind(contents, kind)) {
    return value::Outcome::kWrongKind;
  } else if (verb == Verb::kListPop || verb == Verb::kScorePop) {
    result.items = plain::pop(contents.items, command.first, command.at_tail);
    if (contents.exists) result.key = *found;
  } else if (verb == Verb::kStreamAdd) {
    const Item& entry = command.items.front();
    plain::add_entry(contents, id_of(entry, told), entry.value, result);
  } else if (kind == ram::Kind::kStream) {
    outcome = plain::edit_stream(contents, command, result);
  } else if (kind == ram::Kind::kList) {
    outcome = plain::edit_list(contents.items, command, result);
  } else {
    plain::edit_keyed(contents.items, command, told, result);
  }
  plain::settle(contents, kind);
  return outcome;
}

value::Outcome CollectionModel::run_generic(const CollectionCommand& command,
                                            const CommandResult& told, CommandResult& result) {
  Contents& contents = keys_[command.keys.front()];
  switch (command.verb) {
    case Verb::kExists:
      if (contents.has_ttl && told == CommandResult()) contents = {};  // it has expired
      result.number = contents.exists ? 1 : 0;
      break;
    case Verb::kCapture:
      if (told.captured) result.captured.emplace(contents).has_ttl = false;
      break;
    case Verb::kSet:
      contents = {.exists = true, .items = command.items};
      break;
    case Verb::kDelete:
      contents = {};
      break;
    case Verb::kRename:
      if (!contents.exists) return value::Outcome::kNoKey;
      keys_[command.keys.back()] = std::exchange(contents, {});
      break;
    default:
      contents.has_ttl = contents.exists && command.verb == Verb::kExpire;
  }
  return value::Outcome::kApplied;
}

value::Outcome CollectionModel::move(const CollectionCommand& command, ram::Kind kind,
                                     CommandResult& result) {
  Contents& from = keys_[command.keys.front()];
  Contents& to = keys_[command.keys.back()];
  const bool is_list = kind == ram::Kind::kList;
  if (!from.exists) return is_list ? value::Outcome::kApplied : value::Outcome::kNoKey;
  if (from.kind != kind || plain::is_other_kind(to, kind)) return value::Outcome::kWrongKind;
  if (is_list) {
    result.items = plain::pop(from.items, 1, command.at_tail);
    plain::push(to.items, result.items.front(), command.to_tail);
  } else if (const std::optional<Item> member = plain::take(from.items, command.items[0].key)) {
    plain::put(to.items, {*member});
    result.number = 1;
  }
  plain::settle(from, kind);
  plain::settle(to, kind);
  return value::Outcome::kApplied;
}

std::string CollectionModel::id_of(const Item& entry, const CommandResult& told) const {
  if (!told.items.empty()) return told.items.front().key;
  const auto found = ids_.find(entry.value);
  return found == ids_.end() ? std::string() : found->second;
}

}  // namespace ram::sim

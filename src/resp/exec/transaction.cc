#include "resp/exec/transaction.h"

#include <algorithm>
#include <memory>

#include "base/limits.h"
#include "resp/registry/bootstrap.h"
#include "resp/registry/request_slots.h"

namespace ram::resp {

Deferred::Deferred(const Command& command, std::string_view table, Words words)
    : command_(&command) {
  size_t size = words.size_bytes() + table.size();
  for (const std::string_view word : words) size += word.size();
  block_ = std::make_unique_for_overwrite<char[]>(size);
  auto* view = reinterpret_cast<std::string_view*>(block_.get());
  words_ = {view, words.size()};
  char* at = block_.get() + words.size_bytes();
  table_ = {at, table.size()};
  at = std::copy(table.begin(), table.end(), at);
  for (const std::string_view word : words) {
    std::construct_at(view++, at, word.size());
    at = std::copy(word.begin(), word.end(), at);
  }
}

SlotRange slots_of_commands(std::span<const Deferred> commands) {
  SlotRange slots;
  for (const Deferred& one : commands) {
    add_slots(slots, slots_of_request(one.command(), one.words()));
  }
  return slots;
}

SlotRange Transaction::slots() const {
  SlotRange all = slots_of_commands(commands);
  for (const auto& [name, watch] : watches) add_slots(all, slots_of_key(name.second));
  return all;
}

bool Transaction::add(const Command& command, Words words) {
  // The transaction will not run, so the command need not be stored.
  if (is_refused) return true;
  size_t more = sizeof(Deferred) + table.size();
  for (const std::string_view word : words) more += sizeof(std::string_view) + word.size();
  // A large payload reaches the log in parts.
  if (bytes + more > kTransactionBytesMax && !(commands.empty() && command.name == "restore")) {
    return false;
  }
  bytes += more;
  constexpr size_t kUsualCommands = 4;
  if (commands.empty()) commands.reserve(kUsualCommands);
  commands.emplace_back(command, table, words);
  if (command.has(kNamesTable) && !command.has(kWraps) && is_clients_table(words[1])) {
    table = words[1];
  }
  return true;
}

bool Transaction::watch(const Moment& moment, std::string_view of, std::string_view key,
                        std::shared_ptr<const uint64_t> written) {
  const size_t more = bytes_of_watch(of, key);
  if (bytes + more > kTransactionBytesMax) return false;
  // If a key is watched twice, changes count from the first WATCH.
  const bool is_new =
      watches
          .try_emplace({std::string(of), std::string(key)},
                       Watch{moment.last_change(of, key), moment.peek(of, key).exists(),
                             moment.revision(), std::move(written)})
          .second;
  if (is_new) {
    bytes += more;
    watch_bytes += more;
  }
  return true;
}

void Transaction::abandon() {
  has_failed_watch |= !watches.empty();
  is_refused = is_abandoned = is_open;
  commands = std::vector<Deferred>();
  watches.clear();
  bytes = watch_bytes = 0;
}

bool Transaction::holds(const Moment& moment) const {
  return std::ranges::all_of(watches, [&moment](const auto& watched) {
    const auto& [name, watch] = watched;
    return moment.last_change(name.first, name.second) == watch.change;
  });
}

bool Transaction::has_conflict(const Moment& moment) const {
  return std::ranges::any_of(watches, [&moment](const auto& watched) {
    const auto& [name, watch] = watched;
    return moment.last_change(name.first, name.second) != watch.change &&
           (watch.written == nullptr || *watch.written > watch.revision);
  });
}

bool Transaction::renew(const Moment& moment, uint64_t followed_to) {
  bool has_absent = false;
  for (auto& [name, watch] : watches) {
    has_absent |= watch.written != nullptr;
    const uint64_t change = moment.last_change(name.first, name.second);
    if (change == watch.change) continue;
    if (watch.written == nullptr || *watch.written > watch.revision) return false;
    // A stamp after `followed_to` may still turn out to come from a write to this key.
    if (change <= followed_to) watch.change = change;
  }
  return has_absent;
}

void Transaction::guard(Batch& batch) const {
  for (const auto& [name, watch] : watches) {
    const auto& [of, key] = name;
    // Both conditions mean the same for a key that exists. But a node can predict the outcome of
    // the first when it checks that the write fits into memory.
    watch.exists ? batch.if_revision(of, key, watch.change)
                 : batch.if_unchanged(of, key, watch.change);
  }
}

}  // namespace ram::resp

#include "resp/exec/wake_check.h"

#include <optional>

#include "resp/exec/blocked_keys.h"
#include "resp/registry/key_words.h"

namespace ram::resp {

void WakeCheck::note_write(const ScriptJob& job, const Command& command, std::string_view table,
                           Words words) {
  if (command.has(kSolo) && !command.keys.any()) {  // FLUSHDB, FLUSHALL
    for (auto& entry : keys_) measure(entry);
  }
  for_each_key(command, words, [&](std::string_view name) {
    const std::optional<Kind> kind = job.blocked_keys->awaited(table, name, job.last_waiter);
    if (!kind) return;
    auto& entry =
        *keys_.try_emplace({std::string(table), std::string(name)}, Key{.kind = *kind}).first;
    measure(entry);
    entry.second.has_lost |= command.has(kBlocks);  // XREADGROUP leaves its entries in place
  });
}

// Of a stream, only the new entries count. The node protects those of earlier commits.
void WakeCheck::measure(Keys::value_type& entry) {
  Key& key = entry.second;
  const View view = attempt_->find(entry.first.first, entry.first.second);
  uint64_t size = view.kind() == key.kind ? view.size() : 0;
  if (key.kind == Kind::kStream) {
    const value::StreamView stream(view);
    if (!key.last_id) key.last_id = size > 0 ? stream.last_id() : value::StreamId();
    if (size > 0) size = stream.entries_after(*key.last_id).count;
    // XADD with MAXLEN can add one entry and remove another.
    key.has_lost |= size > 0 && size == key.size && size == stream.entries().count;
  }
  key.has_lost |= size < key.size;
  key.size = size;
  if (std::exchange(key.is_written, true)) return;
  written_.push_back(&entry);
  key.owed = size;
  key.has_lost = false;
}

bool WakeCheck::check_written() {
  bool overtakes = false;
  for (Keys::value_type* const entry : std::exchange(written_, {})) {
    measure(*entry);
    Key& key = entry->second;
    key.is_written = false;
    const bool repeats = key.kind == Kind::kSortedSet && key.size == key.owed;
    overtakes |= key.owed > 0 && (key.has_lost || repeats);
  }
  return overtakes;
}

}  // namespace ram::resp

// Edits of a stream's rows that must be kept consistent with each other.
//
// Deterministic; not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "value/collections/editor.h"
#include "value/streams/stream_view.h"

namespace ram::value {

inline bool has_flag(const Operation& operation, uint32_t flag) {
  return (operation.flags & flag) != 0;
}

// Creates the stream if its key is absent.
void put_header(Editor& editor, const StreamHeader& header);

// The header with the stream's last id, which must outlast the entry that has it.
inline StreamHeader header_for_removal(const StreamView& stream) {
  StreamHeader header = stream.header();
  header.last = stream.last_id(header);
  return header;
}

// One consumer group, during one operation. Call save() at its end, unless the group is unchanged
// and has no orphans.
//
// Pending entries are ordered by id, so those of one consumer cannot be cut out at once. A deleted
// consumer leaves them behind as orphans, which nothing shows, and save() removes a few each time.
class GroupEditor {
 public:
  // `group.name` must not refer to the stream's rows.
  GroupEditor(Editor& editor, const StreamGroup& group) : editor_(editor), group_(group) {}

  // Valid until the next edit.
  StreamView stream() const { return StreamView(editor_.view()); }
  Editor& editor() { return editor_; }
  Work& work() { return editor_.work(); }
  StreamGroup& group() { return group_; }
  StreamTime now() { return {work().now().elapsed, work().now().wall}; }

  // Creates the consumer if it is new, resets its idle time, and returns its number.
  // `is_active`: entries become pending for it.
  uint64_t see_consumer(std::string_view name, bool is_active = false) {
    return put_consumer(name, stream().consumer(group_, name), is_active);
  }
  // The same, if the caller has looked the consumer up.
  uint64_t put_consumer(std::string_view name, const std::optional<StreamConsumer>& known,
                        bool is_active);
  // Returns the number of its pending entries. Its cost does not grow with that number.
  uint64_t erase_consumer(const StreamConsumer& consumer);

  // Never an orphan.
  std::optional<StreamPending> pending(StreamId id) const;
  // Adds it, or replaces the one with its id. Giving that as `old` saves a lookup.
  void put_pending(const StreamPending& pending, std::optional<StreamPending> old = std::nullopt);
  // Requires: pending() has returned it.
  void erase_pending(const StreamPending& pending);

  // Writes the group's own row. It removes more orphans than the operation has handled entries, so
  // orphans disappear faster than they can arise.
  void save(uint64_t handled_entries = 0);

 private:
  void erase_orphans(uint64_t most);
  // Erases rows of the index by consumer, and their pending entries.
  void erase_indexed(RowRange rows);

  Editor& editor_;
  StreamGroup group_;
};

}  // namespace ram::value

// Test support: a history that is written as a node writes it, with a line of text for each record.
// "table/key=value" is a put, "table/key" a removal, and "table/" clears a table.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "changes/history.h"

namespace ram::changes::testing {

inline constexpr ClusterId kCluster{7, 8};

class Writer {
 public:
  explicit Writer(History& history) : history_(history) {}

  // One record with a transaction.
  void write_all(const std::vector<std::string_view>& changes) {
    ++revision_;
    std::string text;
    for (const std::string_view change : changes) text += change;
    const SharedBytes record(std::move(text));
    history_.begin(record);
    size_t from = 0;
    for (const std::string_view change : changes) {
      note(record.view().substr(from, change.size()));
      from += change.size();
    }
    history_.add(revision_);
  }
  void write(std::string_view change) { write_all({change}); }

  // As when a node installs a snapshot.
  void restart(ClusterId cluster = kCluster) {
    revision_ = revision_ + 10;
    history_.restart(cluster, revision_, Status::unavailable("another state"));
  }

  Revision revision() const { return revision_; }

 private:
  void note(std::string_view change) {
    const size_t slash = change.find('/');
    const size_t equals = change.find('=');
    const std::string_view table = change.substr(0, slash);
    if (equals != std::string_view::npos) {
      const std::string copy(change.substr(equals + 1));  // not of the record
      history_.note(revision_, table, change.substr(slash + 1, equals - slash - 1),
                    copy == "same" ? change.substr(equals + 1) : copy, Cause::kPut);
    } else {
      const std::string_view key = change.substr(slash + 1);
      history_.note(revision_, table, key, {}, key.empty() ? Cause::kCleared : Cause::kErased);
    }
  }

  History& history_;
  Revision revision_{100};
};

inline std::string text_of(const Change& change) {
  std::string text(change.table);
  text += "/" + std::string(change.key);
  if (change.value) text += "=" + std::string(*change.value);
  return text;
}

}  // namespace ram::changes::testing

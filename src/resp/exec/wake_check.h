// Finds the script in a group that must not run until blocked clients have been served: it removes
// an element that they are owed, or adds none because that element is still there. Scripts that
// only add elements go on sharing a commit.
//
// A portion is one script, or one EXEC. Use it only on the thread of the attempt.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ram/moment.h"
#include "resp/exec/script_job.h"
#include "value/streams/stream_view.h"

namespace ram::resp {

class WakeCheck {
 public:
  // Starts an attempt without edits. Null turns the check off.
  void begin(const Moment* attempt) {
    attempt_ = attempt;
    written_.clear();
    keys_.clear();
  }
  void before_write(const ScriptJob& job, const Command& command, std::string_view table,
                    Words words) {
    if (job.last_waiter != 0 && attempt_ != nullptr) note_write(job, command, table, words);
  }
  // Returns whether the portion has overtaken a blocked client.
  bool end_portion() { return !written_.empty() && check_written(); }

 private:
  struct Key {
    Kind kind;
    std::optional<value::StreamId> last_id = std::nullopt;  // of a stream, before this attempt
    // Of the current portion.
    bool is_written = false;
    uint64_t owed = 0;  // at its start
    uint64_t size = 0;  // before its last write
    bool has_lost = false;
  };
  using Keys = std::map<std::pair<std::string, std::string>, Key>;  // by table and key

  void note_write(const ScriptJob& job, const Command& command, std::string_view table,
                  Words words);
  void measure(Keys::value_type& entry);
  bool check_written();

  const Moment* attempt_ = nullptr;
  Keys keys_;
  std::vector<Keys::value_type*> written_;
};

}  // namespace ram::resp

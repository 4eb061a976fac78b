#include "node/report/flush_log.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/text.h"
#include "node/peer/member_description.h"

namespace ram::node {

std::string text_of(const machine::Flush& flush) {
  return "emptied " +
         (flush.tables == 1 ? "the table '" + printable(flush.table) + "'"
                            : std::to_string(flush.tables) + " tables") +
         " (" + std::to_string(flush.keys) + (flush.keys == 1 ? " key)" : " keys)");
}

void FlushLog::on_own_write(Revision revision, const std::string* fields) {
  clients_.try_emplace(revision, fields != nullptr ? *fields : "");
}

void FlushLog::add(Instant now, NodeId origin, const std::vector<machine::Flush>& flushes) {
  end_minute_if_over(now);
  for (const machine::Flush& flush : flushes) {
    // Routine flushes of a small table must not hide a mistake.
    if (lines_ >= kLinesPerMinute && flush.keys / 2 < most_keys_) {
      ++unlogged_;
      continue;
    }
    if (lines_++ == 0) minute_end_ = now + std::chrono::minutes(1);
    most_keys_ = std::max(most_keys_, flush.keys);
    node_.log().info(line_of(origin, flush));
  }
  clients_.clear();
}

void FlushLog::end_minute_if_over(Instant now) {
  if (now < minute_end_) return;
  lines_ = 0;
  most_keys_ = 0;
  if (unlogged_ == 0) return;
  node_.log().info("further flushes of the last minute were not logged flushes=" +
                   std::to_string(std::exchange(unlogged_, 0)));
}

std::string FlushLog::line_of(NodeId origin, const machine::Flush& flush) const {
  std::string line = "a flush " + text_of(flush);
  if (node_.has_disk()) line += "; docs/operating/backup.md says how to undo it";
  line += " revision=" + std::to_string(flush.revision.value);
  const consensus::Server* const server = find_incarnation(node_.replica().latest(), origin);
  if (server != nullptr) {
    const auto described = decode_description(server->description);
    if (described) line += " node=" + printable(described->name);
  }
  const auto client = clients_.lower_bound(flush.revision);
  if (client != clients_.end() && !client->second.empty()) line += " " + client->second;
  return line;
}

}  // namespace ram::node

#include "resp/rdb/dump_text.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "base/check.h"
#include "resp/protocol/dump_format.h"
#include "resp/rdb/rdb_output.h"

namespace ram::resp {
namespace {

using TwoWords = std::array<std::string_view, 2>;

}  // namespace

DumpText::DumpText(const Head& head) : revision_(head.revision) {
  const uint64_t version = head.has_bags ? kDumpVersionOfBags : kFirstDumpVersionWithChecksum;
  append(TwoWords{"ECHO", std::string(kDumpHead) + std::to_string(version) +
                              std::string(kDumpHeadTime) + dump_time(head.time_ms)});
  if (head.omits_users) append(TwoWords{"ECHO", kDumpWithoutUsers});
}

void DumpText::declare_ordered(std::string_view table) {
  append(std::array<std::string_view, 3>{"RAM.CREATE", table, "ORDERED"});
}

void DumpText::table(std::string_view name) {
  table_ = name;
  if (is_redis_table(name)) append(TwoWords{"SELECT", name});
}

void DumpText::string(std::string_view key, std::string_view value, Deadline deadline) {
  ++key_count_;
  keys_.string(key, value, deadline);
}

rdb::ElementSink& DumpText::begin_collection(std::string_view key) {
  ++key_count_;
  keys_.begin(key);
  return keys_;
}

void DumpText::end_collection(Deadline deadline) {
  keys_.end(deadline);
}

void DumpText::setting(std::string_view name, std::string_view text) {
  append(TwoWords{"ECHO",
                  std::string(kDumpSets).append("setting ").append(name).append(" ").append(text)});
}

void DumpText::function_library(std::string_view source) {
  append(std::array<std::string_view, 4>{"FUNCTION", "LOAD", "REPLACE", source});
}

void DumpText::user(std::string_view name, std::string_view rules) {
  // Every version of `ram load` unwraps RAM.IN. Redis refuses it, and so keeps its own users.
  std::vector<std::string_view> words = {"RAM.IN", "0", "ACL", "SETUSER", name, "reset"};
  while (!rules.empty()) {
    words.push_back(rules.substr(0, rules.find(' ')));
    rules.remove_prefix(std::min(words.back().size() + 1, rules.size()));
  }
  append(words);
}

void DumpText::tail() {
  if (revision_ != 0) {
    append(TwoWords{"ECHO", std::string(kDumpRevision) + std::to_string(revision_)});
  }
  const DumpTail counts{.keys = key_count_, .commands = command_count_, .checksum = checksum_};
  append(TwoWords{"ECHO", dump_tail_text(counts)});
}

std::string DumpText::take() {
  return std::exchange(text_, {});
}

void DumpText::command(std::span<const std::string_view> words) {
  if (is_redis_table(table_)) return append(words);
  std::vector<std::string_view> wrapped = {"RAM.IN", table_};
  wrapped.insert(wrapped.end(), words.begin(), words.end());
  append(wrapped);
}

void DumpText::left_out(std::string_view what) {
  RAM_CHECK(what.empty());  // only readers of foreign data leave anything out
}

void DumpText::append(std::span<const std::string_view> words) {
  const size_t begin = text_.size();
  append_command(text_, words);
  checksum_ = rdb::crc64(checksum_, std::string_view(text_).substr(begin));
  ++command_count_;
}

}  // namespace ram::resp

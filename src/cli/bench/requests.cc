#include "cli/bench/requests.h"

#include <algorithm>

#include "base/check.h"
#include "base/hash_slot.h"
#include "resp/registry/command_table.h"

namespace ram::cli {
namespace {

constexpr size_t kYcsbFields = 10;
constexpr size_t kYcsbScanMax = 100;
// The suffix keeps these hashes apart from the strings of the plain workloads.
constexpr const char* kYcsbKey = "{key}:user";
constexpr const char* kYcsbIndex = "bench:index";

// A permutation of the numbers with ten digits: the factor is coprime to 10.
uint64_t scattered(uint64_t record) {
  return record * 3'819'660'113 % 10'000'000'000;
}

Request scan_request(KeyOrder order, size_t keys) {
  const std::string from = std::string("[") + kYcsbKey;
  const std::string count = std::to_string(keys);
  if (order == KeyOrder::kOrderedTable) {
    return {{"RAM.RANGE", from, "+", "LIMIT", count, "KEYSONLY"}, ""};
  }
  return {{"ZRANGEBYLEX", kYcsbIndex, from, "+", "LIMIT", "0", count}, ""};
}

const Request& any_request(const std::vector<Request>& requests, Random& random) {
  return requests.size() == 1 ? requests.front() : requests[random.below(requests.size())];
}

// The first key of the workload's commands, with its placeholders.
std::string key_pattern(const Workload& workload, const std::vector<std::string>& command) {
  if (command.size() < 2) return workload.is_ycsb ? kYcsbKey : "{key}";
  const std::vector<std::string_view> words(command.begin(), command.end());
  const resp::Command* const known = resp::find_command(words);
  // Commands of modules have their key first, and RAM.ONCE is routed by its token.
  if (known == nullptr || !resp::arity_fits(*known, words) || known->has(resp::kWrapsScripts)) {
    return command[1];
  }
  for (const resp::KeySpec& spec : known->keys) {
    if (const auto at = spec.find(words); at.begin < at.end) return command[at.begin];
  }
  return "{key}";
}

}  // namespace

Requests::Requests(const Workload& workload, size_t value_bytes,
                   const std::vector<std::string>& command, KeyOrder order)
    : scatters_keys_(workload.is_ycsb),
      command_(command, std::string(value_bytes, 'v')),
      key_({key_pattern(workload, command)}, std::string(value_bytes, 'v')) {
  if (!workload.is_ycsb) {
    reads_.push_back({{"GET", "{key}"}, ""});
    updates_.push_back({{"SET", "{key}", "{value}"}, std::string(value_bytes, 'v')});
    inserts_ = updates_;
    return;
  }
  const std::string value(std::max<size_t>(value_bytes / kYcsbFields, 1), 'v');
  reads_.push_back({{"HGETALL", kYcsbKey}, ""});
  std::vector<std::string> insert = {"HSET", kYcsbKey};
  for (size_t number = 0; number < kYcsbFields; ++number) {
    const std::string field = "field" + std::to_string(number);
    updates_.push_back({{"HSET", kYcsbKey, field, "{value}"}, value});
    insert.insert(insert.end(), {field, "{value}"});
  }
  inserts_.emplace_back(insert, value);
  if (order == KeyOrder::kSortedSet) inserts_.push_back({{"ZADD", kYcsbIndex, "0", kYcsbKey}, ""});
  for (size_t keys = 1; order != KeyOrder::kNone && keys <= kYcsbScanMax; ++keys) {
    scans_.push_back(scan_request(order, keys));
  }
}

size_t Requests::write(Act act, uint64_t record, Random& random, std::string& out) const {
  const uint64_t key = scatters_keys_ ? scattered(record) : record;
  switch (act) {
    case Act::kRead:
    case Act::kReadModifyWrite:
      reads_.front().write(key, out);
      break;
    case Act::kUpdate:
      any_request(updates_, random).write(key, out);
      break;
    case Act::kInsert:
      for (const Request& request : inserts_) request.write(key, out);
      return inserts_.size();
    case Act::kCommand:
      command_.write(key, out, random.next());
      break;
    case Act::kScan:
      RAM_CHECK(!scans_.empty());
      any_request(scans_, random).write(key, out);
      break;
  }
  return 1;
}

uint16_t Requests::slot(uint64_t record, Random random, std::string& scratch) const {
  scratch.clear();
  key_.write(scatters_keys_ ? scattered(record) : record, scratch, random.next());
  // The key is the third line: after "*1" and its length.
  const size_t begin = scratch.find('\n', scratch.find('$')) + 1;
  return slot_of(std::string_view(scratch).substr(begin, scratch.size() - begin - 2));
}

void Requests::write_scanned(std::string_view key, std::string& out) {
  out.append("*2\r\n$7\r\nHGETALL\r\n$").append(std::to_string(key.size())).append("\r\n");
  out.append(key).append("\r\n");
}

}  // namespace ram::cli

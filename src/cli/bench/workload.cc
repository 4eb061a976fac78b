#include "cli/bench/workload.h"

#include "resp/protocol/parser.h"

namespace ram::cli {
namespace {

constexpr std::string_view kKeyPrefix = "bench:";
constexpr size_t kKeyDigits = 10;

// Writes `record` in decimal over the zeros at `digits`.
void write_number(uint64_t record, char* digits) {
  for (size_t digit = kKeyDigits; digit > 0 && record > 0; --digit, record /= 10) {
    digits[digit - 1] = static_cast<char>('0' + record % 10);
  }
}

}  // namespace

std::string_view name_of(Act act) {
  constexpr std::array<std::string_view, kActs> kNames = {
      "read", "update", "insert", "read-modify-write", "command", "scan"};
  return kNames[static_cast<size_t>(act)];
}

Act Workload::next(Random& random) const {
  uint64_t left = random.below(100);
  for (size_t act = 0; act < kActs; ++act) {
    if (left < percent[act]) return static_cast<Act>(act);
    left -= percent[act];
  }
  return Act::kCommand;
}

const std::vector<Workload>& workloads() {
  static const std::vector<Workload> kAll = {
      {"get", "reads", {100}},
      {"set", "writes", {0, 100}},
      {"mixed", "80 % reads, 20 % writes", {80, 20}},
      {"ycsb-a", "50 % updates: a session store", {50, 50}, Popularity::kZipfian, true},
      {"ycsb-b", "5 % updates: photo tags", {95, 5}, Popularity::kZipfian, true},
      {"ycsb-c", "reads only: a profile cache", {100}, Popularity::kZipfian, true},
      {"ycsb-d",
       "5 % inserts, and reads of the latest records",
       {95, 0, 5},
       Popularity::kLatest,
       true},
      {"ycsb-e",
       "5 % inserts, and scans of up to 100 records in key order",
       {0, 0, 5, 0, 0, 95},
       Popularity::kZipfian,
       true},
      {"ycsb-f", "50 % read-modify-write", {50, 0, 0, 50}, Popularity::kZipfian, true},
  };
  return kAll;
}

Result<Workload> find_workload(std::string_view name) {
  std::string names;
  for (const Workload& workload : workloads()) {
    if (workload.name == name) return workload;
    names += (names.empty() ? "" : ", ") + std::string(workload.name);
  }
  return Status::invalid("there is no workload '" + std::string(name) + "'; there are " + names);
}

Workload command_workload() {
  return {"command", "one command", {0, 0, 0, 0, 100}};
}

// ---- requests ----

Request::Request(const std::vector<std::string>& words, std::string_view value) {
  constexpr std::string_view kKey = "{key}";
  constexpr std::string_view kValue = "{value}";
  constexpr std::string_view kRandom = "{random}";
  const std::string blank_key = std::string(kKeyPrefix) + std::string(kKeyDigits, '0');
  bytes_ = "*" + std::to_string(words.size()) + "\r\n";
  for (const std::string& word : words) {
    std::string filled;
    std::vector<size_t> keys;
    std::vector<size_t> randoms;
    for (std::string_view left = word; !left.empty();) {
      if (left.starts_with(kKey)) {
        keys.push_back(filled.size() + kKeyPrefix.size());
        filled += blank_key;
        left.remove_prefix(kKey.size());
      } else if (left.starts_with(kValue)) {
        filled += value;
        left.remove_prefix(kValue.size());
      } else if (left.starts_with(kRandom)) {
        randoms.push_back(filled.size());
        filled.append(kKeyDigits, '0');
        left.remove_prefix(kRandom.size());
      } else {
        filled += left.front();
        left.remove_prefix(1);
      }
    }
    bytes_ += "$" + std::to_string(filled.size()) + "\r\n";
    for (const size_t key : keys) keys_.push_back(bytes_.size() + key);
    for (const size_t random : randoms) randoms_.push_back(bytes_.size() + random);
    bytes_ += filled + "\r\n";
  }
}

void Request::write(uint64_t record, std::string& out, uint64_t random) const {
  const size_t begin = out.size();
  out += bytes_;
  for (const size_t key : keys_) write_number(record, &out[begin + key]);
  for (const size_t digits : randoms_) write_number(random, &out[begin + digits]);
}

Result<std::vector<std::string>> words_of(std::string_view line) {
  std::string input = std::string(line) + "\n";
  resp::Parser parser;
  if (parser.next(input) != resp::Parser::Progress::kRequest || parser.words().empty()) {
    return Status::invalid("'" + std::string(line) +
                           "' is not a command; write one as in redis-cli: 'INCRBY {key} 5'");
  }
  std::vector<std::string> words;
  for (const resp::Span& word : parser.words())
    words.push_back(input.substr(word.offset, word.size));
  return words;
}

}  // namespace ram::cli

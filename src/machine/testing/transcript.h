// For golden tests: a machine that writes down its log, its replies and its digests as text, and
// the means to compare such text with a committed file.
#pragma once

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/table_name.h"
#include "machine/testing/testing.h"
#include "value/keys/generic.h"

namespace ram::machine::testing {

using Strings = std::vector<std::string>;

// Hexadecimal digits, in which a run of 16 or more equal bytes is a word of its own: `78*1100`.
inline std::string to_short_hex(std::string_view bytes) {
  std::string text;
  while (!bytes.empty()) {
    const size_t run = std::min(bytes.find_first_not_of(bytes.front()), bytes.size());
    text += run < 16 ? to_hex(bytes.substr(0, run))
                     : " " + to_hex(bytes.substr(0, 1)) + "*" + std::to_string(run) + " ";
    bytes.remove_prefix(run);
  }
  if (text.ends_with(' ')) text.pop_back();
  return text;
}

inline std::string from_short_hex(const std::string& text) {
  std::string bytes;
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    const bool is_run = word.size() > 3 && word[2] == '*';
    bytes += is_run ? std::string(std::stoul(word.substr(3)), from_hex(word.substr(0, 2))[0])
                    : from_hex(word);
  }
  return bytes;
}

// The lines of a golden file, without its comments.
inline std::vector<std::string> golden_lines(const std::string& path) {
  std::ifstream file(path);
  std::vector<std::string> lines;
  for (std::string line; std::getline(file, line);) {
    if (!line.starts_with('#')) lines.push_back(line);
  }
  return lines;
}

// Returns the path of the file, which is in the temporary directory.
inline std::string save_lines(const std::string& name, const std::vector<std::string>& lines) {
  std::string path = ::testing::TempDir() + name;
  std::ofstream file(path);
  for (const std::string& line : lines) file << line << '\n';
  return path;
}

inline void expect_golden(const std::string& path, const std::vector<std::string>& lines) {
  const std::string name = path.substr(path.rfind('/') + 1);
  const std::vector<std::string> golden = golden_lines(path);
  const auto [expected, actual] = std::ranges::mismatch(golden, lines);
  if (expected == golden.end() && actual == lines.end()) return;
  const auto title = std::find_if(std::make_reverse_iterator(actual), lines.rend(),
                                  [](const std::string& line) { return !line.starts_with(' '); });
  ADD_FAILURE() << "Released nodes behave as src/machine/golden/" << name
                << " says, so change the code and not that file.\nAfter: "
                << (title == lines.rend() ? "" : *title)
                << "\nexpected: " << (expected == golden.end() ? "the end" : *expected)
                << "\n  actual: " << (actual == lines.end() ? "the end" : *actual)
                << "\nAll actual lines are in " << save_lines(name, lines);
}

// Applies records of the machine's level. Its clocks advance by 1 ms with every fourth record.
class Transcript {
 public:
  static constexpr NodeId kOrigin{7};

  explicit Transcript(Machine& machine) : machine_(machine) {}

  int64_t elapsed() const { return static_cast<int64_t>(machine_.elapsed()); }
  int64_t wall() const { return elapsed() + kWallAtStart; }

  // Applies a record without transactions.
  void apply(const std::string& title, std::string record) {
    lines.push_back(title);
    write_record(std::move(record));
    write_digest();
  }

  // Applies one record. It acknowledges all earlier replies.
  void run(const std::string& title, const std::vector<Transaction>& transactions) {
    lines.push_back(title);
    if (measures_work) lines.push_back("  work " + std::to_string(work_of(transactions.front())));
    const Sequence last = last_of(kOrigin);
    write_record(record_after(kOrigin, last, transactions));
    for (Sequence sequence = last.next(); sequence <= last_of(kOrigin); ++sequence) {
      const value::Reply& reply = *machine_.sessions().find(kOrigin)->reply(sequence);
      lines.push_back("  reply " + text_of(reply.outcome) + ", revision " +
                      std::to_string(reply.revision.value) + ", " + std::to_string(reply.answers) +
                      " answers" + (reply.answer_bytes.empty() ? "" : " ") +
                      to_short_hex(reply.encoded()));
    }
    write_digest();
  }

  // The work of a transaction decides whether it is too large, so all nodes must count alike. From
  // here on, run() measures it for the first transaction of each record.
  void begin_measuring() {
    Transaction padding;
    padding.in(padding_table()).put("half", std::string(kHalfPadding, '\0'));
    for (size_t bit = kWorkMax / 2; bit > 0; bit /= 2) {
      padding.put(std::to_string(bit), std::string(bit, '\0'));
    }
    run("padding for the measurement of work", {padding});
    measures_work = true;
  }
  void end_measuring() {
    measures_work = false;
    run("no more padding", {Transaction().in(padding_table()).clear()});
  }

  // Moves the lines so far to `rounds`, as one hash for each kind of line.
  void end_round(const std::string& title) {
    rounds.push_back(title);
    for (const std::string topic : {"  record", "  reply", "  work", "  digest"}) {
      uint64_t hash = 0;
      for (const std::string& line : lines) {
        if (line.starts_with(topic)) hash = digest_of(line, hash);
      }
      rounds.push_back(topic + " hash " + std::to_string(hash));
    }
    lines.clear();
  }

  bool measures_work = false;
  Strings lines;
  Strings rounds;

 private:
  static constexpr int64_t kWallAtStart = 1'700'000'000'000;
  static constexpr NodeId kProber{9};
  // Work is reported as at least 1, and at most this much.
  static constexpr size_t kWorkMax = size_t{1} << 16;
  static constexpr size_t kHalfPadding = (kTransactionBytesMax - kWorkMax) / 2;

  static std::string padding_table() {
    const auto name = system_table_name("padding");
    return {name.begin(), name.end()};
  }

  Sequence last_of(NodeId origin) const {
    const Session* const session = machine_.sessions().find(origin);
    return session == nullptr ? Sequence() : session->last();
  }

  std::string record_after(NodeId origin, Sequence last,
                           const std::vector<Transaction>& transactions) const {
    RecordWriter writer(origin, last.next(), last, machine_.level());
    for (const Transaction& transaction : transactions) writer.add(transaction.bytes());
    return std::string(writer.finish().view());
  }

  void stamp_and_apply(std::string& record) {
    stamp_record(record, WallMs(kWallAtStart + next_elapsed_), ElapsedMs(next_elapsed_));
    RAM_CHECK(machine_.apply(machine_.applied().next(), record, nullptr, NodeId()));
  }

  void write_record(std::string record) {
    stamp_and_apply(record);
    machine_.check_invariants();
    lines.push_back("  record " + to_short_hex(record));
    if (++records_ % 4 == 0) ++next_elapsed_;
  }

  void write_digest() { lines.push_back("  digest " + std::to_string(machine_.digest())); }

  // Searches for the most padding that fits after the operations. Nothing of it is applied.
  size_t work_of(const Transaction& transaction) {
    Transaction operations;
    operations.step(value::Step::kAlone);
    const std::string bytes = transaction.bytes();
    value::TransactionReader reader(bytes);
    for (value::Operation operation; reader.next(operation);) operations.operation(operation);
    operations.in(padding_table()).step(value::Step::kAll);
    pad(operations, "half");
    pad(operations, "half");
    size_t room = 0;
    for (size_t bit = kWorkMax / 2; bit > 0; bit /= 2) {
      Transaction more = operations;
      pad(more, std::to_string(bit));
      if (!fits(more)) continue;
      operations = more;
      room += bit;
    }
    std::string close = encode_close_session(kProber);
    stamp_and_apply(close);
    return kWorkMax - room;
  }

  // Moving a value onto itself counts its size as work, and copies nothing.
  static void pad(Transaction& transaction, std::string_view key) {
    transaction.with(value::kLift, key).with(value::kPlace, key);
  }

  bool fits(Transaction probe) {
    probe.with(value::OperationKind::kIfPresent, "absent");
    std::string record = record_after(kProber, last_of(kProber), {probe});
    stamp_and_apply(record);
    return machine_.sessions().find(kProber)->reply(last_of(kProber))->outcome !=
           value::Outcome::kTooLarge;
  }

  Machine& machine_;
  int records_ = 0;
  int64_t next_elapsed_ = elapsed() + 100;
};

}  // namespace ram::machine::testing

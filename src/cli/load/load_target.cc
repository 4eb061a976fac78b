#include "cli/load/load_target.h"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <iterator>
#include <optional>
#include <thread>
#include <utility>

#include "access/password.h"
#include "base/ascii.h"
#include "base/limits.h"
#include "base/text.h"
#include "cli/common/interrupt.h"
#include "cli/load/load_survey.h"
#include "resp/protocol/dump_format.h"
#include "resp/protocol/numbers.h"
#include "resp/registry/command_table.h"

namespace ram::cli {
namespace {

using std::chrono::steady_clock;
using Kind = RespValue::Kind;

constexpr size_t kWritesAtOnce = 1'000;
constexpr size_t kBytesAtOnce = size_t{1} << 20;
// Each element of a collection is work for every node, during which other clients wait.
constexpr size_t kWordsAtOnce = 8'000;
// A larger group is split. One more value still fits into the transaction.
constexpr size_t kGroupBytesMax = kTransactionBytesMax - kValueBytesMax - kBytesAtOnce;
constexpr size_t kGroupWritesMax = 50'000;
constexpr size_t kExamplesMax = 20;
constexpr std::chrono::milliseconds kPause{100};
constexpr std::chrono::seconds kMoment{1};
// The timeout for a server that has closed every connection without a reply, and so may not be a
// ram node.
constexpr std::chrono::milliseconds kPatienceWithStrangers{3'000};

// Whether the command is sent outside a transaction, and so may run twice. That holds for users,
// functions, and a command that fills a transaction by itself.
bool goes_alone(const resp::Command& command, size_t bytes) {
  return !command.is_data_command() || bytes > kTransactionBytesMax - 2 * kBytesAtOnce;
}

LoadTarget::LazyPosition fixed_position(std::string position) {
  return [position = std::move(position)] { return position; };
}

// The inverse of resp::append_command().
std::vector<std::string_view> words_of_request(std::string_view bytes) {
  std::vector<std::string_view> words;
  bytes.remove_prefix(bytes.find('\n') + 1);
  while (!bytes.empty()) {
    const size_t end = bytes.find('\r');
    words.push_back(bytes.substr(end + 2, resp::parse_u64(bytes.substr(1, end - 1)).value_or(0)));
    bytes.remove_prefix(end + 2 + words.back().size() + 2);
  }
  return words;
}

}  // namespace

std::string position_key(SlotRange range, const std::string& source) {
  if (range == kAllSlots) return source;
  uint32_t tag = 0;
  while (slot_of(std::to_string(tag)) != range.first) ++tag;
  return "{" + std::to_string(tag) + "}" + source;
}

// ---- requests ----

Status LoadTarget::insist(FunctionRef<Verdict()> attempt) {
  const auto begun = steady_clock::now();
  bool told = false;
  for (;;) {
    const Verdict verdict = attempt();
    if (verdict == Verdict::kDone) return {};
    const auto waited = steady_clock::now() - begun;
    const auto patience = answered_ ? patience_ : std::min(patience_, kPatienceWithStrangers);
    if (verdict == Verdict::kOver || interrupt_signal() != 0 || waited >= patience) return why_;
    if (imports_ || shard_) node_.reset();  // it may be cut off from the others
    if (waited >= kMoment && !std::exchange(told, true)) tell_(why_.message());
    std::this_thread::sleep_for(kPause);  // tidy: sleep: back-off while the node is unavailable
  }
}

LoadTarget::Verdict LoadTarget::send(const std::string& requests, size_t count, Replies& replies) {
  if (node_ == nullptr) {
    Result<RespClient> node = connect_();
    if (!node.ok()) {
      why_ = node.status();
      return why_.code() == Code::kInvalid ? Verdict::kOver : lose_node(node.status());
    }
    node_ = std::make_unique<RespClient>(std::move(*node));
  }
  Result<Replies> answered = node_->call_all(requests, count);
  if (answered.ok()) {
    answered_ = true;
    replies = std::move(*answered);
    return Verdict::kDone;
  }
  return lose_node(answered.status());
}

LoadTarget::Verdict LoadTarget::lose_node(const Status& why) {
  node_.reset();
  why_ = why;
  if (answered_) {  // the address was right, so the client's advice does not fit
    why_ =
        Status(why.code(), without_advice(why.message()) +
                               (imports_ || shard_
                                    ? ""
                                    : "; if that node is gone, resume the load at another member"));
  }
  return Verdict::kAgain;
}

LoadTarget::Verdict LoadTarget::judge(const RespValue& reply) {
  if (reply.kind != Kind::kError) return Verdict::kDone;
  why_ = with_reason(reply.reason, Status::unavailable(reply.text));
  if (is_worth_retry(reply.reason, Task::kLoad)) return Verdict::kAgain;
  const bool is_over = is_access_error(reply.reason) || reply.reason == Reason::kMemoryFull ||
                       reply.reason == Reason::kCrossSlot;
  return is_over ? Verdict::kOver : Verdict::kDone;
}

Status LoadTarget::run(std::string_view table, resp::Words words, RespValue& reply) {
  std::string requests;
  resp::append_command(requests, {"SELECT", table});
  resp::append_command(requests, words);
  return insist([&] {
    Replies replies;
    if (const Verdict sent = send(requests, 2, replies); sent != Verdict::kDone) return sent;
    for (const RespValue& each : replies) {
      if (const Verdict verdict = judge(each); verdict != Verdict::kDone) return verdict;
    }
    reply = std::move(replies[1]);
    return Verdict::kDone;
  });
}

// ---- the steps of a load ----

Status LoadTarget::reconnect() {
  Result<RespClient> node = connect_();
  if (node.ok()) node_ = std::make_unique<RespClient>(std::move(*node));
  return node.status();
}

Status LoadTarget::read_mark(RespValue& found) {
  // An address that has never answered may be wrong, so the load does not wait for it.
  if (Status connected = reconnect(); !connected.ok()) return connected;
  const std::array<std::string_view, 2> get = {"GET", key_};
  return run(positions_, get, found);
}

Status LoadTarget::begin(const std::string& source, const std::string& from,
                         const std::string& first) {
  key_ = position_key(shard_.value_or(kAllSlots), source);
  RespValue found;
  if (Status asked = read_mark(found); !asked.ok()) return asked;
  if (from.empty() && found.kind == Kind::kText) {
    go_on_from(std::move(found.text));
    return {};
  }
  reached_ = fixed_position(from.empty() ? first : from);
  mark_ = new_mark();
  const std::array<std::string_view, 3> set = {"SET", key_, mark_};
  if (Status asked = run(kPositions, set, found); !asked.ok()) return asked;
  return found.kind == Kind::kError ? why_ : Status();
}

Result<uint64_t> LoadTarget::begin_restore(const std::string& source, SlotRange slots) {
  shard_ = slots;
  key_ = source;
  RespValue found;
  if (Status asked = read_mark(found); !asked.ok()) return asked;
  if (found.kind == Kind::kError) return why_;
  go_on_from(std::move(found.text));
  if (mark_.substr(0, mark_.find('\n')).ends_with("/" + std::to_string(slots.end))) {
    return resp::parse_u64(position()).value_or(1);
  }
  start_over();  // an earlier run has loaded other slots
  return 1;
}

Status LoadTarget::write(std::string_view table, resp::Words words, std::string position,
                         std::string origin) {
  return add_write(table, words, fixed_position(std::move(position)), std::move(origin));
}

Status LoadTarget::add_write(std::string_view table, resp::Words words, LazyPosition position,
                             std::string origin) {
  const resp::Command& command = *resp::find_command(words);
  Write write{.table = std::string(table),
              .name = is_user(words) ? "user " + printable(words[2]) : to_upper(command.name),
              .bytes = {},
              .origin = std::move(origin),
              .words = words.size()};
  resp::append_command(write.bytes, words);
  if (goes_alone(command, imports_ ? 0 : write.bytes.size())) {
    if (Status done = flush(); !done.ok()) return done;
    RespValue reply;
    if (Status done = run(table, words, reply); !done.ok()) return done;
    // An earlier try may have deleted it.
    if (!imports_ || reply.reason != Reason::kNoSuchLibrary) count(write, reply);
    reached_ = std::move(position);
    return imports_ ? flush() : Status();
  }
  reached_ = std::move(position);
  return enqueue(std::move(write));
}

Status LoadTarget::amend(std::string_view table, resp::Words words) {
  Write write{.table = std::string(table),
              .name = to_upper(words[0]),
              .bytes = {},
              .origin = {},
              .is_counted = false};
  resp::append_command(write.bytes, words);
  return enqueue(std::move(write));
}

Status LoadTarget::enqueue(Write write) {
  waiting_bytes_ += write.bytes.size();
  waiting_words_ += write.words;
  write.position = reached_;
  waiting_.push_back(std::move(write));
  const bool must_split = waiting_bytes_ >= kGroupBytesMax || waiting_.size() >= kGroupWritesMax;
  return (imports_ ? must_split : is_full()) ? flush() : Status();
}

bool LoadTarget::is_full() const {
  return waiting_.size() >= kWritesAtOnce || waiting_bytes_ >= kBytesAtOnce ||
         waiting_words_ >= kWordsAtOnce;
}

void LoadTarget::leave_out(const std::string& what, uint64_t count, std::string position,
                           std::string_view origin) {
  count_not_taken(what, count, origin);
  reached_ = fixed_position(std::move(position));
}

Status LoadTarget::flush() {
  // Refusals are known only after a batch, so a further transaction without writes stores them.
  for (bool is_due = !waiting_.empty() || (imports_ && reached_() != position()); is_due;) {
    Counts counted_before = not_taken_;
    DamagedKeys damaged_before = damaged_;
    Status done = imports_ ? follow_damage() : Status();
    const Counts said = not_taken_;
    const std::string next_mark = new_mark();
    if (done.ok()) done = insist([&] { return commit(next_mark); });
    if (!done.ok()) {
      if (imports_) not_taken_ = std::move(counted_before);
      damaged_ = std::move(damaged_before);
      return std::exchange(is_refused_, false) && !waiting_.empty() ? flush_in_halves() : done;
    }
    mark_ = next_mark;
    reached_ = fixed_position(position());
    waiting_.clear();
    waiting_bytes_ = 0;
    waiting_words_ = 0;
    is_due = not_taken_ != said;
  }
  return {};
}

Status LoadTarget::follow_damage() {
  for (Write& write : waiting_) {
    write.instead.reset();
    if (damaged_.empty() && not_taken_.empty() && !write.refusal) continue;
    write.instead = damaged_.follow(write.table, words_of_request(write.bytes),
                                    write.refusal ? &*write.refusal : nullptr, not_taken_);
  }
  if (!damaged_.is_over_limit()) return {};
  return Status::invalid("more than " + std::to_string(DamagedKeys::kKeysMax) +
                         " keys cannot be loaded, which is the most that a migration can skip (" +
                         damaged_.describe().front() +
                         "); undo it, remove such keys from the source, and start again");
}

Status LoadTarget::flush_in_halves() {
  if (waiting_.size() == 1 && imports_) {
    Write& write = waiting_[0];
    if (write.refusal || !write.is_counted) return why_;
    write.refusal = Refusal{.why = write.name + ": " + why_.message()};
    return flush();
  }
  if (waiting_.size() == 1) {
    count_not_taken(waiting_[0].name + ": " + why_.message(), 1, waiting_[0].origin);
    waiting_.clear();
    waiting_bytes_ = waiting_words_ = 0;
    return {};
  }
  auto middle = waiting_.begin() + std::ssize(waiting_) / 2;
  // If there are several groups, split between two: at the first boundary from the middle on, or
  // else at the last one.
  for (auto next = waiting_.begin() + 1, half = middle; next != waiting_.end(); ++next) {
    if (!std::prev(next)->ends_group) continue;
    middle = next;
    if (next >= half) break;
  }
  std::vector<Write> later(std::make_move_iterator(middle),
                           std::make_move_iterator(waiting_.end()));
  waiting_.erase(middle, waiting_.end());
  LazyPosition reached = std::exchange(reached_, waiting_.back().position);
  if (Status done = flush(); !done.ok()) return done;
  reached_ = std::move(reached);
  waiting_ = std::move(later);
  return flush();
}

Status LoadTarget::end() {
  if (Status done = flush(); !done.ok()) return done;
  RespValue reply;
  const std::array<std::string_view, 2> forget = {"DEL", key_};
  return run(positions_, forget, reply);
}

Result<LoadTarget::Counts> LoadTarget::table_sizes() {
  RespValue reply;
  const std::array<std::string_view, 1> tables = {"RAM.TABLES"};
  if (Status asked = run(kPositions, tables, reply); !asked.ok()) return asked;
  if (reply.kind == Kind::kError) return why_;
  Counts sizes;
  for (const RespValue& table : reply.items) {
    const std::vector<RespValue>& fields = table.items;  // "name", that, "size", that
    if (fields.size() >= 4) sizes[fields[1].text] = static_cast<uint64_t>(fields[3].integer);
  }
  return sizes;
}

bool LoadTarget::may_change_deadline(std::string_view table, std::string_view key) {
  const auto allowed = [&](const std::vector<std::string_view>& words) {
    RespValue reply;
    return reason_of(run(table, words, reply)) != Reason::kNoPermission;
  };
  // GT: no deadline is earlier than this one.
  return allowed({"PEXPIRETIME", key}) && allowed({"PEXPIREAT", key, "1", "GT"});
}

Result<std::vector<int64_t>> LoadTarget::deadlines(std::string_view table,
                                                   const std::vector<std::string_view>& keys) {
  Reads reads;
  for (const std::string_view key : keys) reads.push_back({"PEXPIRETIME", key});
  const Result<Replies> replies = read_all(table, reads);
  if (!replies.ok()) return replies.status();
  std::vector<int64_t> times;
  for (const RespValue& reply : *replies) times.push_back(reply.integer);
  return times;
}

Result<LoadTarget::Replies> LoadTarget::read_all(std::string_view table, const Reads& reads) {
  std::string requests;
  resp::append_command(requests, {"SELECT", table});
  for (const auto& words : reads) resp::append_command(requests, words);
  Replies replies;
  const Status asked = insist([&] {
    const Verdict sent = send(requests, reads.size() + 1, replies);
    if (sent != Verdict::kDone) return sent;
    const auto error = std::ranges::find_if(replies, [](const RespValue& reply) {
      return reply.kind == Kind::kError && reply.reason != Reason::kWrongType;
    });
    if (error == replies.end()) return Verdict::kDone;
    return judge(*error) == Verdict::kAgain ? Verdict::kAgain : Verdict::kOver;
  });
  if (!asked.ok()) return asked;
  replies.erase(replies.begin());
  return replies;
}

// ---- live migration ----

Status LoadTarget::begin_import() {
  imports_ = true;
  positions_ = kImportPositions;
  if (Status connected = reconnect(); !connected.ok()) return connected;  // it may set the shard
  key_ = position_key(shard_.value_or(kAllSlots), std::string(kImportPositionKey));
  RespValue found;
  const std::array<std::string_view, 2> get = {"GET", key_};
  if (Status asked = run(positions_, get, found); !asked.ok()) return asked;
  if (found.kind == Kind::kError) return why_;
  go_on_from(std::move(found.text));
  return {};
}

Status LoadTarget::take_over() {
  // A compare-and-set could lose to a busy loader for ever, so this appends an empty line to the
  // mark. That changes the key but not its meaning.
  std::string requests;
  resp::append_command(requests, {"SELECT", positions_});
  resp::append_command(requests, {"MULTI"});
  resp::append_command(requests, {"RAM.IMPORT", "WRITE"});
  resp::append_command(requests, {"APPEND", key_, "\n"});
  resp::append_command(requests, {"GET", key_});
  resp::append_command(requests, {"EXEC"});
  return insist([&] {
    Replies replies;
    if (const Verdict sent = send(requests, 6, replies); sent != Verdict::kDone) return sent;
    why_ = Status::unavailable("the node did not answer with the position");
    for (const RespValue& each : replies) {
      if (const Verdict verdict = judge(each); verdict != Verdict::kDone) return verdict;
    }
    if (replies.back().items.empty()) return Verdict::kOver;
    go_on_from(replies.back().items.back().text);
    return Verdict::kDone;
  });
}

Status LoadTarget::import_write(std::string_view table, resp::Words words, LazyPosition position,
                                std::optional<Refusal> refusal) {
  if (!refusal) return add_write(table, words, std::move(position), "");
  Write write{.table = std::string(table),
              .name = {},
              .bytes = {},
              .origin = {},
              .words = words.size(),
              .refusal = std::move(refusal)};
  resp::append_command(write.bytes, words);
  reached_ = std::move(position);
  return enqueue(std::move(write));
}

void LoadTarget::import_loss(const std::string& what, LazyPosition position) {
  count_not_taken(what, 1, "");
  reached_ = std::move(position);
}

Status LoadTarget::end_group(LazyPosition position) {
  reached_ = std::move(position);
  if (!waiting_.empty()) waiting_.back().ends_group = true;
  return is_full() ? flush() : Status();
}

Status LoadTarget::transact(const std::vector<TableCommand>& commands,
                            const std::string& position) {
  std::vector<Write> later = std::exchange(waiting_, {});
  const bool stays = position == this->position();
  LazyPosition reached = std::exchange(reached_, fixed_position(position));
  for (const TableCommand& command : commands) {
    Write& write = waiting_.emplace_back();
    write.table = command.table;
    write.name = command.words[0];
    write.is_counted = false;
    resp::append_command(write.bytes, command.words);
  }
  const std::string next_mark = new_mark();
  Status done = insist([&] { return commit(next_mark); });
  is_refused_ = false;
  if (done.ok()) mark_ = next_mark;
  if (stays || !later.empty()) reached_ = std::move(reached);
  waiting_ = std::move(later);
  return done;
}

void LoadTarget::start_over() {
  waiting_.clear();
  waiting_bytes_ = waiting_words_ = 0;
  reached_ = fixed_position(position());
  not_taken_.clear();
  damaged_ = {};
}

LoadTarget::Counts LoadTarget::all_losses() const {
  Counts losses = not_taken_;
  damaged_.count_into(losses);
  return losses;
}

// ---- the mark ----

std::string LoadTarget::new_mark() const {
  std::string mark = reached_() + " " + access::random_digits(16);
  if (shard_) mark += "/" + std::to_string(shard_->end);
  for (const auto& [what, count] : not_taken_) mark += "\n" + std::to_string(count) + " " + what;
  return mark + damaged_.encode();
}

void LoadTarget::go_on_from(std::string mark) {
  mark_ = std::move(mark);
  reached_ = fixed_position(position());
  not_taken_.clear();
  damaged_ = {};
  std::string_view rest = mark_;
  for (size_t end = 0; (end = rest.find('\n')) != std::string_view::npos;) {
    rest.remove_prefix(end + 1);
    const std::string_view line = rest.substr(0, rest.find('\n'));
    damaged_.decode_line(line);
    const size_t blank = line.find(' ');
    const std::optional<uint64_t> count = resp::parse_u64(line.substr(0, blank));
    if (count && blank != std::string_view::npos) {
      not_taken_[std::string(line.substr(blank + 1))] += *count;
    }
  }
}

void LoadTarget::count_not_taken(std::string_view what, uint64_t count, std::string_view origin) {
  const std::string line = count_kind(not_taken_, what, count);
  if (!origin.empty() && examples_.size() < kExamplesMax) {
    examples_.push_back(std::string(origin) + ": " + line);
  }
}

// ---- a transaction ----

LoadTarget::Verdict LoadTarget::commit(const std::string& next_mark) {
  std::string requests;
  size_t sent = 0;
  const auto add = [&](std::initializer_list<std::string_view> words) {
    resp::append_command(requests, words);
    return sent++;
  };
  add({"SELECT", positions_});
  add({"WATCH", key_});
  const size_t get = add({"GET", key_});
  Replies replies;
  if (const Verdict verdict = send(requests, sent, replies); verdict != Verdict::kDone) {
    return verdict;
  }
  for (const RespValue& each : replies) {
    if (const Verdict verdict = judge(each); verdict != Verdict::kDone) return verdict;
    if (each.kind == Kind::kError) return Verdict::kOver;
  }
  const std::string& there = replies[get].text;
  if (there == next_mark) {  // an attempt without an answer was applied
    count_all_as_taken();
    return Verdict::kDone;
  }
  if (there != mark_) {
    is_replaced_ = true;
    why_ = Status::unavailable(
        "the cluster no longer has this load's position; it was flushed, or another process is "
        "loading the same source");
    return Verdict::kOver;
  }

  requests.clear();
  sent = 0;
  add({"MULTI"});
  if (imports_) add({"RAM.IMPORT", "WRITE"});
  std::string_view table = positions_;
  std::vector<size_t> positions;  // of the writes, among the replies
  const auto select = [&](std::string_view next) {
    if (std::exchange(table, next) != next) add({"SELECT", next});
  };
  for (const Write& write : waiting_) {
    if (!write.instead) {
      select(write.table);
      requests += write.bytes;
      positions.push_back(sent++);
      continue;
    }
    for (const DamagedKeys::Write& other : *write.instead) {
      select(other.table);
      resp::append_command(requests, other.words);
      ++sent;
    }
  }
  add({"SELECT", positions_});
  add({"SET", key_, next_mark});
  const size_t exec = add({"EXEC"});
  if (const Verdict verdict = send(requests, sent, replies); verdict != Verdict::kDone) {
    return verdict;
  }
  const std::vector<RespValue>& answers = replies[exec].items;
  if (answers.size() + 2 != sent) return read_refusal(replies, positions);
  if (imports_) {  // any error would have failed the transaction
    count_all_as_taken();
    return Verdict::kDone;
  }
  // All but MULTI and EXEC have an answer.
  for (size_t i = 0; i < waiting_.size(); ++i) count(waiting_[i], answers[positions[i] - 1]);
  return Verdict::kDone;
}

// The batch was not applied, or has an unknown outcome. A refused command is left out next time.
LoadTarget::Verdict LoadTarget::read_refusal(const Replies& replies,
                                             const std::vector<size_t>& positions) {
  const RespValue& exec = replies.back();
  if (exec.kind != Kind::kError) {  // its position has changed: the next attempt sees how
    why_ = Status::unavailable("another process is loading the same source");
    return Verdict::kAgain;
  }
  if (exec.reason != Reason::kExecAborted) {
    const Verdict verdict = judge(exec);
    // After an upgrade, the load can resume with the same writes.
    const bool needs_upgrade = exec.reason == Reason::kNeedsUpgrade;
    // The node overestimates each write, so smaller batches may fit, and the dump of a full cluster
    // must. A live migration stops instead, because it would split a transaction of the source.
    const bool may_fit_in_parts =
        exec.reason == Reason::kMemoryFull && !imports_ && waiting_.size() > 1;
    is_refused_ = (verdict == Verdict::kDone && !needs_upgrade) || may_fit_in_parts;
    return verdict == Verdict::kDone ? Verdict::kOver : verdict;
  }
  for (const RespValue& each : replies) {
    if (&each == &exec) break;
    if (const Verdict verdict = judge(each); verdict != Verdict::kDone) return verdict;
  }
  if (imports_) {  // the refused write changes what is sent for later ones
    is_refused_ = true;
    return Verdict::kOver;
  }
  std::vector<Write> left;
  for (size_t i = 0; i < waiting_.size(); ++i) {
    if (replies[positions[i]].kind == Kind::kError) {
      count(waiting_[i], replies[positions[i]]);
    } else {
      left.push_back(std::move(waiting_[i]));
    }
  }
  const bool some = left.size() < waiting_.size();
  waiting_ = std::move(left);
  return some ? Verdict::kAgain : Verdict::kOver;
}

void LoadTarget::count_all_as_taken() {
  taken_ += static_cast<uint64_t>(std::ranges::count_if(
      waiting_, [](const Write& write) { return write.is_counted && !write.refusal; }));
}

void LoadTarget::count(const Write& write, const RespValue& reply) {
  if (reply.kind == Kind::kError) {
    count_not_taken(write.name + ": " + reply.text, 1, write.origin);
  } else if (write.is_counted) {
    ++taken_;
  }
}

}  // namespace ram::cli

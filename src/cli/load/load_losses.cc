#include "cli/load/load_losses.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "cli/common/interrupt.h"
#include "resp/protocol/numbers.h"

namespace ram::cli {
namespace {
namespace load_losses {

constexpr size_t kKeysAtOnce = 1'000;

std::string_view info_field(std::string_view info, const std::string& name) {
  const size_t at = info.find("\n" + name + ":");
  if (at == std::string_view::npos) return {};
  info.remove_prefix(at + name.size() + 2);
  return info.substr(0, info.find('\r'));
}

// Writes nothing, and counts the keys that the cluster lacks.
class KeyLookup final : public LoadSink {
 public:
  explicit KeyLookup(LoadSink& cluster) : cluster_(cluster) {}

  Status write(std::string_view table, resp::Words words, std::string /*position*/,
               std::string /*origin*/) override {
    if (!begins_key(words)) return {};
    if (table != table_ || keys_.size() >= kKeysAtOnce) {
      if (Status asked = flush(); !asked.ok()) return asked;
      table_ = table;
    }
    keys_.emplace_back(words[1]);
    return {};
  }
  Status flush() override {
    if (keys_.empty()) return {};
    Reads reads;
    for (const std::string& key : keys_) reads.push_back({"EXISTS", key});
    const Result<std::vector<RespValue>> found = cluster_.read_all(table_, reads);
    if (!found.ok()) return found.status();
    absent_ += static_cast<uint64_t>(std::ranges::count(*found, 0, &RespValue::integer));
    keys_.clear();
    return {};
  }
  void leave_out(const std::string&, uint64_t, std::string, std::string_view) override {}
  Status amend(std::string_view, resp::Words) override { return {}; }
  bool may_change_deadline(std::string_view, std::string_view) override { return true; }
  Result<std::vector<int64_t>> deadlines(std::string_view table,
                                         const std::vector<std::string_view>& keys) override {
    return cluster_.deadlines(table, keys);
  }
  Result<std::vector<RespValue>> read_all(std::string_view table, const Reads& reads) override {
    return cluster_.read_all(table, reads);
  }

  uint64_t absent() const { return absent_; }

 private:
  LoadSink& cluster_;
  std::string table_;
  std::vector<std::string> keys_;
  uint64_t absent_ = 0;
};

// The keys of `source` that have not expired, and that the cluster lacks. Empty: that is unknown.
std::optional<uint64_t> count_absent(const LoadSource& source, const Feed::Options& fed,
                                     LoadSink& cluster) {
  if (fed.survey == nullptr || !fed.survey->has_each_key_once()) return std::nullopt;
  KeyLookup lookup(cluster);
  Feed feed(lookup, {.survey = fed.survey, .first = fed.first, .slots = fed.slots});
  CommandPlace position;
  const Result<SourceInfo> read = source.read([&](const SourceCommand& next) {
    if (interrupt_signal() != 0) return Status::unavailable("stopped");
    const FileCommand command = position.step(next);
    return feed.take(command, position.in_dump());
  });
  if (!read.ok() || !lookup.flush().ok()) return std::nullopt;
  return lookup.absent() - std::min(lookup.absent(), feed.expired_keys());
}

}  // namespace load_losses
}  // namespace

std::string KeyLosses::text() const {
  std::string clauses;
  const auto add = [&clauses](uint64_t count, std::string_view what) {
    if (count > 0) clauses.append("; ").append(std::to_string(count)).append(what);
  };
  add(evicted, " of its keys were evicted for lack of memory");
  add(other_evictions, evicted > 0 ? " other keys were evicted too"
                                   : " keys were evicted meanwhile, for lack of memory");
  add(missing, " of its keys are missing, as they were evicted, deleted or refused");
  add(expired, " of its keys had expired");
  return clauses;
}

void await_eviction(FunctionRef<int64_t()> excess) {
  using namespace std::chrono_literals;
  constexpr auto kPatience = 500ms;  // a cluster that refuses writes can stay above its limit
  auto until = std::chrono::steady_clock::now() + kPatience;
  for (int64_t least = excess(); least > 0 && std::chrono::steady_clock::now() < until;) {
    std::this_thread::sleep_for(20ms);  // tidy: sleep: no event announces the end
    if (const int64_t now = excess(); now < least) {
      least = now;
      until = std::chrono::steady_clock::now() + kPatience;
    }
  }
}

std::optional<EvictionWatch::Counter> EvictionWatch::read_counter() const {
  const std::array<std::string_view, 3> ask = {"INFO", "server", "stats"};
  RespValue info;
  if (!target_.run(kPositions, ask, info).ok()) return std::nullopt;
  const auto evicted = resp::parse_u64(load_losses::info_field(info.text, "evicted_keys"));
  if (!evicted) return std::nullopt;
  return Counter{std::string(load_losses::info_field(info.text, "run_id")), *evicted};
}

std::optional<uint64_t> EvictionWatch::evictions() const {
  await_eviction([this]() -> int64_t {
    const std::array<std::string_view, 1> ask = {"RAM.STATUS"};
    RespValue status;
    if (!target_.run(kPositions, ask, status).ok()) return 0;
    const int64_t limit = status.field("memory_bytes_max").integer;
    return limit > 0 ? status.field("memory_bytes").integer - limit : 0;
  });
  if (!before_) return std::nullopt;
  const std::optional<Counter> after = read_counter();
  if (!after || after->node != before_->node || after->evicted < before_->evicted) {
    return std::nullopt;
  }
  return after->evicted - before_->evicted;
}

KeyLosses EvictionWatch::losses() const {
  return {.other_evictions = evictions().value_or(0)};
}

KeyLosses EvictionWatch::losses(const LoadSource& source, const Feed::Options& fed) const {
  const std::optional<uint64_t> counted = evictions();
  const bool has_resumed = fed.from > fed.first;  // the counter has missed the earlier run
  if (counted == uint64_t{0} && !has_resumed) return {};
  const uint64_t all = counted.value_or(0);
  const uint64_t own = load_losses::count_absent(source, fed, target_).value_or(0);
  if (all == 0) return {.missing = own};
  return {.evicted = own, .other_evictions = all - std::min(all, own)};
}

}  // namespace ram::cli

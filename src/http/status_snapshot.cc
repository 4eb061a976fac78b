#include "http/status_snapshot.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <tuple>
#include <utility>

#include "resp/registry/command_table.h"
#include "resp/session/front.h"

namespace ram::http {
namespace {

constexpr Duration kFresh = std::chrono::milliseconds(250);
constexpr Duration kPatience = std::chrono::seconds(2);
// Counting keys blocks the node's thread for each table, so the interval grows with their number.
constexpr Duration kPauseForEachTable = std::chrono::milliseconds(1);
constexpr size_t kLargestTables = 20;
// The slowest of the latest entries of the slow log.
constexpr size_t kSlowCommandsRead = 128;
constexpr size_t kSlowCommandsShown = 10;

Status no_answer() {
  return Status::unavailable("this node has not answered within two seconds");
}

}  // namespace

StatusCollector::~StatusCollector() {
  std::unique_lock lock(mutex_);
  ended_.wait(lock, [this] { return !asking_; });
}

Result<std::shared_ptr<const StatusSnapshot>> StatusCollector::collect() {
  std::unique_lock lock(mutex_);
  const uint64_t round = rounds_;
  const Instant now = clock_.now();
  if (!asking_) {
    if (last_ != nullptr && now - last_->at < kFresh) return last_;
    asking_ = true;
    asked_at_ = now;
    lock.unlock();
    ask_node();
    lock.lock();
  }
  const Duration left = asked_at_ + kPatience - now;
  if (!ended_.wait_for(lock, left, [&] { return rounds_ != round; })) return no_answer();
  if (!status_.ok()) return status_;
  return last_;
}

void StatusCollector::ask_node() {
  next_ = std::make_shared<StatusSnapshot>();
  node_.status([this](Result<NodeStatus> status) {
    if (!status.ok()) return end(status.status());
    next_->node = std::move(*status);
    ask_members();
  });
}

void StatusCollector::ask_members() {
  node_.members([this](Result<std::vector<Member>> members) {
    if (!members.ok()) return end(members.status());
    next_->members = std::move(*members);
    clock_.now() < tables_due_ ? ask_front() : ask_tables();
  });
}

void StatusCollector::ask_tables() {
  node_.tables([this](const Result<std::vector<TableInfo>>& tables) {
    if (!tables.ok()) return end(tables.status());
    tables_ = keys_ = 0;
    for (const TableInfo& table : *tables) {
      tables_ += table.size > 0 ? 1 : 0;
      keys_ += table.size;
    }
    largest_tables_.resize(std::min<size_t>(tables_, kLargestTables));
    std::partial_sort_copy(tables->begin(), tables->end(), largest_tables_.begin(),
                           largest_tables_.end(), [](const TableInfo& a, const TableInfo& b) {
                             if ((a.size == 0) != (b.size == 0)) return b.size == 0;
                             return std::tie(b.bytes, a.name) < std::tie(a.bytes, b.name);
                           });
    tables_due_ = clock_.now() + kPauseForEachTable * static_cast<int64_t>(tables->size());
    ask_front();
  });
}

void StatusCollector::ask_front() {
  next_->tables = tables_;
  next_->keys = keys_;
  next_->largest_tables = largest_tables_;
  front_.inspect([this](const resp::Front& front, const resp::FrontReport& clients) {
    next_->node = front.server().as_served(std::move(next_->node));
    next_->shard = front.server().shard_view();
    next_->import_status = resp::ImportStatus::of(front.node());
    for (const resp::Metric& metric : resp::all_metrics()) {
      next_->metrics.push_back({&metric, metric.get({front, clients, next_->node})});
    }
    for (const resp::Command& command : resp::command_table()) {
      const resp::CommandCounts& counts = clients.commands.value().of(command);
      if (counts.called()) next_->commands.push_back({&command, counts});
    }
    next_->rates = front.server().rate_history().samples();
    std::vector<resp::SlowLog::Entry>& slowest = next_->slowest;
    slowest = front.server().slow_log().latest(kSlowCommandsRead);
    std::ranges::stable_sort(slowest, std::greater(), &resp::SlowLog::Entry::microseconds);
    slowest.resize(std::min(slowest.size(), kSlowCommandsShown));
    end({});
  });
}

void StatusCollector::end(const Status& status) {
  next_->at = clock_.now();
  next_->wall = clock_.wall();
  const std::lock_guard lock(mutex_);
  status_ = status;
  if (status.ok()) last_ = std::move(next_);
  ++rounds_;
  asking_ = false;
  ended_.notify_all();  // under the lock, because the waiter may be the destructor
}

}  // namespace ram::http

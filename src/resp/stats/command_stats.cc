#include "resp/stats/command_stats.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <cmath>
#include <cstdio>
#include <numeric>

#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {

// The width of the first four buckets: together they are a microsecond.
constexpr Duration kUnit{250};

double microseconds(Duration time) {
  return std::chrono::duration<double, std::micro>(time).count();
}

}  // namespace

// ---- latencies ----

// The first eight buckets are one unit wide. After that, the width doubles every four buckets.
size_t Latencies::bucket_of(Duration each) {
  const int64_t nanoseconds = std::max<int64_t>(each.count(), 1);
  const auto units = static_cast<uint64_t>((nanoseconds - 1) / kUnit.count());
  if (units < 4) return units;
  const auto power = static_cast<size_t>(std::bit_width(units)) - 3;
  return std::min(4 * power + (units >> power), kBuckets - 1);
}

Duration Latencies::limit_of(size_t bucket) {
  if (bucket < 4) return kUnit * static_cast<int64_t>(bucket + 1);
  return kUnit * static_cast<int64_t>((4 + bucket % 4 + 1) << (bucket / 4 - 1));
}

void Latencies::add(Duration each, uint64_t count) {
  counts_[bucket_of(each)] += count;
  total_ += each * static_cast<int64_t>(count);
}

uint64_t Latencies::count() const {
  return std::accumulate(counts_.begin(), counts_.end(), uint64_t{0});
}

uint64_t Latencies::within(size_t power) const {
  const auto end = counts_.begin() + static_cast<std::ptrdiff_t>(4 * (power + 1));
  return std::accumulate(counts_.begin(), end, uint64_t{0});
}

Duration Latencies::quantile(double share) const {
  const auto all = static_cast<double>(count());
  if (all == 0) return {};
  const auto rank = static_cast<uint64_t>(std::max(std::ceil(share * all), 1.0));
  uint64_t seen = 0;
  size_t bucket = 0;
  while ((seen += counts_[bucket]) < rank) ++bucket;
  return limit_of(bucket);
}

Latencies& Latencies::operator+=(const Latencies& more) {
  for (size_t i = 0; i < kBuckets; ++i) counts_[i] += more.counts_[i];
  total_ += more.total_;
  return *this;
}

Latencies Latencies::since(const Latencies& before) const {
  Latencies rest = *this;
  for (size_t i = 0; i < kBuckets; ++i) rest.counts_[i] -= before.counts_[i];
  rest.total_ -= before.total_;
  return rest;
}

// ---- commands ----

CommandStats::CommandStats(const Clock& clock) : clock_(clock), counts_(command_table().size()) {
  notes_.reserve(kNotesMax);
}

CommandCounts& CommandStats::at(const Command& command) {
  return counts_[static_cast<size_t>(&command - command_table().data())];
}

const CommandCounts& CommandStats::of(const Command& command) const {
  return counts_[static_cast<size_t>(&command - command_table().data())];
}

CommandCounts& CommandCounts::operator+=(const CommandCounts& more) {
  failed += more.failed;
  rejected += more.rejected;
  redirected += more.redirected;
  latencies += more.latencies;
  return *this;
}

CommandCounts CommandStats::sum() const {
  CommandCounts all;
  for (const CommandCounts& counts : counts_) all += counts;
  return all;
}

CommandStats& CommandStats::operator+=(const CommandStats& more) {
  for (size_t i = 0; i < counts_.size(); ++i) counts_[i] += more.counts_[i];
  return *this;
}

void CommandStats::settle() {
  if (notes_.empty()) return;
  const Instant now = clock_.now();
  for (const Note& note : notes_) {
    CommandCounts& counts = at(*note.command);
    counts.latencies.add(now - note.asked, note.calls);
    counts.failed += note.failed;
  }
  notes_.clear();
}

void CommandStats::reset() {
  std::ranges::fill(counts_, CommandCounts());
  notes_.clear();
}

// ---- INFO ----

std::string commandstats_text(const CommandStats& stats) {
  std::string text;
  for (const Command& command : command_table()) {
    const CommandCounts& counts = stats.of(command);
    if (!counts.called()) continue;
    const uint64_t calls = counts.latencies.count();
    const double sum = microseconds(counts.latencies.total());
    char numbers[160];
    std::snprintf(
        numbers, sizeof numbers,
        ":calls=%llu,usec=%.0f,usec_per_call=%.2f,rejected_calls=%llu,failed_calls=%llu\r\n",
        static_cast<unsigned long long>(calls), sum,
        calls == 0 ? 0 : sum / static_cast<double>(calls),
        static_cast<unsigned long long>(counts.rejected),
        static_cast<unsigned long long>(counts.failed));
    text.append("cmdstat_").append(command.name).append(numbers);
  }
  return text;
}

std::string latencystats_text(const CommandStats& stats) {
  std::string text;
  for (const Command& command : command_table()) {
    const Latencies& latencies = stats.of(command).latencies;
    if (latencies.count() == 0) continue;
    char numbers[96];
    std::snprintf(numbers, sizeof numbers, ":p50=%.3f,p99=%.3f,p99.9=%.3f\r\n",
                  microseconds(latencies.quantile(0.5)), microseconds(latencies.quantile(0.99)),
                  microseconds(latencies.quantile(0.999)));
    text.append("latency_percentiles_usec_").append(command.name).append(numbers);
  }
  return text;
}

}  // namespace ram::resp

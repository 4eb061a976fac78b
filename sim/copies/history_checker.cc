#include "sim/copies/history_checker.h"

#include <algorithm>
#include <chrono>

#include "machine/digest.h"
#include "node/peer/member_description.h"
#include "sim/workloads/calls.h"
#include "store/reading.h"

namespace ram::sim::copies {
namespace {

constexpr Duration kWriteGapMax = std::chrono::milliseconds(400);
constexpr Duration kWriteTimeout = std::chrono::seconds(2);
constexpr const char* kWritesTable = "writes";

bool has_key(const Host& host, const std::string& key) {
  const store::Reading reading(host.place.slot());
  return look_up(reading, {kWritesTable, key}, ElapsedMs()).value.has_value();
}

bool has_health(const Host& host, Health at_worst) {
  return host.replica() != nullptr && host.place.status().health <= at_worst;
}

}  // namespace

HistoryChecker::HistoryChecker(Site& site, Verdict& verdict, RunCounters& counters)
    : site_(site), verdict_(verdict), counters_(counters), random_(site.world().stream("clients")) {
  think();
}

// ---- clients ----

void HistoryChecker::think() {
  site_.world().after(duration_up_to(random_, kWriteGapMax), [this] {
    if (!has_clients_) return;
    think();
    for (Hosts hosts : {site_.originals(), site_.copies()}) {
      std::erase_if(hosts, [](const Host* host) { return host->replica() == nullptr; });
      if (!hosts.empty()) write(*hosts[random_.below(hosts.size())]);
    }
  });
}

void HistoryChecker::write(Host& host) {
  const Write write{std::to_string(++counters_.writes), &host};
  if (host.copy && !host.copy->may_join) of_copies_.push_back(write);
  Transaction transaction;
  transaction.edits.push_back(
      {.kind = value::OperationKind::kPut, .key = {kWritesTable, write.key}, .value = "x"});
  const auto done = [this, write, is_original = !host.copy, known = acknowledged_.size()](
                        const Status& status, const value::Reply*) {
    if (!status.ok()) return;
    ++counters_.writes_done;
    if (is_original) return on_acknowledged(write, known);
    site_.world().after(kWriteGapMax, [this, write] {
      if (write.at->copy && !write.at->copy->may_join) check_absent(write);
    });
  };
  host.place.deliver([bytes = encode(transaction), done](node::NodeCore& core, Instant now) {
    core.submit(now, bytes, now + kWriteTimeout, done);
  });
}

// The write is not visible before its pass has ended.
void HistoryChecker::on_acknowledged(const Write& write, size_t known) {
  acknowledged_.push_back(write);
  if (known == 0) return;
  site_.world().after(Duration(0), [this, known, &host = *write.at, life = write.at->place.life()] {
    if (host.runs() && host.place.life() == life) check_kept(acknowledged_[known - 1], host);
  });
}

// ---- checks ----

void HistoryChecker::check_kept(const Write& write, const Host& host) {
  if (has_key(host, write.key)) return;
  verdict_.report(Fault::kLostWrite, "an acknowledged write is lost: " + host.label() +
                                         " lacks number " + write.key + ", of " +
                                         write.at->label());
}

void HistoryChecker::check_absent(const Write& write) {
  for (const Host* const host : site_.originals()) {
    if (host->replica() == nullptr || !has_key(*host, write.key)) continue;
    verdict_.report(Fault::kWriteOfCopy, "the write of a client of " + write.at->label() +
                                             " has reached the original " + host->label());
  }
}

// A record has its origin and the time of its leader, so it belongs to one history.
void HistoryChecker::on_pass(Host& host) {
  const consensus::Replica* const replica = host.replica();
  if (replica == nullptr) return;
  const node::NodeCore& core = host.place.core();
  if (site_.world().events() % 256 == 0) core.check_invariants();
  const LogIndex applied = core.applied();
  if (std::exchange(applied_[host.number()], applied) == applied) return;
  if (replica->installing() || !replica->log().has(applied)) return;
  const consensus::LogEntry& entry = replica->log().at(applied);
  if (entry.kind != consensus::EntryKind::kRecord) return;
  const uint64_t record =
      machine::digest_of(entry.payload.view(), mix64(applied.value) ^ entry.term.value);
  const uint64_t digest = core.node().machine().digest();
  site_.world().trace().note(digest);
  if (digests_.try_emplace(record, digest).first->second == digest) return;
  verdict_.report(Fault::kMixedHistories,
                  "two histories are mixed: after entry " + std::to_string(applied.value) +
                      " of term " + std::to_string(entry.term.value) + ", " + host.label() +
                      " has other data than the replica that applied it first");
}

// After an undetectable start, two originals may each have a whole cluster with the other's copy.
// So an original that has no seat in the leader's cluster is not compared.
void HistoryChecker::check_replicas() {
  Hosts originals = site_.originals();
  const Host* const leader = site_.leader();
  const auto is_ok = [](const Host* host) { return has_health(*host, Health::kOk); };
  if (leader == nullptr || !std::ranges::all_of(originals, is_ok)) return;
  std::erase_if(originals, [&](const Host* host) {
    const consensus::Configuration& members = leader->replica()->latest();
    const consensus::Server* const seat = members.find(host->replica()->id());
    return seat == nullptr || node::incarnation_of(*seat) != host->place.id();
  });
  for (const Write& write : acknowledged_) {
    const auto holders = std::ranges::count_if(originals, [&](const Host* host) {
      return host->replica() != nullptr && has_key(*host, write.key);
    });
    if (holders == 0 || holders == std::ssize(originals)) continue;
    return verdict_.report(Fault::kUnreportedHistories,
                           "all replicas are `ok`, and only some have write number " + write.key +
                               site_.describe_hosts());
  }
}

void HistoryChecker::finish() {
  has_clients_ = false;
  site_.wait(kWriteTimeout);
  check_replicas();
  for (const Write& write : of_copies_) {
    if (write.at->copy) check_absent(write);
  }
  for (const Host* const host : site_.originals()) {
    if (!has_health(*host, Health::kDegraded)) continue;
    for (const Write& write : acknowledged_) check_kept(write, *host);
  }
}

}  // namespace ram::sim::copies

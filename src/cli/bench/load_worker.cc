#include "cli/bench/load_worker.h"

#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/check.h"
#include "cli/client/resp_client.h"

namespace ram::cli {
namespace {

using std::chrono::nanoseconds;
using std::chrono::steady_clock;
using namespace std::chrono_literals;

// After this long without any reply, the servers count as unresponsive.
constexpr nanoseconds kReplyTimeout = 30s;
// How often a worker checks whether it should stop.
constexpr int kGlanceMs = 100;
// Requests that were due before the end of the run are still sent for this long after it, because
// they have waited longest.
constexpr nanoseconds kOvertime = 1s;

}  // namespace

// ---- results ----

void Tally::add(const Tally& other) {
  for (size_t act = 0; act < kActs; ++act) latencies[act].add(other.latencies[act]);
  errors += other.errors;
  misses += other.misses;
  if (first_error.empty()) first_error = other.first_error;
  last_answer = std::max(last_answer, other.last_answer);
}

uint64_t Tally::answers() const {
  uint64_t answers = errors;
  for (const Histogram& latency : latencies) answers += latency.count();
  return answers;
}

// ---- connections ----

LoadWorker::LoadWorker(Load& load, std::vector<Member>& members, size_t number, uint64_t seed)
    : load_(load),
      number_(number),
      random_(seed),
      choice_(load.workload.popularity, load.acknowledged, load.expected_inserts),
      poll_(epoll_create1(EPOLL_CLOEXEC)),
      timer_(timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC)) {
  RAM_CHECK(poll_ >= 0);
  RAM_CHECK(timer_ >= 0);
  // Edge-triggered, so that it need not be read.
  epoll_event expiry{.events = EPOLLIN | EPOLLET, .data = {.ptr = nullptr}};
  RAM_CHECK(epoll_ctl(poll_, EPOLL_CTL_ADD, timer_, &expiry) == 0);
  for (Member& member : members) {
    Client& client = *clients_.emplace_back(std::make_unique<Client>());
    client.member = &member;
    client.first_socket = (clients_.size() - 1) / load.shards * load.shards;
    epoll_event event{.events = EPOLLIN, .data = {.ptr = &client}};
    RAM_CHECK(epoll_ctl(poll_, EPOLL_CTL_ADD, member.connection.socket(), &event) == 0);
  }
  // The pipeline slots alternate between connections, so that a low rate uses all of them.
  for (size_t i = 0; i < load.pipeline; ++i) {
    for (size_t first = 0; first < clients_.size(); first += load.shards) free_.push_back(first);
  }
}

LoadWorker::~LoadWorker() {
  close(timer_);
  close(poll_);
}

Status LoadWorker::run() {
  std::array<epoll_event, 128> events{};
  BenchTime now = steady_clock::now();
  tally_.last_answer = now;
  while (true) {
    send_due(now);
    for (Client* const client : filled_) {
      if (Status sent = flush(*client); !sent.ok()) return sent;
    }
    filled_.clear();
    BenchTime due;
    const bool goes_on = next_due(now, due);
    if (!goes_on && in_flight_ == 0) return {};
    if (in_flight_ > 0 && now - tally_.last_answer > kReplyTimeout) {
      return Status::unavailable(
          std::string("no reply for 30 s") +
          (load_.wait.empty() ? "" : "; check that there are as many replicas as --wait says"));
    }
    // A request that is due while all connections are busy waits for the next reply.
    const int timeout_ms = goes_on && !free_.empty() ? timeout_ms_until(due, now) : kGlanceMs;
    const int ready = epoll_wait(poll_, events.data(), events.size(), timeout_ms);
    if (ready < 0 && errno != EINTR) return Status::unavailable("cannot wait for replies");
    for (int i = 0; i < ready; ++i) {
      if (events[static_cast<size_t>(i)].data.ptr == nullptr) continue;  // the timer
      Client& client = *static_cast<Client*>(events[static_cast<size_t>(i)].data.ptr);
      const uint32_t what = events[static_cast<size_t>(i)].events;
      if ((what & EPOLLOUT) != 0) {
        watch(client, false);
        filled_.push_back(&client);
      }
      if ((what & ~uint32_t{EPOLLOUT}) != 0) {
        if (Status was_read = read(client); !was_read.ok()) return was_read;
      }
    }
    now = steady_clock::now();
  }
}

// Waking late would count as the servers' latency. The timeout of epoll_wait has only milliseconds
// and epoll_pwait2 needs Linux 5.11, so a timer ends the wait.
int LoadWorker::timeout_ms_until(BenchTime due, BenchTime now) {
  if (due <= now) return 0;
  if (std::exchange(timer_due_, due) != due) {
    const nanoseconds at = due.time_since_epoch();  // steady_clock is CLOCK_MONOTONIC
    const itimerspec once{.it_interval = {}, .it_value = {at / 1s, (at % 1s).count()}};
    RAM_CHECK(timerfd_settime(timer_, TFD_TIMER_ABSTIME, &once, nullptr) == 0);
  }
  return kGlanceMs;
}

// ---- sending ----

bool LoadWorker::next_due(BenchTime now, BenchTime& due) {
  if (load_.stop || load_.left <= 0) return false;
  due = now;
  // A thread that starts after the end of a short run still fills its pipelines once.
  if (load_.rate <= 0 && sent_ * load_.shards < clients_.size() * load_.pipeline) return true;
  if (now >= load_.end + kOvertime) return false;
  if (load_.rate > 0) {
    // The threads take turns.
    const double number = static_cast<double>(sent_ * load_.threads + number_);
    due = load_.begin + nanoseconds(static_cast<int64_t>(number * 1e9 / load_.rate));
  }
  return due < load_.end;
}

void LoadWorker::send_due(BenchTime now) {
  for (BenchTime due; !free_.empty() && next_due(now, due) && due <= now;) {
    if (load_.left.fetch_sub(1) <= 0) return;
    begin(free_.front(), due);
    free_.pop_front();
  }
}

void LoadWorker::begin(size_t first_socket, BenchTime due) {
  const Act act = load_.workload.next(random_);
  const Next next = act == Act::kReadModifyWrite ? Next::kWrite
                    : act == Act::kScan          ? Next::kReads
                    : act == Act::kRead          ? Next::kNothing
                                                 : after_write();
  const uint64_t records = std::max<uint64_t>(load_.acknowledged, 1);
  const uint64_t record =
      act == Act::kInsert ? load_.inserted.fetch_add(1) : choice_.next(random_, records);
  const size_t shard =
      load_.shards == 1 ? 0 : load_.shard_of_slot[load_.requests.slot(record, random_, scratch_)];
  Client& client = *clients_[first_socket + shard];
  if (client.out.empty()) filled_.push_back(&client);
  expect(client, {act, next, record, due}, load_.requests.write(act, record, random_, client.out));
  ++sent_;
  ++in_flight_;
}

void LoadWorker::expect(Client& client, const Flight& last, size_t replies) {
  for (; replies > 1; --replies) {
    client.flights.push_back({last.act, Next::kReply, last.record, last.due});
  }
  client.flights.push_back(last);
  client.owes_wait |= last.next == Next::kWait;
}

Status LoadWorker::flush(Client& client) {
  if (client.is_full) return {};
  if (std::exchange(client.owes_wait, false)) {
    client.out += load_.wait;
    client.flights.push_back({.act = {}, .next = Next::kRelease, .record = 0, .due = {}});
  }
  const Connection::Progress progress = client.member->connection.push(client.out);
  client.out.clear();
  if (progress == Connection::Progress::kLate) watch(client, true);
  if (progress != Connection::Progress::kEnded) return {};
  // The server may have said why before it closed.
  if (Status said = read(client); !said.ok()) return said;
  return closed(client);
}

Status LoadWorker::closed(const Client& client) {
  const std::string& address = client.member->address;
  if (Status failure = client.member->connection.tls_failure(address); !failure.ok())
    return failure;
  return Status::unavailable(address +
                             " closed a connection; it may have stopped, or have reached its "
                             "client limit (--max-clients)");
}

void LoadWorker::watch(Client& client, bool is_full) {
  client.is_full = is_full;
  epoll_event event{.events = EPOLLIN | (is_full ? uint32_t{EPOLLOUT} : 0),
                    .data = {.ptr = &client}};
  RAM_CHECK(epoll_ctl(poll_, EPOLL_CTL_MOD, client.member->connection.socket(), &event) == 0);
}

// ---- answers ----

Status LoadWorker::read(Client& client) {
  input_.clear();
  const Connection::Progress progress = client.member->connection.pull(input_);
  const BenchTime now = steady_clock::now();
  for (std::string_view input = input_; !input.empty();) {
    const bool has_keys = !client.flights.empty() && client.flights.front().next == Next::kReads;
    client.reader.set_mode(has_keys ? ReplyReader::Mode::kBuildValues
                                    : ReplyReader::Mode::kSkipValues);
    switch (client.reader.next(input)) {
      case ReplyReader::Next::kMore:
        break;
      case ReplyReader::Next::kMalformed:
        return Status::unavailable(client.member->address + " does not speak the Redis protocol");
      case ReplyReader::Next::kReply:
        if (client.flights.empty() || !client.reader.error().empty()) {
          if (Status bad = check_unusual_reply(client); !bad.ok()) return bad;
        }
        landed(client, now);
    }
  }
  if (progress != Connection::Progress::kEnded) return {};
  return closed(client);
}

// For an error, or a reply that no request was waiting for.
Status LoadWorker::check_unusual_reply(const Client& client) {
  const std::string& address = client.member->address;
  const std::string& error = client.reader.error();
  if (Status rejected = explain_rejection(address, classify_reply(error)); !rejected.ok()) {
    return rejected;
  }
  if (!client.flights.empty()) return {};
  if (!error.empty()) return Status::unavailable(address + " answers: " + error);
  return Status::unavailable(
      address + " sent a reply without a request; use a --command that has exactly one reply");
}

void LoadWorker::landed(Client& client, BenchTime now) {
  const Flight flight = client.flights.front();
  client.flights.pop_front();
  tally_.last_answer = now;
  if (client.error.empty() && !client.reader.error().empty()) client.error = client.reader.error();
  if (flight.next == Next::kReply) return;
  const bool failed = !client.error.empty();
  if (flight.next == Next::kRelease) {
    for (const Flight& write : client.waiting) done(client, write, now);
    client.waiting.clear();
  } else if (flight.next == Next::kWrite && !failed) {
    if (client.out.empty()) filled_.push_back(&client);
    expect(client, {flight.act, after_write(), flight.record, flight.due},
           load_.requests.write(Act::kUpdate, flight.record, random_, client.out));
  } else if (flight.next == Next::kReads && !failed) {
    read_scanned(client, flight, now);
  } else if (flight.next == Next::kWait && !failed) {
    client.waiting.push_back(flight);
  } else {
    done(client, flight, now);
  }
  client.error.clear();
}

void LoadWorker::read_scanned(Client& client, const Flight& scan, BenchTime now) {
  const RespValue keys = client.reader.take_value();
  if (keys.items.empty()) {
    done(client, scan, now);
    return;
  }
  if (client.out.empty()) filled_.push_back(&client);
  for (const RespValue& key : keys.items) Requests::write_scanned(key.text, client.out);
  expect(client, {scan.act, Next::kNothing, scan.record, scan.due}, keys.items.size());
}

// Completes a request. The client's reader holds the last reply to it.
void LoadWorker::done(Client& client, const Flight& flight, BenchTime now) {
  const bool failed = !client.error.empty();
  --in_flight_;
  free_.push_back(client.first_socket);
  if (flight.act == Act::kInsert) load_.acknowledged.fetch_add(1, std::memory_order_relaxed);
  load_.answers.fetch_add(1, std::memory_order_relaxed);
  if (failed) {
    ++tally_.errors;
    if (tally_.first_error.empty()) tally_.first_error = client.error;
  } else {
    tally_.latencies[static_cast<size_t>(flight.act)].add(now - flight.due);
    const bool reads = flight.act == Act::kRead || flight.act == Act::kScan;
    if (reads && (client.reader.is_null() || client.reader.is_empty_array())) ++tally_.misses;
  }
}

}  // namespace ram::cli

// One thread's share of a load: its connections, what it sends on them, and how long answers took.
//
// Without a rate each connection asks again when it has an answer (a closed loop): a server that
// stands still is asked less. With one, requests are due at fixed times, whether the server keeps
// up or not (an open loop), and an answer's latency counts from then: so a pause is seen by all who
// would have come meanwhile.
//
// Where replicas are to have the writes, a WAIT follows those that a connection sends at once, and
// they count as answered when it is.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "cli/bench/histogram.h"
#include "cli/bench/popularity.h"
#include "cli/bench/workload.h"
#include "cli/client/connection.h"
#include "cli/client/reply_reader.h"
#include "ram/status.h"

namespace ram::cli {

using BenchTime = std::chrono::steady_clock::time_point;

// What all threads do, and know together.
struct Load {
  Workload workload;
  std::vector<Request> requests;  // by Act, but for scans, which differ each time
  size_t pipeline = 1;
  std::string wait;  // the command that writes wait for; empty: none
  double rate = 0;   // of all threads together; 0: as fast as answers come
  size_t threads = 1;
  std::chrono::nanoseconds duration{};
  BenchTime begin;
  BenchTime end;

  std::atomic<int64_t> left{0};           // requests that may still be sent
  std::atomic<uint64_t> inserted{0};      // records that were sent
  std::atomic<uint64_t> acknowledged{0};  // and answered: those that are asked for
  std::atomic<uint64_t> answers{0};       // of all kinds, for who looks on
  std::atomic<bool> stop{false};
};

struct Tally {
  std::array<Histogram, kActs> latencies;  // by Act; not of errors
  uint64_t errors = 0;
  uint64_t misses = 0;  // reads that found no value
  std::string first_error;
  BenchTime last_answer;

  void add(const Tally& other);
  uint64_t answers() const;
};

class LoadWorker {
 public:
  struct Member {
    std::string address;
    Connection connection;
  };

  // `number`: of this thread, from 0.
  LoadWorker(Load& load, std::vector<Member>& members, size_t number, uint64_t seed);
  ~LoadWorker();
  LoadWorker(const LoadWorker&) = delete;

  // Until all was sent that is to be, and answered. kUnavailable: a connection ended, or answers
  // stayed away.
  Status run();
  const Tally& tally() const { return tally_; }

 private:
  // What follows an answer: nothing; a write of the same record; the answer to the WAIT that was
  // sent after it; or, if this was that answer, the end of all writes before.
  enum class Next : uint8_t { kNothing, kWrite, kWait, kRelease };
  struct Flight {
    Act act;
    Next next;
    uint64_t record;
    BenchTime due;
  };
  struct Client {
    Member* member;
    ReplyReader reader{ReplyReader::Mode::kSkipValues};
    std::deque<Flight> flights;
    std::vector<Flight> waiting;  // writes that were answered before their WAIT
    bool owes_wait = false;       // it follows what is in `out`
    std::string out;
    bool is_full = false;  // the kernel takes no more
  };

  // Makes the next epoll_wait end at `due` at the latest, and returns the timeout to give it.
  int timeout_ms_until(BenchTime due, BenchTime now);
  // The next request's time; false: there is none any more.
  bool next_due(BenchTime now, BenchTime& due);
  void send_due(BenchTime now);
  void begin(Client& client, BenchTime due);
  Status flush(Client& client);
  Status read(Client& client);
  static Status check_unusual_reply(const Client& client);
  static Status closed(const Client& client);
  void landed(Client& client, BenchTime now);
  void done(Client& client, const Flight& flight, BenchTime now);
  Next after_write() const { return load_.wait.empty() ? Next::kNothing : Next::kWait; }
  void watch(Client& client, bool is_full);

  Load& load_;
  const size_t number_;
  Random random_;
  RecordChoice choice_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::deque<Client*> free_;     // once for each request that may be sent
  std::vector<Client*> filled_;  // with something to flush
  uint64_t sent_ = 0;
  size_t in_flight_ = 0;
  int poll_;
  int timer_;  // a timerfd, watched by poll_
  BenchTime timer_due_;
  std::string input_;
  Tally tally_;
};

}  // namespace ram::cli

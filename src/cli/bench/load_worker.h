// One thread of a benchmark: its connections, the requests that it sends, and their latencies.
//
// Without a rate, each connection sends its next request when a reply arrives (a closed loop), so a
// stalled server gets fewer requests. With a rate, requests are due at fixed times, whether or not
// the server keeps up (an open loop). Latency then counts from the due time, so a stall shows in
// every request that was due during it.
//
// If writes must reach replicas, a WAIT follows the writes that a connection sends together. They
// count as answered when the WAIT is.
//
// With shards, a connection has one socket for each shard. They share its pipeline.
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
#include "cli/bench/requests.h"
#include "cli/bench/workload.h"
#include "cli/client/connection.h"
#include "cli/client/reply_reader.h"
#include "ram/status.h"

namespace ram::cli {

using BenchTime = std::chrono::steady_clock::time_point;

// The plan and the counters that all threads share.
struct Load {
  Workload workload;
  Requests requests;
  uint64_t expected_inserts = 0;
  size_t pipeline = 1;
  std::string wait;  // the command that writes wait for; empty: none
  double rate = 0;   // of all threads together; 0: as fast as replies arrive
  size_t threads = 1;
  size_t shards = 1;
  std::vector<uint16_t> shard_of_slot;  // empty with one shard
  std::chrono::nanoseconds duration{};
  BenchTime begin;
  BenchTime end;

  std::atomic<int64_t> left{0};           // requests that may still be sent
  std::atomic<uint64_t> inserted{0};      // records that were sent
  std::atomic<uint64_t> acknowledged{0};  // inserts that were answered; requests choose among these
  std::atomic<uint64_t> answers{0};       // of all kinds, for the progress line
  std::atomic<bool> stop{false};
};

struct Tally {
  std::array<Histogram, kActs> latencies;  // by Act; errors are left out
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

  // `number` is the index of this thread, from 0. `members` has the sockets of each connection
  // together, in the order of the shards.
  LoadWorker(Load& load, std::vector<Member>& members, size_t number, uint64_t seed);
  ~LoadWorker();
  LoadWorker(const LoadWorker&) = delete;

  // Runs until all requests are sent and answered. Returns kUnavailable if a connection closed, or
  // replies stopped coming.
  Status run();
  const Tally& tally() const { return tally_; }

 private:
  // What follows a reply.
  enum class Next : uint8_t {
    kNothing,
    kReply,    // the next reply, which belongs to the same act
    kWrite,    // an update of the same record
    kReads,    // a read of each key in the reply
    kWait,     // the reply to the WAIT that was sent after the request
    kRelease,  // this is that WAIT, whose reply completes all writes before it
  };
  struct Flight {
    Act act;
    Next next;
    uint64_t record;
    BenchTime due;
  };
  struct Client {
    Member* member;
    size_t first_socket;  // of its connection, in clients_
    ReplyReader reader{ReplyReader::Mode::kSkipValues};
    std::deque<Flight> flights;
    std::vector<Flight> waiting;  // writes that were answered before their WAIT
    bool owes_wait = false;       // a WAIT must follow the requests in `out`
    std::string out;
    bool is_full = false;  // the socket's send buffer is full
    std::string error;     // the first one among the replies to the current act
  };

  // Makes the next epoll_wait end at `due` at the latest, and returns the timeout to give it.
  int timeout_ms_until(BenchTime due, BenchTime now);
  // Sets `due` to the time of the next request. Returns false if no request is left.
  bool next_due(BenchTime now, BenchTime& due);
  void send_due(BenchTime now);
  void begin(size_t first_socket, BenchTime due);
  static void expect(Client& client, const Flight& last, size_t replies);
  Status flush(Client& client);
  Status read(Client& client);
  static Status check_unusual_reply(const Client& client);
  static Status closed(const Client& client);
  void landed(Client& client, BenchTime now);
  void read_scanned(Client& client, const Flight& scan, BenchTime now);
  void done(Client& client, const Flight& flight, BenchTime now);
  Next after_write() const { return load_.wait.empty() ? Next::kNothing : Next::kWait; }
  void watch(Client& client, bool is_full);

  Load& load_;
  const size_t number_;
  Random random_;
  RecordChoice choice_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::deque<size_t> free_;  // a connection's first socket, once for each request that it may send
  std::vector<Client*> filled_;  // with something to flush
  uint64_t sent_ = 0;
  size_t in_flight_ = 0;
  int poll_;
  int timer_;  // a timerfd, watched by poll_
  BenchTime timer_due_;
  std::string input_;
  std::string scratch_;
  Tally tally_;
};

}  // namespace ram::cli

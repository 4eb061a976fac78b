#include "cli/follow/replica_link.h"

#include <string_view>
#include <utility>

#include "resp/protocol/dump_format.h"

namespace ram::cli {
namespace {

constexpr std::chrono::milliseconds kAcknowledgeEvery{50};
constexpr std::chrono::seconds kSourceSilenceMax{60};  // Redis' default repl-timeout
constexpr uint64_t kSegmentBytes = uint64_t{256} << 20;
constexpr size_t kSegmentMemoryBytes = size_t{128} << 10;
constexpr size_t kUnspilledBytesMax = size_t{8} << 20;

// FAILOVER picks a replica whose offset equals the master's. That is 0 on a source that has sent
// nothing to a replica yet, but never 1: the shortest command is longer.
void append_acknowledgement(std::string& bytes) {
  resp::append_command(bytes, {"REPLCONF", "ACK", "1"});
}

// Finds the start of the snapshot or of the stream in the reply to PSYNC (replication_reader.h).
// The reader gets there too late: it may be waiting for the cluster while the source times out.
class TransferStart {
 public:
  void scan(std::string_view bytes) {
    if (has_arrived_) return;
    reply_ += bytes;
    std::erase(reply_, '\n');
    has_arrived_ = reply_.starts_with("+CONTINUE") || reply_.find('$') != std::string::npos;
  }
  bool has_arrived() const { return has_arrived_; }

 private:
  std::string reply_;  // without the newlines that keep the connection alive
  bool has_arrived_ = false;
};

}  // namespace

ReplicaLink::ReplicaLink(Connection connection, const std::string& id, uint64_t offset)
    : id_(id), offset_(offset), connection_(std::move(connection)) {
  std::string request;
  if (id.empty()) {
    resp::append_command(request, {"PSYNC", "?", "-1"});
  } else {
    resp::append_command(request, {"PSYNC", id, std::to_string(offset + 1)});
  }
  append_acknowledgement(request);  // until the first one, the source assumes offset 0
  Status started = thread_.start("ram-replica", [this, request](const std::stop_token& stop) {
    Status why = receive_all(request, stop);
    const std::lock_guard lock(mutex_);
    ended_ = std::move(why);
    changed_.notify_all();
  });
  if (!started.ok()) ended_ = std::move(started);
}

Status ReplicaLink::receive_all(const std::string& request, const std::stop_token& stop) {
  auto heard = std::chrono::steady_clock::now();
  auto next_acknowledgement = heard + kAcknowledgeEvery;
  std::string bytes;
  TransferStart start;
  Connection::Progress progress = connection_.push(request);
  while (progress != Connection::Progress::kEnded && !stop.stop_requested()) {
    const auto now = std::chrono::steady_clock::now();
    bytes.clear();
    if (now >= next_acknowledgement) {
      // The source starts a diskless snapshot only after the replica has been silent for
      // repl-diskless-sync-delay. Once it is sent, the source waits for an ACK to send the stream.
      if (start.has_arrived()) {
        append_acknowledgement(bytes);
        (void)connection_.push(bytes);  // after a failure, there may still be bytes to receive
      }
      next_acknowledgement = now + kAcknowledgeEvery;
    } else if (wait_for_room()) {
      progress = connection_.receive(bytes, next_acknowledgement);
      start.scan(bytes);
      if (!bytes.empty()) spool(bytes);
      if (progress == Connection::Progress::kDone) heard = now;
      if (now - heard > kSourceSilenceMax) return Status::unavailable("the source is unreachable");
    }
  }
  return Status::unavailable("the source closed the replication connection");
}

bool ReplicaLink::wait_for_room() {
  std::unique_lock lock(mutex_);
  return changed_.wait_for(lock, kAcknowledgeEvery, [this] {
    return segments_.empty() || segments_.back().bytes_in_memory() < kUnspilledBytesMax;
  });
}

void ReplicaLink::spool(const std::string& bytes) {
  const std::lock_guard lock(mutex_);
  if (segments_.empty() || segments_.back().size() >= kSegmentBytes) {
    segments_.emplace_back(kSegmentMemoryBytes);
  }
  segments_.back().append(bytes);
  changed_.notify_all();
}

Result<size_t> ReplicaLink::read(std::span<char> to, std::chrono::milliseconds wait) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, wait, [this] { return !segments_.empty() || !ended_.ok(); });
  if (segments_.empty()) return ended_.ok() ? Result<size_t>(0) : ended_;
  Result<size_t> size = segments_.front().read(read_bytes_, to);
  read_bytes_ += size.ok() ? *size : 0;
  if (read_bytes_ == segments_.front().size()) {
    segments_.pop_front();
    read_bytes_ = 0;
    changed_.notify_all();
  }
  return size;
}

}  // namespace ram::cli

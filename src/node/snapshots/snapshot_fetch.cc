#include "node/snapshots/snapshot_fetch.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/slowest_link.h"

namespace ram::node {

void SnapshotFetch::begin(Instant now, Nonce transfer, const std::string& source,
                          LogIndex at_least) {
  RAM_CHECK(!under_way());
  auto store = std::make_unique<store::Store>(slot_.current().hash_seed());
  auto loader = std::make_unique<machine::StateLoader>(*store);
  fetch_.emplace(
      Fetch{StateReceiver(transfer, at_least, now), source, std::move(store), std::move(loader)});
  peers_.post(source, NodeId(), fetch_->receiver.request(/*again=*/false));
}

std::string SnapshotFetch::next_of(const std::vector<std::string>& sources) {
  return sources.empty() ? std::string() : sources[sources_tried_++ % sources.size()];
}

// ---- incoming messages ----

bool SnapshotFetch::on_piece(Instant now, const Peer& from, const StatePiece& piece,
                             const StateReceiver::Take& loaded) {
  if (!fetch_ || complete()) return true;
  Status status;
  const bool ask = fetch_->receiver.on_piece(now, piece, [&](const StatePiece& next) {
    if (status.ok()) status = fetch_->loader->add(next.bytes.view());
    if (status.ok()) loaded(next);
  });
  if (!status.ok()) {
    log_.error("the snapshot from " + from.address + " is bad: " + status.message());
    return false;
  }
  if (ask && !complete() && delay_ > Duration()) {
    fetch_->delayed_since = std::min(fetch_->delayed_since, now);
  } else if (ask || complete()) {
    fetch_->delayed_since = kNever;
    fetch_->receiver.on_asked(now);
    peers_.post(from.address, from.id, fetch_->receiver.request(/*again=*/false));
  }
  return true;
}

void SnapshotFetch::pace(Instant now, Duration delay) {
  delay_ = delay;
  if (!fetch_ || fetch_->delayed_since == kNever || now - fetch_->delayed_since < delay) return;
  fetch_->delayed_since = kNever;
  fetch_->receiver.on_asked(now);
  peers_.post(fetch_->source, NodeId(), fetch_->receiver.request(/*again=*/false));
}

void SnapshotFetch::on_word(Instant now, Nonce transfer) {
  if (is(transfer)) fetch_->receiver.on_word(now);
}

bool SnapshotFetch::beat(Instant now, const Timeouts& timeouts) {
  if (!fetch_ || complete()) return true;
  // On a slow link, the pieces in flight may take this long, and as long again after a retry. The
  // source's first answer has a shorter timeout.
  const Duration carried = carried_in(window_bytes_);
  // The longer the transfer has run, the longer this node waits for a broken link, but never longer
  // than the source waits.
  const StateReceiver& receiver = fetch_->receiver;
  const Duration patience =
      receiver.heard() == receiver.begun()
          ? timeouts.snapshot_answer
          : 2 * carried + std::clamp<Duration>(receiver.heard() - receiver.begun(),
                                               timeouts.snapshot_stall_min,
                                               timeouts.snapshot_stall_max);
  if (now - receiver.heard() >= patience) {
    log_.info("the snapshot from " + fetch_->source + " has stalled; asking another node");
    peers_.post(fetch_->source, NodeId(), StateRefusal{receiver.nonce(), "the transfer stalled"});
    return false;
  }
  if (now - std::max(receiver.heard(), receiver.asked()) >= carried + timeouts.snapshot_answer) {
    fetch_->receiver.on_asked(now);
    peers_.post(fetch_->source, NodeId(), receiver.request(/*again=*/true));
  }
  return true;
}

// ---- completion ----

std::string SnapshotFetch::describe() const {
  return "a snapshot, from the member at " + fetch_->source + ": " +
         std::to_string(fetch_->store->memory_bytes() >> 20) + " MiB of memory so far";
}

std::unique_ptr<store::Store> SnapshotFetch::end() {
  std::unique_ptr<store::Store> store = std::move(fetch_->store);
  fetch_.reset();
  sources_tried_ = 0;
  return store;
}

void SnapshotFetch::give_up() {
  if (!fetch_) return;
  remains_.add(fetch_->loader->give_up());
  slot_.discard(std::move(fetch_->store));
  fetch_.reset();
}

}  // namespace ram::node

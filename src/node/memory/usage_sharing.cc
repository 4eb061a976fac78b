#include "node/memory/usage_sharing.h"

#include <algorithm>

#include "base/level.h"
#include "node/memory/eviction_rules.h"

namespace ram::node {
namespace {

// A heartbeat may send a full queue, and each write allows this many touches more. So the traffic
// stays in proportion to that of replication.
constexpr size_t kTouchesPerWrite = 8;

// A small cache can turn over within a heartbeat, so a batch of this size is sent at once.
size_t touch_batch_for(size_t keys) {
  return std::clamp<size_t>(keys / 64, 16, 1'024);
}

}  // namespace

void UsageSharing::update(bool is_heartbeat) {
  store::Store& store = node_.slot().current();
  store::KeyUsage& usage = store.usage();
  node_.wake_if(usage.tick(usage_mode_of(memory_.policy()), store.entries(), store.revision()));
  is_on_ = usage.is_on();
  // A snapshot brings a new store, which counts from 0.
  if (is_heartbeat || usage.writes() < writes_at_beat_) {
    sent_ = 0;
    writes_at_beat_ = usage.writes();
  }
  const size_t queued = std::min(usage.queued(), store::KeyUsage::kQueuedMax);
  if (queued < (is_heartbeat ? 1 : touch_batch_for(store.entries()))) return;
  const size_t allowed =
      store::KeyUsage::kQueuedMax + kTouchesPerWrite * (usage.writes() - writes_at_beat_);
  if (sent_ + queued > allowed || node_.state_bytes() < memory_.limit().bytes / 2) {
    return;
  }
  sent_ += queued;
  const PeerMessage message = KeyTouches{usage.take_touches()};
  for (const consensus::Server& server : node_.replica().latest().servers) {
    if (server.id != node_.id()) node_.peers().post_to(server.id, message);
  }
}

void UsageSharing::on_message(Instant /*now*/, const Peer& from, const Heading& heading,
                              const KeyTouches& told) {
  if (node_.accepts_from_member(from, heading)) node_.slot().current().usage().merge(told.touches);
}

}  // namespace ram::node

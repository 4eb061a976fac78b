// A client connection, as subscriptions, watches and tracking see it.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "ram/change.h"
#include "resp/protocol/reply.h"
#include "resp/push/topic.h"
#include "resp/push/tracking_state.h"

namespace ram::resp {

// One RAM.WATCH of one client.
struct WatchState {
  Place sent;  // the client has all changes up to here
  bool wants_progress = false;
};
using ClientWatches = std::map<Watched, WatchState>;

// The library of a client, as far as it matters for +switch-master (held_switches.h).
enum class SentinelLibrary : uint8_t { kUnknown, kIoredis, kOther };

// The part of a client's state that this folder reads and keeps.
struct SubscriberState {
  uint64_t id = 0;
  Version version = Version::k2;
  // The address at which the client reached this node, if it cannot use the addresses that members
  // advertise, because only one of the two uses TLS. Otherwise empty.
  std::string unadvertised_address;
  SentinelLibrary sentinel_library = SentinelLibrary::kUnknown;

  Topics topics;          // kept by Channels
  size_t uncounted = 0;   // changes of `topics` that the other nodes do not count yet
  ClientWatches watches;  // kept by Watchers
  std::unique_ptr<TrackingState> tracked;  // kept by Tracking; null: CLIENT TRACKING is off
  int redirect_sources = 0;                // clients that name it in REDIRECT
  // It tracks, or has such sources. After the last source, this stays set until its next request.
  bool has_cache = false;
};

// No call destroys the subscriber, or calls back into this folder.
class Subscriber {
 public:
  virtual ~Subscriber() = default;

  virtual SubscriberState& state() = 0;
  // False: the connection is closing, and takes no more messages.
  virtual bool is_open() const = 0;
  virtual bool may_read(std::string_view table, std::string_view key) = 0;

  // Sends a message that cannot wait. Closes a client that is over its output buffer limit, or has
  // lost the right to what it listens to.
  virtual void tell(const SharedBytes& message) = 0;
  // Sends a message that could have waited; the caller applies backpressure by wants_more().
  virtual void feed(const SharedBytes& message) = 0;
  // Whether the client keeps up with its output. If not, another turn follows when it may have
  // caught up.
  virtual bool wants_more() = 0;
  // Output is held back while state().uncounted is not 0. This says that it has become 0.
  virtual void release_output() = 0;
  // Closes the connection after its pending output. A client with watches receives `why` first.
  virtual void dismiss(std::string_view why) = 0;

  // The number of the last command that has no reply yet, but may already have taken effect or read
  // its result; 0 if there is none.
  virtual uint64_t under_way() const = 0;
  // Whether all commands up to that one have their replies.
  virtual bool has_answered(uint64_t number) const = 0;
};

}  // namespace ram::resp

// CLIENT TRACKING: sends clients invalidations for the keys that they have cached.
//
// The node's history is read on the loop thread, so replies and invalidations have one order:
//
// - An invalidation follows every reply that may be older than its change. It is delayed while the
//   client has such commands under way. With NOLOOP the change may also come from one of them.
// - It precedes the replies to all commands that begin after its change was read. A request begins
//   only when every change of the client's keys that was acknowledged before it has been read
//   (tracking_barrier.h). A plain write may begin earlier; its reply then follows those changes.
// - The invalidation for a client's own write directly follows that write's reply.
//
// Loop thread only.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "ram/change.h"
#include "ram/node.h"
#include "ram/options.h"
#include "ram/status.h"
#include "resp/push/cached_keys.h"
#include "resp/push/change_feed.h"
#include "resp/push/channels.h"
#include "resp/push/subscriber.h"
#include "resp/push/tracking_state.h"
#include "resp/registry/command.h"

namespace ram::resp {

class Tracking {
 public:
  struct Clients {
    // A client of this front; null: there is none.
    std::function<Subscriber*(uint64_t client)> find;
    // Has the front of any other client call deliver(). Returns false if no front has the client.
    std::function<bool(uint64_t client, std::optional<std::string> key)> forward;
    // Adds `by` to the redirect_sources of a client of any front, before its next request.
    std::function<void(uint64_t client, int by)> count_source;
  };

  // The references outlive this. `wake` is called from any thread, when there is something to do in
  // a turn.
  Tracking(Node& node, const Channels& channels, Clients directory, std::function<void()> wake);
  Tracking(const Tracking&) = delete;
  Tracking& operator=(const Tracking&) = delete;

  // Fails, with the reason, if the node cannot report changes.
  Status begin(Subscriber& subscriber, TrackingState tracked);
  void end(Subscriber& subscriber);

  // The client reads the keys of a command. Requires: begin(), and the read uses a Moment that is
  // not older than the changes read so far.
  void note(Subscriber& subscriber, const Command& command, Words words, std::string_view table);
  // Tracks keys that the client has already read. Each is invalidated now if it has changed since,
  // or else when it changes.
  void follow(Subscriber& subscriber, std::span<const Looked> known);

  // Invalidates what has changed up to `revision`, and reads no further. Returns false if the
  // caller must try again in the next turn, with a new Moment: a change reaches the history just
  // after it becomes visible.
  bool catch_up(uint64_t revision);
  // Whether this node may have yet to apply an acknowledged write that invalidates something of
  // `client`, or of a client of this front that redirects to it. Requires: `reads` is not kStale.
  bool awaits_write(uint64_t client, Reads reads);
  // Whether changes are being read. If not, no cache can be trusted.
  bool has_history() const { return feed_.is_open(); }
  // Sends the invalidations that were delayed for the replies so far. Call it after each reply to a
  // queued command. `written`: the revision of that command's write, or 0.
  void on_answered(Subscriber& subscriber, uint64_t written);
  // Sends the delayed invalidations that may be older than a write, whose reply is next and whose
  // commit has served as its read barrier. `written` is as above.
  void send_before_write(Subscriber& subscriber, uint64_t written);
  // Sends or forwards all that the clients of this front redirect to `target`, up to the present.
  void flush_redirected(uint64_t target);
  // Tells a client to drop its whole cache, or the caches whose invalidations it receives.
  void drop_cache(Subscriber& subscriber);
  // Sends an invalidation that a client of another front has redirected to `to`. No key: all keys.
  void deliver(Subscriber& to, const std::optional<std::string>& key);

  // Whether a turn may have work.
  bool is_active() const { return feed_.is_open() || !clients_.empty(); }
  // Reads the latest changes.
  void begin_turn();
  // Evicts the keys beyond the limits.
  void end_turn();
  // Call it about once a second. A node that cannot confirm within `timeout` that it is up to date
  // counts as cut off.
  void sweep(std::optional<Duration> timeout);

  size_t clients() const { return clients_.size(); }
  CachedKeys& keys() { return keys_; }
  const CachedKeys& keys() const { return keys_; }

 private:
  void note_key(Subscriber& subscriber, std::string_view table, std::string_view key);
  bool scan_pending(Reads reads);
  Status open();
  void start_over();
  void read_to_end();
  size_t on_change(const Change& change);
  void invalidate_all();
  Subscriber* find(uint64_t client) const;
  Subscriber* find_tracking(uint64_t client, bool broadcasts) const;
  void tell(Subscriber& subscriber, const std::shared_ptr<Invalidation>& what);
  void send(Subscriber& subscriber, Invalidation& what);
  bool forward(uint64_t client, const Invalidation& what) const;
  void write(Subscriber& to, Invalidation& what);

  Node& node_;
  const Channels& channels_;
  const Clients directory_;
  std::set<uint64_t> clients_;
  std::map<std::string, std::set<uint64_t>, std::less<>> broadcasts_;  // clients, by prefix
  std::set<std::pair<uint64_t, uint64_t>> redirects_;                  // target and client
  CachedKeys keys_;
  ChangeFeed feed_;  // closed: no client tracks, or the node has no history
  Place place_;      // all changes up to here have been read
  // Numbers of records, as in PendingRange.
  uint64_t first_pending_ = 1;  // as of the last scan
  uint64_t scanned_ = 0;        // up to here, each client has its awaited_record
  // A record that concerned too many clients to track them one by one.
  uint64_t awaited_by_all_ = 0;
  // The read barrier of a sweep has failed. Shared, because the node may answer when this is gone.
  const std::shared_ptr<std::atomic<bool>> was_cut_off_ = std::make_shared<std::atomic<bool>>();
};

}  // namespace ram::resp

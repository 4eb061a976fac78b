// RAM.WATCH: sends each client the changes that it watches, as fast as it reads them.
//
// The node's history is the only queue. Clients at the same position in it form a cohort, for which
// each change is read and encoded once. The live cohort follows the latest changes and never waits
// for a client. A client leaves it when its output is full, or when a burst has more for it than
// one turn can send. It then waits until it has room, and catches up in another cohort. So does a
// client that resumes from an earlier position.
//
// A client whose position has dropped out of the history gets `ram.end` and is closed. Other
// clients are not affected.
//
// Loop thread only.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/log.h"
#include "ram/change.h"
#include "ram/node.h"
#include "ram/status.h"
#include "resp/push/change_feed.h"
#include "resp/push/channels.h"
#include "resp/push/subscriber.h"
#include "resp/push/topic.h"
#include "resp/push/watch_index.h"

namespace ram::resp {

struct WatchCohort {
  Place place;  // reading continues after this
  std::set<uint64_t> clients;
  WatchIndex index;
};

// A client that has watches.
struct WatchReader {
  Subscriber* subscriber = nullptr;
  WatchCohort* cohort = nullptr;  // null: it waits
  Place from;                     // it had all changes up to here when it left its last cohort
  uint64_t served_in = 0;         // the last turn in which it was sent a change
  bool is_dropping_out = false;   // it leaves its cohort after the current change
};

class Watchers {
 public:
  // `wake` is called from any thread when a turn() has work. `bytes` is the size of the
  // watches of all fronts. The references outlive this.
  Watchers(Node& node, const Channels& channels, Log& log, std::atomic<size_t>& bytes,
           std::function<void()> wake);

  // Returns the place after which the client gets all changes. An earlier watch of the same name
  // ends. `memory_limit`: see base/listener_limit.h. Requires: the node has seen `after`, or never
  // will. Errors: kInvalid, the history does not reach back to `after`; others as Node::watch().
  Result<Place> begin(Subscriber& subscriber, const Watched& watched,
                      const std::optional<Place>& after, bool wants_progress, size_t memory_limit);
  // False: the client does not watch it.
  bool end(Subscriber& subscriber, const Watched& watched);
  // Ends all watches of the client.
  void forget(Subscriber& subscriber);
  // Sends all clients their last place and `why`, and closes them.
  void dismiss_all(std::string_view why);

  // Whether turn() may have work.
  bool is_active() const { return feed_.is_open(); }
  // Sends about `bytes` to the live cohort, and as much to one other.
  void turn(size_t bytes);
  // Call it about once a second. Sends progress, and closes clients that have fallen too far
  // behind.
  void sweep();

 private:
  // The last message that was encoded, for as long as some connection has it.
  struct Encoded {
    Place place;
    std::string name;
    std::weak_ptr<const void> block;
    std::string_view bytes;  // within `block`
  };

  void poll();
  void join(WatchReader& reader, WatchCohort& cohort);
  void leave(WatchReader& reader);
  void dissolve(WatchCohort& cohort);
  void form_cohort();
  bool can_resume(WatchReader& reader);
  bool advance(WatchCohort& cohort, size_t bytes);
  SharedBytes encode(const Change& change, const std::string& name, Version version);
  static void send_progress(const WatchReader& reader);
  void dismiss(WatchReader& reader, std::string_view why);

  const Channels& channels_;
  Log& log_;
  std::atomic<size_t>& bytes_;
  const std::function<void()> wake_;
  ChangeFeed feed_;

  std::map<uint64_t, WatchReader> readers_;  // by client
  WatchCohort live_;
  std::list<WatchCohort> behind_;  // the first has the next turn
  std::set<uint64_t> waiting_;
  // A new cohort is formed only after all others have had a turn, so that many lagging clients
  // share few cohorts.
  size_t turns_until_next_cohort_ = 0;
  uint64_t turn_ = 0;
  std::array<Encoded, 2> encoded_;  // in each protocol

  // Since the last sweep().
  size_t ended_ = 0;
  std::string why_ended_;
};

}  // namespace ram::resp

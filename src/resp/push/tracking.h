// CLIENT TRACKING: tells clients which of the keys that they have cached are not what they were.
//
// What changes is heard from the node while any client wants to know. A client is told behind the
// replies to all that it had asked for by then: these may be older than the change, and with NOLOOP
// the change may be what it asked for.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "ram/change.h"
#include "ram/status.h"
#include "resp/push/cached_keys.h"
#include "resp/push/tracking_state.h"
#include "resp/registry/command.h"

namespace ram::resp {

// Where clients of RESP2 receive invalidations.
inline constexpr std::string_view kInvalidationChannel = "__redis__:invalidate";

class Tracking {
 public:
  // Errors on purpose: what looks after clients' caches must notice them.
  struct Mistakes {
    bool tells_early = false;   // whatever a client still waits for
    bool drops_own = false;     // who wrote a key itself is not told what others make of it
    bool goes_on_deaf = false;  // when something was missed
  };

  // `front` outlives this. `wake` is called from any thread, when there is something to do in a
  // turn().
  Tracking(Front& front, std::function<void()> wake);
  ~Tracking();
  Tracking(const Tracking&) = delete;
  Tracking& operator=(const Tracking&) = delete;

  // Not OK: the node tells nobody what changes, for this reason.
  Status begin(Connection& connection, Tracked tracked);
  void end(Connection& connection);

  // The client is about to read the keys of a command. Requires: begin().
  void note(const Connection& connection, const Command& command, Words words,
            std::string_view table);
  // The client knows what these keys were: it is told of those that are not so any more, or when
  // they change.
  void follow(Connection& connection, std::span<const Looked> known);

  // Tells what was heard, a turn's worth at a time.
  void turn();
  // Tells who has the replies now that it waited for.
  void settle();
  // Each second or so.
  void sweep();

  size_t clients() const { return clients_; }
  CachedKeys& keys() { return *keys_; }
  const CachedKeys& keys() const { return *keys_; }
  Mistakes& mistakes() { return mistakes_; }

 private:
  Status listen();
  void take_news();
  void tell_all();
  size_t tell_who_cares(CachedKeys::Stale stale);
  void tell(Connection& connection, const std::shared_ptr<Outdated>& what);
  bool settle(uint64_t client);
  void pass_on(Connection& connection, Outdated& what);
  void send(Connection& connection, Outdated& what);
  bool may_know(Connection& connection, const CachedKeys::Stale& stale);
  Connection* find(uint64_t client) const;

  Front& front_;
  const std::function<void()> wake_;
  size_t clients_ = 0;
  std::map<std::string, std::set<uint64_t>, std::less<>> broadcasts_;  // to whom, by prefix
  const std::shared_ptr<CachedKeys> keys_;
  std::optional<Watch> watch_;  // none: nobody wants to know, or the node does not tell
  std::deque<CachedKeys::Stale> stale_;
  std::vector<uint64_t> late_;  // clients that are told later
  Mistakes mistakes_;
};

}  // namespace ram::resp

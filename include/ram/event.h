// What happens in a cluster, as one node of it sees it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "ram/export.h"

namespace ram {

enum class EventKind : uint8_t {
  kMemberJoined,
  kMemberLeft,     // left, or was removed
  kMemberLost,     // became unreachable
  kMemberFound,    // is reachable again
  kLeaderChanged,  // `member` leads
  kQuorumLost,     // no majority of the voters can be reached
  kQuorumRegained,
  kCurrent,  // this node serves reads and writes
  kStale,    // and does not
};
RAM_EXPORT std::string_view event_name(EventKind kind);  // "member-joined" "member-left" ...

struct Event {
  EventKind kind = EventKind::kCurrent;
  std::string member;  // name; of the last four kinds: this node's

  bool operator==(const Event&) const = default;
};

// A listener to events. Lasts until this goes; thread-safe but for moves.
class RAM_EXPORT Listening {
 public:
  Listening();  // to nothing
  Listening(Listening&& other) noexcept;
  Listening& operator=(Listening&& other) noexcept;
  // Afterwards the listener is not called any more. If it is being called in another thread, this
  // waits until that is over: hold no lock that it takes.
  ~Listening();

  struct Inside;
  explicit Listening(std::shared_ptr<Inside> inside);

 private:
  std::shared_ptr<Inside> inside_;
};

}  // namespace ram

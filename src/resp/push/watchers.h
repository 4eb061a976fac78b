// Which clients of this server watch what, and the way of a change to them.
//
// The node has a watch for each, as each goes on from a place of its own. What it tells is made
// bytes on its own thread, once for all who watch it, and is on its way like a message. Clients
// that watch it by one name share what they are sent.
//
// A client that leaves too much unread, or whose watch has ended at the node, is told why behind
// what it has not read yet, and closed.
//
// Loop thread only.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/log.h"
#include "ram/change.h"
#include "resp/push/completions.h"
#include "resp/push/topic.h"

namespace ram::resp {

class Connection;
class Front;
class Reply;

class Watchers {
 public:
  // `front` and `log` outlive this.
  Watchers(Front& front, std::shared_ptr<Completions> completions, Log& log);

  // Answers with the place after which the client hears all changes; or with why it does not. What
  // it heard of the same before ends. Requires: the node has seen that place, or never will.
  void begin(Connection& connection, const Watched& watched, const std::optional<Place>& after,
             Reply& reply);
  // False: the client does not watch it.
  bool end(Connection& connection, const Watched& watched);
  // Of all.
  void forget(Connection& connection);

  // Whether that is the number of a watch, and not of a subscription.
  static bool has(uint64_t number) { return number >= kFirst; }
  void deliver(const Completed::Heard& heard);
  // There was more to be told than could wait for this.
  void miss();
  // Each second or so.
  void sweep();

 private:
  static constexpr uint64_t kFirst = uint64_t{1} << 63;

  struct One {
    Connection* connection;
    std::string name;  // of what it watches, as the client said it
    Watch at_node;
  };
  // What was sent last, for as long as some connection has it.
  struct Sent {
    Place place;
    std::string name;
    std::weak_ptr<const void> block;
    std::string_view bytes;  // in it
  };
  class Texts;

  SharedBytes message_for(const One& one, const ChangeText& change);
  void stop(Connection& connection, const std::string& why);

  Front& front_;
  const std::shared_ptr<Completions> completions_;
  Log& log_;
  const std::shared_ptr<Texts> texts_;  // shared with the listeners at the node
  std::array<Sent, 2> sent_;            // in each protocol
  std::map<uint64_t, One> all_;
  uint64_t next_ = kFirst;

  // Since the last sweep().
  size_t ended_ = 0;
  std::string why_ended_;
};

}  // namespace ram::resp

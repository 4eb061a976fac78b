// Seat booking with optimistic transactions. Two tables, one by seat and one by passenger, must
// always agree, so each booking reads both and writes both. Even with concurrent bookings at
// different nodes, no seat is sold twice and nobody has two. Run it alone, or as several processes
// (example.h).

#include <cstdio>
#include <optional>
#include <string>

#include "examples/example.h"
#include "ram/ram.h"

namespace {

// Returns the seat that `who` already has, or else books the first free one. Returns nullopt if no
// seat is left.
ram::Result<std::optional<std::string>> book(ram::Node& node, const std::string& who) {
  std::optional<std::string> mine;
  const ram::Result<uint64_t> booked = node.transact([&](ram::Attempt& attempt) {
    mine.reset();  // the function runs again after a conflict
    if (const auto had = attempt.get("seat_of", who)) {
      mine = had->value;
      return;
    }
    for (const char* seat : {"1a", "1b", "2a"}) {
      if (attempt.get("seats", seat)) continue;
      attempt.put("seats", seat, who);
      attempt.put("seat_of", who, seat);
      mine = seat;
      return;
    }
  });
  if (!booked.ok()) return booked.status();
  return mine;
}

}  // namespace

int main(int argc, char** argv) {
  const auto started = example::join(argc, argv);
  if (!started.ok()) return example::fail(started.status());
  ram::Node& node = **started;

  std::string seats;
  for (const char* who : {"alice", "bob", "alice", "carol", "dave"}) {
    const auto seat = book(node, who);
    if (!seat.ok()) return example::fail(seat.status());
    std::printf("%s sits in %s\n", who, seat->value_or("no seat").c_str());
    seats += seat->value_or("-");
  }
  return seats == "1a1b1a2a-" ? 0 : 1;
}

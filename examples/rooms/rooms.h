// Bookings of meeting rooms. Thread-safe.
#pragma once

#include <ram/ram.h>
#include <ram/typed_table.h>

#include <nlohmann/json.hpp>
#include <string>
#include <tuple>

using Slot = std::tuple<std::string, int>;  // a room and an hour

struct Booking {
  std::string guest;
  int people = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Booking, guest, people)

template <>
struct ram::Codec<Booking> {
  static std::string encode(const Booking& booking) {
    // By default, dump() throws if a name is not UTF-8.
    return nlohmann::json(booking).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  }
  static Booking decode(std::string_view bytes) {
    return nlohmann::json::parse(bytes).get<Booking>();
  }
};

class Rooms {
 public:
  // Ranges need an ordered table. Every process may declare it, at every start.
  static ram::Result<Rooms> open(ram::Node& node) {
    const ram::Result<ram::Table> table = node.create_table("slots", {.ordered = true});
    if (!table.ok()) return table.status();
    return Rooms(node, *table);
  }

  // Books the hours from `first` up to `end`: all of them, or none.
  ram::Status book(const std::string& room, int first, int end, const Booking& booking) const {
    if (first < 0 || first >= end || end > 24) return ram::Status::invalid("no such hours");
    const auto booked = node_.transact([&](ram::Attempt& attempt) {
      const auto taken = slots_.range(attempt, slots_.between({room, first}, {room, end}));
      if (!taken.ok()) return taken.status();
      if (!taken.empty()) return ram::Status::invalid("taken by " + taken.begin()->second.guest);
      for (int hour = first; hour < end; ++hour) slots_.put(attempt, {room, hour}, booking);
      return ram::Status();
    });
    return booked.status();
  }

  ram::Rows<Slot, Booking> list(const std::string& room) const {
    return slots_.range(slots_.under(room));
  }

 private:
  Rooms(ram::Node& node, const ram::Table& table) : node_(node), slots_(table) {}

  ram::Node& node_;
  ram::TypedTable<Slot, Booking> slots_;
};

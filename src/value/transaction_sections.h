// A transaction whose sections are encoded (transaction_codec.h), but not put together yet.
//
// It borrows the sections. Immutable.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/level.h"
#include "base/raw_writer.h"

namespace ram::value {

struct TransactionSections {
  size_t conditions = 0;
  std::string_view condition_bytes;
  size_t operations = 0;
  std::string_view operation_bytes;
  Level level = kLevelZero;

  // Of what comes before the operations.
  size_t front_size() const {
    return (level == kLevelZero ? 0 : kLevelBytes) + varint_bytes(conditions) +
           varint_bytes(operations) + condition_bytes.size();
  }
  size_t size() const { return front_size() + operation_bytes.size(); }

  // Writes front_size() bytes.
  void write_front(RawWriter& out) const {
    if (level != kLevelZero) {
      out.u8(0x80);
      out.u8(0);
      out.u8(static_cast<uint8_t>(level));
    }
    out.varint(conditions);
    out.varint(operations);
    out.raw(condition_bytes);
  }
  // Writes size() bytes.
  void write(RawWriter& out) const {
    write_front(out);
    out.raw(operation_bytes);
  }

  static constexpr size_t kLevelBytes = 3;
};

}  // namespace ram::value

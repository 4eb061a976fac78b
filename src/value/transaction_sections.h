// A transaction whose sections are encoded (transaction_codec.h), but not put together yet.
//
// It borrows the sections. Immutable.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/level.h"
#include "base/raw_writer.h"
#include "value/transaction_reader.h"

namespace ram::value {

struct TransactionSections {
  size_t conditions = 0;
  std::string_view condition_bytes;
  size_t operations = 0;
  std::string_view operation_bytes;
  Level level = kLevelZero;

  size_t size() const {
    return (level == kLevelZero ? 0 : kLevelBytes) + varint_bytes(conditions) +
           varint_bytes(operations) + condition_bytes.size() + operation_bytes.size();
  }

  // Writes size() bytes.
  void write(RawWriter& out) const {
    if (level != kLevelZero) {
      out.raw(encoding::kLevelMark);
      out.u8(static_cast<uint8_t>(level));
    }
    out.varint(conditions);
    out.varint(operations);
    out.raw(condition_bytes);
    out.raw(operation_bytes);
  }

  static constexpr size_t kLevelBytes = encoding::kLevelMark.size() + 1;
};

}  // namespace ram::value

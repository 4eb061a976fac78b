// The encoding of transactions.
//
// Grammar (base/codec.h has u8, varint, bytes; docs/formats/record.md has worked bytes):
//
//   transaction = [80:u8 00:u8 level:u8]  conditions:varint  operations:varint
//                 condition*  operation*
//                 it begins with its level, unless that is 0: no varint begins with these two bytes
//   condition   = head:u8  [table:bytes]  operand*
//   operation   = head:u8  [table:bytes]  [kind:varint]  operand*
//                 the kind follows if it is above 31, and the head then has 31 (kLongHead)
//   operand     = key:bytes | value:bytes | delta:zigzag | revision:varint | until
//                 | rule:u8 | why:u8 | owner:varint | arguments | range, those of its row
//                 (operation_table.h)
//   range       = lower:bytes upper:bytes count:varint
//   arguments   = flags:varint delta:zigzag second:zigzag count:varint strings:bytes
//   until       = form:u8 ms:zigzag [wall_ms:zigzag]
//   head        = kind in bits 0-4; bit 5 (kSameTable): no table follows, it is that of the first
//                 condition, or of the first operation; bits 6 and 7: the step of an operation
//                 (operation.h), 0 in level 0 and in conditions
//
// A part names the table of the *first* part, not of the one before, so that each is encoded
// knowing only the bytes written so far: ram::Batch is two strings and two counts.
//
// transaction_reader.h decodes them. Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/codec.h"
#include "base/headroom_buffer.h"
#include "base/level.h"
#include "ram/status.h"
#include "value/operation.h"
#include "value/operation_table.h"
#include "value/transaction_reader.h"

namespace ram::value {

// These append one condition or operation to `section`, which holds only earlier parts of the same
// sort. They return the level that the part needs; a transaction needs the highest level of its
// parts. Requires: the table, key and value are within their limits.
Level encode(std::string& section, const Condition& condition);
// The first operation is put behind `room` bytes that are left free (base/headroom_buffer.h).
Level encode(std::string& section, const Operation& operation, size_t room = 0);

// Puts a transaction together from its two sections and the number of parts in each.
std::string encode_transaction(size_t conditions, std::string_view condition_section,
                               size_t operations, std::string_view operation_section,
                               Level level = kLevelZero);
// The level that a transaction needs, from its first bytes. A member may send it to others once the
// cluster has that level.
Level level_of(std::string_view transaction);

// Whether the arguments of an operation are as its row says. TransactionReader leaves that to
// check_transaction(), because it takes a walk through them.
bool has_valid_arguments(const Operation& operation);

// Returns kInvalid with a reason unless `bytes` is exactly one well-formed transaction that needs
// no level above `highest`.
Status check_transaction(std::string_view bytes, Level highest = kLevelOfThis);

// Whether an operation of the transaction may need more memory than is used before.
bool may_grow(std::string_view transaction);

}  // namespace ram::value

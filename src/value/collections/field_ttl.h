// The operations on the TTLs of hash fields, from cluster level 3 on. Their rows are in
// field_ttl.cc.
//
// Immutable.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "value/arguments.h"
#include "value/collections/hash.h"
#include "value/collections/hash_fields.h"
#include "value/operation.h"

namespace ram::value {

// Erases fields that are due by the record's stamp: those among the arguments, and the first
// `delta` by rank. Like kExpire, it is safe to repeat. Answer: their number.
inline constexpr OperationKind kExpireFields{36};

// Gives the fields in the arguments the deadline `until`, where the EndRule in `second` allows it.
// A deadline in the past erases them. Answer: a list with one of the numbers below for each.
inline constexpr OperationKind kSetFieldTtls{37};
inline constexpr int64_t kFieldIsAbsent = -2;
inline constexpr int64_t kFieldHasNoTtl = -1;
inline constexpr int64_t kFieldIsUnchanged = 0;
inline constexpr int64_t kFieldIsChanged = 1;
inline constexpr int64_t kFieldIsErased = 2;

// Arguments: field and value, repeated. They get the deadline `until`. Answer: the number of new
// fields, or -1 if a condition does not hold.
inline constexpr OperationKind kHashSetUntil{38};

// For both of these operations, in place of `until`.
inline constexpr uint32_t kRemovesFieldTtls = kFirstOwnFlag;
inline constexpr uint32_t kKeepsFieldTtls = kFirstOwnFlag << 1U;
// For kSetFieldTtls: the list has each field's value, or nothing.
inline constexpr uint32_t kAnswersFieldValues = kFirstOwnFlag << 2U;
// The conditions of kHashSetUntil.
inline constexpr uint32_t kIfNoFieldExists = kFirstOwnFlag << 3U;
inline constexpr uint32_t kIfAllFieldsExist = kFirstOwnFlag << 4U;
inline constexpr uint32_t kIfHashIsAbsent = kFirstOwnFlag << 5U;
inline constexpr uint32_t kIfHashExists = kFirstOwnFlag << 6U;

// As fill_operation(Kind::kHash), with the arguments that add_field() makes.
inline constexpr OperationKind kFillHashWithTtls{39};
void add_field(ArgumentWriter& arguments, const HashField& field);

// What a field of these operations counts towards kTransactionParts.
inline constexpr uint8_t kPartsOfFieldTtl = 4;

inline constexpr std::string_view kFieldTtlEvent = "h hexpire";
inline constexpr std::string_view kPastFieldTtlEvent = "h hdel";

constexpr bool sets_field_deadlines(const Operation& operation) {
  return (operation.kind == kSetFieldTtls || operation.kind == kHashSetUntil) &&
         (operation.flags & (kRemovesFieldTtls | kKeepsFieldTtls)) == 0;
}
// Whether each argument begins with a field.
constexpr bool names_fields(OperationKind kind) {
  return kind >= kHashSet && kind <= kHashSetUntil && kind != kExpireFields;
}

constexpr Operation removal_of_due_fields(std::string_view table, std::string_view key,
                                          size_t limit) {
  return {.kind = kExpireFields, .table = table, .key = key, .delta = static_cast<int64_t>(limit)};
}

}  // namespace ram::value

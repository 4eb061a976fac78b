#include "node/blocking/element_effect.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "value/arguments.h"
#include "value/collections/list.h"
#include "value/collections/sorted_set.h"
#include "value/streams/stream.h"

namespace ram::node {
namespace {

constexpr std::array kLeaveElements = {value::OperationKind::kDropEnd, value::kStreamCreateGroup,
                                       value::kStreamCreateConsumer,   value::kStreamEraseConsumer,
                                       value::kStreamAcknowledge,      value::kStreamClaim,
                                       value::kStreamAutoClaim,        value::kStreamRelease};
constexpr std::array kOnlyRemove = {value::OperationKind::kErase,
                                    value::OperationKind::kTake,
                                    value::OperationKind::kClear,
                                    value::OperationKind::kClearAll,
                                    value::OperationKind::kExpire,
                                    value::OperationKind::kRemove,
                                    value::kListRemove,
                                    value::kListRemoveAt,
                                    value::kSortedSetErase,
                                    value::kSortedSetEraseByRank,
                                    value::kSortedSetEraseByScore,
                                    value::kSortedSetEraseByMember,
                                    value::kStreamErase,
                                    value::kStreamDelete,
                                    value::kStreamDeliver};

uint64_t kept_by_list_trim(const value::Operation& trim) {
  if (trim.delta == 0 && trim.second >= 0) return static_cast<uint64_t>(trim.second) + 1;
  if (trim.delta < 0 && trim.second == -1) return 0 - static_cast<uint64_t>(trim.delta);
  return 0;
}

uint64_t kept_by_stream_trim(const value::Operation& trim, const value::Operation& previous) {
  const bool has_lowest_id =
      value::ArgumentReader(trim).next().find_first_not_of('\0') != std::string_view::npos;
  // XADD with MINID and an automatic id sets a retention time, which spares recent entries.
  const bool is_retention =
      previous.kind == value::kStreamAdd && (previous.flags & value::kStreamAutoId) != 0;
  return has_lowest_id && !is_retention ? 0 : static_cast<uint64_t>(trim.delta);
}

bool is_long_ttl(const value::Until& until) {
  constexpr int64_t kLongMs = 1'000;
  return !until.is_wall && !until.is_same && until.ms >= kLongMs;
}

}  // namespace

ElementEffect element_effect(const value::Operation& operation, const value::Operation& previous) {
  constexpr uint64_t kAll = ElementEffect::kAll;
  const value::OperationKind kind = operation.kind;
  if (kind == value::kListPop || kind == value::kSortedSetPop) return {.adds = 0};
  if (kind == value::kListPush) return {.adds = operation.count, .keeps = kAll};
  if (kind == value::kListPushHand || kind == value::kStreamAdd) return {.adds = 1, .keeps = kAll};
  if (kind == value::kSortedSetAdd) return {.adds = operation.count / 2};
  if (kind == value::kListTrim) return {.adds = 0, .keeps = kept_by_list_trim(operation)};
  if (kind == value::kStreamTrim || kind == value::kStreamTrimByGroups) {
    return {.adds = 0, .keeps = kept_by_stream_trim(operation, previous)};
  }
  if (kind == value::OperationKind::kSetEnd) {
    return {.adds = 0, .keeps = is_long_ttl(operation.until) ? kAll : 0};
  }
  if (std::ranges::count(kLeaveElements, kind) > 0) return {.adds = 0, .keeps = kAll};
  if (std::ranges::count(kOnlyRemove, kind) > 0) return {.adds = 0};
  return {};
}

}  // namespace ram::node

// The operations on streams. Their rows are in stream.cc, stream_groups.cc and stream_deletion.cc.
// Ids in arguments and answers are id_bytes() (stream_id.h).
//
// Immutable.
#pragma once

#include <cstdint>
#include <string>

#include "base/codec.h"
#include "value/forecast.h"
#include "value/operation.h"

namespace ram::value {

// The most entries that one operation delivers, or examines in order to claim them.
inline constexpr uint64_t kStreamDeliveryEntriesMax = 10'000;
// It also stops after the entry with which it reaches so many bytes.
inline constexpr uint64_t kStreamDeliveryBytesMax = uint64_t{8} << 20;

// ---- entries ----

// Arguments: field and value, repeated. The id is `delta`-`second`, read as unsigned. Answer: the
// id. Fails with kOutOfRange if it is not above the last id, and with kOverflow if no id is.
inline constexpr OperationKind kStreamAdd{128};
inline constexpr uint32_t kStreamAutoId = kFirstOwnFlag;              // from the record's wall time
inline constexpr uint32_t kStreamAutoSequence = kFirstOwnFlag << 1U;  // `second` is ignored
inline constexpr uint32_t kStreamIfExists = kFirstOwnFlag << 2U;      // else it answers nothing

// Removes the oldest entries: those below the id in its argument, and all but the newest `delta`.
// Answer: their number.
inline constexpr OperationKind kStreamTrim{129};
// It removes at most `second` entries. Unless those are all, it rounds their number down to a
// multiple of kStreamTrimBatch. If trims_large_partial_batches(), it rounds only if the entries
// that this spares have less than kStreamTrimBatchBytes. Each counts as its stored fields and the
// overhead, which is about what an entry adds to a node of a Redis stream.
inline constexpr uint32_t kStreamTrimInBatches = kFirstOwnFlag;
inline constexpr uint64_t kStreamTrimBatch = 100;
inline constexpr uint64_t kStreamTrimBatchBytes = 4'096;
inline constexpr uint64_t kStreamTrimEntryOverhead = 12;
ElementRule stream_trim_effect;  // also of kStreamTrimByGroups

// Arguments: ids. Answer: the number of entries that existed.
inline constexpr OperationKind kStreamErase{130};

// Arguments: the last id, and the highest deleted id (0-0: unchanged). `delta` is the number of
// entries ever added (negative: unchanged). Fails with kNoKey; with kOutOfRange if an entry has a
// higher id; and with kConditionFailed if there are more than `delta` entries.
inline constexpr OperationKind kStreamSetLastId{131};
// With this in `second`, it first fails with kExists if a deleted entry had a higher id.
inline constexpr int64_t kStreamNotBelowDeleted = 1;

// ---- groups ----

// The first argument of these operations is a group's name. If one cannot run, it changes nothing,
// and its answer has one of these numbers. Its value then has two arguments, the key and the group;
// for kStreamRefused it is the text that kStreamCheck was given.
inline constexpr int64_t kStreamLacksKey = -1;
inline constexpr int64_t kStreamLacksGroup = -2;
inline constexpr int64_t kStreamRefused = -3;

// Arguments: a group and a text. Unless it lacks what its flags ask for, it answers the text as
// kStreamRefused, or nothing if that is empty. An answer also fills the hand, and while the hand is
// full, kStreamCheck and kStreamDeliver do nothing. So a read of several streams is all or nothing.
inline constexpr OperationKind kStreamCheck{132};
inline constexpr uint32_t kStreamNeedsKey = kFirstOwnFlag;
inline constexpr uint32_t kStreamNeedsGroup = kFirstOwnFlag << 1U;

// Arguments: group, last delivered id. `delta` is the number of entries read (negative: unknown).
// The first fails with kExists.
inline constexpr OperationKind kStreamCreateGroup{133};
inline constexpr OperationKind kStreamSetGroup{134};
inline constexpr uint32_t kStreamAtLastId = kFirstOwnFlag;  // instead of the argument
inline constexpr uint32_t kStreamCreatesKey = kFirstOwnFlag << 1U;
// Answer: 1.
inline constexpr OperationKind kStreamEraseGroup{135};
// Arguments: group, consumer. Answers: 1 if it is new; the number of its pending entries.
inline constexpr OperationKind kStreamCreateConsumer{136};
inline constexpr OperationKind kStreamEraseConsumer{137};

// Arguments: group, consumer, id. Delivers at most `delta` new entries, and stops at `second`
// bytes. Answer: nothing if there are none; else a list of the key, and each entry's id and fields.
// It and the claims create the consumer, and reset its idle time, in either case.
inline constexpr OperationKind kStreamDeliver{138};
inline constexpr uint32_t kStreamNoAck = kFirstOwnFlag;
// Delivers the consumer's pending entries above the id instead, and always answers a list. The
// fields of a deleted entry are nothing.
inline constexpr uint32_t kStreamRedeliver = kFirstOwnFlag << 1U;

// Arguments: group, ids. Answer: the number of entries that were pending.
inline constexpr OperationKind kStreamAcknowledge{139};

// Arguments: group, consumer, a lower bound for the group's last delivered id, a claim_time(),
// and ids. Claims those that have been idle for `delta` ms, and sets their delivery counts to
// `second` (negative: adds 1). The time is their new idle time. Answer: a list of ids and fields.
inline constexpr OperationKind kStreamClaim{140};
// The fields are nothing, and the delivery counts do not rise.
inline constexpr uint32_t kStreamJustId = kFirstOwnFlag;
inline constexpr uint32_t kStreamForce = kFirstOwnFlag << 1U;  // also entries that are not pending
inline constexpr uint32_t kStreamEvenDeleted = kFirstOwnFlag << 2U;  // also entries that are gone
inline constexpr uint32_t kStreamAtWallTime = kFirstOwnFlag << 3U;   // the time is that of delivery
// Fails with kConditionFailed if an entry has not been idle long enough.
inline constexpr uint32_t kStreamAllAreIdle = kFirstOwnFlag << 4U;
inline std::string claim_time(int64_t ms) {
  std::string bytes;
  Writer(bytes).i64(ms);
  return bytes;
}

// Arguments: group, consumer, the id to start at. Claims at most `second` entries that have been
// idle for `delta` ms. It may have kStreamJustId. Answer: a list of the id to continue at, the list
// that kStreamClaim answers, and a list of the pending ids that were dropped as deleted.
inline constexpr OperationKind kStreamAutoClaim{141};

// ---- level 3 ----

// Arguments: group, ids. Answer: a list with one of the numbers below for each id. An empty id
// stands for an invalid one, and fails with kNotANumber unless the key or the group is absent.
inline constexpr OperationKind kStreamDelete{142};
inline constexpr int64_t kStreamEntryNotFound = -1;
inline constexpr int64_t kStreamEntryDeleted = 1;
inline constexpr int64_t kStreamEntryKept = 2;
// The ids stop being pending in all groups. It overrides the next flag.
inline constexpr uint32_t kStreamDropsPending = kFirstOwnFlag;
// An entry is kept if any group has yet to read or to acknowledge it.
inline constexpr uint32_t kStreamOnlyAcknowledged = kFirstOwnFlag << 1U;
// Only ids that are pending in the group are found, and they are acknowledged first. Without this
// flag the group is ignored.
inline constexpr uint32_t kStreamAcknowledges = kFirstOwnFlag << 2U;

// Like kStreamTrim, with one of the first two flags above. It removes at most `second` entries.
inline constexpr OperationKind kStreamTrimByGroups{143};
// With kStreamOnlyAcknowledged it stops early once it has skipped so many pending entries, or has
// removed so many runs of adjacent entries.
inline constexpr uint64_t kStreamTrimSkippedMax = 100'000;
inline constexpr uint64_t kStreamTrimRunsMax = 10'000;

// Arguments: group, ids. They stay pending, but without a consumer, and get the delivery count
// `second` (negative: unchanged). It may have kStreamForce and kStreamEvenDeleted. Answer: their
// number, or what is lacking.
inline constexpr OperationKind kStreamRelease{144};
inline constexpr uint32_t kStreamUndoesDelivery = kFirstOwnFlag;  // "unchanged" means one less

}  // namespace ram::value

// The numbers of Redis' RDB format, which its snapshot files and the payloads of DUMP share.
// docs/formats/rdb.md says what ram reads and writes.
#pragma once

#include <cstddef>
#include <cstdint>

namespace ram::resp::rdb {

// Types from 22 on, and opcodes below 244, depend on the vendor.
enum class Vendor : uint8_t { kRedis, kValkey };
inline constexpr uint64_t kFirstValkeyVersion = 80;

enum Type : uint8_t {
  kString = 0,
  kList = 1,
  kSet = 2,
  kSortedSetOfText = 3,
  kHash = 4,
  kSortedSet = 5,
  kModule = 7,
  kHashZipmap = 9,
  kListZiplist = 10,
  kSetIntset = 11,
  kSortedSetZiplist = 12,
  kHashZiplist = 13,
  kListOfZiplists = 14,
  kStream = 15,
  kHashListpack = 16,
  kSortedSetListpack = 17,
  kListOfListpacks = 18,
  kStreamWithCounters = 19,  // Redis 7.0
  kSetListpack = 20,
  kStreamWithActiveTimes = 21,  // Redis 7.2
  kValkeyHashWithTtls = 22,     // Valkey 9.0
  kEarlyHashWithTtls = 22,      // the release candidates of Redis 7.4
  kEarlyHashListpackWithTtls = 23,
  kHashWithTtls = 24,  // Redis 7.4
  kHashListpackWithTtls = 25,
  kStreamWithProducers = 26,  // Redis 8.6
  kStreamWithReleased = 27,   // Redis 8.8
  kArray = 28,
  kTemplateListpack = 29,  // Redis 8.10: hashes with a template of field names
  kTemplateListpackById = 30,
  kTemplateArray = 31,
  kTemplateArrayById = 32,
  kRateLimiter = 33,  // only in a Redis that was built with ENABLE_GCRA
};

enum Opcode : uint8_t {
  kEnterpriseIdleTime = 107,  // this and the next: Redis Enterprise
  kEnterpriseSlot = 121,
  kHashTemplate = 242,             // Redis 8.10
  kKeyMetadataOrSlotImport = 243,  // the first in Redis 8.6, the second in Valkey 9.0
  kSlotInfo = 244,
  kFunction = 245,
  kModuleAux = 247,
  kIdleTime = 248,
  kFrequency = 249,
  kAux = 250,
  kResizeDb = 251,
  kDeadlineMs = 252,
  kDeadlineSeconds = 253,
  kSelectDb = 254,
  kEndOfFile = 255,
};

// The first byte of a length, or of a string that is not stored as it is.
enum Encoding : uint8_t {
  kLength14 = 0x40,  // with the high bits of the length
  kLength32 = 0x80,
  kLength64 = 0x81,
  kInt8 = 0xc0,
  kInt16 = 0xc1,
  kInt32 = 0xc2,
  kLzf = 0xc3,
};

// The flags of an entry in a stream's listpack.
inline constexpr int64_t kEntryIsDeleted = 1;
inline constexpr int64_t kEntryHasMasterFields = 2;

inline constexpr size_t kChecksumBytes = 8;

}  // namespace ram::resp::rdb

#include "disk/format.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <charconv>

#include "base/fields.h"
#include "base/random.h"

namespace ram::disk {
namespace {

void fields(auto io, Is<Identity> auto& identity) {
  io(identity.cluster, identity.member, identity.name);
}

}  // namespace

std::string segment_name(uint64_t number) {
  return std::string(kSegmentPrefix) + std::to_string(number);
}

std::string snapshot_name(uint64_t number) {
  return std::string(kSnapshotPrefix) + std::to_string(number);
}

uint64_t file_number(std::string_view name, std::string_view prefix) {
  constexpr size_t kDigitsMax = 18;  // so that later numbers cannot overflow
  if (!name.starts_with(prefix)) return 0;
  name.remove_prefix(prefix.size());
  uint64_t number = 0;
  std::from_chars(name.data(), name.data() + name.size(), number);
  return name.size() <= kDigitsMax && name == std::to_string(number) ? number : 0;
}

uint64_t checksum(std::string_view bytes, FileSeed seed, uint64_t offset) {
  // XXH3's own seed would derive a secret for each sector.
  return XXH3_64bits(bytes.data(), bytes.size()) ^
         mix64(mix64(mix64(seed.member.value) ^ seed.number) ^ offset);
}

void write_preamble(Writer& out, std::string_view magic, const Identity& identity) {
  out.raw(magic);
  out.u32(kFormatVersion);
  fields(FieldWriter(out), identity);
}

Identity read_preamble(Reader& in, std::string_view magic) {
  if (in.raw(magic.size()) != magic || in.u32() != kFormatVersion) in.fail();
  Identity identity;
  fields(FieldReader(in), identity);
  return identity;
}

std::string describe(const Damage& damage, const std::string& directory) {
  return directory + "/" + damage.file + " at offset " + std::to_string(damage.offset) + ": " +
         damage.cause;
}

}  // namespace ram::disk

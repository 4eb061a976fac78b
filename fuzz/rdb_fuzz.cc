// What `ram load` reads as an RDB file, and RESTORE as a payload. Random bytes hardly ever have the
// right checksum, so a payload gets it here. A file's commands precede its checksum anyway.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/check.h"
#include "resp/rdb/payload.h"
#include "resp/rdb/rdb_file.h"
#include "resp/rdb/rdb_output.h"

namespace {

using namespace ram;
namespace rdb = resp::rdb;

class Digest final : public rdb::CommandSink {
 public:
  void command(std::span<const std::string_view> words) override {
    RAM_CHECK(words.size() >= 2);
    for (const std::string_view word : words) sum = rdb::crc64(sum + 1, word);
    if (words[0] == "SET") value = words[2];
  }
  void left_out(std::string_view what) override { sum = rdb::crc64(sum + 2, what); }

  uint64_t sum = 0;
  std::string value;
};

// The commands and the verdict, when the bytes arrive in pieces of that size.
std::string read_as_file(std::string_view bytes, size_t piece) {
  rdb::Input input([&bytes, piece](std::span<char> to) {
    const size_t size = bytes.copy(to.data(), std::min(piece, to.size()));
    bytes.remove_prefix(size);
    return Result<size_t>(size);
  });
  Digest digest;
  const Result<rdb::FileInfo> file = rdb::read_file(input, digest);
  return std::to_string(digest.sum) + file.status().message();
}

void read_as_payload(std::string payload, uint16_t version) {
  rdb::seal(payload, version);
  (void)rdb::functions_of_payload(payload);
  Digest first;
  if (!rdb::read_payload(payload, "key", first).ok() || first.value.empty()) return;
  Digest second;
  RAM_CHECK(rdb::read_payload(rdb::string_payload(first.value), "key", second).ok());
  RAM_CHECK(second.value == first.value);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string bytes(reinterpret_cast<const char*>(data), size);
  if (rdb::is_rdb(bytes)) {
    RAM_CHECK(read_as_file(bytes, SIZE_MAX) == read_as_file(bytes, 7));
    return 0;
  }
  Digest digest;
  (void)rdb::read_payload(bytes, "key", digest);
  read_as_payload(bytes, rdb::kVersionOfRedis7);
  read_as_payload(bytes, 80);  // Valkey's
  return 0;
}

// The input edits the files of a data directory, and may correct their checksums, so that it
// reaches the decoders. Loading must end, and what loads as intact must load the same after a
// restart. A rescue must end too, and give no wrong value unless a checksum was corrected.
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/codec.h"
#include "disk/format.h"
#include "disk/testing/simulated_file_system.h"
#include "disk/testing/test_directory.h"
#include "node/persistence/rescue.h"
#include "node/testing/rescue_sample.h"

namespace ram::disk {
namespace {

constexpr Sizes kFuzzSizes{.page_bytes = 512, .segment_bytes = 2048, .load_bytes = 1024};

SimulatedFileSystem sample_files() {
  SimulatedFileSystem files;
  TestDirectory directory(files, kFuzzSizes);
  directory.bootstrap();
  directory.save({"one"});
  for (uint64_t index = 2; index < 6; ++index) {
    directory.save_vote({Term(index), NodeId(1)});
    directory.add(index, std::string(index == 4 ? 700 : 5, 'x'));
    directory.settle();
    directory.set_applied(LogIndex(index));
  }
  return files;
}

// Corrects the checksum of the sector at `offset`, of the manifest, or of each snapshot frame.
void reseal(const std::string& name, std::string& bytes, size_t offset) {
  const auto seal = [&](size_t from, size_t size, size_t at, FileSeed seed, uint64_t position) {
    if (from + size > bytes.size() || at + 8 > bytes.size()) return;
    const uint64_t sum = checksum(std::string_view(bytes).substr(from, size), seed, position);
    std::memcpy(&bytes[at], &sum, sizeof sum);
  };
  if (const uint64_t number = file_number(name, kSegmentPrefix)) {
    seal(offset, 504, offset + 504, {offset ? test_identity().member : NodeId(), number}, offset);
  } else if (name != kManifestName) {
    for (size_t frame = 0; frame + 16 <= bytes.size();) {
      const size_t size = Reader(std::string_view(bytes).substr(frame)).u32();
      seal(frame + 16, size, frame + 8, {frame ? test_identity().member : NodeId(), 1}, frame);
      frame += 16 + size;
    }
  } else if (bytes.size() >= 8) {
    seal(0, bytes.size() - 8, bytes.size() - 8, {}, 0);
  }
}

// True: it has corrected a checksum.
bool edit(SimulatedFileSystem& files, Reader& in, size_t reach) {
  const Strings names = files.names();
  const std::string& name = names[in.u8() % names.size()];
  std::string bytes = files.content(name);
  const unsigned action = in.u8() % 16U;
  if (action == 0 || bytes.empty()) {
    files.erase(name);
    return false;
  }
  const size_t sector = in.u8() % ((bytes.size() - 1) / kSectorBytes + 1) * kSectorBytes;
  const size_t at = (sector + in.u8() % reach) % bytes.size();
  bytes[at] = static_cast<char>(in.u8());
  if (action == 1) bytes.resize(at);
  if (action == 2) bytes.replace(sector, kSectorBytes, kSectorBytes, '\0');
  if (action > 3) reseal(name, bytes, sector);
  files.set_content(name, std::move(bytes));
  return action > 3;
}

void load_edited(Reader in) {
  static const SimulatedFileSystem sample = sample_files();
  SimulatedFileSystem files = sample;
  // The fields are near the start of a sector.
  for (int edits = 0; edits < 4 && !in.rest().empty(); ++edits) edit(files, in, 100);
  TestDirectory directory(files, kFuzzSizes);
  const LoadedStrings first = directory.load_all();
  RAM_CHECK(stored_name(files).ok() == directory.failure().ok());
  const Contents& contents = first.contents;
  if (!contents.identity.member || !contents.damage.empty() || contents.given_up) return;
  directory.resume();
  const LoadedStrings second = directory.load_all();
  RAM_CHECK(second.contents.damage.empty());
  RAM_CHECK(second.strings == first.strings);
}

void rescue_edited(Reader in) {
  static const node::testing::RescueSample sample;
  SimulatedFileSystem files = sample.files();
  bool is_forged = false;
  for (int edits = 0; edits < 4 && !in.rest().empty(); ++edits) is_forged |= edit(files, in, 256);
  const Result<node::Rescued> rescued = node::rescue(files, /*has_damaged_files=*/false);
  if (!rescued.ok() || is_forged) return;
  for (const auto& value : node::testing::values_of(rescued->slot->current())) {
    RAM_CHECK(value.first.first.starts_with("lost-table-") || sample.has_had(value));
  }
}

}  // namespace
}  // namespace ram::disk

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const ram::Reader input({reinterpret_cast<const char*>(data), size});
  ram::disk::load_edited(input);
  ram::disk::rescue_edited(input);
  return 0;
}

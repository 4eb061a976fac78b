#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <string>

#include "base/codec.h"
#include "base/random.h"
#include "disk/format.h"
#include "disk/testing/simulated_file_system.h"
#include "disk/testing/test_directory.h"

namespace ram::disk {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

// A snapshot of two entries, and ten batches of one entry. The last three are in log-2.
class DamagedFiles : public testing::Test {
 protected:
  static constexpr uint64_t kLastBatch = 3072;
  static constexpr uint64_t kErasedEnd = 3072;  // of the two batches that the snapshot replaces

  DamagedFiles() {
    TestDirectory directory(files_);
    directory.bootstrap();
    for (char letter = 'a'; letter < 'k'; ++letter) {
      written_.emplace_back(600, letter);
      directory.add(written_.size(), written_.back());
      if (written_.size() == 2) directory.save(written_);
      directory.settle();
      directory.set_applied(LogIndex(written_.size()));
    }
  }

  LoadedStrings load() { return TestDirectory(files_).load_all(); }

  void zero(const std::string& name, uint64_t offset, uint64_t bytes) {
    files_.set_content(name, std::string(files_.content(name)).replace(offset, bytes, bytes, '\0'));
  }

  // Returns the length of the readable prefix.
  size_t expect_damage(const std::string& where) {
    const LoadedStrings found = load();
    EXPECT_THAT(found.contents.damage, HasSubstr("/data/" + where));
    EXPECT_EQ(found.contents.identity, test_identity());
    EXPECT_EQ(std::ranges::mismatch(found.strings, written_).in1, found.strings.end());
    return found.strings.size();
  }

  SimulatedFileSystem files_;
  Strings written_;
};

TEST_F(DamagedFiles, AnyFlippedBitIsFound) {
  for (const std::string& name : files_.names()) {
    const uint64_t stride = name.starts_with(kSegmentPrefix) ? 251 : 9;
    for (uint64_t bit = 0; bit < files_.content(name).size() * 8 && !HasFailure(); bit += stride) {
      if (name == "log-1" && bit / 8 >= kTestSizes.page_bytes && bit / 8 < kErasedEnd) continue;
      SCOPED_TRACE(bit);
      files_.flip_bit(name, bit);
      expect_damage(name);
      files_.flip_bit(name, bit);
    }
  }
  EXPECT_EQ(load().strings, written_);
}

TEST_F(DamagedFiles, AnyShortOrMissingFileIsFound) {
  for (const std::string& name : files_.names()) {
    const std::string whole = files_.content(name);
    for (size_t bytes = 0; bytes < whole.size(); bytes += 256) {
      files_.set_content(name, whole.substr(0, bytes));
      expect_damage(name);
    }
    files_.erase(name);
    expect_damage(name);
    files_.set_content(name, whole);
  }
}

TEST_F(DamagedFiles, APassingReadErrorCostsOnlyARestart) {
  for (uint64_t reads = 0; reads < 28; ++reads) {
    files_.fail_read(reads);
    expect_damage("");
    EXPECT_EQ(load().contents.damage, "");
  }
}

TEST_F(DamagedFiles, ABadSectorInTheLastBatchIsNoTornWrite) {
  files_.flip_bit("log-2", kLastBatch * 8 + 200);
  EXPECT_EQ(expect_damage("log-2 at offset 3072: wrong checksum"), 9U);
}

TEST_F(DamagedFiles, ZerosAreATornWriteOnlyInTheLastBatch) {
  const SimulatedFileSystem intact = files_;
  for (const uint64_t offset : {kLastBatch, kLastBatch + 512}) {
    files_ = intact;
    zero("log-2", offset, 512);
    EXPECT_EQ(load().contents.damage, "");
    EXPECT_EQ(load().strings.size(), 9U);
    zero("log-2", offset - 1024, 512);
    EXPECT_EQ(expect_damage("log-2 at offset " + std::to_string(offset - 1024)), 8U);
  }
  files_ = intact;
  zero("log-1", 7168, 1024);
  EXPECT_EQ(expect_damage("log-1 at offset 7168"), 6U);
}

TEST_F(DamagedFiles, ZerosAreDamageOnceARestartHasSeenTheBatch) {
  TestDirectory directory(files_);
  directory.load_all();
  directory.resume();
  directory.settle();
  zero("log-2", kLastBatch, 1024);
  expect_damage("log-2");
}

TEST_F(DamagedFiles, MisplacedSectorsAreFound) {
  files_.set_content("log-2", files_.content("log-2").substr(0, 1024) +
                                  files_.content("log-1").substr(kErasedEnd) +
                                  std::string(kErasedEnd - 1024, '\0'));
  EXPECT_EQ(expect_damage("log-2 at offset 1024"), 7U);
}

TEST_F(DamagedFiles, EverythingIsReadWithoutAManifest) {
  files_.erase("manifest");
  files_.set_content("snapshot-2", "unfinished");
  EXPECT_EQ(expect_damage("manifest"), written_.size());
  EXPECT_EQ(*stored_name(files_), "a");
  files_.erase("log-1");
  EXPECT_EQ(expect_damage("log-2"), 2U);
}

TEST_F(DamagedFiles, TheyCountUntilANewSnapshotIsSaved) {
  files_.erase("manifest");
  TestDirectory directory(files_);
  directory.load_all();
  directory.begin_log(test_identity(8));
  directory.add(2, "later");
  directory.settle();
  EXPECT_EQ(expect_damage("manifest"), written_.size());
  directory.save({"new"});
  directory.settle();
  EXPECT_THAT(files_.names(), ElementsAre("log-4", "log-5", "manifest", "snapshot-2"));
  EXPECT_THAT(load().strings, ElementsAre("new", "later"));
}

TEST_F(DamagedFiles, ARecoveryKeepsThem) {
  files_.erase("log-2");
  TestDirectory directory(files_);
  const Strings prefix = directory.load_all().strings;
  directory.begin_log(test_identity(8));
  directory.save(prefix, {.keeps_old_files = true});
  directory.settle();
  EXPECT_EQ(load().contents.damage, "");
  directory.remove_files();
  directory.settle();
  EXPECT_THAT(files_.names(), ElementsAre("log-1.damaged", "log-3.damaged", "snapshot-1.damaged"));
}

// Only the node can tell that files with valid checksums are damaged.
TEST_F(DamagedFiles, NoCrashLosesAFileThatIsToBeKept) {
  using Keep = SimulatedFileSystem::Keep;
  const SimulatedFileSystem before = files_;
  Random random(1);
  for (const bool starts_empty : {false, true}) {
    const auto recover = [&] {
      TestDirectory directory(files_);
      const bool is_old = directory.load_all().contents.identity == test_identity();
      if (!directory.failure().ok()) return false;
      if (is_old && starts_empty) directory.set_files_aside();
      directory.begin_log(test_identity(8));
      directory.save({"new"}, {.keeps_old_files = is_old && !starts_empty});
      return directory.settle();
    };
    for (const Keep keep : {Keep::kNone, Keep::kAll, Keep::kRandom}) {
      bool is_done = false;
      for (uint64_t count = 0; !is_done; ++count) {
        SCOPED_TRACE(count);
        files_ = before;
        files_.crash_after(count);
        is_done = recover();
        files_.lose_power(keep, random);
        ASSERT_TRUE(recover());
        for (const std::string name : {"log-1", "log-2", "snapshot-1"}) {
          ASSERT_THAT(files_.names(), testing::Contains(name + ".damaged"));
          ASSERT_TRUE(files_.content(name + ".damaged") == before.content(name)) << name;
        }
      }
    }
  }
}

TEST_F(DamagedFiles, OnlyTheFirstSnapshotKeepsFilesAndItOverwritesNone) {
  files_.set_content("log-1.damaged", "the operator's copy");
  TestDirectory directory(files_);
  directory.load_all();
  directory.begin_log(test_identity(8));
  for (int round = 0; round < 2; ++round) {
    directory.save({"new"}, {.keeps_old_files = true});
    directory.settle();
  }
  EXPECT_EQ(files_.content("log-1.damaged"), "the operator's copy");
  EXPECT_THAT(files_.names(), ElementsAre("log-1.damaged", "log-1.damaged.damaged", "log-2.damaged",
                                          "log-3.damaged", "log-4", "log-5", "manifest",
                                          "snapshot-1.damaged", "snapshot-3"));
}

TEST_F(DamagedFiles, ARebuiltManifestDoesNotMakeThemLeftovers) {
  files_.erase("manifest");
  files_.flip_bit("log-2", 200);
  TestDirectory directory(files_);
  directory.load_all();
  directory.give_up_id("heir");
  directory.settle();
  EXPECT_EQ(directory.load_all().contents.damage, "");
  directory.begin_log(test_identity(8));
  directory.settle();
  EXPECT_THAT(files_.names(), testing::Contains("log-2.damaged"));
}

TEST_F(DamagedFiles, ANewerVersionIsRefused) {
  std::string manifest = "ram-man\n";
  Writer(manifest).u32(kFormatVersion + 1);
  Writer(manifest).u64(checksum(manifest, {}, 0));
  files_.set_content("manifest", manifest);
  EXPECT_THAT(stored_name(files_).status().message(),
              HasSubstr("/data was written by a newer version"));
  TestDirectory directory(files_);
  directory.load_all();
  EXPECT_EQ(directory.failure().code(), Code::kInvalid);
}

}  // namespace
}  // namespace ram::disk

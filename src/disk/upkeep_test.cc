// What a directory does about replaced entries, lost or damaged files, and a small volume.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "disk/testing/simulated_file_system.h"
#include "disk/testing/test_directory.h"

namespace ram::disk {
namespace {

class Upkeep : public testing::Test {
 protected:
  Upkeep() { directory_.bootstrap(); }

  // One batch for each entry. A segment has seven.
  void add(size_t count, const std::string& text = std::string(600, 'x')) {
    for (; count > 0; --count) {
      written_.push_back(text);
      directory_.add(written_.size(), text);
      directory_.settle();
    }
  }
  // The same, but the next add() supersedes them.
  void add_uncommitted(size_t count, const std::string& text) {
    add(count, text);
    written_.resize(written_.size() - count);
  }
  void save() { save_first(written_.size()); }
  void save_first(size_t count) {
    directory_.save({written_.begin(), written_.begin() + static_cast<ptrdiff_t>(count)});
    directory_.settle();
  }
  // Long enough for a check, and for the first reread of new files.
  bool watch() { return directory_.watch_for(20); }
  bool has_text(const std::string& text) const {
    return std::ranges::any_of(files_.names(), [&](const std::string& name) {
      return files_.content(name).find(text) != std::string::npos;
    });
  }
  LoadedStrings restart() const {
    SimulatedFileSystem copy = files_;
    copy.restart();
    return TestDirectory(copy).load_all();
  }
  void expect_whole() const {
    const LoadedStrings found = restart();
    EXPECT_EQ(found.contents.damage, "");
    EXPECT_TRUE(found.strings == written_) << "entries are lost";
  }
  void expect_repair(const std::string& name) {
    EXPECT_TRUE(watch());
    EXPECT_THAT(directory_.summary().damage, testing::StartsWith("/data/" + name + " "));
    add(1);
    save();
    EXPECT_TRUE(watch());
    EXPECT_FALSE(directory_.is_damaged());
    expect_whole();
  }

  SimulatedFileSystem files_;
  TestDirectory directory_{files_};
  Strings written_;
};

TEST_F(Upkeep, WhatASnapshotReplacesIsNeitherKeptNorRead) {
  add(1, "secret");
  written_.back() = "deleted";
  const size_t offset = files_.content("log-1").find("secret");
  files_.set_capacity(files_.used_bytes() + kTestSizes.page_bytes);  // no room for a segment
  save();
  EXPECT_FALSE(has_text("secret"));
  add(2);
  files_.flip_bit("log-1", 8 * offset);
  EXPECT_TRUE(watch());
  EXPECT_FALSE(directory_.is_damaged());
  expect_whole();
}

TEST_F(Upkeep, ASnapshotKeepsTheBatchesAfterIt) {
  for (size_t covered = 1; covered <= 20; ++covered) {
    add(2);
    save_first(covered);
    expect_whole();
  }
}

TEST_F(Upkeep, SupersededEntriesDoNotOutliveASnapshot) {
  add(1);
  add_uncommitted(3, "secret");
  add(1);
  save();
  EXPECT_FALSE(has_text("secret"));
  expect_whole();
}

TEST_F(Upkeep, ASnapshotDropsTheOldCopyOfARewrittenEntry) {
  add(1);
  add_uncommitted(1, "old copy");
  add(1);
  save_first(1);
  EXPECT_FALSE(has_text("old copy"));
  expect_whole();
}

TEST_F(Upkeep, ASnapshotLeavesNoGapBeforeEntriesThatTheirOwnBatchSupersedes) {
  add(1);
  add_uncommitted(1, "superseded");
  directory_.add(3, "superseded");
  add(1);
  save_first(1);
  expect_whole();
}

TEST_F(Upkeep, AfterARestartASnapshotLeavesNoGapBeforeSupersededEntries) {
  add(2);
  add_uncommitted(14, "superseded");
  add(3);
  for (ptrdiff_t covered = 2; covered <= 5; ++covered) {
    SimulatedFileSystem files = files_;
    for (int start = 0; start < 3; ++start) {
      files.restart();
      TestDirectory directory(files);
      const LoadedStrings found = directory.load_all();
      ASSERT_EQ(found.contents.damage, "") << covered << " entries are in the snapshot";
      ASSERT_TRUE(found.strings == written_) << "entries are lost";
      directory.resume();
      directory.save({written_.begin(), written_.begin() + covered});
      directory.settle();
    }
  }
}

TEST_F(Upkeep, AGapAfterTheSnapshotIsDamage) {
  add(1);
  save();
  directory_.add(3, "after the gap");
  directory_.settle();
  const LoadedStrings found = restart();
  EXPECT_THAT(found.contents.damage, testing::HasSubstr("entries are missing"));
  EXPECT_EQ(found.strings, written_);
}

TEST_F(Upkeep, AnErasedLogIsReadWithoutAManifest) {
  add(2);
  save();
  add(2);
  files_.erase("manifest");
  EXPECT_EQ(restart().strings, written_);
}

// Each has a snapshot, a closed segment, one that is being written, and a spare.
class UpkeepOfEachFile : public Upkeep, public testing::WithParamInterface<const char*> {
 protected:
  UpkeepOfEachFile() {
    add(1);
    save();
    add(8);
  }
};

TEST_P(UpkeepOfEachFile, ItIsSavedAgainWhenItIsDeleted) {
  files_.erase(GetParam());
  expect_repair(GetParam());
}

TEST_P(UpkeepOfEachFile, ItIsSavedAgainWhenItIsReplaced) {
  files_.replace_by_copy(GetParam());
  expect_repair(GetParam());
}

TEST_P(UpkeepOfEachFile, ItIsSavedAgainWhenItIsCutShort) {
  const std::string whole = files_.content(GetParam());
  files_.set_content(GetParam(), whole.substr(0, whole.size() - 1));
  expect_repair(GetParam());
}

TEST_P(UpkeepOfEachFile, ItIsSavedAgainWhenABitFlips) {
  const std::string name = GetParam();
  files_.flip_bit(name, 8 * files_.content(name).find_last_not_of('\0'));
  expect_repair(name);
  EXPECT_EQ(directory_.summary().damaged_files, 1U);
}

INSTANTIATE_TEST_SUITE_P(Files, UpkeepOfEachFile,
                         testing::Values("snapshot-1", "log-1", "log-2", "log-3"));

TEST_F(Upkeep, ASnapshotThatIsReplacedIsSavedAgain) {
  add(1);
  save();
  files_.replace_by_copy("snapshot-1");
  expect_repair("snapshot-1");
}

TEST_F(Upkeep, ADamagedManifestIsWrittenAgain) {
  add(1);
  files_.flip_bit("manifest", 200);
  expect_repair("manifest");
}

TEST_F(Upkeep, FilesAreRereadOnceAnHourThoughTheLogGrows) {
  add(1, "first");
  EXPECT_TRUE(watch());
  files_.flip_bit("log-1", 8 * files_.content("log-1").find("first"));
  add(1);
  EXPECT_TRUE(directory_.watch_for(3'570));
  EXPECT_FALSE(directory_.is_damaged()) << "the files were reread too soon";
  EXPECT_TRUE(directory_.watch_for(30));
  EXPECT_TRUE(directory_.is_damaged());
}

TEST_F(Upkeep, ANewSnapshotIsRereadSoon) {
  add(1, "first");
  EXPECT_TRUE(watch());
  save();
  files_.flip_bit("snapshot-1", 8 * files_.content("snapshot-1").find("first"));
  expect_repair("snapshot-1");
}

TEST_F(Upkeep, ADeletedFileIsFoundBetweenRereads) {
  add(1);
  save();
  EXPECT_TRUE(watch());
  files_.erase("snapshot-1");
  expect_repair("snapshot-1");
}

TEST_F(Upkeep, NoBatchIsAcknowledgedFromAReplacedSegment) {
  add(1);
  files_.replace_by_copy("log-1");
  written_.emplace_back("later");
  const Ticket ticket = directory_.add(2, "later");
  EXPECT_TRUE(directory_.settle());
  EXPECT_LT(directory_.synced(), ticket);
  EXPECT_TRUE(directory_.settle());
  EXPECT_EQ(directory_.synced(), ticket);
  expect_whole();
}

TEST_F(Upkeep, AnOlderCopyOfASegmentIsDamageAtARestart) {
  add(1);
  const std::string older = files_.content("log-1");
  add(1);
  files_.replace("log-1", older);
  EXPECT_TRUE(watch());
  EXPECT_THAT(restart().contents.damage, testing::HasSubstr("log-1"));
}

TEST_F(Upkeep, ASnapshotThatIsDeletedWhileItIsWrittenIsNoFailure) {
  directory_.begin_snapshot({LogIndex(1), Term(1), "token"});
  directory_.add_piece(SharedBytes(std::string("piece")));
  directory_.settle();
  files_.erase("snapshot-1");
  directory_.commit_snapshot();
  EXPECT_TRUE(directory_.settle());
  EXPECT_EQ(directory_.snapshot_state(), SnapshotState::kLost);
}

TEST_F(Upkeep, WithoutItsManifestADirectoryIsNotWrittenAgain) {
  add(1);
  files_.erase("log-1");
  add(1);  // finds the loss while `rm -r` is still at work
  files_.wipe();
  EXPECT_FALSE(watch());
  EXPECT_THAT(files_.names(), testing::IsEmpty());
  EXPECT_THAT(directory_.failure().message(), testing::HasSubstr("/data/manifest"));
}

TEST_F(Upkeep, WhatASnapshotErasesDuringARereadIsNoDamage) {
  add(3);
  save();
  LogWriter writer(files_, kTestSizes);
  Loader loader(files_, kTestSizes.load_bytes);
  while (!loader.step()->end) {
  }
  writer.reset(loader.inventory());
  ASSERT_TRUE(writer.resume(2));
  writer.finish_scrub(/*snapshot=*/0, Damage{"log-1", 1024, "wrong checksum"});
  EXPECT_EQ(writer.summary().damaged_files, 0U);
}

TEST_F(Upkeep, SegmentsLeaveRoomForTheSnapshotThatFreesThem) {
  files_.set_capacity(files_.used_bytes() + kTestSizes.segment_bytes + 200);
  add(9);
  EXPECT_TRUE(directory_.is_full());
  written_.assign(written_.size(), "small");
  save();
  EXPECT_EQ(directory_.snapshot_state(), SnapshotState::kSaved);
  EXPECT_FALSE(directory_.is_full());
}

TEST_F(Upkeep, WithoutAFreeByteASnapshotGetsRoomFromTheLog) {
  files_.enable_holes();
  files_.set_capacity(files_.used_bytes());
  add(3);
  written_.assign(written_.size(), "small");
  save();
  ASSERT_EQ(directory_.snapshot_state(), SnapshotState::kNoRoom);
  directory_.release_room(directory_.releasable_bytes());
  EXPECT_FALSE(directory_.has_room(kTestSizes.segment_bytes / 2));
  directory_.settle();
  save();
  EXPECT_EQ(directory_.snapshot_state(), SnapshotState::kSaved);
  add(3);
  expect_whole();
}

TEST_F(Upkeep, TheLogSurvivesIfAnotherProgramTakesItsReleasedRoom) {
  files_.enable_holes();
  files_.set_capacity(0);
  add(1);
  while (directory_.releasable_bytes() > 0) {
    directory_.release_room(directory_.releasable_bytes());
    ASSERT_TRUE(directory_.settle());
  }
  const Ticket vote = directory_.save_vote({Term(2), NodeId(9)});
  directory_.settle();
  EXPECT_EQ(directory_.synced(), vote);
  files_.set_capacity(SimulatedFileSystem::kUnlimited);
  add(10);
  expect_whole();
}

TEST_F(Upkeep, AHalfUsedOnlySegmentGetsAShortSuccessorAfterASnapshot) {
  SimulatedFileSystem files;
  files.set_capacity(kTestSizes.segment_bytes + 2500);
  TestDirectory directory(files);
  directory.bootstrap();
  const Strings written(3, "small");
  for (size_t index = 1; index <= written.size(); ++index) {
    directory.add(index, "small");
    directory.settle();
  }
  directory.save(written);
  directory.settle();
  ASSERT_EQ(directory.snapshot_state(), SnapshotState::kSaved);
  ASSERT_TRUE(directory.is_full());
  files.set_capacity(files.used_bytes() + kTestSizes.reserve_bytes + kTestSizes.segment_bytes -
                     100);
  directory.watch_for(15);
  EXPECT_FALSE(directory.is_full());
  EXPECT_EQ(directory.load_all().strings, written);
}

TEST_F(Upkeep, AStartOnAFullDiskKeepsMostOfTheRoomOfTheLog) {
  files_.set_capacity(files_.used_bytes() + 500);
  add(9);  // which leaves five pages of the second segment
  ASSERT_TRUE(directory_.has_room(1));
  directory_.load_all();
  const Ticket resumed = directory_.resume();
  directory_.settle();
  ASSERT_EQ(directory_.synced(), resumed);
  EXPECT_GT(directory_.summary().room, kTestSizes.reserve_bytes);
}

TEST_F(Upkeep, AStartMakesDoWithAShortSegment) {
  files_.set_capacity(files_.used_bytes() + 7000);
  add(13);  // which leaves one page of the second segment
  directory_.load_all();
  const Ticket resumed = directory_.resume();
  directory_.settle();
  EXPECT_EQ(directory_.synced(), resumed);
  add(1);
  expect_whole();
}

}  // namespace
}  // namespace ram::disk

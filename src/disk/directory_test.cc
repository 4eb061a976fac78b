#include "disk/directory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "disk/testing/simulated_file_system.h"
#include "disk/testing/test_directory.h"

namespace ram::disk {
namespace {

using testing::ElementsAre;

class DataDirectory : public testing::Test {
 protected:
  DataDirectory() { directory_.bootstrap(); }

  Ticket add(size_t bytes = 600) {
    written_.push_back(std::to_string(written_.size()) + std::string(bytes, 'x'));
    return directory_.add(written_.size(), written_.back());
  }
  void fill_disk(uint64_t left = 0) { files_.set_capacity(files_.used_bytes() + left); }
  void free_disk() { files_.set_capacity(SimulatedFileSystem::kUnlimited); }

  SimulatedFileSystem files_;
  TestDirectory directory_{files_};
  Strings written_;
};

TEST_F(DataDirectory, ALoneEntryCostsOnePageAndOneSync) {
  const uint64_t operations = files_.operations();
  const uint64_t bytes = files_.written_bytes();
  add(116);
  directory_.settle();
  directory_.set_applied(LogIndex(1));
  directory_.settle();
  EXPECT_EQ(files_.operations() - operations, 2U);
  EXPECT_EQ(files_.written_bytes() - bytes, kTestSizes.page_bytes);
}

TEST_F(DataDirectory, WhatArrivesDuringASyncIsOneBatch) {
  const Ticket first = add();
  directory_.step(Worker::kLog);
  add();
  const Ticket last = add();
  EXPECT_LT(directory_.synced(), first);
  directory_.step(Worker::kLog);
  EXPECT_EQ(directory_.synced(), first);
  directory_.settle();
  EXPECT_EQ(directory_.synced(), last);
  EXPECT_EQ(directory_.syncs(), 2U);
  EXPECT_EQ(directory_.unsynced_bytes(), 0U);
}

TEST_F(DataDirectory, FlushRecordsTheAppliedIndex) {
  add();
  add();
  directory_.settle();
  directory_.set_applied(LogIndex(1));
  directory_.flush();
  EXPECT_EQ(directory_.load_all().applied, 1U);
}

TEST_F(DataDirectory, ALongLogIsLoadedInSmallSteps) {
  while (written_.size() < 200) {
    add();
    directory_.set_applied(LogIndex(written_.size()));
  }
  directory_.load();
  for (size_t count = 0; count < written_.size();) {
    directory_.settle();
    const size_t entries = directory_.take_loaded().value_or(LoadStep()).applied.size();
    ASSERT_GT(entries, 0U);
    ASSERT_LT(entries, 16U);
    count += entries;
  }
}

TEST_F(DataDirectory, ASnapshotDeletesTheSegmentsThatItCovers) {
  while (written_.size() < 50) add();
  directory_.settle();
  EXPECT_GT(directory_.log_bytes(), 30000U);
  directory_.save(written_);
  directory_.settle();
  EXPECT_EQ(directory_.snapshot_state(), SnapshotState::kSaved);
  EXPECT_LE(directory_.file_bytes(), directory_.snapshot_bytes() + 3 * kTestSizes.segment_bytes);
  EXPECT_EQ(directory_.file_bytes() + files_.content("manifest").size(), files_.used_bytes());
  EXPECT_EQ(directory_.log_bytes(), 0U);
  EXPECT_EQ(directory_.load_all().strings, written_);
  EXPECT_EQ(directory_.log_bytes(), 0U);
}

TEST_F(DataDirectory, RestartsAreCountedAndDeleteOnlyOurUnlistedFiles) {
  for (const char* name : {"log-01", "log-1.bak", "log-4", "snapshot-20261230"}) {
    files_.set_content(name, "x");
  }
  files_.set_content("log-99", files_.content("log-1"));
  files_.set_content("snapshot-8", std::string(100, '\0'));
  SnapshotWriter(files_, 9, test_identity(), {}, 1).write({}, /*is_last=*/false);
  files_.set_content("snapshot-10", files_.content("snapshot-9"));
  files_.set_content("snapshot-7", files_.content("snapshot-9").substr(0, 16));
  for (uint64_t starts = 1; starts <= 3; ++starts) {
    EXPECT_EQ(directory_.load_all().contents.starts, starts);
    directory_.resume();
  }
  directory_.settle();
  EXPECT_THAT(files_.names(),
              ElementsAre("log-01", "log-1.bak", "log-4", "log-8", "log-9", "log-99", "manifest",
                          "snapshot-10", "snapshot-20261230"));
}

TEST_F(DataDirectory, ASnapshotLeavesAFileWithItsNameAlone) {
  files_.set_content("snapshot-1", "a dump");
  files_.set_content("snapshot-2", "a dump");
  directory_.begin_snapshot({LogIndex(1), Term(1), "token"});
  directory_.abort_snapshot();
  directory_.save({"saved"});
  directory_.settle();
  EXPECT_THAT(files_.names(),
              ElementsAre("log-1", "log-2", "manifest", "snapshot-1", "snapshot-2", "snapshot-3"));
  EXPECT_EQ(files_.content("snapshot-2"), "a dump");
  EXPECT_THAT(directory_.load_all().strings, ElementsAre("saved"));
}

TEST_F(DataDirectory, AGroupThatSpansTwoSegmentsCountsAsOneSync) {
  directory_.add(1, std::string(kTestSizes.segment_bytes, 'x'));
  directory_.settle();
  EXPECT_EQ(directory_.syncs(), 1U);
}

TEST_F(DataDirectory, AnAbortedSnapshotLeavesNoFile) {
  directory_.save({"piece"});
  directory_.step(Worker::kSnapshot);
  directory_.abort_snapshot();
  directory_.settle();
  EXPECT_THAT(files_.names(), ElementsAre("log-1", "log-2", "manifest"));
}

TEST_F(DataDirectory, AskingForRoomAllocatesIt) {
  EXPECT_FALSE(directory_.has_room(50000));
  directory_.settle();
  EXPECT_TRUE(directory_.has_room(50000));
  fill_disk();
  const Ticket ticket = add(50000);
  directory_.settle();
  EXPECT_EQ(directory_.synced(), ticket);
}

TEST_F(DataDirectory, AFullDiskTakesVotesAndHealsWithoutARestart) {
  fill_disk();
  while (directory_.has_room(610)) {
    add();
    directory_.settle();
  }
  const Ticket vote = directory_.save_vote({Term(2), NodeId(3)});
  EXPECT_TRUE(directory_.settle());
  EXPECT_EQ(directory_.synced(), vote);
  EXPECT_TRUE(directory_.is_full());
  EXPECT_THAT(files_.names(), ElementsAre("log-1", "log-2", "manifest"));
  free_disk();
  directory_.settle();
  EXPECT_FALSE(directory_.is_full());
  EXPECT_TRUE(directory_.has_room(610));
  EXPECT_EQ(directory_.load_all().strings, written_);
}

TEST_F(DataDirectory, ASnapshotWithoutRoomIsDeleted) {
  add();
  for (uint64_t left = 0; directory_.snapshot_state() != SnapshotState::kSaved; left += 20) {
    ASSERT_EQ(directory_.snapshot_state(), left ? SnapshotState::kNoRoom : SnapshotState::kNone);
    ASSERT_THAT(files_.names(), ElementsAre("log-1", "log-2", "manifest"));
    fill_disk(left);
    directory_.save(written_);
    ASSERT_TRUE(directory_.settle());
  }
}

TEST_F(DataDirectory, AStartOnAFullDiskWaitsForRoom) {
  add();
  directory_.load_all();
  fill_disk();
  const Ticket resumed = directory_.resume();
  directory_.settle();
  EXPECT_TRUE(directory_.is_full());
  EXPECT_LT(directory_.synced(), resumed);
  free_disk();
  directory_.settle();
  EXPECT_FALSE(directory_.is_full());
  EXPECT_EQ(directory_.synced(), resumed);
  EXPECT_EQ(directory_.load_all().contents.starts, 2U);
}

TEST_F(DataDirectory, FilesAreRemovedFromAFullDisk) {
  fill_disk();
  add(50000);
  directory_.begin_log(test_identity(8));
  directory_.settle();
  directory_.remove_files();
  directory_.settle();
  EXPECT_THAT(files_.names(), ElementsAre());
}

TEST_F(DataDirectory, AFailedSyncNamesItsFileAndStopsAllWork) {
  files_.fail_sync();
  const Ticket ticket = add();
  directory_.settle();
  EXPECT_THAT(directory_.failure().message(), testing::StartsWith("cannot sync /data/log-1: "));
  const uint64_t operations = files_.operations();
  add();
  directory_.save(written_);
  directory_.settle();
  EXPECT_LT(directory_.synced(), ticket);
  EXPECT_EQ(files_.operations(), operations);
}

}  // namespace
}  // namespace ram::disk

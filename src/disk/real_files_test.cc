#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <condition_variable>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <system_error>
#include <utility>

#include "base/check.h"
#include "disk/posix_file_system.h"
#include "disk/testing/test_directory.h"
#include "disk/thread_jobs.h"

namespace ram::disk {
namespace {

namespace fs = std::filesystem;
using testing::ElementsAre;
using testing::HasSubstr;

constexpr char kGoldenDirectory[] = RAM_SOURCE_DIR "/src/disk/golden/version-1";

std::map<std::string, std::string> files_in(const fs::path& directory) {
  std::map<std::string, std::string> files;
  for (const fs::path& path : fs::directory_iterator(directory)) {
    std::ifstream in(path, std::ios::binary);
    files[path.filename()].assign(std::istreambuf_iterator<char>(in), {});
  }
  return files;
}

class RealFiles : public testing::Test {
 protected:
  RealFiles() { RAM_CHECK(::mkdtemp(path_.data()) != nullptr); }
  ~RealFiles() override {
    if (!HasFailure()) fs::remove_all(path_);
  }

  std::string path_ = testing::TempDir() + "ram-disk-XXXXXX";
};

TEST_F(RealFiles, TheDirectoryIsPrivateAndLocked) {
  const std::string nested = path_ + "/a/b/";
  std::unique_ptr<FileSystem> files = *open_file_system(nested);
  EXPECT_EQ(fs::status(nested).permissions(), fs::perms(0700));
  EXPECT_EQ(fs::status(nested + "lock").permissions(), fs::perms(0600));
  EXPECT_THAT(open_file_system(nested).status().message(),
              HasSubstr(nested + " is in use by another process"));
  files.reset();
  EXPECT_TRUE(open_file_system(nested).ok());
  EXPECT_THAT(open_file_system(nested + "lock").status().message(), HasSubstr("Not a directory"));
}

TEST_F(RealFiles, TheLockOutlivesItsFile) {
  const std::unique_ptr<FileSystem> files = *open_file_system(path_);
  fs::remove(path_ + "/lock");
  EXPECT_THAT(open_file_system(path_).status().message(),
              HasSubstr("is in use by another process"));
}

TEST_F(RealFiles, NothingIsWrittenThroughALink) {
  std::ofstream(path_ + "/target") << "precious";
  fs::create_symlink("target", path_ + "/manifest.new");
  fs::create_hard_link(path_ + "/target", path_ + "/snapshot-1");
  std::unique_ptr<FileSystem> files = *open_file_system(path_);
  EXPECT_FALSE(files->create("manifest.new"));
  EXPECT_FALSE(files->create("snapshot-1"));
  EXPECT_EQ(files_in(path_)["target"], "precious");
  files.reset();
  fs::remove(path_ + "/lock");
  fs::create_symlink("elsewhere", path_ + "/lock");
  EXPECT_THAT(open_file_system(path_).status().message(), HasSubstr("symbolic link"));
  EXPECT_FALSE(fs::exists(path_ + "/elsewhere"));
}

TEST_F(RealFiles, ASyncFailsIfItsFileWasReplaced) {
  const std::unique_ptr<FileSystem> files = *open_file_system(path_);
  ASSERT_FALSE(files->create("log-1"));
  fs::rename(path_ + "/log-1", path_ + "/moved");
  fs::copy_file(path_ + "/moved", path_ + "/log-1");
  EXPECT_EQ(files->sync("log-1"), std::errc::no_such_file_or_directory);
}

TEST_F(RealFiles, AClosedFileMayGetAnotherInodeNumber) {
  const std::unique_ptr<FileSystem> files = *open_file_system(path_);
  ASSERT_FALSE(files->create("snapshot-1"));
  files->close("snapshot-1");
  fs::rename(path_ + "/snapshot-1", path_ + "/moved");
  fs::copy_file(path_ + "/moved", path_ + "/snapshot-1");
  uint64_t bytes = 0;
  EXPECT_FALSE(files->check("snapshot-1", bytes));
  EXPECT_FALSE(files->sync("snapshot-1"));
}

TEST_F(RealFiles, BothWaysOfErasingARangeLeaveZeros) {
  const std::unique_ptr<FileSystem> files = *open_file_system(path_);
  ASSERT_FALSE(files->create("log-1"));
  ASSERT_FALSE(files->write("log-1", 0, "0123456789"));
  EXPECT_FALSE(files->erase_range("log-1", 1, 3));
  EXPECT_FALSE(files->FileSystem::erase_range("log-1", 5, 9));
  std::string found(10, 'x');
  EXPECT_FALSE(files->reread("log-1", 0, found));
  EXPECT_EQ(found, "0" + std::string(2, '\0') + "34" + std::string(4, '\0') + "9");
}

TEST_F(RealFiles, AnInspectionCreatesAndLocksNothing) {
  EXPECT_EQ(*inspect_file_system(path_ + "/a/b"), nullptr);
  const std::unique_ptr<FileSystem> inspected = *inspect_file_system(path_);
  EXPECT_TRUE(fs::is_empty(path_));
  EXPECT_TRUE(open_file_system(path_).ok());
  EXPECT_THAT(inspect_file_system(path_ + "/lock/a").status().message(),
              HasSubstr("Not a directory"));
}

TEST_F(RealFiles, AChildOfForkDoesNotKeepTheLock) {
  std::unique_ptr<FileSystem> files = *open_file_system(path_);
  const pid_t child = fork();
  ASSERT_GE(child, 0);
  if (child == 0) {
    alarm(60);
    pause();
    _exit(0);
  }
  files.reset();
  EXPECT_EQ(open_file_system(path_).status().message(), "");
  kill(child, SIGKILL);
  EXPECT_EQ(waitpid(child, nullptr, 0), child);
}

TEST_F(RealFiles, ThreadsWriteTheLogAndASnapshotTogether) {
  const std::unique_ptr<FileSystem> files = *open_file_system(path_);
  std::mutex mutex;
  std::condition_variable woken;
  auto jobs = std::make_unique<ThreadJobs>([&] {
    const std::lock_guard lock(mutex);
    woken.notify_one();
  });
  Directory directory(*files, *jobs, {kTestSizes});
  const auto run_until = [&](auto is_done) {
    while (directory.failure().ok() && !is_done()) {
      directory.submit({});
      std::unique_lock lock(mutex);
      woken.wait(lock, [&] { return jobs->finish(); });
    }
  };
  directory.load();
  run_until([&] { return directory.take_loaded().has_value(); });
  directory.begin_log(test_identity());
  directory.begin_snapshot({LogIndex(10), Term(1), ""});
  const std::string text(900, 'x');
  for (uint64_t index = 11; index <= 20; ++index) {
    directory.add_piece(SharedBytes(text));
    const Ticket ticket = directory.append({LogIndex(index), Term(1), 1, SharedBytes(text)});
    run_until([&] { return directory.synced() == ticket; });
  }
  directory.commit_snapshot();
  run_until([&] { return directory.snapshot_state() == SnapshotState::kSaved; });
  jobs.reset();
  EXPECT_EQ(TestDirectory(*files).load_all().strings, Strings(20, text));
}

TEST_F(RealFiles, VersionOneIsWrittenAsEver) {
  const std::unique_ptr<FileSystem> files = *open_file_system(path_);
  TestDirectory directory(*files, {.page_bytes = 512, .segment_bytes = 2048});
  directory.bootstrap();
  directory.save_bootstrap("started");
  directory.save_vote({Term(300), NodeId(9)});
  directory.save({"one", "two"});
  directory.settle();
  directory.add(3, "superseded");
  directory.add(3, std::string(1200, 'x'));
  directory.add(4, "four");
  directory.set_applied(LogIndex(3));
  directory.give_up_id("heir");
  directory.settle();
  EXPECT_TRUE(files_in(path_) == files_in(kGoldenDirectory)) << "see " << path_;
}

TEST_F(RealFiles, VersionOneIsRead) {
  for (const auto& [name, bytes] : files_in(kGoldenDirectory)) {
    std::ofstream(fs::path(path_) / name, std::ios::binary) << bytes;
  }
  const std::unique_ptr<FileSystem> files = *open_file_system(path_);
  const LoadedStrings found = TestDirectory(*files).load_all();
  EXPECT_THAT(found.strings, ElementsAre("one", "two", std::string(1200, 'x'), "four"));
  EXPECT_EQ(found.applied, 3U);
  EXPECT_EQ(found.contents.identity, test_identity());
  EXPECT_EQ(found.contents.vote, (Vote{Term(300), NodeId(9)}));
  EXPECT_EQ(found.contents.bootstrap, "started");
  EXPECT_EQ(found.contents.given_up, "heir");
  EXPECT_EQ(found.contents.damage, "");
}

}  // namespace
}  // namespace ram::disk

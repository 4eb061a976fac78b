// A Directory whose jobs a test runs. Its state is a list of strings: an entry adds one, and a
// snapshot has one piece for each.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "disk/directory.h"
#include "disk/testing/manual_jobs.h"

namespace ram::disk {

using Strings = std::vector<std::string>;

inline constexpr Sizes kTestSizes{1024, 8192, 2048, 4096, 2048, 2048};

inline Identity test_identity(uint64_t member = 7) {
  return {{1, 2}, NodeId(member), "a"};
}

struct LoadedStrings {
  Strings strings;
  size_t applied = 0;
  Contents contents;
};

class TestDirectory : private ManualJobs, public Directory {
 public:
  explicit TestDirectory(FileSystem& files, Sizes sizes = kTestSizes)
      : Directory(files, *this, {sizes}) {}

  bool step(Worker worker) {
    submit(now_);
    return ManualJobs::step(worker);
  }

  // Lets a second pass, and runs all jobs. False after a failure.
  bool settle() {
    now_ += std::chrono::seconds(1);
    for (submit(now_); run();) submit(now_);
    return failure().ok();
  }

  // The same for so many seconds, in which it checks and rereads its files.
  bool watch_for(int seconds) {
    for (; seconds > 0 && settle(); --seconds) watch_files(now_, false);
    return settle();
  }

  LoadedStrings load_all() {
    LoadedStrings found;
    for (load(); settle();) {
      std::optional<LoadStep> next = take_loaded();
      RAM_CHECK(next.has_value());
      for (const SharedBytes& piece : next->pieces) found.strings.emplace_back(piece.view());
      for (const Entry& entry : next->applied) found.strings.emplace_back(entry.payload.view());
      std::optional<Contents>& end = next->end;
      if (!end) continue;
      found.contents = std::move(*end);
      break;
    }
    if (found.contents.is_snapshot_lost) found.strings.clear();
    found.applied = found.strings.size();
    for (const Entry& entry : found.contents.unapplied) {
      found.strings.emplace_back(entry.payload.view());
    }
    return found;
  }

  // Loads an empty directory, and gives it an id.
  void bootstrap() {
    load_all();
    begin_log(test_identity());
    adopt_log();
    settle();
  }

  Ticket add(uint64_t index, std::string text) {
    return append({LogIndex(index), Term(1), 1, SharedBytes(std::move(text))});
  }

  void save(const Strings& strings, SnapshotSwitch how = {}) {
    begin_snapshot({LogIndex(strings.size()), Term(1), "token"});
    for (const std::string& text : strings) add_piece(SharedBytes(text));
    commit_snapshot(how);
  }

 private:
  Instant now_;
};

}  // namespace ram::disk

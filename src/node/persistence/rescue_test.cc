#include "node/persistence/rescue.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "node/testing/rescue_sample.h"

namespace ram::node {
namespace {
namespace rescue_test {

using testing::RescueSample;
using testing::StoredValues;

struct Saved {
  StoredValues values;
  std::string problems;
};

const RescueSample& sample() {
  static const RescueSample kSample;
  return kSample;
}

// A table whose name is lost may be any, also one of the system's.
bool is_true(const StoredValues::value_type& value) {
  const auto& [table, key] = value.first;
  if (!table.starts_with("lost-table-")) return sample().has_had(value);
  return key == "ordered" || std::ranges::any_of(std::vector{"t", "u", "ordered"}, [&](auto name) {
           return sample().has_had({{name, value.first.second}, value.second});
         });
}

Saved saved_from(disk::SimulatedFileSystem files) {
  const uint64_t writes = files.operations();
  const Result<Rescued> rescued = rescue(files, /*has_damaged_files=*/false);
  EXPECT_EQ(files.operations(), writes);
  if (!rescued.ok()) return {.problems = rescued.status().message()};
  Saved saved{.values = testing::values_of(rescued->slot->current())};
  for (const std::string& line : rescued->problems) saved.problems += line + "\n";
  for (const auto& value : saved.values) {
    EXPECT_TRUE(is_true(value)) << value.first.second << " = " << value.second;
  }
  EXPECT_TRUE(!saved.problems.empty() || saved.values == sample().latest());
  return saved;
}

// With a flipped bit where a file first has `text`.
disk::SimulatedFileSystem damaged_at(const std::string& prefix, const std::string& text) {
  disk::SimulatedFileSystem files = sample().files();
  for (const std::string& name : files.names()) {
    const size_t at = files.content(name).find(text);
    if (!name.starts_with(prefix) || at == std::string::npos) continue;
    files.flip_bit(name, 8 * at);
    return files;
  }
  ADD_FAILURE() << "no file has " << text;
  return files;
}

TEST(Rescue, AnIntactDirectoryGivesItsWholeLog) {
  const Saved saved = saved_from(sample().files());
  EXPECT_EQ(saved.problems, "");
  EXPECT_EQ(saved.values, sample().latest());
}

TEST(Rescue, AFlippedBitCostsLittleAndGivesNoWrongValue) {
  for (const std::string& name : sample().files().names()) {
    for (size_t at = 0; at < sample().files().content(name).size(); at += 199) {
      SCOPED_TRACE(name + " at " + std::to_string(at));
      disk::SimulatedFileSystem files = sample().files();
      files.flip_bit(name, 8 * at);
      const Saved saved = saved_from(files);
      EXPECT_NE(saved.problems.find(name), std::string::npos);
      EXPECT_GT(saved.values.size(), sample().latest().size() * 3 / 4);
    }
  }
}

TEST(Rescue, MissingShortAndZeroedFilesGiveNoWrongValue) {
  for (const std::string& name : sample().files().names()) {
    SCOPED_TRACE(name);
    const std::string& content = sample().files().content(name);
    disk::SimulatedFileSystem files = sample().files();
    files.erase(name);
    EXPECT_NE(saved_from(files).problems.find(name), std::string::npos);
    files.set_content(name, content.substr(0, content.size() / 2));
    EXPECT_NE(saved_from(files).problems.find(name), std::string::npos);
    files.set_content(name,
                      std::string(content.size() / 2, '\0') + content.substr(content.size() / 2));
    EXPECT_NE(saved_from(files).problems.find(name), std::string::npos);
    files.erase(disk::kManifestName);
    EXPECT_NE(saved_from(files).problems, "");
  }
}

TEST(Rescue, WithoutTheManifestAllDataIsFound) {
  disk::SimulatedFileSystem files = sample().files();
  files.erase(disk::kManifestName);
  const Saved saved = saved_from(files);
  EXPECT_EQ(saved.values, sample().latest());
  EXPECT_NE(saved.problems.find("manifest is damaged"), std::string::npos);
}

TEST(Rescue, AnIoErrorCostsNothingIfTheNextReadSucceeds) {
  for (uint64_t reads = 1; reads < 40; reads += 3) {
    disk::SimulatedFileSystem files = sample().files();
    files.fail_read(reads);
    EXPECT_EQ(saved_from(files).values, sample().latest()) << reads;
  }
}

TEST(Rescue, AfterAGapInTheLogOnlyOverwritesAreApplied) {
  Saved saved = saved_from(damaged_at("log-", "new5"));
  EXPECT_FALSE(saved.values.contains({"t", "new5"}));
  EXPECT_TRUE(saved.values.contains({"t", "new11"}));
  EXPECT_EQ((saved.values[{"ordered", "k29"}]), "11");
  EXPECT_EQ((saved.values[{"t", "text"}]), "start,0,1,2,3,4");
  EXPECT_NE(saved.problems.find("the log lacks 4 of its entries"), std::string::npos);
  EXPECT_NE(saved.problems.find("the key 'text' of table t lacks writes"), std::string::npos);
}

TEST(Rescue, ABadSectorInARecordSparesTheOthersOfItsBatch) {
  disk::SimulatedFileSystem files = sample().files();
  for (const std::string& name : files.names()) {
    const size_t at = files.content(name).find("new0");
    if (at != std::string::npos) files.flip_bit(name, 8 * (at + 700));
  }
  const Saved saved = saved_from(files);
  EXPECT_FALSE(saved.values.contains({"ordered", "k0"}));
  EXPECT_NE(saved.problems.find("the log lacks 1 of its entries"), std::string::npos);
}

TEST(Rescue, AKeyThatIsLostFromTheSnapshotGetsNoEditsButOthersDo) {
  Saved saved = saved_from(damaged_at("snapshot-", "start"));
  EXPECT_FALSE(saved.values.contains({"t", "text"}));
  EXPECT_NE(saved.problems.find("keys of the snapshot are missing"), std::string::npos);
  EXPECT_EQ((saved.values[{"u", "counter"}]), (sample().latest()[{"u", "counter"}]));
}

}  // namespace rescue_test
}  // namespace
}  // namespace ram::node

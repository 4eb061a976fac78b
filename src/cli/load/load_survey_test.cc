#include "cli/load/load_survey.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "cli/load/load_manifest.h"
#include "resp/rdb/dump_text.h"

namespace ram::cli {
namespace {

class LoadSurvey : public testing::Test {
 protected:
  LoadSurvey() { std::filesystem::create_directories(directory_); }
  ~LoadSurvey() override { std::filesystem::remove_all(directory_); }

  std::string write(const std::string& name, const std::string& bytes) {
    std::string path = directory_ / name;
    std::ofstream(path, std::ios::binary) << bytes;
    return path;
  }
  Result<Survey> survey_of(const std::string& bytes) {
    const Result<LoadSource> source = LoadSource::open(write("file", bytes));
    if (!source.ok()) return source.status();
    return survey(*source, [](const SourceCommand&) { return Status(); });
  }
  // The keys that are set in the end.
  std::string counting(const std::string& bytes) {
    const Result<Survey> found = survey_of(bytes);
    if (!found.ok()) return found.status().message();
    std::string keys;
    CommandPlace position;
    (void)LoadSource::open(write("file", bytes))->read([&](const SourceCommand& command) {
      const resp::Words words = position.step(command.words);
      const bool is_needed =
          found->tables.destination(position.table(), position.number()).has_value();
      if (words[0] == "set" && found->counts(position) && is_needed) keys += words[1];
      return Status();
    });
    return keys;
  }

  const std::filesystem::path directory_ =
      std::filesystem::temp_directory_path() / ("ram-load-" + std::to_string(getpid()));
};

TEST_F(LoadSurvey, WhatTheFileErasedDoesNotCount) {
  const std::string text =
      "set a 1\nflushall\nset b 1\nselect 2\nset c 1\nflushdb\nset d 1\nselect 0\nset e 1\n"
      "multi\nset f 1\n";
  EXPECT_EQ(survey_of(text)->commands, 11u);
  EXPECT_EQ(counting(text), "bde");
}

TEST_F(LoadSurvey, ATransactionErasesWithItsEnd) {
  for (const std::string flush : {"flushall\n", "flushdb\n"}) {
    const std::string begin = "set a 1\nmulti\nset b 1\n" + flush + "set c 1\n";
    EXPECT_EQ(counting(begin), "a") << "it was cut";
    EXPECT_EQ(counting(begin + "exec\nset d 1\n"), "cd");
  }
}

TEST_F(LoadSurvey, WhatIsDiscardedDoesNotCount) {
  EXPECT_EQ(counting("set a 1\nmulti\nset b 1\nflushall\ndiscard\nset c 1\n"), "ac");
  EXPECT_EQ(counting("multi\nset a 1\ndiscard\nmulti\nset b 1\nexec\ndiscard\nset c 1\n"), "bc");
  EXPECT_EQ(counting("multi\nset a 1\nmulti\nset b 1\ndiscard\n"), "") << "they do not nest";
  EXPECT_EQ(counting("set a 1\nmulti\nselect 2\ndiscard\nflushdb\nset b 1\n"), "b");
}

TEST_F(LoadSurvey, ADumpIsWholeWithItsLastLine) {
  const std::string dump =
      "ECHO 'ram dump 1 of 2026-12-21T09:15:03.123Z'\nSET a 1\nRAM.IN colors SET sky blue\n";
  const Result<Survey> cut = survey_of(dump);
  ASSERT_TRUE(cut.ok());
  EXPECT_EQ(cut->time, "2026-12-21T09:15:03.123Z");
  EXPECT_FALSE(cut->whole);
  EXPECT_TRUE(survey_of(dump + "ECHO 'ram dump whole, keys: 2'\n")->whole);
  EXPECT_FALSE(survey_of(dump + "ECHO 'ram dump whole, keys: 2'\nSET b 2\n")->damage.empty());
  EXPECT_FALSE(survey_of(dump + "ECHO 'ram dump whole, keys: 3'\n")->damage.empty());
  EXPECT_FALSE(survey_of("ECHO 'ram dump 6 of 2027'\n").ok());
  EXPECT_FALSE(survey_of("SET a 1\n")->whole);
}

TEST_F(LoadSurvey, ADumpOfCollectionsCountsItsCommandsToo) {
  const std::string head = "ECHO 'ram dump 2 of 2027'\nDEL l\nRPUSH l a\n";
  const std::string tail = "ECHO 'ram dump whole, keys: 1, commands: 4'\n";
  EXPECT_TRUE(survey_of(head + "RPUSH l b\n" + tail)->whole);
  EXPECT_EQ(survey_of(head + tail)->damage,
            "this dump says that it has 4 commands, and has 3: something was removed");
}

TEST_F(LoadSurvey, NoChangedByteOfADumpWithAChecksumPassesForIntact) {
  resp::DumpText text(resp::DumpText::Head{});
  text.table("colors");
  text.string("leaf", "green\n", 5);
  text.tail();
  const std::string dump = text.take();
  const auto is_intact = [this](const std::string& bytes) {
    const Result<Survey> found = survey_of(bytes);
    // What is not recognized as a dump would be loaded as a file of commands.
    return found.ok() && found->damage.empty() && (found->whole || found->time.empty());
  };
  ASSERT_TRUE(is_intact(dump));
  for (size_t at = 0; at < dump.size(); ++at) {
    std::string changed = dump;
    changed[at] ^= 1;
    EXPECT_FALSE(is_intact(changed)) << at;
    EXPECT_FALSE(is_intact(changed.erase(at, 1))) << at;
  }
}

TEST(LoadManifest, ListsTheBaseFirstAndNoReplacedPart) {
  const auto parts = parse_manifest(
      "# a comment\nfile a.1.incr.aof seq 1 type h\nfile a.2.incr.aof seq 2 type i startoffset 0\n"
      "type b file \"a b\\x21.base.rdb\" seq 2\r\nfile a.3.incr.aof seq 3 type i");
  EXPECT_EQ(*parts, (std::vector<std::string>{"a b!.base.rdb", "a.2.incr.aof", "a.3.incr.aof"}));
  for (const char* const damaged :
       {"", "file a seq 1", "file ../a seq 1 type i", "file \"a seq 1 type i",
        "file a seq 1 type b\nfile b seq 2 type b", "file a seq 1 type i\nfile a seq 2 type i"}) {
    EXPECT_FALSE(parse_manifest(damaged).ok()) << damaged;
  }
}

TEST_F(LoadSurvey, NamesTheWayForWhatIsNoStreamOfCommands) {
  const auto why = [](const std::string& path) {
    return LoadSource::open(path).status().message();
  };
  EXPECT_NE(why(write("dump.rdb", "REDI")).find("damaged or truncated"), std::string::npos);
  const std::string part = write("a.aof.1.incr.aof", "SET a 1\n");
  EXPECT_NE(why(part).find("a.aof.manifest is not beside it"), std::string::npos);
  EXPECT_NE(why(directory_).find("without a manifest; restore it"), std::string::npos);
  EXPECT_NE(why(write("dump.gz", "\x1F\x8B")).find("gunzip"), std::string::npos);
  EXPECT_NE(why(write("backup", "VCS\1\1")).find("rdbcompression lz4"), std::string::npos);
  EXPECT_NE(why(write("text", "\xFF\xFEs")).find("UTF-16"), std::string::npos);
  EXPECT_NE(why("no such file").find("No such file"), std::string::npos);
}

}  // namespace
}  // namespace ram::cli

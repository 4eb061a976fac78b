#include "cli/follow/replication_reader.h"

#include <algorithm>
#include <span>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

namespace ram::cli {
namespace {
namespace replication_test {

using namespace std::string_literals;

const std::string kId(40, 'a');
const std::string kMarker(40, 'b');
const std::string kFullResync = "\n+FULLRESYNC " + kId + " 7\r\n\n\n";
const std::string kRdb = "REDIS0011\0\1k\1v\xff\0\0\0\0\0\0\0\0"s;
// In a file, a line end in the last argument makes CommandReader look at the bytes after it.
const std::string kStream = "*1\r\n$4\r\nPING\r\n*2\r\n$3\r\nDEL\r\n$2\r\n\r\n\r\n";

// The names of the commands, with their offsets in the stream, and the code of the first error.
std::string transcript(std::string_view input, size_t piece = 1'000) {
  ReplicationReader reader([&](std::span<char> to) {
    const size_t size = input.copy(to.data(), std::min(piece, to.size()));
    input.remove_prefix(size);
    return Result<size_t>(size);
  });
  std::string text;
  const Result<SyncReply> reply = reader.read_reply();
  Status status = reply.status();
  if (status.ok() && reply->snapshot_offset) {
    status = reader.read_snapshot([&text](const SourceCommand& command) {
      text.append(command.words[0]).append(" ");
      return Status();
    });
  }
  while (status.ok()) {
    const Result<SourceCommand> command = reader.read_command();
    status = command.status();
    if (!command.ok()) break;
    text.append(command->words[0]).append("@" + std::to_string(reader.command_bytes()) + " ");
  }
  return text.append(code_name(status.code()));
}

TEST(ReplicationReader, FindsTheStreamAfterEitherKindOfSnapshot) {
  const std::string sized = kFullResync + "$23\r\n" + kRdb + kStream;
  const std::string marked = kFullResync + "$EOF:" + kMarker + "\r\n" + kRdb + kMarker + kStream;
  for (const size_t piece : {1U, 7U, 1'000U}) {
    EXPECT_EQ(transcript(sized, piece), "SET PING@14 DEL@35 unavailable");
    EXPECT_EQ(transcript(marked, piece), "SET PING@14 DEL@35 unavailable");
  }
  for (size_t size = 0; size < marked.size(); ++size) {
    EXPECT_TRUE(transcript(marked.substr(0, size)).ends_with("unavailable")) << size;
  }
}

TEST(ReplicationReader, ContinuesWithOrWithoutAnId) {
  EXPECT_EQ(transcript("+CONTINUE\r\n" + kStream), "PING@14 DEL@35 unavailable");
  EXPECT_EQ(transcript("+CONTINUE " + kId + "\r\n" + kStream), "PING@14 DEL@35 unavailable");
}

TEST(ReplicationReader, TellsLastingFailuresFromTemporaryOnes) {
  EXPECT_EQ(transcript("-LOADING wait\r\n"), "unavailable");
  EXPECT_EQ(transcript("-NOPERM no\r\n"), "invalid");
  EXPECT_EQ(transcript("+CONTINUE a,b\r\n"), "invalid");
  EXPECT_EQ(transcript("+CONTINUE\r\nSET k v\r\n"), "invalid");
  EXPECT_EQ(transcript(kFullResync + "$24\r\n" + kRdb + kStream), "SET invalid");
  EXPECT_EQ(transcript(kFullResync + "$EOF:" + kMarker + "\r\n" + kRdb + kId), "SET invalid");
}

}  // namespace replication_test
}  // namespace
}  // namespace ram::cli

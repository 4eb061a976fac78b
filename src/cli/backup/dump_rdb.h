// Converts a dump (docs/formats/dump.md) into an RDB file (docs/formats/rdb.md), piece by piece.
//
// An RDB value starts with the number of its elements, so one whole key is held in memory. That is
// why the client converts, and not the node.
//
// Not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "ram/status.h"
#include "resp/protocol/args.h"

namespace ram::cli {

// The server that will load the file.
enum class RdbTarget : uint8_t { kAny, kRedis7, kRedis8, kValkey9 };

class RdbExport {
 public:
  using Output = std::function<Status(std::string_view bytes)>;
  // A kind of item that the file lacks: a noun in both forms, and the text that follows it.
  struct Omission {
    std::string one;
    std::string many;
    std::string rest;
    bool operator<(const Omission& other) const { return one + rest < other.one + other.rest; }
  };
  using LeftOut = std::map<Omission, uint64_t>;  // with the number of items

  RdbExport(RdbTarget target, Output output);
  ~RdbExport();

  // `commands` are whole commands.
  Status take(std::string commands);
  Status finish();

  const LeftOut& left_out() const { return left_out_; }
  // The lowest `databases` setting with which a server loads the file.
  uint64_t databases() const { return databases_; }
  bool has_skipped_users() const { return has_skipped_users_; }

 private:
  class Collection;

  // Returns false if no dump has such a command.
  bool take_command(resp::Words words);
  bool take_library(std::string_view source);
  void select(uint64_t database);
  void skip(std::string_view table, std::string_view command);
  void begin_key(char type, std::string_view key, std::optional<int64_t> deadline);
  void close_collection(std::optional<int64_t> deadline = std::nullopt);
  void flush();

  const RdbTarget target_;
  const Output output_;
  Status status_;          // of the output
  std::string dump_time_;  // by the node's clock, as the dump's head has it
  std::string bytes_;
  uint64_t checksum_ = 0;
  std::unique_ptr<Collection> collection_;  // null between keys
  std::optional<uint64_t> database_;        // selected in the file
  uint64_t databases_ = 0;
  LeftOut left_out_;
  bool has_skipped_users_ = false;
};

}  // namespace ram::cli

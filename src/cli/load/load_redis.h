// Copies the keys and functions of a running Redis to a node, for `ram load redis://HOST:PORT`.
//
// The copy uses SCAN, so Redis keeps serving. It is not a snapshot: each key is copied as it was
// when it was read, and concurrent writes may be missed. A key keeps its expiry time, by the wall
// clock.
//
// Blocking; not thread-safe.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cli/client/resp_client.h"
#include "cli/load/load_redis_values.h"
#include "cli/load/load_target.h"
#include "ram/status.h"

namespace ram::cli {

// redis://[USER@]HOST[:PORT][/TABLE], or rediss://... for TLS.
struct RedisUrl {
  bool uses_tls = false;
  std::string user;
  std::string address;  // HOST:PORT
  std::string table;    // empty: all
};
inline constexpr std::string_view kRedisScheme = "redis://";
inline constexpr std::string_view kRedisTlsScheme = "rediss://";
// Errors: kInvalid, with one line that says what to write.
Result<RedisUrl> parse_redis_url(std::string_view url);

// Authenticates with the first password in `password_file`, unless that is empty. Without a CA file
// in `tls_files`, TLS uses the system's CAs. `patience` is the timeout for each reply.
Result<RespClient> connect_to_redis(const RedisUrl& url, const std::string& password_file,
                                    const tls::Files& tls_files,
                                    std::chrono::milliseconds patience);

struct RedisName {
  std::string name;
  // The name changes when the server restarts. Only then can a copy resume, because a cursor of
  // SCAN is of no use to another process.
  bool names_process = false;
};
Result<RedisName> name_of_redis(RespClient& redis, const std::string& url);
// The resume position that restarts a copy from the beginning.
inline constexpr std::string_view kFirstRedisPosition = "start";

// The server's users, each as the words of an ACL SETUSER that replaces it.
Result<std::vector<std::vector<std::string>>> users_of_redis(RespClient& redis);

class RedisCopy final : private resp::rdb::CommandSink {
 public:
  RedisCopy(RespClient& redis, LoadTarget& target)
      : redis_(redis), target_(target), values_(redis, *this) {}

  // Copies `table`, or all tables and functions if it is empty, starting at the target's resume
  // position. `seen` is called periodically; an error from it stops the copy.
  Status run(const std::string& table, const std::function<Status()>& seen);

  uint64_t keys() const { return keys_; }             // seen so far
  uint64_t source_key_count() const { return all_; }  // the source's total
  // Counts of the keys skipped most recently, by type or reason. The target has the earlier counts.
  const std::map<std::string, uint64_t>& latest_left_out() const { return left_out_; }

 private:
  void command(resp::Words words) override;
  void left_out(std::string_view what) override { ++left_out_[std::string(what)]; }

  Result<std::vector<std::string>> tables();
  Result<std::vector<std::string>> numbered_tables();
  Result<std::vector<std::string>> selectable_tables();
  Status copy_table(const std::string& table, std::string cursor,
                    const std::function<Status()>& seen);
  Status copy_keys(const std::vector<RespValue>& names, const std::function<Status()>& seen);
  Status copy_strings(const std::vector<RedisKey>& keys);
  Status copy_collections(std::vector<RedisKey> keys, const std::function<Status()>& seen);
  Status copy_functions();

  RespClient& redis_;
  LoadTarget& target_;
  RedisValues values_;
  Status written_;                 // the first failure of the target
  std::set<std::string> ordered_;  // the ordered tables of a source that is ram
  std::string table_ = "0";
  bool has_end_times_ = true;  // the server has PEXPIRETIME (Redis 7)
  std::string position_;       // "TABLE:CURSOR" of the current keys
  uint64_t keys_ = 0;
  uint64_t all_ = 0;
  std::map<std::string, uint64_t> left_out_;
};

}  // namespace ram::cli

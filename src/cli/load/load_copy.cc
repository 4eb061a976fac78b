#include "cli/load/load_copy.h"

#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text.h"
#include "cli/client/failure.h"
#include "cli/common/output.h"
#include "cli/load/load_losses.h"
#include "cli/load/load_outcome.h"
#include "cli/load/load_redis.h"
#include "cli/load/load_redis_check.h"
#include "cli/load/load_users.h"

namespace ram::cli {
namespace {

// The last step of a copy. Users that cannot be taken are counted in `left_out`.
void copy_users(const LoadFlags& flags, RespClient& redis, LoadTarget& target,
                LoadTarget::Counts& left_out) {
  const auto users = users_of_redis(redis);
  if (!users.ok()) {
    ++left_out["list of users: " + users.status().message()];
    return;
  }
  LastUsers last(flags.credentials.user);
  for (const std::vector<std::string>& user : *users) {
    const std::vector<std::string_view> words(user.begin(), user.end());
    if (last.has(words)) {
      last.keep(words);
    } else if (const Status taken = target.write("0", words, "", ""); !taken.ok()) {
      ++left_out["user " + printable(words[2]) + ": " + taken.message()];
    }
  }
  last.take(target, left_out);
}

}  // namespace

int load_redis(const LoadFlags& flags, LoadTarget& target, Progress& progress) {
  const Result<RedisUrl> url = parse_redis_url(flags.source);
  if (!url.ok()) return fail("load", url.status());
  Result<RespClient> redis =
      connect_to_redis(*url, flags.source_password_file, flags.source_tls, kLoadReplyTimeout);
  if (!redis.ok()) return fail("load", redis.status());
  const Result<RedisName> name = name_of_redis(*redis, flags.source);
  if (!name.ok()) return fail("load", name.status());
  std::set<std::string> gaps;
  if (Status usable = find_gaps(*redis, gaps); !usable.ok()) return fail("load", usable);
  if (!url->table.empty()) {
    const Status selected = redis->call({"SELECT", url->table}).status();
    if (is_plain_error(reason_of(selected))) {
      return fail(kWrongUsage, "load",
                  "the source has no database '" + printable(url->table) + "' (" +
                      selected.message() + "); correct it, or remove it to copy all databases");
    }
  }
  const bool starts_over = flags.from.empty() && !name->names_process;
  const std::string from = starts_over ? std::string(kFirstRedisPosition) : flags.from;
  if (Status begun = target.begin(name->name, from, ""); !begun.ok()) return fail("load", begun);

  const EvictionWatch evictions(target);
  RedisCopy copy(*redis, target);
  Status copied = copy.run(url->table, [&] {
    if (progress.due()) {
      progress.show(std::to_string(copy.keys()) + " of " + std::to_string(copy.source_key_count()) +
                    " keys");
    }
    return asked_to_stop();
  });
  if (copied.ok()) copied = find_gaps(*redis, gaps);  // a replica may have lost its link meanwhile
  if (copied.ok()) copied = target.end();
  progress.clear();
  if (!copied.ok()) return report_stop(flags, target, copied);
  LoadTarget::Counts left_out = copy.latest_left_out();
  const KeyLosses losses = evictions.losses();  // while this user still has its rights
  if (flags.users) copy_users(flags, *redis, target, left_out);
  const int told = report_load(flags, target, std::move(left_out), losses);
  for (const std::string& gap : gaps) note("load", flags.source + " may be incomplete: " + gap);
  return gaps.empty() || flags.partial ? told : kFailed;
}

}  // namespace ram::cli

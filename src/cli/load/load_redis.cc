#include "cli/load/load_redis.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdlib>
#include <sstream>
#include <utility>

#include "access/password.h"
#include "access/password_file.h"
#include "base/host.h"
#include "base/limits.h"
#include "base/saved_text.h"
#include "cli/common/wall_clock.h"
#include "resp/protocol/dump_format.h"
#include "resp/protocol/numbers.h"

namespace ram::cli {
namespace {

constexpr std::string_view kScanCount = "512";
// The limit on the bytes of values that are requested at once. A single value may exceed it.
constexpr size_t kValueBytesAtOnce = size_t{8} << 20;

Status unexpected(std::string_view command) {
  return Status::unavailable("the source gave an unexpected reply to " + std::string(command) +
                             "; check that it is a Redis");
}

uint64_t number_in(std::string_view text, std::string_view before) {
  const size_t at = text.find(before);
  uint64_t number = 0;
  if (at != std::string_view::npos) {
    const char* const begin = text.data() + at + before.size();
    std::from_chars(begin, text.data() + text.size(), number);
  }
  return number;
}

// How a position names a table. The tables of ram may have any bytes in their names; a position may
// not.
std::string table_in_position(const std::string& table) {
  return resp::parse_u64(table) ? table : access::hash_of(table).substr(0, 16);
}

// Empty: there is none.
Result<std::string> source_password(const std::string& path) {
  constexpr size_t kPasswordFileBytesMax = size_t{64} << 10;
  if (path.empty()) return std::string();
  Result<std::vector<std::string>> passwords = access::read_passwords(path);
  if (passwords.ok()) return std::move(passwords->front());
  // This password is the source's, so it may look like a comment.
  const Result<std::string> text = read_text_file(path, kPasswordFileBytesMax);
  std::istringstream lines(text.ok() ? *text : "");
  std::string last;
  for (std::string line; std::getline(lines, line);) {
    if (line.find_first_not_of(" \t") != std::string::npos) last = line;
  }
  if (!last.empty()) return last;
  return Status::invalid("--source-password-file: " + passwords.status().message());
}

Result<std::string> system_authorities() {
  const char* const named = std::getenv("SSL_CERT_FILE");
  if (named != nullptr && *named != '\0') return std::string(named);
  // The CA bundles of Debian, Red Hat and Alpine.
  for (const char* const bundle : {"/etc/ssl/certs/ca-certificates.crt",
                                   "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/cert.pem"}) {
    if (::access(bundle, R_OK) == 0) return std::string(bundle);
  }
  return Status::invalid("this system has no CA certificates; name them with --source-tls-ca FILE");
}

// Rewords the failure to connect, whose advice is meant for a ram node.
Status of_source(const Status& failure) {
  std::string why = failure.message();
  switch (reason_of(failure)) {
    case Reason::kClientLimit:
    case Reason::kCertificateName:
      break;
    case Reason::kTlsFile:
    case Reason::kCertificateRefused:
    case Reason::kCertificateCaUnknown:
      for (size_t at = 0; (at = why.find("--tls-", at)) != std::string::npos;) {
        why.insert(at += 2, "source-");
      }
      break;
    case Reason::kTlsHandshake:
    case Reason::kTlsNotSpoken:
      why = without_advice(why) + "; name the TLS port, and the CA with --source-tls-ca FILE";
      break;
    default:
      why = without_advice(why) +
            "; give the address of a running Redis, with rediss:// if it needs TLS";
  }
  return reworded(failure, why);
}

}  // namespace

Result<RedisUrl> parse_redis_url(std::string_view url) {
  RedisUrl parsed;
  parsed.uses_tls = url.starts_with(kRedisTlsScheme);
  url.remove_prefix((parsed.uses_tls ? kRedisTlsScheme : kRedisScheme).size());
  // The options are not quoted, because one may be a password. A table of ram may contain a '?'.
  if (const size_t query = url.find('?');
      query != std::string_view::npos && (query < url.find('/') || url.ends_with('?') ||
                                          url.find('=', query) != std::string_view::npos)) {
    return Status::invalid(
        "the source's URL takes no options, so remove the '?' and what follows it. For a password, "
        "add --source-password-file FILE. For TLS, write rediss://; the certificate is always "
        "verified, against --source-tls-ca FILE or the system's CAs");
  }
  if (const size_t at = url.rfind('@'); at != std::string_view::npos) {
    parsed.user = url.substr(0, at);
    url.remove_prefix(at + 1);
    if (parsed.user.find(':') != std::string::npos) {
      return Status::invalid(
          "a password in the command line can be read by everybody on this machine; leave it out, "
          "and write --source-password-file FILE");
    }
  }
  if (const size_t slash = url.find('/'); slash != std::string_view::npos) {
    parsed.table = url.substr(slash + 1);
    url = url.substr(0, slash);
  }
  parsed.address = url;
  const bool has_port = split_host_port(url).has_value() && !url.ends_with(']');
  if (!has_port) parsed.address += ":6379";
  return parsed;
}

Result<RespClient> connect_to_redis(const RedisUrl& url, const std::string& password_file,
                                    const tls::Files& tls_files,
                                    std::chrono::milliseconds patience) {
  const Result<std::string> password = source_password(password_file);
  if (!password.ok()) return password.status();
  Credentials trust{.tls = tls_files};
  const std::string& authorities = tls_files.authorities;
  if (url.uses_tls) {
    const Result<std::string> file = authorities.empty() ? system_authorities() : authorities;
    if (!file.ok()) return file.status();
    trust.tls.authorities = *file;
  } else if (!authorities.empty() || !tls_files.certificate.empty()) {
    return Status::invalid("the --source-tls flags are for TLS; write rediss://HOST:PORT");
  }
  Result<RespClient> redis = RespClient::connect(url.address, patience, trust);
  if (!redis.ok()) return of_source(redis.status());
  // Only a request shows that the port needs TLS, or that a TLS 1.3 server rejects our certificate.
  // An error reply such as NOAUTH will do.
  std::string ping;
  resp::append_command(ping, {"PING"});
  if (const auto reply = redis->call_all(ping, 1); !reply.ok()) return of_source(reply.status());
  if (password->empty()) return redis;
  std::vector<std::string_view> words = {"AUTH", *password};
  if (!url.user.empty()) words.insert(words.begin() + 1, url.user);
  const Status refused = redis->call(words).status();
  if (refused.ok()) return redis;
  const std::string doubt = doubtful_encoding(*password);
  if (doubt.empty() || reason_of(refused) != Reason::kWrongPassword) return refused;
  return reworded(refused, refused.message() + " (" + password_file + " " + doubt + ")");
}

Result<RedisName> name_of_redis(RespClient& redis, const std::string& url) {
  constexpr std::string_view kRun = "run_id:";
  const Result<RespValue> info = redis.call({"INFO", "server"});
  if (reason_of(info.status()) == Reason::kPasswordRequired) {
    return Status::unavailable(
        url + " requires a password (NOAUTH); pass it with --source-password-file FILE");
  }
  if (is_refusal(reason_of(info.status()))) return RedisName{.name = access::hash_of(url)};
  if (!info.ok()) return info.status();
  const size_t at = std::min(info->text.find(kRun), info->text.size());
  const std::string run = info->text.substr(at, info->text.find('\r', at) - at);
  return RedisName{.name = access::hash_of(url + run), .names_process = !run.empty()};
}

Result<std::vector<std::vector<std::string>>> users_of_redis(RespClient& redis) {
  const Result<RespValue> listed = redis.call({"ACL", "LIST"});
  if (!listed.ok()) return listed.status();
  std::vector<std::vector<std::string>> users;
  for (const RespValue& line : listed->items) {
    std::istringstream words(line.text);  // user NAME RULE...
    std::string word;
    std::string name;
    if (!(words >> word >> name)) return unexpected("ACL LIST");
    users.push_back({"ACL", "SETUSER", name, "reset"});
    while (words >> word) users.back().push_back(word);
  }
  return users;
}

Status RedisCopy::run(const std::string& table, const std::function<Status()>& seen) {
  const std::string position = target_.position() == kFirstRedisPosition ? "" : target_.position();
  Result<std::vector<std::string>> all = tables();
  if (!table.empty()) all = std::vector{table};
  if (!all.ok()) return all.status();
  std::string from = position.substr(0, position.find(':'));
  std::string cursor =
      position.empty() ? "0" : position.substr(std::min(from.size() + 1, position.size()));
  auto next = all->begin();
  if (!position.empty()) {
    next = std::ranges::find(*all, from, table_in_position);
    if (next == all->end() || cursor.empty()) {
      return Status::invalid("--from: '" + position + "' is not a position in this Redis");
    }
  }
  for (; next != all->end(); ++next) {
    if (Status copied = copy_table(*next, std::exchange(cursor, "0"), seen); !copied.ok()) {
      return copied;
    }
  }
  return table.empty() ? copy_functions() : Status();
}

Result<std::vector<std::string>> RedisCopy::tables() {
  // The INFO of a ram node leaves out the tables that have names.
  const Result<RespValue> listed = redis_.call({"RAM.TABLES"});
  if (is_plain_error(reason_of(listed.status()))) return numbered_tables();
  if (is_refusal(reason_of(listed.status()))) {
    return reworded(listed.status(),
                    listed.status().message() + "; to copy one table, add it to the URL, as in /0");
  }
  if (!listed.ok()) return listed.status();
  std::vector<std::string> tables;
  for (const RespValue& table : listed->items) {
    const std::vector<RespValue>& fields = table.items;  // "name", that, "size", that
    if (fields.size() < 4) return unexpected("RAM.TABLES");
    if (fields[1].text == kPositions || fields[1].text == kImportPositions) continue;
    tables.push_back(fields[1].text);
    if (fields.size() >= 6 && fields[4].text == "ordered") ordered_.insert(fields[1].text);
    all_ += static_cast<uint64_t>(fields[3].integer);
  }
  std::ranges::sort(tables);
  return tables;
}

Result<std::vector<std::string>> RedisCopy::numbered_tables() {
  const Result<RespValue> info = redis_.call({"INFO", "keyspace"});
  if (is_refusal(reason_of(info.status()))) return selectable_tables();
  if (!info.ok()) return info.status();
  std::vector<std::string> tables;
  std::string_view rest = info->text;
  while (!rest.empty()) {
    std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    if (!line.starts_with("db")) continue;
    tables.emplace_back(line.substr(2, line.find(':') - 2));
    all_ += number_in(line, "keys=");
  }
  return tables;
}

Result<std::vector<std::string>> RedisCopy::selectable_tables() {
  constexpr size_t kDatabasesMax = 1'024;  // a proxy may accept any number
  std::vector<std::string> tables;
  while (tables.size() <= kDatabasesMax) {
    std::string table = std::to_string(tables.size());
    const Status selected = redis_.call({"SELECT", table}).status();
    if (is_plain_error(reason_of(selected)) && !tables.empty()) return tables;
    if (!selected.ok()) return selected;
    tables.push_back(std::move(table));
  }
  return Status::invalid("the source does not list its databases; name one: redis://HOST:PORT/0");
}

Status RedisCopy::copy_table(const std::string& table, std::string cursor,
                             const std::function<Status()>& seen) {
  if (const auto selected = redis_.call({"SELECT", table}); !selected.ok()) {
    return selected.status();
  }
  table_ = table;
  if (ordered_.contains(table)) {
    const std::array<std::string_view, 3> create = {"RAM.CREATE", table, "ORDERED"};
    const std::string position = table_in_position(table) + ":" + cursor;
    if (Status created = target_.write(table, create, position, ""); !created.ok()) return created;
  }
  do {
    position_ = table_in_position(table) + ":" + cursor;
    // Not earlier, because a load that resumes from the previous position counts them again.
    for (const auto& [what, count] : std::exchange(left_out_, {})) {
      target_.leave_out(what, count, position_, "");
    }
    const Result<RespValue> scanned = redis_.call({"SCAN", cursor, "COUNT", kScanCount});
    if (!scanned.ok()) return scanned.status();
    if (scanned->items.size() != 2) return unexpected("SCAN");
    if (Status copied = copy_keys(scanned->items[1].items, seen); !copied.ok()) return copied;
    cursor = scanned->items[0].text;
    if (Status stopped = seen(); !stopped.ok()) return stopped;
  } while (cursor != "0");
  return {};
}

Status RedisCopy::copy_keys(const std::vector<RespValue>& names,
                            const std::function<Status()>& seen) {
  if (names.empty()) return {};
  keys_ += names.size();
  if (has_end_times_) {
    std::string request;
    resp::append_command(request, {"PEXPIRETIME", names.front().text});
    const auto known = redis_.call_all(request, 1);
    if (!known.ok()) return known.status();
    has_end_times_ = known->front().kind == RespValue::Kind::kInteger;
  }
  std::string requests;
  for (const RespValue& name : names) {
    resp::append_command(requests, {"STRLEN", name.text});
    resp::append_command(requests, {has_end_times_ ? "PEXPIRETIME" : "PTTL", name.text});
  }
  const auto replies = redis_.call_all(requests, 2 * names.size());
  if (!replies.ok()) return replies.status();
  const int64_t time_base = has_end_times_ ? 0 : wall_ms();

  std::vector<RedisKey> strings;
  std::vector<RedisKey> others;
  size_t bytes = 0;
  for (size_t i = 0; i < names.size(); ++i) {
    const RespValue& size = (*replies)[2 * i];
    const RespValue& end = (*replies)[2 * i + 1];
    const bool is_string = size.reason != Reason::kWrongType;
    const RespValue& refusal = is_string && size.kind != RespValue::Kind::kInteger ? size : end;
    if (refusal.kind != RespValue::Kind::kInteger) {
      left_out(unreadable_because(refusal));
      continue;
    }
    const auto value_bytes = static_cast<size_t>(size.integer);
    if (value_bytes > kValueBytesMax || names[i].text.size() > kKeyBytesMax) {
      left_out(resp::rdb::kTooLarge);
      continue;
    }
    if (bytes + value_bytes > kValueBytesAtOnce) {
      if (Status copied = copy_strings(std::exchange(strings, {})); !copied.ok()) return copied;
      bytes = 0;
    }
    bytes += value_bytes;
    RedisKey key{.name = names[i].text};
    if (end.integer >= 0) key.deadline = time_base + end.integer;
    (is_string ? strings : others).push_back(std::move(key));
  }
  if (Status copied = copy_strings(strings); !copied.ok()) return copied;
  return copy_collections(std::move(others), seen);
}

Status RedisCopy::copy_strings(const std::vector<RedisKey>& keys) {
  std::string requests;
  for (const RedisKey& key : keys) resp::append_command(requests, {"GET", key.name});
  const auto values = redis_.call_all(requests, keys.size());
  if (!values.ok()) return values.status();
  resp::rdb::KeyCommands commands(*this);
  for (size_t i = 0; i < keys.size(); ++i) {
    const RespValue& value = (*values)[i];
    if (value.kind == RespValue::Kind::kError) left_out(unreadable_because(value));
    // Null: it was deleted meanwhile.
    if (value.kind == RespValue::Kind::kText)
      commands.string(keys[i].name, value.text, keys[i].deadline);
  }
  return written_;
}

Status RedisCopy::copy_collections(std::vector<RedisKey> keys,
                                   const std::function<Status()>& seen) {
  std::string requests;
  for (const RedisKey& key : keys) resp::append_command(requests, {"TYPE", key.name});
  const auto types = redis_.call_all(requests, keys.size());
  if (!types.ok()) return types.status();
  for (size_t i = 0; i < keys.size(); ++i) {
    const RespValue& type = (*types)[i];
    if (type.kind == RespValue::Kind::kError) left_out(unreadable_because(type));
    keys[i].type = type.kind == RespValue::Kind::kError ? "none" : type.text;
  }
  // A failure of the target must not be taken for a refusal of the source.
  const Status copied = values_.copy(
      keys, [&] { return written_.ok() ? seen() : Status::unavailable(written_.message()); });
  return written_.ok() ? copied : written_;
}

Status RedisCopy::copy_functions() {
  const Result<RespValue> libraries = redis_.call({"FUNCTION", "LIST", "WITHCODE"});
  if (is_refusal(reason_of(libraries.status()))) {
    const Result<RespValue> info = redis_.call({"INFO", "memory"});
    const uint64_t count = info.ok() ? number_in(info->text, "number_of_libraries:") : 0;
    if (count > 0) left_out_["function library that Redis does not let this user list"] += count;
    return {};
  }
  if (!libraries.ok()) return libraries.status();
  for (const RespValue& library : libraries->items) {
    if (library.items.empty()) return unexpected("FUNCTION LIST");
    command(
        std::array<std::string_view, 4>{"FUNCTION", "LOAD", "REPLACE", library.items.back().text});
  }
  return written_;
}

void RedisCopy::command(resp::Words words) {
  const auto fits = [](std::string_view word) { return word.size() <= kValueBytesMax; };
  if (!std::ranges::all_of(words, fits)) return left_out(resp::rdb::kTooLarge);
  if (written_.ok()) written_ = target_.write(table_, words, position_, "");
}

}  // namespace ram::cli

// `ram dump`: a snapshot of all tables, as a stream of Redis commands (docs/formats/dump.md) or as
// an RDB file.

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/platform.h"
#include "base/text.h"
#include "cli/backup/dump_directory.h"
#include "cli/backup/dump_filter.h"
#include "cli/backup/dump_rdb.h"
#include "cli/backup/dump_shards.h"
#include "cli/client/credentials.h"
#include "cli/client/resp_client.h"
#include "cli/common/flags.h"
#include "cli/common/interrupt.h"
#include "cli/common/progress.h"
#include "cli/common/verb.h"
#include "cli/common/wall_clock.h"
#include "cli/load/load_shards.h"
#include "options/units.h"
#include "resp/protocol/dump_format.h"
#include "resp/protocol/numbers.h"

namespace ram::cli {
namespace {

constexpr std::chrono::seconds kDumpTimeout{30};
constexpr uint64_t kDefaultDatabases = 16;  // in Redis and Valkey

struct DumpFlags {
  std::string address;
  std::string output;  // empty: standard output
  bool stale = false;
  std::string data_dir;  // empty: ask the node at `address`
  bool damaged = false;
  std::string before;  // a revision; empty: the end of the log
  std::string format = "ram";
  std::string target;  // empty: any
  CredentialFlags credentials;
};

Status cannot_write(const std::string& what) {
  return Status::unavailable("cannot write " + what + ": " + std::strerror(errno));
}

// A shell creates the file of `ram dump > FILE` with the user's umask, which is usually 022.
void hide_from_other_users(int file) {
  struct stat status {};
  if (fstat(file, &status) != 0 || !S_ISREG(status.st_mode) || (status.st_mode & S_IROTH) == 0) {
    return;
  }
  if (fchmod(file, S_IRUSR | S_IWUSR) == 0) return;
  note("dump",
       std::string("every user can read the output file, and its mode cannot be changed: ") +
           std::strerror(errno) +
           "; a dump has all data and the password hashes, so use --output FILE instead");
}

// Links the file `name` as NAME.kept if a dump of under half its size is about to replace it. The
// cluster may have lost its data, and that file may be the only backup. A refusal would stop a
// scheduled job for good, also where the data has shrunk on purpose.
Status keep_if_much_larger(const std::string& name, uint64_t new_bytes) {
  constexpr std::chrono::milliseconds kProtectedFor = std::chrono::weeks(1);
  struct stat old {};
  if (lstat(name.c_str(), &old) != 0 || !S_ISREG(old.st_mode)) return {};
  const auto old_bytes = static_cast<uint64_t>(old.st_size);
  if (2 * new_bytes >= old_bytes) return {};
  const std::string kept = name + ".kept";
  const std::string shrunk = "the new dump has " + format_size(new_bytes) + ", and the old " +
                             name + " has " + format_size(old_bytes);
  struct stat earlier {};
  const bool has_earlier = lstat(kept.c_str(), &earlier) == 0;
  const bool is_recent = earlier.st_mtime > (wall_ms() - kProtectedFor.count()) / 1000;
  // With the same inode, a concurrent dump has just kept this file, and may replace `name` now.
  if (has_earlier &&
      (earlier.st_ino == old.st_ino || (earlier.st_size > old.st_size && is_recent))) {
    note("dump", shrunk + "; if data was lost, restore " + kept + ", which was kept earlier");
    return {};
  }
  (void)unlink(kept.c_str());
  // Some file systems have no hard links.
  if (link(name.c_str(), kept.c_str()) != 0 && std::rename(name.c_str(), kept.c_str()) != 0) {
    return Status::unavailable(shrunk + ", but it cannot be kept as " + kept + ": " +
                               std::strerror(errno) + "; move it away, and dump again");
  }
  note("dump", shrunk + ", so that is kept as " + kept + "; if data was lost, restore it");
  return {};
}

// Standard output, or a file that gets its final name only when it is complete.
class DumpFile {
 public:
  explicit DumpFile(std::string name) : name_(std::move(name)) {}
  ~DumpFile() {
    if (name_.empty() || file_ < 0) return;
    close(file_);
    unlink(part_.c_str());
  }
  DumpFile(const DumpFile&) = delete;

  Status open() {
    if (name_.empty()) {
      file_ = STDOUT_FILENO;
      hide_from_other_users(file_);
      return {};
    }
    struct stat there {};
    if (lstat(name_.c_str(), &there) == 0 && !S_ISREG(there.st_mode)) {
      if (stat(name_.c_str(), &there) == 0 && S_ISDIR(there.st_mode)) {
        return Status::invalid(name_ + " is a directory; name a file in it");
      }
      return Status::invalid(name_ + " is not a regular file; write ram dump > " + name_);
    }
    catch_interrupts();  // from here on there is something to remove
    // A new file that only its owner can read, whatever other dumps or users have left here.
    constexpr std::string_view kSuffix = ".part";
    part_ = name_ + ".XXXXXX" + std::string(kSuffix);
    file_ = mkostemps(part_.data(), kSuffix.size(), O_CLOEXEC);
    return file_ < 0 ? cannot_write(name_) : Status();
  }
  Status write(std::string_view bytes) {
    unsynced_bytes_ += bytes.size();
    while (!bytes.empty()) {
      const ssize_t written = ::write(file_, bytes.data(), bytes.size());
      if (written >= 0) {
        bytes.remove_prefix(static_cast<size_t>(written));
      } else if (errno == EAGAIN) {  // the inherited descriptor is non-blocking
        pollfd wanted{.fd = file_, .events = POLLOUT, .revents = 0};
        (void)poll(&wanted, 1, -1);
      } else if (errno != EINTR) {
        return cannot_write(name_.empty() ? "standard output" : name_);
      }
    }
    return unsynced_bytes_ < kUnsyncedBytesMax ? Status() : release_pages();
  }
  Status finish() {
    if (name_.empty()) return {};
    struct stat written {};
    if (fsync(file_) != 0 || fstat(file_, &written) != 0) return cannot_write(name_);
    const auto bytes = static_cast<uint64_t>(written.st_size);
    if (Status kept = keep_if_much_larger(name_, bytes); !kept.ok()) return kept;
    if (std::rename(part_.c_str(), name_.c_str()) != 0) return cannot_write(name_);
    close(std::exchange(file_, -1));
    return sync_name();
  }

 private:
  static constexpr size_t kUnsyncedBytesMax = size_t{4} << 20U;

  // A dump often runs in its node's container, whose memory limit counts the file's cached pages.
  Status release_pages() {
    unsynced_bytes_ = 0;
    struct stat status {};
    if (fstat(file_, &status) != 0 || !S_ISREG(status.st_mode)) return {};
    if (platform::sync_data(file_) != 0 && errno != EINVAL) {
      return cannot_write(name_.empty() ? "standard output" : name_);
    }
    platform::drop_cached_pages(file_);
    return {};
  }

  // A directory that this user may not read, or that its file system cannot sync, is no error.
  Status sync_name() const {
    const std::string path = name_.substr(0, name_.rfind('/') + 1) + ".";
    const int directory = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0) return {};
    const bool has_failed = platform::sync_directory(directory) != 0 && errno != EINVAL;
    Status status = has_failed ? cannot_write("the directory of " + name_) : Status();
    close(directory);
    return status;
  }

  const std::string name_;
  std::string part_;  // the name of the open file
  int file_ = -1;
  size_t unsynced_bytes_ = 0;
};

// Whether the dump that begins with `piece` says, in its second command, that it lacks the users.
bool lacks_users(std::string_view piece) {
  std::string mark;
  resp::append_command(mark, {"ECHO", resp::kDumpWithoutUsers});
  const size_t second = piece.find('*', 1);
  return second != std::string_view::npos && piece.substr(second).starts_with(mark);
}

RdbTarget rdb_target_named(std::string_view name) {
  if (name == "redis7") return RdbTarget::kRedis7;
  if (name == "redis8") return RdbTarget::kRedis8;
  return name == "valkey9" ? RdbTarget::kValkey9 : RdbTarget::kAny;
}

// Fails if anything is left out, but only after the file has its name.
Status finish_rdb(RdbExport& rdb, DumpFile& file) {
  if (Status written = rdb.finish(); !written.ok()) return written;
  if (Status named = file.finish(); !named.ok()) return named;
  if (rdb.has_skipped_users()) note("dump", "an RDB file has no users; copy them from ACL LIST");
  if (rdb.databases() > kDefaultDatabases) {
    const std::string needed = std::to_string(rdb.databases());
    note("dump", "the file has table " + std::to_string(rdb.databases() - 1) +
                     ", so the server needs the setting `databases " + needed +
                     "` or more; start it with --databases " + needed);
  }
  std::string list;
  for (const auto& [what, count] : rdb.left_out()) {
    list += (list.empty() ? "" : ", ") + std::to_string(count) + " " +
            (count == 1 ? what.one : what.many) + what.rest;
  }
  return list.empty() ? Status()
                      : Status::unavailable("the file is written, but it lacks: " + list);
}

// A node without a leader refuses before it says that it has only one shard.
bool is_refusal_of_shard(RespClient& node, Reason refusal) {
  if (refusal == Reason::kOnlyOneShard) return true;
  if (!is_refusal(refusal)) return false;
  const Result<bool> is_shard = runs_as_shard(node);
  return is_shard.ok() && *is_shard;
}

// A shard with all slots allows a plain dump, which would have neither its settings nor its rivals.
bool is_only_shard(RespClient& node) {
  const Result<bool> may_be = is_in_cluster_mode(node);
  if (!may_be.ok() || !*may_be) return false;
  // An unsharded cluster answers ERR. No other failure means "no".
  const Status started = node.call({"RAM.DUMP", "START", "SHARD", "DEFINITIONS"}).status();
  return !is_plain_error(reason_of(started));
}

Status write_dump(const DumpFlags& flags, const DumpSource& source) {
  DumpFile file(flags.output);
  if (Status opened = file.open(); !opened.ok()) return opened;
  std::unique_ptr<RdbExport> rdb;
  if (flags.format == "rdb") {
    rdb = std::make_unique<RdbExport>(rdb_target_named(flags.target),
                                      [&file](std::string_view text) { return file.write(text); });
  }
  Progress progress("ram dump");
  size_t bytes = 0;
  DumpFilter filter;
  const auto write = [&](std::string received) {
    const std::string piece = filter.take(std::move(received));
    Status written = rdb ? rdb->take(piece) : file.write(piece);
    if (!written.ok()) return written;
    if (bytes == 0 && !rdb && lacks_users(piece)) {
      note("dump",
           "the cluster's users are not in this dump, because this user may not run ACL LIST; to "
           "include them, grant it +acl|list");
    }
    bytes += piece.size();
    if (progress.due()) progress.show(format_size(bytes));
    return Status();
  };
  if (Status read = source(write); !read.ok()) return read;
  if (filter.has_unfinished_load()) {
    note("dump",
         "the cluster has an unfinished ram load or migration, so this dump may have only part of "
         "its data, and it cannot be resumed after a restore; finish it, and dump again");
  }
  return rdb ? finish_rdb(*rdb, file) : file.finish();
}

Status dump(RespClient& node, const DumpFlags& flags, const Credentials& credentials) {
  if (flags.stale) {
    if (const auto reads = node.call({"RAM.READS", "stale"}); !reads.ok()) return reads.status();
  }
  const Result<RespValue> begun = node.call({"RAM.DUMP", "START"});
  if (!begun.ok() && !is_refusal_of_shard(node, reason_of(begun.status()))) return begun.status();
  if (begun.ok() && !is_only_shard(node)) {
    return write_dump(flags, [&](const DumpOutput& output) { return read_dump(node, output); });
  }
  (void)std::move(node).release();  // closes it, and so ends its dump
  std::vector<std::string> rivals;
  Status written = write_dump(flags, [&](const DumpOutput& output) {
    return dump_shards({flags.address, credentials, kDumpTimeout}, flags.stale, output, rivals);
  });
  if (!written.ok() || rivals.empty()) return written;
  return Status::unavailable("the dump is written, but it may lack keys: " + rivals.front());
}

// Fails after damage, but only when the file has its name.
Status dump_files(const DumpFlags& flags) {
  std::optional<Revision> before;
  if (const auto number = resp::parse_u64(flags.before)) before = Revision(*number);
  Result<node::Rescued> data = read_directory(flags.data_dir, flags.damaged, before);
  if (!data.ok()) return data.status();
  for (const std::string& line : data->notes) note("dump", line);
  Status written =
      write_dump(flags, [&](const DumpOutput& output) { return dump_directory(*data, output); });
  for (const std::string& problem : data->problems) note("dump", problem);
  if (!written.ok() || data->problems.empty()) return written;
  return Status::unavailable(
      "the dump is written, but it has only the readable data, as listed above; prefer the "
      "directory of another node, or check the data and the users before you rely on it");
}

// Environment variables are not a usage error, because a container sets them for its other
// commands.
bool has_login_flags(const CredentialFlags& flags) {
  const auto is_typed = [](const std::string& value, const char* variable) {
    const char* const inherited = std::getenv(variable);
    return !value.empty() && (inherited == nullptr || value != inherited);
  };
  return is_typed(flags.user, "RAM_USER") || is_typed(flags.password_file, "RAM_PASSWORD_FILE") ||
         is_typed(flags.tls.authorities, kCaVariable) || !flags.tls.certificate.empty();
}

std::string check_revision(const std::string& word) {
  return resp::parse_u64(word).value_or(0) > 0
             ? ""
             : "'" + word +
                   "' is not a revision; write the number that the log gives for the flush";
}

int end_dump(const Status& done) {
  if (interrupt_signal() != 0) exit_by_interrupt();
  return done.ok() ? kDone : fail(kFailed, "dump", done.message());
}

int run_dump(DumpFlags flags, bool has_address) {
  if (flags.output == "-") flags.output.clear();
  if (!flags.target.empty() && flags.format != "rdb") {
    return fail(kWrongUsage, "dump", "--target is only for RDB files; add --format rdb");
  }
  if (flags.damaged && flags.data_dir.empty()) {
    return fail(kWrongUsage, "dump", "--damaged reads the files *.damaged; add --data-dir DIR");
  }
  if (!flags.before.empty() && flags.data_dir.empty()) {
    return fail(
        kWrongUsage, "dump",
        "--before reads the files of a durable node; copy its directory, and add --data-dir COPY");
  }
  if (!flags.data_dir.empty() && (has_address || has_login_flags(flags.credentials))) {
    return fail(kWrongUsage, "dump",
                "--data-dir reads files, and connects to no node; remove the address, --user, "
                "--password-file and the --tls options");
  }
  struct stat named {};
  if (flags.address.find('/') != std::string::npos && stat(flags.address.c_str(), &named) == 0 &&
      S_ISDIR(named.st_mode)) {
    return fail(
        kWrongUsage, "dump",
        "this is a directory, not an address; write --data-dir " + printable(flags.address));
  }
  if (flags.address.ends_with(".ram") || flags.address.ends_with(".rdb") ||
      flags.address.starts_with("/") || flags.address.starts_with("./")) {
    return fail(kWrongUsage, "dump",
                "this is a file, not an address; write --output " + printable(flags.address));
  }
  if (flags.output.empty() && isatty(STDOUT_FILENO) != 0) {
    return fail(kWrongUsage, "dump", "standard output is a terminal; write ram dump > FILE");
  }
  // With these signals ignored, write() returns an error instead.
  (void)std::signal(SIGPIPE, SIG_IGN);
  (void)std::signal(SIGXFSZ, SIG_IGN);
  if (!flags.data_dir.empty()) return end_dump(dump_files(flags));
  const Result<Credentials> credentials = flags.credentials.read();
  if (!credentials.ok()) return fail("dump", credentials.status());
  Result<RespClient> node = RespClient::connect(flags.address, kDumpTimeout, *credentials);
  if (!node.ok()) return fail("dump", node.status());
  return end_dump(dump(*node, flags, *credentials));
}

}  // namespace

Verb add_dump(CLI::App& ram) {
  CLI::App* app = ram.add_subcommand("dump", "Write a consistent backup of all tables");
  auto flags = std::make_shared<DumpFlags>();  // shared: with the function that reads it later
  add_address(*app, flags->address, "Client address (--listen) of any node of the cluster");
  add_credentials(*app, flags->credentials);
  app->add_option("-o,--output", flags->output,
                  "Write to this file instead of standard output. The file\n"
                  "appears only when the dump is complete. An old one of over\n"
                  "twice the size is kept as FILE.kept")
      ->check(check_not_empty)
      ->type_name("FILE");
  app->add_flag("--stale", flags->stale,
                "Dump that node's copy, which may be stale. Works without\n"
                "a quorum");
  // Not from RAM_DATA_DIR: a container sets that for its running node.
  app->add_option("--data-dir", flags->data_dir,
                  "Read the data directory of a stopped node instead. Needs\n"
                  "no login, and changes nothing there. After damage it\n"
                  "saves what is readable, and exits with 1")
      ->check(check_not_empty)
      ->type_name("DIR");
  app->add_flag("--damaged", flags->damaged, "Read the files *.damaged of that directory");
  app->add_option("--before", flags->before,
                  "With --data-dir: write the data as it was before this\n"
                  "revision, such as that of a mistaken flush")
      ->check(check_revision)
      ->type_name("REVISION");
  app->add_option("--format", flags->format,
                  "ram: Redis commands. rdb: a file that Redis 7, Redis 8\n"
                  "and Valkey 9 start from")
      ->check(CLI::IsMember({"ram", "rdb"}).description(""))
      ->type_name("FORMAT")
      ->capture_default_str();
  app->add_option("--target", flags->target,
                  "Write the RDB file for one server: redis7, redis8 or\n"
                  "valkey9. The last two keep the TTLs of hash fields")
      ->check(CLI::IsMember({"redis7", "redis8", "valkey9"}).description(""))
      ->type_name("SERVER");
  app->footer(
      "A dump is a snapshot: it has no writes made after it began. It is a stream of Redis "
      "commands,\n"
      "so Redis can read it too. Its last command marks it as complete.\n\n"
      "Examples:\n"
      "  ram dump > backup.ram\n"
      "  ram dump 10.0.0.1:6379 --output backup.ram\n"
      "  ram dump --format rdb --target valkey9 --output dump.rdb\n"
      "  ram dump --data-dir /var/lib/ram --output rescued.ram\n"
      "  ram dump --data-dir copy --before 1042 --output before.ram\n"
      "  ram load backup.ram 10.0.0.1:6379");
  return {app, [flags, app] { return run_dump(*flags, app->count("address") > 0); }};
}

}  // namespace ram::cli

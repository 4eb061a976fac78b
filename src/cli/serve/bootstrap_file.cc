#include "cli/serve/bootstrap_file.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "cli/load/dumped_shards.h"
#include "cli/load/load_feed.h"
#include "cli/load/load_source.h"
#include "cli/load/load_users.h"
#include "cli/serve/bootstrap_sink.h"
#include "resp/protocol/dump_format.h"

namespace ram::cli {
namespace {

// Loads nothing, and counts what could not be loaded.
class DryRun final : public LoadSink {
 public:
  Status write(std::string_view table, resp::Words words, std::string /*position*/,
               std::string /*origin*/) override {
    return amend(table, words);
  }
  void leave_out(const std::string& what, uint64_t count, std::string /*position*/,
                 std::string_view /*origin*/) override {
    (void)count_kind(left_out_, what, count);
  }
  Status amend(std::string_view table, resp::Words words) override {
    const std::string why = why_not_bootstrapped(table, words);
    if (!why.empty()) leave_out(why, 1, "", "");
    return {};
  }
  Status flush() override { return {}; }
  bool may_change_deadline(std::string_view, std::string_view) override { return true; }
  Result<std::vector<int64_t>> deadlines(std::string_view /*table*/,
                                         const std::vector<std::string_view>& keys) override {
    return std::vector<int64_t>(keys.size(), resp::kKeyHasNoTtl);
  }
  Result<std::vector<RespValue>> read_all(std::string_view /*table*/, const Reads& reads) override {
    return std::vector<RespValue>(reads.size());
  }

  const Counts& left_out() const { return left_out_; }

 private:
  Counts left_out_;
};

Status use_load(const std::string& why, std::string_view flags = "") {
  return Status::invalid(why + "; start the cluster without it, then use ram load" +
                         std::string(flags));
}

// An append-only file without a preamble has no header, but always begins with a SELECT.
bool is_plain_aof(const LoadSource& source) {
  bool is_aof = false;
  (void)source.read([&is_aof](const SourceCommand& first) {
    is_aof = first.line == 0 && is_word(first.words[0], "SELECT");
    return Status::invalid("the first command is enough");
  });
  return is_aof;
}

// A log has no time of its own, so the longer one after the same RDB part counts as later.
std::string time_of(const Survey& survey) {
  constexpr int64_t kYear9999 = 253'402'300'799;
  constexpr size_t kCountDigits = 20;
  if (!survey.time.empty()) return survey.time;
  std::string time =
      resp::dump_time(std::clamp<int64_t>(survey.source.created_seconds, 0, kYear9999) * 1'000);
  if (!survey.source.has_log) return time;
  const std::string count = std::to_string(survey.commands);
  return time.append("+").append(kCountDigits - count.size(), '0').append(count);
}

std::string warning_for(const std::string& path, resp::Words command) {
  if (is_word(command[0], "ECHO") && command.back() == resp::kDumpWithoutUsers) {
    return path +
           " was dumped without the cluster's users, so 'default' has all rights; create the "
           "users again with ACL SETUSER";
  }
  const auto change = command[0] == "ECHO" ? parse_definition_echo(command.back()) : std::nullopt;
  if (change && change->second && change->first.kind != DefinitionKind::kSetting) {
    return path + " has a " + change->first.text() +
           " that is not as in its first shard, and is left out; define it again";
  }
  if (!is_doubtful_nopass(command)) return "";
  return "version 0.2.0 wrote " + path +
         ", which does not show whether 'default' needed a password; it needs none on a node "
         "without --password-file, so give that flag to all nodes if it did";
}

}  // namespace

Result<BootstrapFile> check_bootstrap_file(const std::string& path) {
  const Status read_twice = Status::invalid("it must be a file, because it is read twice");
  if (path == "-") return read_twice;
  const Result<LoadSource> source = LoadSource::open(path);
  if (!source.ok()) return source.status();
  if (source->is_pipe()) return read_twice;
  Result<Survey> found = survey(*source, [](const SourceCommand&) { return Status(); });
  if (!found.ok()) return found.status();
  if (!found->damage.empty()) return use_load(found->damage, " --partial");
  const bool is_dump = !found->time.empty();
  if (!is_dump && !found->source.is_of_redis && !is_plain_aof(*source)) {
    return use_load("this is not a dump of ram, an RDB file or an append-only file");
  }
  if (is_dump ? !found->whole : found->is_truncated()) {
    return use_load(is_dump ? "this dump is truncated" : "this append-only file is truncated",
                    " --partial");
  }
  BootstrapFile file{.path = path, .time = time_of(*found), .survey = std::move(*found)};
  DryRun dry_run;
  const Result<FedFile> fed = feed_bootstrap_file(file, dry_run, [](const std::string&) {});
  if (!fed.ok()) return fed.status();
  if (dry_run.left_out().empty()) return file;
  return use_load("not all of it can be loaded: " + list_counts(dry_run.left_out()));
}

Result<FedFile> feed_bootstrap_file(const BootstrapFile& file, LoadSink& sink,
                                    FunctionRef<void(const std::string&)> warn) {
  Status changed =
      Status::invalid("the file changed since this node started, or cannot be read to its end");
  const Result<LoadSource> source = LoadSource::open(file.path);
  if (!source.ok()) return source.status();
  Feed feed(sink, {.survey = &file.survey, .takes_users = true});
  CommandPlace position;
  Surveyor surveyor;
  DumpedShards dumped;
  Status taken;
  const Result<SourceInfo> read = source->read([&](const SourceCommand& next) {
    if (!surveyor.add(next.words).ok()) return changed;
    const FileCommand command = position.step(next);
    if (next.words[0] == "ECHO") (void)dumped.step(next.words);
    if (const std::string warning = warning_for(file.path, next.words); !warning.empty()) {
      warn(warning);
    }
    if (file.survey.counts(position)) taken = feed.take(command, position.in_dump());
    return taken;
  });
  if (!taken.ok()) return taken;
  if (!read.ok()) return changed;
  if (surveyor.finish(*read).fingerprint != file.survey.fingerprint) return changed;
  if (Status applied = feed.apply_deadlines([] { return Status(); }); !applied.ok()) return applied;
  return FedFile{.keys = file.survey.has_each_key_once() ? feed.keys() : 0,
                 .expired_keys = feed.expired_keys(),
                 .settings = dumped.definitions_of("")};
}

}  // namespace ram::cli

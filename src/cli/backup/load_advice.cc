#include "cli/backup/load_advice.h"

#include <string>
#include <system_error>
#include <vector>

#include "cli/common/flags.h"

namespace ram::cli {
namespace {

constexpr std::string_view kManifestSuffix = ".manifest";

// `copy_name`: under which name the server looks for `source` with these `options`.
Status through_redis(const std::string& what, const std::filesystem::path& source,
                     const std::string& copy_name, const std::string& options) {
  return Status::invalid(
      "this is " + what +
      ", which ram cannot read; serve a copy of it with the version of Redis that wrote it, and "
      "load redis://127.0.0.1:7000 instead; to start that server: d=$(mktemp -d) && cp -RL " +
      shell_word(std::filesystem::absolute(source).lexically_normal().string()) + " \"$d/" +
      copy_name + "\" && chmod -R u+w \"$d\" && redis-server --bind 127.0.0.1 --port 7000 " +
      "--dir \"$d\" --save ''" + options);
}

// The manifest NAME.manifest lists the parts NAME.NUMBER.KIND.FORMAT; NAME is `appendfilename`.
std::filesystem::path manifest_of(const std::filesystem::path& part) {
  if (part.extension() == kManifestSuffix) return part;
  return part.parent_path() / part.stem().stem().stem().concat(kManifestSuffix);
}

}  // namespace

bool is_rdb(std::string_view head) {
  return head.starts_with("REDIS0") || head.starts_with("VALKEY");
}

bool is_aof_part(const std::filesystem::path& file) {
  const std::string name = file.filename().string();
  return name.ends_with(".incr.aof") || name.ends_with(".base.aof") ||
         name.ends_with(".base.rdb") || name.ends_with(kManifestSuffix);
}

Status advise_on_rdb(const std::filesystem::path& path, std::string_view head) {
  std::error_code unreadable;
  if (path == "-" || !std::filesystem::is_regular_file(path, unreadable)) {
    return Status::invalid(
        "this begins with a snapshot of Redis (RDB), which ram cannot read; save it to a file and "
        "name that, to see how to load it");
  }
  // Fields with the integer 1, before Redis 7 and since. Read as a snapshot, such a file would lose
  // the commands that follow.
  if (head.find("aof-preamble\xC0\x01") != std::string_view::npos ||
      head.find("aof-base\xC0\x01") != std::string_view::npos) {
    return through_redis("an append-only file with an RDB preamble", path, "appendonly.aof",
                         " --appendonly yes");
  }
  return through_redis("a snapshot of Redis (RDB)", path, "dump.rdb", " --dbfilename dump.rdb");
}

Status advise_on_aof_part(const std::filesystem::path& path) {
  const std::filesystem::path manifest = manifest_of(std::filesystem::absolute(path));
  std::error_code unreadable;
  if (!std::filesystem::exists(manifest, unreadable)) {
    return Status::invalid("this is one part of a multi-part append-only file, and " +
                           manifest.filename().string() +
                           " is not beside it; name the directory that has all the parts");
  }
  return through_redis(
      "a multi-part append-only file", manifest.parent_path(), "appendonlydir",
      " --appendonly yes --appendfilename " + shell_word(manifest.stem().string()));
}

Status advise_on_directory(const std::filesystem::path& path) {
  std::vector<std::filesystem::path> manifests;
  std::error_code unreadable;
  for (const auto& entry : std::filesystem::directory_iterator(path, unreadable)) {
    if (entry.path().extension() == kManifestSuffix) manifests.push_back(entry.path());
  }
  if (manifests.size() == 1) return advise_on_aof_part(manifests.front());
  return Status::invalid(manifests.empty()
                             ? "this is a directory; name a file in it"
                             : "this directory has several append-only files; name one's manifest");
}

}  // namespace ram::cli

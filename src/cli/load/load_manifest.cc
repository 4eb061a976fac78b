#include "cli/load/load_manifest.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <iterator>
#include <map>
#include <sstream>
#include <system_error>

#include "base/saved_text.h"
#include "base/text.h"
#include "resp/protocol/parser.h"

namespace ram::cli {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kManifestSuffix = ".manifest";
constexpr size_t kManifestBytesMax = size_t{1} << 20;

// A part is called NAME.NUMBER.KIND.FORMAT, where NAME is the server's `appendfilename`.
bool is_aof_part(const std::string& name) {
  return name.ends_with(".incr.aof") || name.ends_with(".base.aof") || name.ends_with(".base.rdb");
}

// Sorted, and without the "._NAME" files in which macOS copies attributes.
Result<std::vector<fs::path>> entries_of(const fs::path& directory) {
  std::vector<fs::path> entries;
  std::error_code error;
  for (fs::directory_iterator next(directory, error), end; next != end; next.increment(error)) {
    if (!next->path().filename().string().starts_with("._")) entries.push_back(next->path());
  }
  if (error) return Status::invalid("it cannot be read: " + error.message());
  std::ranges::sort(entries);
  return entries;
}

bool is_manifest(const fs::path& path) {
  return path.extension() == kManifestSuffix;
}

bool looks_like_backup(const fs::path& path) {
  const fs::path extension = path.extension();
  if (extension == ".rdb" || extension == ".aof" || extension == ".ram") return true;
  const Result<std::vector<fs::path>> entries = entries_of(path);
  return entries.ok() && std::ranges::any_of(*entries, is_manifest);
}

// A server's data directory may have a stale backup beside the current one, so the user chooses.
std::string advice_without_manifest(const std::vector<fs::path>& entries) {
  constexpr size_t kNamedMax = 5;
  std::string names;
  size_t count = 0;
  for (const fs::path& entry : entries) {
    if (is_aof_part(entry.filename().string())) {
      return "restore it, or join the base file and then the incr files with cat, and load that";
    }
    if (count < kNamedMax && looks_like_backup(entry)) {
      names.append(count++ == 0 ? "" : " or ").append(printable(entry.string()));
    }
  }
  return count == 0 ? "name a file in it" : "name what to load, such as " + names;
}

Result<fs::path> manifest_in(const fs::path& directory) {
  const Result<std::vector<fs::path>> entries = entries_of(directory);
  if (!entries.ok()) return entries.status();
  std::vector<fs::path> manifests;
  std::ranges::copy_if(*entries, std::back_inserter(manifests), is_manifest);
  if (manifests.empty()) {
    return Status::invalid("this is a directory without a manifest; " +
                           advice_without_manifest(*entries));
  }
  // The server writes a new manifest under such a name first.
  const auto is_temporary = [](const fs::path& path) {
    return path.filename().string().starts_with("temp-");
  };
  if (!std::ranges::all_of(manifests, is_temporary)) std::erase_if(manifests, is_temporary);
  if (manifests.size() == 1) return manifests.front();
  return Status::invalid("this directory has several append-only files; name one's manifest");
}

// The NAME of a part. A base file that the server took over from Redis 6 is called just that.
fs::path aof_name(const fs::path& part) {
  return is_aof_part(part.string()) ? part.stem().stem().stem() : part;
}

// The NUMBER of the part `name`, if that is an incr file; else 0.
uint64_t incr_number(const fs::path& name) {
  if (!name.string().ends_with(".incr.aof")) return 0;
  const std::string digits = name.stem().stem().extension().string();  // with the dot
  uint64_t number = 0;
  if (!digits.empty()) std::from_chars(digits.data() + 1, digits.data() + digits.size(), number);
  return number;
}

// A manifest that has lost whole lines is well-formed, so only the files beside it show that. A
// server that crashes may leave an empty file that it has not listed yet, or replaced parts.
Status check_no_unlisted_part(const fs::path& manifest, std::string_view text,
                              const std::vector<std::string>& listed) {
  const bool has_base = incr_number(listed.front()) == 0;
  const uint64_t first_incr = incr_number(listed[has_base && listed.size() > 1 ? 1 : 0]);
  const Result<std::vector<fs::path>> entries = entries_of(manifest.parent_path() / ".");
  if (!entries.ok()) return {};
  for (const fs::path& entry : *entries) {
    const std::string name = entry.filename().string();
    // These two differ if the manifest was renamed.
    if (aof_name(name) != manifest.stem() && aof_name(name) != aof_name(listed.back())) continue;
    const uint64_t number = incr_number(name);
    // The text also names the parts that a rewrite has replaced.
    const bool is_named = std::ranges::find(listed, name) != listed.end() ||
                          (number != 0 && text.find(name) != std::string_view::npos);
    const bool is_needed = number == 0 ? !has_base : number > first_incr;
    std::error_code ignored;
    if (is_named || !is_needed || fs::is_empty(entry, ignored)) continue;
    return Status::invalid(printable(manifest.filename().string()) + " does not list " +
                           printable(name) +
                           ", so it is truncated or outdated; copy it again, or move that part "
                           "elsewhere to load only the listed ones");
  }
  return {};
}

Result<std::vector<fs::path>> read_manifest(const fs::path& manifest) {
  const std::string name = printable(manifest.filename().string());
  const Result<std::string> text = read_text_file(manifest, kManifestBytesMax);
  if (!text.ok()) return Status::invalid(name + " " + text.status().message());
  const Result<std::vector<std::string>> names = parse_manifest(*text);
  if (!names.ok()) return Status::invalid(name + ": " + names.status().message());
  if (Status whole = check_no_unlisted_part(manifest, *text, *names); !whole.ok()) return whole;
  std::vector<fs::path> parts;
  for (const std::string& part : *names) parts.push_back(manifest.parent_path() / part);
  return parts;
}

// The ids of the masters. The backup writes each field of a node on a line of its own.
std::vector<std::string> masters_of_backup(const std::string& text) {
  std::vector<std::string> ids;
  std::istringstream words(text);
  std::string id;
  for (std::string word, before; words >> word; before = word) {
    if (before == "\"name\":") id = word.substr(1, word.find('"', 1) - 1);
    if (before == "\"replicate\":" && word == "null,") ids.push_back(id);
  }
  return ids;
}

// Files of an earlier backup may remain in the directory, so only the list says which ones count.
Result<std::vector<fs::path>> read_cluster_backup(const fs::path& list) {
  const Result<std::string> text = read_text_file(list, kManifestBytesMax);
  if (!text.ok()) return Status::invalid("nodes.json " + text.status().message());
  const std::vector<std::string> masters = masters_of_backup(*text);
  if (masters.empty() || !text->substr(0, text->find_last_not_of("\r\n") + 1).ends_with("\n]")) {
    return Status::invalid("nodes.json is truncated, or not from --cluster backup; load each file");
  }
  const Result<std::vector<fs::path>> entries = entries_of(list.parent_path());
  if (!entries.ok()) return entries.status();
  std::vector<fs::path> parts;
  for (const std::string& id : masters) {
    const size_t before = parts.size();
    std::ranges::copy_if(*entries, std::back_inserter(parts), [&id](const fs::path& entry) {
      return entry.string().ends_with("-" + id + ".rdb");
    });
    if (parts.size() == before + 1) continue;
    return Status::invalid(
        "this backup has " + std::to_string(parts.size() - before) + " RDB files of the master " +
        printable(id) + ", and needs one; take it again in an empty directory, or load each file");
  }
  return parts;
}

// Other programs also put a FILE.manifest beside a FILE.
bool is_aof_manifest(const fs::path& path) {
  const Result<std::string> text = read_text_file(path, kManifestBytesMax);
  return text.ok() && parse_manifest(text->substr(0, text->find('\n'))).ok();
}

// A line is pairs of words, quoted as a command is: file NAME seq 1 type b
std::map<std::string, std::string> parse_manifest_line(std::string line) {
  line += '\n';
  resp::Parser parser;
  std::map<std::string, std::string> fields;
  if (line[0] == '*' || parser.next(line) != resp::Parser::Progress::kRequest) return fields;
  const auto word = [&](size_t i) {
    return line.substr(parser.words()[i].offset, parser.words()[i].size);
  };
  for (size_t i = 0; i + 1 < parser.words().size(); i += 2) fields[word(i)] = word(i + 1);
  return fields;
}

}  // namespace

Result<std::vector<std::string>> parse_manifest(std::string_view text) {
  std::vector<std::string> names;
  bool has_base = false;
  std::istringstream lines{std::string(text)};
  size_t number = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    if (line.find_first_not_of(" \t\r") == std::string::npos || line.starts_with('#')) continue;
    std::map<std::string, std::string> fields = parse_manifest_line(line);
    const std::string& name = fields["file"];
    const std::string& type = fields["type"];
    if (type == "h") continue;
    const bool is_base = type == "b" && !has_base;
    if (name.empty() || name.find('/') != std::string::npos || (!is_base && type != "i") ||
        std::ranges::find(names, name) != names.end()) {
      return Status::invalid("line " + std::to_string(number) + " is damaged");
    }
    names.insert(is_base ? names.begin() : names.end(), name);
    has_base = has_base || is_base;
  }
  if (names.empty()) return Status::invalid("it lists no files");
  return names;
}

Result<std::vector<fs::path>> find_aof_parts(const fs::path& path) {
  std::error_code ignored;
  if (!fs::exists(path, ignored)) return std::vector<fs::path>();
  if (fs::is_directory(path, ignored)) {
    const Result<fs::path> manifest = manifest_in(path);
    if (const fs::path list = path / "nodes.json"; !manifest.ok() && fs::exists(list, ignored)) {
      return read_cluster_backup(list);
    }
    if (!manifest.ok()) return manifest.status();
    return read_manifest(*manifest);
  }
  if (is_manifest(path)) return read_manifest(path);

  const fs::path manifest = path.parent_path() / aof_name(path.filename()).concat(kManifestSuffix);
  if (!is_aof_part(path.filename().string()) && !is_aof_manifest(manifest)) {
    return std::vector<fs::path>();
  }
  const auto refuse = [&manifest](std::string_view why) {
    return Status::invalid("this is one part of a multi-part append-only file, and " +
                           printable(manifest.filename().string()) + std::string(why) +
                           "; name the directory that has all the parts, or copy this part to "
                           "another name to load it alone");
  };
  if (!fs::exists(manifest, ignored)) return refuse(" is not beside it");
  Result<std::vector<fs::path>> parts = read_manifest(manifest);
  if (parts.ok() && std::ranges::find(*parts, path) == parts->end()) {
    return refuse(" does not list it");
  }
  return parts;
}

}  // namespace ram::cli

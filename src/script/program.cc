#include "script/program.h"

#include <openssl/sha.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace ram::script {
namespace {

// What others have reasons for, and means nothing here, is understood.
constexpr std::string_view kNoWrites = "no-writes";
constexpr std::string_view kAllowOom = "allow-oom";
constexpr std::string_view kFlags[] = {kNoWrites, kAllowOom, "allow-stale", "no-cluster",
                                       "allow-cross-slot-keys"};

// Cuts the first piece off `text`.
std::string_view next_piece(std::string_view& text, char separator) {
  const size_t end = std::min(text.find(separator), text.size());
  const std::string_view piece = text.substr(0, end);
  text.remove_prefix(std::min(end + 1, text.size()));
  return piece;
}

Status read_flags(std::string_view names, Program& program) {
  while (!names.empty()) {
    const std::string_view name = next_piece(names, ',');
    if (std::ranges::find(kFlags, name) == std::end(kFlags)) {
      return Status::invalid("Unexpected flag in script shebang: " + std::string(name));
    }
    program.no_writes |= name == kNoWrites;
    program.allows_oom |= name == kAllowOom;
  }
  return {};
}

Status read_first_line(std::string_view line, Program& program) {
  const std::string_view engine = next_piece(line, ' ');
  if (engine != "#!lua") {
    return Status::invalid("Unexpected engine in script shebang: " + std::string(engine));
  }
  while (!line.empty()) {
    std::string_view option = next_piece(line, ' ');
    if (option.empty()) continue;
    if (!option.starts_with("flags=")) {
      return Status::invalid("Unknown lua shebang option: " + std::string(option));
    }
    option.remove_prefix(6);
    if (Status wrong = read_flags(option, program); !wrong.ok()) return wrong;
  }
  return {};
}

}  // namespace

std::string sha1_of(std::string_view bytes) {
  unsigned char hash[SHA_DIGEST_LENGTH];
  SHA1(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), hash);
  std::string digits;
  digits.reserve(2 * sizeof hash);
  for (const unsigned char byte : hash) {
    digits.push_back("0123456789abcdef"[byte >> 4U]);
    digits.push_back("0123456789abcdef"[byte & 15U]);
  }
  return digits;
}

Result<Program> Program::read(std::string source) {
  Program program;
  program.sha = sha1_of(source);
  program.source = std::move(source);
  const std::string_view text = program.source;
  if (!text.starts_with("#!")) return program;
  program.has_flags = true;
  program.code_begins = text.find('\n');
  if (program.code_begins == std::string_view::npos) {
    return Status::invalid("Invalid script shebang");
  }
  std::string_view line = text.substr(0, program.code_begins);
  if (line.ends_with('\r')) line.remove_suffix(1);
  if (Status wrong = read_first_line(line, program); !wrong.ok()) return wrong;
  return program;
}

}  // namespace ram::script

#include "script/program.h"

#include <openssl/sha.h>

#include <algorithm>
#include <utility>

namespace ram::script {
namespace {

void set_flags(Flags flags, Program& program) {
  program.no_writes |= (flags & flag_named("no-writes")) != 0;
  program.allows_oom |= (flags & flag_named("allow-oom")) != 0;
}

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
    if (flag_named(name) == 0) {
      return Status::invalid("Unexpected flag in script shebang: " + std::string(name));
    }
    set_flags(flag_named(name), program);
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
  // Unlike SHA1(), these functions use no global state, so they cannot fail, even during exit().
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
  SHA_CTX context;
  SHA1_Init(&context);
  SHA1_Update(&context, bytes.data(), bytes.size());
  SHA1_Final(hash, &context);
#pragma GCC diagnostic pop
  std::string digits;
  digits.reserve(2 * sizeof hash);
  for (const unsigned char byte : hash) {
    digits.push_back("0123456789abcdef"[byte >> 4U]);
    digits.push_back("0123456789abcdef"[byte & 15U]);
  }
  return digits;
}

Flags flag_named(std::string_view name) {
  const auto* const found = std::ranges::find(kFlagNames, name);
  if (found == kFlagNames.end()) return 0;
  return static_cast<Flags>(1U << (found - kFlagNames.begin()));
}

Program Program::of_function(std::string_view name, std::string_view sha, Flags flags) {
  Program program;
  program.function = name;
  program.sha = sha;
  program.has_flags = true;
  set_flags(flags, program);
  return program;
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

#include "cli/load/load_flags.h"

#include "cli/common/flags.h"

namespace ram::cli {

std::string same_again(const LoadFlags& flags, const std::string& stream) {
  std::string line = "ram load";
  const auto add = [&line](const std::string& word) { line += " " + shell_word(word); };
  const auto add_value = [&add](const std::string& flag, const std::string& value) {
    if (value.empty()) return;
    add(flag);
    add(value);
  };
  add_value("--from", stream);
  add_value("--shard", flags.shard);
  if (flags.follows && !flags.aborts && !flags.cuts_over) add("--follow");
  if (flags.aborts) add("--abort");
  if (flags.cuts_over) add("--cut-over");
  if (flags.writers_stopped) add("--writers-stopped");
  add_value("--block-replicas", flags.block_replicas);
  if (flags.partial) add("--partial");
  if (flags.users) add("--users");
  add_value("--source-password-file", flags.source_password_file);
  const auto add_tls = [&add_value](const std::string& prefix, const tls::Files& files) {
    add_value(prefix + "ca", files.authorities);
    add_value(prefix + "cert", files.certificate);
    add_value(prefix + "key", files.key);
    add_value(prefix + "key-password-file", files.key_password);
  };
  add_tls("--source-tls-", flags.source_tls);
  add_value("--user", flags.credentials.user);
  add_value("--password-file", flags.credentials.password_file);
  add_tls("--tls-", flags.credentials.tls);
  add(flags.source);
  add(flags.address);
  return line;
}

}  // namespace ram::cli

#include "options/field_names.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "base/reason.h"
#include "options/option_table.h"

namespace ram {
namespace {

// All other fields are named like their flags.
constexpr std::pair<std::string_view, std::string_view> kRenamedFields[] = {
    {"cluster-tls", "cluster_tls_required"},
    {"log-level", "log_from"},
    {"max-clients", "clients_max"},
    {"max-memory", "memory_bytes_max"},
    {"max-voters", "voters_max"},
    {"watch-history", "watch_history_bytes"}};

// Advice that only makes sense on a command line, and what replaces it.
constexpr std::pair<std::string_view, std::string_view> kCommandLinePhrases[] = {
    {" (--join A:1,B:2)", ""},
    {"name one to join (--join HOST:PORT)", "set join to the address of a member"},
    {" (--join HOST:PORT)", ""},
    {"a cluster-secret-file, or tls-cert, tls-key and tls-ca",
     "--cluster-secret-file, or --tls-cert, --tls-key and --tls-ca"},
    {"there is no cluster-secret-file", "there is no --cluster-secret-file"},
    {" (--advertise HOST:PORT)", ""},
    {"pass insecure (--insecure)", "set insecure"},
    {"--cluster-tls required", "--cluster-tls"},
    {"; start this node with --shard ",
     "; a program cannot embed a node of a shard, so use a Redis client for shard "},
    {", or leave out its comma", ", or leave the item out"}};

std::string field_of_flag(std::string_view flag) {
  for (const auto& [renamed, field] : kRenamedFields) {
    if (flag == renamed) return std::string(field);
  }
  std::string field(flag);
  std::ranges::replace(field, '-', '_');
  return field;
}

// The length of the flag that `rest` starts with, without dashes. 0: there is none.
size_t flag_bytes(std::string_view rest) {
  const std::string_view word =
      rest.substr(0, rest.find_first_not_of("abcdefghijklmnopqrstuvwxyz-"));
  return find_option(word) != nullptr || word == "client-timeout" ? word.size() : 0;
}

}  // namespace

Status with_field_names(const Status& status) {
  if (status.ok()) return status;
  std::string text = status.message();
  for (const auto& [phrase, plain] : kCommandLinePhrases) {
    const size_t at = text.find(phrase);
    if (at != std::string::npos) text.replace(at, phrase.size(), plain);
  }
  if (const size_t size = flag_bytes(text); size > 0 && text[size] == ':') text.insert(0, "--");
  for (size_t at = text.find("--"); at != std::string::npos; at = text.find("--", at + 1)) {
    // Within a word it is the user's text, such as a path.
    if (at > 0 && text[at - 1] != ' ' && text[at - 1] != '(') continue;
    const size_t size = flag_bytes(std::string_view(text).substr(at + 2));
    if (size > 0) text.replace(at, size + 2, field_of_flag(text.substr(at + 2, size)));
  }
  return reworded(status, std::move(text));
}

}  // namespace ram

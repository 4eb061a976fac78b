#include "options/spelling.h"

#include <algorithm>

#include "base/ascii.h"

namespace ram {
namespace {

// What other programs, above all Redis, call an option.
struct Synonym {
  std::string_view word;
  std::string_view option;
  std::string_view value;  // empty: keep the given value
};
constexpr Synonym kSynonyms[] = {
    {"port", "listen", "127.0.0.1:PORT"},
    {"p", "listen", "127.0.0.1:PORT"},
    {"host", "listen", "HOST:PORT"},
    {"h", "listen", "HOST:PORT"},
    {"bind", "listen", "HOST:PORT"},
    {"address", "listen", "HOST:PORT"},
    {"url", "listen", "HOST:PORT"},
    {"u", "listen", "HOST:PORT"},
    {"peers", "join", "HOST:PORT,..."},
    {"seeds", "join", "HOST:PORT,..."},
    {"nodes", "join", "HOST:PORT,..."},
    {"cluster", "join", "HOST:PORT,..."},
    {"id", "name", "NAME"},
    {"replicas", "expect", "N"},
    {"password", "password-file", "FILE"},
    {"pass", "password-file", "FILE"},
    {"requirepass", "password-file", "FILE"},
    {"a", "password-file", "FILE"},
    {"username", "user", "NAME"},
    {"secret", "cluster-secret-file", "FILE"},
    {"clustersecret", "cluster-secret-file", "FILE"},
    {"masterauth", "cluster-secret-file", "PATH"},
    {"replicaof", "join", "HOST:PORT,..."},
    {"slaveof", "join", "HOST:PORT,..."},
    {"replicaannounceip", "advertise-client", "HOST:PORT"},
    {"replicaannounceport", "advertise-client", "HOST:PORT"},
    {"maxmemory", "max-memory", ""},
    {"maxmemorypolicy", "when-full", ""},
    {"dir", "data-dir", ""},
    {"maxclients", "max-clients", ""},
    {"loglevel", "log-level", ""},
    {"luatimelimit", "script-timeout", "DURATION"},
    {"busyreplythreshold", "script-timeout", "DURATION"},
    {"tlsport", "tls-listen", "127.0.0.1:PORT"},
    {"tlscertfile", "tls-cert", ""},
    {"tlskeyfile", "tls-key", ""},
    {"tlskeyfilepass", "tls-key-password-file", "PATH"},
    {"tlscacertfile", "tls-ca", ""},
    {"cacert", "tls-ca", ""},
    {"cert", "tls-cert", ""},
    {"key", "tls-key", ""},
    {"clients", "connections", ""},
};

// Settings of redis.conf that have no option here.
struct Absent {
  std::string_view words;  // each between spaces
  std::string_view why;
};
constexpr Absent kAbsent[] = {
    {" save appendonly appendfsync appendfilename appenddirname dbfilename rdbcompression "
     "rdbchecksum ",
     "remove it, and set data-dir to keep the data on disk: ram then syncs every write and takes "
     "snapshots by itself; back up with ram dump"},
    {" renamecommand ", "remove it, and deny the command with ACL SETUSER, as in -flushall"},
    {" daemonize pidfile supervised ", "ram runs in the foreground, so remove it"},
    {" unixsocket unixsocketperm unixsocketgroup ",
     "ram has no Unix sockets, so remove it, and connect to the loopback address, 127.0.0.1:6379"},
    {" logfile syslogenabled ", "ram logs to standard error, so remove it"},
    {" databases ", "SELECT takes any table name, so remove it"},
    {" timeout tcpkeepalive ", "idle clients stay connected, so remove it"},
    {" protectedmode ", "remove it, and give clients on other machines a password-file"},
    {" user aclfile ", "users are part of the data, so use ACL SETUSER or ram load --users"},
    {" notifykeyspaceevents slowloglogslowerthan slowlogmaxlen trackingtablemaxkeys ",
     "set it with CONFIG SET"},
    {" clusterenabled ",
     "every node has all the data, so remove it; for clients of Redis Cluster, set redis-cluster"},
    {" minreplicastowrite ", "every write waits for a majority, so remove it"},
};

std::string bare(std::string_view word) {
  std::string letters = to_lower(word);
  std::erase_if(letters, [](char c) { return c == '-' || c == '_'; });
  return letters;
}

// The edit distance from `a` to `b`: insertions, deletions, substitutions and swaps of adjacent
// letters.
size_t distance(std::string_view a, std::string_view b) {
  std::vector<std::vector<size_t>> slips(a.size() + 1, std::vector<size_t>(b.size() + 1));
  for (size_t i = 0; i <= a.size(); ++i) {
    for (size_t j = 0; j <= b.size(); ++j) {
      if (i == 0 || j == 0) {
        slips[i][j] = i + j;
        continue;
      }
      const size_t changed = slips[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
      slips[i][j] = std::min({changed, slips[i - 1][j] + 1, slips[i][j - 1] + 1});
      const bool swapped = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
      if (swapped) slips[i][j] = std::min(slips[i][j], slips[i - 2][j - 2] + 1);
    }
  }
  return slips[a.size()][b.size()];
}

bool is_port(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; });
}

}  // namespace

std::optional<Meant> meant_by(std::string_view word, std::string_view value) {
  const std::string wanted = bare(word);
  for (const Synonym& synonym : kSynonyms) {
    if (wanted != synonym.word) continue;
    // For Redis, 1GB is what ram calls 1gb.
    if (word.ends_with("maxmemory")) return Meant{synonym.option, to_lower(value)};
    if (synonym.value.empty()) return Meant{synonym.option, std::string(value)};
    const bool port = synonym.value.ends_with(":PORT") && is_port(value);
    return Meant{synonym.option,
                 port ? "127.0.0.1:" + std::string(value) : std::string(synonym.value)};
  }
  return std::nullopt;
}

std::string_view why_no_option(std::string_view word) {
  const std::string wanted = " " + bare(word) + " ";
  for (const Absent& absent : kAbsent) {
    if (absent.words.find(wanted) != std::string_view::npos) return absent.why;
  }
  return {};
}

std::string nearest(std::string_view word, const std::vector<std::string>& names) {
  if (word.size() > 64) return "";  // too long for a typo, and slow to compare
  const std::string wanted = bare(word);
  const size_t slips_max = wanted.size() < 8 ? 1 : 2;
  const auto slips = [&wanted](const std::string& name) { return distance(wanted, bare(name)); };
  const auto best = std::ranges::min_element(names, {}, slips);
  return best != names.end() && slips(*best) <= slips_max ? *best : "";
}

}  // namespace ram

// An application with a ram::Server, for test_embedded.py. It takes some flags of `ram serve`
// and its environment's locale, writes the key NAME through its own node, and stops at SIGTERM.

#include <pthread.h>

#include <chrono>
#include <clocale>
#include <csignal>
#include <cstdio>
#include <map>
#include <sstream>
#include <string>

#include "ram/server.h"

namespace {

int report(const ram::Status& status) {
  if (status.ok()) return 0;
  (void)std::fprintf(stderr, "%s\n", status.message().c_str());
  return 1;
}

ram::ServerOptions options_of(std::map<std::string, std::string> flags) {
  ram::ServerOptions options;
  options.name = flags["--name"];
  options.listen = flags["--listen"];
  options.cluster_listen = flags["--cluster-listen"];
  options.http_listen = flags["--http-listen"];
  options.password_file = flags["--password-file"];
  std::istringstream join(flags["--join"]);
  for (std::string peer; std::getline(join, peer, ',');) options.join.push_back(peer);
  return options;
}

}  // namespace

int main(int argc, char** argv) {
  (void)std::setlocale(LC_ALL, "");
  sigset_t term;
  sigemptyset(&term);
  sigaddset(&term, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &term, nullptr);

  std::map<std::string, std::string> flags;
  for (int i = 2; i + 1 < argc; i += 2) flags[argv[i]] = argv[i + 1];
  const auto server = ram::Server::start(options_of(flags));
  if (!server.ok()) return report(server.status());
  ram::Node& node = (*server)->node();
  ram::Status status = node.wait_until_ok(std::chrono::seconds(60));
  if (status.ok()) status = node.table("0").put(node.name(), "from C++").status();
  if (!status.ok()) return report(status);

  int number = 0;
  sigwait(&term, &number);
  return report((*server)->stop());
}

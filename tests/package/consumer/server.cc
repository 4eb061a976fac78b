// The smallest use of ram::server: writes through the node, and reads back as a Redis client, with
// a script.

#include <arpa/inet.h>
#include <ram/server.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <cstdio>
#include <string>
#include <string_view>

// A program may contain a Lua of its own, which has variables of such names.
extern "C" const int luaT_typenames = 0;  // NOLINT(readability-identifier-naming)

namespace {

// Returns all that the server at 127.0.0.1:`port` answers.
std::string ask(uint16_t port, std::string_view request) {
  sockaddr_in to{};
  to.sin_family = AF_INET;
  to.sin_port = htons(port);
  to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const int client = socket(AF_INET, SOCK_STREAM, 0);
  if (client < 0) return "";
  std::string answer;
  if (connect(client, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0 &&
      write(client, request.data(), request.size()) > 0) {
    std::array<char, 256> piece{};
    for (ssize_t size = 0; (size = read(client, piece.data(), piece.size())) > 0;) {
      answer.append(piece.data(), static_cast<size_t>(size));
    }
  }
  close(client);
  return answer;
}

}  // namespace

int main() {
  ram::ServerOptions options;
  options.cluster_listen = options.listen = options.http_listen = "127.0.0.1:0";
  const auto server = ram::Server::start(options);
  if (!server.ok()) {
    (void)std::fprintf(stderr, "start: %s\n", server.status().message().c_str());
    return 1;
  }
  ram::Node& node = (*server)->node();
  if (!node.wait_until_ok(std::chrono::seconds(20)).ok()) return 2;
  if (!node.table("0").put("sky", "blue").ok()) return 3;

  const std::string address = (*server)->address();
  const auto port = static_cast<uint16_t>(std::stoi(address.substr(address.rfind(':') + 1)));
  const std::string answer =
      ask(port, "EVAL \"return 'the sky is ' .. redis.call('GET', 'sky')\" 0\r\nQUIT\r\n");
  std::printf("%s", answer.c_str());
  return 0;
}

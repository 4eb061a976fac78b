#include "net/local_peers.h"

#include <unistd.h>

#include <cerrno>
#include <string>
#include <system_error>

#include "base/own_descriptors.h"
#include "base/platform.h"

namespace ram::net {
namespace {

Status ask_for_secret(const std::string& why) {
  return Status::invalid(why + "; give all nodes the same --cluster-secret-file");
}

}  // namespace

LocalPeers::LocalPeers(bool has_client_credentials)
    : has_client_credentials_(has_client_credentials),
      socket_table_(platform::open_socket_table()) {}

LocalPeers::~LocalPeers() {
  if (socket_table_ >= 0) close_own(socket_table_);
}

Status LocalPeers::check(int socket) const {
  if (socket_table_ < 0) {
    if (!has_client_credentials_) return {};
    return ask_for_secret(
        "a peer could read past the password file or the CA, and this system cannot tell which "
        "user runs it");
  }
  uid_t user = 0;
  if (platform::peer_user(socket_table_, socket, user) != 0) {
    const int error = errno;
    if (error == ENOENT) {
      return ask_for_secret("the nodes do not authenticate, and their connection is not local");
    }
    return Status::unavailable("cannot tell which user runs it: " +
                               std::generic_category().message(error));
  }
  if (user == ::geteuid()) return {};
  return ask_for_secret(
      "the nodes do not authenticate, and the two ends of their connection "
      "belong to different users, " +
      std::to_string(::geteuid()) + " and " + std::to_string(user));
}

}  // namespace ram::net

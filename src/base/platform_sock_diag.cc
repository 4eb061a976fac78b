// Who owns a TCP socket, by Linux's sock_diag(7). These calls are declared in base/platform.h.
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <fstream>

#include "base/own_descriptors.h"
#include "base/platform.h"

namespace ram::platform {
namespace {

int fail_with(int error) {
  errno = error;
  return -1;
}

// The kernel has answered when send() returns, so this does not wait.
int ask_socket_table(int table, uint16_t flags, const inet_diag_req_v2& wanted,
                     inet_diag_msg& found) {
  struct Request {
    nlmsghdr head;
    inet_diag_req_v2 body;
  } request{.head = {}, .body = wanted};
  request.head.nlmsg_len = sizeof request;
  request.head.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  request.head.nlmsg_flags = static_cast<uint16_t>(NLM_F_REQUEST | flags);
  request.body.sdiag_protocol = IPPROTO_TCP;
  if (::send(table, &request, sizeof request, 0) < 0) return -1;

  struct Reply {
    nlmsghdr head;
    inet_diag_msg body;  // recv() drops the attributes that follow
  } reply{};
  if (::recv(table, &reply, sizeof reply, 0) < 0) return -1;
  if (reply.head.nlmsg_type == SOCK_DIAG_BY_FAMILY) {
    found = reply.body;
    return 0;
  }
  int negative_error = 0;  // NLMSG_ERROR and NLMSG_DONE both begin with it
  std::memcpy(&negative_error, &reply.body, sizeof negative_error);
  return negative_error == 0 ? 0 : fail_with(-negative_error);
}

// In a user namespace, all users that it does not map appear as one id.
bool shares_id_with_unmapped_users() {
  constexpr uid_t kUsualOverflowId = 65534;
  uid_t unmapped = 0;
  if (!(std::ifstream("/proc/sys/kernel/overflowuid") >> unmapped)) unmapped = kUsualOverflowId;
  if (::geteuid() != unmapped) return false;
  std::ifstream map("/proc/self/uid_map");
  if (!map) return false;  // the kernel has no user namespaces
  uint64_t inside = 0;
  uint64_t outside = 0;
  uint64_t count = 0;
  map >> inside >> outside >> count;
  return count != UINT32_MAX;
}

void copy_end(const sockaddr_in6& end, void* address, __be16& port) {
  port = end.sin6_port;  // at the same offset in a sockaddr_in
  if (end.sin6_family == AF_INET6) {
    std::memcpy(address, &end.sin6_addr, sizeof end.sin6_addr);
    return;
  }
  sockaddr_in ipv4{};
  std::memcpy(&ipv4, &end, sizeof ipv4);
  std::memcpy(address, &ipv4.sin_addr, sizeof ipv4.sin_addr);
}

}  // namespace

int open_socket_table() {
  if (shares_id_with_unmapped_users()) return fail_with(ENOTSUP);
  const int table = open_own([] {
    return ::socket(AF_NETLINK, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
  });
  if (table < 0) return -1;
  // A kernel without tcp_diag answers a lookup with ENOENT, as for a socket that it does not find.
  // A list of the sockets in no state fails only on such a kernel.
  inet_diag_req_v2 nothing{};
  nothing.sdiag_family = AF_INET;
  inet_diag_msg unused{};
  if (ask_socket_table(table, NLM_F_DUMP, nothing, unused) == 0) return table;
  close_own(table);
  return fail_with(ENOTSUP);
}

int peer_user(int table, int socket, uid_t& user) {
  sockaddr_in6 ours{};
  sockaddr_in6 theirs{};
  socklen_t size = sizeof ours;
  if (::getsockname(socket, reinterpret_cast<sockaddr*>(&ours), &size) != 0) return -1;
  const auto read_theirs = [&] {
    return ::getpeername(socket, reinterpret_cast<sockaddr*>(&theirs), &size);
  };
  if (read_theirs() != 0) return -1;

  // With IPv4-mapped addresses, the kernel finds a socket of either family.
  inet_diag_req_v2 wanted{};
  wanted.sdiag_family = static_cast<uint8_t>(ours.sin6_family);
  copy_end(theirs, &wanted.id.idiag_src, wanted.id.idiag_sport);
  copy_end(ours, &wanted.id.idiag_dst, wanted.id.idiag_dport);
  wanted.id.idiag_cookie[0] = wanted.id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
  inet_diag_msg found{};
  const int error = ask_socket_table(table, 0, wanted, found) == 0 ? 0 : errno;
  // After a reset, the ports may belong to another connection.
  if (read_theirs() != 0) return -1;
  if (error != 0) return fail_with(error);
  // Without a connected socket, the kernel answers with one that listens on its port.
  if (found.idiag_state == TCP_LISTEN) return fail_with(ENOENT);
  // A socket that its process has closed can show user 0.
  if (found.idiag_inode == 0) return fail_with(ENOTCONN);
  user = found.idiag_uid;
  return 0;
}

}  // namespace ram::platform

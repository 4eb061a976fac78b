// What the Linux calls and their fallbacks have in common. tests/platforms/portable runs the
// latter.
#include "base/platform.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

namespace ram::platform {
namespace {

bool has_descriptor_flags(int descriptor) {
  return ::fcntl(descriptor, F_GETFD) == FD_CLOEXEC &&
         (::fcntl(descriptor, F_GETFL) & O_NONBLOCK) != 0;
}

TEST(Platform, AWakeupIsReadableOnceAfterAWrite) {
  const Wakeup ends = open_wakeup();
  ASSERT_TRUE(has_descriptor_flags(ends.read_end));
  ASSERT_TRUE(has_descriptor_flags(ends.write_end));
  uint64_t word = 1;
  EXPECT_EQ(::write(ends.write_end, &word, sizeof word), 8);
  EXPECT_EQ(::read(ends.read_end, &word, sizeof word), 8);
  EXPECT_EQ(::read(ends.read_end, &word, sizeof word), -1);
  ::close(ends.read_end);
  if (ends.write_end != ends.read_end) ::close(ends.write_end);
}

TEST(Platform, SocketsDoNotBlockAndAreClosedOnExec) {
  const int listener = open_tcp_socket(AF_INET);
  ASSERT_TRUE(has_descriptor_flags(listener));
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  auto* const name = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof address;
  ASSERT_EQ(::bind(listener, name, size), 0);
  ASSERT_EQ(::listen(listener, 1), 0);
  ASSERT_EQ(::getsockname(listener, name, &size), 0);
  EXPECT_EQ(accept_socket(listener, nullptr, nullptr), -1);
  EXPECT_EQ(errno, EAGAIN);

  const int client = open_tcp_socket(AF_INET);
  ASSERT_TRUE(::connect(client, name, size) == 0 || errno == EINPROGRESS);
  pollfd waiting{.fd = listener, .events = POLLIN, .revents = 0};
  ASSERT_EQ(::poll(&waiting, 1, -1), 1);
  const int accepted = accept_socket(listener, name, &size);
  EXPECT_TRUE(has_descriptor_flags(accepted));
  for (const int socket : {accepted, client, listener}) ::close(socket);
}

TEST(Platform, ADiscardedPageIsFreedAndItsNeighboursStay) {
  const auto page = static_cast<size_t>(::sysconf(_SC_PAGESIZE));
  void* const mapped =
      ::mmap(nullptr, 3 * page, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  ASSERT_NE(mapped, MAP_FAILED);
  auto* const bytes = static_cast<char*>(std::memset(mapped, 'x', 3 * page));
  discard_pages(bytes + page, page);
  EXPECT_EQ(bytes[page - 1], 'x');
  EXPECT_EQ(bytes[page], '\0');
  EXPECT_EQ(bytes[2 * page], 'x');
  ::munmap(mapped, 3 * page);
}

}  // namespace
}  // namespace ram::platform

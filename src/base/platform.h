// The system calls that differ between Linux and macOS.
//
// platform.cc has those that differ only in spelling. The others are in platform_linux.cc and
// platform_sock_diag.cc, and have fallbacks in platform_portable.cc. The build option RAM_PORTABLE
// selects the fallbacks on Linux, so that they can be tested there. A function that returns an int
// fails with -1 and sets errno.
//
// Thread-safe.
#pragma once

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/types.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <optional>

namespace ram::platform {

// ---- clocks ----

// kBootClock counts suspend, and the other two do not. No time service slews kRawClock.
#ifdef __APPLE__
// CLOCK_MONOTONIC derives from the wall clock there, and can go back.
inline constexpr clockid_t kBootClock = CLOCK_MONOTONIC_RAW;
inline constexpr clockid_t kAwakeClock = CLOCK_UPTIME_RAW;
inline constexpr clockid_t kRawClock = CLOCK_UPTIME_RAW;
#else
inline constexpr clockid_t kBootClock = CLOCK_BOOTTIME;
inline constexpr clockid_t kAwakeClock = CLOCK_MONOTONIC;
inline constexpr clockid_t kRawClock = CLOCK_MONOTONIC_RAW;
#endif

// Whether a read lease may rely on kBootClock to count all of a suspend.
bool has_lease_clock();

// ---- the process ----

uint64_t random_word();
void set_thread_name(const char* name);
// How many CPUs the process may run on. 0: unknown.
size_t allowed_cpus();

// ---- memory ----

// False: barrier_all_threads() is not available.
bool enable_barrier();
// Returns once every thread of the process has passed a full memory barrier.
void barrier_all_threads();
// Frees whole pages of a private anonymous mapping, and keeps their addresses.
void discard_pages(void* at, size_t bytes);
// A hint, which the system may ignore.
void advise_large_pages(void* at, size_t bytes, bool wanted);
// A hint that all of a long block is about to be written. If its memory is new, one call maps it
// faster than a fault for each page does.
void populate_pages(void* at, size_t bytes);

// ---- descriptors: all are non-blocking, and closed on exec ----

// Writing a uint64_t to `write_end` makes `read_end` readable. They may be the same descriptor.
struct Wakeup {
  int read_end = -1;
  int write_end = -1;
};
// Both ends are -1 on failure.
Wakeup open_wakeup();
// A descriptor that only counts against the limit of open files.
int open_placeholder();

// Empty if the system has no timer descriptors. Requires: a descriptor is free.
std::optional<int> open_timer();
// Makes the timer readable after `delay`, and not before. Zero: never.
void set_timer(int timer, std::chrono::nanoseconds delay);

int open_tcp_socket(int family);
int accept_socket(int listener, sockaddr* peer, socklen_t* size);

// ---- TCP: an option fails only on a failed connection, which its next use reports ----

// Probes after `idle`, and drops the connection when three probes go unanswered.
void set_keepalive(int socket, std::chrono::seconds idle, std::chrono::seconds interval);
// Drops the connection when data stays unacknowledged for this long.
void set_retransmission_timeout(int socket, std::chrono::milliseconds timeout);
// Lets TCP resend after as little as `floor`, unless its floor is lower already. Only Linux 6.15
// and later can.
void lower_retransmission_floor(int socket, std::chrono::microseconds floor);
// Sends a delayed acknowledgement, and delays no more until data flows both ways. Only Linux can.
void acknowledge_promptly(int socket);
// The bytes in the send buffer, sent or not. 0 on failure.
size_t unacknowledged_bytes(int socket);
// The bytes in the receive buffer. 0 on failure.
size_t unread_bytes(int socket);
// The socket takes no more once this much waits to be sent. Bytes in flight do not count, so the
// throughput of a long link is not limited. 0: only the size of the send buffer limits it.
void limit_unsent_bytes(int socket, size_t bytes);
// The kernel's limit for the receive buffer, including its own bookkeeping. 0 on failure.
size_t receive_buffer_bytes(int socket);
// Sets that limit as far as the system allows, and ends its autotuning.
void set_receive_buffer(int socket, size_t bytes);
// Whether autotuning can be turned on again. Linux can since 5.14.
bool can_switch_autotuning();
// Requires: can_switch_autotuning().
void autotune_receive_buffer(int socket, bool is_on);
// Closing the socket then resets the connection, and frees its buffers at once.
void reset_on_close(int socket);

// ---- the owner of a socket ----

// A descriptor for peer_user(), for one thread at a time. Fails if the system cannot tell who owns
// a socket. Only Linux can.
int open_socket_table();
// Sets `user` to the owner of the other end of the TCP connection `socket`. ENOENT: that end is not
// in this network namespace. ENOTCONN: it is closed, or not yet accepted.
int peer_user(int table, int socket, uid_t& user);

// ---- files ----

timespec change_time(const struct stat& status);
// Both also flush the drive's cache.
int sync_data(int file);
int sync_directory(int directory);
// Extends an empty file. Where space cannot be reserved, the file is sparse.
int preallocate(int file, off_t bytes);
// Drops the file's clean pages from the page cache, as far as the system can.
void drop_cached_pages(int file);

}  // namespace ram::platform

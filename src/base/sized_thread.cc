#include "base/sized_thread.h"

#include <unistd.h>

#include <cstdint>
#include <memory>
#include <system_error>
#include <utility>

#include "base/check.h"
#include "base/large_pages.h"
#include "base/named_thread.h"
#include "base/platform.h"

namespace ram {
namespace {

struct ThreadStart {
  std::string name;
  std::function<void()> body;
};

// Where transparent huge pages are `always` on, Linux before 6.7 gives a stack a whole one at its
// first touch, which pthread_create() has already made.
void keep_stack_on_small_pages() {
#ifdef __linux__
  constexpr size_t kInUseBytes = size_t{64} << 10U;  // below this frame
  pthread_attr_t attributes;
  if (pthread_getattr_np(pthread_self(), &attributes) != 0) return;
  void* bottom = nullptr;
  size_t bytes = 0;
  RAM_CHECK(pthread_attr_getstack(&attributes, &bottom, &bytes) == 0);
  RAM_CHECK(pthread_attr_destroy(&attributes) == 0);
  const auto page = static_cast<size_t>(::sysconf(_SC_PAGESIZE));
  const size_t below =
      reinterpret_cast<uintptr_t>(__builtin_frame_address(0)) - reinterpret_cast<uintptr_t>(bottom);
  if (bytes < kLargePageBytes || below >= bytes || below < kInUseBytes) return;
  prefer_small_pages(bottom, bytes);
  platform::discard_pages(bottom, (below - kInUseBytes) / page * page);
#endif
}

void* run_thread(void* argument) noexcept {
  const std::unique_ptr<ThreadStart> start(static_cast<ThreadStart*>(argument));
  keep_stack_on_small_pages();
  set_up_thread(start->name);
  start->body();
  return nullptr;
}

}  // namespace

BlockedSignals::BlockedSignals() {
  sigset_t blocked;
  sigfillset(&blocked);
  for (const int open : {SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGSYS, SIGTRAP, SIGPROF}) {
    sigdelset(&blocked, open);
  }
  RAM_CHECK(pthread_sigmask(SIG_BLOCK, &blocked, &before_) == 0);
}

BlockedSignals::~BlockedSignals() {
  RAM_CHECK(pthread_sigmask(SIG_SETMASK, &before_, nullptr) == 0);
}

Result<SizedThread> SizedThread::start(const std::string& name, size_t stack_bytes,
                                       std::function<void()> body) {
  auto* const start = new ThreadStart{name, std::move(body)};
  pthread_attr_t attributes;
  RAM_CHECK(pthread_attr_init(&attributes) == 0);
  RAM_CHECK(pthread_attr_setstacksize(&attributes, stack_bytes) == 0);
  const BlockedSignals blocked;
  pthread_t handle{};
  const int error = pthread_create(&handle, &attributes, run_thread, start);
  RAM_CHECK(pthread_attr_destroy(&attributes) == 0);
  if (error != 0) {
    delete start;
    return Status::unavailable("cannot start the thread " + name + ": " +
                               std::generic_category().message(error) + "; " +
                               std::string(kThreadLimitAdvice) + ", or on memory (ulimit -v)");
  }
  SizedThread thread;
  thread.thread_ = handle;
  return thread;
}

SizedThread::~SizedThread() {
  if (joinable()) join();
}

SizedThread::SizedThread(SizedThread&& other) noexcept
    : thread_(std::exchange(other.thread_, std::nullopt)) {}

SizedThread& SizedThread::operator=(SizedThread&& other) noexcept {
  SizedThread before(std::move(other));
  thread_.swap(before.thread_);
  return *this;
}

bool SizedThread::is_current() const {
  return joinable() && pthread_equal(native_handle(), pthread_self()) != 0;
}

void SizedThread::join() {
  RAM_CHECK(pthread_join(native_handle(), nullptr) == 0);
  thread_.reset();
}

void SizedThread::detach() {
  RAM_CHECK(pthread_detach(native_handle()) == 0);
  thread_.reset();
}

pthread_t SizedThread::native_handle() const {
  RAM_CHECK(thread_.has_value());
  return *thread_;
}

}  // namespace ram

#include "base/sized_thread.h"

#include <memory>
#include <utility>

#include "base/check.h"
#include "base/named_thread.h"

namespace ram {
namespace {

struct ThreadStart {
  std::string name;
  std::function<void()> body;
};

void* run_thread(void* argument) noexcept {
  const std::unique_ptr<ThreadStart> start(static_cast<ThreadStart*>(argument));
  set_up_thread(start->name);
  start->body();
  return nullptr;
}

}  // namespace

SizedThread::SizedThread(std::string name, size_t stack_bytes, std::function<void()> body) {
  auto start = std::make_unique<ThreadStart>(ThreadStart{std::move(name), std::move(body)});
  pthread_attr_t attributes;
  RAM_CHECK(pthread_attr_init(&attributes) == 0);
  RAM_CHECK(pthread_attr_setstacksize(&attributes, stack_bytes) == 0);
  RAM_CHECK(pthread_create(&thread_.emplace(), &attributes, run_thread, start.release()) == 0);
  RAM_CHECK(pthread_attr_destroy(&attributes) == 0);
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

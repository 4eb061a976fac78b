#include "base/sized_thread.h"

#include <utility>

#include "base/check.h"
#include "base/named_thread.h"

namespace ram {

SizedThread::SizedThread(std::string name, size_t stack_bytes, std::function<void()> body)
    : name_(std::move(name)), body_(std::move(body)) {
  const auto run = [](void* self) noexcept -> void* {
    const SizedThread& thread = *static_cast<SizedThread*>(self);
    set_up_thread(thread.name_);
    thread.body_();
    return nullptr;
  };
  pthread_attr_t attributes;
  RAM_CHECK(pthread_attr_init(&attributes) == 0);
  RAM_CHECK(pthread_attr_setstacksize(&attributes, stack_bytes) == 0);
  RAM_CHECK(pthread_create(&thread_, &attributes, run, this) == 0);
  RAM_CHECK(pthread_attr_destroy(&attributes) == 0);
}

SizedThread::~SizedThread() {
  RAM_CHECK(pthread_join(thread_, nullptr) == 0);
}

}  // namespace ram

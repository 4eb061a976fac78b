#include "base/named_thread.h"

#include <pthread.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/floating_point.h"
#include "base/platform.h"

namespace ram {
namespace {

void name_this_thread(const std::string& name) {
  RAM_CHECK(name.size() <= kThreadNameBytesMax);
  platform::set_thread_name(name.c_str());
}

}  // namespace

void set_up_thread(const std::string& name) {
  name_this_thread(name);
  use_default_floating_point_mode();
}

InheritedThreadName::InheritedThreadName(const std::string& name) {
  (void)pthread_getname_np(pthread_self(), before_.data(), before_.size());
  name_this_thread(name);
}

InheritedThreadName::~InheritedThreadName() {
  name_this_thread(before_.data());
}

size_t thread_stack_bytes() {
  constexpr size_t kStackBytesMin = size_t{8} << 20;
  size_t default_bytes = 0;
  pthread_attr_t attributes;
  RAM_CHECK(pthread_attr_init(&attributes) == 0);
  RAM_CHECK(pthread_attr_getstacksize(&attributes, &default_bytes) == 0);
  RAM_CHECK(pthread_attr_destroy(&attributes) == 0);
  return std::max(default_bytes, kStackBytesMin);
}

SizedThread named_thread(std::string name, std::function<void()> body) {
  return {std::move(name), thread_stack_bytes(), std::move(body)};
}

}  // namespace ram

#include "base/named_thread.h"

#include <pthread.h>

#include "base/check.h"
#include "base/floating_point.h"

namespace ram {
namespace {

void name_this_thread(const std::string& name) {
  RAM_CHECK(name.size() <= kThreadNameBytesMax);
  (void)pthread_setname_np(pthread_self(), name.c_str());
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

}  // namespace ram

// ram's threads do not depend on the system's default stack size.
#include "base/named_thread.h"

#include <gtest/gtest.h>
#include <pthread.h>

#include <thread>

#include "base/stoppable_thread.h"

namespace ram {
namespace {

TEST(NamedThread, HasALargeStackWhereTheDefaultIsSmall) {
  pthread_attr_t before;
  ASSERT_EQ(pthread_getattr_default_np(&before), 0);
  pthread_attr_t small;
  pthread_attr_init(&small);
  pthread_attr_setstacksize(&small, size_t{128} << 10);
  ASSERT_EQ(pthread_setattr_default_np(&small), 0);
  size_t bytes = 0;
  named_thread("ram-test", [&bytes] {
    pthread_attr_t own;
    ASSERT_EQ(pthread_getattr_np(pthread_self(), &own), 0);
    pthread_attr_getstacksize(&own, &bytes);
    pthread_attr_destroy(&own);
  }).join();
  EXPECT_GE(bytes, size_t{8} << 20);
  EXPECT_EQ(pthread_setattr_default_np(&before), 0);
  pthread_attr_destroy(&small);
  pthread_attr_destroy(&before);
}

TEST(NamedThread, AStoppableOneIsStoppedAndJoinedByItsDestructor) {
  bool has_ended = false;
  {
    StoppableThread thread;
    const Status started = thread.start("ram-test", [&has_ended](const std::stop_token& stop) {
      while (!stop.stop_requested()) std::this_thread::yield();
      has_ended = true;
    });
    EXPECT_TRUE(started.ok());
    EXPECT_FALSE(thread.is_current());
  }
  EXPECT_TRUE(has_ended);
}

}  // namespace
}  // namespace ram

// A plug-in that embeds a node, as a NIF or a Python extension does. plugin_host.cc loads it.

#include <ram/ram.h>

#include <chrono>
#include <cstdio>
#include <thread>

// clang-tidy, which defines __clang_analyzer__, checks this file with ram's own include paths.
#if __has_include(<base/check.h>) && !defined(__clang_analyzer__)
#error "ram::ram exposes more than include/"
#endif
#ifdef NDEBUG
#error "ram has changed the build type of this project"
#endif

// Writes a key, and reads it on another thread. Returns 0 if that worked.
extern "C" [[gnu::visibility("default")]] int plugin_run() {
  ram::NodeOptions options;
  options.cluster_listen = "127.0.0.1:0";
  auto node = ram::Node::start(options);
  if (!node.ok() || !(*node)->wait_until_ok(std::chrono::seconds(20)).ok()) return 1;
  ram::Table colors = (*node)->table("colors");
  if (!colors.put("sky", "blue").ok()) return 2;

  int result = 3;
  std::thread([&] {
    const auto sky = colors.get("sky");
    if (!sky.ok() || !sky->has_value()) return;
    std::printf("the sky is %s\n", (*sky)->c_str());
    result = 0;
  }).join();
  return result;
}

// Loads plugin.cc with dlopen, runs it and unloads it, twice. It does not link ram itself.

#include <dlfcn.h>

#include <cstdio>

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  for (int round = 0; round < 2; ++round) {
    void* const plugin = dlopen(argv[1], RTLD_NOW | RTLD_LOCAL);
    void* const run = plugin == nullptr ? nullptr : dlsym(plugin, "plugin_run");
    if (run == nullptr) {
      std::fprintf(stderr, "%s\n", dlerror());
      return 1;
    }
    if (const int failure = reinterpret_cast<int (*)()>(run)(); failure != 0) {
      std::fprintf(stderr, "plugin_run returned %d\n", failure);
      return 1;
    }
    dlclose(plugin);
  }
  return 0;
}

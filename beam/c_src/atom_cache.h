// Finds atoms by their names without the lock of the VM's atom table. An atom is never freed, and
// is the same term in every environment.
//
// Each thread has its own.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "beam/c_src/terms.h"

namespace ram::beam {

class AtomCache {
 public:
  static AtomCache& of_this_thread() {
    static constinit thread_local AtomCache cache;
    return cache;
  }

  // Only short names in ASCII, which is both Latin-1 and UTF-8.
  static bool accepts(std::string_view name) {
    const auto is_ascii = [](char byte) { return static_cast<uint8_t>(byte) < 0x80; };
    return name.size() <= kNameBytesMax && std::ranges::all_of(name, is_ascii);
  }

  // Returns kNoTerm for a name that it does not accept.
  [[gnu::always_inline]] Term get(ErlNifEnv* env, std::string_view name) {
    const Ends ends = ends_of(name);
    constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
    const size_t index = (ends.first + 2 * ends.last + name.size()) * kGoldenRatio >> 56;
    const Slot& slot = slots_[index];
    if (slot.ends == ends && slot.size == name.size() && slot.atom != kNoTerm &&
        name.size() <= sizeof(Ends)) [[likely]] {
      return slot.atom;
    }
    return get_slowly(env, index, name);
  }

 private:
  static constexpr size_t kNameBytesMax = 71;

  // With its size, they identify a name of up to 16 bytes.
  struct Ends {
    uint64_t first = 0;
    uint64_t last = 0;
    bool operator==(const Ends&) const = default;
  };

  struct Slot {
    Term atom = kNoTerm;
    Ends ends;
    size_t size = 0;
  };

  // The first and the last Word of the name, which may overlap.
  template <class Word>
  static Ends load_ends(std::string_view name) {
    Word first = 0;
    Word last = 0;
    std::memcpy(&first, name.data(), sizeof(Word));
    std::memcpy(&last, name.data() + name.size() - sizeof(Word), sizeof(Word));
    return {first, last};
  }

  static Ends ends_of(std::string_view name) {
    if (name.size() >= 8) return load_ends<uint64_t>(name);
    if (name.size() >= 4) return load_ends<uint32_t>(name);
    if (name.size() >= 2) return load_ends<uint16_t>(name);
    return name.empty() ? Ends() : load_ends<uint8_t>(name);
  }

  // For a long name, or one that is not in its slot.
  [[gnu::noinline]] Term get_slowly(ErlNifEnv* env, size_t index, std::string_view name) {
    Slot& slot = slots_[index];
    char* const known = names_[index].data();
    if (slot.atom != kNoTerm && name == std::string_view(known, slot.size)) return slot.atom;
    if (!accepts(name)) return kNoTerm;
    slot.atom = make_atom(env, name);
    slot.ends = ends_of(name);
    slot.size = name.copy(known, name.size());
    return slot.atom;
  }

  std::array<Slot, 256> slots_{};
  std::array<std::array<char, kNameBytesMax>, 256> names_{};  // of the slots
};

}  // namespace ram::beam

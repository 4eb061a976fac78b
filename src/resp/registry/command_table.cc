#include "resp/registry/command_table.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/check.h"
#include "resp/registry/missing_commands.h"

namespace ram::resp {
namespace {

constexpr size_t kNameBytesMax = 32;

// All rows, and an open-addressed index by name: the look-up is on every command's way.
class Index {
 public:
  [[gnu::noinline]] Index() {
    for (const Family& family : all_families()) {
      for (const Command& row : family.rows) rows_.emplace_back(row).group = family.group;
    }
    std::stable_sort(rows_.begin(), rows_.end(), [](const Command& a, const Command& b) {
      return std::pair(a.group, a.name) < std::pair(b.group, b.name);
    });
    RAM_CHECK(rows_.size() <= kSlots / 2);
    for (const Command& row : rows_) {
      RAM_CHECK(row.name.size() <= kNameBytesMax && find(row.name) == nullptr);
      const uint64_t head = head_of(row.name);
      size_t slot = first_slot(head, row.name);
      while (slots_[slot].row != nullptr) slot = (slot + 1) % kSlots;
      slots_[slot] = {.head = head, .row = &row, .is_subcommand = row.is_subcommand()};
    }
  }

  std::span<const Command> rows() const { return rows_; }

  enum class Names : uint8_t { kAll, kWithoutSubcommands };
  // Ignores case.
  const Command* find(std::string_view name, Names names = Names::kAll) const {
    if (name.empty()) return nullptr;
    const uint64_t head = head_of(name);
    for (size_t slot = first_slot(head, name); slots_[slot].row != nullptr;
         slot = (slot + 1) % kSlots) {
      const Slot& at = slots_[slot];
      if (at.head != head || at.row->name.size() != name.size()) continue;
      if (name.size() > kHeadBytes && !is_word(name, at.row->name)) continue;
      return at.is_subcommand && names == Names::kWithoutSubcommands ? nullptr : at.row;
    }
    return nullptr;
  }

 private:
  struct Slot {
    uint64_t head = 0;
    const Command* row = nullptr;
    bool is_subcommand = false;
  };
  static constexpr size_t kHeadBytes = sizeof(uint64_t);
  static constexpr unsigned kSlotBits = 11;
  static constexpr size_t kSlots = size_t{1} << kSlotBits;

  // The first bytes of a name in lower case, some of them twice. For most commands that is the
  // whole name. Requires: it is not empty.
  static uint64_t head_of(std::string_view name) {
    const size_t size = std::min(name.size(), kHeadBytes);
    uint32_t front = 0;
    uint32_t back = 0;
    if (size >= sizeof front) {
      std::memcpy(&front, name.data(), sizeof front);
      std::memcpy(&back, name.data() + size - sizeof back, sizeof back);
    } else {
      const auto byte = [name](size_t i) -> uint32_t { return static_cast<uint8_t>(name[i]); };
      front = byte(0) << 8U | byte(size / 2);
      back = byte(size - 1);
    }
    const uint64_t head = uint64_t{front} << 32U | back;
    // In each byte, the high bit of a sum says whether the byte has reached that letter.
    constexpr uint64_t kEach = 0x0101010101010101;
    const uint64_t low = head & (kEach * 0x7f);
    const uint64_t upper = (low + kEach * (0x80 - 'A')) & ~(low + kEach * (0x7f - 'Z')) & ~head;
    return head | (upper & (kEach * 0x80)) >> 2U;
  }
  static size_t first_slot(uint64_t head, std::string_view name) {
    const uint64_t last = static_cast<unsigned char>(name.back()) | 0x20U;  // of either case
    return (head + (last << 24U) + name.size()) * 0x9e3779b97f4a7c15 >> (64 - kSlotBits);
  }

  std::vector<Command> rows_;
  std::array<Slot, kSlots> slots_{};
};

const Index& index() {
  static const Index made;
  return made;
}

[[gnu::noinline]] const Command* find_subcommand(const Command& container, std::string_view word) {
  const Command* subcommand = nullptr;
  std::array<char, kNameBytesMax> name{};
  if (container.name.size() + 1 + word.size() <= name.size()) {
    char* end = std::ranges::copy(container.name, name.data()).out;
    *end++ = '|';
    end = std::ranges::copy(word, end).out;
    subcommand = index().find({name.data(), end});
  }
  // A container's handler that requires an argument answers the unknown subcommands.
  const bool takes_others = !container.is<std::monostate>() && container.arity < -1;
  return subcommand == nullptr && takes_others ? &container : subcommand;
}

// For an error line, what a client sent is cut short, as Redis does.
constexpr size_t kShownMax = 128;

}  // namespace

std::span<const Command> command_table() {
  return index().rows();
}

const Command* find_command(std::string_view name) {
  return index().find(name);
}

[[gnu::flatten]] const Command* find_command(Words words) {
  // "client|list" is how rows are called, not what clients may send.
  const Command* const command = index().find(words[0], Index::Names::kWithoutSubcommands);
  if (command == nullptr || !command->is_container() || words.size() < 2) return command;
  return find_subcommand(*command, words[1]);
}

std::string unknown_command(Words words) {
  const Command* container = find_command(words.first(1));
  if (container != nullptr && container->is_container() && words.size() > 1) {
    const std::string name(words[1].substr(0, kShownMax));
    std::string line = "ERR unknown subcommand '" + name + "'. Known are:";
    for_each_subcommand(*container, [&](const Command& row) {
      line += " " + to_upper(row.name.substr(container->name.size() + 1));
    });
    const std::string_view why = why_missing(std::string(container->name) + "|" + name);
    return why.empty() ? line : line.append(" ").append(why);
  }
  std::string arguments;
  for (const std::string_view word : words.subspan(1)) {
    if (arguments.size() >= kShownMax) break;
    const size_t room = kShownMax - arguments.size();
    arguments.append("'").append(word.substr(0, room)).append("' ");
  }
  // Client libraries know this line by its beginning; what is for people comes last.
  return "ERR unknown command '" + std::string(words[0].substr(0, kShownMax)) +
         "', with args beginning with: " + arguments + std::string(why_missing(words[0]));
}

std::string wrong_arity(const Command& command) {
  return "ERR wrong number of arguments for '" + std::string(command.name) + "' command";
}

}  // namespace ram::resp

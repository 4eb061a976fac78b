// What clients subscribe to, and what they watch.
//
// Values.
#pragma once

#include <array>
#include <cstddef>
#include <iterator>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "ram/message.h"

namespace ram::resp {

struct Topic {
  ChannelKind kind = ChannelKind::kPlain;
  std::string name;

  bool operator<(const Topic& other) const {
    return std::tie(kind, name) < std::tie(other.kind, other.name);
  }
};

struct Watched {
  std::string table;
  std::string key;
  bool is_prefix = false;  // watches all keys that begin with `key`

  // NOLINTNEXTLINE(modernize-use-nullptr): clang-tidy 14 takes the implicit 0 for a pointer
  auto operator<=>(const Watched&) const = default;
};

// Gives "subscribe", "unsubscribe" or "message" the prefix that Redis uses for `kind`.
inline std::string with_kind_prefix(ChannelKind kind, std::string_view word) {
  std::string said(kind == ChannelKind::kPattern ? "p" : kind == ChannelKind::kSharded ? "s" : "");
  return said += word;
}

// The set of topics that one client subscribes to.
class Topics {
 public:
  // Both return whether the set has changed.
  bool add(const Topic& topic) {
    const bool is_new = all_.insert(topic).second;
    if (is_new) ++counts_[static_cast<size_t>(topic.kind)];
    return is_new;
  }
  bool remove(const Topic& topic) {
    const bool was_there = all_.erase(topic) != 0;
    if (was_there) --counts_[static_cast<size_t>(topic.kind)];
    return was_there;
  }

  bool empty() const { return all_.empty(); }
  size_t size() const { return all_.size(); }
  size_t count(ChannelKind kind) const { return counts_[static_cast<size_t>(kind)]; }
  auto begin() const { return all_.begin(); }
  auto end() const { return all_.end(); }
  std::vector<Topic> of_kind(ChannelKind kind) const {
    const auto first = all_.lower_bound({kind, ""});
    return {first, std::next(first, static_cast<ptrdiff_t>(count(kind)))};
  }

 private:
  std::set<Topic> all_;
  std::array<size_t, 3> counts_{};
};

}  // namespace ram::resp

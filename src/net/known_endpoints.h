// What is known of the IP addresses behind one name, for the time when DNS fails.
//
// A value.
#pragma once

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "net/address.h"

namespace ram::net {

class KnownEndpoints {
 public:
  void on_answer(std::vector<Endpoint> answer) { answer_ = std::move(answer); }
  // The right node is reached at `at`.
  void on_reached(const Endpoint& at) {
    reached_ = at;
    if (std::ranges::count(answer_, at) == 0) forget_answer();
  }
  // The last answer has proved stale.
  void forget_answer() { answer_.clear(); }

  const std::optional<Endpoint>& reached() const { return reached_; }
  // Where the right node was last reached, and then the last answer of DNS. May be empty.
  std::vector<Endpoint> fallback() const {
    std::vector<Endpoint> all = answer_;
    if (!reached_) return all;
    std::erase(all, *reached_);
    all.insert(all.begin(), *reached_);
    return all;
  }

 private:
  std::optional<Endpoint> reached_;
  std::vector<Endpoint> answer_;
};

}  // namespace ram::net

// A node's join list: its --join option, or the latest list that it was given while running.
//
// One thread.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ram::node {

class JoinList {
 public:
  explicit JoinList(std::vector<std::string> entries) : entries_(std::move(entries)) {}

  void replace(std::vector<std::string> entries) {
    entries_ = std::move(entries);
    is_replaced_ = true;
  }
  // `addresses` has only `name` if that stands for one host. `ips` then has its IP:PORT.
  void on_resolved(const std::string& name, const std::vector<std::string>& addresses,
                   const std::vector<std::string>& ips) {
    if (!addresses.empty()) resolved_[name] = addresses;
    ips_[name] = ips.empty() ? addresses : ips;
  }

  const std::vector<std::string>& entries() const { return entries_; }
  bool is_replaced() const { return is_replaced_; }
  std::set<std::string> addresses() const { return addresses_of(entries_); }
  std::set<std::string> ip_addresses() const { return expand(entries_, ips_); }
  // `list`, in which each DNS name that this node has resolved stands for its addresses.
  std::set<std::string> addresses_of(const std::vector<std::string>& list) const {
    return expand(list, resolved_);
  }

 private:
  using ByName = std::map<std::string, std::vector<std::string>>;

  static std::set<std::string> expand(const std::vector<std::string>& list, const ByName& names) {
    std::set<std::string> result;
    for (const std::string& entry : list) {
      if (const auto name = names.find(entry); name != names.end()) {
        result.insert(name->second.begin(), name->second.end());
      } else {
        result.insert(entry);
      }
    }
    return result;
  }

  std::vector<std::string> entries_;
  ByName resolved_;
  ByName ips_;
  bool is_replaced_ = false;
};

}  // namespace ram::node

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
  void on_resolved(const std::string& name, const std::vector<std::string>& addresses) {
    if (!addresses.empty()) resolved_[name] = addresses;
  }

  const std::vector<std::string>& entries() const { return entries_; }
  bool is_replaced() const { return is_replaced_; }
  std::set<std::string> addresses() const { return addresses_of(entries_); }
  // `list`, in which each DNS name that this node has resolved stands for its addresses.
  std::set<std::string> addresses_of(const std::vector<std::string>& list) const {
    std::set<std::string> result;
    for (const std::string& entry : list) {
      if (const auto name = resolved_.find(entry); name != resolved_.end()) {
        result.insert(name->second.begin(), name->second.end());
      } else {
        result.insert(entry);
      }
    }
    return result;
  }

 private:
  std::vector<std::string> entries_;
  std::map<std::string, std::vector<std::string>> resolved_;
  bool is_replaced_ = false;
};

}  // namespace ram::node

// The silent nodes that are known to be running, because the handshake with them fails
// (Network::rejection). No advice may treat such a node as dead: a recovery beside it makes two
// clusters.
//
// A value.
#pragma once

#include <map>
#include <string>

namespace ram::node {

class Rejections {
 public:
  // Adds the node unless `why` is empty, and returns whether it did.
  bool add(const std::string& name, const std::string& why);

  bool empty() const { return why_.empty(); }
  bool contains(const std::string& name) const { return why_.contains(name); }
  // "n1, n2"
  std::string names() const;
  // What is wrong and what to do. Requires: not empty().
  std::string advice() const;

 private:
  std::map<std::string, std::string> why_;  // by name
};

// The advice for one silent node: that of Rejections, or `if_dead` if `rejection` is empty.
std::string advice_for_silent_node(const std::string& name, const std::string& rejection,
                                   const std::string& if_dead);

}  // namespace ram::node

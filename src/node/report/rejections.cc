#include "node/report/rejections.h"

namespace ram::node {

bool Rejections::add(const std::string& name, const std::string& why) {
  if (!why.empty()) why_[name] = why;
  return !why.empty();
}

std::string Rejections::names() const {
  std::string line;
  for (const auto& [name, why] : why_) line.append(line.empty() ? "" : ", ").append(name);
  return line;
}

std::string Rejections::advice() const {
  std::map<std::string, Rejections> by_cause;
  for (const auto& [name, why] : why_) by_cause[why].add(name, why);
  std::string line;
  for (const auto& [why, nodes] : by_cause) {
    line.append(nodes.names())
        .append(nodes.why_.size() == 1 ? " is running, but the handshake with it fails: "
                                       : " are running, but the handshake with each fails: ")
        .append(why)
        .append("; ");
  }
  return line +
         "correct that cause, which is usually one node's cluster secret, certificate or TLS "
         "options";
}

std::string advice_for_silent_node(const std::string& name, const std::string& rejection,
                                   const std::string& if_dead) {
  Rejections running;
  return running.add(name, rejection) ? running.advice() : if_dead;
}

}  // namespace ram::node

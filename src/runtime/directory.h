// Who is behind the host names of a join list, asked again and again: addresses come and go.
//
// An IPv4 and an IPv6 address are one host's, reached by two ways; more of one kind are several
// hosts.
//
// Loop thread only. Destroyed before its Loop, also from its answer.
#pragma once

#include <chrono>
#include <functional>
#include <list>
#include <map>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "net/address.h"
#include "net/resolver.h"
#include "net/timer.h"
#include "ram/status.h"

namespace ram::node {

class Directory {
 public:
  // `name` as in the list. The addresses of several hosts; for one host, `name` itself. `ips` has
  // every IP:PORT of the answer.
  using Answer = std::function<void(const std::string& name, std::vector<std::string> addresses,
                                    const std::vector<std::string>& ips)>;

  // Asks now, and every second. A name that stops resolving is logged once. `log` outlives this.
  Directory(net::Loop& loop, Log& log, const std::vector<std::string>& names, Answer answer);

  // Why the last lookups failed, by name.
  const std::map<std::string, std::string>& unresolved() const { return unresolved_; }
  // From now on asks every five seconds, which is enough for a member.
  void slow_down() { interval_ = std::chrono::seconds(5); }

  // Those of `list` that are no IP addresses. Requires: each is HOST:PORT.
  static std::vector<std::string> names_in(const std::vector<std::string>& list);
  // What an answer of the name server says; visible for tests.
  static std::vector<std::string> hosts(const std::string& name,
                                        const std::vector<net::Endpoint>& endpoints);

 private:
  struct Entry {
    Entry(net::Loop& loop, std::string name_given);
    const std::string name;
    net::Resolver resolver;
    net::Timer timer;
    Instant asked{};
  };

  void ask(Entry& entry);
  void on_failure(const Entry& entry, const std::string& why);

  net::Loop& loop_;
  Log& log_;
  const Answer answer_;
  Duration interval_ = std::chrono::seconds(1);
  std::list<Entry> entries_;
  std::map<std::string, std::string> unresolved_;
};

}  // namespace ram::node

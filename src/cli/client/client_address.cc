#include "cli/client/client_address.h"

#include <string_view>

#include "base/host.h"
#include "base/typed_address.h"
#include "cli/client/failure.h"
#include "resp/server.h"

namespace ram::cli {
namespace {

constexpr std::string_view kUsualPort = "6379";

// Empty, or what is wrong with `address`, as who is to listen there would say it.
std::string fault_of(const std::string& address) {
  const Status status = resp::Server::check({.listen = address, .insecure = true});
  return status.ok() ? "" : status.message().substr(std::string_view("--listen: ").size());
}

}  // namespace

Status check_client_address(const std::string& typed) {
  const std::string fault = fault_of(typed);
  if (fault.empty() && typed.find(',') == std::string::npos) return {};
  if (fault.empty() || is_several_addresses(typed)) {
    return Status::invalid("'" + typed + "' is more than one address; write one of them");
  }
  const std::string meant = meant_address(typed, kUsualPort);
  if (!fault_of(meant).empty()) {
    return Status::invalid(without_advice(fault) +
                           "; write for example 127.0.0.1:" + std::string(kUsualPort));
  }
  // A URL may have a password in it, which is nobody's to repeat.
  const std::string what = typed.find('@') == std::string::npos ? "'" + typed + "'" : "a URL";
  return Status::invalid(what + " is not HOST:PORT; write " + meant);
}

bool is_here(std::string_view address) {
  const auto parts = split_host_port(address);
  return parts && is_loopback(parts->host);
}

}  // namespace ram::cli

#include "cli/client/client_address.h"

#include <cstdlib>
#include <string_view>

#include "base/host.h"
#include "base/typed_address.h"
#include "cli/client/failure.h"
#include "resp/server.h"

namespace ram::cli {
namespace {

constexpr std::string_view kUsualPort = "6379";

// What a server would find wrong with `address` as its --listen. Empty if it is valid.
std::string fault_of(const std::string& address) {
  const Status status = resp::Server::check({.listen = address, .insecure = true});
  return status.ok() ? "" : status.message().substr(std::string_view("--listen: ").size());
}

Status check_address_text(const std::string& typed) {
  const std::string fault = fault_of(typed);
  if (fault.empty() && typed.find(',') == std::string::npos) return {};
  // A URL may have a password in it, which must not be printed.
  const std::string what =
      typed.find_first_of("@?") == std::string::npos ? "'" + typed + "'" : "a URL";
  if (is_socket_path(typed)) return Status::invalid(what + advice_for_socket_path(kUsualPort));
  if (fault.empty() || is_several_addresses(typed)) {
    return Status::invalid("'" + typed + "' is more than one address; write one of them");
  }
  const std::string meant = normalize_typed_address(typed, kUsualPort);
  if (!fault_of(meant).empty()) {
    const std::string advice = advice_for_lookalike(typed);
    if (!advice.empty()) return Status::invalid(what + advice);
    return Status::invalid(without_advice(fault) +
                           "; write for example 127.0.0.1:" + std::string(kUsualPort));
  }
  return Status::invalid(what + " is not HOST:PORT; write " + meant);
}

}  // namespace

std::string address_in_environment() {
  const char* const value = std::getenv(kAddressVariable);
  return value == nullptr ? "" : value;
}

std::string default_address() {
  const std::string address = address_in_environment();
  return address.empty() ? "127.0.0.1:" + std::string(kUsualPort) : address;
}

Status check_client_address(const std::string& typed) {
  Status status = check_address_text(typed);
  if (status.ok() || typed.empty() || typed != address_in_environment()) return status;
  return Status::invalid(std::string(kAddressVariable) + ": " + status.message());
}

bool is_here(std::string_view address) {
  const auto parts = split_host_port(address);
  return parts && is_loopback(parts->host);
}

}  // namespace ram::cli

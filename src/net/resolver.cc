#include "net/resolver.h"

#include <netdb.h>
#include <uv.h>

#include <algorithm>
#include <cerrno>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/named_thread.h"
#include "net/loop.h"
#include "net/text.h"

namespace ram::net {
namespace {

constexpr addrinfo kHints = {.ai_flags = 0, .ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};

std::vector<Endpoint> endpoints_of(const addrinfo* found, uint16_t port) {
  std::vector<Endpoint> endpoints;
  for (; found != nullptr; found = found->ai_next) {
    if (found->ai_family != AF_INET && found->ai_family != AF_INET6) continue;
    const Endpoint endpoint = Endpoint(*found->ai_addr).with_port(port);
    if (std::find(endpoints.begin(), endpoints.end(), endpoint) == endpoints.end()) {
      endpoints.push_back(endpoint);
    }
  }
  return endpoints;
}

Status cannot_resolve(const Address& address, const std::string& why) {
  return Status::unavailable("cannot resolve " + address.host + ": " + why);
}

Result<std::vector<Endpoint>> answer_of(const Address& address, addrinfo* found) {
  std::vector<Endpoint> endpoints = endpoints_of(found, address.port);
  if (found != nullptr) uv_freeaddrinfo(found);
  if (endpoints.empty()) return cannot_resolve(address, "it has no IP address");
  return endpoints;
}

}  // namespace

Result<std::vector<Endpoint>> resolve_now(const Address& address) {
  std::vector<Endpoint> literal = Endpoint::literal(address);
  if (!literal.empty()) return literal;
  addrinfo* found = nullptr;
  const int error = getaddrinfo(address.host.c_str(), nullptr, &kHints, &found);
  if (error == 0) return answer_of(address, found);
  return cannot_resolve(address, error == EAI_SYSTEM ? reason_of(-errno) : gai_strerror(error));
}

struct Resolver::Inside {
  explicit Inside(Loop& on)
      : loop(on), later(on, Deferred::When::kBeforeOnPass, [this] { tell(std::move(*known)); }) {}

  // May end in the destruction of the Resolver: the caller holds on to this Inside.
  void tell(Result<std::vector<Endpoint>> result) {
    asking = false;
    known.reset();
    const Answer to_call = std::exchange(answer, nullptr);
    if (to_call) to_call(std::move(result));
  }

  Loop& loop;
  bool asking = false;
  Address address;
  Answer answer;
  uv_getaddrinfo_t request;
  std::shared_ptr<Inside> held;  // while libuv has `request`

  Deferred later;
  std::optional<Result<std::vector<Endpoint>>> known;  // for `later`
};

Resolver::Resolver(Loop& loop) : inside_(std::make_shared<Inside>(loop)) {}

Resolver::~Resolver() {
  inside_->answer = nullptr;
  inside_->later.cancel();
  if (inside_->held) uv_cancel(reinterpret_cast<uv_req_t*>(&inside_->request));
}

bool Resolver::asking() const {
  return inside_->asking;
}

void Resolver::ask(const Address& address, Answer answer) {
  Inside& in = *inside_;
  RAM_CHECK(!in.asking);
  in.asking = true;
  in.address = address;
  in.answer = std::move(answer);

  std::vector<Endpoint> literal = Endpoint::literal(address);
  if (!literal.empty()) {
    in.known = std::move(literal);
    in.later.ask();
    return;
  }
  in.request.data = &in;
  const InheritedThreadName name("ram-resolve");  // libuv starts its pool with the first lookup
  const int error = uv_getaddrinfo(
      in.loop.uv(), &in.request,
      [](uv_getaddrinfo_t* request, int status, addrinfo* found) {
        const auto self = std::move(static_cast<Inside*>(request->data)->held);
        if (status == 0) return self->tell(answer_of(self->address, found));
        self->tell(cannot_resolve(self->address, reason_of(status)));
      },
      address.host.c_str(), nullptr, &kHints);
  if (error == 0) {
    in.held = inside_;
  } else {
    in.known = cannot_resolve(address, reason_of(error));
    in.later.ask();
  }
}

}  // namespace ram::net

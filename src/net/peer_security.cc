#include "net/peer_security.h"

#include <chrono>
#include <utility>

#include "net/loop.h"

namespace ram::net {
namespace {

constexpr Duration kLookEvery = std::chrono::seconds(1);

}  // namespace

Result<std::unique_ptr<PeerSecurity>> PeerSecurity::open(Loop& loop, Log& log,
                                                         const PeerSecurityOptions& options) {
  tls::Files files = options.files;
  const bool has_secret = files.has_secrets();
  const bool takes_certificates = tls::peers_show_certificates(files, options.secret_optional);
  if (!takes_certificates) files = {.secrets = files.secrets, .secrets_text = files.secrets_text};
  if (options.tls_required && !has_secret && !takes_certificates) {
    return Status::invalid(
        "cluster-tls: peers have no way to authenticate; set a cluster-secret-file, or tls-cert, "
        "tls-key and tls-ca");
  }
  if (options.secret_optional && !has_secret) {
    return Status::invalid("cluster-secret-optional: there is no cluster-secret-file");
  }
  const bool optional = !options.tls_required && (!has_secret || options.secret_optional);
  std::unique_ptr<PeerSecurity> security(new PeerSecurity(loop, optional));
  if (optional && !options.insecure) {
    security->local_peers_.emplace(options.has_password_file || !options.files.authorities.empty());
  }
  if (!has_secret && !takes_certificates) return security;
  Result<tls::LiveContext> context = tls::LiveContext::open(files, tls::Context::for_peers, log);
  if (!context.ok()) return context.status();
  security->context_.emplace(std::move(*context));
  security->look_again(loop);
  return security;
}

void PeerSecurity::look_again(const Loop& loop) {
  timer_.start(kLookEvery, [this, &loop] {
    context_->look(loop.clock().wall());
    look_again(loop);
  });
}

std::unique_ptr<tls::Session> PeerSecurity::dial(NodeId self) const {
  return context_ ? context_->now().dial(std::to_string(self.value)) : nullptr;
}

std::unique_ptr<tls::Session> PeerSecurity::accept() const {
  return context_ ? context_->now().accept() : nullptr;
}

bool PeerSecurity::fits(const tls::Proof& proof, NodeId source) {
  return proof.secret_name.empty() || proof.secret_name == std::to_string(source.value);
}

}  // namespace ram::net

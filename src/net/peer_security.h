// Peer authentication: nodes prove that they belong to one cluster by a secret or by certificates.
//
// - If the secret is required, a node presents it, and accepts nothing else.
// - If the secret is optional or absent, a node presents the secret or its certificate, and accepts
//   either. Unless TLS is required, it also accepts a peer without credentials, and dials without
//   TLS a peer that accepts neither. On loopback, such a peer must run as this process's user
//   (local_peers.h).
//
// So a running cluster can enable authentication node by node: first give all nodes the
// credentials, then make all of them require it.
//
// Loop thread only. Reloads its files when they change. Its loop and its log outlive it.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/log.h"
#include "net/local_peers.h"
#include "net/timer.h"
#include "ram/status.h"
#include "tls/live_context.h"
#include "tls/session.h"

namespace ram::net {

class Loop;

struct PeerSecurityOptions {
  tls::Files files;
  bool secret_optional = false;
  bool tls_required = false;
  bool insecure = false;  // an unauthenticated peer may run as any user
  bool has_password_file = false;
};

class PeerSecurity {
 public:
  // Errors: kInvalid, "OPTION: ...".
  static Result<std::unique_ptr<PeerSecurity>> open(Loop& loop, Log& log,
                                                    const PeerSecurityOptions& options);

  // A null session means a connection without TLS.
  std::unique_ptr<tls::Session> dial(NodeId self) const;
  std::unique_ptr<tls::Session> accept() const;
  // Whether unauthenticated peers are accepted.
  bool proof_is_optional() const { return optional_; }
  // Checks unauthenticated peers on loopback. Null: there is nothing to check.
  const LocalPeers* local_peers() const { return local_peers_ ? &*local_peers_ : nullptr; }
  // As in tls::LiveContext.
  std::string reload_failure() const { return context_ ? context_->reload_failure() : ""; }
  // Whether a peer that authenticated with `proof` may claim to be the node `source`.
  static bool fits(const tls::Proof& proof, NodeId source);

 private:
  PeerSecurity(Loop& loop, bool optional) : optional_(optional), timer_(loop) {}
  void look_again(const Loop& loop);

  const bool optional_;
  std::optional<tls::LiveContext> context_;  // empty: this node has no credentials
  std::optional<LocalPeers> local_peers_;
  Timer timer_;
};

}  // namespace ram::net

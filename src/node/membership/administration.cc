#include "node/membership/administration.h"

#include <utility>

#include "node/membership/levels.h"
#include "node/peer/member_description.h"

namespace ram::node {

using consensus::Server;

bool Administration::add(Instant now, ErrandKind kind, const std::string& name, Instant deadline,
                         Errands::Done done) {
  Errands::Errand errand{.kind = kind,
                         .level = common_level(node_.replica().latest()),
                         .target_name = name,
                         .deadline = deadline,
                         .done = std::move(done)};
  if (kind == ErrandKind::kRaise && errand.level <= node_.machine().level()) {
    const std::string who = level_.what_level_waits_for();
    errand.done(who.empty() ? Status() : Status::invalid("nothing to raise: " + who));
    return false;
  }
  const bool anybody = kind != ErrandKind::kEvict && name.empty();
  for (const Server& server : node_.replica().latest().servers) {
    const auto description = decode_description(server.description);
    if (!anybody && description && description->name == name) errand.target = server.id;
  }
  if (!anybody && !errand.target) {
    errand.done(Status::invalid("there is no member '" + name + "'; `ram status` lists them"));
    return false;
  }
  errands_.add(std::move(errand));
  ask_leader(now);
  node_.wake();
  return true;
}

void Administration::ask_leader(Instant now) {
  if (errands_.empty() || !node_.leader()) return;
  errands_.ask(node_.leader(), [&](const ErrandRequest& request) {
    if (node_.leads()) {
      const std::string refused = undertake(now, request);
      if (!refused.empty()) errands_.on_refusal(request.nonce, refused);
    } else {
      node_.peers().post_to(node_.leader(), request);
    }
  });
}

void Administration::settle() {
  errands_.settle([&](const Errands::Errand& errand) {
    if (errand.kind == ErrandKind::kEvict) {
      return node_.replica().committed().find(errand.target) == nullptr &&
             node_.replica().latest().find(errand.target) == nullptr;
    }
    if (errand.kind == ErrandKind::kRaise) return node_.machine().level() >= errand.level;
    return node_.leader() && (errand.target ? node_.leader() == errand.target
                                            : errand.leader && node_.leader() != errand.leader);
  });
}

// Requires: we lead. Why it will not be done; empty: it is under way.
std::string Administration::undertake(Instant now, const ErrandRequest& request) {
  if (request.kind == ErrandKind::kEvict) return membership_.evict(now, request.target);
  if (request.kind == ErrandKind::kRaise) return level_.raise(now);
  return membership_.transfer_to(now, request.target);
}

void Administration::on_message(Instant now, const Peer& from, const Heading& heading,
                                const ErrandRequest& request) {
  if (!node_.accepts(heading) || !node_.leads()) return;
  if (node_.replica().latest().find(from.id) == nullptr) return;
  const std::string refused = undertake(now, request);
  if (!refused.empty()) node_.peers().post_to(from.id, ErrandRefusal{request.nonce, refused});
}

void Administration::on_message(Instant, const Peer& /*from*/, const Heading& heading,
                                const ErrandRefusal& refusal) {
  if (node_.accepts(heading)) errands_.on_refusal(refusal.nonce, refusal.reason);
}

}  // namespace ram::node

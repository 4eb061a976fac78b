// CLIENT TRACKING, CACHING, GETREDIR and TRACKINGINFO: client-side caching.
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "resp/protocol/numbers.h"
#include "resp/protocol/words.h"
#include "resp/push/tracking.h"
#include "resp/registry/command_table.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {
namespace tracking_family {

// The wording is that of Redis.
std::string cannot_switch(std::string_view what) {
  return "ERR You can't switch " + std::string(what) +
         " before disabling tracking for this client, and then re-enabling it with a different "
         "mode.";
}

std::string overlap(std::string_view prefix, std::string_view which, std::string_view other) {
  return "ERR Prefix '" + one_word(prefix.substr(0, 64)) + "' overlaps with " + std::string(which) +
         " prefix '" + one_word(other.substr(0, 64)) +
         "'. Prefixes for a single client must not overlap.";
}

bool overlaps(std::string_view a, std::string_view b) {
  return a.starts_with(b) || b.starts_with(a);
}

// Returns the error, or nullopt if the options are valid.
std::optional<std::string> parse(const Front& front, Words options, TrackingState& tracked,
                                 std::vector<std::string_view>& prefixes) {
  for (size_t i = 0; i < options.size(); ++i) {
    const bool has_more = i + 1 < options.size();
    if (is_word(options[i], "REDIRECT") && has_more) {
      if (tracked.redirect != 0) {
        return "ERR A client can only redirect to a single other client";
      }
      const std::optional<int64_t> id = parse_i64(options[++i]);
      if (!id) return std::string(kNotAnInteger);
      tracked.redirect = static_cast<uint64_t>(*id);
      if (!front.server().has_client(tracked.redirect)) {
        return "ERR The client ID you want redirect to does not exist";
      }
    } else if (is_word(options[i], "PREFIX") && has_more) {
      prefixes.push_back(options[++i]);
    } else if (is_word(options[i], "BCAST")) {
      tracked.broadcasts = true;
    } else if (is_word(options[i], "OPTIN")) {
      tracked.opts_in = true;
    } else if (is_word(options[i], "OPTOUT")) {
      tracked.opts_out = true;
    } else if (is_word(options[i], "NOLOOP")) {
      tracked.no_loop = true;
    } else {
      return std::string(kSyntaxError);
    }
  }
  return std::nullopt;
}

// Returns the error if the options conflict with each other, or with the tracking that is already
// on.
std::optional<std::string> conflict_of(const TrackingState& tracked, const TrackingState* before,
                                       const std::vector<std::string_view>& prefixes) {
  if (!tracked.broadcasts && !prefixes.empty()) {
    return "ERR PREFIX option requires BCAST mode to be enabled";
  }
  if (before != nullptr && before->broadcasts != tracked.broadcasts) {
    return cannot_switch("BCAST mode on/off");
  }
  if (tracked.broadcasts && (tracked.opts_in || tracked.opts_out)) {
    return "ERR OPTIN and OPTOUT are not compatible with BCAST";
  }
  if (tracked.opts_in && tracked.opts_out) {
    return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  }
  if (before != nullptr &&
      ((tracked.opts_in && before->opts_out) || (tracked.opts_out && before->opts_in))) {
    return cannot_switch("OPTIN/OPTOUT mode");
  }
  for (size_t i = 0; i < prefixes.size(); ++i) {
    if (before != nullptr) {
      for (const std::string& other : before->prefixes) {
        if (overlaps(prefixes[i], other)) return overlap(prefixes[i], "an existing", other);
      }
    }
    for (size_t j = i + 1; j < prefixes.size(); ++j) {
      if (overlaps(prefixes[i], prefixes[j])) {
        return overlap(prefixes[i], "another provided", prefixes[j]);
      }
    }
  }
  return std::nullopt;
}

void tracking(ControlCall& call, Reply& reply) {
  TrackingState tracked;
  std::vector<std::string_view> prefixes;
  if (const auto wrong = parse(call.front(), call.words.subspan(3), tracked, prefixes)) {
    return reply.error(*wrong);
  }
  if (is_word(call.words[2], "OFF")) {
    call.front().tracking().end(call.connection());
    return reply.ok();
  }
  if (!is_word(call.words[2], "ON")) return reply.error(kSyntaxError);
  const TrackingState* const before = call.connection().client().tracked.get();
  if (const auto wrong = conflict_of(tracked, before, prefixes)) return reply.error(*wrong);
  if (before != nullptr) tracked.prefixes = before->prefixes;
  if (tracked.broadcasts && prefixes.empty()) tracked.prefixes.emplace();
  for (const std::string_view prefix : prefixes) tracked.prefixes.emplace(prefix);
  const Status begun = call.front().tracking().begin(call.connection(), std::move(tracked));
  begun.ok() ? reply.ok() : reply.error(begun);
}

void caching(ControlCall& call, Reply& reply) {
  TrackingState* const tracked = call.connection().client().tracked.get();
  if (tracked == nullptr) {
    return reply.error(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
        "OPTOUT mode enabled");
  }
  const bool yes = is_word(call.words[2], "YES");
  if (!yes && !is_word(call.words[2], "NO")) return reply.error(kSyntaxError);
  if (yes && !tracked->opts_in) {
    return reply.error(
        "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.");
  }
  if (!yes && !tracked->opts_out) {
    return reply.error(
        "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
  }
  tracked->caching = yes;
  reply.ok();
}

void getredir(ControlCall& call, Reply& reply) {
  const TrackingState* const tracked = call.connection().client().tracked.get();
  tracked == nullptr ? reply.integer(int64_t{-1}) : reply.integer(tracked->redirect);
}

void trackinginfo(ControlCall& call, Reply& reply) {
  const TrackingState* const tracked = call.connection().client().tracked.get();
  std::vector<std::string_view> flags;
  const auto add = [&flags](bool has, std::string_view flag) {
    if (has) flags.push_back(flag);
  };
  add(true, tracked == nullptr ? "off" : "on");
  if (tracked != nullptr) {
    add(tracked->broadcasts, "bcast");
    add(tracked->opts_in, "optin");
    add(tracked->caching == true, "caching-yes");
    add(tracked->opts_out, "optout");
    add(tracked->caching == false, "caching-no");
    add(tracked->no_loop, "noloop");
    add(tracked->is_broken, "broken_redirect");
  }
  reply.map(3);
  reply.bulk("flags");
  reply.set(flags.size());
  for (const std::string_view flag : flags) reply.bulk(flag);
  reply.bulk("redirect");
  getredir(call, reply);
  reply.bulk("prefixes");
  reply.array(tracked == nullptr ? 0 : tracked->prefixes.size());
  if (tracked == nullptr) return;
  for (const std::string& prefix : tracked->prefixes) reply.bulk(prefix);
}

constexpr uint32_t kAboutUs = kLoading | kStale | kKeepsCaching;

const Command kRows[] = {
    row("client|caching", "YES|NO", 3, kAboutUs, "O(1)",
        "Whether the keys that the next command or transaction reads are tracked. For CLIENT "
        "TRACKING with OPTIN or OPTOUT.",
        "OK", caching, "0.2.0"),
    row("client|getredir", "", 2, kAboutUs, "O(1)",
        "The connection that receives this client's invalidations.",
        "integer: its ID, 0 for this connection, or -1 if tracking is off", getredir, "0.2.0"),
    row("client|tracking",
        "ON|OFF [REDIRECT id] [PREFIX prefix [PREFIX prefix ...]] [BCAST] [OPTIN] [OPTOUT] "
        "[NOLOOP]",
        -3, kAboutUs, "O(1)",
        "Turns client-side caching on or off. The client gets one invalidation when a key that it "
        "has read changes, on any node. In RESP3 that is a push: `invalidate` and the keys, or "
        "null for all keys. In RESP2 it goes to another connection (REDIRECT) that subscribes to "
        "`__redis__:invalidate`. BCAST reports all keys, or those with the given prefixes. NOLOOP "
        "omits the client's own writes.",
        "OK", tracking, "0.2.0"),
    row("client|trackinginfo", "", 2, kAboutUs, "O(1)", "The tracking settings of this connection.",
        "map: `flags`, `redirect`, `prefixes`", trackinginfo, "0.2.0"),
};

}  // namespace tracking_family
}  // namespace

std::span<const Command> tracking_commands() {
  return tracking_family::kRows;
}

}  // namespace ram::resp

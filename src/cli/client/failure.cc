#include "cli/client/failure.h"

#include "base/ascii.h"
#include "resp/protocol/dump_part.h"
#include "resp/server.h"

namespace ram::cli {
namespace {

struct ReplyPattern {
  Reason reason;
  std::string_view prefix;
  std::string_view part = {};  // anywhere in the reply
};

// The first match counts.
constexpr ReplyPattern kReplyPatterns[] = {
    {Reason::kClientLimit, resp::kTooManyClients},
    {Reason::kTlsRequired, "ERR this port speaks TLS"},
    {Reason::kPasswordRequired, "NOAUTH"},
    {Reason::kWrongPassword, "WRONGPASS"},
    {Reason::kWatchDenied, "NOPERM", "'watch' command"},
    {Reason::kNoPermission, "NOPERM"},
    {Reason::kProtectedMode, "DENIED"},
    {Reason::kLoading, "LOADING"},
    {Reason::kBusy, "BUSY"},
    {Reason::kClusterDown, "CLUSTERDOWN"},
    {Reason::kClusterDown, "NOQUORUM"},
    {Reason::kTryAgain, "TRYAGAIN"},
    {Reason::kTryAgain, "MOVED"},
    {Reason::kTryAgain, "INDOUBT"},
    {Reason::kTryAgain, "MISCONF"},
    {Reason::kMemoryFull, "OOM"},
    {Reason::kCrossSlot, "CROSSSLOT"},
    {Reason::kWrongType, "WRONGTYPE"},
    {Reason::kExecAborted, "EXECABORT"},
    {Reason::kUnknownCommand, "ERR", "unknown command"},
    {Reason::kNoSuchLibrary, "ERR Library not found"},
    {Reason::kNoPasswordSet, "ERR", "called without any password"},
    {Reason::kNeedsUpgrade, "ERR", " on all nodes"},
    {Reason::kOnlyOneShard, "ERR", resp::kDumpNeedsShards},
    {Reason::kOtherPlainError, "ERR"},
};

}  // namespace

Reason classify_reply(std::string_view error) {
  for (const auto& [reason, prefix, part] : kReplyPatterns) {
    if (error.starts_with(prefix) && error.find(part) != std::string_view::npos) return reason;
  }
  return Reason::kOtherRefusal;
}

bool says_unsupported(std::string_view reply) {
  const std::string text = to_lower(reply);
  return text.find("unknown") != std::string::npos || text.find("support") != std::string::npos;
}

bool is_access_error(Reason reason) {
  return reason == Reason::kPasswordRequired || reason == Reason::kWrongPassword ||
         reason == Reason::kNoPermission || reason == Reason::kWatchDenied;
}

bool is_worth_retry(Reason reason, Task task) {
  if (is_access_error(reason)) return false;
  if (task == Task::kWaitForHealth) return true;
  switch (reason) {
    case Reason::kLoading:
      return true;
    case Reason::kBusy:
      return task != Task::kLoad;
    case Reason::kClusterDown:
    case Reason::kTryAgain:
      return task != Task::kFollowSource;
    case Reason::kProtectedMode:
    case Reason::kTlsRequired:
    case Reason::kTlsHandshake:
    case Reason::kTlsNotSpoken:
    case Reason::kCertificateRefused:
    case Reason::kCertificateCaUnknown:
    case Reason::kCertificateName:
      return false;
    default:
      return task == Task::kAskShard && !is_plain_error(reason);
  }
}

std::string without_advice(std::string_view message) {
  return std::string(message.substr(0, message.find("; ")));
}

}  // namespace ram::cli

#include "tls/validity.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <memory>

namespace ram::tls {
namespace {

using std::chrono::milliseconds;

WallMs wall_of(const ASN1_TIME* time) {
  const std::unique_ptr<ASN1_TIME, void (*)(ASN1_TIME*)> epoch(ASN1_TIME_set(nullptr, 0),
                                                               ASN1_TIME_free);
  int days = 0;
  int seconds = 0;
  if (ASN1_TIME_diff(&days, &seconds, epoch.get(), time) != 1) return WallMs{};
  return WallMs{(int64_t{days} * 86'400 + seconds) * 1000};
}

std::string date_of(WallMs time) {
  const auto day = std::chrono::floor<std::chrono::days>(
      std::chrono::sys_time<milliseconds>(milliseconds(static_cast<int64_t>(time))));
  const std::chrono::year_month_day date(day);
  char text[32];
  std::snprintf(text, sizeof text, "%04d-%02u-%02u", static_cast<int>(date.year()),
                static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()));
  return text;
}

std::string subject_of(const X509* certificate) {
  std::array<char, 256> text{};
  X509_NAME_oneline(X509_get_subject_name(certificate), text.data(), static_cast<int>(text.size()));
  return text.data();
}

bool is_root(X509* certificate) {
  return (X509_get_extension_flags(certificate) & EXFLAG_SS) != 0;
}

// Null if there is none. Only the signature tells apart two CAs of one name.
X509* latest_issuer(X509* certificate, std::span<const Certificate> candidates) {
  X509* latest = nullptr;
  for (const Certificate& each : candidates) {
    if (X509_check_issued(each.get(), certificate) != X509_V_OK ||
        X509_verify(certificate, X509_get0_pubkey(each.get())) != 1) {
      continue;
    }
    if (latest == nullptr || validity_of(each.get()).until > validity_of(latest).until) {
      latest = each.get();
    }
  }
  ERR_clear_error();
  return latest;
}

std::string ending_of(const Validity& validity, WallMs now) {
  const auto at = [](WallMs time) { return milliseconds(static_cast<int64_t>(time)); };
  const milliseconds left = at(validity.until) - at(now);
  const std::string date = date_of(validity.until);
  if (left <= milliseconds::zero()) return "expired on " + date;
  if (left > (at(validity.until) - at(validity.from)) / 10) return "";
  const auto days = std::chrono::ceil<std::chrono::days>(left).count();
  const auto hours = std::chrono::ceil<std::chrono::hours>(left).count();
  return "expires within " +
         (days > 1 ? std::to_string(days) + " days" : std::to_string(hours) + " h") + ", on " +
         date;
}

}  // namespace

Validity validity_of(const x509_st* certificate) {
  return {.from = wall_of(X509_get0_notBefore(certificate)),
          .until = wall_of(X509_get0_notAfter(certificate))};
}

std::vector<Validity> validity_of_chain(std::span<const Certificate> presented,
                                        std::span<const Certificate> trusted) {
  if (presented.empty()) return {};
  X509* last = presented.front().get();
  std::vector<Validity> chain = {validity_of(last)};
  const auto add = [&chain](const X509* authority, bool is_trusted) {
    Validity& added = chain.emplace_back(validity_of(authority));
    added.authority = subject_of(authority);
    added.is_trusted = is_trusted;
  };
  // Two CAs may have signed each other.
  for (size_t left = presented.size() + trusted.size(); left > 0 && !is_root(last); --left) {
    X509* const known = latest_issuer(last, trusted);
    X509* const sent = latest_issuer(last, presented);
    // A client that has only the root needs the intermediate CA that is sent. A root is its own.
    if (sent != nullptr && (known == nullptr || !is_root(sent))) add(sent, /*is_trusted=*/false);
    if (known != nullptr) add(known, /*is_trusted=*/true);
    last = known != nullptr ? known : sent;
    if (last == nullptr) break;
  }
  std::ranges::stable_sort(chain, {}, &Validity::until);
  return chain;
}

std::string ending(std::span<const Validity> chain, WallMs now) {
  for (const Validity& validity : chain) {
    std::string text = ending_of(validity, now);
    if (text.empty()) continue;
    if (!validity.authority.empty()) {
      text.insert(0, "depends on the CA " + validity.authority + ", which ");
    }
    return text + (validity.is_trusted
                       ? "; add the renewed CA to --tls-ca at all nodes and clients, and if it has "
                         "a new key, then replace the file of --tls-cert"
                       : "; replace the file of --tls-cert, which the node reloads");
  }
  return "";
}

}  // namespace ram::tls

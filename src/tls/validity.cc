#include "tls/validity.h"

#include <openssl/x509.h>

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

}  // namespace

Validity validity_of(const x509_st* certificate) {
  return {.from = wall_of(X509_get0_notBefore(certificate)),
          .until = wall_of(X509_get0_notAfter(certificate))};
}

std::string ending(const Validity& validity, WallMs now) {
  if (validity.until == WallMs{}) return "";
  const auto at = [](WallMs time) { return milliseconds(static_cast<int64_t>(time)); };
  const milliseconds left = at(validity.until) - at(now);
  const std::string date = date_of(validity.until);
  if (left <= milliseconds::zero()) return "expired on " + date + "; replace the file";
  if (left > (at(validity.until) - at(validity.from)) / 10) return "";
  const auto days = std::chrono::ceil<std::chrono::days>(left).count();
  const auto hours = std::chrono::ceil<std::chrono::hours>(left).count();
  return "expires within " +
         (days > 1 ? std::to_string(days) + " days" : std::to_string(hours) + " h") + ", on " +
         date;
}

}  // namespace ram::tls

// A TLS context that reloads its files when they change (base/followed_files.h).
//
// An unusable file is logged, and the context stays unchanged. A certificate that expires soon is
// logged each day. Not thread-safe.
#pragma once

#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/followed_files.h"
#include "base/log.h"
#include "ram/status.h"
#include "tls/context.h"
#include "tls/credentials.h"

namespace ram::tls {

// What to do about a file that could not be reloaded.
inline constexpr std::string_view kReloadAdvice =
    "its previous content stays in use; correct it, or the next start fails";

class LiveContext {
 public:
  using Make = Result<Context> (*)(const Credentials& credentials);

  // `log` outlives it. Errors: kInvalid, "OPTION: FILE ...".
  static Result<LiveContext> open(const Files& files, Make make, Log& log);

  const Context& now() const { return context_; }
  // Call it periodically.
  void look(WallMs now);
  // The last warning about the certificate; empty: none.
  const std::string& trouble() const { return trouble_; }
  // Why the files could not be loaded since they last changed; empty: they are in use.
  const std::string& reload_failure() const { return reload_failure_; }

 private:
  LiveContext(Files files, Make make, Log& log, FollowedFiles followed, Context context);
  void follow();
  void look_at_certificate(WallMs now);
  static Result<Context> read(const Files& files, Make make, Log& log);

  Files files_;
  Make make_;
  Log* log_;
  FollowedFiles followed_;
  Context context_;
  std::string trouble_;
  std::string reload_failure_;
};

}  // namespace ram::tls

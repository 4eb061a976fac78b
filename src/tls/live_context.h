// A context that follows its files (base/followed_files.h).
//
// What cannot be used is told, and changes nothing; and so is a certificate that ends soon, each
// day. Not thread-safe.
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
  // To be called now and then.
  void look(WallMs now);
  // What was told of the certificate; empty: nothing.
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

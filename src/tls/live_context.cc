#include "tls/live_context.h"

#include <string>
#include <utility>

namespace ram::tls {

Result<LiveContext> LiveContext::open(const Files& files, Make make, Log& log) {
  FollowedFiles followed(
      {files.certificate, files.key, files.authorities, files.secrets, files.key_password});
  Result<Context> context = read(files, make, log);
  if (!context.ok()) return context.status();
  return LiveContext(files, make, log, std::move(followed), std::move(*context));
}

LiveContext::LiveContext(Files files, Make make, Log& log, FollowedFiles followed, Context context)
    : files_(std::move(files)),
      make_(make),
      log_(&log),
      followed_(std::move(followed)),
      context_(std::move(context)) {}

Result<Context> LiveContext::read(const Files& files, Make make, Log& log) {
  const Result<Credentials> credentials = read_credentials(files, log);
  if (!credentials.ok()) return credentials.status();
  return make(*credentials);
}

void LiveContext::look(WallMs now) {
  follow();
  look_at_certificate(now);
}

void LiveContext::look_at_certificate(WallMs now) {
  std::string trouble = ending(context_.chain(), now);
  if (trouble == trouble_) return;
  trouble_ = std::move(trouble);
  if (trouble_.empty()) return;
  log_->warning("--" + file_trouble("tls-cert", files_.certificate, trouble_).message());
}

void LiveContext::follow() {
  if (!followed_.changed()) return;
  Result<Context> context = read(files_, make_, *log_);
  reload_failure_ = context.ok() ? "" : "--" + context.status().message();
  if (!context.ok()) {
    log_->warning(reload_failure_ + "; the previous files stay in use");
    return;
  }
  context_ = std::move(*context);
  std::string names;
  for (const std::string* path :
       {&files_.certificate, &files_.key, &files_.authorities, &files_.secrets}) {
    if (!path->empty()) names += " " + *path;
  }
  log_->info("reloaded:" + names);
}

}  // namespace ram::tls

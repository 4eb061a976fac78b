#include "server/password_file.h"

#include <utility>

#include "access/password.h"
#include "access/password_file.h"
#include "base/saved_text.h"

namespace ram::server {

Result<std::shared_ptr<PasswordFile>> PasswordFile::open(const std::string& path, const Log& log) {
  std::shared_ptr<PasswordFile> file(new PasswordFile(path, log));
  Result<std::vector<std::string>> hashes = file->hashes();
  if (!hashes.ok()) return hashes.status();
  file->first_ = std::move(*hashes);
  return file;
}

Result<std::vector<std::string>> PasswordFile::hashes() const {
  std::vector<std::string> hashes;
  if (path_.empty()) return hashes;
  std::string warning;
  const Result<std::vector<std::string>> passwords = access::read_passwords(path_, &warning);
  if (!passwords.ok()) {
    return Status::invalid("--password-file: " + passwords.status().message());
  }
  if (!warning.empty()) log_(Severity::kWarning, "--password-file: " + path_ + " " + warning);
  if (const std::string open = open_to_everyone(path_); !open.empty()) {
    log_(Severity::kWarning, "--password-file: " + path_ + " " + open);
  }
  for (const std::string& password : *passwords) hashes.push_back(access::hash_of(password));
  return hashes;
}

void PasswordFile::tell(std::shared_ptr<access::Users> users) {
  users_ = std::move(users);
  users_->set_passwords(std::exchange(first_, {}));
}

void PasswordFile::read() {
  Result<std::vector<std::string>> now = hashes();
  {
    const std::lock_guard lock(mutex_);
    reload_failure_ = now.ok() ? "" : now.status().message();
  }
  if (!now.ok()) {
    return log_(Severity::kError, now.status().message() + "; the previous passwords stay valid");
  }
  const size_t count = now->size();
  users_->set_passwords(std::move(*now));
  log_(Severity::kInfo, "reloaded --password-file passwords=" + std::to_string(count));
}

void PasswordFile::look() {
  if (followed_.changed()) read();
}

std::string PasswordFile::reload_failure() const {
  const std::lock_guard lock(mutex_);
  return reload_failure_;
}

}  // namespace ram::server

// A node's --password-file. It is read at start-up, and reloaded as base/followed_files.h
// describes.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "access/users.h"
#include "base/followed_files.h"
#include "ram/severity.h"
#include "ram/status.h"

namespace ram::server {

class PasswordFile {
 public:
  using Log = std::function<void(Severity, std::string_view)>;

  // An empty path means no file. Errors: kInvalid, "--password-file: ...".
  static Result<std::shared_ptr<PasswordFile>> open(const std::string& path, const Log& log);

  // Gives `users` the passwords, now and after each change. Call it once, before look().
  void tell(std::shared_ptr<access::Users> users);
  // Reloads the file if that is due. If it is unreadable, the passwords stay as they are. Call it
  // periodically, from one thread.
  void look();
  // Why the last reload failed; empty: it did not. Thread-safe.
  std::string reload_failure() const;

 private:
  PasswordFile(std::string path, Log log)
      : path_(std::move(path)), log_(std::move(log)), followed_({path_}) {}
  // The hash of each password in the file.
  Result<std::vector<std::string>> hashes() const;
  void read();

  const std::string path_;
  const Log log_;
  FollowedFiles followed_;
  std::vector<std::string> first_;  // the hashes at start-up
  std::shared_ptr<access::Users> users_;
  mutable std::mutex mutex_;
  std::string reload_failure_;  // under mutex_
};

}  // namespace ram::server

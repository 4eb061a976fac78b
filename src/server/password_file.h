// --password-file of a node: read when it starts, and again as base/followed_files.h says.
#pragma once

#include <functional>
#include <memory>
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

  // An empty path: there is none. kInvalid: "--password-file: ...".
  static Result<std::shared_ptr<PasswordFile>> open(const std::string& path, const Log& log);

  // Gives them the passwords, now and whenever there are others. Once, before all that follows.
  void tell(std::shared_ptr<access::Users> users);
  // Reads it again, if that is due. If it cannot be read all stays as it was. To be called now and
  // then, by one thread.
  void look();

 private:
  PasswordFile(std::string path, Log log)
      : path_(std::move(path)), log_(std::move(log)), followed_({path_}) {}
  // Of each password in it.
  Result<std::vector<std::string>> hashes() const;
  void read() const;

  const std::string path_;
  const Log log_;
  FollowedFiles followed_;
  std::vector<std::string> first_;  // as it was at the start
  std::shared_ptr<access::Users> users_;
};

}  // namespace ram::server

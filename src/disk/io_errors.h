// Keeps the first I/O error of a worker.
#pragma once

#include <string>
#include <system_error>

#include "disk/file_system.h"
#include "ram/status.h"

namespace ram::disk {

inline bool is_out_of_descriptors(std::error_code error) {
  return error == std::errc::too_many_files_open ||
         error == std::errc::too_many_files_open_in_system;
}

class IoErrors {
 public:
  explicit IoErrors(const FileSystem& files) : path_(files.path()) {}

  // Both return whether the call succeeded. For attempt(), a full disk is not a failure, and
  // neither is a limit on the number or size of files: each is a shortage().
  bool require(std::error_code error, const char* verb, const std::string& name) {
    if (error && failure_.ok()) {
      failure_ = Status::unavailable(std::string("cannot ") + verb + " " + path_ + "/" + name +
                                     ": " + error.message());
    }
    return !error;
  }
  bool attempt(std::error_code error, const char* verb, const std::string& name) {
    if (error != std::errc::no_space_on_device && error != std::errc::file_too_large &&
        !is_out_of_descriptors(error)) {
      return require(error, verb, name);
    }
    shortage_ = error;
    return false;
  }
  // Removes the file if it exists, unless there was a failure.
  bool remove(FileSystem& files, const std::string& name) {
    if (!failure_.ok()) return false;
    const std::error_code error = files.remove(name);
    return error == std::errc::no_such_file_or_directory || require(error, "remove", name);
  }

  const Status& failure() const { return failure_; }
  // The most recent shortage.
  std::error_code shortage() const { return shortage_; }

 private:
  std::string path_;
  Status failure_;
  std::error_code shortage_;
};

}  // namespace ram::disk

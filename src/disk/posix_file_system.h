// A real directory.
#pragma once

#include <memory>
#include <string>

#include "disk/file_system.h"
#include "ram/status.h"

namespace ram::disk {

// Creates the directory if it is missing, and locks it for the lifetime of the result.
// Errors: kInvalid, with the path and "is in use by another process", or the system's error.
Result<std::unique_ptr<FileSystem>> open_file_system(const std::string& path);
// The same checks, but it creates and locks nothing. Null: the directory does not exist yet.
Result<std::unique_ptr<FileSystem>> inspect_file_system(const std::string& path);

}  // namespace ram::disk

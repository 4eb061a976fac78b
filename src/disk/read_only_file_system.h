// A real directory that is only read. It may be on a read-only or full volume.
#pragma once

#include <memory>
#include <string>

#include "disk/file_system.h"
#include "ram/status.h"

namespace ram::disk {

// No node can start on the directory while the result lives. With `shows_damaged`, it has only the
// files *.damaged, under their former names. Every call that would write fails.
// Errors: kInvalid with a whole message, if the directory is in use or cannot be read.
Result<std::unique_ptr<FileSystem>> open_read_only(const std::string& path, bool shows_damaged);

}  // namespace ram::disk

// Files that are not the node's own, and whose file system may hang: every operation is a call of outside_calls.h.
#pragma once

#include <memory>
#include <string>

#include "base/file_system.h"
#include "base/real/outside_calls.h"

namespace tholos::base {

struct OutsideFilesOptions {
  std::string resource;  // as in OutsideCalls::To
  OutsidePatience patience = {};
  // If it is set, paths at or below `own_directory` go straight to it. It outlives the result.
  FileSystem* own_files = nullptr;
  std::string own_directory = {};
};

// Beside the errors of a file system, an operation has kUnavailable. It may then still take effect.
std::unique_ptr<FileSystem> MakeOutsideFiles(OutsideFilesOptions options);

}  // namespace tholos::base

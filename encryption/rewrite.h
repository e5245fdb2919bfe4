// Finds the files that are plain or under an earlier key, and replaces them with copies under the present one.
//
// The work knows nothing of what a file is for, and its owner goes on meanwhile (path_uses.h). Hard links of one SSTable stay links of one
// file, so the disk needs room only for the largest file.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "encryption/encrypted_files.h"

namespace tholos::encryption {

// A file or a directory. Its copies are made at `work_file`, which is on the same file system.
struct Tree {
  std::string path;
  std::string work_file;
  bool is_file = false;
};

// Each hard link counts.
struct Survey {
  struct Share {
    uint64_t files = 0;
    uint64_t bytes = 0;
    std::string example;  // the path of one file
  };
  std::map<std::optional<KeyId>, Share> by_key;  // Nothing: plain.
  absl::Status unreadable;                       // the first file that could not be inspected
};
// `stop` is asked before each file, and gives kCancelled.
Task<absl::StatusOr<Survey>> SurveyFiles(EncryptedFiles& files, std::vector<Tree> trees,
                                         std::function<bool()> stop);

struct RewriteDeps {
  EncryptedFiles& files;
  base::FileSystem& writes;  // It leads to `files`, and may keep to a disk budget.
  // It is awaited before each step with the bytes that the step copies. An error ends the work.
  std::function<Task<absl::Status>(uint64_t bytes)> pace;
};
// A file that fails does not keep the others from being rewritten, and the first error is returned. It is kAborted only if all that is
// left are files that are being written.
Task<absl::Status> RewriteFiles(RewriteDeps deps, std::vector<Tree> trees);

}  // namespace tholos::encryption

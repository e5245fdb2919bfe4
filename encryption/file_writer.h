// A file that is open for writing, and is encrypted if it is empty when it is first changed.
//
// Its first change decides the mode. After Allocate it takes whole sectors anywhere. After a write it can only grow, because two texts under
// one key stream would reveal both. Three things therefore fail: a write before its end, a write to a file that an earlier process
// created, whose end a crash or a rollback may have moved, and another text where a write has failed. Truncate(0) begins a new file.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "encryption/file_contents.h"

namespace tholos::encryption {

struct WriterKeys {
  const Keyring& keyring;
  uint64_t process = 0;
  // Returns a header with a new salt, or nothing while new files stay plain.
  std::function<std::optional<FileHeader>(FileHeader::Mode)> new_header;
};

// Allocate returns kAborted for a file that is not under the present key. The caller then makes a new one, rather than reuse it.
// `hold` is released when the file is closed.
Task<absl::StatusOr<std::unique_ptr<base::File>>> OpenWriter(std::unique_ptr<base::File> file,
                                                             bool is_new, WriterKeys keys,
                                                             std::shared_ptr<void> hold);

}  // namespace tholos::encryption

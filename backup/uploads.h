// Uploads: the files that a tool sends for an import. Confined to shard 0.
//
// They are kept in the work directory, which a start empties. Each part names the number of bytes before it, so an upload
// that has lost some is refused.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "backup/context.h"

namespace tholos::backup {

class Uploads {
 public:
  explicit Uploads(Context& context) : context_(context) {}

  // The caller keeps `data`. An error ends the upload.
  Task<absl::Status> Append(base::Uuid id, std::string file, uint64_t bytes_before,
                            std::string_view data);
  // Returns the upload's directory, which the caller must Remove.
  absl::StatusOr<std::string> Take(const base::Uuid& id);
  Task<void> Remove(base::Uuid id);
  Task<void> RemoveAbandoned();
  bool empty() const { return uploads_.empty(); }

 private:
  struct Upload {
    uint64_t bytes = 0;
    base::MonotonicTime used;
  };

  std::string DirectoryOf(const base::Uuid& id) const {
    return context_.WorkDirectory() + "/upload-" + id.ToString();
  }
  Task<absl::Status> Write(std::string directory, std::string name, std::string_view data);

  Context& context_;
  std::map<base::Uuid, Upload> uploads_;  // those that wait for their next part or their job
};

}  // namespace tholos::backup

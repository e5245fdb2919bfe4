// The reports of finished purges, which every node keeps in a file each (docs/internals/format-node-files.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/file_system.h"

namespace tholos::node {

struct PurgeReport {
  static constexpr std::string_view kMagic = "THOLPURG";
  // What can still hold older data.
  struct Remains {
    std::string sentence;
    std::vector<std::string> nodes;  // that say it
    static auto Fields(auto& m) { return std::tie(m.sentence, m.nodes); }
  };

  int64_t id = 0;
  std::vector<std::string> names;
  uint64_t nodes = 0;
  std::vector<Remains> remains;
  static auto Fields(auto& m) { return std::tie(m.id, m.names, m.nodes, m.remains); }

  // One line, for the node's log and the audit log.
  std::string ToString() const;
};

// It replaces an earlier report of the same purge, and removes the oldest beyond 10,000. One call at a time.
base::Task<absl::Status> StorePurgeReport(base::FileSystem& fs, std::string data_directory,
                                          PurgeReport report);
// The newest `count`, oldest first. With names, only those that cover one of them, or a part of one.
base::Task<absl::StatusOr<std::vector<PurgeReport>>> ReadPurgeReports(
    base::FileSystem& fs, std::string data_directory, std::vector<std::string> names, size_t count);

}  // namespace tholos::node

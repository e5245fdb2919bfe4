// A census reads a copy of a data directory with a storage engine of its own. It shows what a disk holds at
// one instant, whether its node runs or not, and whatever that node does about it afterwards.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/sim/sim_node.h"
#include "data/partition.h"
#include "encryption/keyring.h"
#include "storage/engine.h"
#include "tests/sim/year/disks.h"

namespace tholos::sim::year {

// Returns everything that the engine has of the table, with tombstones.
base::Task<absl::StatusOr<std::vector<data::Partition>>> ReadWholeTable(storage::Engine& engine,
                                                                        data::TableId table);

struct Census {
  DirectoryCopy files;
  std::string directory;
  data::Schema::Ptr schema;
  data::TableId table;
  bool intact_files_only = false;  // Otherwise the readable parts of damaged files count too.
  std::shared_ptr<encryption::Keyring> keyring = nullptr;
};
// Runs on `machine`, one call at a time. An error means that no node could start with these files.
base::Task<absl::StatusOr<std::vector<data::Partition>>> TakeCensus(base::sim::SimNode& machine,
                                                                    Census census);

}  // namespace tholos::sim::year

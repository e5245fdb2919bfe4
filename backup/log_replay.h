// Turns shipped commit logs into SSTables, which a restore then loads together with its backup.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "backup/context.h"
#include "backup/log_index.h"

namespace tholos::backup {

struct LogReplay {
  std::vector<LogIndex::Round> rounds;
  // The writes that were accepted between these times are taken, whatever their timestamps are.
  int64_t from_micros = 0;
  int64_t until_micros = 0;
  std::set<data::TableId> tables;
};

using FilesByTable = std::map<data::TableId, std::vector<SourceFile>>;

// Writes into `directory` below the node's work directory, which the caller removes. kNotFound and
// kDataLoss name an object.
Task<absl::StatusOr<FilesByTable>> ReplayLogs(Context& context, Store& store,
                                              const LogReplay& replay, std::string directory);

}  // namespace tholos::backup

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
  // The writes that were accepted between these times are taken, whatever their timestamps are.
  int64_t from_micros = 0;
  int64_t until_micros = 0;
  std::set<data::TableId> tables;
};

using FilesByTable = std::map<data::TableId, std::vector<SourceFile>>;

// Writes into `directory` below the node's work directory, which the caller removes. The index loses
// the rounds that are damaged, so the caller checks its reach again.
Task<absl::StatusOr<FilesByTable>> ReplayLogs(Context& context, Store& store, LogIndex& index,
                                              const LogReplay& replay, std::string directory);

}  // namespace tholos::backup

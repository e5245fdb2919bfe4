// The change logs of an engine: one for each table with the option `cdc`.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "storage/changes/change_log.h"

namespace tholos::storage {

// Confined to shard 0.
class ChangeLogs {
 public:
  using ByTable = std::map<data::TableId, std::shared_ptr<ChangeLog>>;
  ChangeLogs(const EngineOptions& options, EngineDeps deps) : options_(options), deps_(deps) {}

  // Opens the logs that `schema` asks for, and removes the others. It runs before the shards get the schema.
  base::Task<absl::Status> Follow(const data::Schema& schema, Layout layout);
  const ByTable& opened() const { return opened_; }
  // All shards now append to the opened logs.
  void Publish();
  base::Task<void> Stop();

  // The logs that get every write. Find returns null for other tables.
  const ByTable& complete() const { return complete_; }
  std::shared_ptr<ChangeLog> Find(const data::TableId& table) const;

  // The next two also work for tables without a log. The marker is durable after OK.
  base::Task<absl::Status> Mark(data::TableId table, ChangeMarker marker);
  // Runs `load`, which adds restored or imported files, and then marks the tokens as reloaded.
  base::Task<absl::Status> Load(data::TableId table, sstable::TokenIntervals tokens,
                                base::Task<absl::Status> load);

 private:
  const EngineOptions& options_;
  const EngineDeps deps_;
  ByTable opened_;
  ByTable complete_;
};

// The log must not be in use. A crash leaves it whole or invalid.
base::Task<absl::Status> RemoveChangeLog(base::FileSystem& fs, std::string directory);

}  // namespace tholos::storage

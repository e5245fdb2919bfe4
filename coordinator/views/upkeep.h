// ViewUpkeep: a node's background work for materialized views. Each node takes an equal part of the tokens.
//
//   build   scans the table of an incomplete view and writes its entries. The progress is in the schema, so any node can go on.
//   sweep   scans the entries and cleans them, and then scans the table for rows whose entries were lost.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "base/random.h"
#include "coordinator/views/cleaner.h"
#include "replica/token_set.h"

namespace tholos::coordinator {

// From 0 to 1.
double BuiltShareOf(const data::View& view);

// cluster::SchemaService::Apply.
using ChangeSchemaFunction = std::function<base::Task<absl::StatusOr<std::vector<std::string>>>(
    std::function<absl::StatusOr<data::Schema>(const data::Schema&, int64_t now_micros)>,
    base::Deadline)>;

// Confined to shard 0.
class ViewUpkeep {
 public:
  struct Deps {
    ShardContext& shard;
    Coordinator& coordinator;
    Writer& writer;
    EntryCleaner& cleaner;
    base::RandomStream random;
  };
  explicit ViewUpkeep(Deps deps) : deps_(deps) {}

  void Start(ChangeSchemaFunction change_schema);
  void NoteSchemaChange() { changed_.Pulse(); }
  base::Task<void> Stop();

  // Writes the entries of these rows to all replicas, for each view of their table.
  base::Task<absl::Status> EnterRows(data::TableId table, std::vector<data::Partition> rows);
  // Replaces this table of entries with an empty one, whose view is incomplete. It does nothing if the table is gone.
  base::Task<absl::Status> Rebuild(data::TableId entries);

 private:
  using TakePage = std::function<base::Task<absl::Status>(std::vector<data::Partition>)>;
  // Reads the next page at ALL, and moves the command behind it. False: it was the last.
  base::Task<absl::StatusOr<bool>> Step(data::ReadCommand* command, const TakePage& take);
  RequestOptions AtAll() const;
  absl::Status AddFoundEntries(const data::View& view, const std::vector<data::Partition>& rows,
                               std::vector<data::Mutation>* out) const;
  // This node's number among the live ones, and their count. The number is the count if it takes no part.
  std::pair<uint32_t, uint32_t> Rank() const;
  std::vector<data::ViewPtr> Views(bool complete) const;
  // Waits until there is such a view, and then for `pause`. False: the node is stopping.
  base::Task<bool> AwaitViews(bool complete, absl::Duration pause);
  base::Task<bool> Sleep(absl::Duration time);
  void Report(const data::View& view, std::string_view work, const absl::Status& status);

  // build.cc
  base::Task<void> RunBuilds();
  base::Task<absl::Status> Build(data::ViewPtr view);
  base::Task<absl::Status> BuildInterval(data::ViewPtr view, sstable::TokenInterval tokens,
                                         base::Deadline pause_at, replica::TokenSet* done);
  base::Task<absl::Status> Enter(data::ViewPtr view, std::vector<data::Partition> rows);
  base::Task<absl::Status> ChangeBuild(data::ViewPtr view,
                                       std::function<void(data::ViewBuild&)> change);

  // sweep.cc
  base::Task<void> RunSweeps();
  base::Task<absl::Status> ScanGently(data::TableId table, TakePage take);
  base::Task<absl::Status> CleanPage(data::ViewPtr view, std::vector<data::Partition> entries);
  base::Task<absl::Status> CleanOrphans(data::ViewPtr view);
  base::Task<absl::Status> RestoreMissing(data::ViewPtr view, std::vector<data::Partition> rows);

  Deps deps_;
  ChangeSchemaFunction change_schema_;
  std::map<data::TableId, bool> failing_;
  std::vector<ViewPointer> orphans_;
  size_t orphan_bytes_ = 0;
  base::Event changed_;
  base::Event stopping_;
  base::Scope scope_;
};

}  // namespace tholos::coordinator

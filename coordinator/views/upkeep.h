// ViewUpkeep: a node's background work for materialized views. Each node of a site takes an equal part of the tokens.
//
//   build   scans the table of an incomplete view and writes its entries. The progress is in the schema, so any node can go on.
//   sweep   scans the entries and cleans them, and then scans the table for rows whose entries were lost.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "base/job_runner.h"
#include "base/random.h"
#include "coordinator/views/build_progress.h"
#include "coordinator/views/cleaner.h"
#include "replica/token_set.h"

namespace tholos::coordinator {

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
    base::Metrics& metrics;
    uint64_t shards;
  };
  explicit ViewUpkeep(Deps deps) : deps_(deps) {}

  void Start(ChangeSchemaFunction change_schema);
  void NoteSchemaChange() { changed_.Set(); }
  base::Task<void> Stop() { return jobs_.Stop(); }

  // Writes the entries of these rows to all replicas, for each view of their table.
  base::Task<absl::Status> EnterRows(data::TableId table, std::vector<data::Partition> rows);
  // Replaces this table of entries with an empty one, whose view is incomplete. It does nothing if the table is gone.
  base::Task<absl::Status> Rebuild(data::TableId entries);
  // Deletes this node's part of the entries whose rows do not have their key. Returns how many from `before` that must stay for now.
  // `pause` sleeps, and returns false if the work is to end.
  using Pause = std::function<base::Task<bool>(absl::Duration)>;
  base::Task<absl::StatusOr<uint64_t>> RemoveStaleEntries(data::ViewPtr view,
                                                          data::Timestamp before, Pause pause);

 private:
  using TakePage = std::function<base::Task<absl::Status>(std::vector<data::Partition>)>;
  // The live nodes of this node's site.
  struct Crew {
    bool has_self() const { return rank < size; }
    ConsistencyLevel all() const {
      return site.empty() ? ConsistencyLevel::kAllInRing : ConsistencyLevel::kAllInDatacenter;
    }
    ConsistencyLevel quorum() const {
      return site.empty() ? ConsistencyLevel::kQuorum : ConsistencyLevel::kLocalQuorum;
    }

    std::vector<std::string> sites;
    std::string site;
    uint32_t rank = 0;
    uint32_t size = 0;
    bool is_whole = true;  // No node of the site is down.
  };
  using ViewFilter = bool (*)(const data::View&);

  static constexpr uint32_t kPageRowsMax = 1024;

  // Reads the next page, and moves the command behind it. False: it was the last.
  base::Task<absl::StatusOr<bool>> Step(data::ReadCommand* command, ConsistencyLevel level,
                                        const TakePage& take);
  RequestOptions At(ConsistencyLevel level) const;
  absl::Status AddFoundEntries(const data::View& view, const std::vector<data::Partition>& rows,
                               EntryTime::Source source, std::vector<data::Mutation>* out) const;
  Crew CrewOf(const data::View& view) const;
  std::vector<data::ViewPtr> Views(ViewFilter filter) const;
  // Names the view in an error. The error of a view that was dropped does not count.
  absl::Status About(const data::View& view, const absl::Status& status) const;

  // build.cc
  base::Task<absl::Status> RunBuilds(base::Job& job);
  base::Task<absl::Status> Build(data::ViewPtr view);
  base::Task<absl::Status> BuildPart(data::ViewPtr view, Crew crew, replica::TokenSet tokens,
                                     base::Deadline pause_at);
  base::Task<absl::Status> BuildTokens(data::ViewPtr view, replica::TokenSet tokens,
                                       ConsistencyLevel level, base::Deadline pause_at,
                                       replica::TokenSet* done);
  base::Task<absl::Status> BuildPage(data::ViewPtr view, data::ReadCommand* command,
                                     ConsistencyLevel level);
  base::Task<absl::Status> EnterEvenly(data::ViewPtr view, ConsistencyLevel level, uint64_t rate,
                                       std::vector<data::Partition> rows);
  base::Task<absl::Status> WriteEntryAt(base::MonotonicTime time, data::Mutation entry,
                                        ConsistencyLevel level);
  base::Task<absl::Status> Enter(data::ViewPtr view, EntryTime::Source source,
                                 ConsistencyLevel level, std::vector<data::Partition> rows);
  base::Task<absl::Status> ChangeBuild(data::ViewPtr view,
                                       std::function<void(data::ViewBuild&)> change);

  // purge.cc
  base::Task<absl::Status> SelectStale(data::ViewPtr view, PointerBatch* stale,
                                       std::vector<data::Partition> entries);
  // Reads one row for each pointer from all replicas. `take` gets null if there is none.
  base::Task<absl::Status> ReadForEach(
      std::span<const ViewPointer> pointers,
      std::function<data::ReadCommand(const ViewPointer&)> read,
      std::function<void(const ViewPointer&, const data::Row*)> take);

  // sweep.cc
  base::Task<absl::Status> RunSweeps();
  ConsistencyLevel SweepLevel(const data::View& view) const;
  base::Task<absl::Status> ScanGently(data::ViewPtr view, data::TableId table, TakePage take);
  base::Task<absl::Status> SelectCandidates(data::ViewPtr view,
                                            std::vector<data::Partition> entries);
  // Cleans each of the two batches if it has at least `bytes_min`.
  base::Task<absl::Status> CleanBatches(data::ViewPtr view, size_t bytes_min);
  base::Task<absl::Status> RestoreMissing(data::ViewPtr view, std::vector<data::Partition> rows);

  Deps deps_;
  ChangeSchemaFunction change_schema_;
  PointerBatch candidates_;
  PointerBatch orphans_;
  base::Event changed_;
  base::JobRunner jobs_{deps_.metrics, deps_.shard.slow.log};
};

}  // namespace tholos::coordinator

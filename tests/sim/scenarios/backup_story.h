// A cluster with a backup store, for tests that tell a fixed course of events.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "backup/service.h"
#include "backup/testing/memory_stores.h"
#include "cluster/metadata_log.h"
#include "cql/rows.h"
#include "gtest/gtest.h"
#include "node/node_options.h"
#include "tests/sim/world/sim_cluster.h"

namespace tholos::sim {

class BackupStory {
 public:
  using Level = coordinator::ConsistencyLevel;
  using JobPtr = backup::Service::JobPtr;
  using Restore = backup::RestoreRequest;

  struct Outcome {
    absl::Status status;
    std::string lines;
    std::string backup_id;
  };

  // The first `nodes` machines are the cluster; two more are spare.
  BackupStory(backup::MemoryStores& stores, int nodes, uint64_t seed = 3,
              const std::string& datacenter = "datacenter1",
              uint64_t disk_bytes = ClusterOptions().disk_bytes,
              std::shared_ptr<encryption::Keyring> first_keyring = nullptr,
              const base::SeededBugs& faults = {})
      : keyring(std::move(first_keyring)),
        options_{.stores = &stores,
                 .free_bytes_min = 1 << 20,
                 .patience = absl::Minutes(2),
                 .piece_bytes = 16 << 10,
                 .part_bytes = 4 << 10},
        ids_(seed),
        cluster_({.seed = seed,
                  .places = std::vector<Place>(nodes + 2, {.datacenter = datacenter}),
                  .first = nodes,
                  .faults = faults,
                  .configure =
                      [this](int n, node::NodeOptions& options) {
                        options.backup = options_;
                        options.keyring = keyring;
                        options.balance_after = absl::InfiniteDuration();
                        if (configure != nullptr) configure(n, options);
                      },
                  .disk_bytes = disk_bytes}) {
    for (const int n : cluster_.InUse()) cluster_.Boot(n);
    AwaitRest();
  }

  // These three are for the boots from now on.
  std::function<void(int n, node::NodeOptions&)> configure;
  std::shared_ptr<encryption::Keyring> keyring;
  // Restores from a backup have --replace, unless they have --merge or --as.
  bool replaces = true;

  SimCluster& cluster() { return cluster_; }
  void Pass(absl::Duration time) { cluster_.simulation().RunFor(time); }
  void Await(const std::function<bool()>& condition) {
    cluster_.simulation().RunUntil(condition, absl::Minutes(10));
    EXPECT_TRUE(condition());
  }
  void AwaitRest() {
    Await([this] {
      return cluster_.AllUp() && std::ranges::none_of(cluster_.InUse(), [this](int n) {
               return cluster_.node(n)->metadata().metadata()->ring_change.has_value();
             });
    });
    Pass(absl::Seconds(1));
  }
  // Returns when the failure detectors have noticed.
  void Kill(int n) {
    cluster_.Kill(n);
    Pass(absl::Seconds(30));
  }
  void Boot(int n) {
    cluster_.Boot(n);
    AwaitRest();
  }
  void Join(int n) {
    cluster_.Join(n);
    AwaitRest();
  }
  int64_t Now() { return cluster_.machine(0).clock().WallMicros(); }

  absl::StatusOr<cql::QueryResult> Query(const std::string& statement, Level level = Level::kQuorum,
                                         int n = 0) {
    cql::QueryOptions options;
    options.consistency = level;
    return cluster_.QueryAndWait(n, statement, options);
  }
  void Run(const std::string& statement, Level level = Level::kQuorum) {
    const absl::Status status = Query(statement, level).status();
    EXPECT_TRUE(status.ok()) << statement << ": " << status;
  }
  // Creates t.rows, with an int `k` and an int `v`.
  void CreateRows(int factor) {
    Run(
        base::StrCat("CREATE KEYSPACE t WITH replication = {'class': 'NetworkTopologyStrategy', "
                     "'replication_factor': ",
                     factor, "}"));
    Run("CREATE TABLE t.rows (k int PRIMARY KEY, v int)");
  }
  void Insert(int first, int count, int value = 1) {
    for (int k = first; k < first + count; ++k)
      Run(base::StrCat("INSERT INTO t.rows (k, v) VALUES (", k, ", ", value, ")"));
  }
  // The rows as text, sorted: "1,a 2,b". An error gives its message.
  std::string Rows(const std::string& select, Level level = Level::kQuorum, int n = 0) {
    const auto result = Query(select, level, n);
    if (!result.ok()) return std::string(result.status().message());
    const auto& rows = std::get<cql::RowsResult>(result->result);
    EXPECT_EQ(rows.paging_state, "") << "more than a page: " << select;
    std::vector<std::string> lines;
    for (const auto& row : cql::DecodeRows(rows)) {
      std::string& line = lines.emplace_back();
      for (size_t i = 0; i < row.size(); ++i)
        base::StrAppend(&line, i == 0 ? "" : ",",
                        row[i].has_value() ? (*rows.columns)[i].type.ToDisplay(*row[i]) : "null");
    }
    std::ranges::sort(lines);
    return absl::StrJoin(lines, " ");
  }
  // "count,sum" of t.rows, which must be the same at ONE through every node.
  std::string Totals(const std::string& table = "t.rows") {
    const std::string select = "SELECT count(*), sum(v) FROM " + table;
    std::string totals = Rows(select, Level::kOne);
    for (const int n : cluster_.InUse())
      EXPECT_EQ(Rows(select, Level::kOne, n), totals) << "through n" << n;
    return totals;
  }

  // Runs a task on shard 0 of node n.
  template <typename Make>
  auto On(int n, Make make) {
    using Result = decltype(*make(*cluster_.node(n)).TakeReady());
    std::optional<std::remove_cvref_t<Result>> result;
    const auto run = [&]() -> base::Task<void> { result = co_await make(*cluster_.node(n)); };
    cluster_.machine(n).Spawn(run());
    Await([&result] { return result.has_value(); });
    return *std::move(result);
  }

  base::Uuid NewId() { return base::Uuid::Random(ids_); }
  template <typename Start>
  absl::StatusOr<JobPtr> Begin(int n, Start start) {
    return On(n, [&](node::Node& node) -> base::Task<absl::StatusOr<JobPtr>> {
      co_return start(node.backup());
    });
  }
  Outcome Finish(const absl::StatusOr<JobPtr>& job) {
    if (!job.ok()) return {job.status(), "", ""};
    Await([&job] { return (*job)->done.is_set(); });
    return {(*job)->status, absl::StrJoin((*job)->lines, "\n"), (*job)->result};
  }
  absl::StatusOr<JobPtr> BeginBackup(base::Uuid id, backup::BackupRequest request = {}, int n = 0) {
    request.location = "/backups";
    return Begin(n, [&](backup::Service& service) { return service.StartBackup(id, request); });
  }
  absl::StatusOr<JobPtr> BeginRestore(base::Uuid id, Restore request, int n = 0) {
    if (request.location.empty()) request.location = "/backups";
    if (replaces && request.from == Restore::From::kBackup && request.as.empty() &&
        request.mode == Restore::Mode::kDefault)
      request.mode = Restore::Mode::kReplace;
    return Begin(n, [&](backup::Service& service) { return service.StartRestore(id, request); });
  }
  Outcome BackUp(backup::BackupRequest request = {}) {
    return Finish(BeginBackup(NewId(), std::move(request)));
  }
  Outcome RestoreTables(Restore request) {
    return Finish(BeginRestore(NewId(), std::move(request)));
  }
  absl::Status SetSchedule(absl::Duration every, absl::Duration keep, absl::Duration log_every) {
    return On(0, [&](node::Node& node) {
      return node.backup().SetSchedule({"/backups", every, keep, log_every});
    });
  }

 private:
  const backup::Options options_;
  base::RandomStream ids_;
  SimCluster cluster_;
};

// Expects a job or a call to have succeeded.
inline void ExpectOk(const absl::Status& status) { EXPECT_TRUE(status.ok()) << status; }
inline void ExpectOk(const BackupStory::Outcome& outcome) {
  EXPECT_TRUE(outcome.status.ok()) << outcome.status << "\n" << outcome.lines;
}

}  // namespace tholos::sim

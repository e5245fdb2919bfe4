// A recovery drill: the operator restores in place, merges, undrops and prunes, while logs get gaps, objects go missing
// or bad, all disks are rolled back and clocks jump.
//
// One client makes one change at a time, so the model knows each table at each time. Any command may refuse. One that
// succeeds must have restored exactly the model's table at the time that it has printed.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "proto/tholos/v1/admin.pb.h"
#include "tests/sim/year/world.h"

namespace tholos::sim::year {

class Drill {
 public:
  Drill(World& world, std::function<Task<void>()> await_rest)
      : world_(world), await_rest_(std::move(await_rest)) {}

  // The clients are paused, the cluster is at rest, and it ships its logs.
  Task<void> Run();

 private:
  // A value is the timestamp of its write. That of a tombstone is negated.
  using Rows = std::map<int64_t, int64_t>;
  struct Version {
    Rows rows;
    Span span;  // when the table may have had them, by the cluster's clocks
  };
  using Restore = v1::RestoreTablesRequest;

  // drill.cc: the model, and the commands that it judges.
  Micros Clock() { return world_.now() + step_; }
  std::string AnyTable() { return world_.Chance(0.6) ? "d.a" : "d.b"; }
  Rows Present(const std::string& table) { return history_[table].back().rows; }
  void Record(const std::string& table, Rows rows, Micros began);
  Task<void> Write(int count);
  Task<void> Truncate(std::string table);
  Task<Rows> Read(std::string table);
  Task<v1::BackupJob> RunJob(std::function<Task<absl::Status>(node::Node&, v1::BackupJob&)> start);
  Task<v1::BackupJob> Send(Restore request);
  Task<void> BackUp(bool full);
  Micros AnyTime(const std::string& table);
  std::vector<Rows> Promised(const Restore& request, const v1::BackupJob& job);
  Task<absl::Status> RestoreAndCheck(Restore request);
  Task<void> RestoreAnyhow();
  Task<void> RestoreThePresent();
  Task<void> Undrop();
  Task<void> Prune();

  // drill_faults.cc
  Task<void> AnyFault();
  Task<void> Restart(std::vector<int> nodes, std::function<void(int)> meanwhile);
  Task<void> LeaveGap();
  Task<void> LoseObjects();
  Task<void> RollBackAll();
  Task<void> JumpClocks();
  void StepAllClocks(absl::Duration step);

  World& world_;
  const std::function<Task<void>()> await_rest_;
  std::map<std::string, std::vector<Version>> history_;
  std::vector<Span>
      merges_;       // A merge is not atomic, so the model does not know the tables meanwhile.
  Micros step_ = 0;  // of all clocks
};

}  // namespace tholos::sim::year

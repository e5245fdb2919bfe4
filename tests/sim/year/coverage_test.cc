// A statement or an admin command that the year workload never sends fails here. Add it to the
// workload, or list it below with the reason.
#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <typeinfo>
#include <utility>
#include <variant>

#include "cql/ast.h"
#include "cql/parser.h"
#include "gmock/gmock.h"
#include "google/protobuf/descriptor.h"
#include "gtest/gtest.h"
#include "proto/tholos/v1/admin.pb.h"
#include "tests/sim/year/year.h"

namespace tholos::sim::year {
namespace {

using ::testing::IsEmpty;

// These commands change nothing.
const std::set<std::string>& ReadOnlyCommands() {
  static const std::set<std::string> kCommands = {
      "GetStatus", "GetRing", "GetSchema", "ListSnapshots", "ListRepairNeeds", "GetMetadataLog",
      "GetRingChange", "GetMetrics", "GetNode", "GetGossip", "GetReplicas", "GetTableStats",
      "GetActivity", "GetRepairStatus", "GetBackupJob", "GetBackupStatus", "GetSettings",
      "GetStopCheck", "GetUpgrade", "GetEncryption", "GetLogins", "ListPurges", "ExportKeys",
      // The service takes these actions only as plans.
      "ChangeRing/NONE", "ChangeRing/JOIN", "ChangeRing/REPLACE", "ChangeRing/REPLICATE"};
  return kCommands;
}

// These change the process around the node, which the simulator does not have: its listener and its log.
// tests/cluster/nodetool_test.cc and tests/doctor run them on real processes.
// Upload only fills a work directory; undrop_test.cc simulates it. OpenLogins and AllowPlainNodes only change with which settings a node starts.
const std::set<std::string>& ProcessCommands() {
  static const std::set<std::string> kCommands = {"SetNativeServer", "SetLogLevel", "Upload",
                                                  "OpenLogins", "AllowPlainNodes"};
  return kCommands;
}

template <size_t... kIndex>
std::map<size_t, std::string> StatementTypes(std::index_sequence<kIndex...>) {
  return {{kIndex, typeid(std::variant_alternative_t<kIndex, cql::Statement>).name()}...};
}

std::set<std::string> CommandsThatChangeANode() {
  std::set<std::string> commands;
  const auto* service = v1::ChangeRingRequest::descriptor()->file()->FindServiceByName("Admin");
  for (int i = 0; i < service->method_count(); ++i) commands.emplace(service->method(i)->name());
  const auto* actions = v1::ChangeRingRequest::Action_descriptor();
  for (int i = 0; i < actions->value_count(); ++i)
    commands.insert("ChangeRing/" + std::string(actions->value(i)->name()));
  for (const auto* listed : {&ReadOnlyCommands(), &ProcessCommands()}) {
    for (const std::string& name : *listed)
      EXPECT_EQ(commands.erase(name), 1) << name << " is gone";
  }
  return commands;
}

// A run has these features and no others, so that it soon comes to its commands.
struct FeatureSet {
  std::vector<std::string> features;
  std::vector<std::string> commands;  // it is run with further seeds while one of these is missing
  uint64_t first_seed = 1;
};

TEST(YearCoverageTest, EveryStatementAndEveryCommandThatChangesANodeIsSent) {
  const std::vector<FeatureSet> sets = {
      {{"deletes", "batches", "indexes", "views", "truncate", "recreate", "catalog", "maintenance",
        "replication", "fewer_replicas", "lwt"},
       {"Restore", "Drain", "Compact", "SetAutoCompaction", "SetTraceProbability", "SetRepair"}},
      {{"backups"}, {"CreateBackup", "RestoreTables", "SnapshotCluster", "CancelBackupJobs"}},
      {{"damaged_file"}, {"Scrub"}},
      {{"decommission", "dead_node"}, {"ChangeRing/DECOMMISSION", "ChangeRing/REMOVE"}},
      {{"move", "cancel"},
       {"ChangeRing/MOVE", "ChangeRing/REBUILD", "ChangeRing/BALANCE", "ChangeRing/CANCEL"}},
      {{"move", "weights"}, {"ChangeRing/WEIGH"}},
      {{"stored_settings"}, {"SetSettings"}},
      {{"stop_leases"}, {"ReserveStop", "ReleaseStop"}},
      {{"encryption"}, {"Reencrypt"}},
      {{"purge_command"}, {"Purge"}},
      {{"purge", "lossy_writes", "stalled_hints"}, {"ClearRepairNeed"}},
      {{"several_dead"}, {"TakeOverMetadataLog"}, 25}};
  auto statements = StatementTypes(std::make_index_sequence<std::variant_size_v<cql::Statement>>());
  std::set<std::string> commands = CommandsThatChangeANode();
  for (uint64_t run = 0; run < 10 * sets.size(); ++run) {
    const size_t turn = run % sets.size();
    const uint64_t seed = sets[turn].first_seed + run / sets.size();
    const bool missing = std::ranges::any_of(
        sets[turn].commands, [&](const std::string& name) { return commands.contains(name); });
    if (!missing && (turn != 0 || statements.empty())) continue;
    RunOptions options{.seed = seed, .with = sets[turn].features, .without = FeatureNames()};
    for (const std::string& name : options.with) std::erase(options.without, name);
    std::erase(options.without, "episodes");
    Coverage coverage;
    if (sets[turn].commands.size() == 1) coverage.last_command = sets[turn].commands[0];
    Year(options, &coverage).Run();
    for (const std::string& name : coverage.commands) commands.erase(name);
    for (const std::string& text : coverage.statements) {
      const auto parsed = cql::Parse(text);
      ASSERT_TRUE(parsed.ok()) << text;
      statements.erase(parsed->statement.index());
    }
  }
  EXPECT_THAT(statements, IsEmpty()) << "the year workload never sends these statements";
  EXPECT_THAT(commands, IsEmpty()) << "the year workload never gives these commands";
}

TEST(YearFeaturesTest, PreparedStatementsTakeTheShortWritePath) {
  RunOptions options{
      .seed = 1, .with = {"prepared", "counters", "episodes"}, .without = FeatureNames()};
  for (const std::string& name : options.with) std::erase(options.without, name);
  Coverage coverage;
  EXPECT_THAT(Year(options, &coverage).Run().violations, IsEmpty());
  EXPECT_GT(coverage.prepared.short_writes, 20);
  EXPECT_GT(coverage.prepared.general, 20);
}

TEST(YearFeaturesTest, ForcingOneFeatureLeavesTheOthers) {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    const Features drawn(seed, {}, {});
    const Features forced(seed, {"purge_unrepaired"}, {"deletes"});
    for (const FeatureInfo& info : AllFeatures()) {
      const bool expected = info.feature == Feature::kPurgeUnrepaired ||
                            (info.feature != Feature::kDeletes && drawn.Has(info.feature));
      EXPECT_EQ(forced.Has(info.feature), expected) << info.name;
    }
  }
}

}  // namespace
}  // namespace tholos::sim::year

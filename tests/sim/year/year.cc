#include "tests/sim/year/year.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "tests/sim/year/catalog.h"
#include "tests/sim/year/drill.h"

namespace tholos::sim {
namespace year {
namespace {

constexpr int kEpisodesMax = 4;
constexpr int kEpisodeDrawsMax = 12;
constexpr const char* kTableNames[] = {"cells", "ledger", "counters", "locks"};

}  // namespace

Task<void> Year::Script() {
  co_await SetUp();
  if (world_.Has(Feature::kEpisodes)) co_await RunEpisodes();
  if (world_.Has(Feature::kBackups) && world_.Has(Feature::kDrill)) {
    co_await world_.PauseClients();
    Drill drill(world_, [this] { return AwaitRest(); });
    co_await drill.Run();
  }
  if (world_.Has(Feature::kHavoc)) co_await Havoc();
  CheckKeyStreams();
}

Task<void> Year::RunEpisodes() {
  using enum Feature;
  StartClients();
  world_.ResumeClients();
  // kCrashes stands for a day with nothing but background faults, which every seed may have.
  std::vector<std::string_view> kinds = {NameOf(kCrashes)};
  for (const Feature kind : {kJoin,
                             kDecommission,
                             kMove,
                             kReplication,
                             kEvacuate,
                             kPurge,
                             kRangesReturn,
                             kLeaveWithHints,
                             kMaintenance,
                             kDeadNode,
                             kDeathInChange,
                             kSeveralDead,
                             kLostDatacenter,
                             kRollback,
                             kCutCommitLog,
                             kDamagedFile,
                             kPaxosCuts,
                             kCopies,
                             kMissingDirectory,
                             kSickNode,
                             kUnattendedRemoval}) {
    if (world_.Has(kind)) kinds.push_back(NameOf(kind));
  }
  for (int draw = 0, episodes = 0; draw < kEpisodeDrawsMax && episodes < kEpisodesMax; ++draw) {
    world_.planner().BeginPart("");
    const auto episode = world_.planner().Next("episode", kinds);
    if (!episode.has_value()) continue;
    world_.planner().BeginPart(episode->name);
    world_.Sometimes(kStalledHints, 0.8) ? StallHints() : stalled_hints_.reset();
    const Micros began = world_.now();
    co_await RunEpisode(
        std::ranges::find(AllFeatures(), episode->kind, &FeatureInfo::name)->feature);
    // One that does not suit the cluster returns at once.
    if (world_.now() > began) ++episodes;
    if (world_.Sometimes(kUpgrade, 0.6)) co_await Upgrade();
  }
  if (world_.Has(kUpgrade)) co_await Upgrade();
  world_.planner().BeginPart("end");
  if (world_.Has(kShrinkToOne)) co_await ShrinkToOne();
  // What the last hints bring must be right too.
  stalled_hints_.reset();
  if (world_.Has(kStalledHints)) {
    co_await world_.PauseClients();
    co_await base::SleepFor(absl::Seconds(6));
  }
  co_await Audit();
  if (world_.Has(kBackups)) co_await backups_.Finish();
  co_await CheckReplicasBecomeEqual();
  co_await watchers_.CheckCopies();
  watchers_.Stop();
  co_await CheckAccountsReturnToZero();
}

Task<void> Year::CheckAccountsReturnToZero() {
  for (const char* gauge : {"tholos_coordinator_read_bytes", "tholos_commitlog_pending_bytes",
                            "tholos_internode_background_waiting_bytes", "tholos_ring_bytes_left",
                            "tholos_index_build_bytes", "tholos_compactions_running"}) {
    for (const int n : world_.Serving()) {
      co_await world_.Await(base::StrCat("the return to zero of ", gauge, " on n", n),
                            [&] { return world_.cluster().Counter(n, gauge) == 0; });
    }
  }
}

Task<void> Year::SetUp() {
  SimCluster& cluster = world_.cluster();
  if (world_.Has(Feature::kClockSkew)) {
    world_.timeline().clock_error = kSecond / 5;
    for (int n = 0; n < cluster.size(); ++n)
      cluster.wall_clocks().Step(n, world_.Millis(-200, 200));
  }
  for (const int n : cluster.InUse()) cluster.Boot(n);
  co_await AwaitRest();
  std::vector<Replication> choices = Replication::Choices(world_);
  if (world_.Chance(0.7))
    std::erase_if(choices, [](const Replication& each) { return each.total() < 3; });
  const std::string replication = world_.Pick(choices).ToCql();
  world_.Note(base::StrCat(cluster.InUse().size(), " nodes, ", replication));
  (void)co_await world_.Execute("CREATE KEYSPACE IF NOT EXISTS y WITH " + replication);
  for (const char* table : kTableNames)
    (void)co_await world_.Execute(DefinitionOf(table) + TableOptions(world_));
  if (world_.Has(Feature::kTransactions)) co_await banks_.SetUp();
  if (world_.Has(Feature::kDocuments)) co_await documents_.SetUp();
  if (world_.Has(Feature::kBackups)) co_await backups_.SetUp();
  co_await AwaitRest();
}

void Year::StartClients() {
  using enum Feature;
  const auto start = [this](int count, int pause_max_millis, const Begin& step) {
    for (int i = 0; i < count; ++i) world_.StartClient(step, absl::Milliseconds(pause_max_millis));
  };
  start(2, 500, [this] { return tables_.WriteCells(); });
  start(2, 600, [this] { return tables_.ReadCells(); });
  start(1, 500, [this] { return tables_.WriteLedger(); });
  start(4, 150, [this]() -> Task<void> {
    // A change that waits for long gets no more writes than a quiet cluster.
    const std::vector<Span>& changes = world_.timeline().ring_changes;
    const bool young = !changes.empty() && world_.now() < changes.back().began + 12 * kSecond;
    if (ledger_burst_ || (young && world_.Metadata()->ring_change.has_value()))
      co_await tables_.WriteLedger();
  });
  if (world_.Has(kCounters)) start(2, 600, [this] { return tables_.UseCounters(); });
  if (world_.Has(kLwt)) start(2, 800, [this] { return locks_.Use(); });
  if (world_.Has(kTransactions)) start(3, 900, [this] { return banks_.Use(); });
  if (world_.Has(kIndexes)) start(1, 3000, [this] { return tables_.SearchCells(); });
  if (world_.Has(kAggregates)) start(1, 4000, [this] { return tables_.AggregateLedger(); });
  if (world_.Has(kViews)) start(2, 400, [this] { return tables_.UseViews(); });
  if (world_.Has(kViews)) start(1, 400, [this] { return leaderboards_.Play(); });
  if (world_.Has(kDocuments)) start(1, 1200, [this] { return documents_.Use(); });
  if (world_.Has(kCatalog)) start(1, 15000, [this] { return UseCatalog(world_); });
  if (world_.Has(kTruncate) || world_.Has(kRecreate)) {
    start(1, 10000, [this]() -> Task<void> {
      if (!tables_stay_) co_await tables_.EmptyTable();
    });
  }
  for (const std::string table : kTableNames) watchers_.Add("y." + table);
  watchers_.Add("y.cells", " WHERE p = 0");
  watchers_.Add("y.ledger", " WHERE p = 1");
  watchers_.Add("y.ledger", " WHERE token(p) > 0");
  start(1, 8000, [this] { return Maintain(); });
  if (world_.Has(kEncryption)) start(1, 6000, [this] { return RotateKeys(); });
  if (world_.Has(kPurgeCommand))
    start(1, 3000, [this, id = std::make_shared<int64_t>()]() -> Task<void> {
      (void)co_await admin_.Purge(world_.AnyNode(), id);
    });
  if (world_.Has(kStoredSettings)) start(1, 10000, [this] { return intent_.ChangeSetting(); });
  if (world_.Has(kStopLeases)) start(1, 15000, [this] { return ReserveStop(); });
  if (world_.Has(kBackups)) start(1, 1500, [this] { return backups_.Step(); });
}

// Whether these commands succeed is not the point: reads must not notice either way.
Task<void> Year::Maintain() {
  const int n = world_.AnyNode();
  (void)co_await admin_.Flush(n);
  if (world_.Chance(0.4)) (void)co_await admin_.Compact(n);
  if (world_.Sometimes(Feature::kMaintenance, 0.4))
    (void)co_await admin_.SetAutoCompaction(n, world_.Chance(0.5));
  if (world_.Sometimes(Feature::kMaintenance, 0.3))
    (void)co_await admin_.SetTraceProbability(n, world_.Chance(0.5) ? 0.05 : 0);
  if (!world_.Sometimes(Feature::kMaintenance, 0.3)) co_return;
  (void)co_await admin_.SetStreamLimits(n, n % 2 == 0 ? 200'000 : 0);
  (void)co_await admin_.PauseRepair(n, true);
  co_await base::SleepFor(world_.Millis(0, 500));
  (void)co_await admin_.PauseRepair(n, false);
}

// A lease must not keep any episode from ending. tests/sim/scenarios/health_test.cc checks that leases exclude each other.
Task<void> Year::ReserveStop() {
  const auto seconds = static_cast<uint32_t>(world_.random().Between(1, 5));
  if (!(co_await admin_.ReserveStop(world_.AnyNode(), seconds)).ok()) co_return;
  if (world_.Chance(0.5)) (void)co_await admin_.ReleaseStop(world_.AnyNode());
}

Task<void> Year::RotateKeys() {
  constexpr size_t kKeysMax = 100;
  if (world_.Chance(0.3) && world_.keyring()->listed().size() < kKeysMax) world_.AddMasterKey();
  const int n = world_.AnyNode();
  (void)co_await (world_.Chance(0.7) ? admin_.Reencrypt(n) : admin_.CountEncryptedFiles(n));
}

void Year::CheckKeyStreams() {
  const std::string& violation = world_.cluster().key_streams().violation();
  if (!violation.empty()) world_.Violation(violation);
}

Task<void> Year::RunEpisode(Feature kind) {
  using enum Feature;
  world_.Note(base::StrCat("episode: ", kind == kCrashes ? "a bad day" : NameOf(kind)));
  switch (kind) {
    case kJoin:
      return Join();
    case kDecommission:
      return Decommission();
    case kMove:
      return Move();
    case kReplication:
      return ChangeReplication();
    case kEvacuate:
      return Evacuate();
    case kPurge:
      return Purge();
    case kRangesReturn:
      return RangesReturn();
    case kLeaveWithHints:
      return LeaveWithHints();
    case kMaintenance:
      return SnapshotAndDrain();
    case kDeadNode:
      return DeadNode();
    case kDeathInChange:
      return DeathInChange();
    case kSeveralDead:
      return SeveralDead();
    case kLostDatacenter:
      return LostDatacenter();
    case kRollback:
    case kCutCommitLog:
      return LoseRecentWrites(kind == kRollback);
    case kDamagedFile:
      return DamageFile();
    case kPaxosCuts:
      return PaxosCuts();
    case kCopies:
      return StartCopies();
    case kMissingDirectory:
      return StartWithoutDirectory();
    case kSickNode:
      return SickNode();
    case kUnattendedRemoval:
      return UnattendedRemoval();
    default:
      return BadDay();
  }
}

// The barrier settles entries of the metadata log whose proposers got no answer.
Task<void> Year::AwaitRest() {
  const Micros began = world_.now();
  const auto attempt = [this, began]() -> Task<absl::Status> {
    // A node that leaves may wait until its hints are delivered.
    if (world_.now() > began + 20 * kSecond) stalled_hints_.reset();
    if (world_.AtRest()) {
      const absl::Status settled = co_await admin_.ReadBarrier(world_.AnyNode());
      if (!settled.ok() || world_.AtRest()) co_return settled;
    }
    co_return absl::UnavailableError("a node is down or behind, or a ring change has not ended");
  };
  co_await world_.Insist("the return to rest", attempt, absl::Milliseconds(100));
}

Task<void> Year::Audit() {
  co_await world_.PauseClients();
  co_await AwaitRest();
  world_.Note("audit");
  CheckKeyStreams();
  co_await watchers_.CheckAcknowledged();
  co_await intent_.Audit();
  co_await tables_.Audit();
  co_await locks_.Audit();
  co_await banks_.Audit();
  co_await watchers_.CheckCopies();
  if (world_.Has(Feature::kBackups)) co_await backups_.Audit();
  world_.ResumeClients();
}

void Year::StallHints() {
  if (stalled_hints_ == nullptr) stalled_hints_ = world_.links().Add({.verbs = {rpc::Verb::kHint}});
}

Year::Rules Year::DisturbWrites() {
  Rules rules;
  const std::vector<rpc::Verb> writes = {rpc::Verb::kWrite};
  if (world_.Sometimes(Feature::kLossyWrites, 0.8)) {
    world_.Note("writes are lost");
    rules.push_back(world_.links().Add({.verbs = writes, .share = 0.25}));
  }
  if (world_.Sometimes(Feature::kSlowWrites, 0.7)) {
    world_.Note("writes are slow");
    rules.push_back(
        world_.links().Add({.from = world_.Chance(0.5) ? kAllNodes : Only(world_.AnyNode()),
                            .verbs = writes,
                            .delay = world_.Millis(200, 1500)}));
  }
  return rules;
}

Task<void> Year::RepairAll() {
  world_.Note("repair");
  const Micros began = world_.now();
  for (const char* table : kTableNames) {
    co_await world_.Insist(base::StrCat("the repair of ", table),
                           [this, table] { return admin_.Repair(table); });
  }
  world_.timeline().repairs.push_back({began, world_.now()});
  co_await admin_.ClearRepairNeeds(began);
}

}  // namespace year

RunReport RunYear(const RunOptions& options) { return year::Year(options, nullptr).Run(); }

}  // namespace tholos::sim

// The episode in which one node is half alive for a long time. It must do no more harm than a dead one.
#include "base/strings.h"
#include "tests/sim/year/year.h"

namespace tholos::sim::year {
namespace {

// By then the cluster must have noticed. An increment cannot be repeated elsewhere, and a schema change waits for all live nodes.
constexpr Micros kNoticeTime = 10 * kSecond;

Task<Answer> Demand(World& world, int sick, std::string text) {
  std::vector<int> healthy = world.Serving();
  std::erase(healthy, sick);
  const RequestPtr request = world.NewRequest(world.Pick(healthy), Level::kQuorum, std::move(text));
  Answer answer = co_await world.Send(request, {.timeout = absl::Seconds(5)});
  if (!answer.status.ok())
    world.Violation(base::StrCat("a request through a healthy node failed while n", sick,
                                 " was sick: ", request->ToString()));
  co_return answer;
}

Task<void> DemandQuorums(World& world, int sick, Micros end) {
  const Micros began = world.now();
  while (world.now() < end) {
    const int64_t key = 2 * world.NextValue();
    const std::string insert = base::StrCat("INSERT INTO sick.t (k) VALUES (", key, ")");
    (void)co_await Demand(world, sick,
                          world.Pick<std::string>({insert, insert + " IF NOT EXISTS",
                                                   base::StrCat("BEGIN BATCH ", insert,
                                                                "; INSERT INTO sick.t (k) VALUES (",
                                                                key + 1, ") APPLY BATCH")}));
    const std::string where = world.Pick<std::string>(
        {base::StrCat("k = ", key), base::StrCat("k IN (-1, -2, ", key, ")"),
         base::StrCat("token(k) >= token(", key, ") LIMIT 1")});
    if ((co_await Demand(world, sick, "SELECT k FROM sick.t WHERE " + where)).rows.size() != 1)
      world.Violation(base::StrCat("the row ", key, " was not found while n", sick, " was sick"));
    const bool is_known = world.now() > began + kNoticeTime;
    if (is_known)
      (void)co_await Demand(world, sick,
                            base::StrCat("UPDATE sick.c SET n = n + 1 WHERE k = ", key));
    co_await base::SleepFor(world.Millis(0, is_known ? 1500 : 200));
  }
}

}  // namespace

Task<void> Year::HangDisk(int n, Micros end) {
  base::sim::DiskFaults& faults = world_.cluster().machine(n).files().faults();
  faults.stalls = 1;
  while (world_.now() < end) {
    faults.stall = absl::Microseconds(end - world_.now());
    co_await base::SleepFor(absl::Milliseconds(100));
  }
  faults.stalls = 0;
}

Task<void> Year::SickNode() {
  SimCluster& cluster = world_.cluster();
  if (cluster.InUse().size() < 3) co_return;
  for (const char* statement :
       {"CREATE KEYSPACE IF NOT EXISTS sick WITH replication = {'class': 'SimpleStrategy', "
        "'replication_factor': 3}",
        "CREATE TABLE IF NOT EXISTS sick.t (k bigint PRIMARY KEY)",
        "CREATE TABLE IF NOT EXISTS sick.c (k bigint PRIMARY KEY, n counter)",
        "INSERT INTO sick.t (k) VALUES (0) IF NOT EXISTS"})
    (void)co_await world_.Execute(statement);
  co_await AwaitRest();
  const std::vector<int> nodes = world_.Shuffled(cluster.InUse());
  const int sick = nodes[0];
  co_await world_.Insist("the check that a node can stop",
                         [&] { return admin_.CanStop(sick, "sick"); });

  base::sim::DiskFaults& disk = cluster.machine(sick).files().faults();
  const Micros end = world_.now() + (world_.random().Between(15, 35) * kSecond);
  const auto how = world_.Pick<std::string>({"hangs", "crawls", "fails", "lacks inodes", ""});
  Rules rules;
  if (how == "hangs") world_.Spawn(HangDisk(sick, end));
  if (how == "crawls")
    disk = {
        .stalls = 1,
        .stall = world_.Pick<absl::Duration>({absl::Milliseconds(100), absl::Milliseconds(1500)})};
  if (how == "fails") disk = {.write_errors = 1, .sync_errors = 1};
  if (how == "lacks inodes") disk = {.lacks_inodes = true};
  const size_t cut = how.empty() ? 1 + world_.random().Below(nodes.size() - 2) : 0;
  for (size_t i = 1; i <= cut; ++i) {
    world_.Note(base::StrCat("n", nodes[i], " does not reach n", sick));
    rules.push_back(world_.links().Add({.from = Only(nodes[i]), .to = Only(sick)}));
  }
  if (!how.empty()) world_.Note(base::StrCat("the disk of n", sick, " ", how));
  ++world_.report().faults;
  co_await DemandQuorums(world_, sick, end);

  world_.Note(base::StrCat("n", sick, " is well again"));
  rules.clear();
  disk = {};
  if (how == "fails") {
    co_await storm_.Kill(sick, world_.Chance(0.5));
    storm_.BootIfDown(sick);
  }
  co_await AwaitRest();
  co_await world_.Insist("the sick node's return",
                         [&] { return admin_.CanStop(nodes[1], "sick"); });
  (void)co_await world_.Execute("DROP KEYSPACE IF EXISTS sick");
  co_await Audit();
}

}  // namespace tholos::sim::year

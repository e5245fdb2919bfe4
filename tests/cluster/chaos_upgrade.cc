// A rolling upgrade under load: three nodes of an earlier build become nodes of this one, one after another.
#include <cstdio>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "tests/cluster/chaos.h"
#include "tests/cluster/load.h"

namespace tholos::cluster_test {
namespace {

// What is asked while the releases are mixed: also changes of the schema go on.
bool ChangeSchema(ProcessCluster& cluster, int n) {
  const std::string table = absl::StrCat("chaos_upgrade.t", n);
  const grpc::Status made =
      cluster.Execute(n, absl::StrCat("CREATE TABLE ", table, " (k int PRIMARY KEY, v int)"));
  const grpc::Status altered =
      cluster.Execute((n + 1) % kChaosNodes, absl::StrCat("ALTER TABLE ", table, " ADD w int"));
  const grpc::Status written = cluster.Execute(
      (n + 2) % kChaosNodes, absl::StrCat("INSERT INTO ", table, " (k, v, w) VALUES (1, 2, 3)"));
  for (const grpc::Status& status : {made, altered, written}) {
    if (!status.ok()) std::printf("%s: %s\n", table.c_str(), status.error_message().c_str());
  }
  return made.ok() && altered.ok() && written.ok();
}

bool Succeeds(ProcessCluster& cluster, int n, const std::string& query) {
  const grpc::Status status = cluster.Execute(n, query);
  if (!status.ok())
    std::printf("node %d: %s: %s\n", n, query.c_str(), status.error_message().c_str());
  return status.ok();
}

// Lightweight transactions, counters and aggregates, whose messages depend on the format level. Each node
// coordinates one round of them, and `rounds` counts those.
bool UseNewerMessages(ProcessCluster& cluster, int64_t* rounds) {
  bool right = true;
  for (int n = 0; n < kChaosNodes; ++n) {
    const int64_t round = ++*rounds;
    // The second insert must see the first one, which went through another node.
    for (const int attempt : {0, 1}) {
      right &= Succeeds(cluster, (n + attempt) % kChaosNodes,
                        absl::StrCat("INSERT INTO chaos_upgrade.claims (k, v) VALUES (", round,
                                     ", ", 1 + attempt, ") IF NOT EXISTS"));
    }
    right &= Succeeds(cluster, n, "UPDATE chaos_upgrade.counts SET c = c + 1 WHERE k = 0");
    for (const char* query : {"SELECT sum(v) FROM chaos_upgrade.claims",
                              "SELECT c FROM chaos_upgrade.counts WHERE k = 0"}) {
      const int64_t number = cluster.Number(n, query, v1::CONSISTENCY_ALL);
      if (number == round) continue;
      std::puts(
          absl::StrCat("node ", n, ": ", query, " returns ", number, ", not ", round).c_str());
      right = false;
    }
  }
  return Check(right, "transactions, counters and aggregates are right through every node");
}

}  // namespace

int Upgrade(const ChaosSettings& settings, const std::string& from) {
  ProcessCluster cluster(kChaosNodes);
  cluster.set_program(absl::StrCat(from, "/tholosd"));
  if (!StartCluster(cluster, settings)) return 1;
  bool kept = Check(cluster
                        .Execute(0,
                                 "CREATE KEYSPACE chaos_upgrade WITH replication = "
                                 "{'class': 'SimpleStrategy', 'replication_factor': 3}")
                        .ok(),
                    "the earlier build takes a keyspace");
  kept &= Succeeds(cluster, 0, "CREATE TABLE chaos_upgrade.claims (k int PRIMARY KEY, v bigint)");
  kept &= Succeeds(cluster, 0, "CREATE TABLE chaos_upgrade.counts (k int PRIMARY KEY, c counter)");
  int64_t rounds = 0;
  kept &= UseNewerMessages(cluster, &rounds);
  Load load({.contact_points = Hosts(cluster), .in_flight = settings.in_flight});
  load.Start();
  const absl::Time start = absl::Now();
  const absl::Duration each = absl::Seconds(settings.seconds) / (kChaosNodes + 1);
  cluster.set_program("");
  for (int n = 0; n < kChaosNodes; ++n) {
    Pause(start + (n + 1) * each - absl::Now());
    std::printf("%4.0f s  node %d is upgraded\n", absl::ToDoubleSeconds(absl::Now() - start), n);
    std::fflush(stdout);
    kept &= Check(cluster.Terminate(n) == 0, "it stops in good order");
    cluster.Start(n);
    kept &= Check(cluster.WaitUp(kChaosNodes), "three nodes are up");
    kept &= Check(ChangeSchema(cluster, n), "the schema can be changed");
    kept &= UseNewerMessages(cluster, &rounds);
  }
  Pause(start + absl::Seconds(settings.seconds) - absl::Now());
  kept &= Check(Succeeds(cluster, 0, "TRUNCATE chaos_upgrade.t0"),
                "TRUNCATE, which waits for the end of an upgrade, works");
  kept &= UseNewerMessages(cluster, &rounds);
  load.Stop();
  return Judge(load, absl::Now() - start) && kept ? 0 : 1;
}

}  // namespace tholos::cluster_test

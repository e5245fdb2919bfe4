// What a cluster of three real processes keeps of its promises while something is done to it.
//
//   chaos kill      a random node is killed (kill -9) every 5 s and started again at once
//   chaos conditions  the same while clients compete for names with INSERT ... IF NOT EXISTS
//   chaos counters  the same while counters are incremented
//   chaos pause     a random node is stopped (SIGSTOP) every 5 s, for 1 to 4 s
//   chaos upgrade   three nodes of an earlier build are upgraded, one after another
//   chaos ring      three nodes become six and three again; one that joins is killed, one dies
//   chaos stream    a fourth node joins without any load: the pace of streaming by itself
//   chaos overload  ten times the capacity is offered
//   chaos batches   data is imported, with as many batches under way as --under-way says
//
// Prints figures, and ends with 1 if a bound is broken:
//
//   kill, pause, upgrade
//                   no acknowledged write is lost; 99 % of the requests succeed
//   conditions      every name has the one owner who was told so; 99.9 % of the requests succeed
//   counters        every counter shows exactly what was added; 99.9 % of the requests succeed
//   ring            no acknowledged write is lost; 99.99 % succeed; p99 is at most twice what it was
//   overload        90 % of the peak's goodput; the memory of each node stays below --memory; the
//                   peak's goodput is back within 10 s, as much of it as a second cluster that
//                   was left in peace still has
//   batches         none is refused
#include <poll.h>
#include <signal.h>

#include <CLI/CLI.hpp>

#include <algorithm>
#include <cstdio>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "cli/bench/latency.h"
#include "tests/cluster/chaos.h"
#include "tests/cluster/load.h"
#include "tests/cluster/process_cluster.h"

namespace tholos::cluster_test {
namespace {

constexpr absl::Duration kStrikeInterval = absl::Seconds(5);

void Kill(ProcessCluster& cluster, int n, std::mt19937_64&) {
  cluster.Kill(n);
  cluster.Start(n);
}

void Stop(ProcessCluster& cluster, int n, std::mt19937_64& random) {
  cluster.Signal(n, SIGSTOP);
  Pause(absl::Milliseconds(1000 + random() % 3000));
  cluster.Signal(n, SIGCONT);
}

// Strikes random nodes under load, then looks for what was acknowledged.
int Strike(const ChaosSettings& settings, const char* what,
           void (*strike)(ProcessCluster&, int, std::mt19937_64&)) {
  ProcessCluster cluster(kChaosNodes);
  if (!StartCluster(cluster, settings)) return 1;
  Load load({.contact_points = Hosts(cluster), .in_flight = settings.in_flight});
  std::mt19937_64 random(settings.seed);
  load.Start();
  const absl::Time start = absl::Now();
  int strikes = 0;
  uint64_t failed = 0;
  for (absl::Time next = start + kStrikeInterval; next - start < absl::Seconds(settings.seconds);
       next += kStrikeInterval) {
    Pause(next - absl::Now());
    const int n = static_cast<int>(random() % kChaosNodes);
    const Load::Outcome before = load.outcome();
    std::printf("%4.0f s  %llu done, %llu failed; node %d is %s\n",
                absl::ToDoubleSeconds(absl::Now() - start),
                static_cast<unsigned long long>(before.done),
                static_cast<unsigned long long>(before.failed - failed), n, what);
    std::fflush(stdout);
    failed = before.failed;
    strike(cluster, n, random);
    ++strikes;
  }
  Pause(start + absl::Seconds(settings.seconds) - absl::Now());
  load.Stop();
  const absl::Duration time = absl::Now() - start;
  if (!Check(cluster.WaitUp(kChaosNodes), "three nodes are up in the end")) return 1;
  std::printf("%d times a node was %s\n", strikes, what);
  return Judge(load, time) ? 0 : 1;
}

}  // namespace

void Pause(absl::Duration span) {
  // Nothing is left of it where the machine was slow.
  poll(nullptr, 0, static_cast<int>(std::max<int64_t>(0, absl::ToInt64Milliseconds(span))));
}

bool Check(bool kept, const std::string& what) {
  std::printf("%s: %s\n", kept ? "kept" : "BROKEN", what.c_str());
  return kept;
}

std::vector<std::string> Hosts(const ProcessCluster& cluster) {
  std::vector<std::string> hosts;
  for (int n = 0; n < kChaosNodes; ++n) hosts.push_back(cluster.host(n));
  return hosts;
}

bool Judge(Load& load, absl::Duration time, double success_min) {
  const Load::Outcome outcome = load.outcome();
  const double seconds = absl::ToDoubleSeconds(time);
  const double success =
      1 - static_cast<double>(outcome.failed) / static_cast<double>(std::max(outcome.done, 1ul));
  std::printf("%llu requests in %.0f s (%.0f/s), %llu failed\n",
              static_cast<unsigned long long>(outcome.done), seconds,
              static_cast<double>(outcome.done) / seconds,
              static_cast<unsigned long long>(outcome.failed));
  std::printf("latency: p50 %s, p99 %s, p99.9 %s, max %s\n",
              cli::FormatLatency(load.latencies().Quantile(0.5)).c_str(),
              cli::FormatLatency(load.latencies().Quantile(0.99)).c_str(),
              cli::FormatLatency(load.latencies().Quantile(0.999)).c_str(),
              cli::FormatLatency(load.latencies().Max()).c_str());
  if (outcome.failed > 0) std::printf("first failure: %s\n", outcome.first_failure.c_str());
  const uint64_t acknowledged = load.acknowledged();
  const uint64_t lost = load.CountLost();
  bool kept = Check(success >= success_min, absl::StrFormat("%.3f %% succeeded", 100 * success));
  kept &= Check(lost == 0,
                absl::StrCat("of ", acknowledged, " acknowledged writes ", lost, " are not there"));
  kept &= Check(outcome.unseen == 0,
                absl::StrCat(outcome.unseen, " reads did not see what was acknowledged before"));
  return Check(outcome.done > 0, "something was done") && kept;
}

bool StartCluster(ProcessCluster& cluster, const ChaosSettings& settings) {
  cluster.set_extra_arguments({"--shards", std::to_string(settings.shards)});
  cluster.StartAll();
  return Check(cluster.WaitUp(kChaosNodes), "three nodes are up");
}

}  // namespace tholos::cluster_test

int main(int argc, char** argv) {
  using namespace tholos::cluster_test;
  CLI::App app("Three real processes under load, and what they keep of their promises");
  ChaosSettings settings;
  app.require_subcommand(1);
  const auto add = [&](const char* name, const char* what, double seconds, auto run) {
    CLI::App* command = app.add_subcommand(name, what);
    command->add_option("--seconds", settings.seconds)->check(CLI::PositiveNumber);
    command->add_option("--in-flight", settings.in_flight, "Requests under way")
        ->check(CLI::Range(1, 100000));
    command->add_option("--shards", settings.shards, "Of a node")->check(CLI::Range(1, 64));
    command->add_option("--seed", settings.seed, "Of what is done to whom");
    command->add_option("--memory", settings.memory_mib, "Limit of a node's memory, in MiB");
    command->preparse_callback([&settings, seconds](size_t) { settings.seconds = seconds; });
    command->callback([run] {
      if (const int code = run(); code != 0) throw CLI::RuntimeError(code);
    });
    return command;
  };
  add("kill", "A node is killed every 5 s", 300, [&] { return Strike(settings, "killed", Kill); });
  add("pause", "A node is stopped every 5 s", 300,
      [&] { return Strike(settings, "stopped", Stop); });
  add("conditions", "A node is killed every 5 s while clients compete for names", 300,
      [&] { return Conditions(settings); });
  add("counters", "A node is killed every 5 s while counters are incremented", 300,
      [&] { return Counters(settings); });
  std::string from;
  add("upgrade", "Three nodes of an earlier build are upgraded, one after another", 40,
      [&] { return Upgrade(settings, from); })
      ->add_option("--from", from, "The directory with the earlier build's tholosd")
      ->required();
  double megabytes = 48;
  add("stream", "A node joins an idle cluster", 1, [&] {
    return StreamAlone(settings, megabytes);
  })->add_option("--megabytes", megabytes, "Of rows that are there before");
  add("ring", "Nodes join, die, are replaced and leave", 60,
      [&] { return GrowAndShrink(settings, megabytes); })
      ->add_option("--megabytes", megabytes, "Of rows that are there before")
      ->check(CLI::PositiveNumber);
  add("overload", "Ten times the capacity is offered", 120, [&] { return Overload(settings); });
  BulkLoadOptions bulk;
  CLI::App* batches = app.add_subcommand("batches", "Data is imported in batches");
  batches->add_option("--nodes", settings.nodes, "Nodes that are started")->check(CLI::Range(1, 9));
  batches->add_option("--shards", settings.shards, "Of a node")->check(CLI::Range(1, 64));
  batches->add_option("--host", bulk.nodes, "Addresses of nodes that run; none is started then");
  batches->add_flag("--grpc", bulk.grpc, "Through gRPC sessions");
  batches->add_option("--connections", bulk.connections)->check(CLI::Range(1, 15000));
  batches->add_option("--under-way", bulk.under_way, "Batches, over all connections")
      ->check(CLI::Range(1, 1000000));
  const CLI::Option* in_all = batches
                                  ->add_option("--batches", bulk.batches,
                                               "In all; by default thrice those under way, or 1000")
                                  ->check(CLI::PositiveNumber);
  batches->add_option("--rows", bulk.rows, "Of a batch")->check(CLI::Range(1, 60000));
  batches->add_option("--bytes", bulk.value_bytes, "Of a row's value");
  batches->add_option("--factor", bulk.replication_factor, "Copies of each row");
  batches->callback([&] {
    if (in_all->empty()) bulk.batches = std::max(bulk.batches, 3 * bulk.under_way);
    bulk.under_way = std::min(bulk.under_way, bulk.batches);
    if (const int code = Batches(settings, bulk); code != 0) throw CLI::RuntimeError(code);
  });
  CLI11_PARSE(app, argc, argv);
  return 0;
}

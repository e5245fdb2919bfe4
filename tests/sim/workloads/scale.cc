#include "tests/sim/workloads/scale.h"

#include <time.h>

#include <algorithm>
#include <cstdio>
#include <string>

#include "base/strings.h"
#include "tests/sim/workloads/workload_base.h"

namespace tholos::sim {
namespace {

constexpr absl::Duration kIdle = absl::Seconds(30);
constexpr absl::Duration kPatience = absl::Minutes(2);

double CpuSeconds() {
  timespec used;
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
  return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) * 1e-9;
}

Topology OfSize(int nodes) {
  Topology topology{.places = {}};
  for (int n = 0; n < nodes; ++n) topology.places.push_back({"dc1", base::StrCat("rack", n % 3)});
  return topology;
}

class Scale : public Workload {
 public:
  Scale(int nodes, uint64_t seed) : Workload({.seed = seed, .is_scenario = true}, OfSize(nodes)) {}

  bool Run() {
    const base::MonotonicTime start = simulation().now();
    if (!Start()) return Failed();
    const absl::Duration joining = simulation().now() - start;
    simulation().RunFor(kIdle);
    std::printf("%5d %5.1f", cluster().size(), absl::ToDoubleSeconds(joining));
    PrintIdle();
    PrintSchemaChange();
    PrintDeath(cluster().size() - 1, /*process=*/true);
    PrintDeath(cluster().size() - 2, /*process=*/false);
    std::printf("\n");
    std::fflush(stdout);
    return report().violations.empty() || Failed();
  }

 private:
  bool Failed() {
    for (const std::string& violation : report().violations)
      std::printf("\n%d nodes: %s\n", cluster().size(), violation.c_str());
    return false;
  }

  struct Traffic {
    double gossip_messages = 0, gossip_bytes = 0;
    double log_messages = 0, log_bytes = 0;
  };
  Traffic Sent() {
    Traffic sent;
    for (const auto& [verb, traffic] : cluster().network().traffic()) {
      const bool gossip = verb == rpc::Verb::kEcho || verb == rpc::Verb::kGossipSyn ||
                          verb == rpc::Verb::kGossipAck;
      (gossip ? sent.gossip_messages : sent.log_messages) += static_cast<double>(traffic.messages);
      (gossip ? sent.gossip_bytes : sent.log_bytes) += static_cast<double>(traffic.bytes);
    }
    return sent;
  }

  // The figures are per node and second.
  void PrintIdle() {
    const Traffic before = Sent();
    const double cpu = CpuSeconds();
    simulation().RunFor(kIdle);
    const double cpu_used = CpuSeconds() - cpu;
    const Traffic after = Sent();
    const double shares = cluster().size() * absl::ToDoubleSeconds(kIdle);
    std::printf("  %8.1f %6.0f   %8.1f %6.0f %4.0f",
                (after.gossip_messages - before.gossip_messages) / shares,
                (after.gossip_bytes - before.gossip_bytes) / shares,
                (after.log_messages - before.log_messages) / shares,
                (after.log_bytes - before.log_bytes) / shares, cpu_used * 1e6 / shares);
  }

  // Until the client has its answer, and until all nodes have the table.
  void PrintSchemaChange() {
    const base::MonotonicTime start = simulation().now();
    if (!Execute("CREATE TABLE t.new (k int PRIMARY KEY)")) return;
    const absl::Duration answered = simulation().now() - start;
    Await([&] { return cluster().AllKnow("t", "new"); }, kPatience, "agreement on a table");
    std::printf("  %8.1f  %5.1f", absl::ToDoubleMilliseconds(answered),
                absl::ToDoubleMilliseconds(simulation().now() - start));
  }

  // Until the first and the last of the others take node n for dead. `process`: it dies, and its
  // machine says so to who calls; otherwise it is cut off.
  void PrintDeath(int n, bool process) {
    const ring::NodeId id = cluster().node(n)->id();
    cluster().network().refusals = 1;
    if (process) {
      cluster().Kill(n);
    } else {
      cluster().network().Isolate(cluster().name(n));
    }
    const base::MonotonicTime start = simulation().now();
    const auto knows = [&](int other) {
      return other == n || !cluster().serving(other) ||
             !cluster().node(other)->liveness().IsAlive(id);
    };
    const auto others_know = [&] {
      int known = 0;
      for (int other = 0; other < cluster().size(); ++other)
        known += other != n && cluster().serving(other) && knows(other) ? 1 : 0;
      return known;
    };
    Await([&] { return others_know() > 0; }, kPatience, "the first sight of a death");
    std::printf("  %6.1f", absl::ToDoubleSeconds(simulation().now() - start));
    int next = 0;
    const auto all_know = [&] {
      while (next < cluster().size() && knows(next)) ++next;
      return next == cluster().size();
    };
    Await(all_know, kPatience, "the sight of a death by all");
    std::printf(" %5.1f", absl::ToDoubleSeconds(simulation().now() - start));
  }
};

}  // namespace

int PrintScale(const std::vector<int>& sizes, uint64_t seed) {
  std::printf(
      "              idle: a node, each second                 a new table   a death is seen, s "
      "after\n"
      "       all   gossip            cluster         CPU      ms            process       "
      "machine\n"
      "%5s %5s  %8s %6s   %8s %6s %4s  %8s  %5s  %6s %5s  %6s %5s\n",
      "nodes", "up s", "messages", "bytes", "messages", "bytes", "us", "answered", "known", "first",
      "last", "first", "last");
  std::fflush(stdout);
  bool good = true;
  for (const int nodes : sizes) good = Scale(nodes, seed).Run() && good;
  return good ? 0 : 1;
}

}  // namespace tholos::sim

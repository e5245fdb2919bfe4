// The ring changes under load: three nodes become six, in one change, and three again. One of those that join is
// killed on the way, and one machine dies for good.
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "cli/bench/latency.h"
#include "cli/bench/process_cpu.h"
#include "cli/nodetool/stats_text.h"
#include "tests/cluster/chaos.h"
#include "tests/cluster/load.h"

namespace tholos::cluster_test {
namespace {

namespace fs = std::filesystem;
namespace pb = ::tholos::v1;

constexpr int kProcesses = 7;  // three, three that join, and one for the machine that dies
constexpr int kRowBytes = 1000;
constexpr double kRequestsPerSecond = 500;
constexpr double kSuccessMin = 0.9999;
constexpr double kSlowerMax = 2;
constexpr absl::Duration kChangeMax = absl::Hours(1);

void SetDeadline(grpc::ClientContext* context) {
  context->set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(2));
}

// What the nodes have used and received since they started; of processes that have ended, what was seen last.
class Meter {
 public:
  explicit Meter(ProcessCluster& cluster) : cluster_(cluster) {}

  void Look() {
    for (int n = 0; n < kProcesses; ++n) {
      if (cluster_.pid(n) <= 0) continue;
      Life& life = lives_[cluster_.pid(n)];
      life.cpu_seconds = std::max(life.cpu_seconds, cli::CpuSecondsOf(cluster_.pid(n)));
      grpc::ClientContext context;
      SetDeadline(&context);
      pb::GetMetricsResponse metrics;
      if (!cluster_.admin(n).GetMetrics(&context, {}, &metrics).ok()) continue;
      life.received = cli::nodetool::MetricSums(metrics.prometheus_text())
                          .Of("tholos_ring_received_bytes_total");
    }
  }
  // A node that still joins cannot be asked, so its bytes are added by hand.
  void Add(uint64_t received) { others_ += received; }

  double cpu_seconds() const {
    double sum = 0;
    for (const auto& [pid, life] : lives_) sum += life.cpu_seconds;
    return sum;
  }
  uint64_t received() const {
    uint64_t sum = others_;
    for (const auto& [pid, life] : lives_) sum += life.received;
    return sum;
  }

 private:
  struct Life {
    double cpu_seconds = 0;
    uint64_t received = 0;
  };
  ProcessCluster& cluster_;
  std::map<pid_t, Life> lives_;
  uint64_t others_ = 0;
};

// Until the compactions of what was filled in are done and on disk: they are no part of the load alone.
void AwaitCalm(Meter& meter) {
  constexpr double kCalm = 0.1;  // processors
  Eventually(kChangeMax, [&] {
    meter.Look();
    const double before = meter.cpu_seconds();
    Pause(absl::Seconds(3));
    meter.Look();
    return meter.cpu_seconds() - before < 3 * kCalm;
  });
  sync();
}

uint64_t BytesOnTheWay(const ProcessCluster& cluster, int n) {
  uint64_t bytes = 0;
  std::error_code gone;  // while this looks
  for (fs::recursive_directory_iterator file(cluster.directory(n) + "/tables", gone), end;
       !gone && file != end; file.increment(gone)) {
    if (file->path().string().find("/incoming/") == std::string::npos) continue;
    std::error_code none;
    if (const auto size = file->file_size(none); !none) bytes += size;
  }
  return bytes;
}

// Three nodes with that many rows, and the load that is to go on there.
std::unique_ptr<Load> StartFilled(ProcessCluster& cluster, const ChaosSettings& settings,
                                  double megabytes, cli::LatencyHistogram* filling) {
  cluster.set_seeds(kChaosNodes);
  cluster.set_extra_arguments({"--shards", std::to_string(settings.shards)});
  for (int n = 0; n < kChaosNodes; ++n) cluster.Start(n);
  if (!Check(cluster.WaitUp(kChaosNodes), "three nodes are up")) return nullptr;
  auto load = std::make_unique<Load>(Load::Options{.contact_points = Hosts(cluster),
                                                   .in_flight = std::max(settings.in_flight, 256),
                                                   .value_bytes = kRowBytes,
                                                   .per_second = kRequestsPerSecond});
  load->RecordIn(filling);
  load->Fill(static_cast<uint64_t>(megabytes * 1e6 / kRowBytes));
  std::printf("%.0f MB of rows are there\n", megabytes);
  return load;
}

void PrintPace(const char* what, double bytes, absl::Duration took, double cpu_seconds) {
  std::printf("%s: %.0f MB in %.1f s, %.1f MB/s, %.1f CPU seconds a GB\n", what, bytes / 1e6,
              absl::ToDoubleSeconds(took), bytes / 1e6 / absl::ToDoubleSeconds(took),
              cpu_seconds / (bytes / 1e9));
}

// The floor: the SSTables of node 0 are copied within this process, and synced.
void CopyPlainly(const ProcessCluster& cluster) {
  const absl::Time start = absl::Now();
  const double cpu = cli::CpuSecondsOf(getpid());
  double bytes = 0;
  int copies = 0;
  for (const auto& file : fs::recursive_directory_iterator(cluster.directory(0) + "/tables")) {
    if (file.path().extension() != ".sst") continue;
    std::ofstream(absl::StrCat(cluster.directory(0), "/copy", ++copies), std::ios::binary)
        << std::ifstream(file.path(), std::ios::binary).rdbuf();
    bytes += static_cast<double>(file.file_size());
  }
  sync();
  PrintPace("files copied and synced", bytes, absl::Now() - start,
            cli::CpuSecondsOf(getpid()) - cpu);
}

// The changes, one after another. Node 0 stays, and is asked.
class Changes {
 public:
  Changes(ProcessCluster& cluster, const Load& load, const ChaosSettings& settings)
      : cluster_(cluster), load_(load), settings_(settings), meter_(cluster), start_(absl::Now()) {}

  Meter& meter() { return meter_; }

  // They join together. One is killed while files are on their way to it, and goes on where it was.
  bool Join(const std::vector<int>& nodes, int n) {
    Say(absl::StrFormat("nodes %s join, and node %d is killed on the way",
                        absl::StrJoin(nodes, ", "), n));
    for (const int each : nodes) cluster_.Start(each);
    nodes_ += static_cast<int>(nodes.size());
    uint64_t received = 0;
    const bool on_the_way = Eventually(kChangeMax, [&] {
      received = BytesOnTheWay(cluster_, n);
      return received > 0 || Now().switched();
    });
    meter_.Look();
    meter_.Add(received);
    cluster_.Kill(n);
    Say(absl::StrFormat("node %d was killed with %.1f MB, and starts again", n, received / 1e6));
    cluster_.Start(n);
    return Check(on_the_way && received > 0, "it was killed before it had all") &&
           AwaitIn(n, nodes_);
  }

  bool Replace(int dead, int n) {
    Say(absl::StrFormat("node %d dies, and node %d takes its place", dead, n));
    meter_.Look();
    cluster_.Kill(dead);
    cluster_.set_extra_arguments(
        {"--shards", std::to_string(settings_.shards), "--replace", cluster_.address(dead)});
    cluster_.Start(n);
    const bool in = AwaitIn(n, nodes_);
    cluster_.set_extra_arguments({"--shards", std::to_string(settings_.shards)});
    return in;
  }

  bool Leave(int n) {
    Say(absl::StrFormat("node %d leaves", n));
    grpc::ClientContext context;
    SetDeadline(&context);
    pb::ChangeRingRequest request;
    request.set_action(pb::ChangeRingRequest::DECOMMISSION);
    request.set_node(cluster_.address(n));
    pb::ChangeRingResponse plan;
    const grpc::Status begun = cluster_.admin(0).ChangeRing(&context, request, &plan);
    if (!begun.ok()) return Check(false, begun.error_message());
    const bool ended = AwaitDone() && cluster_.AwaitEnd(n) == 0 && cluster_.WaitUp(--nodes_);
    return Check(ended, absl::StrFormat("node %d has left, and ended by itself", n));
  }

 private:
  void Say(const std::string& what) {
    const Load::Outcome until_now = load_.outcome();
    std::printf("%4.0f s  %llu done, %llu failed; %s\n",
                absl::ToDoubleSeconds(absl::Now() - start_),
                static_cast<unsigned long long>(until_now.done),
                static_cast<unsigned long long>(until_now.failed), what.c_str());
    std::fflush(stdout);
  }
  // As node 0 knows it; "under way" if it does not answer.
  pb::GetRingChangeResponse Now() {
    grpc::ClientContext context;
    SetDeadline(&context);
    pb::GetRingChangeResponse change;
    if (!cluster_.admin(0).GetRingChange(&context, {}, &change).ok()) change.set_began(1);
    return change;
  }
  bool AwaitDone() {
    return Eventually(kChangeMax, [this] {
      meter_.Look();
      return Now().began() == 0;
    });
  }
  bool AwaitIn(int n, int nodes) {
    const bool in = cluster_.WaitUp(nodes, kChangeMax) && AwaitDone();
    return Check(in, absl::StrFormat("%d nodes are up, node %d among them", nodes, n));
  }

  ProcessCluster& cluster_;
  const Load& load_;
  const ChaosSettings& settings_;
  Meter meter_;
  const absl::Time start_;
  int nodes_ = kChaosNodes;
};

}  // namespace

int StreamAlone(const ChaosSettings& settings, double megabytes) {
  ProcessCluster cluster(kProcesses);
  cli::LatencyHistogram filling;
  if (StartFilled(cluster, settings, megabytes, &filling) == nullptr) return 1;
  Meter meter(cluster);
  AwaitCalm(meter);
  CopyPlainly(cluster);
  const auto cpu = [&cluster] {
    double sum = 0;
    for (int n = 0; n <= kChaosNodes; ++n) sum += cli::CpuSecondsOf(cluster.pid(n));
    return sum;
  };
  const auto logged = [&cluster](const char* words) {
    return Eventually(kChangeMax,
                      [&] { return absl::StrContains(cluster.LogOf(kChaosNodes), words); });
  };
  cluster.Start(kChaosNodes);
  bool joined = logged("streaming this node's new ranges");
  const absl::Time start = absl::Now();
  const double cpu_before = cpu();
  joined &= logged("ring: fetched");
  const absl::Duration took = absl::Now() - start;
  const double cpu_seconds = cpu() - cpu_before;
  joined &= cluster.WaitUp(kChaosNodes + 1, kChangeMax);
  meter.Look();
  PrintPace("streamed to a fourth node", static_cast<double>(meter.received()), took, cpu_seconds);
  return Check(joined && meter.received() > 0, "the node has joined") ? 0 : 1;
}

int GrowAndShrink(const ChaosSettings& settings, double megabytes) {
  ProcessCluster cluster(kProcesses);
  cli::LatencyHistogram filling, before;
  const std::unique_ptr<Load> filled = StartFilled(cluster, settings, megabytes, &filling);
  if (filled == nullptr) return 1;
  Load& load = *filled;

  // The load alone, for a sixth of the time.
  Changes changes(cluster, load, settings);
  Meter& meter = changes.meter();
  AwaitCalm(meter);
  load.RecordIn(&before);
  load.Start();
  meter.Look();
  const absl::Time start = absl::Now();
  const double idle_cpu = meter.cpu_seconds();
  Pause(absl::Seconds(settings.seconds / 6));
  meter.Look();
  const absl::Time begun = absl::Now();
  const double begun_cpu = meter.cpu_seconds();
  const double load_cpu = (begun_cpu - idle_cpu) / absl::ToDoubleSeconds(begun - start);

  load.RecordIn(nullptr);
  const bool changed = changes.Join({3, 4, 5}, 4) && changes.Replace(1, 6) && changes.Leave(3) &&
                       changes.Leave(2) && changes.Leave(5);
  meter.Look();
  const absl::Duration took = absl::Now() - begun;
  load.RecordIn(&filling);
  Pause(start + absl::Seconds(settings.seconds) - absl::Now());
  load.Stop();

  const double moved = static_cast<double>(meter.received());
  const double cpu = meter.cpu_seconds() - begun_cpu - load_cpu * absl::ToDoubleSeconds(took);
  PrintPace("moved, with all waiting and compactions", moved, took, cpu);
  const absl::Duration p99_before = before.Quantile(0.99);
  const absl::Duration p99 = load.latencies().Quantile(0.99);
  bool kept = Check(changed, "all changes came to their end");
  kept &= Check(p99 <= kSlowerMax * p99_before,
                absl::StrCat("p99 was ", cli::FormatLatency(p99_before), " before and ",
                             cli::FormatLatency(p99), " while the ring changed"));
  return Judge(load, absl::Now() - start, kSuccessMin) && kept ? 0 : 1;
}

}  // namespace tholos::cluster_test

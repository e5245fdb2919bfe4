// Transactions over several partitions under a nemesis (workload.h).

#include "base/strings.h"
#include "rpc/verbs/forward_statement.h"
#include "tests/sim/workloads/transfers.h"
#include "tests/sim/world/clients.h"
#include "tests/sim/world/nemesis.h"

namespace tholos::sim {
namespace {

class TransactionsWorkload : public Workload {
 public:
  TransactionsWorkload(const RunOptions& options, const Topology& topology, bool is_popular)
      : Workload(options, topology),
        is_popular_(is_popular),
        replication_(topology.replication),
        orders_reads_(options.seed % 7 < 4),
        nemesis_(cluster(), planner()),
        clients_(simulation()),
        transfers_(random(), report(),
                   {.tables = {"t.a", "t.b", options.seed % 3 == 0 ? "u.c" : "t.b"},
                    .send =
                        [this](std::string text, cql::QueryOptions query, SimCluster::Done done) {
                          cluster().Query(AnyNode(), std::move(text), std::move(query), Timeout(),
                                          std::move(done));
                        },
                    .now = [this] { return simulation().now().nanos; },
                    .resends = options.seed % 5 >= 3,
                    .orders_reads = orders_reads_}) {}

  RunReport Run() {
    const bool ready = Start() && CreateTable("a", Transfers::kColumns) &&
                       Execute(base::StrCat("ALTER TABLE t.a WITH transactional_mode = ",
                                            orders_reads_ ? "'full'" : "'mixed_reads'")) &&
                       Execute("CREATE KEYSPACE u WITH replication = " + replication_) &&
                       Execute(base::StrCat("CREATE TABLE u.c (", Transfers::kColumns, ")")) &&
                       CreateTable("b", Transfers::kColumns);
    if (!ready) return Finish();
    Disturb();
    if (AwaitHealed([this] { return clients_.running() == 0; })) {
      simulation().RunFor(absl::Seconds(25));
      HealingBegins();
      RunFinalReads(transfers_.Audits(/*serial=*/false));
      RunFinalReads(transfers_.Audits(/*serial=*/true));
    }
    if (std::string anomaly = transfers_.Check(); !anomaly.empty()) Violation(std::move(anomaly));
    return Finish();
  }

 private:
  // Some requests run out of time between any two of their steps.
  absl::Duration Timeout() {
    return disturbed_ && random().Chance(0.1) ? absl::Milliseconds(random().Between(1, 30))
                                              : absl::Seconds(3);
  }

  void Disturb() {
    disturbed_ = true;
    // Now and then all that a node sends is held up for longer than a lease.
    cluster().network().SetFilter([this](const rpc::SimNetwork::Sent& sent) {
      const base::MonotonicTime now = simulation().now();
      // A forward or its answer is lost, or comes after the second run.
      if (sent.verb == rpc::kForwardStatementVerb && random().Chance(0.03))
        return random().Chance(0.5) ? absl::InfiniteDuration()
                                    : absl::Milliseconds(random().Between(1, 2500));
      if (now > stall_end_ && !sent.answer &&
          (sent.verb == rpc::Verb::kPrepare || sent.verb == rpc::Verb::kAccept) &&
          random().Chance(0.005)) {
        stalled_ = sent.from;
        stall_end_ = now + absl::Milliseconds(random().Between(280, 700));
      }
      return sent.from == stalled_ && now < stall_end_ ? stall_end_ - now : absl::ZeroDuration();
    });
    for (int c = 0; c < (is_popular_ ? 16 : 6); ++c)
      clients_.Start([this](const Clients::Next& next) {
        transfers_.Act([next](const absl::Status&) { next(); });
      });
    simulation().RunFor(absl::Seconds(4));
    nemesis_.Start();
    StartRingChanges();
    simulation().RunFor(absl::Seconds((ring_changes() ? 40 : 15) / (is_popular_ ? 2 : 1)));
    nemesis_.StopAndHeal();
    simulation().RunFor(absl::Seconds(3));
    // Nobody but the guards finishes what this interrupts.
    clients_.Stop();
    simulation().RunFor(absl::Microseconds(random().Between(0, 3000)));
    for (const int n : cluster().InUse()) {
      if (!cluster().serving(n)) continue;
      cluster().PowerLoss(n);
      cluster().Boot(n);
    }
    disturbed_ = false;
    cluster().network().SetFilter(nullptr);
    FinishRingChanges();
    HealingBegins();
    report().faults = nemesis_.faults();
  }

  const bool is_popular_;
  const std::string replication_;
  const bool orders_reads_;
  Nemesis nemesis_;
  Clients clients_;
  Transfers transfers_;
  bool disturbed_ = false;
  std::string stalled_;
  base::MonotonicTime stall_end_;
};

Topology TopologyOfTransfers(uint64_t seed) {
  const uint64_t kind = seed % 8;
  if (kind == 5) return ChangingRing(seed / 8 % 2);
  if (kind == 3) return TwoDatacenters(2);
  return kind % 2 == 1 ? ThreeRacks() : OneDatacenter();
}

}  // namespace

RunReport RunTransactions(const RunOptions& options) {
  return TransactionsWorkload(options, TopologyOfTransfers(options.seed), false).Run();
}

RunReport RunPopularTransactions(const RunOptions& options) {
  return TransactionsWorkload(options, TopologyOfTransfers(options.seed), true).Run();
}

}  // namespace tholos::sim

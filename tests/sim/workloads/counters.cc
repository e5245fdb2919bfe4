// Counters that clients of all nodes increment at once (workload.h).
#include <algorithm>

#include "base/strings.h"
#include "base/uuid.h"
#include "tests/sim/checkers/counter_checker.h"
#include "tests/sim/workloads/workload_base.h"
#include "tests/sim/world/clients.h"
#include "tests/sim/world/nemesis.h"

namespace tholos::sim {
namespace {

constexpr int kPartitions = 3;
constexpr int kCounting = 8;
constexpr int kReaders = 3;
constexpr int kTriesMax = 8;
constexpr absl::Duration kLoad = absl::Seconds(15);
constexpr absl::Duration kLoadOfRings = absl::Seconds(60);
constexpr absl::Duration kTimeout = absl::Seconds(2);

using coordinator::ConsistencyLevel;

class Counters : public Workload {
 public:
  // With `local`, most increments are at LOCAL_QUORUM, with ids as the clients add them. Only reads at ALL must see those.
  Counters(const RunOptions& options, const Topology& topology, bool local = false)
      : Workload(options, topology),
        local_(local),
        nemesis_(cluster(), planner()),
        clients_(simulation()) {}

  RunReport Run() {
    if (!Start() || !CreateTable("counts", "p text, c int, a counter, PRIMARY KEY (p, c)"))
      return Finish();
    nemesis_.Start();
    for (int i = 0; i < kCounting; ++i)
      clients_.Start([this](Clients::Next next) { Count(std::move(next)); });
    for (int i = 0; i < kReaders; ++i) {
      clients_.Start([this](Clients::Next next) {
        Read(AnyCounter(), local_ ? ConsistencyLevel::kAll : ConsistencyLevel::kQuorum,
             [next](const absl::Status&) { next(); });
      });
    }
    StartRingChanges();
    simulation().RunFor(ring_changes() ? kLoadOfRings : kLoad);
    clients_.Stop();
    nemesis_.StopAndHeal();
    FinishRingChanges();
    HealingBegins();
    report().faults = nemesis_.faults();
    if (AwaitHealed([&] { return clients_.running() == 0; })) CheckAll();
    report().acknowledged = checker_.acknowledged();
    report().reads = checker_.observations();
    return Finish();
  }

 private:
  struct Counter {
    int partition = 0;
    int row = 0;
    std::string name() const { return base::StrCat("p", partition, "/", row); }
    std::string where() const {
      return base::StrCat(" WHERE p = 'p", partition, "' AND c = ", row);
    }
  };
  // An increment of one counter, or a batch of several.
  struct Request {
    std::string statement;
    std::vector<std::pair<std::string, int>> increments;
    std::optional<base::Uuid> id;
    std::optional<int> datacenter;  // of all its tries
    int64_t time = 0;
    int tries = 0;
    bool in_doubt = false;  // a try ended so
  };

  Counter AnyCounter() {
    const int partition = static_cast<int>(random().Below(kPartitions));
    return {partition,
            static_cast<int>(random().Below(static_cast<uint64_t>(rows_[partition]) + 1))};
  }

  // The present row of a partition, until it has had all its increments.
  std::string Increment(int partition, Request* request) {
    Counter counter{partition, rows_[partition]};
    if (checker_.begun(counter.name()) == CounterChecker::kIncrementsMax)
      counter.row = ++rows_[partition];
    const int increment = checker_.Begin(counter.name());
    request->increments.emplace_back(counter.name(), increment);
    return base::StrCat("UPDATE t.counts SET a = a + ", int64_t{1} << (2 * increment),
                        counter.where());
  }

  void Count(Clients::Next next) {
    const auto request = std::make_shared<Request>();
    const auto partition = static_cast<int>(random().Below(kPartitions));
    request->statement = Increment(partition, request.get());
    if (random().Chance(0.2)) {
      request->statement =
          base::StrCat("BEGIN COUNTER BATCH ", request->statement, "; ",
                       Increment((partition + 1) % kPartitions, request.get()), "; APPLY BATCH");
    }
    if (random().Chance(0.5)) request->id = base::Uuid::Random(random());
    if (local_ && random().Chance(0.8)) {
      request->datacenter = cluster().datacenter(AnyNode());
      request->time = cluster().machine(0).clock().WallMicros();
    }
    Try(request, std::move(next));
  }

  void Try(const std::shared_ptr<Request>& request, Clients::Next next) {
    cql::QueryOptions options =
        AtLevel(random().Chance(0.8) ? ConsistencyLevel::kQuorum : ConsistencyLevel::kAll);
    options.request_id = request->id;
    ++request->tries;
    int node = AnyNode();
    if (request->datacenter.has_value()) {
      options.consistency = ConsistencyLevel::kLocalQuorum;
      options.request_time = request->time;
      while (cluster().datacenter(node) != request->datacenter) node = AnyNode();
    }
    cluster().Query(node, request->statement, options, kTimeout,
                    [=, this](absl::StatusOr<cql::QueryResult> result) {
                      NoteError(result.status(), request->statement);
                      End(request, OutcomeOf(result.status()), next);
                    });
  }

  // What has an id is tried again, by any node, until it is known to be done.
  void End(const std::shared_ptr<Request>& request, Outcome outcome, const Clients::Next& next) {
    if (outcome != Outcome::kAcknowledged) {
      // One counter of a batch may have been counted and the other refused.
      if (outcome == Outcome::kUnknown || request->increments.size() > 1) request->in_doubt = true;
      if (request->id && request->tries < kTriesMax) {
        simulation().After(absl::Milliseconds(random().Between(1, 500)), "repeat",
                           [=, this] { Try(request, next); });
        return;
      }
      if (request->in_doubt) outcome = Outcome::kUnknown;
    }
    for (const auto& [counter, increment] : request->increments) {
      if (auto wrong = checker_.End(counter, increment, outcome)) Violation(*wrong);
    }
    next();
  }

  void Read(const Counter& counter, ConsistencyLevel level, ReadEnded ended) {
    const std::vector<bool> required = checker_.Required(counter.name());
    const RingMark mark = MarkRing();
    cluster().Query(AnyNode(), base::StrCat("SELECT a FROM t.counts", counter.where()),
                    AtLevel(level), kTimeout, [=, this](absl::StatusOr<cql::QueryResult> result) {
                      if (result.ok()) {
                        const Rows rows = RowsOf(*result);
                        const auto value = rows.rows.empty() ? std::nullopt : BigintAt(rows, 0, 0);
                        const Domain domain = RingRestedSince(mark) ? kEverywhere : kNowhere;
                        if (auto wrong = checker_.Observe(counter.name(), required, value, domain))
                          Violation(*wrong);
                      }
                      ended(result.status());
                    });
  }

  void CheckAll() {
    for (const auto level : {ConsistencyLevel::kQuorum, ConsistencyLevel::kAll}) {
      if (local_ && level != ConsistencyLevel::kAll) continue;
      std::vector<FinalRead> reads;
      for (int partition = 0; partition < kPartitions; ++partition) {
        for (int row = 0; row <= rows_[partition]; ++row) {
          reads.push_back({"a counter", [=, this](ReadEnded ended) {
                             Read({partition, row}, level, std::move(ended));
                           }});
        }
      }
      RunFinalReads(std::move(reads));
    }
  }

  const bool local_;
  Nemesis nemesis_;
  Clients clients_;
  int rows_[kPartitions] = {};  // the last one of each partition
  CounterChecker checker_;
};

}  // namespace

RunReport RunCounters(const RunOptions& options) {
  return Counters(options, options.seed / 8 % 2 == 0 ? ThreeRacks() : OneDatacenter()).Run();
}

RunReport RunLocalCounters(const RunOptions& options) {
  return Counters(options, TwoDatacenters(3), /*local=*/true).Run();
}

RunReport RunCountersOfRing(const RunOptions& options) {
  return Counters(options, ChangingRing(options.seed / 8 % 4)).Run();
}

}  // namespace tholos::sim

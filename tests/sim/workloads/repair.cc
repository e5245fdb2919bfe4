// Repair of what no hint brings (workload.h).
#include "base/strings.h"
#include "coordinator/coordinator_impl.h"
#include "repair/service.h"
#include "tests/sim/workloads/workload_base.h"
#include "tests/sim/world/clients.h"
#include "tests/sim/world/nemesis.h"

namespace tholos::sim {
namespace {

constexpr int kWriters = 4;
constexpr uint64_t kKeys = 8;
constexpr absl::Duration kTimeout = absl::Seconds(2);

class Repair : public Workload {
 public:
  explicit Repair(const RunOptions& options)
      : Workload(options, options.seed % 5 == 0 ? TwoDatacenters(2) : OneDatacenter()),
        victim_(AnyNode()),
        nemesis_(cluster(), planner(), victim_),
        clients_(simulation()) {
    cluster().network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
      return sent.verb == rpc::Verb::kHint ? absl::InfiniteDuration() : absl::ZeroDuration();
    });
  }

  RunReport Run() {
    const std::string mode = random().Chance(0.5) ? "BLOCKING" : "NONE";
    if (!Start() || !CreateTable("sets", "p text, c bigint, v text, PRIMARY KEY (p, c)") ||
        !Execute(base::StrCat("ALTER TABLE t.sets WITH read_repair = '", mode, "'"))) {
      return Finish();
    }
    random().Chance(0.3) ? cluster().PowerLoss(victim_) : cluster().Kill(victim_);
    if (random().Chance(0.5)) nemesis_.Start();
    for (int w = 0; w < kWriters; ++w)
      clients_.Start([this](Clients::Next next) { Write(std::move(next)); });
    simulation().RunFor(absl::Milliseconds(random().Between(2000, 8000)));
    clients_.Stop();
    nemesis_.StopAndHeal();
    HealingBegins();
    report().faults = nemesis_.faults() + 1;
    if (AwaitHealed([&] { return clients_.running() == 0; })) {
      // What was sent and given up may still arrive.
      simulation().RunFor(2 * kTimeout);
      if (RepairBySessions()) {
        AwaitEqualReplicas("sets");
        CheckAlone();
      }
    }
    report().acknowledged = checker_.acknowledged();
    return Finish();
  }

 private:
  static std::string Key(uint64_t k) { return base::StrCat("k", k); }

  // Rows are added, and rows that nobody checks are deleted: their tombstones are to arrive, too.
  void Write(Clients::Next next) {
    const auto n =
        static_cast<int>((victim_ + 1 + random().Below(cluster().size() - 1)) % cluster().size());
    const std::string key = Key(random().Below(kKeys));
    const auto options = AtLevel(random().Chance(0.5) ? coordinator::ConsistencyLevel::kQuorum
                                                      : coordinator::ConsistencyLevel::kOne);
    if (random().Chance(0.2)) {
      const int64_t row = -1 - static_cast<int64_t>(random().Below(20));
      const std::string statement =
          random().Chance(0.5)
              ? base::StrCat("DELETE FROM t.sets WHERE p = '", key, "' AND c = ", row)
              : base::StrCat("INSERT INTO t.sets (p, c, v) VALUES ('", key, "', ", row, ", 'x')");
      return cluster().Query(
          n, statement, options, kTimeout,
          [next = std::move(next)](absl::StatusOr<cql::QueryResult>) { next(); });
    }
    const uint64_t element = checker_.Begin(key);
    cluster().Query(
        n, base::StrCat("INSERT INTO t.sets (p, c, v) VALUES ('", key, "', ", element, ", 'x')"),
        options, kTimeout, [=, this](absl::StatusOr<cql::QueryResult> result) {
          checker_.End(key, element, OutcomeOf(result.status()));
          next();
        });
  }

  static base::Task<void> RunJob(node::Node* node, repair::JobRequest request,
                                 std::shared_ptr<std::optional<absl::Status>> status) {
    absl::StatusOr<repair::JobProgress> progress = repair::JobProgress();
    do {
      progress = co_await node->repair().jobs().Poll(request, progress->job);
    } while (progress.ok() && progress->job != 0);
    *status = progress.status();
  }

  // An incremental pass must find all that differs, whatever crashed before.
  bool RepairBySessions() {
    while (simulation().now() <= healed_by()) {
      const int n = AnyNode();
      const auto status = std::make_shared<std::optional<absl::Status>>();
      cluster().machine(n).Spawn(
          RunJob(cluster().node(n),
                 {.table = cluster().node(n)->cluster()->schema().FindTable("t", "sets")->id,
                  .tokens = {sstable::TokenInterval::All()}},
                 status));
      if (!Await([&] { return status->has_value(); }, kHealingMax, "the end of a repair"))
        return false;
      ++report().reads;
      if ((*status)->ok()) return true;
      last_error_ = std::string((*status)->message());
      simulation().RunFor(absl::Seconds(1));
    }
    Violation("no repair succeeded after healing: " + last_error_);
    return false;
  }

  // Cut off, the node that was away answers from what it has.
  void CheckAlone() {
    cluster().network().Isolate(cluster().name(victim_));
    for (uint64_t k = 0; k < kKeys; ++k) {
      const auto result = cluster().QueryAndWait(
          victim_, base::StrCat("SELECT c FROM t.sets WHERE p = '", Key(k), "' AND c >= 0"),
          AtLevel(coordinator::ConsistencyLevel::kOne));
      if (!result.ok()) {
        Violation(
            base::StrCat("the repaired node cannot answer alone: ", result.status().ToString()));
        continue;
      }
      std::vector<uint64_t> elements;
      const Rows rows = RowsOf(*result);
      for (size_t i = 0; i < rows.rows.size(); ++i)
        elements.push_back(BigintAt(rows, i, 0).value_or(0));
      const auto wrong = checker_.Observe(Key(k), checker_.Required(Key(k)), elements);
      if (wrong.has_value()) Violation(base::StrCat("after the repair, ", *wrong));
    }
    cluster().network().HealAll();
  }

  const int victim_;
  Nemesis nemesis_;
  Clients clients_;
  SetChecker checker_;
  std::string last_error_;
};

}  // namespace

RunReport RunRepair(const RunOptions& options) { return Repair(options).Run(); }

}  // namespace tholos::sim

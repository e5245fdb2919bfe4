// Conditional writes under a nemesis (workload.h).
#include <functional>
#include <memory>
#include <optional>

#include "base/strings.h"
#include "coordinator/conditional.h"
#include "coordinator/coordinator_impl.h"
#include "node/node_options.h"
#include "tests/sim/checkers/chain_checker.h"
#include "tests/sim/workloads/bank.h"
#include "tests/sim/workloads/workload_base.h"
#include "tests/sim/world/clients.h"
#include "tests/sim/world/nemesis.h"

namespace tholos::sim {
namespace {

using coordinator::ConsistencyLevel;
using Outcome = ChainChecker::Outcome;

constexpr int kClients = 10;
constexpr int kBankClients = 4;
constexpr int kFastNode = 2;
constexpr uint64_t kRegisters = 3;
constexpr absl::Duration kLoad = absl::Seconds(15);
constexpr absl::Duration kLoadOfRings = absl::Seconds(45);
constexpr absl::Duration kTimeout = absl::Seconds(2);
constexpr char kName[] = "name ";

// What an operation does with the value that it finds.
enum class Kind : uint8_t {
  kReplace,  // writes whatever is there
  kCompare,  // writes if the value is one that was seen before
  kTake,     // writes if there is none
};

class Decisions : public Workload {
 public:
  Decisions(const RunOptions& options, const Topology& topology, ConsistencyLevel serial)
      : Workload(options, topology),
        serial_(serial),
        has_fast_node_(options.seed % 3 == 0),
        nemesis_(cluster(), planner()),
        clients_(simulation()),
        // Without clock_skew_max, the fast node purges the notes of request ids.
        bank_(cluster(), random(),
              {.serial = serial,
               .request_ids = !has_fast_node_ || cluster().settings().Has("bounded_clock_skew"),
               .ring_changes = topology.first > 0,
               .pick_node = [this] { return NodeFor("bank"); },
               .violation = [this](std::string what) { Violation(std::move(what)); }}) {
    // With so little memory, pages are cut into several reads, and rounds wait for room.
    if (options.seed % 4 == 0)
      cluster().Configure([](int, node::NodeOptions& node) { node.read_bytes_max = 128 << 10; });
  }

  RunReport Run() {
    if (!Start() || !CreateTable("chains", "p text PRIMARY KEY, v text")) return Finish();
    if (!CreateTable("bank", Bank::kColumns)) return Finish();
    if (const auto opened =
            cluster().QueryAndWait(0, Bank::Opening(), AtLevel(ConsistencyLevel::kAll));
        !opened.ok()) {
      Violation("the bank did not open: " + opened.status().ToString());
      return Finish();
    }
    if (has_fast_node_) cluster().wall_clocks().Step(kFastNode, absl::Hours(48));
    nemesis_.Start();
    for (int c = 0; c < kBankClients; ++c)
      clients_.Start([this](Clients::Next next) {
        bank_.Act([next = std::move(next)](const absl::Status&) { next(); });
      });
    for (int c = 0; c < kClients; ++c)
      clients_.Start([this](Clients::Next next) { Act(std::move(next)); });
    StartRingChanges();
    simulation().RunFor(ring_changes() ? kLoadOfRings : kLoad);
    clients_.Stop();
    nemesis_.StopAndHeal();
    FinishRingChanges();
    HealingBegins();
    report().faults = nemesis_.faults();
    if (AwaitHealed([&] { return clients_.running() == 0; })) {
      std::vector<FinalRead> reads;
      reads.push_back({"the bank", [this](ReadEnded ended) { bank_.Audit(std::move(ended)); }});
      for (const std::string& key : checker_.keys()) {
        reads.push_back(
            {"a register", [=, this](ReadEnded ended) { Read(key, serial_, std::move(ended)); }});
      }
      RunFinalReads(std::move(reads));
    }
    for (std::string& wrong : checker_.Check()) Violation(std::move(wrong));
    report().acknowledged = checker_.applied();
    report().reads = checker_.answered();
    return Finish();
  }

 private:
  // Few registers, for which all compete, and names that a few want and one gets.
  void Act(Clients::Next next) {
    if (random().Chance(0.25)) {
      const std::string key = base::StrCat(kName, names_ / 4);
      ++names_;
      return Change(key, Kind::kTake, std::move(next));
    }
    // A name that was taken lately, or should have been: nobody writes it any more.
    if (names_ > 8 && random().Chance(0.3)) {
      const std::string key =
          base::StrCat(kName, names_ / 4 - 1 - static_cast<int>(random().Below(2)));
      return Read(key, serial_, [next = std::move(next)](const absl::Status&) { next(); });
    }
    const std::string key = base::StrCat("r", random().Below(kRegisters));
    if (random().Chance(0.3)) {
      return Read(key, random().Chance(0.7) ? serial_ : coordinator::QuorumLevelOf(serial_),
                  [next = std::move(next)](const absl::Status&) { next(); });
    }
    Change(key, random().Chance(0.5) ? Kind::kReplace : Kind::kCompare, std::move(next));
  }

  // LOCAL_SERIAL orders the operations of one datacenter, so each key is used through one. The fast node coordinates nothing.
  int NodeFor(const std::string& key) {
    const int home = key.back() % cluster().datacenters();
    std::vector<int> nodes = cluster().InUse();
    std::erase_if(nodes, [&](int n) {
      return (serial_ == ConsistencyLevel::kLocalSerial && cluster().datacenter(n) != home) ||
             (has_fast_node_ && n == kFastNode);
    });
    return nodes[random().Below(nodes.size())];
  }

  static std::string ValueOf(const data::Partition& found) {
    if (found.rows.empty() || found.rows[0].cells.empty()) return "";
    return found.rows[0].cells[0].value;
  }

  // One operation on its way. Shared with the node that works on it, which may die.
  struct Operation {
    std::string key;
    uint64_t number = 0;
    std::string seen;
    bool ended = false;
    Clients::Next next;
  };

  void Change(const std::string& key, Kind kind, Clients::Next next) {
    const int n = NodeFor(key);
    node::Node* node = cluster().node(n);
    const auto table = node == nullptr || !cluster().machine(n).running()
                           ? nullptr
                           : node->cluster()->schema().FindTable("t", "chains");
    if (table == nullptr) return next();
    const auto operation = std::make_shared<Operation>();
    operation->key = key;
    operation->number = checker_.Begin(key, Now());
    operation->next = std::move(next);
    const std::string expected = last_seen_[key];
    const data::DecoratedKey decorated = data::DecoratedKey::Of(key);
    coordinator::Conditional conditional{.read = {.table = table->id, .key = decorated},
                                         .serial = serial_};
    conditional.decide =
        [=, this](const data::Partition& found,
                  data::Timestamp timestamp) -> absl::StatusOr<std::optional<data::Mutation>> {
      operation->seen = ValueOf(found);
      if (kind == Kind::kTake && !operation->seen.empty()) return std::nullopt;
      if (kind == Kind::kCompare && operation->seen != expected) return std::nullopt;
      data::Mutation write{.table = table->id};
      write.update.key = decorated;
      write.update.rows.emplace_back().cells.push_back(data::Cell::Value(
          table->Find("v")->id, timestamp, checker_.Next(key, operation->number, operation->seen)));
      return write;
    };
    base::sim::SimNode& machine = cluster().machine(n);
    const base::Deadline deadline = machine.clock().Now() + kTimeout;
    base::SpawnDetached(machine.executor().shard(static_cast<int>(operation->number % 2)),
                        Decide(node, std::move(conditional),
                               {coordinator::QuorumLevelOf(serial_), deadline}, operation));
    // A node that died answers nobody.
    simulation().After(kTimeout + absl::Seconds(1), "operation", [this, operation] {
      End(operation, absl::DeadlineExceededError("no answer"));
    });
  }

  base::Task<void> Decide(node::Node* node, coordinator::Conditional conditional,
                          coordinator::RequestOptions options,
                          std::shared_ptr<Operation> operation) {
    absl::StatusOr<bool> applied =
        co_await node->coordinator().Decide(std::move(conditional), std::move(options));
    End(operation, std::move(applied));
  }

  void End(const std::shared_ptr<Operation>& operation, absl::StatusOr<bool> applied) {
    if (std::exchange(operation->ended, true)) return;
    Outcome outcome = Outcome::kUnknown;
    if (applied.ok()) {
      outcome = *applied ? Outcome::kApplied : Outcome::kNotApplied;
      last_seen_[operation->key] =
          *applied ? checker_.Next(operation->key, operation->number, operation->seen)
                   : operation->seen;
    } else {
      NoteError(applied.status(), "a conditional write");
      if (OutcomeOf(applied.status()) == sim::Outcome::kNotApplied) outcome = Outcome::kRefused;
    }
    checker_.End(operation->key, operation->number, Now(), outcome, operation->seen);
    operation->next();
  }

  void Read(const std::string& key, ConsistencyLevel level, ReadEnded ended) {
    const uint64_t number = checker_.Begin(key, Now(), !coordinator::IsSerial(level));
    cluster().Query(NodeFor(key), base::StrCat("SELECT v FROM t.chains WHERE p = '", key, "'"),
                    AtLevel(level), kTimeout, [=, this](absl::StatusOr<cql::QueryResult> result) {
                      std::string seen;
                      if (result.ok()) {
                        const Rows rows = RowsOf(*result);
                        if (!rows.rows.empty()) seen = TextAt(rows, 0, 0);
                      }
                      checker_.End(key, number, Now(),
                                   result.ok() ? Outcome::kNotApplied : Outcome::kUnknown, seen);
                      ended(result.status());
                    });
  }

  absl::Duration Now() { return simulation().now() - base::MonotonicTime(); }

  const ConsistencyLevel serial_;
  const bool has_fast_node_;  // Its clock is two days ahead.
  Nemesis nemesis_;
  Clients clients_;
  Bank bank_;
  ChainChecker checker_;
  std::map<std::string, std::string> last_seen_;
  int names_ = 0;
};

}  // namespace

RunReport RunDecisions(const RunOptions& options) {
  const uint64_t turn = options.seed / 8;
  if (options.seed % 8 == 5)
    return Decisions(options, ChangingRing(turn % 3), ConsistencyLevel::kSerial).Run();
  if (options.seed % 8 == 7) {
    const Topology topology = turn % 4 == 3 ? ChangingRing(3) : TwoDatacenters(3);
    return Decisions(options, topology, ConsistencyLevel::kLocalSerial).Run();
  }
  if (options.seed % 8 == 3)
    return Decisions(options, TwoDatacenters(2), ConsistencyLevel::kSerial).Run();
  return Decisions(options, OneDatacenter(), ConsistencyLevel::kSerial).Run();
}

}  // namespace tholos::sim

// Everybody changes the schema at once (workload.h).
#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/errors.h"
#include "base/strings.h"
#include "tests/sim/checkers/epochs.h"
#include "tests/sim/checkers/schema_checker.h"
#include "tests/sim/workloads/schema_things.h"
#include "tests/sim/workloads/workload_base.h"
#include "tests/sim/world/clients.h"
#include "tests/sim/world/nemesis.h"

namespace tholos::sim {
namespace {

constexpr int kChangers = 4;
constexpr int kWriters = 3;
constexpr int kOwners = 2;
constexpr absl::Duration kLoad = absl::Seconds(20);
constexpr absl::Duration kTimeout = absl::Seconds(2);
constexpr absl::Duration kChangeTimeout = absl::Seconds(5);

using coordinator::ConsistencyLevel;
using Answer = SchemaChecker::Answer;
using Kind = SchemaChecker::Kind;

// Three kinds of clients, each through any node:
//
//   changers  create, change and drop a few tables, columns, types and keyspaces, against each other
//   writers   have a row each of the table `wide`, whose columns the changers add and drop; they add
//             columns of their own and write them as soon as they are there
//   owners    have a table each: they create it, write and read its rows, drop it, and create it
//             again, which must be empty then
class SchemaChanges : public Workload {
 public:
  SchemaChanges(const RunOptions& options, const Topology& topology)
      : Workload(options, topology),
        nemesis_(cluster(), planner()),
        clients_(simulation()),
        epochs_(cluster()),
        writers_(kWriters),
        owners_(kOwners) {}

  RunReport Run() {
    if (!Start() || !CreateTable(kWideTable, "p int PRIMARY KEY, v bigint") ||
        !Execute(base::StrCat("CREATE TYPE t.", kWideType, " (f int)")))
      return Finish();
    nemesis_.Start();
    for (int i = 0; i < kChangers; ++i)
      clients_.Start([this](Clients::Next next) { Change(AnyChange(random(), ++changes_), next); });
    for (int w = 0; w < kWriters; ++w)
      clients_.Start([this, w](Clients::Next next) { WriteOrRead(w, std::move(next)); });
    for (int o = 0; o < kOwners; ++o)
      clients_.Start([this, o](Clients::Next next) { UseOwnTable(o, std::move(next)); });
    const base::MonotonicTime until = simulation().now() + kLoad;
    simulation().RunUntil([&] { return Look() && simulation().now() >= until; }, kLoad);
    clients_.Stop();
    nemesis_.StopAndHeal();
    HealingBegins();
    report().faults = nemesis_.faults();
    if (AwaitHealed([&] { return Look() && clients_.running() == 0; }) &&
        Await([&] { return Look() && epochs_.AllAgree(); }, healed_by() - simulation().now(),
              "agreement on one epoch"))
      CheckAll();
    if (!epochs_.violations().empty()) Violation(epochs_.violations()[0]);
    report().acknowledged = things_.done() + cells_.acknowledged() + rows_.acknowledged();
    report().reads = things_.answered() + cells_.observations();
    return Finish();
  }

 private:
  bool Look() {
    epochs_.Look();
    return true;
  }

  // What a node that has not heard of a change yet says of a statement that needs it.
  static bool IsRefused(const absl::Status& status) {
    return SchemaChecker::AnswerOf(status) == Answer::kRefused;
  }
  static Outcome OutcomeOfWrite(const absl::Status& status) {
    return IsRefused(status) ? Outcome::kNotApplied : OutcomeOf(status);
  }

  // Changers.

  void Change(const SchemaChange& change, const Clients::Next& next) {
    ChangeThen(change, [next](Answer) { next(); });
  }

  void ChangeThen(const SchemaChange& change, std::function<void(Answer)> then) {
    const std::string thing = change.thing.Describe();
    by_name_[thing] = change.thing;
    const uint64_t begun = things_.Begin(thing, change.kind, change.value);
    cluster().Query(AnyNode(), change.Statement(), {}, kChangeTimeout,
                    [=, this, then = std::move(then)](absl::StatusOr<cql::QueryResult> result) {
                      const Answer answer = SchemaChecker::AnswerOf(result.status());
                      things_.End(thing, begun, answer);
                      // Others that are cut off may go by the old schema together.
                      const bool divided = result.ok() && !result->warnings.empty();
                      then(divided ? Answer::kUnknown : answer);
                    });
  }

  // Writers.

  struct Writer {
    std::vector<std::string> columns = {"v"};  // that are there for sure
    int added = 0;
    uint64_t version = 0;
  };
  static std::string CellName(int w, const std::string& column) {
    return base::StrCat("wide/", w, "/", column);
  }

  void WriteOrRead(int w, Clients::Next next) {
    const uint64_t choice = random().Below(10);
    if (choice == 0) return AddColumn(w, std::move(next));
    if (choice < 4) {
      return ReadCells(w, ConsistencyLevel::kQuorum,
                       [next = std::move(next)](const absl::Status&) { next(); });
    }
    WriteCells(w, std::move(next));
  }

  void AddColumn(int w, Clients::Next next) {
    const std::string column = base::StrCat("w", w, "_", ++writers_[w].added);
    ChangeThen({{Thing::What::kColumn, column}}, [=, this](Answer answer) {
      if (answer == Answer::kDone) writers_[w].columns.push_back(column);
      next();
    });
  }

  // Two columns, or one.
  void WriteCells(int w, Clients::Next next) {
    Writer& writer = writers_[w];
    const uint64_t version = ++writer.version;
    std::set<std::string> written = {writer.columns.back()};
    written.insert(writer.columns[random().Below(writer.columns.size())]);
    std::string set;
    for (const std::string& column : written) {
      cells_.Begin(CellName(w, column), version, false);
      base::StrAppend(&set, set.empty() ? "" : ", ", column, " = ", version);
    }
    cluster().Query(
        AnyNode(),
        base::StrCat("UPDATE t.wide USING TIMESTAMP ", version, " SET ", set, " WHERE p = ", w),
        AtLevel(ConsistencyLevel::kQuorum), kTimeout,
        [=, this](absl::StatusOr<cql::QueryResult> result) {
          for (const std::string& column : written) {
            cells_.End(CellName(w, column), version, OutcomeOfWrite(result.status()));
          }
          next();
        });
  }

  void ReadCells(int w, ConsistencyLevel level, ReadEnded ended) {
    const std::vector<std::string> columns = writers_[w].columns;
    std::vector<uint64_t> floors;
    std::string names;
    for (const std::string& column : columns) {
      floors.push_back(cells_.Floor(CellName(w, column)));
      base::StrAppend(&names, names.empty() ? "" : ", ", column);
    }
    cluster().Query(AnyNode(), base::StrCat("SELECT ", names, " FROM t.wide WHERE p = ", w),
                    AtLevel(level), kTimeout, [=, this](absl::StatusOr<cql::QueryResult> result) {
                      if (!result.ok()) return ended(result.status());
                      const Rows rows = RowsOf(*result);
                      for (size_t i = 0; i < columns.size(); ++i) {
                        const auto wrong =
                            cells_.Observe(CellName(w, columns[i]), floors[i],
                                           rows.rows.empty() ? std::nullopt : BigintAt(rows, 0, i));
                        if (wrong) Violation(*wrong);
                      }
                      ended(absl::OkStatus());
                    });
  }

  // Owners.

  struct Owner {
    int tables = 0;  // names that were given up: whether they are there is not known
    int generation = 0;
    bool there = false;
    uint64_t first = 1;  // element of this generation
    uint64_t next = 1;
  };
  std::string TableOf(int o) const { return base::StrCat("own", o, "_", owners_[o].tables); }
  std::string SetOf(int o) const {
    return base::StrCat(TableOf(o), " (", owners_[o].generation, ")");
  }

  void UseOwnTable(int o, Clients::Next next) {
    if (!owners_[o].there) return ChangeOwnTable(o, Kind::kCreate, std::move(next));
    const uint64_t choice = random().Below(12);
    if (choice == 0) return ChangeOwnTable(o, Kind::kDrop, std::move(next));
    if (choice < 4) {
      return ReadRows(o, ConsistencyLevel::kQuorum,
                      [next = std::move(next)](const absl::Status&) { next(); });
    }
    AddRow(o, std::move(next));
  }

  void ChangeOwnTable(int o, Kind kind, Clients::Next next) {
    ChangeThen({{Thing::What::kTable, TableOf(o)}, kind}, [=, this](Answer answer) {
      Owner& owner = owners_[o];
      if (answer == Answer::kDone) {
        owner.there = kind == Kind::kCreate;
        ++owner.generation;
        owner.first = owner.next;
      } else if (answer != Answer::kNotMade) {
        owner.there = false;
        ++owner.tables;
      }
      next();
    });
  }

  void AddRow(int o, Clients::Next next) {
    const std::string set = SetOf(o);
    const uint64_t element = owners_[o].next++;
    rows_.Begin(set, element);
    cluster().Query(AnyNode(),
                    base::StrCat("INSERT INTO t.", TableOf(o), " (k, v) VALUES (", element, ", 0)"),
                    AtLevel(ConsistencyLevel::kQuorum), kTimeout,
                    [=, this](absl::StatusOr<cql::QueryResult> result) {
                      rows_.End(set, element, OutcomeOfWrite(result.status()));
                      next();
                    });
  }

  // The whole table, page by page.
  struct Scan {
    int o = 0;
    ConsistencyLevel level;
    std::string set;
    std::vector<uint64_t> required;
    uint64_t first = 0;
    std::vector<uint64_t> seen = {};
  };
  void ReadRows(int o, ConsistencyLevel level, ReadEnded ended) {
    const std::string set = SetOf(o);
    ReadPage(std::make_shared<Scan>(Scan{o, level, set, rows_.Required(set), owners_[o].first}), "",
             std::move(ended));
  }

  void ReadPage(std::shared_ptr<Scan> scan, std::string paging_state, ReadEnded ended) {
    cql::QueryOptions options = AtLevel(scan->level);
    options.paging_state = std::move(paging_state);
    cluster().Query(AnyNode(), base::StrCat("SELECT k FROM t.", TableOf(scan->o)), options,
                    kTimeout, [=, this](absl::StatusOr<cql::QueryResult> result) {
                      if (!result.ok()) return ended(result.status());
                      const Rows rows = RowsOf(*result);
                      for (const auto& row : rows.rows)
                        scan->seen.push_back(static_cast<uint64_t>(data::DecodeInt(*row[0])));
                      if (!rows.paging_state.empty())
                        return ReadPage(scan, rows.paging_state, ended);
                      Observe(*scan);
                      ended(absl::OkStatus());
                    });
  }

  // Nodes that have not heard yet that the table is a new one may show the old one together, until a
  // write of the new one is acknowledged: a majority knows it then.
  void Observe(const Scan& scan) {
    const bool old = std::any_of(scan.seen.begin(), scan.seen.end(),
                                 [&](uint64_t element) { return element < scan.first; });
    if (old && scan.required.empty() && !healed_) return;
    if (auto wrong = rows_.Observe(scan.set, scan.required, scan.seen)) Violation(*wrong);
  }

  // All nodes are up and agree.
  void CheckAll() {
    healed_ = true;
    const ring::ClusterState::Ptr state = cluster().node(0)->cluster();
    for (const std::string& thing : things_.things()) {
      if (auto wrong = things_.Check(thing, ValueIn(state->schema(), by_name_[thing])))
        Violation(*wrong);
    }
    for (const auto level : {ConsistencyLevel::kQuorum, ConsistencyLevel::kAll}) {
      std::vector<FinalRead> reads;
      for (int w = 0; w < kWriters; ++w) {
        reads.push_back({base::StrCat("row ", w),
                         [=, this](ReadEnded ended) { ReadCells(w, level, std::move(ended)); }});
      }
      for (int o = 0; o < kOwners; ++o) {
        if (!owners_[o].there) continue;
        reads.push_back(
            {TableOf(o), [=, this](ReadEnded ended) { ReadRows(o, level, std::move(ended)); }});
      }
      RunFinalReads(std::move(reads));
    }
    if (Execute("CREATE TABLE t.last (k int PRIMARY KEY)") && !cluster().AllKnow("t", "last"))
      Violation("a table was acknowledged before all nodes, which are well, had it");
  }

  Nemesis nemesis_;
  Clients clients_;
  Epochs epochs_;
  SchemaChecker things_;
  std::map<std::string, Thing> by_name_;
  int changes_ = 0;
  RegisterChecker cells_;
  SetChecker rows_;
  std::vector<Writer> writers_;
  std::vector<Owner> owners_;
  bool healed_ = false;
};

Topology Nodes(size_t count) { return {.places = std::vector<Place>(count)}; }

}  // namespace

RunReport RunSchema(const RunOptions& options) {
  const uint64_t turn = options.seed / 8 % 4;
  // Two of nine nodes have no vote, and hear of changes by the epochs in messages.
  return SchemaChanges(options, turn == 0   ? OneDatacenter()
                                : turn == 1 ? Nodes(9)
                                : turn == 2 ? Nodes(5)
                                            : ThreeRacks())
      .Run();
}

}  // namespace tholos::sim

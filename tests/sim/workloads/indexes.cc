// Rows found by a secondary index (workload.h).
#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>
#include <string_view>

#include "base/strings.h"
#include "tests/sim/workloads/workload_base.h"
#include "tests/sim/world/clients.h"
#include "tests/sim/world/nemesis.h"

namespace tholos::sim {
namespace {

using coordinator::ConsistencyLevel;

constexpr int kPartitions = 4;
constexpr int kRows = 6;  // of a partition; each is written by one client at a time
// Columns get other values after some writes: an index that still has all that a row ever had would find it by
// anything.
constexpr int kValues = 2;
constexpr int64_t kWritesOfValues = 100;
constexpr std::string_view kColumns[] = {"v", "w"};
constexpr int kWriters = 8;
constexpr int kReaders = 4;
constexpr absl::Duration kLoad = absl::Seconds(15);
constexpr absl::Duration kTimeout = absl::Seconds(2);

// What one column of a row may show: the writes to it, one after the other, each with a greater timestamp.
class History {
 public:
  static constexpr int kNothing = -1;  // deleted, or never written

  bool busy() const { return !writes_.empty() && !writes_.back().ended.has_value(); }
  void Begin(int value, base::MonotonicTime now) { writes_.push_back({value, now}); }
  void End(Outcome outcome, base::MonotonicTime now) {
    writes_.back().ended = now;
    writes_.back().outcome = outcome;
  }

  // The values that a read from `start` to `end` may find.
  std::set<int> Possible(base::MonotonicTime start, base::MonotonicTime end) const {
    std::set<int> values;
    for (auto write = writes_.rbegin(); write != writes_.rend(); ++write) {
      if (write->began > end || write->outcome == Outcome::kNotApplied) continue;
      values.insert(write->value);
      const bool settled = write->outcome == Outcome::kAcknowledged && *write->ended < start;
      if (settled) return values;
    }
    values.insert(kNothing);
    return values;
  }

 private:
  struct Write {
    int value = kNothing;
    base::MonotonicTime began;
    std::optional<base::MonotonicTime> ended = std::nullopt;
    Outcome outcome = Outcome::kUnknown;
  };
  std::vector<Write> writes_;
};

class Indexes : public Workload {
 public:
  explicit Indexes(const RunOptions& options)
      : Workload(options, options.seed / 8 % 2 == 0 ? ThreeRacks() : OneDatacenter()),
        nemesis_(cluster(), planner()),
        clients_(simulation()) {}

  RunReport Run() {
    if (!Start() || !CreateTable("rows", "p text, c int, v int, w int, PRIMARY KEY (p, c)")) {
      return Finish();
    }
    // Half of the time there is data before there is an index.
    const bool late = random().Chance(0.5);
    if (!late && !CreateIndexes()) return Finish();
    for (int i = 0; i < kWriters; ++i)
      clients_.Start([this](Clients::Next next) { Write(std::move(next)); });
    if (late) {
      simulation().RunFor(absl::Seconds(2));
      if (!CreateIndexes()) return Finish();
    }
    nemesis_.Start();
    if (planner().HasFeature("lossy_writes", simulation().Stream("lossy_writes").Chance(0.5)))
      LoseWrites();
    for (int i = 0; i < kReaders; ++i) {
      clients_.Start([this](Clients::Next next) {
        Wanted wanted;
        if (random().Chance(0.7)) wanted[0] = KnownValue();
        if (!wanted[0] || random().Chance(0.7)) wanted[1] = KnownValue();
        Find(wanted, ConsistencyLevel::kQuorum, [next](const absl::Status&) { next(); });
      });
    }
    clients_.Start([this](Clients::Next next) {
      if (random().Chance(0.1)) nemesis_.Housekeeping(AnyNode());
      next();
    });
    simulation().RunFor(kLoad);
    clients_.Stop();
    cluster().network().SetFilter(nullptr);
    nemesis_.StopAndHeal();
    HealingBegins();
    report().faults = nemesis_.faults();
    if (AwaitHealed([&] { return clients_.running() == 0; })) CheckAll();
    return Finish();
  }

 private:
  using RowName = std::pair<std::string, int>;
  using Wanted = std::array<std::optional<int>, 2>;  // of each column

  int FirstValue() const { return static_cast<int>(timestamp_ / kWritesOfValues) * kValues; }
  int AnyValue() { return FirstValue() + static_cast<int>(random().Below(kValues)); }
  // Perhaps one of those before.
  int KnownValue() {
    return std::max(0, AnyValue() - static_cast<int>(random().Below(2)) * kValues);
  }

  bool CreateIndexes() {
    return Execute("CREATE INDEX by_v ON t.rows (v)") && Execute("CREATE INDEX by_w ON t.rows (w)");
  }

  // Each coordinator's writes miss another replica, so that no replica has all of a row.
  void LoseWrites() {
    cluster().network().SetFilter([this](const rpc::SimNetwork::Sent& sent) {
      const int from = sent.from.back() - '0';
      const bool lost = sent.verb == rpc::Verb::kHint ||
                        (sent.verb == rpc::Verb::kWrite && !sent.answer &&
                         sent.to == cluster().name((from + 1) % cluster().size()));
      return lost ? absl::InfiniteDuration() : absl::ZeroDuration();
    });
  }

  // One column, so that each may be new at other replicas; or the row is deleted.
  void Write(Clients::Next next) {
    const RowName row{base::StrCat("p", random().Below(kPartitions)),
                      static_cast<int>(random().Below(kRows))};
    std::array<History, 2>& histories = rows_[row];
    if (histories[0].busy() || histories[1].busy()) return next();
    const bool deletes = random().Chance(0.1);
    const size_t column = random().Below(2);
    const int value = deletes ? History::kNothing : AnyValue();
    const std::string where = base::StrCat(" WHERE p = '", row.first, "' AND c = ", row.second);
    const std::string using_timestamp = base::StrCat(" USING TIMESTAMP ", ++timestamp_);
    const std::string statement = deletes
                                      ? base::StrCat("DELETE FROM t.rows", using_timestamp, where)
                                      : base::StrCat("UPDATE t.rows", using_timestamp, " SET ",
                                                     kColumns[column], " = ", value, where);
    std::vector<History*> changed = {&histories[column]};
    if (deletes) changed.push_back(&histories[1 - column]);
    for (History* history : changed) history->Begin(value, simulation().now());
    cluster().Query(AnyNode(), statement, AtLevel(ConsistencyLevel::kQuorum), kTimeout,
                    [=, this](absl::StatusOr<cql::QueryResult> result) {
                      NoteError(result.status(), statement);
                      const Outcome outcome = OutcomeOf(result.status());
                      for (History* history : changed) history->End(outcome, simulation().now());
                      if (outcome == Outcome::kAcknowledged) ++report().acknowledged;
                      next();
                    });
  }

  // All pages of it.
  struct Search {
    Wanted wanted;
    std::string where;
    ConsistencyLevel level = ConsistencyLevel::kQuorum;
    base::MonotonicTime start;
    std::set<RowName> found;
    std::string paging_state;
    ReadEnded ended;
  };

  void Find(const Wanted& wanted, ConsistencyLevel level, ReadEnded ended) {
    const auto search = std::make_shared<Search>();
    search->wanted = wanted;
    for (size_t i = 0; i < wanted.size(); ++i) {
      if (!wanted[i]) continue;
      base::StrAppend(&search->where, search->where.empty() ? "" : " AND ", kColumns[i], " = ",
                      *wanted[i]);
    }
    search->level = level;
    search->start = simulation().now();
    search->ended = std::move(ended);
    NextPage(search);
  }

  void NextPage(const std::shared_ptr<Search>& search) {
    cql::QueryOptions options = AtLevel(search->level);
    options.page_size = static_cast<uint32_t>(random().Between(1, 10));
    options.paging_state = search->paging_state;
    // A node that was away may not know the index yet: it reads everything.
    const std::string statement =
        base::StrCat("SELECT p, c, v, w FROM t.rows WHERE ", search->where, " ALLOW FILTERING");
    cluster().Query(AnyNode(), statement, options, kTimeout,
                    [=, this](absl::StatusOr<cql::QueryResult> result) {
                      if (!result.ok()) return search->ended(result.status());
                      const Rows rows = RowsOf(*result);
                      for (size_t i = 0; i < rows.rows.size(); ++i) TakeRow(rows, i, search.get());
                      search->paging_state = rows.paging_state;
                      if (!search->paging_state.empty()) return NextPage(search);
                      Judge(*search);
                      search->ended(absl::OkStatus());
                    });
  }

  void TakeRow(const Rows& rows, size_t i, Search* search) {
    const RowName row{TextAt(rows, i, 0), data::DecodeInt(*rows.rows[i][1])};
    for (size_t column = 0; column < search->wanted.size(); ++column) {
      const std::optional<int>& wanted = search->wanted[column];
      const data::Value& value = rows.rows[i][2 + column];
      if (wanted && (!value || data::DecodeInt(*value) != *wanted)) {
        Violation(base::StrCat("asked for ", search->where, ", got another row"));
      }
    }
    if (!search->found.insert(row).second) {
      Violation(base::StrCat("row ", row.first, "/", row.second, " came twice"));
    }
  }

  void Judge(const Search& search) {
    ++report().reads;
    const std::string level(coordinator::ConsistencyName(search.level));
    for (const auto& [row, histories] : rows_) {
      bool may_fulfil = true;
      bool must_fulfil = true;
      for (size_t column = 0; column < histories.size(); ++column) {
        if (!search.wanted[column]) continue;
        const std::set<int> possible = histories[column].Possible(search.start, simulation().now());
        const bool may = possible.contains(*search.wanted[column]);
        may_fulfil = may_fulfil && may;
        must_fulfil = must_fulfil && may && possible.size() == 1;
      }
      const bool found = search.found.contains(row);
      const std::string what = base::StrCat("row ", row.first, "/", row.second);
      if (found && !may_fulfil) {
        Violation(base::StrCat(what, " was found by ", search.where,
                               ", which it cannot fulfil, at ", level));
      }
      if (!found && must_fulfil) {
        Violation(
            base::StrCat(what, " fulfils ", search.where, " and was not found by it, at ", level));
      }
    }
  }

  void CheckAll() {
    std::vector<FinalRead> reads;
    for (const auto level : {ConsistencyLevel::kQuorum, ConsistencyLevel::kAll}) {
      const int first = std::max(0, FirstValue() - kValues);
      for (int v = first; v < FirstValue() + kValues; ++v) {
        for (int w = first; w < FirstValue() + kValues; ++w) {
          reads.push_back(
              {"an index", [=, this](ReadEnded ended) { Find({v, w}, level, std::move(ended)); }});
        }
      }
    }
    RunFinalReads(std::move(reads));
  }

  Nemesis nemesis_;
  Clients clients_;
  std::map<RowName, std::array<History, 2>> rows_;
  int64_t timestamp_ = 0;
};

}  // namespace

RunReport RunIndexes(const RunOptions& options) { return Indexes(options).Run(); }

}  // namespace tholos::sim

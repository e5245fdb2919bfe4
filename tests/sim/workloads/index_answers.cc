// What indexes answer, beside what reading everything does (workload.h).
#include <algorithm>
#include <optional>
#include <string_view>

#include "base/strings.h"
#include "tests/sim/workloads/random_tables.h"
#include "tests/sim/workloads/workload_base.h"
#include "tests/sim/world/nemesis.h"

namespace tholos::sim {
namespace {

constexpr int kSteps = 150;
constexpr int kIndexesMax = 4;
constexpr int kTriesMax = 200;
constexpr absl::Duration kPause = absl::Milliseconds(200);
constexpr char kPlain[] = "t.plain";
constexpr char kIndexed[] = "t.indexed";

std::string With(std::string_view table, std::string_view statement) {
  std::string result;
  constexpr std::string_view kPlace = RandomTable::kTable;
  for (size_t at = 0; (at = statement.find(kPlace)) != std::string_view::npos;) {
    base::StrAppend(&result, statement.substr(0, at), table);
    statement.remove_prefix(at + kPlace.size());
  }
  return base::StrCat(result, statement);
}

class IndexAnswers : public Workload {
 public:
  IndexAnswers(const RunOptions& options, const Topology& topology)
      : Workload(options, topology), nemesis_(cluster(), planner()), table_(random()) {}

  RunReport Run() {
    if (!Start() || !CreateTable("plain", table_.Definition()) ||
        !CreateTable("indexed", table_.Definition())) {
      return Finish();
    }
    nemesis_.Start();
    StartRingChanges();
    for (int i = 0; i < kSteps && !healed_ && report().violations.empty(); ++i) Step();
    Heal();
    FinishRingChanges();
    HealingBegins();
    report().faults = nemesis_.faults();
    if (AwaitHealed([] { return true; })) {
      for (int i = 0; i < kSteps / 5 && report().violations.empty(); ++i) Compare();
    }
    return Finish();
  }

 private:
  void Step() {
    simulation().RunFor(absl::Milliseconds(random().Between(1, 50)));
    if (random().Chance(0.03)) nemesis_.Housekeeping(AnyNode());
    if (random().Chance(made_ == 0 ? 0.3 : 0.05)) ChangeIndexes();
    if (random().Chance(0.7)) {
      Write();
    } else {
      Compare();
    }
  }

  void Heal() {
    if (!healed_) nemesis_.StopAndHeal();
    healed_ = true;
  }

  // Until it is done: it may be repeated. Where that takes too long, the bad day ends earlier.
  std::optional<cql::QueryResult> Ask(const std::string& statement, cql::QueryOptions options) {
    absl::Status error;
    for (int tries = 0; tries < 2 * kTriesMax; ++tries) {
      if (tries == kTriesMax) Heal();
      absl::StatusOr<cql::QueryResult> result =
          cluster().QueryAndWait(AnyNode(), statement, options);
      if (result.ok()) return *std::move(result);
      error = result.status();
      NoteError(error, statement);
      if (!report().violations.empty()) return std::nullopt;
      simulation().RunFor(kPause);
    }
    Violation(base::StrCat(statement, " does not succeed: ", error.ToString()));
    return std::nullopt;
  }

  // The time of values that expire: ahead of all clocks, so nothing does by them.
  cql::QueryOptions Options() {
    cql::QueryOptions options = AtLevel(coordinator::ConsistencyLevel::kQuorum);
    const int64_t seconds = simulation().now().nanos / 1'000'000'000;
    options.now_seconds = kFuture + seconds;
    return options;
  }

  void Write() {
    const std::string write = table_.Write(++timestamp_);
    if (Ask(base::StrCat("BEGIN BATCH ", With(kPlain, write), "; ", With(kIndexed, write),
                         "; APPLY BATCH"),
            Options())) {
      ++report().acknowledged;
    }
  }

  void ChangeIndexes() {
    const std::vector<std::string>& targets = table_.targets();
    if (made_ < kIndexesMax && made_ < static_cast<int>(targets.size()) &&
        (made_ == 0 || random().Chance(0.7))) {
      Ask(base::StrCat("CREATE INDEX IF NOT EXISTS i", made_, " ON ", kIndexed, " (",
                       targets[static_cast<size_t>(made_)], ")"),
          Options());
      ++made_;
    } else {
      Ask(base::StrCat("DROP INDEX IF EXISTS t.i", --made_), Options());
    }
  }

  using Answer = std::vector<std::vector<data::Value>>;
  std::optional<Answer> All(const std::string& question, cql::QueryOptions options) {
    Answer all;
    options.page_size = static_cast<uint32_t>(random().Between(1, 20));
    do {
      const auto page = Ask(question, options);
      if (!page) return std::nullopt;
      Rows rows = RowsOf(*page);
      std::ranges::move(rows.rows, std::back_inserter(all));
      options.paging_state = std::move(rows.paging_state);
    } while (!options.paging_state.empty());
    return all;
  }

  void Compare() {
    const std::string question = table_.Question();
    const cql::QueryOptions options = Options();
    const auto expected = All(With(kPlain, question), options);
    const auto found = All(With(kIndexed, question), options);
    if (!expected || !found) return;
    ++report().reads;
    if (*expected == *found) return;
    Violation(base::StrCat(With(kIndexed, question), " finds ", found->size(),
                           " rows, of those without an index ", expected->size()));
  }

  static constexpr int64_t kFuture = 2'000'000'000;  // 2033

  Nemesis nemesis_;
  RandomTable table_;
  int made_ = 0;  // indexes that there are
  int64_t timestamp_ = 0;
  bool healed_ = false;
};

}  // namespace

RunReport RunIndexAnswers(const RunOptions& options) {
  const uint64_t which = options.seed / 8 % 8;
  if (which == 7) return IndexAnswers(options, ChangingRing(options.seed / 64 % 4)).Run();
  return IndexAnswers(options, which % 2 == 0 ? OneDatacenter() : ThreeRacks()).Run();
}

}  // namespace tholos::sim

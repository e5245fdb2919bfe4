#include "tests/sim/year/leaderboards.h"

#include "base/async/when_all.h"
#include "base/strings.h"
#include "tests/sim/year/tables.h"

namespace tholos::sim::year {
namespace {

constexpr int64_t kPlayers = 8;
// Each of its scores is a conditional write.
constexpr int kConditionalGame = 3;

Level LevelOfGame(int game) {
  return game == 0 || game == kConditionalGame ? Level::kQuorum : Level::kLocalQuorum;
}

}  // namespace

Task<void> Leaderboards::Play() {
  const int node = world_.AnyNode();
  const RequestPtr define = world_.NewRequest(node, Level::kQuorum, DefinitionOf("scores"));
  if (games_.empty()) {
    if (!(co_await world_.Send(define)).status.ok()) co_return;
  } else if (world_.Chance(0.2)) {
    define->text =
        world_.Chance(0.1)
            ? "DROP MATERIALIZED VIEW y.board"
            : "CREATE MATERIALIZED VIEW IF NOT EXISTS y.board AS SELECT * FROM y.scores WHERE p IS "
              "NOT NULL AND c IS NOT NULL AND v IS NOT NULL PRIMARY KEY (p, v, c)";
    (void)co_await world_.Send(define);
  }
  int game = world_.Chance(0.5) ? 0 : 1 + define->datacenter;
  if (world_.Has(Feature::kLwt) && world_.Chance(0.2)) game = kConditionalGame;
  std::vector<Task<void>> requests;
  for (int i = 0; i < 2; ++i) {
    requests.push_back(Score(node, game));
    requests.push_back(ReadBoard(node, game));
  }
  co_await base::WhenAll(std::move(requests));
}

Task<void> Leaderboards::Score(int node, int game) {
  co_await base::SleepFor(absl::Microseconds(world_.random().Between(0, 3000)));
  const Cell cell{.row = world_.random().Between(0, kPlayers - 1)};
  const int64_t score = world_.NextValue() * (world_.Chance(0.5) ? 1 : -1);
  const RequestPtr request = world_.NewRequest(
      node, LevelOfGame(game),
      base::StrCat("UPDATE y.scores SET v = ", score, " WHERE p = ", game, " AND c = ", cell.row,
                   game == kConditionalGame ? " IF v != 0" : ""));
  ModelOf(game).Add({.request = request, .cells = CellRange::Of(cell), .value = score});
  if ((co_await world_.Send(request)).status.ok()) ++world_.report().acknowledged;
}

Task<void> Leaderboards::ReadBoard(int node, int game) {
  const bool descends = world_.Chance(0.5);
  const RequestPtr request = world_.NewRequest(
      node, LevelOfGame(game),
      base::StrCat("SELECT c, v FROM y.board WHERE p = ", game, descends ? " ORDER BY v DESC" : "",
                   " LIMIT ", world_.Chance(0.5) ? kPlayers : 100));
  const bool was_dropped = MissesDropOfView(world_, node, "board");
  const Answer answer = co_await world_.Send(request);
  if (was_dropped && MissesDropOfView(world_, node, "board")) co_return;
  // A slow read can end its page early, and rows can move between pages.
  if (!answer.status.ok() || answer.pages > 1) co_return;
  ++world_.report().reads;
  Cells found;
  std::vector<int64_t> scores;
  for (const auto& row : answer.rows) {
    const int64_t score = found[{.row = NumberOf(row[0].value_or(""))}] =
        NumberOf(row[1].value_or(""));
    scores.push_back(descends ? -score : score);
  }
  std::string wrong = ModelOf(game).Check(*request, {}, found);
  if (found.size() != scores.size() || !std::ranges::is_sorted(scores))
    wrong = "a player is repeated or out of order: " + request->ToString();
  if (!wrong.empty()) world_.Violation("leaderboard: " + wrong);
}

}  // namespace tholos::sim::year

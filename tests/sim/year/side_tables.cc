#include "tests/sim/year/side_tables.h"

#include <algorithm>
#include <utility>

#include "base/async/when_all.h"
#include "base/strings.h"
#include "tests/sim/year/tables.h"

namespace tholos::sim::year {
namespace {

constexpr size_t kTallyDigits = 31;
constexpr size_t kTallyPartitions = 4;

// Increment number i goes to a partition and a row, and has a digit there.
std::string TallyKey(size_t i) {
  return base::StrCat("p = ", i % kTallyPartitions,
                      " AND c = ", i / kTallyPartitions / kTallyDigits);
}
size_t TallyShift(size_t i) { return 2 * (i / kTallyPartitions % kTallyDigits); }

}  // namespace

Task<void> SideTables::Create(absl::Duration grace) {
  const std::string rest =
      base::StrCat(", PRIMARY KEY (p, c)) WITH gc_grace_seconds = ", absl::ToInt64Seconds(grace),
                   TableOptions(world_));
  if (Has(Feature::kCounters))
    (void)co_await world_.Execute(
        "CREATE TABLE IF NOT EXISTS y.tally (p bigint, c bigint, n counter" + rest);
  if (Has(Feature::kTransactions))
    (void)co_await world_.Execute("CREATE TABLE IF NOT EXISTS y.pairs (p bigint, c bigint" + rest);
  if (Has(Feature::kViews))
    (void)co_await world_.Execute(
        "CREATE MATERIALIZED VIEW IF NOT EXISTS y.by_number AS SELECT * FROM y.vault WHERE p IS "
        "NOT NULL AND c IS NOT NULL PRIMARY KEY (c, p)");
}

Task<absl::Status> SideTables::Increment() {
  const size_t i = increments_.size();
  const RequestPtr request = increments_.emplace_back(
      world_.NewRequest(world_.AnyNode(), Level::kQuorum,
                        base::StrCat("UPDATE y.tally SET n = n + ", int64_t{1} << TallyShift(i),
                                     " WHERE ", TallyKey(i))));
  co_return (co_await world_.Send(request, {.timeout = absl::Milliseconds(700)})).status;
}

Task<absl::Status> SideTables::Transact() {
  const int64_t number = world_.NextValue();
  const int64_t first = world_.random().Between(0, kPartitions - 1);
  const int64_t second = (first + world_.random().Between(1, kPartitions - 1)) % kPartitions;
  std::string text = "BEGIN TRANSACTION ";
  for (const int64_t partition : {first, second})
    base::StrAppend(&text, "INSERT INTO y.pairs (p, c) VALUES (", partition, ", ", number, "); ");
  const RequestPtr request =
      world_.NewRequest(world_.AnyNode(), Level::kSerial, text + "COMMIT TRANSACTION");
  transactions_[number] = {request, {first, second}};
  co_return (co_await world_.Send(request)).status;
}

Task<void> SideTables::Write() {
  std::vector<Task<absl::Status>> writes;
  for (int i = 0; i < 6 && Has(Feature::kCounters); ++i) writes.push_back(Increment());
  for (int i = 0; i < 3 && Has(Feature::kTransactions); ++i) writes.push_back(Transact());
  // Each request has its outcome.
  (void)co_await base::WhenAll(std::move(writes));
}

Task<SideTables::Numbers> SideTables::Read(Level level, std::string select) {
  Answer answer;
  const auto attempt = [&]() -> Task<absl::Status> {
    answer = co_await world_.Send(world_.NewRequest(world_.AnyNode(), level, select));
    co_return answer.status;
  };
  co_await world_.Insist(select, attempt);
  Numbers numbers;
  for (const auto& row : answer.rows)
    if (row[0].has_value()) numbers.insert(NumberOf(*row[0]));
  co_return numbers;
}

void SideTables::Judge(const Request& request, int64_t times, bool whole) {
  const bool must_show = request.result == Result::kDone && (whole || request.began >= recovered_);
  if (times > (request.result == Result::kNotApplied ? 0 : 1) || (must_show && times == 0))
    world_.Violation(
        base::StrCat("after havoc a write shows ", times, " times: ", request.ToString()));
}

Task<void> SideTables::CheckCounters(bool whole) {
  for (size_t i = 0; i < 2 * kTallyPartitions; ++i)
    co_await world_.Insist("an increment after havoc", [this] { return Increment(); });
  std::map<std::string, int64_t> counts;
  for (size_t i = 0; i < increments_.size(); ++i) {
    const std::string key = TallyKey(i);
    if (!counts.contains(key)) {
      const Numbers found = co_await Read(Level::kAll, "SELECT n FROM y.tally WHERE " + key);
      counts[key] = found.empty() ? 0 : *found.begin();
    }
    Judge(*increments_[i], (counts[key] >> TallyShift(i)) & 3, whole);
  }
}

Task<void> SideTables::CheckTransactions(bool whole) {
  for (int i = 0; i < 4; ++i)
    co_await world_.Insist("a transaction after havoc", [this] { return Transact(); });
  // The first round completes what is open.
  std::array<Numbers, kPartitions> rows;
  for (int64_t i = 0; i < 2 * kPartitions; ++i) {
    rows[i % kPartitions] = co_await Read(
        Level::kSerial, base::StrCat("SELECT c FROM y.pairs WHERE p = ", i % kPartitions));
  }
  for (const auto& [number, each] : transactions_) {
    const bool has_first = rows[each.partitions[0]].contains(number);
    const bool has_second = rows[each.partitions[1]].contains(number);
    for (const bool has : {has_first, has_second}) Judge(*each.request, has ? 1 : 0, whole);
    if (has_first != has_second && (whole || each.request->began >= recovered_))
      world_.Violation("after havoc a transaction shows in part: " + each.request->ToString());
  }
}

Task<void> SideTables::Check(bool whole) {
  recovered_ = world_.now();
  if (Has(Feature::kCounters)) co_await CheckCounters(whole);
  if (Has(Feature::kTransactions)) co_await CheckTransactions(whole);
}

Task<absl::Status> SideTables::CompareView() {
  if (!Has(Feature::kViews)) co_return absl::OkStatus();
  const Numbers table = co_await Read(Level::kAll, "SELECT c FROM y.vault");
  const Numbers view = co_await Read(Level::kQuorum, "SELECT c FROM y.by_number");
  for (const int64_t number : view)
    if (!table.contains(number))
      world_.Violation(base::StrCat("after havoc only the view has the row ", number));
  for (const int64_t number : table)
    if (!view.contains(number))
      co_return absl::DataLossError(base::StrCat("the view lacks the row ", number));
  co_return absl::OkStatus();
}

}  // namespace tholos::sim::year

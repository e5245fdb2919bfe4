#include "tests/sim/workloads/bank.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_split.h"
#include "base/strings.h"
#include "data/key.h"
#include "data/types/elements.h"
#include "storage/engine.h"

namespace tholos::sim {
namespace {

using Level = coordinator::ConsistencyLevel;
using Result = absl::StatusOr<cql::QueryResult>;

constexpr int64_t kAccounts = 24;
constexpr int64_t kLeaseSeconds = 5000;
constexpr absl::Duration kBankTimeout = absl::Seconds(2);

std::vector<int64_t> ListAt(const Rows& rows, size_t column) {
  const data::DataType type = data::DataType::List(data::DataType(data::TypeId::kBigint), false);
  std::vector<int64_t> numbers;
  if (const data::Value& list = rows.rows[0][column]) {
    for (const std::string_view element : data::ElementsOf(type, *list))
      numbers.push_back(data::DecodeBigint(element));
  }
  return numbers;
}

}  // namespace

std::string Bank::Opening() {
  std::string text =
      "BEGIN UNLOGGED BATCH USING TIMESTAMP 1 UPDATE t.bank SET log = '' WHERE p = 1; ";
  for (int64_t c = 0; c < kAccounts; ++c)
    base::StrAppend(&text, "INSERT INTO t.bank (p, c, balance, pad) VALUES (1, ", c, ", 0, '",
                    std::string(400, 'x'), "'); ");
  return text + "APPLY BATCH";
}

cql::QueryOptions Bank::OptionsAt(Level level) const {
  cql::QueryOptions options = AtLevel(level);
  options.serial_consistency = options_.serial;
  return options;
}

void Bank::Act(Done done) {
  const double choice = random_.Unit();
  if (choice < 0.5) return BeginTransfer(std::move(done));
  if (choice < 0.65) return Audit(std::move(done));
  if (choice < 0.85) return Sum(std::move(done));
  const std::string text =
      choice < 0.92 ? base::StrCat("UPDATE t.bank USING TTL ", kLeaseSeconds,
                                   " SET lease = 1 WHERE p = 1 IF lease = null")
                    : base::StrCat("UPDATE t.bank SET pad = '", std::string(17 << 10, 'x'),
                                   "' WHERE p = 1 AND c = 0 IF EXISTS");
  cluster_.Query(options_.pick_node(), text, OptionsAt(Level::kOne), kBankTimeout,
                 [done = std::move(done)](const Result& result) { done(result.status()); });
}

void Bank::BeginTransfer(Done done) {
  const int64_t number = next_number_++;
  const uint64_t from = random_.Below(kAccounts / 2);
  const Level level =
      random_.Chance(0.3) ? Level::kAll : coordinator::QuorumLevelOf(options_.serial);
  Transfer transfer{
      number,
      base::StrCat("BEGIN BATCH UPDATE t.bank SET balance = balance-1 WHERE p = 1 AND c = ", from,
                   " IF EXISTS; UPDATE t.bank SET balance = balance + 1, log = log + '", number,
                   " ', tail = tail + [", number, "], head = [", number,
                   "] + head WHERE p = 1 AND c = ", kAccounts - 1 - from,
                   " IF EXISTS; INSERT INTO t.bank (p, c) VALUES (1, ", number, "); APPLY BATCH"),
      OptionsAt(level)};
  if (options_.request_ids && random_.Chance(0.6))
    transfer.options.request_id = base::Uuid::Random(random_);
  Send(std::move(transfer), std::move(done));
}

void Bank::Send(Transfer transfer, Done done) {
  constexpr int kAttemptsMax = 3;
  ++transfer.attempts;
  cluster_.Query(
      options_.pick_node(), transfer.text, transfer.options, kBankTimeout,
      [this, transfer, done = std::move(done)](const Result& result) {
        if (absl::IsInvalidArgument(result.status()))
          options_.violation("a valid transfer is refused: " + result.status().ToString());
        if (absl::IsUnavailable(result.status()) && transfer.attempts == 1) {
          refused_.insert(transfer.number);
        } else if (result.ok()) {
          applied_.insert(transfer.number);
          for (const int n : cluster_.InUse()) {
            if (transfer.options.consistency == Level::kAll && cluster_.serving(n) &&
                cluster_.machine(n).running())
              cluster_.machine(n).Spawn(CheckReceipt(n, transfer.number));
          }
        } else if (transfer.options.request_id.has_value() && transfer.attempts < kAttemptsMax) {
          return Send(transfer, done);
        }
        done(result.status());
      });
}

// Only a ring that never changes tells every node whether it is a replica.
base::Task<void> Bank::CheckReceipt(int n, int64_t number) {
  node::Node* const node = cluster_.node(n);
  if (node == nullptr || options_.ring_changes) co_return;
  const ring::ClusterState::Ptr state = node->cluster();
  const auto table = state->schema().FindTable("t", "bank");
  const data::DecoratedKey key = data::DecoratedKey::Of(data::EncodeInt(1));
  if (table == nullptr ||
      std::ranges::count((*state->FindTokenReplicas("t", key.token))->natural, node->id()) == 0)
    co_return;
  const std::string row = *data::EncodeClustering(*table, {data::EncodeBigint(number)});
  data::ReadCommand command{.table = table->id, .key = key, .now_seconds = 1};
  command.slices.push_back({row, data::Behind(row)});
  const auto found = co_await node->engine().Read(std::move(command), base::Deadline::Infinite());
  if (found.ok() && (found->partitions.empty() || found->partitions[0].rows.empty()))
    options_.violation(
        base::StrCat("transfer ", number, " was applied at ALL, and n", n, " lacks it"));
}

void Bank::Sum(Done done) {
  const std::vector<std::string> selects = {
      "SELECT balance FROM t.bank WHERE p = 1 AND c < 1000",
      "SELECT sum(balance) FROM t.bank WHERE p = 1",
      "SELECT balance FROM t.bank WHERE p = 1 AND balance > -1000000 ALLOW FILTERING"};
  const std::string& text = selects[random_.Below(selects.size())];
  cluster_.Query(options_.pick_node(), text, AtLevel(options_.serial), kBankTimeout,
                 [this, text, done = std::move(done)](const Result& result) {
                   const Rows rows = result.ok() ? RowsOf(*result) : Rows();
                   uint64_t sum = 0;
                   for (size_t i = 0; i < rows.rows.size(); ++i)
                     sum += BigintAt(rows, i, 0).value_or(0);
                   if (sum != 0 && rows.paging_state.empty())
                     options_.violation(text + " shows half of a transfer");
                   done(result.status());
                 });
}

void Bank::Audit(Done done) {
  cluster_.Query(options_.pick_node(),
                 "SELECT log, tail, head, writetime(log), writetime(lease), CAST(ttl(lease) AS "
                 "bigint) FROM t.bank WHERE p = 1 LIMIT 1",
                 AtLevel(options_.serial), kBankTimeout,
                 [this, before = applied_, done = std::move(done)](const Result& result) {
                   if (const Rows rows = result.ok() ? RowsOf(*result) : Rows(); !rows.rows.empty())
                     CheckStatics(rows, before);
                   done(result.status());
                 });
}

void Bank::CheckStatics(const Rows& rows, const std::set<int64_t>& applied_before) {
  std::vector<int64_t> order;
  std::set<int64_t> seen;
  const std::string log = TextAt(rows, 0, 0);
  for (const auto word : absl::StrSplit(log, ' ', absl::SkipEmpty())) {
    const int64_t number = order.emplace_back(std::stoll(std::string(word)));
    if (!seen.insert(number).second)
      return options_.violation(base::StrCat("transfer ", number, " was applied twice"));
    if (refused_.contains(number))
      return options_.violation(base::StrCat("transfer ", number, " was refused and applied"));
  }
  if (!std::ranges::includes(seen, applied_before))
    return options_.violation("an applied transfer is missing");
  std::vector<int64_t> head = ListAt(rows, 2);
  std::ranges::reverse(head);
  if (ListAt(rows, 1) != order || head != order)
    return options_.violation("a list is not in the order of the transfers");
  const std::optional<uint64_t> left = BigintAt(rows, 0, 5);
  if (!left.has_value()) return;
  const uint64_t now = (BigintAt(rows, 0, 4).value_or(0) / 1'000'000) + kLeaseSeconds - *left;
  if (*left > kLeaseSeconds || now < BigintAt(rows, 0, 3).value_or(0) / 1'000'000)
    options_.violation("a lease is younger than the order of the transactions allows");
}

}  // namespace tholos::sim

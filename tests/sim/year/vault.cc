#include "tests/sim/year/vault.h"

#include <algorithm>
#include <utility>

#include "base/async/when_all.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "node/grpc/repair_calls.h"
#include "proto/tholos/v1/admin.pb.h"
#include "tests/sim/world/ring_operator.h"
#include "tests/sim/year/tables.h"
#include "tests/sim/year/watchers.h"

namespace tholos::sim::year {
namespace {

constexpr int64_t kVaultPartitions = 24;
// No run takes this long after the table was created, but a wrong clock can be further ahead.
constexpr int64_t kVaultTtlSeconds = int64_t{40} * 86400;
constexpr Micros kYearsAgo = kNewYear - kSecond * 86400 * 2000;

std::string VaultValue() { return std::string(60, 'v'); }

}  // namespace

Task<void> Vault::Create(absl::Duration grace) {
  (void)co_await world_.Execute(base::StrCat(
      "CREATE TABLE IF NOT EXISTS y.vault (p bigint, c bigint, v text, PRIMARY KEY (p, c)) WITH "
      "compression = {'class': 'LZ4Compressor', 'chunk_length_in_kb': 1} AND gc_grace_seconds = ",
      absl::ToInt64Seconds(grace), TableOptions(world_)));
  if (world_.Has(Feature::kIndexes))
    (void)co_await world_.Execute("CREATE INDEX IF NOT EXISTS ON y.vault (v)");
  schema_ = world_.Metadata()->schema;
  table_ = schema_->FindTable(kKeyspace, kTable)->id;
}

Task<void> Vault::Write(int64_t number, bool again) {
  Row& row = rows_.at(number);
  row.request = world_.NewRequest(
      world_.AnyNode(), world_.Pick<Level>({Level::kOne, Level::kLocalQuorum, Level::kQuorum}),
      base::StrCat("INSERT INTO y.vault (p, c, v) VALUES (", row.partition, ", ", number, ", '",
                   VaultValue(), "') USING TIMESTAMP ", row.timestamp, " AND TTL ",
                   row.expires ? kVaultTtlSeconds : 0));
  const Answer answer = co_await world_.Send(row.request, {.timeout = absl::Milliseconds(700)});
  if (answer.status.ok() && !again) kept_.insert(number);
}

Task<void> Vault::Insert(int rows, bool with_ttl) {
  std::vector<Task<void>> writes;
  for (int i = 0; i < rows; ++i) {
    const int64_t number = world_.NextValue();
    rows_[number] = {.partition = world_.random().Between(1, kVaultPartitions),
                     .timestamp = world_.Chance(0.2) ? kYearsAgo + number : world_.now(),
                     .expires = with_ttl && world_.Chance(0.3)};
    writes.push_back(Write(number, /*again=*/false));
  }
  co_await base::WhenAll(std::move(writes));
}

// The oldest timestamp that deletes the row leaves only the tombstone's local time to protect it.
Task<void> Vault::Erase(int64_t number) {
  Row& row = rows_.at(number);
  row.request =
      world_.NewRequest(world_.AnyNode(), Level::kQuorum,
                        base::StrCat("DELETE FROM y.vault USING TIMESTAMP ",
                                     world_.Chance(0.5) ? row.timestamp + 1 : world_.now(),
                                     " WHERE p = ", row.partition, " AND c = ", number));
  const Answer answer = co_await world_.Send(row.request, {.timeout = absl::Milliseconds(700)});
  if (answer.status.ok()) deleted_.insert(number);
}

Task<void> Vault::Delete(int rows) {
  std::vector<Task<void>> deletes;
  for (int i = 0; i < rows && !settled_.empty(); ++i) {
    const int64_t number = world_.Pick(std::vector(settled_.begin(), settled_.end()));
    settled_.erase(number);
    if (rows_.at(number).timestamp >= kNewYear && kept_.erase(number) > 0)
      deletes.push_back(Erase(number));
  }
  co_await base::WhenAll(std::move(deletes));
}

Task<void> Vault::WriteDeletedRowsAgain() {
  std::vector<Task<void>> writes;
  for (const int64_t number : std::exchange(deleted_, {}))
    writes.push_back(Write(number, /*again=*/true));
  co_await base::WhenAll(std::move(writes));
}

std::set<int64_t> Vault::ForgetRowsWithTtl() {
  Rows expiring;
  for (const auto& [number, row] : rows_) {
    if (!row.expires) continue;
    kept_.erase(number);
    expiring.insert(number);
  }
  return expiring;
}

Vault::Rows Vault::LiveRows(const std::vector<data::Partition>& partitions) {
  const auto table = schema_->FindTable(table_);
  const int64_t now = world_.now() / kSecond;
  Rows live;
  for (const data::Partition& partition : partitions) {
    for (const data::Row& row : partition.rows) {
      if (row.liveness.LiveAt(now) && !row.cells.empty() && row.cells[0].LiveAt(now))
        live.insert(NumberOf(data::DecodeClustering(*table, row.clustering)->front()));
    }
  }
  return live;
}

Census Vault::CensusOf(int n) {
  const std::string directory = world_.cluster().DataDirectory(n);
  return {CopyDirectory(world_.cluster().machine(n).files().image(), directory),
          directory,
          schema_,
          table_,
          /*intact_files_only=*/false,
          world_.keyring()};
}

Task<std::map<int, Vault::Rows>> Vault::Count(Disks disks, bool intact_files_only) {
  std::map<int, Rows> nodes;
  for (auto& [n, census] : disks) {
    census.intact_files_only = intact_files_only;
    const auto partitions = co_await TakeCensus(world_.driver(), std::move(census));
    THOLOS_CHECK(partitions.ok()) << "n" << n << ": " << partitions.status();
    nodes[n] = LiveRows(*partitions);
  }
  co_return nodes;
}

// A replica that is leaving may have handed its copy over before the fault, and cannot know of the fault.
std::vector<int> Vault::KeepersOf(const cluster::Metadata& metadata,
                                  const ring::ClusterState& state, int64_t number) {
  const ring::TokenReplicas& replicas = **state.FindTokenReplicas(
      kKeyspace, data::TokenOf(data::EncodeBigint(rows_.at(number).partition)));
  std::vector<int> machines;
  for (int n = 0; n < world_.cluster().size(); ++n) {
    const ring::NodeId id = MemberOf(metadata, n).value_or(ring::NodeId());
    if (std::ranges::count(replicas.natural, id) > std::ranges::count(replicas.leaving, id))
      machines.push_back(n);
  }
  return machines;
}

void Vault::Fail(const std::string& what, int64_t number, const std::map<int, Rows>& nodes) {
  std::string text = base::StrCat(what, ": ", rows_.at(number).request->ToString(), "; it is on");
  for (const auto& [n, rows] : nodes)
    if (rows.contains(number)) base::StrAppend(&text, " n", n);
  world_.Violation(text.ends_with("on") ? text + " no node" : text);
}

Task<void> Vault::Suffer(cluster::Metadata::Ptr metadata, NodeSet victims, NodeSet lost,
                         std::function<void()> fault) {
  const ring::ClusterState::Ptr state = metadata->State();
  Disks before;
  for (int n = 0; n < world_.cluster().size(); ++n)
    if (MemberOf(*metadata, n).has_value()) before[n] = CensusOf(n);
  fault();
  struck_ |= victims | lost;
  Disks after;
  for (const int n : world_.cluster().InUse())
    if ((lost & Only(n)) == 0) after[n] = CensusOf(n);

  const std::map<int, Rows> had = co_await Count(std::move(before), /*intact_files_only=*/false);
  const std::map<int, Rows> have = co_await Count(std::move(after), /*intact_files_only=*/true);
  for (const int64_t number : kept_) {
    if (std::ranges::none_of(had, [number](const auto& of) { return of.second.contains(number); }))
      Fail("the last copy of a row was removed", number, had);
  }
  std::erase_if(kept_, [&](int64_t number) {
    return std::ranges::none_of(KeepersOf(*metadata, *state, number), [&](int n) {
      return have.contains(n) && have.at(n).contains(number);
    });
  });
  // A replica that has got its range since the last passes has no proof yet, so it cannot be the only witness of a deletion.
  const cluster::Metadata::Ptr passed = metadata_at_ok_ != nullptr ? metadata_at_ok_ : metadata;
  const ring::ClusterState::Ptr passed_state = passed->State();
  std::erase_if(deleted_, [&](int64_t number) {
    const auto is_witness = [&](int n) {
      return (struck_ & Only(n)) == 0 && have.contains(n) && !have.at(n).contains(number);
    };
    return std::ranges::none_of(KeepersOf(*metadata, *state, number), is_witness) ||
           std::ranges::none_of(KeepersOf(*passed, *passed_state, number), is_witness);
  });
}

Task<absl::Status> Vault::AskForStatus() {
  for (const int n : world_.cluster().InUse()) {
    v1::GetRepairStatusResponse status;
    THOLOS_CO_RETURN_IF_ERROR(co_await world_.Call(
        n, [&](node::Node& node) { return node::FillRepairStatus(node, status); }));
    if (world_.cluster().Gauge(n, "tholos_hints_bytes") > 0)
      co_return absl::UnavailableError(base::StrCat("n", n, " has hints"));
    for (const v1::TableRepairStatus& table : status.tables()) {
      const bool waits = table.table() == kTable && (table.overdue() || !table.problem().empty());
      if (waits || !table.incomplete().empty())
        co_return absl::UnavailableError(base::StrCat("n", n, " has ", table.ShortDebugString()));
    }
  }
  co_return absl::OkStatus();
}

Task<absl::Status> Vault::CheckIfOk() {
  THOLOS_CO_RETURN_IF_ERROR(co_await AskForStatus());
  std::map<int, Rows> nodes;
  for (const int n : world_.cluster().InUse()) {
    THOLOS_CO_RETURN_IF_ERROR(co_await world_.Call(n, [&](node::Node& node) -> Task<absl::Status> {
      THOLOS_CO_ASSIGN_OR_RETURN(const auto all, co_await ReadWholeTable(node.engine(), table_));
      nodes[n] = LiveRows(all);
      co_return absl::OkStatus();
    }));
  }
  const Answer answer = co_await world_.Send(world_.NewRequest(
      world_.AnyNode(), Level::kOne,
      base::StrCat("SELECT c, v FROM y.vault", world_.Sometimes(Feature::kIndexes, 0.7)
                                                   ? base::StrCat(" WHERE v = '", VaultValue(), "'")
                                                   : "")));
  THOLOS_CO_RETURN_IF_ERROR(answer.status);
  Rows read;
  for (const auto& row : answer.rows)
    if (row[1].has_value()) read.insert(NumberOf(row[0].value_or("")));
  const cluster::Metadata::Ptr metadata = world_.Metadata();
  const ring::ClusterState::Ptr state = metadata->State();
  for (const auto& [number, row] : rows_) {
    const std::vector<int> replicas = KeepersOf(*metadata, *state, number);
    size_t copies = 0;
    for (const int n : replicas) copies += nodes[n].count(number);
    if (copies == 0 && kept_.contains(number))
      Fail("the last copy of a row was removed", number, nodes);
    if (copies > 0 && copies < replicas.size())
      Fail("all nodes report ok, and the replicas of a row differ", number, nodes);
    if (copies > 0 && deleted_.contains(number)) Fail("a deleted row is back", number, nodes);
    if (read.contains(number) ? deleted_.contains(number) : kept_.contains(number))
      Fail("all nodes report ok, and a read at ONE is wrong about a row", number, nodes);
  }
  settled_ = kept_;
  struck_ = 0;
  metadata_at_ok_ = metadata;
  co_return absl::OkStatus();
}

}  // namespace tholos::sim::year

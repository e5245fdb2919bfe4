#include "cluster/truncation.h"

#include "base/errors.h"
#include "base/strings.h"
#include "data/schema/staging.h"
#include "data/schema/views.h"
#include "replica/decisions.h"
#include "ring/quorums.h"

namespace tholos::cluster {
namespace {

absl::Status CheckNoQuorumIsDown(const Metadata& now, const std::vector<std::string>& keyspaces,
                                 const absl::flat_hash_set<ring::NodeId>& down,
                                 std::string_view refusal) {
  if (keyspaces.empty() || down.empty()) return absl::OkStatus();
  const std::string keyspace = KeyspaceLeftBehind(*now.State(), keyspaces, down);
  if (keyspace.empty()) return absl::OkStatus();
  const auto all = static_cast<uint32_t>(now.members.size());
  return base::MakeRequestError(
      {.kind = base::RequestErrorKind::kUnavailable,
       .write = true,
       .consistency = "ALL",
       .required = all,
       .alive = all - static_cast<uint32_t>(down.size())},
      base::StrCat(refusal, ": the nodes that are down (", down.size(), " of ", all,
                   ") are a quorum of the replicas of part of keyspace ", keyspace,
                   ", and could still accept writes for the old table. Start or remove them"));
}

}  // namespace

std::vector<std::string> TruncatedKeyspaces(const data::Schema& before, const data::Schema& next) {
  std::vector<std::string> keyspaces;
  for (const auto& table : before.tables()) {
    const auto same_id = next.FindTable(table->id);
    const bool restored = same_id != nullptr && same_id->name != table->name;
    if (restored || next.FindTruncatedTable(table->id) != nullptr)
      keyspaces.push_back(table->keyspace);
  }
  return keyspaces;
}

std::vector<std::string> KeyspacesOfRecreatedTables(const data::Schema& before,
                                                    const data::Schema& next) {
  std::vector<std::string> keyspaces;
  for (const auto& table : next.tables()) {
    const bool is_hidden = table->name == replica::kDecisionsTable ||
                           data::IsStagingName(table->name) || data::IsEntriesName(table->name);
    if (!is_hidden && before.FindTable(table->keyspace, table->name) == nullptr &&
        before.HasDropped(table->keyspace, table->name, table->id))
      keyspaces.push_back(table->keyspace);
  }
  return keyspaces;
}

std::string KeyspaceLeftBehind(const ring::ClusterState& state,
                               const std::vector<std::string>& keyspaces,
                               const absl::flat_hash_set<ring::NodeId>& nodes) {
  for (const std::string& keyspace : keyspaces) {
    if (ring::AreAQuorum(state, keyspace, nodes)) return keyspace;
  }
  return "";
}

absl::Status CheckTruncation(const Metadata& now, const std::vector<std::string>& keyspaces,
                             const absl::flat_hash_set<ring::NodeId>& down) {
  if (keyspaces.empty()) return absl::OkStatus();
  return CheckNoQuorumIsDown(now, keyspaces, down, "nothing was truncated");
}

absl::Status CheckRecreation(const Metadata& now, const std::vector<std::string>& keyspaces,
                             const absl::flat_hash_set<ring::NodeId>& down) {
  return CheckNoQuorumIsDown(
      now, keyspaces, down,
      "the table was not created, because one of its name or its keyspace was dropped before");
}

}  // namespace tholos::cluster

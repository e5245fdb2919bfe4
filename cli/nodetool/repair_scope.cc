#include "cli/nodetool/repair_scope.h"

#include <algorithm>
#include <limits>
#include <set>

#include "absl/strings/str_cat.h"

namespace tholos::cli::nodetool {
namespace {

constexpr int64_t kLowestToken = std::numeric_limits<int64_t>::min();

// Returns the option that excludes `node`, or null.
const char* OptionThatExcludes(const Arguments& arguments, const pb::RingEntry& self,
                               const pb::RingEntry& node) {
  const auto omits = [&arguments](const char* option, const std::string& value) {
    return arguments.Has(option) && std::ranges::count(arguments.Values(option), value) == 0;
  };
  if (arguments.Has("-local") && node.datacenter() != self.datacenter()) return "-local";
  if (omits("-dc", node.datacenter())) return "-dc";
  const std::string& address = node.address();
  if (omits("-hosts", address) && omits("-hosts", address.substr(0, address.rfind(':'))))
    return "-hosts";
  return arguments.Has("-force") && !node.up() ? "-force" : nullptr;
}

void CheckNoReplicaIsExcluded(const Arguments& arguments, const pb::RingEntry& self,
                              const pb::GetRingResponse& ring) {
  std::set<std::string> peers;
  for (const pb::RingEntry& entry : ring.entries()) {
    if (std::ranges::count(entry.replicas(), self.address()) > 0)
      peers.insert(entry.replicas().begin(), entry.replicas().end());
  }
  for (const pb::RingEntry& node : ring.entries()) {
    const char* option =
        peers.contains(node.address()) ? OptionThatExcludes(arguments, self, node) : nullptr;
    if (option == nullptr) continue;
    throw UsageError(absl::StrCat(
        option, " leaves out the replica ", node.address(),
        ", but a repair compares all replicas of a range. Run it without ", option,
        " when all are up. It sends only hashes and the rows that differ",
        arguments.Has("-hosts") ? ". Give hosts as 'nodetool status' shows them" : ""));
  }
}

// The owner of a token need not be a replica, if the keyspace is not in its datacenter.
bool IsFirstReplica(const std::string& host_id, const pb::GetRingResponse& ring, int index) {
  for (int step = 0; step < ring.entries_size(); ++step) {
    const pb::RingEntry& owner = ring.entries((index + step) % ring.entries_size());
    if (std::ranges::count(ring.entries(index).replicas(), owner.address()) > 0)
      return owner.host_id() == host_id;
  }
  return false;
}

}  // namespace

std::vector<pb::RepairRangeRequest> RangesToRepair(const std::string& host_id,
                                                   const Arguments& arguments,
                                                   const pb::GetRingResponse& ring) {
  const auto& entries = ring.entries();
  const auto self = std::ranges::find(entries, host_id, &pb::RingEntry::host_id);
  if (self != entries.end()) CheckNoReplicaIsExcluded(arguments, *self, ring);
  std::vector<pb::RepairRangeRequest> ranges;
  const auto add = [&ranges](int64_t start, int64_t end) {
    ranges.emplace_back().set_start(start);
    ranges.back().set_end(end);
  };
  // As in Cassandra, tokens go before -pr.
  if (!arguments.Has("-pr") || arguments.Has("-st") || arguments.Has("-et")) {
    add(arguments.Number("-st").value_or(arguments.Has("-et") ? kLowestToken : 0),
        arguments.Number("-et").value_or(arguments.Has("-st") ? kLowestToken : 0));
    ranges.back().set_host_id(host_id);
    return ranges;
  }
  for (int i = 0; i < entries.size(); ++i) {
    if (!IsFirstReplica(host_id, ring, i)) continue;
    if (i == 0) add(entries[entries.size() - 1].token(), kLowestToken);
    add(i == 0 ? kLowestToken : entries[i - 1].token(), entries[i].token());
  }
  return ranges;
}

}  // namespace tholos::cli::nodetool

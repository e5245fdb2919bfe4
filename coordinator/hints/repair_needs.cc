#include "coordinator/hints/repair_needs.h"

#include <algorithm>
#include <limits>

#include "base/coding.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/hints/hint_targets.h"
#include "coordinator/system_schema.h"

namespace tholos::coordinator {
namespace {

constexpr size_t kIdBytes = 16;
constexpr data::Token kLastToken = std::numeric_limits<data::Token>::max();

std::string KeyOf(const ring::NodeId& node, const data::TableId& table, data::Token end) {
  std::string key(node.AsBytes());
  key.append(table.AsBytes());
  base::PutFixed64(&key, static_cast<uint64_t>(end));
  return key;
}

data::Token LastOf(data::Token end) { return end == data::kMinToken ? kLastToken : end; }

}  // namespace

RepairNeeds::RepairNeeds(Deps deps)
    : deps_(deps),
      table_(deps.engine, RepairNeededTable()),
      gauge_(deps.metrics.AddGauge("tholos_repair_needed_ranges",
                                   "Ranges of nodes for which hints were dropped")) {}

base::Task<absl::Status> RepairNeeds::Load() {
  last_noted_ = static_cast<uint64_t>(deps_.clock.WallMicros());
  return table_.ForEach([this](const replica::OwnTable::Entry& entry) {
    const auto node = base::Uuid::FromBytes(entry.key.substr(0, kIdBytes));
    base::Reader in(entry.value);
    base::Uuid table;
    for (uint8_t& byte : table.bytes) byte = in.U8();
    Mark mark{.start = static_cast<data::Token>(in.Fixed64()), .noted = last_noted_};
    const auto end = static_cast<data::Token>(in.Fixed64());
    if (!node.ok() || !in.ok()) return;
    mark.why = std::string(in.Raw(std::min(in.rest().find('\0'), in.remaining())));
    mark.since_micros = mark.stored = entry.timestamp;
    if (in.remaining() == 1 + sizeof(int64_t) && in.U8() == 0)
      mark.since_micros = static_cast<int64_t>(in.Fixed64());
    last_micros_ = std::max(last_micros_, mark.stored);
    Add(*node, table, LastOf(end), std::move(mark));
  });
}

RepairNeeds::Mark* RepairNeeds::Find(const ring::NodeId& node, const data::TableId& table,
                                     data::Token token) {
  for (const data::TableId& either : {data::TableId(), table}) {
    const auto ranges = known_.find({node, either});
    if (ranges == known_.end()) continue;
    const auto range = ranges->second.lower_bound(token);
    if (range != ranges->second.end() && range->second.start < token) return &range->second;
  }
  return nullptr;
}

void RepairNeeds::NoteWrite(const ring::NodeId& node, const replica::Write& write,
                            std::string_view why, std::optional<int64_t> made_micros) {
  const int64_t since = made_micros.value_or(deps_.clock.WallMicros());
  const ring::ClusterState::Ptr state = deps_.cluster.Get();
  if (const auto nodes = NodesOfDatacenterTarget(*state, node); !nodes.empty()) {
    for (const ring::NodeId& each : ReplicasAmong(nodes, *state, write.table, write.token))
      NoteWrite(each, write, why, since);
    return;
  }
  if (deps_.executor.current_shard() == 0)
    return NoteToken(node, write.table, write.token, why, since);
  deps_.executor.shard(0).Post([this, node, table = write.table, token = write.token,
                                why = std::string(why),
                                since] { NoteToken(node, table, token, why, since); });
}

void RepairNeeds::NoteAll(const ring::NodeId& node, std::string_view why,
                          std::optional<int64_t> since_micros) {
  const int64_t since = since_micros.value_or(deps_.clock.WallMicros());
  if (const auto nodes = NodesOfDatacenterTarget(*deps_.cluster.Get(), node); !nodes.empty()) {
    for (const ring::NodeId& each : nodes) NoteAll(each, why, since);
    return;
  }
  if (deps_.executor.current_shard() == 0)
    return Note(node, data::TableId(), data::TokenRange(), why, since);
  deps_.executor.shard(0).Post([this, node, why = std::string(why), since] {
    Note(node, data::TableId(), data::TokenRange(), why, since);
  });
}

void RepairNeeds::NoteToken(const ring::NodeId& node, const data::TableId& table, data::Token token,
                            std::string_view why, int64_t since_micros) {
  if (Mark* mark = Find(node, table, token);
      mark != nullptr && mark->since_micros <= since_micros) {
    mark->noted = ++last_noted_;
    return;
  }
  if (count_ >= kRangesMax) return NoteAll(node, why, since_micros);
  Note(node, table, RangeOf(table, token), why, since_micros);
}

// The range between two tokens of the ring that it lies in; all of it if the table is gone.
data::TokenRange RepairNeeds::RangeOf(const data::TableId& table, data::Token token) const {
  const ring::ClusterState::Ptr state = deps_.cluster.Get();
  const auto schema = state->schema().FindTable(table);
  if (schema == nullptr) return {};
  const auto ranges = state->Ranges(schema->keyspace);
  if (!ranges.ok()) return {};
  for (const ring::RangeReplicas& each : *ranges) {
    if (each.range.Contains(token)) return each.range;
  }
  return {};
}

bool RepairNeeds::Add(const ring::NodeId& node, const data::TableId& table, data::Token end,
                      Mark mark) {
  const auto [it, added] = known_[{node, table}].try_emplace(end, std::move(mark));
  if (added) {
    gauge_.Set(static_cast<int64_t>(++count_));
  } else {
    it->second.noted = ++last_noted_;
  }
  return added;
}

void RepairNeeds::Note(const ring::NodeId& node, const data::TableId& table,
                       const data::TokenRange& range, std::string_view why, int64_t since_micros) {
  const bool added = Add(node, table, LastOf(range.end),
                         {range.start, since_micros, std::string(why), ++last_noted_});
  Mark& mark = known_.at({node, table}).at(LastOf(range.end));
  if (!added && mark.since_micros <= since_micros) return;
  mark.since_micros = std::min(mark.since_micros, since_micros);
  // Above what was cleared, also if the clock stands still.
  mark.stored = last_micros_ = std::max(last_micros_ + 1, deps_.clock.WallMicros());
  scope_.Spawn(Store(node, table, {mark.start, range.end}, mark));
}

void RepairNeeds::Adopt(const RepairNeed& need) {
  if (count_ >= kRangesMax) return NoteAll(need.node, need.why, need.since_micros);
  Note(need.node, need.table, need.range, need.why, need.since_micros);
}

std::vector<RepairNeed> RepairNeeds::List() const {
  std::vector<RepairNeed> needs;
  for (const auto& [key, ranges] : known_) {
    for (const auto& [end, mark] : ranges) {
      needs.push_back({.node = key.first,
                       .table = key.second,
                       .range = {mark.start, end == kLastToken ? data::kMinToken : end},
                       .since_micros = mark.since_micros,
                       .why = mark.why,
                       .noted = mark.noted});
    }
  }
  return needs;
}

base::Task<absl::Status> RepairNeeds::Clear(RepairNeed need) {
  const auto ranges = known_.find({need.node, need.table});
  const data::Token end = LastOf(need.range.end);
  const auto found = ranges == known_.end() ? Ranges::iterator() : ranges->second.find(end);
  if (ranges == known_.end() || found == ranges->second.end() ||
      found->second.start != need.range.start) {
    co_return absl::NotFoundError("no such range needs repair");
  }
  if (found->second.noted > need.noted)
    co_return absl::AbortedError("more writes of the range were dropped since it was listed");
  // Noted meanwhile, it is a new one.
  Mark mark = std::move(found->second);
  ranges->second.erase(found);
  gauge_.Set(static_cast<int64_t>(--count_));
  const absl::Status cleared = co_await table_.Remove(KeyOf(need.node, need.table, need.range.end),
                                                      mark.stored, deps_.clock.WallSeconds());
  if (!cleared.ok()) Add(need.node, need.table, end, std::move(mark));
  co_return cleared;
}

base::Task<void> RepairNeeds::Store(ring::NodeId node, data::TableId table, data::TokenRange range,
                                    Mark mark) {
  const auto schema = deps_.cluster.Get()->schema().FindTable(table);
  deps_.log.Warning(
      "hints", base::StrCat("node ", node.ToString(), " needs repair of ",
                            schema == nullptr ? "all tables" : schema->QualifiedName(), " in (",
                            range.start, ", ", range.end, "]: ", mark.why));
  std::string value(table.AsBytes());
  base::PutFixed64(&value, static_cast<uint64_t>(range.start));
  base::PutFixed64(&value, static_cast<uint64_t>(range.end));
  value.append(mark.why);
  base::PutU8(&value, 0);
  base::PutFixed64(&value, static_cast<uint64_t>(mark.since_micros));
  const absl::Status stored =
      co_await table_.Put({KeyOf(node, table, range.end), std::move(value), mark.stored});
  if (!stored.ok()) {
    deps_.log.Error("hints", base::StrCat("the need of repair is not on disk: ",
                                          base::ToStd(stored.message())));
  }
}

}  // namespace tholos::coordinator

#include "backup/log_index.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <set>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "backup/text.h"
#include "base/status_macros.h"
#include "ring/quorums.h"

namespace tholos::backup {
namespace {

struct LogKey {
  ring::NodeId node;
  int64_t micros = 0;
  std::string rest;  // between the first time and the kind
  std::string kind;
};

std::optional<LogKey> ParseLogKey(std::string_view key) {
  const std::vector<std::string> path = absl::StrSplit(base::ToAbsl(key), '/');
  if (path.size() != 4) return std::nullopt;
  const auto node = base::Uuid::Parse(path[2]);
  const std::pair<std::string, std::string> file = absl::StrSplit(path[3], absl::MaxSplits('.', 1));
  const std::pair<std::string, std::string> name =
      absl::StrSplit(file.first, absl::MaxSplits('-', 1));
  int64_t micros = 0;
  if (!node.ok() || !absl::SimpleAtoi(name.first, &micros)) return std::nullopt;
  return LogKey{*node, micros, name.second, file.second};
}

// Returns `to` and the part's number.
std::optional<std::pair<int64_t, uint32_t>> ParseRoundKey(const LogKey& key) {
  const std::pair<std::string, std::string> words =
      absl::StrSplit(key.rest, absl::MaxSplits('-', 1));
  std::pair<int64_t, uint32_t> parsed;
  if ((key.kind != "part" && key.kind != "last") || !absl::SimpleAtoi(words.first, &parsed.first) ||
      !absl::SimpleAtoi(words.second, &parsed.second) || parsed.first <= key.micros) {
    return std::nullopt;
  }
  return parsed;
}

Task<absl::StatusOr<cluster::Metadata>> ReadState(Store& store, std::string key) {
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string bytes, co_await GetWhole(store, key));
  THOLOS_CO_ASSIGN_OR_RETURN(const LogState state, DecodeFile<LogState>(bytes, store.NameOf(key)));
  co_return cluster::Metadata::Decode(state.metadata);
}

// An epoch began when the first node had it: a node that catches up reports it late. Where three nodes have
// reported it, the first does not count if it is far ahead of the second, because its clock may have jumped.
std::vector<LogIndex::State> DateStates(
    std::vector<std::pair<LogIndex::State, ring::NodeId>> notes) {
  std::ranges::stable_sort(notes, std::greater(),
                           [](const auto& note) { return note.first.epoch; });
  std::vector<LogIndex::State> states;
  std::map<ring::NodeId, int64_t> reached;  // when each node had this epoch or a later one
  for (size_t i = 0; i < notes.size(); ++i) {
    auto& [state, node] = notes[i];
    int64_t& micros = reached.try_emplace(node, state.micros).first->second;
    micros = std::min(micros, state.micros);
    if (i + 1 < notes.size() && notes[i + 1].first.epoch == state.epoch) continue;
    std::vector<int64_t> times;
    times.reserve(reached.size());
    for (const auto& [each, time] : reached) times.push_back(time);
    std::ranges::sort(times);
    const bool alone = times.size() >= 3 && times[0] < times[1] - kClockErrorMicros;
    state.micros = times[alone ? 1 : 0];
    if (states.empty() || state.micros < states.back().micros) states.push_back(std::move(state));
  }
  std::ranges::reverse(states);
  return states;
}

// A set of microseconds has the form of a set of tokens.
using Times = TokenSet;

std::map<ring::NodeId, Times> CoveredTimes(const LogIndex& index, const BackupManifest& backup) {
  std::map<ring::NodeId, Times> covered;
  for (const NodeTime& snapshot : backup.snapshots)
    covered[snapshot.node].push_back({.last = snapshot.micros});
  for (const LogIndex::Round& round : index.rounds)
    covered[round.node].push_back({round.from_micros + 1, round.to_micros});
  for (auto& [node, times] : covered) times = replica::Normalized(std::move(times));
  return covered;
}

// Returns the first microsecond of `span` that lacks the logs of a quorum.
std::optional<int64_t> FirstHole(const cluster::Metadata& metadata,
                                 const std::vector<std::string>& names,
                                 std::map<ring::NodeId, Times>& covered,
                                 sstable::TokenInterval span) {
  std::set<std::string> keyspaces;
  for (const auto& table : metadata.schema->tables())
    if (IsBackedUp(*table) && Selects(names, *table)) keyspaces.insert(table->keyspace);
  std::set<int64_t> beginnings;
  for (const auto& [node, member] : metadata.members) {
    for (const sstable::TokenInterval& hole : replica::Minus({span}, covered[node]))
      beginnings.insert(hole.first);
  }
  const ring::ClusterState::Ptr state = beginnings.empty() ? nullptr : metadata.State();
  for (const int64_t time : beginnings) {
    absl::flat_hash_set<ring::NodeId> absent;
    for (const auto& [node, member] : metadata.members)
      if (sstable::Intersection(covered[node], {time, time}).empty()) absent.insert(node);
    const auto lacks = [&](const std::string& name) {
      return ring::AreAQuorum(*state, name, absent);
    };
    if (absent.size() == metadata.members.size() || std::ranges::any_of(keyspaces, lacks))
      return time;
  }
  return std::nullopt;
}

}  // namespace

std::string StreamPrefix(const base::Uuid& stream) {
  return base::StrCat("log/", stream.ToString(), "/");
}

std::string StreamMarkerKey(const base::Uuid& stream) { return StreamPrefix(stream) + "stream"; }

std::string RoundName(int64_t from_micros, int64_t to_micros, uint32_t part, bool last) {
  return absl::StrFormat("%017d-%017d-%06d.%s", from_micros, to_micros, part,
                         last ? "last" : "part");
}

std::string StateName(int64_t micros, uint64_t epoch) {
  return absl::StrFormat("%017d-%d.state", micros, epoch);
}

std::string LoadName(int64_t micros, const data::TableId& table) {
  return absl::StrFormat("%017d-%s.load", micros, table.ToString());
}

std::optional<int64_t> TimeOfLogKey(std::string_view key) {
  const std::optional<LogKey> parsed = ParseLogKey(key);
  if (!parsed.has_value()) return std::nullopt;
  const auto round = ParseRoundKey(*parsed);
  return round.has_value() ? round->first : parsed->micros;
}

bool LogIndex::Load::IsAfter(const BackupManifest& backup) const {
  const auto own = std::ranges::find(backup.snapshots, node, &NodeTime::node);
  return micros >= (own == backup.snapshots.end() ? backup.began_micros : own->micros);
}

int64_t LogIndex::LastTimeWithoutLoad(const BackupManifest& backup) const {
  int64_t last = std::numeric_limits<int64_t>::max();
  for (const Load& load : loads)
    if (load.IsAfter(backup)) last = std::min(last, load.micros - 1);
  return last;
}

LogIndex LogIndex::Of(const std::vector<StoredObject>& objects) {
  LogIndex index;
  std::map<std::tuple<int64_t, int64_t, ring::NodeId>, std::vector<StoredObject>> parts;
  std::vector<std::pair<State, ring::NodeId>> states;
  for (const StoredObject& object : objects) {
    const std::optional<LogKey> key = ParseLogKey(object.key);
    if (!key.has_value()) continue;
    if (uint64_t epoch = 0; key->kind == "state" && absl::SimpleAtoi(key->rest, &epoch))
      states.emplace_back(State{key->micros, epoch, object.key}, key->node);
    if (const auto table = base::Uuid::Parse(key->rest); key->kind == "load" && table.ok())
      index.loads.push_back({key->node, key->micros, *table});
    const auto round = ParseRoundKey(*key);
    if (!round.has_value()) continue;
    std::vector<StoredObject>& so_far = parts[{key->micros, round->first, key->node}];
    so_far.push_back(object);
    if (key->kind == "last" && so_far.size() == size_t{round->second} + 1)
      index.rounds.push_back({key->node, key->micros, round->first, so_far});
  }
  std::ranges::stable_sort(index.rounds, {}, &Round::from_micros);
  index.states = DateStates(std::move(states));
  return index;
}

Task<absl::StatusOr<LogIndex>> ReadLogIndex(Store& store, base::Uuid stream) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto objects, co_await store.List(StreamPrefix(stream)));
  co_return LogIndex::Of(objects);
}

Task<absl::StatusOr<cluster::Metadata>> MetadataAt(Store& store, const LogIndex& index,
                                                   const BackupManifest& backup, int64_t micros) {
  THOLOS_CO_ASSIGN_OR_RETURN(cluster::Metadata metadata,
                             cluster::Metadata::Decode(backup.metadata));
  const LogIndex::State* newest = nullptr;
  for (const LogIndex::State& state : index.states)
    if (state.micros <= micros && state.epoch > metadata.epoch) newest = &state;
  if (newest == nullptr) co_return metadata;
  co_return co_await ReadState(store, newest->key);
}

Task<absl::StatusOr<int64_t>> ReachOf(Store& store, const LogIndex& index,
                                      const BackupManifest& backup, std::vector<std::string> names,
                                      int64_t until_micros) {
  THOLOS_CO_ASSIGN_OR_RETURN(cluster::Metadata metadata,
                             cluster::Metadata::Decode(backup.metadata));
  std::map<ring::NodeId, Times> covered = CoveredTimes(index, backup);
  int64_t from = backup.began_micros;
  for (const LogIndex::State& state : index.states) {
    if (state.epoch <= metadata.epoch || state.micros > until_micros) continue;
    if (state.micros > from) {
      if (const auto hole = FirstHole(metadata, names, covered, {from, state.micros - 1}))
        co_return *hole - 1;
      from = state.micros;
    }
    THOLOS_CO_ASSIGN_OR_RETURN(metadata, co_await ReadState(store, state.key));
  }
  if (from > until_micros) co_return until_micros;
  const auto hole = FirstHole(metadata, names, covered, {from, until_micros});
  co_return hole.has_value() ? *hole - 1 : until_micros;
}

}  // namespace tholos::backup

#include "backup/log_index.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "backup/text.h"
#include "base/check.h"
#include "base/status_macros.h"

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

}  // namespace

void LogPart::SetLink(const RoundLink& link) {
  THOLOS_CHECK(records.empty());
  if (link.begins_chain || !link.notes.empty()) records.push_back({0, EncodeRecord(link)});
}

absl::StatusOr<RoundLink> LogPart::Link() const {
  if (records.empty() || records.front().accepted_micros != 0) return RoundLink();
  return DecodeRecord<RoundLink>(records.front().mutation, "the link of a shipped log");
}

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

std::string PrunedKey(std::string_view stream_prefix, int64_t micros) {
  return base::StrCat(stream_prefix, base::Uuid().ToString(),
                      absl::StrFormat("/%017d-0.pruned", micros));
}

std::optional<int64_t> TimeOfLogKey(std::string_view key) {
  const std::optional<LogKey> parsed = ParseLogKey(key);
  if (!parsed.has_value()) return std::nullopt;
  const auto round = ParseRoundKey(*parsed);
  return round.has_value() ? round->first : parsed->micros;
}

bool LogIndex::Round::empty() const {
  static const uint64_t kEmptyBytes = EncodeFile(LogPart()).size();
  return parts.size() == 1 && parts.front().bytes == kEmptyBytes;
}

LogIndex LogIndex::Of(const std::vector<StoredObject>& objects) {
  LogIndex index;
  std::map<std::tuple<int64_t, int64_t, ring::NodeId>, std::vector<StoredObject>> parts;
  for (const StoredObject& object : objects) {
    const std::optional<LogKey> key = ParseLogKey(object.key);
    if (!key.has_value()) continue;
    if (uint64_t epoch = 0; key->kind == "state" && absl::SimpleAtoi(key->rest, &epoch))
      index.states.push_back({key->node, key->micros, epoch, object.key});
    if (const auto table = base::Uuid::Parse(key->rest); key->kind == "load" && table.ok())
      index.loads.push_back({key->node, key->micros, *table});
    if (key->kind == "pruned") index.pruned_micros = std::max(index.pruned_micros, key->micros);
    const auto round = ParseRoundKey(*key);
    if (!round.has_value()) {
      index.note_keys.insert(object.key);
      continue;
    }
    std::vector<StoredObject>& so_far = parts[{key->micros, round->first, key->node}];
    so_far.push_back(object);
    index.nodes.insert(key->node);
    if (key->kind != "last") continue;
    (so_far.size() == size_t{round->second} + 1 ? index.rounds : index.broken)
        .push_back({key->node, key->micros, round->first, so_far});
  }
  std::ranges::stable_sort(index.rounds, {}, &Round::from_micros);
  return index;
}

std::map<ring::NodeId, TokenSet> LogIndex::CoveredTimes() const {
  std::map<ring::NodeId, TokenSet> covered;
  for (const Round& round : rounds)
    covered[round.node].push_back({round.from_micros + 1, round.to_micros});
  for (auto& [node, times] : covered) times = replica::Normalized(std::move(times));
  return covered;
}

LogIndex LogIndex::Since(const BackupManifest& backup) const {
  std::map<ring::NodeId, int64_t> chain_began;
  for (const auto& [node, chains] : CoveredTimes()) {
    const int64_t snapshot = backup.MicrosOf(node);
    for (const sstable::TokenInterval& chain : chains)
      if (chain.first <= snapshot && snapshot <= chain.last) chain_began[node] = chain.first;
  }
  const auto is_early = [&](const ring::NodeId& node, int64_t micros) {
    return micros < chain_began.try_emplace(node, backup.MicrosOf(node)).first->second;
  };
  const auto is_early_round = [&](const Round& round) {
    return is_early(round.node, round.to_micros);
  };
  LogIndex later = *this;
  std::erase_if(later.rounds, is_early_round);
  std::erase_if(later.broken, is_early_round);
  std::erase_if(later.states,
                [&](const State& state) { return is_early(state.node, state.micros); });
  return later;
}

// An epoch began when the first node had it: a node that catches up reports it late. Where three nodes have
// reported it, the first does not count if it is far ahead of a second whose log has no hole: its clock may have jumped.
// The earliest note of an epoch is taken, because epochs are used again after a rollback.
std::vector<LogIndex::State> LogIndex::DatedStates() const {
  std::vector<State> notes = states;
  std::ranges::stable_sort(notes, std::greater(),
                           [](const State& note) { return std::pair(note.epoch, note.micros); });
  std::vector<State> dated;
  std::map<ring::NodeId, TokenSet> covered = CoveredTimes();
  std::map<ring::NodeId, int64_t> reached;  // when each node had this epoch or a later one
  for (size_t i = 0; i < notes.size(); ++i) {
    State& state = notes[i];
    int64_t& micros = reached.try_emplace(state.node, state.micros).first->second;
    micros = std::min(micros, state.micros);
    if (i + 1 < notes.size() && notes[i + 1].epoch == state.epoch) continue;
    std::vector<int64_t> times;
    times.reserve(reached.size());
    for (const auto& [each, time] : reached) times.push_back(time);
    std::ranges::sort(times);
    const bool alone =
        times.size() >= 3 && times[0] < times[1] - kClockErrorMicros &&
        std::ranges::any_of(
            reached,
            [&](const auto& second) {
              return second.second == times[1] &&
                     replica::Minus({{times[0], times[1]}}, covered[second.first]).empty();
            });
    state.micros = times[alone ? 1 : 0];
    if (dated.empty() || state.micros < dated.back().micros) dated.push_back(std::move(state));
  }
  std::ranges::reverse(dated);
  return dated;
}

void LogIndex::Lose(const std::string& key, const absl::Status& why) {
  const std::optional<LogKey> lost = ParseLogKey(key);
  THOLOS_CHECK(lost.has_value());
  const bool is_note = note_keys.erase(key) > 0;
  std::erase_if(states, [&key](const State& state) { return state.key == key; });
  std::erase_if(rounds, [&](const Round& round) {
    const bool needs = is_note ? round.node == lost->node && round.from_micros < lost->micros &&
                                     lost->micros <= round.to_micros
                               : std::ranges::count(round.parts, key, &StoredObject::key) > 0;
    if (needs) broken.push_back(round);
    return needs;
  });
  damage.push_back(MessageOf(why));
}

Task<absl::StatusOr<LogIndex>> ReadLogIndex(Store& store, base::Uuid stream) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto objects, co_await store.List(StreamPrefix(stream)));
  co_return LogIndex::Of(objects);
}

Task<absl::StatusOr<LogPart>> ReadLogPart(Store& store, const LogIndex& index, std::string key,
                                          int64_t from_micros) {
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string bytes, co_await GetWhole(store, key));
  THOLOS_CO_ASSIGN_OR_RETURN(LogPart part, DecodeFile<LogPart>(bytes, store.NameOf(key)));
  THOLOS_CO_ASSIGN_OR_RETURN(const RoundLink link, part.Link());
  for (const std::string& name : link.notes) {
    const std::string note = key.substr(0, key.rfind('/') + 1) + name;
    if (!index.note_keys.contains(note) && TimeOfLogKey(note) > from_micros)
      co_return absl::DataLossError(store.NameOf(note) + " is missing");
  }
  co_return part;
}

Task<absl::StatusOr<cluster::Metadata>> ReadLogState(Store& store, std::string key) {
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string bytes, co_await GetWhole(store, key));
  THOLOS_CO_ASSIGN_OR_RETURN(const LogState state, DecodeFile<LogState>(bytes, store.NameOf(key)));
  co_return cluster::Metadata::Decode(state.metadata);
}

}  // namespace tholos::backup

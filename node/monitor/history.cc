#include "node/monitor/history.h"

#include "absl/strings/str_join.h"
#include "backup/codec.h"
#include "cluster/metadata_log.h"
#include "data/schema/indexes.h"
#include "node/monitor/local_reports.h"
#include "node/node_options.h"
#include "storage/disk/disk_budget.h"

namespace tholos::node::monitor {
namespace {

constexpr uint64_t kHistoryBytesMax = 4 << 20;
constexpr ptrdiff_t kEventsOfAKindMax = 200;

// Descriptions by name.
using Inventory = std::map<std::string, std::string>;

Inventory InventoryOf(const data::Schema& schema) {
  Inventory all;
  for (const data::KeyspaceSchema* keyspace : schema.keyspaces())
    if (!cql::auth::IsKeyspaceOfNodes(keyspace->name))
      all[keyspace->name] = absl::StrJoin(keyspace->replication, ",", absl::PairFormatter("="));
  for (const auto& table : schema.tables()) {
    if (!IsUserTable(table.get())) continue;
    std::string& text = all[table->QualifiedName()];
    text = table->id.ToString() + data::DescribeTable(*table);
    for (const data::IndexSchema& index : data::IndexesOf(*table)) text += index.name;
  }
  return all;
}

Inventory InventoryOf(const ring::ClusterState& state) {
  Inventory all;
  for (const auto& [id, node] : state.nodes())
    all[node.internode.ToString()] = base::StrCat(ring::NodeStatusName(node.status), " ",
                                                  id.ToString(), absl::StrJoin(node.tokens, ","));
  return all;
}

std::vector<std::string> ChangedNames(const Inventory& before, const Inventory& now) {
  std::vector<std::string> names;
  for (const auto& [name, text] : before)
    if (!now.contains(name) || now.at(name) != text) names.push_back(name);
  for (const auto& [name, text] : now)
    if (!before.contains(name)) names.push_back(name);
  return names;
}

std::string AndOthers(const std::vector<std::string>& names) {
  return names.size() == 1 ? "" : base::StrCat(" (1 of ", names.size(), " changes)");
}

// The samples stay in the order in which they began, so a step of the clock erases none.
void AddToSeries(HistorySample sample, int64_t step, int64_t kept,
                 std::vector<HistorySample>* series) {
  sample.end_seconds = (sample.end_seconds + step - 1) / step * step;
  if (const auto same = std::ranges::find(*series, sample.end_seconds, &HistorySample::end_seconds);
      same != series->end()) {
    same->requests.Merge(sample.requests);
    same->load_bytes = sample.load_bytes;
    return;
  }
  if (std::ssize(*series) > kept / step) series->erase(series->begin());
  series->push_back(std::move(sample));
}

Inventory WithStoredSettings(Inventory temporary, ClusterMember& node) {
  for (const auto& [name, setting] : node.metadata().metadata()->settings)
    if (setting.value.has_value()) temporary.try_emplace(name, *setting.value + " for the cluster");
  return temporary;
}

}  // namespace

base::Task<void> History::Start() {
  const std::string path = options_.data_directory + "/history";
  const auto bytes = co_await base::ReadFile(deps_.fs, path, kHistoryBytesMax);
  auto stored = bytes.ok() ? backup::DecodeFile<Contents>(*bytes, path) : bytes.status();
  if (!stored.ok() && !absl::IsNotFound(stored.status()))
    deps_.log.Warning(
        "node", base::StrCat("the console's history starts empty: ", stored.status().message()));
  contents_ = std::move(stored).value_or(Contents());
  const std::string self = deps_.transport.self().ToString();
  started_at_ = deps_.clock.Now();
  follows_crash_ = contents_.running_at_seconds != 0;
  if (follows_crash_)
    Note({contents_.running_at_seconds, "crash", self + " crashed or was killed after this time"});
  Note({deps_.clock.WallSeconds(), "start", self + " started"});
  schema_ = node_.cluster()->schema_ptr();
  members_ = InventoryOf(*node_.cluster());
  settings_ = WithStoredSettings({}, node_);
  co_await Save(true);
}

base::Task<void> History::Stop() {
  NoteChanges(deps_.clock.WallSeconds());
  Note({deps_.clock.WallSeconds(), "stop", deps_.transport.self().ToString() + " stopped"});
  co_await Save(false);
  if (!saved_.ok())
    deps_.log.Warning("node",
                      base::StrCat("the console's history was not saved: ", saved_.message()));
}

base::Task<absl::Status> History::Add(HistorySample sample) {
  AddToSeries(sample, HistorySample::kSeconds, HistorySample::kKeptSeconds, &contents_.last_hour);
  AddToSeries(sample, HistorySample::kLongSeconds, HistorySample::kLongKeptSeconds,
              &contents_.last_days);
  const auto& [reads, writes, errors] = sample.requests;
  has_news_ |= reads.count() + writes.count() + errors > 0;
  NoteChanges(sample.end_seconds);
  if (deps_.clock.Now() - saved_at_ >= absl::Minutes(has_news_ ? 1 : 5) && !disk_.space().full)
    co_await Save(true);
  co_return saved_;
}

void History::Note(HistoryEvent event) {
  std::vector<HistoryEvent>& events = contents_.events;
  if (std::ranges::count(events, event.kind, &HistoryEvent::kind) >= kEventsOfAKindMax)
    events.erase(std::ranges::find(events, event.kind, &HistoryEvent::kind));
  event.nodes = {deps_.transport.self().ToString()};
  events.push_back(std::move(event));
  has_news_ = true;
}

void History::NoteRingChanges(int64_t seconds, const ring::ClusterState& state) {
  const Inventory before = std::exchange(members_, InventoryOf(state));
  const auto status_in = [](const Inventory& members, const std::string& name) {
    const std::string text = members.contains(name) ? members.at(name) : "gone";
    return text.substr(0, text.find(' '));
  };
  std::vector<std::string> moved;
  for (const std::string& name : ChangedNames(before, members_)) {
    const std::string status = status_in(members_, name);
    if (status == status_in(before, name)) {
      moved.push_back(name);
    } else {
      Note({seconds, "ring", base::StrCat(name, " is ", status)});
    }
  }
  if (!moved.empty())
    Note({seconds, "ring", "the tokens of " + absl::StrJoin(moved, ", ") + " changed"});
}

// A node that stays down, or whose disk hangs, cannot record that itself.
void History::NoteOutages(int64_t seconds) {
  constexpr char kDown[] = " is down";
  const auto before = std::exchange(outages_, {});
  for (const PeerView& peer : node_.Peers()) {
    const gossip::HealthNotice& health = peer.health;
    std::string outage = peer.alive || health.withdrawn ? "" : kDown;
    if (health.withdrawn || health.troubles.any()) outage = ": " + health.Describe();
    const auto known = before.find(peer.info.id);
    if (known == before.end() && outage == kDown) continue;
    outages_[peer.info.id] = outage;
    const std::string earlier = known == before.end() ? "" : known->second;
    if (outage == earlier) continue;
    const std::string address = peer.info.internode.ToString();
    if (earlier == kDown) Note({seconds, "ring", address + " is up"});
    if (!outage.empty()) Note({seconds, outage == kDown ? "ring" : "health", address + outage});
    if (outage.empty() && earlier != kDown)
      Note({seconds, "health", address + " is healthy again"});
  }
}

void History::NoteChanges(int64_t seconds) {
  const ring::ClusterState::Ptr state = node_.cluster();
  if (const data::Schema::Ptr old = std::exchange(schema_, state->schema_ptr()); old != schema_) {
    const Inventory before = InventoryOf(*old);
    const Inventory now = InventoryOf(*schema_);
    if (const auto names = ChangedNames(before, now); !names.empty()) {
      const char* what = before.contains(names[0]) ? " was altered or truncated" : " was created";
      if (!now.contains(names[0])) what = " was dropped";
      Note({seconds, "schema", names[0] + what + AndOthers(names),
            names[0].substr(0, names[0].find('.'))});
    }
  }
  NoteRingChanges(seconds, *state);
  NoteOutages(seconds);
  const Inventory settings =
      std::exchange(settings_, WithStoredSettings(options_.changed_settings(), node_));
  for (const std::string& name : ChangedNames(settings, settings_))
    Note({seconds, "settings",
          name + (settings_.contains(name) ? " was set to " + settings_[name] : " was reset")});
}

base::Task<void> History::Save(bool running) {
  contents_.running_at_seconds = running ? deps_.clock.WallSeconds() : 0;
  saved_at_ = deps_.clock.Now();
  has_news_ = false;
  saved_ = co_await base::WriteFileAtomically(deps_.fs, options_.data_directory + "/history",
                                              backup::EncodeFile(contents_), kHistoryBytesMax);
}

}  // namespace tholos::node::monitor

#include "coordinator/views/entries.h"

#include <algorithm>
#include <bit>

#include <set>

#include "base/check.h"
#include "base/coding.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "data/codec.h"
#include "data/range_tombstones.h"
#include "data/schema/tombstone_gc.h"

namespace tholos::coordinator {
namespace {

constexpr int64_t kPeriodSeconds = 600;
// Without a grace period, a tombstone still stays for clock_skew_max, by default twice as long as this.
constexpr int64_t kNearSecondsMin = 5;
constexpr int64_t kOrphanSeconds = 3600;
// No encoding makes a key of 64 KiB from an update of this size.
constexpr size_t kUncheckedUpdateBytes = 4096;

struct WitnessPath {
  static WitnessPath Of(const data::Cell& witness) {
    std::string_view path = witness.path;
    const std::string bytes = data::DataType(data::TypeId::kBlob)
                                  .TakeComparable(&path, /*descending=*/false)
                                  .value_or("");
    base::Reader in(bytes);
    return {in.SignedVarint(), in.SignedVarint(), std::string(in.rest())};
  }
  std::string Encode() const {
    std::string bytes;
    base::PutSignedVarint(&bytes, period);
    base::PutSignedVarint(&bytes, expiry);
    std::string path;
    data::DataType(data::TypeId::kBlob).AppendComparable(bytes + key, /*descending=*/false, &path);
    return path;
  }

  int64_t period = 0;
  int64_t expiry = 0;  // 0: never
  std::string key;
};

// No writer adds to the witness, at its timestamp or below, after this wall second.
int64_t ClosedAt(const data::Cell& witness) {
  const int64_t period = WitnessPath::Of(witness).period;
  return (period == 0 ? witness.timestamp / 1'000'000 : period * kPeriodSeconds) + kPeriodSeconds;
}

// Rounding to between a quarter and a half of the TTL leaves a row that is rewritten all the time five live witnesses at most.
int64_t RoundedExpiry(const data::Liveness& write) {
  const int64_t step = std::bit_ceil(static_cast<uint32_t>(write.ttl_seconds / 4));
  return (write.expires_at + step - 1) / step * step;
}

data::Cell MakeWitness(const data::View& view, const std::string& key, const data::Liveness& write,
                       EntryTime time) {
  WitnessPath path{.key = view.keeps_key_bytes ? "" : key};
  // Expiry hides no later write, so its witness must be closed by then.
  const int64_t near = write.expiring() ? kNearSecondsMin
                                        : std::clamp(data::GraceSeconds(*view.table) / 2,
                                                     kNearSecondsMin, kPeriodSeconds);
  if (time.source == EntryTime::Source::kBuild) {
    path.period = 1;
  } else if (time.source != EntryTime::Source::kWrite ||
             std::abs((write.timestamp / 1'000'000) - time.now_seconds) >= near) {
    path.period = 1 + (time.now_seconds / kPeriodSeconds);
  }
  data::Cell witness = data::Cell::Value(data::kWitnessColumn, write.timestamp, "");
  if (write.expiring()) {
    witness.local_seconds = path.expiry = RoundedExpiry(write);
    witness.ttl_seconds = write.ttl_seconds;
  }
  return std::move(witness).At(path.Encode());
}

// A value counts although it has expired by this clock, which may be wrong.
data::Row WitnessesOf(const data::View& view, const std::string& key, const data::Row& row,
                      EntryTime time) {
  data::Row entry;
  data::Liveness last;
  const auto add = [&](const data::Liveness& write) {
    if (std::exchange(last, write) != write)
      data::MergeInto(&entry, {.cells = {MakeWitness(view, key, write, time)}});
  };
  if (!view.by_column.has_value()) add(row.liveness);
  for (const data::Cell& cell : row.cells) {
    if (!cell.tombstone && view.by_column.value_or(cell.column) == cell.column)
      add({cell.timestamp, cell.ttl_seconds, cell.local_seconds});
  }
  return entry;
}

bool Holds(const data::ViewCondition& condition, const data::TableSchema& shown,
           const std::vector<std::string>& key) {
  if (condition.outcomes == 0) return true;
  return std::ranges::any_of(condition.alternatives, [&](const auto& values) {
    int order = 0;
    for (size_t i = 0; i < values.size() && order == 0; ++i) {
      const data::ColumnSchema* column = shown.Find(condition.columns[i]);
      order = column->type.Compare(key[column - shown.columns.data()], values[i]);
    }
    const uint8_t unequal = order < 0 ? data::ViewCondition::kLess : data::ViewCondition::kGreater;
    return (condition.outcomes & (order == 0 ? data::ViewCondition::kEqual : unequal)) != 0;
  });
}

absl::StatusOr<std::vector<std::string>> DecodePrimaryKey(const data::TableSchema& table,
                                                          const data::DecoratedKey& key,
                                                          std::string_view clustering) {
  THOLOS_ASSIGN_OR_RETURN(std::vector<std::string> values,
                          data::DecodePartitionKey(table, key.key));
  THOLOS_ASSIGN_OR_RETURN(std::vector<std::string> rest, data::DecodeClustering(table, clustering));
  if (rest.size() != table.clustering_size())
    return base::InvalidRequest("a row of " + table.QualifiedName() +
                                " lacks part of its clustering key");
  std::ranges::move(rest, std::back_inserter(values));
  return values;
}

absl::Status EncodePrimaryKey(const data::TableSchema& table, std::vector<std::string> values,
                              data::DecoratedKey* key, std::string* clustering) {
  const auto middle = values.begin() + static_cast<ptrdiff_t>(table.partition_key_size());
  THOLOS_ASSIGN_OR_RETURN(
      *clustering,
      data::EncodeClustering(table, std::vector<std::string>(std::move_iterator(middle),
                                                             std::move_iterator(values.end()))));
  values.erase(middle, values.end());
  std::string bytes;
  if (values.size() == 1 && values[0].empty()) {
    bytes = data::kEmptyViewKey;
  } else {
    THOLOS_ASSIGN_OR_RETURN(bytes, data::EncodePartitionKey(table, values));
  }
  *key = data::DecoratedKey::Of(std::move(bytes));
  return absl::OkStatus();
}

absl::Status AddEntry(const data::View& view, const data::DecoratedKey& key, const data::Row& row,
                      EntryTime time, std::vector<data::Mutation>* out) {
  data::Row entry = WitnessesOf(view, key.key, row, time);
  if (entry.cells.empty()) return absl::OkStatus();
  THOLOS_ASSIGN_OR_RETURN(const std::vector<std::string> of_table,
                          DecodePrimaryKey(*view.table, key, row.clustering));
  std::vector<std::string> values;
  values.reserve(view.sources.size());
  for (const size_t source : view.sources)
    values.push_back(source < of_table.size() ? of_table[source]
                                              : row.Find(view.table->columns[source].id)->value);
  if (!std::ranges::all_of(view.definition.where,
                           [&](const auto& each) { return Holds(each, *view.shown, values); }))
    return absl::OkStatus();
  data::Mutation mutation{.table = view.entries->id};
  THOLOS_RETURN_IF_ERROR(
      EncodePrimaryKey(*view.shown, std::move(values), &mutation.update.key, &entry.clustering));
  mutation.update.rows.push_back(std::move(entry));
  out->push_back(std::move(mutation));
  return absl::OkStatus();
}

absl::Status AddPointers(const data::View& view, ViewPointer pointer,
                         std::vector<ViewPointer>* out) {
  THOLOS_ASSIGN_OR_RETURN(
      std::vector<std::string> values,
      DecodePrimaryKey(*view.shown, pointer.entry_key, pointer.entry.clustering));
  std::vector<std::string> of_table(values.size() - (view.by_column.has_value() ? 1 : 0));
  for (size_t i = 0; i < values.size(); ++i) {
    const bool in_key = view.sources[i] < of_table.size();
    (in_key ? of_table[view.sources[i]] : pointer.value) = std::move(values[i]);
    if (!in_key) pointer.value_in_partition_key = view.definition.key[i].in_partition_key;
  }
  THOLOS_RETURN_IF_ERROR(
      EncodePrimaryKey(*view.table, std::move(of_table), &pointer.key, &pointer.clustering));
  if (view.keeps_key_bytes) {
    out->push_back(std::move(pointer));
    return absl::OkStatus();
  }
  std::map<std::string, std::vector<data::Cell>> by_key;
  for (const data::Cell& witness : std::exchange(pointer.entry.cells, {}))
    by_key[WitnessPath::Of(witness).key].push_back(witness);
  for (auto& [key, witnesses] : by_key) {
    out->emplace_back(pointer).key = data::DecoratedKey::Of(key);
    out->back().entry.cells = std::move(witnesses);
  }
  return absl::OkStatus();
}

// Whether the witness's own write is what has expired in this dead row or value.
bool HasExpired(const data::View& view, const data::Cell& witness, const data::Row& row) {
  if (witness.ttl_seconds == 0) return false;
  const auto is_own = [&witness](data::Timestamp timestamp, int64_t expiry) {
    return timestamp == witness.timestamp &&
           RoundedExpiry({timestamp, witness.ttl_seconds, expiry}) == witness.local_seconds;
  };
  if (!view.by_column.has_value() && row.liveness.expiring() &&
      is_own(row.liveness.timestamp, row.liveness.expires_at))
    return true;
  return std::ranges::any_of(row.cells, [&](const data::Cell& cell) {
    return cell.tombstone && view.by_column.value_or(cell.column) == cell.column &&
           is_own(cell.timestamp, cell.local_seconds);
  });
}

// If something in this row, which lacks the entry's key, hides the witness's write, returns when its grace period begins at the earliest.
std::optional<int64_t> HiddenSince(const data::View& view, const data::Cell& witness,
                                   const data::Partition& found, const data::Row& row,
                                   int64_t now_seconds) {
  const data::Cell* cell = view.by_column.has_value() ? row.Find(*view.by_column) : nullptr;
  if (cell != nullptr && cell->timestamp > witness.timestamp)
    return cell->tombstone ? cell->local_seconds : now_seconds;
  for (const data::Deletion& deletion :
       {row.deletion, found.deletion, data::RangeLookup(found.range_tombstones).At(row.clustering)})
    if (deletion.Covers(witness.timestamp)) return deletion.local_seconds;
  return std::nullopt;
}

}  // namespace

absl::Status AddEntries(const data::View& view, const data::Partition& update, EntryTime time,
                        std::vector<data::Mutation>* out) {
  absl::Status status;
  for (const data::Row& row : update.rows)
    status.Update(AddEntry(view, update.key, row, time, out));
  return status;
}

absl::Status CheckViewKeys(const data::Schema& schema, const data::TableId& table,
                           std::string_view mutation) {
  if (mutation.size() <= kUncheckedUpdateBytes) return absl::OkStatus();
  const auto views = schema.ViewsOf(table);
  if (views.empty()) return absl::OkStatus();
  THOLOS_ASSIGN_OR_RETURN(const data::Mutation decoded, data::DecodeMutation(mutation));
  const data::Partition& update = decoded.update;
  for (const data::ViewPtr& view : views) {
    for (const data::Row& row : update.rows) {
      std::vector<data::Mutation> unused;
      THOLOS_RETURN_IF_ERROR(AddEntry(*view, update.key, row, {}, &unused));
    }
  }
  return absl::OkStatus();
}

data::ReadCommand ViewPointer::ReadOfRow(const data::View& view, int64_t now_seconds) const {
  data::ReadCommand read{.table = view.table->id, .key = key, .now_seconds = now_seconds};
  if (view.table->clustering_size() > 0)
    read.slices.push_back({clustering, data::Behind(clustering)});
  return read;
}

bool ViewPointer::Matches(const data::View& view, const data::Row& row, int64_t now_seconds) const {
  THOLOS_CHECK(row.clustering == clustering);
  if (!view.by_column.has_value()) return row.LiveAt(now_seconds);
  const data::Cell* cell = row.Find(*view.by_column);
  return cell != nullptr && cell->LiveAt(now_seconds) && HasValue(view, cell->value);
}

bool ViewPointer::HasValue(const data::View& view, std::string_view live) const {
  return live == value || (!value_in_partition_key &&
                           view.table->FindById(*view.by_column)->type.Compare(live, value) == 0);
}

absl::StatusOr<std::vector<ViewPointer>> PointersOf(const data::View& view,
                                                    std::vector<data::Partition> entries) {
  std::vector<ViewPointer> pointers;
  if (!entries.empty()) pointers.reserve(std::max(entries.size(), entries[0].rows.size()));
  for (data::Partition& partition : entries)
    for (data::Row& entry : partition.rows)
      THOLOS_RETURN_IF_ERROR(AddPointers(view, {partition.key, std::move(entry)}, &pointers));
  return pointers;
}

void CutAtKeyBytes(std::vector<data::Partition>* page, std::optional<data::Position>* next) {
  size_t left = 256 << 10;
  for (auto partition = page->begin(); partition != page->end(); ++partition) {
    const size_t bytes = partition->key.key.size();
    if (const size_t fitting = 1 + (left / bytes); fitting < partition->rows.size()) {
      partition->rows.resize(fitting);
      *next = data::Position{partition->key, partition->rows.back().clustering};
      page->erase(partition + 1, page->end());
      return;
    }
    left -= std::min(left, bytes * partition->rows.size());
  }
}

void DropPurgedEntries(const data::ReadResult& of_replica, std::vector<data::Partition>* repairs) {
  std::set<std::pair<data::Token, std::string_view>> present;
  for (const data::Partition& partition : of_replica.partitions)
    for (const data::Row& row : partition.rows)
      present.emplace(partition.key.token, row.clustering);
  for (data::Partition& repair : *repairs) {
    std::erase_if(repair.rows, [&](const data::Row& row) {
      return std::ranges::all_of(row.cells, &data::Cell::tombstone) &&
             !present.contains({repair.key.token, row.clustering});
    });
  }
  std::erase_if(*repairs, [](const data::Partition& repair) { return repair.IsEmpty(); });
}

void ShowRemovedEntries(int64_t now_seconds, std::vector<data::Partition>* entries) {
  for (data::Partition& partition : *entries)
    for (data::Row& entry : partition.rows)
      for (data::Cell& witness : entry.cells)
        if (witness.tombstone && witness.local_seconds >= now_seconds - 1)
          witness =
              data::Cell::Value(witness.column, witness.timestamp, "removed").At(witness.path);
}

bool Outlasts(const data::Cell& witness, const data::Cell& other) {
  return witness.timestamp >= other.timestamp && witness.local_seconds >= other.local_seconds &&
         WitnessPath::Of(witness).key == WitnessPath::Of(other).key;
}

WitnessState JudgeWitness(const data::View& view, const ViewPointer& pointer,
                          const data::Cell& witness, const data::Partition& found,
                          int64_t now_seconds) {
  const int64_t closed = ClosedAt(witness);
  const data::Row absent{.clustering = pointer.clustering};
  const data::Row& row = found.rows.empty() ? absent : found.rows[0];
  if (pointer.Matches(view, row, now_seconds)) {
    const bool has_successor =
        std::ranges::any_of(pointer.entry.cells, [&](const data::Cell& other) {
          return ClosedAt(other) > closed && Outlasts(other, witness);
        });
    return has_successor && now_seconds >= closed ? WitnessState::kRedundant
                                                  : WitnessState::kNeeded;
  }
  if (const auto since = HiddenSince(view, witness, found, row, now_seconds)) {
    const int64_t hidden_until =
        std::max(now_seconds, *since + (data::GraceSeconds(*view.table) / 2));
    return hidden_until >= closed || WitnessPath::Of(witness).period == 0
               ? WitnessState::kSuperseded
               : WitnessState::kNeeded;
  }
  const int64_t last_write =
      WitnessPath::Of(witness).period == 0 ? closed - kPeriodSeconds + kNearSecondsMin : closed;
  if (now_seconds >= last_write && HasExpired(view, witness, row)) return WitnessState::kSuperseded;
  return now_seconds >= closed + kOrphanSeconds ? WitnessState::kOrphaned : WitnessState::kNeeded;
}

}  // namespace tholos::coordinator

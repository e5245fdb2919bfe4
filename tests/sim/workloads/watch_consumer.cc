#include "tests/sim/workloads/watch_consumer.h"

#include <algorithm>

#include "base/async/scope.h"
#include "cql/rows.h"

namespace tholos::sim {
namespace {

// `side` is 1 for a range's start and -1 for its end.
bool IsWithinBound(const WatchConsumer::Values& key, const watch::RangeBound& bound, int side) {
  for (size_t i = 0; i < bound.values.size(); ++i) {
    if (const int order = key[i]->compare(bound.values[i]); order != 0) return order * side > 0;
  }
  return bound.values.empty() || bound.inclusive;
}

// A column that was added is null in the stored rows.
void Rearrange(const watch::Columns& from, const watch::Columns& to, WatchConsumer::Values* row) {
  if (row->empty()) return;
  const WatchConsumer::Values before = std::exchange(*row, {});
  for (const cql::ResultColumn& column : to.all) {
    const auto found = std::ranges::find(from.all, column.name, &cql::ResultColumn::name);
    row->push_back(found == from.all.end() ? std::nullopt : before[found - from.all.begin()]);
  }
}

}  // namespace

void WatchConsumer::Connect(int n) {
  Disconnect();
  status = absl::OkStatus();
  base::Executor& executor = cluster_.machine(n).executor();
  connection_ = std::make_shared<Connection>(
      Connection{this, &executor.shard(connects_++ % executor.shard_count())});
  request.options.deadline = base::Deadline::Infinite();
  // The deleter also runs when the node is killed.
  std::shared_ptr<Connection> held(connection_.get(),
                                   [own = connection_](Connection*) { own->open = false; });
  base::SpawnDetached(*connection_->shard,
                      Run(&cluster_.node(n)->watch(), request, std::move(held)));
}

void WatchConsumer::Disconnect() {
  caught_up = false;
  if (!connected()) return;
  connection_->consumer = nullptr;
  connection_->shard->Post([connection = connection_] {
    if (connection->open && connection->stream != nullptr)
      connection->stream->End(absl::CancelledError());
  });
  connection_.reset();
}

base::Task<void> WatchConsumer::Run(watch::Service* service, watch::Request request,
                                    std::shared_ptr<Connection> connection) {
  const auto stream = co_await service->Open(std::move(request));
  absl::Status status = stream.status();
  while (status.ok() && connection->consumer != nullptr) {
    connection->stream = stream->get();
    const auto batch = co_await connection->stream->Next();
    status = batch.status();
    if (!status.ok() || connection->consumer == nullptr) break;
    connection->consumer->Take(*batch);
    if (connection->consumer == nullptr) break;
    if (const absl::Duration pause = connection->consumer->pause; pause > absl::ZeroDuration())
      co_await base::SleepFor(pause);
  }
  connection->open = false;
  if (connection->consumer != nullptr) connection->consumer->status = status;
}

void WatchConsumer::Take(const watch::Batch& batch) {
  if (columns != nullptr && columns != batch.columns) {
    for (auto& [key, partition] : partitions_) {
      Rearrange(*columns, *batch.columns, &partition.statics.values);
      for (auto& [clustering, row] : partition.rows)
        Rearrange(*columns, *batch.columns, &row.values);
    }
  }
  columns = batch.columns;
  for (const watch::Change& change : batch.changes) {
    Values values;
    const cql::RowsResult row{.rows = change.row == nullptr ? "" : *change.row};
    for (cql::RowsReader reader(row); !reader.done();) values.emplace_back(reader.Next());
    if (on_change != nullptr) on_change(change, values);
    if (change.id.empty() || ids_.insert(change.id).second || !drops_repeats) Apply(change, values);
  }
  if (crashes != nullptr && crashes()) return Disconnect();
  caught_up = batch.caught_up;
  if (batch.cursor.empty()) return;
  request.cursor = batch.cursor;
  if (on_cursor != nullptr) on_cursor();
}

void WatchConsumer::Apply(const watch::Change& change, const Values& values) {
  using enum watch::Change::Kind;
  if (change.kind == kReset) {
    partitions_.clear();
    ids_.clear();
    ++resets;
    return;
  }
  const auto clustering = values.begin() + columns->partition_key_size;
  const Values key(clustering, clustering + columns->clustering_key_size);
  Partition& partition = partitions_[Values(values.begin(), clustering)];
  if (change.kind == kDelete) {
    partition.rows.erase(key);
  } else if (change.kind == kDeletePartition) {
    partition = {};
  } else if (change.kind == kDeleteRange) {
    std::erase_if(partition.rows, [&](const auto& row) {
      return IsWithinBound(row.first, change.start, 1) && IsWithinBound(row.first, change.end, -1);
    });
  } else {
    (change.kind == kStatic ? partition.statics : partition.rows[key]) = {values,
                                                                          change.first_expiry};
  }
}

std::vector<WatchConsumer::Row> WatchConsumer::Rows() const {
  std::vector<Row> all;
  for (const auto& [key, partition] : partitions_) {
    const size_t s =
        std::ranges::find(columns->all, "s", &cql::ResultColumn::name) - columns->all.begin();
    const Row& statics = partition.statics;
    const data::Value shared = s < statics.values.size() ? statics.values[s] : std::nullopt;
    if (partition.rows.empty() && shared.has_value()) all.push_back(statics);
    for (const auto& [clustering, stored] : partition.rows) {
      Row& row = all.emplace_back(stored);
      if (s < row.values.size()) row.values[s] = shared;
      if (statics.first_expiry != 0 &&
          (row.first_expiry == 0 || statics.first_expiry < row.first_expiry))
        row.first_expiry = statics.first_expiry;
    }
  }
  return all;
}

}  // namespace tholos::sim

#include "cql/statements/point_read.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "cql/rows.h"
#include "cql/statistics/shard_statistics.h"
#include "cql/system_tables.h"
#include "data/key.h"
#include "data/schema/compact.h"
#include "data/schema/transactional.h"

namespace tholos::cql {
namespace {

bool IsMarkerOrValue(const Operand& operand) {
  return operand.marker().has_value() || (operand.is_constant() && operand.constant_value());
}

// A full page carries a paging state, which only the SelectPlan makes.
bool PageHoldsTwoRows(uint32_t page_size, const QueryLimits& limits) {
  return page_size != 1 && limits.page_rows_max > 1;
}

// An upper bound on what coordinator::CountTombstones would count.
size_t TombstonesAtMost(const data::RowState& state) {
  const auto of = [](const std::optional<data::Row>& row) {
    return row ? 1 + row->complex_deletions.size() + row->cells.size() : 0;
  };
  return 2 + of(state.static_row) + of(state.row);
}

}  // namespace

PlanPtr PointReadPlan::Of(SelectPlan::Spec spec) {
  std::vector<Operand> key = spec.where.PrimaryKeyOperands();
  std::vector<ColumnRef> columns = spec.selection.PlainColumns();
  const bool one_row = !key.empty() && std::ranges::all_of(key, IsMarkerOrValue) &&
                       !HasOwnReader(*spec.table) && !data::IsCompact(*spec.table) &&
                       data::TransactionalModeOf(*spec.table) != "full";
  const bool plain = !columns.empty() && !spec.distinct && !spec.nearest && !spec.grouping &&
                     !spec.per_partition_limit && (!spec.limit || spec.limit->is_constant());
  if (!one_row || !plain || spec.viewed) return std::make_shared<SelectPlan>(std::move(spec));
  return std::make_shared<PointReadPlan>(std::move(spec), std::move(key), std::move(columns));
}

PointReadPlan::PointReadPlan(SelectPlan::Spec spec, std::vector<Operand> key,
                             std::vector<ColumnRef> columns)
    : table_(spec.table),
      columns_(std::move(columns)),
      partition_size_(table_->partition_key_size()),
      selects_clustering_(
          std::ranges::count(columns_, data::ColumnKind::kClustering, &ColumnRef::kind) > 0),
      projection_(Projection::Of(columns_)),
      general_(std::move(spec)) {
  data::ReadCommand::Columns needed;
  for (const ColumnRef& column : columns_)
    if (!column.column->is_key()) needed.push_back(column.index);
  std::ranges::sort(needed);
  needed.erase(std::ranges::unique(needed).begin(), needed.end());
  if (key.size() + needed.size() < table_->columns.size()) needed_ = std::move(needed);
  for (const Operand& operand : key) {
    key_.push_back({operand.marker(), operand.marker() ? "" : *operand.constant_value()});
  }
  set_result_columns(general_.result_columns());
  key_markers_ = general_.key_markers();
}

// `values` are those of the markers.
bool PointReadPlan::EncodeKey(std::span<const std::string_view> values, const QueryLimits& limits,
                              PointReadBuffers* buffers) const {
  buffers->partition_values.resize(partition_size_);
  buffers->clustering_values.resize(key_.size() - partition_size_);
  for (size_t i = 0; i < key_.size(); ++i) {
    std::string& value = i < partition_size_ ? buffers->partition_values[i]
                                             : buffers->clustering_values[i - partition_size_];
    const std::string_view given = key_[i].marker ? values[*key_[i].marker] : key_[i].constant;
    if (given.empty() || given.size() > std::min<size_t>(limits.key_bytes_max, data::kKeyBytesMax))
      return false;
    value.assign(given);
  }
  if (partition_size_ == 1) {
    buffers->partition.key = buffers->partition_values[0];
  } else {
    auto key = data::EncodePartitionKey(*table_, buffers->partition_values);
    if (!key.ok() || key->size() > limits.key_bytes_max) return false;
    buffers->partition.key = *std::move(key);
  }
  buffers->partition.token = data::TokenOf(buffers->partition.key);
  buffers->clustering.clear();
  if (buffers->clustering_values.empty()) return true;
  auto clustering = data::EncodeClustering(*table_, buffers->clustering_values);
  if (!clustering.ok()) return false;
  buffers->clustering = *std::move(clustering);
  return true;
}

// Equal values can have several spellings, and a result has that of the key.
bool PointReadPlan::RestoreClustering(PointReadBuffers* buffers) const {
  return !selects_clustering_ ||
         data::DecodeClustering(*table_, buffers->clustering, &buffers->clustering_values).ok();
}

bool PointReadPlan::Project(int64_t now_seconds, const QueryLimits& limits,
                            PointReadBuffers* buffers, RowsResult* out) const {
  const data::RowState& state = buffers->row;
  if (TombstonesAtMost(state) >= limits.tombstones_warn) return false;
  if (out->columns != shared_result_columns()) out->columns = shared_result_columns();
  out->rows.clear();
  out->row_count = 0;
  if (!state.row || !state.row->LiveAt(now_seconds)) return true;
  if (!RestoreClustering(buffers)) return false;
  const RowView view{.token = buffers->partition.token,
                     .partition = &buffers->partition_values,
                     .clustering = &buffers->clustering_values,
                     .static_row = state.static_row ? &*state.static_row : nullptr,
                     .row = &*state.row,
                     .now_seconds = now_seconds};
  std::string collection;
  for (const ColumnRef& column : columns_) {
    const std::optional<std::string_view> value = column.ValueIn(view, &collection);
    value ? AppendValue(*value, &out->rows) : AppendNull(&out->rows);
    // A statement can select one value thousands of times.
    if (out->rows.size() >= std::min<size_t>(limits.page_bytes_max, PointQuery::kResultBytesMax))
      return false;
  }
  out->row_count = 1;
  return true;
}

bool PointReadPlan::TryAtOnce(const PointQuery& query, Services& services,
                              const ring::ClusterState& state, PointReadBuffers* buffers,
                              RowsResult* out) const {
  const QueryLimits& limits = services.limits;
  if (query.values.size() != parameters().size() || !PageHoldsTwoRows(query.page_size, limits))
    return false;
  for (size_t i = 0; i < query.values.size(); ++i) {
    const data::DataType& type = parameters()[i].type;
    if (!type.is_simple() || query.values[i].size() > limits.value_bytes_max ||
        !type.Validate(query.values[i]).ok()) {
      return false;
    }
  }
  if (!EncodeKey(query.values, limits, buffers)) return false;
  const coordinator::Coordinator::RowPeek peek{table_, buffers->partition, buffers->clustering,
                                               query.consistency, state.epoch()};
  const bool done = services.coordinator.PeekRow(peek, &buffers->row).TakeReady().value_or(false) &&
                    Project(services.clock.WallSeconds(), limits, buffers, out);
  if (done) NotePartitionRead(services, table_->id, buffers->partition);
  return done;
}

base::Task<absl::Status> PointReadPlan::Execute(Request& request) const {
  const bool has_key = std::ranges::all_of(
      request.values, [](const BoundValue& value) { return value.value && !value.unset; });
  const bool eligible = has_key && request.routing.trace == nullptr &&
                        request.paging_state.empty() &&
                        PageHoldsTwoRows(request.page_size, request.services->limits) &&
                        request.services->clock.Now() < request.routing.deadline;
  return eligible ? Read(&request) : general_.Execute(request);
}

data::ReadCommand PointReadPlan::CommandFor(const Request& request,
                                            const PointReadBuffers& buffers) const {
  data::ReadCommand command{
      .table = table_->id, .key = buffers.partition, .now_seconds = request.wall_seconds()};
  if (!buffers.clustering_values.empty())
    command.slices.push_back({buffers.clustering, data::Behind(buffers.clustering)});
  command.columns = needed_;
  return command;
}

bool PointReadPlan::ProjectPage(coordinator::ReadPage& page, const Request& request,
                                PointReadBuffers* buffers, RowsResult* out) const {
  const QueryLimits& limits = request.services->limits;
  if (page.next.has_value() || page.tombstones >= limits.tombstones_warn) return false;
  if (!projection_.has_value()) {
    buffers->row = {};
    for (data::Partition& partition : page.partitions) {
      buffers->row.static_row = std::move(partition.static_row);
      if (!partition.rows.empty()) buffers->row.row = std::move(partition.rows.front());
    }
    return Project(request.wall_seconds(), limits, buffers, out);
  }
  for (const data::Partition& resolved : page.partitions) page.encoded.Append(resolved);
  out->columns = shared_result_columns();
  data::PartitionReader rows(page.encoded, request.wall_seconds());
  if (!rows.NextPartition() || !rows.NextLiveRow()) return true;
  if (!RestoreClustering(buffers)) return false;
  projection_->AppendRow({.token = buffers->partition.token,
                          .partition = &buffers->partition_values,
                          .clustering = &buffers->clustering_values,
                          .static_row = rows.static_row(),
                          .now_seconds = request.wall_seconds(),
                          .cells = rows.cells()},
                         out);
  return out->rows.size() < limits.page_bytes_max;
}

base::Task<absl::Status> PointReadPlan::Read(Request* request) const {
  absl::InlinedVector<std::string_view, 4> values;
  for (const BoundValue& value : request->values) values.emplace_back(*value.value);
  Services& services = *request->services;
  PointReadBuffers buffers;
  if (!EncodeKey(values, services.limits, &buffers)) co_return co_await general_.Execute(*request);
  auto& result = request->result.result;
  const coordinator::Coordinator::RowPeek peek{table_, buffers.partition, buffers.clustering,
                                               request->routing.consistency,
                                               request->state->epoch()};
  bool done = false;
  if (co_await services.coordinator.PeekRow(peek, &buffers.row)) {
    done =
        Project(request->wall_seconds(), services.limits, &buffers, &result.emplace<RowsResult>());
  } else if (!coordinator::IsSerial(request->routing.consistency) &&
             !has_repeated_.load(std::memory_order_relaxed)) {
    coordinator::RequestOptions routing = request->routing;
    routing.encoded = projection_.has_value();
    auto page =
        co_await services.coordinator.Read(CommandFor(*request, buffers), std::move(routing));
    if (!page.ok()) {
      NotePartitionRead(services, table_->id, buffers.partition);
      co_return page.status();
    }
    done = ProjectPage(*page, *request, &buffers, &result.emplace<RowsResult>());
    if (done) {
      request->work.tombstones += page->tombstones;
    } else {
      has_repeated_.store(true, std::memory_order_relaxed);
    }
  }
  if (!done) co_return co_await general_.Execute(*request);
  NotePartitionRead(services, table_->id, buffers.partition);
  request->work.rows = std::get<RowsResult>(result).row_count;
  co_return absl::OkStatus();
}

}  // namespace tholos::cql

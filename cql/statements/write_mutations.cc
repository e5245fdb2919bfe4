// From the values of an INSERT, UPDATE or DELETE to its encoded mutations.
#include <span>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/statements/insert_json.h"
#include "cql/statements/write_plan.h"
#include "data/key_parts.h"
#include "data/range_tombstones.h"

namespace tholos::cql {

// Its parts go to the builder, to the decoded partition, or to both. Constraints and Paxos need the second.
struct WritePlan::Update {
  // No clustering key: it is the static row.
  void Add(std::optional<std::string_view> clustering, data::RowParts& row) {
    if (row.IsEmpty()) return;
    if (plan.sorts_parts_) data::SortParts(&row);
    if (builder != nullptr && clustering.has_value()) builder->AddRow(target, *clustering, row);
    if (builder != nullptr && !clustering.has_value()) builder->AddStaticRow(target, row);
    if (decoded == nullptr) return;
    data::CopyRow(row, clustering.has_value()
                           ? &decoded->rows.emplace_back(std::string(*clustering))
                           : &decoded->static_row.emplace());
  }

  void AddDeletions(const WriteStamp& stamp, std::span<const data::Slice> slices) {
    const data::Deletion deletion{stamp.timestamp, stamp.now_seconds};
    const data::Deletion whole = plan.rows() == Rows::kPartition ? deletion : data::Deletion();
    data::RangeTombstones ranges;
    for (const data::Slice& slice : slices) data::AppendRange(slice, deletion, &ranges);
    if (builder != nullptr) builder->AddDeletions(target, whole, ranges);
    if (decoded == nullptr) return;
    decoded->deletion = whole;
    decoded->range_tombstones = std::move(ranges);
  }

  const WritePlan& plan;
  data::MutationBuilder::Target target;
  KeptBytes& kept;
  data::MutationBuilder* builder = nullptr;
  data::Partition* decoded = nullptr;
};

void WritePlan::MarkRow(const WriteStamp& stamp, data::RowParts* row) const {
  if (spec_.rows == Rows::kInserted) {
    row->liveness =
        stamp.ttl_seconds == 0
            ? data::Liveness::At(stamp.timestamp)
            : data::Liveness::Expiring(stamp.timestamp, stamp.ttl_seconds, stamp.now_seconds);
  }
  if (spec_.rows == Rows::kDeleted) row->deletion = {stamp.timestamp, stamp.now_seconds};
}

absl::Status WritePlan::TakeKeys(Request& request, WriteBuffers& buffers) const {
  absl::InlinedVector<std::string_view, 8> values;
  for (const Operand& operand : key_operands_) {
    ArgumentView argument;
    THOLOS_RETURN_IF_ERROR(operand.View(request, buffers.kept, &argument));
    if (!argument.value) return MissingValue(argument.unset, table().columns[values.size()].name);
    values.push_back(*argument.value);
  }
  const std::span<const std::string_view> key(values);
  const size_t split = table().partition_key_size();
  THOLOS_RETURN_IF_ERROR(
      data::EncodePartitionKey(table(), key.first(split), &buffers.partition_key));
  THOLOS_RETURN_IF_ERROR(CheckKeyBytes(request, "partition", buffers.partition_key.size()));
  THOLOS_RETURN_IF_ERROR(data::EncodeClustering(table(), key.subspan(split), &buffers.clustering));
  return CheckKeyBytes(request, "clustering", buffers.clustering.size());
}

absl::Status WritePlan::AddOneRow(Request& request, WriteBuffers& buffers) const {
  if (spec_.json)
    THOLOS_RETURN_IF_ERROR(TakeJson(*spec_.json, table(), spec_.json_default_unset, &request));
  THOLOS_RETURN_IF_ERROR(TakeKeys(request, buffers));
  THOLOS_ASSIGN_OR_RETURN(WriteStamp stamp, MakeStamp(request));
  THOLOS_ASSIGN_OR_RETURN(stamp.timestamp, MakeTimestamp(request));
  std::optional<data::Partition> checked;
  Update update{*this, {table().id, buffers.partition_key}, buffers.kept, &buffers.mutations};
  if (!constraints_.empty()) update.decoded = &checked.emplace();
  if (spec_.rows == Rows::kPartition) update.AddDeletions(stamp, {});
  if (has_static_operations_) {
    data::RowParts row;
    THOLOS_RETURN_IF_ERROR(BoundOperation::BindAndAdd(
        spec_.operations, /*is_static=*/true, {request, buffers.kept, stamp, nullptr, &row}));
    update.Add(std::nullopt, row);
  }
  data::RowParts row;
  MarkRow(stamp, &row);
  THOLOS_RETURN_IF_ERROR(BoundOperation::BindAndAdd(spec_.operations, /*is_static=*/false,
                                                    {request, buffers.kept, stamp, nullptr, &row}));
  update.Add(buffers.clustering, row);
  buffers.kept.Clear();
  if (!checked.has_value()) return absl::OkStatus();
  return constraints_.Check(data::DecoratedKey::Of(buffers.partition_key), *checked);
}

absl::Status WritePlan::AddPartition(const Bound& bound, const data::DecoratedKey& key,
                                     const Before& before, Request& request, Update& update) const {
  const auto add_row = [&](const std::optional<std::string>& clustering) -> absl::Status {
    const auto found = before.empty() ? before.end() : before.find({key, clustering});
    data::RowParts parts;
    const RowUnderWay row{request, update.kept, bound.stamp,
                          found == before.end() ? nullptr : &found->second, &parts};
    if (clustering.has_value()) MarkRow(bound.stamp, &parts);
    for (const BoundOperation& operation : bound.operations)
      if (operation.is_static() != clustering.has_value())
        THOLOS_RETURN_IF_ERROR(operation.AddTo(row));
    update.Add(clustering, parts);
    return absl::OkStatus();
  };
  update.AddDeletions(bound.stamp, bound.ranges);
  if (has_static_operations_) THOLOS_RETURN_IF_ERROR(add_row(std::nullopt));
  for (const std::string& clustering : bound.targets.rows)
    THOLOS_RETURN_IF_ERROR(add_row(clustering));
  return absl::OkStatus();
}

size_t WritePlan::BytesOfPartition(const Bound& bound) {
  constexpr size_t kPartBytes = 16;  // The head of a cell, a row or a range, roughly.
  size_t bytes =
      kPartBytes + (bound.targets.partitions.empty() ? 0 : bound.targets.partitions[0].key.size());
  for (const BoundOperation& operation : bound.operations)
    bytes +=
        (kPartBytes + operation.bytes()) * (operation.is_static() ? 1 : bound.targets.rows.size());
  for (const std::string& row : bound.targets.rows) bytes += kPartBytes + row.size();
  for (const data::Slice& range : bound.ranges)
    bytes += kPartBytes + range.lower.size() + range.upper.size();
  return bytes;
}

absl::Status WritePlan::CheckExpandedBytes(size_t bytes) {
  if (bytes <= kExpandedWriteBytesMax) return absl::OkStatus();
  return base::InvalidRequest(base::StrCat("the request would write about ", bytes,
                                           " bytes at once, the limit is ", kExpandedWriteBytesMax,
                                           ": use shorter IN lists"));
}

absl::StatusOr<size_t> WritePlan::CountExpansion(const Bound& bound, size_t partitions,
                                                 Request& request) const {
  const size_t bytes = may_wait_ ? partitions * BytesOfPartition(bound) : 0;
  THOLOS_RETURN_IF_ERROR(CheckExpandedBytes(request.expanded_bytes += bytes));
  return bytes;
}

absl::Status WritePlan::AddPartitions(const Bound& bound, std::span<const data::DecoratedKey> keys,
                                      const Before& before, Request& request,
                                      WriteBuffers& buffers) const {
  // IN () names no row, and so not the static columns beside them either.
  if (spec_.rows == Rows::kCells && bound.targets.rows.empty()) return absl::OkStatus();
  for (const data::DecoratedKey& key : keys) {
    data::Partition checked;
    Update update{*this, {table().id, key.key}, buffers.kept, &buffers.mutations};
    if (!constraints_.empty()) update.decoded = &checked;
    THOLOS_RETURN_IF_ERROR(AddPartition(bound, key, before, request, update));
    THOLOS_RETURN_IF_ERROR(constraints_.Check(key, checked));
  }
  buffers.kept.Clear();
  return absl::OkStatus();
}

absl::Status WritePlan::AddMutations(Request& request, WriteBuffers& buffers) const {
  if (!key_operands_.empty()) return AddOneRow(request, buffers);
  THOLOS_ASSIGN_OR_RETURN(Bound bound, Bind(request));
  THOLOS_ASSIGN_OR_RETURN(bound.stamp.timestamp, MakeTimestamp(request));
  return AddPartitions(bound, bound.targets.partitions, Before(), request, buffers);
}

absl::StatusOr<data::Partition> WritePlan::MakeUpdate(Bound* bound, const data::Partition& found,
                                                      data::Timestamp timestamp,
                                                      Request& request) const {
  if (may_wait_) THOLOS_RETURN_IF_ERROR(CheckExpandedBytes(BytesOfPartition(*bound)));
  bound->stamp.timestamp = timestamp;
  bound->stamp.now_seconds = request.wall_seconds();
  const data::DecoratedKey& key = bound->targets.partitions.front();
  Before before;
  if (needs_read_) {
    if (found.static_row) before.emplace(std::pair(key, std::nullopt), *found.static_row);
    for (const data::Row& row : found.rows) before.emplace(std::pair(key, row.clustering), row);
  }
  data::Partition decoded{.key = key};
  KeptBytes kept;
  Update update{*this, {table().id, key.key}, kept, nullptr, &decoded};
  THOLOS_RETURN_IF_ERROR(AddPartition(*bound, key, before, request, update));
  const ConstraintChecker::Existing existing{found, request.wall_seconds()};
  THOLOS_RETURN_IF_ERROR(constraints_.Check(key, decoded, bound->is_serial ? &existing : nullptr));
  return decoded;
}

}  // namespace tholos::cql

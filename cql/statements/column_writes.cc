// Operations on columns as cells.
#include <algorithm>
#include <iterator>
#include <limits>
#include <span>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/coding.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "cql/statements/column_operation.h"
#include "data/counter.h"
#include "data/types/elements.h"

namespace tholos::cql {
namespace {

using OperationKind = ColumnOperation::Kind;
using data::TypeId;

// 2010-01-01: the later a prepend, the further before it are its paths. As Cassandra has it.
constexpr int64_t kPrependReferenceMillis = 1'262'304'000'000;

std::string_view PathOf(const data::DataType& type, std::string_view bytes, KeptBytes& kept) {
  std::string path;
  type.AppendComparable(bytes, /*descending=*/false, &path);
  return kept.Copy(path);
}

std::string_view PathOf(const base::Uuid& uuid, KeptBytes& kept) {
  return PathOf(data::DataType(TypeId::kTimeuuid), uuid.AsBytes(), kept);
}

// Without a value it is a tombstone.
void AddCell(const ColumnOperation& operation, std::string_view path,
             const std::optional<std::string_view>& value, const RowUnderWay& row) {
  const WriteStamp& stamp = row.stamp;
  data::CellView& cell = row.parts->cells.emplace_back();
  cell.column = operation.column;
  cell.timestamp = stamp.timestamp;
  cell.path = path;
  if (!value.has_value()) {
    cell.tombstone = true;
    cell.local_seconds = stamp.now_seconds;
    return;
  }
  cell.value = *value;
  cell.ttl_seconds = stamp.ttl_seconds;
  if (stamp.ttl_seconds != 0) cell.local_seconds = stamp.now_seconds + stamp.ttl_seconds;
}

// A conditional write takes the time from its ballot and numbers its elements, so that lists follow the Paxos order.
base::Uuid NextListUuid(Request& request, bool descending) {
  if (request.repeatable.has_value()) return request.repeatable->NextTimeUuid();
  if (!request.list_elements) return request.services->time_uuids.Next(request.wall_micros);
  uint64_t number = (*request.list_elements)++;
  if (descending) number = ~number;
  // These bytes compare as signed ones, so each takes seven bits.
  uint64_t clock_and_node = uint64_t{1} << 63;
  for (int byte = 0; byte < 5; ++byte)
    clock_and_node |= ((number >> (7 * byte)) & 0x7F) << (8 * byte);
  const auto micros = static_cast<uint64_t>(request.wall_micros + (kUuidEpochToUnixMillis * 1000));
  return MakeTimeUuid(micros * (kUuidTicksPerMilli / 1000), clock_and_node);
}

std::string_view FieldPath(size_t field, KeptBytes& kept) {
  return kept.Keep({static_cast<char>(field >> 8), static_cast<char>(field & 0xFF)});
}

// `collection` is an encoded list, set or map. A key and its value count as one element.
uint32_t ElementCount(std::string_view collection) {
  return base::LoadBigEndian32(collection.data());
}

absl::Status CheckValue(const ColumnOperation& operation, std::string_view value,
                        Request& request) {
  const QueryLimits& limits = request.services->limits;
  if (value.size() > limits.value_bytes_max) {
    return base::InvalidRequest(base::StrCat("column ", operation.name, ": a value of ",
                                             value.size(), " bytes, the limit is ",
                                             limits.value_bytes_max));
  }
  const bool elements =
      operation.type.is_collection() && operation.kind != OperationKind::kSetElement;
  if (!elements || value.size() < 4) return absl::OkStatus();
  const uint32_t count = ElementCount(value);
  if (count > limits.collection_elements_max) {
    return base::InvalidRequest(base::StrCat("column ", operation.name, ": ", count,
                                             " elements of a collection, the limit is ",
                                             limits.collection_elements_max));
  }
  if (count >= limits.collection_elements_warn) {
    request.result.warnings.push_back(base::StrCat(
        "column ", operation.name, ": ", count,
        " elements of a collection, the warning threshold is ", limits.collection_elements_warn));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status BoundOperation::Bind(Request& request, KeptBytes& kept) {
  const ColumnOperation& operation = *operation_;
  switch (operation.kind) {
    case OperationKind::kDelete:
    case OperationKind::kDeleteField:
      return absl::OkStatus();
    case OperationKind::kSetElement:
    case OperationKind::kDeleteElement: {
      THOLOS_RETURN_IF_ERROR(operation.key.View(request, kept, &key_));
      if (operation.kind == OperationKind::kDeleteElement && operation.type.id() == TypeId::kList &&
          key_.unset) {
        value_.unset = true;  // deletes nothing
        return absl::OkStatus();
      }
      if (!key_.value) {
        const std::string_view what = operation.type.id() == TypeId::kList  ? "list index"
                                      : operation.type.id() == TypeId::kMap ? "map key"
                                                                            : "set element";
        return base::InvalidRequest(
            base::StrCat("Invalid ", key_.unset ? "unset" : "null", " value for ", what));
      }
      if (operation.kind == OperationKind::kDeleteElement) return absl::OkStatus();
      break;
    }
    default:
      break;
  }
  THOLOS_RETURN_IF_ERROR(operation.value.View(request, kept, &value_));
  return value_.value ? CheckValue(operation, *value_.value, request) : absl::OkStatus();
}

absl::Status BoundOperation::BindAndAdd(const std::vector<ColumnOperation>& operations,
                                        bool is_static, const RowUnderWay& row) {
  const std::span<const ArgumentView> views = row.request.value_views;
  for (const ColumnOperation& operation : operations) {
    if (operation.is_static != is_static) continue;
    // Most assign a marker's value to a simple column, and the value was checked when it was bound.
    if (const std::optional<uint16_t> marker = operation.value.marker();
        marker.has_value() && !views.empty() && operation.kind == OperationKind::kAssign &&
        operation.type.is_simple()) {
      if (!views[*marker].unset) AddCell(operation, {}, views[*marker].value, row);
      continue;
    }
    BoundOperation bound(operation);
    THOLOS_RETURN_IF_ERROR(bound.Bind(row.request, row.kept));
    THOLOS_RETURN_IF_ERROR(bound.AddTo(row));
  }
  return absl::OkStatus();
}

// Each of a request has a number of its own.
absl::Status BoundOperation::AddIncrement(const RowUnderWay& row) const {
  if (!value_.value) {
    return base::InvalidRequest("Invalid null value for counter increment/decrement");
  }
  int64_t delta = data::DecodeBigint(*value_.value);
  if (operation_->kind == OperationKind::kSubtract) {
    if (delta == std::numeric_limits<int64_t>::min()) {
      return base::InvalidRequest(
          base::StrCat("The negation of ", delta,
                       " overflows supported counter precision (signed 8 bytes integer)"));
    }
    delta = -delta;
  }
  const data::Cell increment = data::EncodeIncrement(operation_->column, row.request.increments++,
                                                     delta, row.stamp.timestamp);
  data::CellView& cell = row.parts->cells.emplace_back(data::CellView::Of(increment));
  cell.path = row.kept.Copy(cell.path);
  cell.value = row.kept.Copy(cell.value);
  return absl::OkStatus();
}

// Null stays null, as in Cassandra.
absl::Status BoundOperation::AddSum(const RowUnderWay& row) const {
  if (!value_.value) {
    return base::InvalidRequest(
        base::StrCat("Invalid null value added to column ", operation_->name));
  }
  // What the same statement added before counts as well: SET v = v + 1, v = v + 2.
  auto& cells = row.parts->cells;
  const auto* made = std::ranges::find(cells, operation_->column, &data::CellView::column);
  data::Value now;
  if (made != cells.end()) {
    now = made->value;
  } else if (row.before != nullptr) {
    const std::span<const data::Cell> read = row.before->CellsOf(operation_->column);
    if (!read.empty() && read.front().LiveAt(row.stamp.now_seconds)) now = read.front().value;
  }
  const auto of_null = [this] {
    return !operation_->in_transaction
               ? absl::OkStatus()
               : base::InvalidRequest(base::StrCat("cannot add to or subtract from ",
                                                   operation_->name, ", which is null"));
  };
  if (!now) return of_null();
  Request& request = row.request;
  FunctionContext context{request.wall_micros, request.services->uuids,
                          request.services->time_uuids};
  const data::Value arguments[] = {std::move(now), std::string(*value_.value)};
  absl::StatusOr<data::Value> sum = operation_->sum->call(context, arguments);
  if (!sum.ok())
    return base::InvalidRequest(base::StrCat("the ", operation_->type.name(), " column ",
                                             operation_->name, " would overflow"));
  if (!*sum) return of_null();
  THOLOS_RETURN_IF_ERROR(CheckValue(*operation_, **sum, request));
  if (made != cells.end()) cells.erase(made);
  AddCell(*operation_, {}, row.kept.Keep(**std::move(sum)), row);
  return absl::OkStatus();
}

absl::Status BoundOperation::AddTo(const RowUnderWay& row) const {
  if (value_.unset && !operation_->in_transaction) return absl::OkStatus();
  const WriteStamp& stamp = row.stamp;
  switch (operation_->kind) {
    case OperationKind::kAssign:
      if (!operation_->type.multi_cell()) {
        AddCell(*operation_, {}, value_.value, row);
        break;
      }
      if (stamp.timestamp > data::kNoTimestamp + 1) {  // nothing can be older than the oldest
        row.parts->complex_deletions.push_back(
            {operation_->column, {stamp.timestamp - 1, stamp.now_seconds}});
      }
      [[fallthrough]];
    case OperationKind::kAppend:
      AddElements(row);
      break;
    case OperationKind::kPrepend:
      PrependElements(row);
      break;
    case OperationKind::kRemove:
      Remove(row);
      break;
    case OperationKind::kSetElement:
    case OperationKind::kDeleteElement:
      return ChangeElement(row);
    case OperationKind::kSetField:
    case OperationKind::kDeleteField:
      AddCell(*operation_, FieldPath(operation_->field, row.kept), value_.value, row);
      break;
    case OperationKind::kAdd:
    case OperationKind::kSubtract:
      return AddIncrement(row);
    case OperationKind::kIncrease:
      return AddSum(row);
    case OperationKind::kDelete:
      if (operation_->has_many_cells()) {
        row.parts->complex_deletions.push_back(
            {operation_->column, {stamp.timestamp, stamp.now_seconds}});
      } else {
        AddCell(*operation_, {}, std::nullopt, row);
      }
      break;
  }
  return absl::OkStatus();
}

void BoundOperation::AddNeeds(CellNeeds* needs) const {
  const data::DataType& type = operation_->type;
  const OperationKind kind = operation_->kind;
  const bool has_keys =
      type.multi_cell() && (type.id() == TypeId::kSet || type.id() == TypeId::kMap);
  const auto add = [&](std::string_view key) {
    needs->AddElements(operation_->column, type, key, key);
  };
  if (has_keys && (kind == OperationKind::kSetElement || kind == OperationKind::kDeleteElement) &&
      key_.value) {
    add(*key_.value);
  } else if (has_keys && (kind == OperationKind::kAppend || kind == OperationKind::kRemove) &&
             value_.value) {
    const bool has_values = type.id() == TypeId::kMap && kind == OperationKind::kAppend;
    const std::vector<std::string_view> parts = data::ElementsOf(
        has_values ? type : data::DataType::Set(type.arguments()[0], false), *value_.value);
    for (size_t i = 0; i < parts.size(); i += has_values ? 2 : 1) add(parts[i]);
  } else {
    needs->AddColumn(operation_->column);
  }
}

// Null adds nothing.
void BoundOperation::AddElements(const RowUnderWay& row) const {
  if (!value_.value) return;
  const TypeId type = operation_->type.id();
  data::ElementReader in(operation_->type, *value_.value);
  for (size_t number = 0; in.Next(); ++number) {
    std::optional<std::string_view> value = in.part();
    if (!value.has_value()) continue;
    std::string_view path;
    if (type == TypeId::kList) {
      path = PathOf(NextListUuid(row.request, /*descending=*/false), row.kept);
    } else if (type == TypeId::kUdt) {
      path = FieldPath(number, row.kept);
    } else {
      path = PathOf(in.type(), *value, row.kept);
      value = type == TypeId::kMap && in.Next() ? in.part() : std::string_view();
    }
    AddCell(*operation_, path, value, row);
  }
  THOLOS_CHECK(in.ok()) << operation_->type.name();
}

// From the last to the first: each path is before the one that was made last.
void BoundOperation::PrependElements(const RowUnderWay& row) const {
  if (!value_.value) return;
  constexpr uint64_t kReferenceTicks =
      static_cast<uint64_t>(kPrependReferenceMillis + kUuidEpochToUnixMillis) * kUuidTicksPerMilli;
  const std::vector<std::string_view> elements = data::ElementsOf(operation_->type, *value_.value);
  for (auto element = elements.rbegin(); element != elements.rend(); ++element) {
    const base::Uuid now = NextListUuid(row.request, /*descending=*/true);
    const uint64_t ticks = 2 * kReferenceTicks - TimeUuidTicks(now);
    const uint64_t clock_and_node = base::LoadBigEndian64(now.AsBytes().data() + 8);
    AddCell(*operation_, PathOf(MakeTimeUuid(ticks, clock_and_node), row.kept), *element, row);
  }
}

void BoundOperation::Remove(const RowUnderWay& row) const {
  if (!value_.value) return;
  const data::DataType& type = operation_->type;
  if (type.id() != TypeId::kList) {  // a set of elements or keys
    const data::DataType keys =
        type.id() == TypeId::kSet ? type : data::DataType::Set(type.arguments()[0], false);
    for (const std::string_view key : data::ElementsOf(keys, *value_.value)) {
      AddCell(*operation_, PathOf(type.arguments()[0], key, row.kept), std::nullopt, row);
    }
    return;
  }
  std::vector<std::string_view> removed = data::ElementsOf(type, *value_.value);
  std::ranges::sort(removed);
  for (const data::CellView& cell : ListNow(row)) {
    if (std::ranges::binary_search(removed, cell.value))
      AddCell(*operation_, cell.path, std::nullopt, row);
  }
}

std::vector<data::CellView> BoundOperation::ListNow(const RowUnderWay& row) const {
  const auto is_of_list = [this](const auto& part) { return part.column == operation_->column; };
  data::RowParts list;
  if (row.before != nullptr) {
    std::ranges::transform(row.before->CellsOf(operation_->column), std::back_inserter(list.cells),
                           &data::CellView::Of);
  }
  std::ranges::copy_if(row.parts->cells, std::back_inserter(list.cells), is_of_list);
  std::ranges::copy_if(row.parts->complex_deletions, std::back_inserter(list.complex_deletions),
                       is_of_list);
  data::SortParts(&list);
  data::ApplyDeletion(&list, data::Deletion());
  std::vector<data::CellView> live;
  for (const data::CellView& cell : list.cells) {
    if (cell.LiveAt(row.stamp.now_seconds)) live.push_back(cell);
  }
  return live;
}

absl::StatusOr<std::string_view> BoundOperation::ListPath(const RowUnderWay& row) const {
  const std::vector<data::CellView> elements = ListNow(row);
  if (elements.empty()) {
    return base::InvalidRequest(operation_->kind == OperationKind::kSetElement
                                    ? "Attempted to set an element on a list which is null"
                                    : "Attempted to delete an element from a list which is null");
  }
  const int32_t index = data::DecodeInt(*key_.value);
  if (index < 0 || static_cast<size_t>(index) >= elements.size()) {
    return base::InvalidRequest(
        base::StrCat("List index ", index, " out of bound, list has size ", elements.size()));
  }
  return elements[index].path;
}

absl::Status BoundOperation::ChangeElement(const RowUnderWay& row) const {
  std::string_view path;
  if (operation_->type.id() == TypeId::kList) {
    THOLOS_ASSIGN_OR_RETURN(path, ListPath(row));
  } else {
    path = PathOf(operation_->type.arguments()[0], *key_.value, row.kept);
  }
  AddCell(*operation_, path, value_.value, row);
  return absl::OkStatus();
}

}  // namespace tholos::cql

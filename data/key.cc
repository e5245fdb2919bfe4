#include "data/key.h"

#include <algorithm>
#include <cstring>

#include "absl/container/inlined_vector.h"
#include "base/checksum.h"
#include "base/coding.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/key_parts.h"
#include "data/schema/views.h"

namespace tholos::data {
namespace {

using ComponentViews = absl::InlinedVector<std::string_view, 8>;

constexpr uint64_t kSignBit = uint64_t{1} << 63;
constexpr char kComponentMark = 0x40;
// The empty value of a type that has one beside the others: before them, in the column's direction.
constexpr char kEmptyMark = 0x3F;
constexpr char kEmptyMarkDescending = 0x41;

char EmptyMark(const ColumnSchema& column) {
  return column.descending ? kEmptyMarkDescending : kEmptyMark;
}

absl::Status WrongCount(const TableSchema& table, std::string_view what, size_t expected,
                        size_t given) {
  return base::InvalidRequest(base::StrCat(table.QualifiedName(), ": the ", what, " key has ",
                                           expected, expected == 1 ? " column, " : " columns, ",
                                           given, " given"));
}

absl::Status TooLong(const TableSchema& table, std::string_view what, size_t bytes) {
  return base::InvalidRequest(base::StrCat(table.QualifiedName(), ": ", what, " of ", bytes,
                                           " bytes exceeds the limit of ", kKeyBytesMax));
}

absl::Status CheckComponent(const TableSchema& table, const ColumnSchema& column,
                            std::string_view bytes) {
  if (bytes.size() > kKeyBytesMax) {
    return TooLong(table, base::StrCat("key column ", column.name), bytes.size());
  }
  if (const absl::Status valid = column.type.Validate(bytes); !valid.ok()) {
    return base::InvalidRequest(base::StrCat(table.QualifiedName(), ": key column ", column.name,
                                             ": ", base::ToStd(valid.message())));
  }
  return absl::OkStatus();
}

absl::Status MalformedKey(const TableSchema& table, std::string_view what) {
  return absl::DataLossError(base::StrCat("malformed ", what, " key of ", table.QualifiedName()));
}

// The most frequent clustering columns, of which all bytes are a valid value. False: nothing was taken.
bool TakeInteger(const ColumnSchema& column, std::string_view* key, std::string* value) {
  const TypeId type = column.type.id();
  const bool is_long = type == TypeId::kBigint || type == TypeId::kTimestamp;
  const size_t size = is_long ? sizeof(int64_t) : sizeof(int32_t);
  if ((!is_long && type != TypeId::kInt) || key->size() < size) return false;
  // The first byte, which has the flipped sign bit, is the lowest one here.
  const uint64_t bytes =
      (is_long ? base::LoadFixed64(key->begin()) : base::LoadFixed32(key->begin())) ^
      (column.descending ? ~uint64_t{0x80} : uint64_t{0x80});
  if (value->size() != size) value->resize(size);
  std::memcpy(value->data(), &bytes, size);
  key->remove_prefix(size);
  return true;
}

// Its inverse, with the mark. False: nothing was appended.
bool AppendIntegerComponent(const ColumnSchema& column, std::string_view value, std::string* key) {
  const TypeId type = column.type.id();
  const bool is_long = type == TypeId::kBigint || type == TypeId::kTimestamp;
  const size_t size = is_long ? sizeof(int64_t) : sizeof(int32_t);
  if ((!is_long && type != TypeId::kInt) || value.size() != size) return false;
  const uint64_t bytes =
      (is_long ? base::LoadFixed64(value.begin()) : base::LoadFixed32(value.begin())) ^
      (column.descending ? ~uint64_t{0x80} : uint64_t{0x80});
  key->push_back(kComponentMark);
  key->append(reinterpret_cast<const char*>(&bytes), size);
  return true;
}

}  // namespace

Token TokenOf(std::string_view partition_key) {
  const int64_t hash = base::CassandraMurmur3(partition_key);
  return hash == kMinToken ? std::numeric_limits<int64_t>::max() : hash;
}

absl::Status EncodePartitionKey(const TableSchema& table,
                                std::span<const std::string_view> components, std::string* key) {
  const size_t count = table.partition_key_size();
  if (components.size() != count) return WrongCount(table, "partition", count, components.size());
  key->clear();
  for (size_t i = 0; i < count; ++i) {
    const ColumnSchema& column = table.columns[i];
    THOLOS_RETURN_IF_ERROR(CheckComponent(table, column, components[i]));
    if (count == 1 && components[i].empty()) {
      return base::InvalidRequest(
          base::StrCat(table.QualifiedName(), ": key column ", column.name, " may not be empty"));
    }
    if (count > 1) base::PutBigEndian16(key, static_cast<uint16_t>(components[i].size()));
    key->append(components[i]);
    if (count > 1) key->push_back('\0');
  }
  if (key->size() > kKeyBytesMax) return TooLong(table, "a partition key", key->size());
  return absl::OkStatus();
}

absl::StatusOr<std::string> EncodePartitionKey(const TableSchema& table,
                                               const std::vector<std::string>& components) {
  std::string key;
  THOLOS_RETURN_IF_ERROR(
      EncodePartitionKey(table, ComponentViews(components.begin(), components.end()), &key));
  return key;
}

absl::Status DecodePartitionKey(const TableSchema& table, std::string_view key,
                                std::vector<std::string>* components) {
  const size_t count = table.partition_key_size();
  components->resize(count);
  if (count == 1) {
    if (key == kEmptyViewKey &&
        (IsEntriesName(table.name) || table.options.extensions.contains(kViewMarker))) {
      components->front().clear();
      return absl::OkStatus();
    }
    if (key.empty()) return MalformedKey(table, "partition");
    base::AssignShort(key, components->data());
  } else {
    base::Reader in(key);
    for (std::string& component : *components) {
      const uint8_t high = in.U8();
      const size_t size = size_t{high} << 8 | in.U8();
      base::AssignShort(in.Raw(size), &component);
      if (in.U8() != 0) in.Fail();
    }
    if (!in.AtEnd()) return MalformedKey(table, "partition");
  }
  for (size_t i = 0; i < count; ++i) {
    if (!table.columns[i].type.Validate((*components)[i]).ok())
      return MalformedKey(table, "partition");
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> DecodePartitionKey(const TableSchema& table,
                                                            std::string_view key) {
  std::vector<std::string> components;
  THOLOS_RETURN_IF_ERROR(DecodePartitionKey(table, key, &components));
  return components;
}

std::string ComparableKey(const DecoratedKey& key) {
  std::string out;
  out.reserve(8 + key.key.size());
  base::PutBigEndian64(&out, static_cast<uint64_t>(key.token) ^ kSignBit);
  out.append(key.key);
  return out;
}

absl::StatusOr<std::string> EncodeClustering(const TableSchema& table,
                                             const std::vector<std::string>& components) {
  std::string key;
  THOLOS_RETURN_IF_ERROR(
      EncodeClustering(table, ComponentViews(components.begin(), components.end()), &key));
  return key;
}

absl::Status EncodeClustering(const TableSchema& table,
                              std::span<const std::string_view> components, std::string* key) {
  if (components.size() > table.clustering_size()) {
    return WrongCount(table, "clustering", table.clustering_size(), components.size());
  }
  const size_t first = table.partition_key_size();
  key->clear();
  for (size_t i = 0; i < components.size(); ++i) {
    const ColumnSchema& column = table.columns[first + i];
    if (AppendIntegerComponent(column, components[i], key)) continue;
    THOLOS_RETURN_IF_ERROR(CheckComponent(table, column, components[i]));
    if (components[i].empty() && column.type.has_empty_value()) {
      key->push_back(EmptyMark(column));
      continue;
    }
    key->push_back(kComponentMark);
    column.type.AppendComparable(components[i], column.descending, key);
  }
  if (key->size() > kKeyBytesMax) return TooLong(table, "an encoded clustering key", key->size());
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> DecodeClustering(const TableSchema& table,
                                                          std::string_view key) {
  std::vector<std::string> components;
  THOLOS_RETURN_IF_ERROR(DecodeClustering(table, key, &components));
  return components;
}

namespace {

// False: it is malformed. REQUIRES: `*key` is not empty.
[[gnu::always_inline]] inline bool TakeComponent(const ColumnSchema& column, std::string_view* key,
                                                 std::string* component) {
  const char mark = key->front();
  key->remove_prefix(1);
  if (mark == kComponentMark && TakeInteger(column, key, component)) return true;
  if (mark == EmptyMark(column) && column.type.has_empty_value()) {
    component->clear();
    return true;
  }
  if (mark != kComponentMark || (key->empty() && column.type.has_empty_value())) return false;
  absl::StatusOr<std::string> taken = column.type.TakeComparable(key, column.descending);
  if (!taken.ok()) return false;
  *component = *std::move(taken);
  return true;
}

}  // namespace

absl::Status DecodeClustering(const TableSchema& table, std::string_view key,
                              std::vector<std::string>* components) {
  const auto is_clustering = [](const ColumnSchema& column) {
    return column.kind == ColumnKind::kClustering;
  };
  size_t count = 0;
  for (auto column = std::ranges::find_if(table.columns, is_clustering); !key.empty(); ++column) {
    if (column == table.columns.end() || !is_clustering(*column))
      return MalformedKey(table, "clustering");
    if (count == components->size()) components->emplace_back();
    if (!TakeComponent(*column, &key, &(*components)[count++]))
      return MalformedKey(table, "clustering");
  }
  components->resize(count);
  return absl::OkStatus();
}

absl::StatusOr<ClusteringPrefix> PrefixOfClustering(const TableSchema& table, std::string_view key,
                                                    size_t columns) {
  const size_t first = table.partition_key_size();
  std::string_view rest = key;
  size_t count = 0;
  for (std::string component; count < columns && !rest.empty(); ++count) {
    if (!TakeComponent(table.columns[first + count], &rest, &component))
      return MalformedKey(table, "clustering");
  }
  return ClusteringPrefix{key.size() - rest.size(), count};
}

}  // namespace tholos::data

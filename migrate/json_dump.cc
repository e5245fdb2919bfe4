#include "migrate/json_dump.h"

#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "base/status_macros.h"
#include "migrate/counter_context.h"
#include "migrate/sstable_reader.h"

namespace tholos::migrate {
namespace {

using data::DataType;
using data::TypeId;

std::string HexJson(std::string_view bytes) {
  return base::StrCat("\"0x", absl::BytesToHexString(base::ToAbsl(bytes)), "\"");
}

std::string StringJson(std::string_view text) {
  if (!data::IsValidUtf8(text)) return HexJson(text);
  std::string out = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') out += '\\';
    if (static_cast<uint8_t>(c) >= 0x20) {
      out += c;
    } else {
      base::StrAppend(&out, "\\u", absl::Hex(c, absl::kZeroPad4));
    }
  }
  return out + "\"";
}

std::string ValueJson(const DataType& type, std::string_view bytes) {
  return type.Validate(bytes).ok() ? StringJson(type.ToDisplay(bytes)) : HexJson(bytes);
}

std::string ArrayJson(const std::vector<std::string>& items) {
  return base::StrCat("[", absl::StrJoin(items, ","), "]");
}

std::string KeyJson(const std::vector<MarshalType>& types,
                    const std::vector<std::string_view>& values) {
  std::vector<std::string> items(values.size());
  for (size_t i = 0; i < values.size(); ++i) items[i] = ValueJson(types[i].type, values[i]);
  return ArrayJson(items);
}

// Each of several components has a 2-byte length before it and a zero byte behind it.
std::string PartitionKeyJson(const Header& header, std::string_view key) {
  if (header.partition_key.size() == 1) return KeyJson(header.partition_key, {key});
  Cursor in(key);
  std::vector<std::string_view> components(header.partition_key.size());
  for (std::string_view& component : components) {
    component = in.WithShortLength();
    in.Raw(1);
  }
  return in.ok() && in.rest().empty() ? KeyJson(header.partition_key, components)
                                      : ArrayJson({HexJson(key)});
}

std::string DeletionField(std::string_view name, const data::Deletion& deletion) {
  if (deletion.live()) return "";
  return base::StrCat(",\"", name, "\":{\"timestamp\":", deletion.timestamp,
                      ",\"local_seconds\":", deletion.local_seconds, "}");
}

std::string ShardsField(std::string_view value) {
  const std::optional<CounterContext> context = ParseCounterContext(value);
  if (!context.has_value()) return ",\"value\":" + HexJson(value);
  std::vector<std::string> shards;
  for (const data::CounterShard& shard : context->shards) {
    shards.push_back(base::StrCat("{\"id\":\"", shard.host.ToString(), "\",\"clock\":", shard.clock,
                                  ",\"count\":", shard.count, "}"));
  }
  return ",\"shards\":" + ArrayJson(shards);
}

// Returns the path of a cell, and the type of its value.
std::pair<std::string, DataType> ElementJson(const DataType& type, std::string_view path) {
  const std::vector<DataType>& inner = type.arguments();
  if (type.id() == TypeId::kList) return {ValueJson(DataType(TypeId::kTimeuuid), path), inner[0]};
  if (type.id() == TypeId::kSet) return {ValueJson(inner[0], path), DataType(TypeId::kText)};
  if (type.id() == TypeId::kMap) return {ValueJson(inner[0], path), inner[1]};
  const size_t field = Cursor(path).Fixed<uint16_t>();
  if (field >= inner.size()) return {HexJson(path), DataType(TypeId::kBlob)};
  return {StringJson(type.user_type().field_names[field]), inner[field]};
}

std::string EntryCellJson(const HeaderColumn& column, const EntryCell& cell) {
  std::string out = "{\"column\":" + StringJson(column.name);
  DataType type = column.type;
  if (cell.path.has_value()) {
    auto [path, value_type] = ElementJson(column.type, *cell.path);
    base::StrAppend(&out, ",\"path\":", path);
    type = std::move(value_type);
  }
  base::StrAppend(&out, ",\"timestamp\":", cell.timestamp);
  if (cell.ttl_seconds != 0)
    base::StrAppend(&out, ",\"ttl\":", cell.ttl_seconds, ",\"expires_at\":", cell.local_seconds);
  if (cell.tombstone)
    return base::StrCat(out, ",\"deleted\":true,\"local_seconds\":", cell.local_seconds, "}");
  if (type.id() == TypeId::kCounter) return out + ShardsField(cell.value) + "}";
  return base::StrCat(out, ",\"value\":", ValueJson(type, cell.value), "}");
}

std::string EntryRowJson(const Header& header, const Entry& row) {
  std::string out = base::StrCat(row.kind == Entry::Kind::kRow ? "{\"row\":" : "{\"static\":",
                                 KeyJson(header.clustering, row.clustering));
  if (!row.liveness.empty()) base::StrAppend(&out, ",\"timestamp\":", row.liveness.timestamp);
  if (row.liveness.expiring()) {
    base::StrAppend(&out, ",\"ttl\":", row.liveness.ttl_seconds,
                    ",\"expires_at\":", row.liveness.expires_at);
  }
  base::StrAppend(&out, DeletionField("deleted", row.deletion),
                  DeletionField("shadowable_deleted", row.shadowable_deletion));
  std::vector<std::string> items;
  items.reserve(row.complex_deletions.size());
  for (const auto& [column, deletion] : row.complex_deletions) {
    items.push_back(base::StrCat("{\"column\":", StringJson(header.columns[column].name),
                                 DeletionField("deleted", deletion), "}"));
  }
  if (!items.empty()) base::StrAppend(&out, ",\"complex_deletions\":", ArrayJson(items));
  items.clear();
  for (const EntryCell& cell : row.cells)
    items.push_back(EntryCellJson(header.columns[cell.column], cell));
  return base::StrCat(out, ",\"cells\":", ArrayJson(items), "}");
}

std::string MarkerJson(const Header& header, const Entry& marker) {
  return base::StrCat(
      "{\"range\":{\"", marker.after_prefix ? "after" : "before",
      "\":", KeyJson(header.clustering, marker.clustering), "}",
      marker.deletion.live() ? ",\"deleted\":null" : DeletionField("deleted", marker.deletion),
      "}");
}

std::string KeyTypesJson(const std::vector<MarshalType>& types) {
  std::vector<std::string> items(types.size());
  for (size_t i = 0; i < types.size(); ++i)
    items[i] = StringJson(base::StrCat(types[i].type.name(), types[i].descending ? " DESC" : ""));
  return ArrayJson(items);
}

std::string HeaderJson(const SSTableReader& reader) {
  const Header& header = reader.header();
  std::vector<std::string> columns;
  columns.reserve(header.columns.size());
  for (const HeaderColumn& column : header.columns) {
    columns.push_back(base::StrCat("{\"name\":", StringJson(column.name),
                                   ",\"type\":", StringJson(column.type.name()),
                                   column.is_static ? ",\"static\":true}" : "}"));
  }
  return base::StrCat("{\"version\":\"", header.version.name,
                      "\",\"partitioner\":", StringJson(header.partitioner),
                      ",\"data_bytes\":", reader.data_bytes(),
                      ",\"partition_key\":", KeyTypesJson(header.partition_key),
                      ",\"clustering\":", KeyTypesJson(header.clustering),
                      ",\"columns\":", ArrayJson(columns), "}");
}

}  // namespace

base::Task<absl::Status> DumpJson(base::FileSystem& fs, std::string data_path,
                                  std::function<void(const std::string&)> line) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto reader,
                             co_await SSTableReader::Open(fs, std::move(data_path)));
  const Header& header = reader->header();
  line(HeaderJson(*reader));
  while (true) {
    THOLOS_CO_ASSIGN_OR_RETURN(const Entry* entry, co_await reader->Next());
    if (entry == nullptr) co_return absl::OkStatus();
    if (entry->kind == Entry::Kind::kPartition) {
      line(base::StrCat("{\"partition\":", PartitionKeyJson(header, entry->key), ",\"offset\":",
                        reader->offset(), DeletionField("deleted", entry->deletion), "}"));
    } else if (entry->kind == Entry::Kind::kMarker) {
      line(MarkerJson(header, *entry));
    } else if (entry->kind != Entry::Kind::kPartitionEnd) {
      line(EntryRowJson(header, *entry));
    }
  }
}

}  // namespace tholos::migrate

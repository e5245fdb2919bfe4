#include "backup/restore_schema.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/counter.h"
#include "data/schema/compact.h"
#include "data/schema/indexes.h"
#include "data/schema/purge_option.h"
#include "data/schema/resolve.h"
#include "data/schema/staging.h"
#include "data/schema/transactional.h"
#include "data/schema/views.h"

namespace tholos::backup {
namespace {

using data::DataType;

DataType MovedDataType(const DataType& type, const std::string& keyspace) {
  if (!type.References(data::TypeId::kUdt)) return type;
  if (type.id() == data::TypeId::kUdt)
    return DataType::Udt(MovedType(type.user_type(), keyspace), type.frozen());
  std::vector<DataType> arguments;
  for (const DataType& argument : type.arguments())
    arguments.push_back(MovedDataType(argument, keyspace));
  switch (type.id()) {
    case data::TypeId::kList:
      return DataType::List(arguments[0], type.frozen());
    case data::TypeId::kSet:
      return DataType::Set(arguments[0], type.frozen());
    case data::TypeId::kMap:
      return DataType::Map(arguments[0], arguments[1], type.frozen());
    case data::TypeId::kVector:
      return DataType::Vector(arguments[0], type.dimension());
    default:
      return DataType::Tuple(std::move(arguments));
  }
}

// Key columns are stored by their position, so their names do not matter.
bool HaveOneKey(const data::TableSchema& a, const data::TableSchema& b) {
  const size_t columns = a.partition_key_size() + a.clustering_size();
  if (a.partition_key_size() != b.partition_key_size() ||
      a.clustering_size() != b.clustering_size())
    return false;
  for (size_t i = 0; i < columns; ++i) {
    if (a.columns[i].descending != b.columns[i].descending ||
        a.columns[i].type.name() != b.columns[i].type.name())
      return false;
  }
  return true;
}

// Values store their fields by position, so a name at another position would show another field's value.
bool HasMovedField(const data::UserType& target, const data::UserType& source) {
  for (size_t i = 0; i < source.field_names.size(); ++i) {
    const auto same = std::ranges::find(target.field_names, source.field_names[i]);
    if (same != target.field_names.end() &&
        static_cast<size_t>(same - target.field_names.begin()) != i)
      return true;
  }
  return false;
}

// Whether the user types in `target` have all the fields of those in `source`.
bool CanHold(const DataType& target, const DataType& source) {
  const auto& have = target.arguments();
  const auto& need = source.arguments();
  return target.id() == source.id() && have.size() >= need.size() &&
         (source.id() != data::TypeId::kUdt ||
          !HasMovedField(target.user_type(), source.user_type())) &&
         std::equal(need.begin(), need.end(), have.begin(),
                    [](const DataType& one, const DataType& other) { return CanHold(other, one); });
}

// The lines of DESCRIBE, without what joins them.
std::vector<std::string> DefinitionsOf(const data::TableSchema& table) {
  std::string text = data::DescribeTable(table);
  for (const data::IndexSchema& index : data::IndexesOf(table))
    base::StrAppend(&text, "\n", data::DescribeIndex(table, index));
  std::vector<std::string> definitions;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    for (const char* prefix : {"    ", "AND ", ") WITH "}) line = absl::StripPrefix(line, prefix);
    definitions.emplace_back(absl::StripSuffix(absl::StripSuffix(line, ","), ";"));
  }
  return definitions;
}

}  // namespace

std::vector<std::string> DefinitionsOnlyIn(const data::TableSchema& table,
                                           const data::TableSchema& other) {
  std::vector<std::string> others = DefinitionsOf(other);
  std::ranges::sort(others);
  std::vector<std::string> own = DefinitionsOf(table);
  std::erase_if(
      own, [&others](const std::string& each) { return std::ranges::binary_search(others, each); });
  return own;
}

data::UserType MovedType(data::UserType type, const std::string& keyspace) {
  type.keyspace = keyspace;
  for (DataType& field : type.field_types) field = MovedDataType(field, keyspace);
  return type;
}

data::TableSchema MovedTable(data::TableSchema table, const std::string& keyspace) {
  table.keyspace = keyspace;
  for (data::ColumnSchema& column : table.columns)
    column.type = MovedDataType(column.type, keyspace);
  return table;
}

void KeepSafeguards(const data::TableSchema& replaced, data::TableSchema* restored) {
  if (data::HasTransactionalMode(replaced) && !data::IsCounterTable(*restored) &&
      !data::IsCompact(*restored))
    data::CopyTransactionalMode(replaced, restored);
  if (const int32_t seconds = data::PurgeSecondsOf(replaced); seconds != 0)
    data::SetPurgeSeconds(seconds, restored);
}

void AvoidIndexNames(const data::Schema& schema, data::TableSchema* table) {
  const auto is_taken = [&](const std::string& name) {
    return std::ranges::any_of(schema.tables(table->keyspace), [&](const auto& other) {
      return other->name != table->name && other->name != data::StagingName(table->name) &&
             data::FindIndex(*other, name).has_value();
    });
  };
  for (data::IndexSchema index : data::IndexesOf(*table)) {
    if (!is_taken(index.name)) continue;
    data::RemoveIndex(index.name, table);
    const std::string stem =
        base::StrCat(table->name, "_", index.name).substr(0, data::kTableNameBytesMax - 8);
    index.name = stem;
    for (int n = 1; is_taken(index.name) || data::FindIndex(*table, index.name).has_value(); ++n)
      index.name = base::StrCat(stem, "_", n);
    data::AddIndex(index, table);
  }
}

absl::Status FitViews(const data::Schema& schema, bool renamed, data::TableSchema* table) {
  if (schema.FindView(table->keyspace, table->name) != nullptr)
    return absl::FailedPreconditionError(table->QualifiedName() +
                                         " is a materialized view. Choose --as KEYSPACE.TABLE");
  std::vector<data::ViewDefinition> views;
  if (const auto present = schema.FindTable(table->keyspace, table->name))
    views = data::ViewDefinitionsOf(*present);
  for (const data::ViewDefinition& view : views) {
    if (const auto fits =
            data::ResolveView(view, std::make_shared<const data::TableSchema>(*table));
        !fits.ok())
      return absl::FailedPreconditionError(base::StrCat("the restored table does not fit the ",
                                                        fits.status().message(),
                                                        ". Drop the view first"));
  }
  const auto is_own = [&views](const std::string& name) {
    return std::ranges::count(views, name, &data::ViewDefinition::name) > 0;
  };
  const auto is_taken = [&](const std::string& name) {
    return name == table->name || schema.FindTable(table->keyspace, name) != nullptr ||
           schema.FindView(table->keyspace, name) != nullptr;
  };
  for (data::ViewDefinition view : data::ViewDefinitionsOf(*table)) {
    const std::string stem =
        base::StrCat(table->name, "_", view.name).substr(0, data::kTableNameBytesMax - 8);
    if (renamed) view.name = stem;
    for (int n = 0; !is_own(view.name) && is_taken(view.name); ++n)
      view.name = n == 0 ? stem : base::StrCat(stem, "_", n);
    if (!is_own(view.name)) views.push_back(std::move(view));
  }
  data::SetViewDefinitions(views, table);
  return absl::OkStatus();
}

absl::StatusOr<std::map<std::string, std::string>> FitReplication(
    const std::map<std::string, std::string>& replication, const ring::ClusterState& cluster) {
  THOLOS_ASSIGN_OR_RETURN(const auto strategy, ring::ReplicationStrategy::Parse(replication));
  std::map<std::string, uint32_t> nodes;
  for (const auto& [id, node] : cluster.nodes()) ++nodes[node.datacenter];
  std::map<std::string, std::string> fitted = {{"class", replication.at("class")}};
  if (strategy.kind == ring::ReplicationStrategy::Kind::kSimple) {
    fitted["replication_factor"] =
        base::StrCat(std::min<size_t>(strategy.factor, cluster.nodes().size()));
    return fitted;
  }
  uint32_t largest = 1;
  for (const auto& [datacenter, factor] : strategy.by_datacenter) {
    largest = std::max(largest, factor);
    if (nodes.contains(datacenter))
      fitted[datacenter] = base::StrCat(std::min(factor, nodes[datacenter]));
  }
  if (fitted.size() > 1) return fitted;
  for (const auto& [datacenter, count] : nodes)
    fitted[datacenter] = base::StrCat(std::min(largest, count));
  return fitted;
}

absl::Status CheckMergeable(const data::TableSchema& source, const data::TableSchema& target) {
  const auto differs = [&](std::string_view how) {
    return absl::FailedPreconditionError(base::StrCat(
        "the data of ", source.QualifiedName(), " cannot be merged into ", target.QualifiedName(),
        ": ", how, ". Restore it under another name, or let it replace the table"));
  };
  // A table may have dropped columns since. Its id alone proves nothing: tables of other clusters can have it.
  const bool same_id = source.declared_id() == target.declared_id();
  if (!HaveOneKey(source, target)) return differs("their primary keys differ");
  for (const data::ColumnSchema& column : source.columns) {
    const data::ColumnSchema* same = column.is_key()
                                         ? &target.columns[&column - source.columns.data()]
                                         : target.FindById(column.id);
    if (same == nullptr && same_id && column.id < target.next_column_id) continue;
    if (same == nullptr ||
        (!column.is_key() && (same->name != column.name || same->kind != column.kind)))
      return differs(
          base::StrCat("column ", column.name, " is missing, or was added in another order"));
    if (same->type.name() != column.type.name() || !CanHold(same->type, column.type))
      return differs(base::StrCat("column ", column.name, " has another type"));
  }
  for (const data::ColumnSchema& column : target.columns) {
    if (!column.is_key() && column.id < source.next_column_id &&
        source.FindById(column.id) == nullptr)
      return differs(
          base::StrCat("column ", column.name, " would show the values of a dropped column"));
  }
  if (source.next_column_id > target.next_column_id)
    return differs("the data has values of dropped columns");
  return absl::OkStatus();
}

absl::Status CheckFieldNames(const DataType& type, const data::Schema& schema,
                             std::vector<std::string>* renamed) {
  for (const DataType& argument : type.arguments())
    THOLOS_RETURN_IF_ERROR(CheckFieldNames(argument, schema, renamed));
  if (type.id() != data::TypeId::kUdt) return absl::OkStatus();
  const data::UserType& stored = type.user_type();
  const auto present = schema.FindType(stored.keyspace, stored.name);
  if (present == nullptr || std::ranges::mismatch(stored.field_names, present->field_names).in1 ==
                                stored.field_names.end())
    return absl::OkStatus();
  const std::string difference =
      base::StrCat("the type ", stored.keyspace, ".", stored.name,
                   " exists with other fields: it has (", absl::StrJoin(present->field_names, ", "),
                   "), and the data has (", absl::StrJoin(stored.field_names, ", "), ")");
  if (renamed == nullptr || HasMovedField(*present, stored) || !data::Extends(*present, stored)) {
    return absl::FailedPreconditionError(
        difference +
        ". Create it with the fields in that order, or restore into another keyspace, with --as");
  }
  renamed->push_back(difference + ". The fields are taken to have been renamed");
  return absl::OkStatus();
}

absl::StatusOr<data::Schema> WithTypeOf(const DataType& type, data::Schema schema,
                                        int64_t now_micros) {
  if (!type.References(data::TypeId::kUdt)) return schema;
  for (const DataType& argument : type.arguments()) {
    THOLOS_ASSIGN_OR_RETURN(schema, WithTypeOf(argument, schema, now_micros));
  }
  if (type.id() != data::TypeId::kUdt) return schema;
  const data::UserType& wanted = type.user_type();
  const auto present = schema.FindType(wanted.keyspace, wanted.name);
  if (present == nullptr) return schema.WithType(wanted, now_micros);
  if (data::Extends(*present, wanted)) return schema;
  return absl::FailedPreconditionError(
      base::StrCat("the type ", wanted.keyspace, ".", wanted.name,
                   " exists with other fields. Restore into another keyspace, with --as"));
}

absl::StatusOr<data::Schema> WithStagedTable(const data::TableSchema& table,
                                             const std::string& origin, data::Schema schema,
                                             int64_t now_micros) {
  if (schema.FindTable(table.id) != nullptr) return schema;
  data::TableSchema staged = table;
  staged.name = data::StagingName(table.name);
  staged.comment = origin;
  staged.gc_grace_seconds = std::numeric_limits<int32_t>::max();
  if (schema.FindTable(staged.keyspace, staged.name) != nullptr) {
    THOLOS_ASSIGN_OR_RETURN(schema, schema.WithoutTable(staged.keyspace, staged.name, now_micros));
  }
  for (const data::ColumnSchema& column : table.columns) {
    THOLOS_ASSIGN_OR_RETURN(schema, WithTypeOf(column.type, schema, now_micros));
  }
  return schema.WithTable(std::move(staged), now_micros);
}

absl::StatusOr<data::Schema> WithStagedTableInPlace(const data::TableSchema& table,
                                                    data::Schema schema, int64_t now_micros) {
  const auto staged = schema.FindTable(table.id);
  if (schema.FindTruncatedTable(table.id) != nullptr ||
      (staged != nullptr && staged->name == table.name))
    return schema;
  if (staged == nullptr) {
    return absl::FailedPreconditionError(base::StrCat("the restore of ", table.QualifiedName(),
                                                      " was cancelled, or another one has begun"));
  }
  THOLOS_ASSIGN_OR_RETURN(schema, schema.WithoutTable(staged->keyspace, staged->name, now_micros));
  if (schema.FindTable(table.keyspace, table.name) != nullptr) {
    THOLOS_ASSIGN_OR_RETURN(schema, schema.WithoutTable(table.keyspace, table.name, now_micros));
  }
  return schema.WithTable(table, now_micros);
}

}  // namespace tholos::backup

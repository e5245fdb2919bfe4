// Materialized views in the schema (docs/internals/views.md).
//
// A view's definition is an extension of its table, so it follows the table through backups and snapshots. Its entries are in a hidden
// table, which WithViewsInStep derives from the definition after every schema change.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "data/schema/schema.h"

namespace tholos::data {

inline constexpr size_t kViewsMax = 32;  // of one table

struct ViewCondition {
  // An operator is the set of outcomes of the comparison for which it holds. IS NOT NULL has none.
  static constexpr uint8_t kLess = 1;
  static constexpr uint8_t kEqual = 2;
  static constexpr uint8_t kGreater = 4;

  std::vector<std::string> columns;
  uint8_t outcomes = 0;
  std::vector<std::vector<std::string>>
      alternatives;  // Each has a value for each column. Only IN has several.
};

struct ViewDefinition {
  struct KeyColumn {
    std::string name;
    bool in_partition_key = false;
    bool descending = false;
  };
  std::string name;
  std::vector<KeyColumn> key;
  std::vector<std::string> selected;  // empty: all columns
  std::vector<ViewCondition> where;
  TableSchema settings;  // Only its options, comment and gc_grace_seconds count.
};

// It is stored with the table of entries.
struct ViewBuild {
  TableId table;  // the storage generation that the entries are about
  // Replicas refuse writes that were planned before this epoch, because those may have no entries. 0: none is set yet.
  uint64_t fence_epoch = 0;
  bool complete = false;
  std::string done_tokens;  // an encoded replica::TokenSet
  std::string problem;      // why a node could not go on, since the last progress
};

struct View {
  ViewDefinition definition;
  ViewBuild build;
  std::shared_ptr<const TableSchema> table;
  std::shared_ptr<const TableSchema> entries;
  // What statements see. Its columns have the ids of the table's, and no data is stored under its own id.
  std::shared_ptr<const TableSchema> shown;
  std::vector<size_t> sources;  // For each key column, this has its index in the table's columns.
  std::optional<ColumnId> by_column;  // the key column that is not in the table's key
  // False: a clustering key does not keep the bytes of the table's partition key, as with the decimals 1.0 and 1.00.
  bool keeps_key_bytes = true;
};

inline constexpr std::string_view kEntriesPrefix = "tholos_view__";
inline constexpr ColumnId kWitnessColumn = 0;  // the only regular column of a table of entries
inline bool IsEntriesName(std::string_view table) { return table.starts_with(kEntriesPrefix); }
std::string EntriesName(std::string_view view);

// A regular column can be empty, which a stored partition key cannot. In a view, these bytes stand for it.
inline constexpr std::string_view kEmptyViewKey =
    "\xFF the empty key of a view \xC1\x7A\x93\x0E\xD4\x5B";
inline constexpr char kViewMarker[] = "tholos_view:";  // an extension of View::shown

// view_codec.cc
bool IsViewExtension(std::string_view name);
std::vector<ViewDefinition> ViewDefinitionsOf(const TableSchema& table);
void SetViewDefinitions(const std::vector<ViewDefinition>& views, TableSchema* table);
ViewBuild ViewBuildOf(const TableSchema& entries);
void SetViewBuild(const ViewBuild& build, TableSchema* entries);

// The result has no entries and no build yet. kInvalid says why the definition does not fit the table.
absl::StatusOr<View> ResolveView(ViewDefinition definition,
                                 std::shared_ptr<const TableSchema> table);
void RenameViewColumn(const std::string& from, const std::string& to, TableSchema* table);

// Creates, alters, truncates and drops tables of entries. kInvalid: a view does not fit its table, or its name is taken.
absl::StatusOr<Schema> WithViewsInStep(Schema schema, int64_t now_micros);

// The table of this name, or the entries of such a view, or null.
std::shared_ptr<const TableSchema> FindStored(const Schema& schema, std::string_view keyspace,
                                              std::string_view name);

std::string WhereClauseOf(const View& view);
std::string DescribeView(const View& view);

}  // namespace tholos::data

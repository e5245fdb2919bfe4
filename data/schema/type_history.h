// The types that column names have had, across drops of columns, tables and keyspaces.
//
//     CREATE TABLE t (.., v int)             revision 0
//     DROP, CREATE TABLE t (.., v int)       revision 0
//     DROP, CREATE TABLE t (.., v float)     revision 1
//     DROP, CREATE TABLE t (.., v int)       revision 0
//
// A value that was encoded for a revision means the same whenever the column has that revision. Only columns that are dropped or
// have had several types take space. Every node derives the history from the metadata log, so its rules are part of that format.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "data/schema/schema.h"

namespace tholos::data {

// Immutable.
class TypeHistory {
 public:
  using Ptr = std::shared_ptr<const TypeHistory>;         // Null is the empty history.
  using TableName = std::pair<std::string, std::string>;  // keyspace, and table or view
  // Dropped tables are forgotten, the oldest first, when they have more columns than this. That is about 200 KB encoded.
  static constexpr size_t kForgottenBeyondColumns = 10'000;

  // The history after the schema change of `epoch`.
  static Ptr Next(const Ptr& history, const Schema& before, const Schema& after, uint64_t epoch);

  bool Has(const TableName& table) const { return tables_.contains(table); }
  size_t RevisionOf(const TableName& table, const std::string& column) const;

  // Layout in docs/internals/format-metadata-log.md. Malformed input makes the reader fail.
  void AppendTo(std::string* out) const;
  static Ptr TakeFrom(base::Reader* in);

 private:
  struct Column {
    std::vector<DataType> types;  // by revision
    size_t revision = 0;          // the present or the last one
  };
  struct Table {
    uint64_t dropped_epoch = 0;  // 0 while the table exists
    std::map<std::string, Column> columns;
  };
  // A table before and after a change. Null: it does not exist.
  struct Change {
    const TableSchema* before = nullptr;
    const TableSchema* after = nullptr;
  };

  static void Record(const Change& change, Table* table);
  void ForgetOldest();

  std::map<TableName, Table> tables_;
};

}  // namespace tholos::data

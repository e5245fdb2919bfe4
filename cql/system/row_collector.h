// How the read-only tables of system_tables.h are declared and filled.
#pragma once

#include <functional>
#include <initializer_list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cql/plan.h"
#include "data/partition.h"
#include "data/schema/schema.h"
#include "data/source.h"

namespace tholos::cql {

using SystemTablePtr = std::shared_ptr<const data::TableSchema>;

// Who may read a table while permissions are enforced.
enum class Readers : uint8_t {
  kGranted,   // roles that have SELECT on it, and but for system_auth those that monitor
  kEveryRole  // It shows no values, or only the rows that the role may see.
};

// Every SystemTablePtr points to one of these.
struct SystemTable : data::TableSchema {
  Readers readers = Readers::kGranted;
};

struct SystemColumn {
  std::string_view name;
  std::string_view type;  // as CQL writes it; collections are frozen: a value is one cell
};

// `keys`: how many of the first columns are partition key, and how many of the next clustering. The
// id is a hash of the name: the same on every node and in every run.
struct SystemKeys {
  size_t partition = 1;
  size_t clustering = 0;
};
SystemTablePtr MakeSystemTable(std::string_view keyspace, std::string_view name, Readers readers,
                               SystemKeys keys, std::initializer_list<SystemColumn> columns,
                               std::string_view comment = "");

// The rows of one table that a read selects, in the order of a real table.
class RowCollector {
 public:
  // By column; what is not there is null.
  using Fields = std::map<std::string_view, std::string>;
  // The rows whose key begins with a keyspace and a name.
  struct Group {
    std::string_view keyspace;
    std::string_view name;
    std::function<void()> add;
  };
  // Both arguments outlive it.
  RowCollector(const data::TableSchema& table, const data::ReadCommand& command)
      : table_(table), command_(command), selection_(data::Selection::Of(command)) {}

  void Add(const Fields& fields);
  // Adds only the groups that the read needs, so that a page costs no more than its rows. No other rows may be added.
  base::Task<void> AddGroups(std::vector<Group> groups);
  // AddGroups has stopped at the read's limits: more rows may follow the last one.
  bool is_cut() const { return is_cut_; }
  std::vector<data::Partition> Take();
  const data::TableSchema& table() const { return table_; }

  // Values of columns that are collections of texts.
  static std::string TextSet(const std::vector<std::string>& elements);
  static std::string TextList(const std::vector<std::string>& elements);
  static std::string TextMap(const std::map<std::string, std::string>& entries);

 private:
  bool IsFull() const;

  const data::TableSchema& table_;
  const data::ReadCommand& command_;
  const data::Selection selection_;
  uint64_t row_count_ = 0;
  uint64_t bytes_ = 0;  // Of the rows' keys and values.
  bool is_cut_ = false;
  std::map<data::DecoratedKey, std::map<std::string, data::Row>> rows_;
};

// The tables of the cluster's members: system.local, .peers, .peers_v2.
std::vector<SystemTablePtr> ClusterTables();
void AddClusterRows(const Request& request, RowCollector* out);

// The tables of system_auth. With a key, only its partition gets rows.
std::vector<SystemTablePtr> RoleViews();
void AddRoleRows(const Request& request, const std::optional<data::DecoratedKey>& key,
                 RowCollector* out);

// Tables that never have a row (empty_tables.cc).
std::vector<SystemTablePtr> EmptyTables();

// What this node tells of itself: system_views.*.
std::vector<SystemTablePtr> ViewTables();
void AddViewRows(const Request& request, RowCollector* out);

// The tables of the schema: system_schema.*, and system_virtual_schema.*. `system_tables` are
// described like all others.
std::vector<SystemTablePtr> SchemaTables();
base::Task<void> AddSchemaRows(data::Schema::Ptr schema, std::vector<SystemTablePtr> system_tables,
                               RowCollector* out);

}  // namespace tholos::cql

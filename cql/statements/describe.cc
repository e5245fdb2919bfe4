// DESCRIBE: the columns of Cassandra's.
//
//   KEYSPACES, TABLES, TYPES, FUNCTIONS, AGGREGATES   keyspace_name, type, name
//   everything that is described                      keyspace_name, type, name, create_statement
//   CLUSTER                                           cluster, partitioner, snitch; after USE of a
//                                                     keyspace with replicas range_ownership, too
//
// The statements of a keyspace come in an order in which they can be run again. What only looks like
// a table (system_tables.h) is described in a comment.
#include <algorithm>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "base/status_macros.h"
#include "coordinator/system_schema.h"
#include "cql/rows.h"
#include "cql/statements/statements.h"
#include "cql/system_tables.h"
#include "cql/text.h"
#include "data/schema/indexes.h"
#include "data/schema/views.h"
#include "data/types/elements.h"
#include "ring/cluster_state.h"

namespace tholos::cql {
namespace {

using Described = DescribeStatement::Kind;

constexpr std::string_view kPartitioner = "Murmur3Partitioner";
constexpr std::string_view kSnitch = "GossipingPropertyFileSnitch";

// "/*\nWarning: ...": a description that is no statement.
std::string Commented(std::string_view what, std::string_view name, std::string_view structure) {
  return base::StrCat(
      "/*\nWarning: ", what, " ", name, " is a virtual ", what == "Table" ? "table" : "keyspace",
      " and cannot be recreated with CQL.\nStructure, for reference:\n", structure, "\n*/");
}

std::string DescribeVirtual(const data::TableSchema& table) {
  std::string text = data::DescribeTable(table);
  text.replace(0, std::string_view("CREATE").size(), "VIRTUAL");
  const size_t options = text.find("\n) WITH ");
  if (options != std::string::npos) text.resize(options + 2);
  base::StrAppend(&text, " WITH comment = ", QuoteString(table.comment), ";");
  return Commented("Table", table.QualifiedName(), text);
}

bool IsListing(Described kind) {
  switch (kind) {
    case Described::kKeyspaces:
    case Described::kTables:
    case Described::kTypes:
    case Described::kFunctions:
    case Described::kAggregates:
      return true;
    default:
      return false;
  }
}

// As Cassandra lists tables and types: whatever the case of their letters.
template <typename Pointers>
Pointers ByName(Pointers all) {
  std::stable_sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
    return absl::AsciiStrToLower(a->name) < absl::AsciiStrToLower(b->name);
  });
  return all;
}

const data::DataType& OwnershipType() {
  static const auto& type = *new data::DataType(
      data::DataType::Map(data::DataType(data::TypeId::kText),
                          data::DataType::List(data::DataType(data::TypeId::kText), true), true));
  return type;
}

// One execution.
class Description {
 public:
  Description(const DescribeStatement& statement, const std::string& keyspace,
              const data::Schema& schema, RowsResult* rows)
      : statement_(statement), keyspace_(keyspace), schema_(schema), rows_(*rows) {}

  absl::Status Run() {
    switch (statement_.kind) {
      case Described::kCluster:
        break;
      case Described::kKeyspaces:
        for (const auto& [name, keyspace] : Keyspaces()) AddKeyspace(name, keyspace);
        break;
      case Described::kTables:
        for (const auto& [name, keyspace] : Keyspaces()) {
          if (Listed(name)) AddTables(name);
        }
        break;
      case Described::kTypes:
        for (const data::KeyspaceSchema* k : schema_.keyspaces()) {
          if (!Listed(k->name)) continue;
          for (const auto& type : ByName(schema_.types(k->name))) Add(*type);
        }
        break;
      case Described::kFunctions:
      case Described::kAggregates:
        break;
      case Described::kSchema:
        for (const auto& [name, keyspace] : Keyspaces()) {
          const bool users = keyspace != nullptr && !coordinator::IsBuiltInKeyspace(name);
          if (statement_.full || users) AddWhole(name, keyspace);
        }
        break;
      case Described::kKeyspace:
        return OneKeyspace(statement_.target.name.empty() ? keyspace_ : statement_.target.name);
      case Described::kAny:
        return Any();
      default:
        return One(statement_.kind);
    }
    return absl::OkStatus();
  }

 private:
  bool Listed(std::string_view keyspace) const {
    return keyspace_.empty() || keyspace == keyspace_;
  }

  // Those of the schema, and those of tables that only look like some (null).
  std::map<std::string_view, const data::KeyspaceSchema*> Keyspaces() const {
    std::map<std::string_view, const data::KeyspaceSchema*> all;
    for (const auto& table : SystemTables()) all.emplace(table->keyspace, nullptr);
    for (const data::KeyspaceSchema* keyspace : schema_.keyspaces()) all[keyspace->name] = keyspace;
    return all;
  }

  void AddOne(std::string_view keyspace, std::string_view type, std::string_view name,
              std::string statement) {
    std::vector<data::Value> row = {QuoteName(keyspace), std::string(type), QuoteName(name)};
    if (!IsListing(statement_.kind)) row.emplace_back(std::move(statement));
    AddRow(row, &rows_);
  }

  void AddKeyspace(std::string_view name, const data::KeyspaceSchema* keyspace) {
    if (keyspace != nullptr) {
      return AddOne(name, "keyspace", name, data::DescribeKeyspace(*keyspace));
    }
    if (IsVirtualKeyspace(name)) {
      return AddOne(name, "keyspace", name,
                    Commented("Keyspace", name, base::StrCat("VIRTUAL KEYSPACE ", name, ";")));
    }
    AddOne(name, "keyspace", name,
           data::DescribeKeyspace(
               {.name = std::string(name), .replication = {{"class", "LocalStrategy"}}}));
  }

  void Add(const data::UserType& type) {
    AddOne(type.keyspace, "type", type.name, data::DescribeType(type));
  }

  void Add(const data::TableSchema& table) {
    if (IsVirtualKeyspace(table.keyspace)) {
      return AddOne(table.keyspace, "table", table.name, DescribeVirtual(table));
    }
    std::string statement = statement_.with_internals ? data::DescribeTableWithInternals(table)
                                                      : data::DescribeTable(table);
    AddOne(table.keyspace, "table", table.name, std::move(statement));
    if (IsListing(statement_.kind)) return;
    for (const data::IndexSchema& index : data::IndexesOf(table)) AddIndex(table, index);
    for (const data::ViewPtr& view : schema_.ViewsOf(table.id))
      TryView(table.keyspace, view->shown->name);
  }

  bool TryView(const std::string& keyspace, const std::string& name) {
    const data::ViewPtr view = schema_.FindView(keyspace, name);
    if (view != nullptr) AddOne(keyspace, "materialized_view", name, data::DescribeView(*view));
    return view != nullptr;
  }

  void AddIndex(const data::TableSchema& table, const data::IndexSchema& index) {
    AddOne(table.keyspace, "index", index.name, data::DescribeIndex(table, index));
  }

  void AddTables(std::string_view keyspace) {
    for (const auto& table : ByName(schema_.tables(keyspace))) {
      if (!coordinator::IsHiddenTable(table->name)) Add(*table);
    }
    for (const auto& table : SystemTables(schema_)) {
      if (table->keyspace == keyspace) Add(*table);
    }
  }

  void AddWhole(std::string_view name, const data::KeyspaceSchema* keyspace) {
    AddKeyspace(name, keyspace);
    if (statement_.only) return;
    for (const auto& type : schema_.types(name)) Add(*type);
    AddTables(name);
  }

  absl::Status OneKeyspace(const std::string& name) {
    if (name.empty()) {
      return ErrorAt(statement_.position, "No keyspace specified and no current keyspace");
    }
    if (!KeyspaceExists(schema_, name)) {
      return ErrorAt(statement_.target.position, "'", name, "' not found in keyspaces");
    }
    AddWhole(name, schema_.FindKeyspace(name));
    return absl::OkStatus();
  }

  // True if there is such a table, and then it is described.
  bool TryTable(const std::string& keyspace, const std::string& name) {
    TablePtr table = schema_.FindTable(keyspace, name);
    if (table == nullptr) table = FindSystemTable(keyspace, name);
    if (table == nullptr) return false;
    Add(*table);
    return true;
  }

  bool TryIndex(const std::string& keyspace, const std::string& name) {
    const TablePtr table = FindIndexed(schema_, keyspace, name);
    if (table != nullptr) AddIndex(*table, *data::FindIndex(*table, name));
    return table != nullptr;
  }

  absl::Status One(Described kind) {
    const QualifiedName& target = statement_.target;
    const std::string& keyspace = target.keyspace.empty() ? keyspace_ : target.keyspace;
    if (keyspace.empty()) {
      return ErrorAt(statement_.position, "No keyspace specified and no current keyspace");
    }
    if (!KeyspaceExists(schema_, keyspace)) {
      return ErrorAt(target.position, "'", keyspace, "' not found in keyspaces");
    }
    std::string_view what = "Table";
    switch (kind) {
      case Described::kTable:
        if (TryTable(keyspace, target.name)) return absl::OkStatus();
        return ErrorAt(target.position, "Table '", target.name, "' not found in keyspace '",
                       keyspace, "'");
      case Described::kType:
        if (const auto type = schema_.FindType(keyspace, target.name)) {
          Add(*type);
          return absl::OkStatus();
        }
        what = "User defined type";
        break;
      case Described::kFunction:
        what = "User defined function";
        break;
      case Described::kAggregate:
        what = "User defined aggregate";
        break;
      case Described::kIndex:
        if (TryIndex(keyspace, target.name)) return absl::OkStatus();
        what = "Table for existing index";
        break;
      default:
        if (TryView(keyspace, target.name)) return absl::OkStatus();
        what = "Materialized view";
    }
    return ErrorAt(target.position, what, " '", target.name, "' not found in '", keyspace, "'");
  }

  // A keyspace, a table or an index.
  absl::Status Any() {
    const QualifiedName& target = statement_.target;
    if (target.keyspace.empty()) {
      if (KeyspaceExists(schema_, target.name)) return OneKeyspace(target.name);
      if (keyspace_.empty()) {
        return ErrorAt(target.position, "'", target.name, "' not found in keyspaces");
      }
    }
    const std::string& keyspace = target.keyspace.empty() ? keyspace_ : target.keyspace;
    if (!KeyspaceExists(schema_, keyspace)) {
      return ErrorAt(target.position, "'", keyspace, "' not found in keyspaces");
    }
    if (TryTable(keyspace, target.name) || TryIndex(keyspace, target.name) ||
        TryView(keyspace, target.name))
      return absl::OkStatus();
    return ErrorAt(target.position, "'", target.name, "' not found in keyspace '", keyspace, "'");
  }

  const DescribeStatement& statement_;
  const std::string& keyspace_;
  const data::Schema& schema_;
  RowsResult& rows_;
};

// {token: [the replicas of the range that ends there]}, as cqlsh shows it.
absl::StatusOr<std::string> RangeOwnership(const ring::ClusterState& state,
                                           std::string_view keyspace) {
  std::map<std::string, std::string> owners;
  for (const auto& [id, owner] : state.nodes()) {
    for (const data::Token token : owner.tokens) {
      THOLOS_ASSIGN_OR_RETURN(const ring::ReplicaSet* replicas,
                              state.FindReplicas(keyspace, token));
      std::vector<std::string> nodes;
      for (const ring::NodeId& replica : *replicas) {
        const ring::NodeInfo* node = state.Find(replica);
        if (node != nullptr) nodes.push_back(base::StrCat("/", node->internode.ToString()));
      }
      owners[base::StrCat(token)] = data::EncodeList({nodes.begin(), nodes.end()});
    }
  }
  return data::EncodeMap(OwnershipType(), {owners.begin(), owners.end()});
}

class DescribePlan final : public Plan {
 public:
  // `ranges`: the keyspace has replicas to show.
  DescribePlan(DescribeStatement statement, std::string keyspace, bool ranges)
      : statement_(std::move(statement)),
        keyspace_(std::move(keyspace)),
        shows_owners_(ranges && statement_.kind == Described::kCluster) {
    std::vector<std::string_view> names = {"keyspace_name", "type", "name"};
    if (!IsListing(statement_.kind)) names.push_back("create_statement");
    if (statement_.kind == Described::kCluster) names = {"cluster", "partitioner", "snitch"};
    std::vector<ResultColumn> columns;
    for (const std::string_view name : names) {
      columns.push_back(
          {"system", "describe", std::string(name), data::DataType(data::TypeId::kText)});
    }
    if (shows_owners_)
      columns.push_back({"system", "describe", "range_ownership", OwnershipType()});
    set_result_columns(std::move(columns));
  }

  base::Task<absl::Status> Execute(Request& request) const override {
    RowsResult& rows = request.result.result.emplace<RowsResult>();
    rows.columns = shared_result_columns();
    if (statement_.kind == Described::kCluster) {
      std::vector<data::Value> row = {request.services->cluster_name, std::string(kPartitioner),
                                      std::string(kSnitch)};
      if (shows_owners_) {
        THOLOS_CO_ASSIGN_OR_RETURN(row.emplace_back(), RangeOwnership(*request.state, keyspace_));
      }
      AddRow(row, &rows);
    }
    co_return Description(statement_, keyspace_, request.state->schema(), &rows).Run();
  }
  std::string_view kind() const override { return "describe"; }
  const auth::Needs& needs() const override { return needs_; }

 private:
  const auth::Needs needs_;  // none: system_schema is open to everybody, too
  const DescribeStatement statement_;
  const std::string keyspace_;  // of the session
  const bool shows_owners_;
};

}  // namespace

absl::StatusOr<PlanPtr> Analyze(const DescribeStatement& statement, AnalysisContext* context) {
  return PlanPtr(std::make_shared<DescribePlan>(
      statement, context->keyspace,
      context->keyspace != coordinator::kLocalKeyspace &&
          context->state->schema().FindKeyspace(context->keyspace) != nullptr));
}

}  // namespace tholos::cql

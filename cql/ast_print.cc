#include <algorithm>

#include "absl/strings/ascii.h"
#include "cql/ast.h"
#include "cql/keywords.h"
#include "cql/text.h"
#include "data/types/data_type.h"

namespace tholos::cql {
namespace {

// The order of a java.util.HashMap whose keys are byte buffers.
std::vector<FieldEntry> InJavaOrder(std::vector<FieldEntry> fields) {
  size_t buckets = 16;
  while (fields.size() * 4 > buckets * 3) buckets *= 2;
  std::ranges::stable_sort(fields, {}, [buckets](const FieldEntry& entry) {
    const std::string& name = entry.field.name;
    uint32_t hash = 1;
    for (size_t i = name.size(); i-- > 0;) {
      hash = 31 * hash + static_cast<uint32_t>(static_cast<int8_t>(name[i]));
    }
    return (hash ^ hash >> 16) % buckets;
  });
  return fields;
}

// Appends to a string; one Print() per kind of node.
class Printer {
 public:
  enum class Style : uint8_t { kCql, kColumnName };

  explicit Printer(Style style = Style::kCql) : style_(style) {}

  std::string Take() && { return std::move(out_); }

  void Print(const Identifier& node) { Append(QuoteName(node.name)); }

  void Print(const QualifiedName& node) {
    if (!node.keyspace.empty()) Append(QuoteName(node.keyspace), ".");
    Append(QuoteName(node.name));
  }

  void Print(const TypeName& node) {
    if (node.custom) return Append(QuoteString(node.name));
    if (!node.keyspace.empty()) Append(QuoteName(node.keyspace), ".");
    if (node.quoted) {
      Append("\"", DoubleQuotes(node.name, '"'), "\"");
    } else {
      Append(node.name);
    }
    if (node.params.empty()) return;
    PrintList("<", node.params, "");
    if (node.dimension > 0) Append(", ", std::to_string(node.dimension));
    Append(">");
  }

  // ---- terms

  void Print(const NullLiteral&) { Append(NamesAnIndex() ? "NULL" : "null"); }

  void Print(const Literal& node) {
    switch (node.kind) {
      case Literal::Kind::kString:
        if (style_ == Style::kColumnName) return Append("'", node.text, "'");
        return Append(QuoteString(node.text));
      case Literal::Kind::kBlob:
        return Append("0x", node.text);
      default:
        return Append(node.text);
    }
  }

  void Print(const BindMarker& node) {
    if (node.name.empty()) {
      Append("?");
    } else {
      Append(":", QuoteName(node.name));
    }
  }

  void Print(const FunctionCall& node) {
    const std::string& name = node.function.name;
    const bool of_cells = name == "writetime" || name == "maxwritetime" || name == "ttl";
    if (style_ == Style::kColumnName && node.function.keyspace.empty() && !of_cells)
      Append("system.");
    PrintCall(node);
  }
  void Print(const ListLiteral& node) { PrintList("[", node.elements, "]"); }
  void Print(const SetLiteral& node) { PrintList("{", node.elements, "}"); }
  void Print(const MapLiteral& node) { PrintList("{", node.entries, "}"); }
  void Print(const TupleLiteral& node) { PrintList("(", node.elements, ")"); }
  void Print(const MapEntry& node) {
    Print(node.key);
    Append(": ");
    Print(node.value);
  }
  void Print(const FieldEntry& node) {
    Print(node.field);
    Append(": ");
    Print(node.value);
  }
  void Print(const UdtLiteral& node) {
    PrintList("{", NamesAnIndex() ? InJavaOrder(node.fields) : node.fields, "}");
  }
  void Print(const TypeHint& node) {
    Append("(");
    Print(node.type);
    Append(style_ == Style::kColumnName ? ")" : ") ");
    Print(node.operand.front());
  }
  void Print(const Cast& node) {
    Append(style_ == Style::kColumnName ? "cast(" : "CAST(");
    Print(node.operand.front());
    Append(style_ == Style::kColumnName ? " as " : " AS ");
    Print(node.type);
    Append(")");
  }
  void Print(const Arithmetic& node) {
    Print(node.operands.front());
    for (size_t i = 0; i < node.operators.size(); ++i) {
      Append(" ", ToString(node.operators[i]), " ");
      Print(node.operands[i + 1]);
    }
  }
  void Print(const Negation& node) {  // apart: -1 is a literal, and -- starts a comment
    Append("- ");
    Print(node.operand.front());
  }
  void Print(const Term& node) { PrintAny(node.value); }

  // ---- selectors

  void Print(const CountRows&) { Append("count(*)"); }
  void Print(const PathStep& node) {
    if (node.kind == PathStep::Kind::kField) {
      Append(".");
      return Print(node.field);
    }
    Append("[");
    ++open_indexes_;
    if (node.from) Print(*node.from);
    if (node.kind == PathStep::Kind::kSlice) Append(out_.ends_with('.') ? " .." : "..");
    if (node.to) Print(*node.to);
    --open_indexes_;
    Append("]");
  }
  void Print(const Path& node) {
    Print(node.base.front());
    PrintList("", node.steps, "", "");
  }
  void Print(const SelectItem& node) {
    Print(node.selector);
    if (!node.alias) return;
    Append(" AS ");
    Print(*node.alias);
  }

  // ---- clauses

  void Print(const TermList& node) { PrintList("(", node.terms, ")"); }

  void Print(const Relation& node) {
    switch (node.left) {
      case Relation::Left::kColumn:
        Print(node.columns.front());
        break;
      case Relation::Left::kTuple:
        PrintList("(", node.columns, ")");
        break;
      case Relation::Left::kToken:
        PrintList("token(", node.columns, ")");
        break;
      case Relation::Left::kElement:
        Print(node.columns.front());
        PrintElement(*node.key);
        break;
      case Relation::Left::kField:
        Print(node.columns.front());
        Append(".");
        Print(node.field);
        break;
    }
    Append(node.negated ? " NOT " : " ", ToString(node.op));
    if (node.op == Operator::kIsNotNull) return;
    Append(" ");
    PrintAny(node.right);
  }

  void Print(const Ordering& node) {
    Print(node.column);
    if (!node.near) return Append(node.descending ? " DESC" : " ASC");
    Append(" ANN OF ");
    Print(*node.near);
    if (node.descending) Append(" DESC");
  }

  void Print(const Option& node) {
    Append(QuoteName(node.name), " = ");
    Print(node.value);
  }

  void Print(const Assignment& node) {
    if (node.kind == Assignment::Kind::kRemove &&
        std::holds_alternative<Arithmetic>(node.value.value)) {
      Print(node.column);
      Append(" -= ");
      return Print(node.value);
    }
    using Kind = Assignment::Kind;
    Print(node.column);
    if (node.kind == Kind::kElement) PrintElement(*node.key);
    if (node.kind == Kind::kField) {
      Append(".");
      Print(node.field);
    }
    Append(" = ");
    if (node.kind == Kind::kAppend || node.kind == Kind::kRemove) {
      Print(node.column);
      Append(node.kind == Kind::kAppend ? " + " : " - ");
    }
    Print(node.value);
    if (node.kind == Kind::kPrepend) {
      Append(" + ");
      Print(node.column);
    }
  }

  void Print(const DeleteTarget& node) {
    Print(node.column);
    if (node.key) PrintElement(*node.key);
    if (node.field) {
      Append(".");
      Print(*node.field);
    }
  }

  void Print(const UpdateParameters& node) {
    std::vector<std::pair<std::string_view, const Term*>> parts;
    if (node.timestamp) parts.emplace_back("TIMESTAMP ", &*node.timestamp);
    if (node.ttl) parts.emplace(node.ttl_first ? parts.begin() : parts.end(), "TTL ", &*node.ttl);
    if (node.timeout)
      parts.emplace(parts.begin() + node.before_timeout, "TIMEOUT ", &*node.timeout);
    std::string_view word = " USING ";
    for (const auto& [name, term] : parts) {
      Append(std::exchange(word, " AND "), name);
      Print(*term);
    }
  }

  void PrintChecks(const ColumnDefinition& node) {
    static constexpr std::string_view kNames[] = {"NOT NULL", "JSON()", "", "LENGTH()",
                                                  "OCTET_LENGTH()"};
    std::string_view word = " CHECK ";
    for (const ColumnCheck& check : node.checks) {
      Append(std::exchange(word, " AND "), kNames[static_cast<size_t>(check.kind)]);
      if (check.kind < ColumnCheck::Kind::kValue) continue;
      if (check.kind == ColumnCheck::Kind::kValue) Print(node.name);
      Append(" ", ToString(check.op), " ");
      Print(check.operand);
    }
  }

  // ---- statements

  void Print(const CreateKeyspaceStatement& node) {
    Append("CREATE KEYSPACE ", node.if_not_exists ? "IF NOT EXISTS " : "");
    Print(node.keyspace);
    if (!node.options.empty()) PrintList(" WITH ", node.options, "", " AND ");
  }

  void Print(const AlterKeyspaceStatement& node) {
    Append("ALTER KEYSPACE ", node.if_exists ? "IF EXISTS " : "");
    Print(node.keyspace);
    PrintList(" WITH ", node.options, "", " AND ");
  }

  void Print(const DropKeyspaceStatement& node) {
    Append("DROP KEYSPACE ", node.if_exists ? "IF EXISTS " : "");
    Print(node.keyspace);
  }

  void Print(const ColumnDefinition& node) {
    Print(node.name);
    Append(" ");
    Print(node.type);
    if (node.is_static) Append(" STATIC");
    PrintChecks(node);
  }

  void Print(const PrimaryKey& node) {
    Append("PRIMARY KEY (");
    const bool composite = node.partition.size() > 1;
    PrintList(composite ? "(" : "", node.partition, composite ? ")" : "");
    if (!node.clustering.empty()) PrintList(", ", node.clustering, "");
    Append(")");
  }

  void Print(const CreateTableStatement& node) {
    Append("CREATE TABLE ", node.if_not_exists ? "IF NOT EXISTS " : "");
    Print(node.table);
    if (node.like) {
      Append(" LIKE ");
      Print(*node.like);
    } else {
      PrintList(" (", node.columns, ", ");
      Print(node.primary_key);
      Append(")");
    }
    std::string_view word = " WITH ";
    if (node.with_indexes) Append(std::exchange(word, " AND "), "INDEXES");
    if (node.compact_storage) Append(std::exchange(word, " AND "), "COMPACT STORAGE");
    if (!node.clustering_order.empty()) {
      Append(std::exchange(word, " AND "));
      PrintList("CLUSTERING ORDER BY (", node.clustering_order, ")");
    }
    if (!node.options.empty()) PrintList(word, node.options, "", " AND ");
  }

  void Print(const DropTableStatement& node) {
    Append("DROP TABLE ", node.if_exists ? "IF EXISTS " : "");
    Print(node.table);
  }

  void Print(const CreateIndexStatement& node) {
    static constexpr std::string_view kParts[] = {"", "values", "keys", "entries", "full"};
    Append("CREATE ", node.custom ? "CUSTOM " : "", "INDEX ",
           node.if_not_exists ? "IF NOT EXISTS " : "");
    if (node.name) {
      Print(*node.name);
      Append(" ");
    }
    Append("ON ");
    Print(node.table);
    const bool whole = node.part == CreateIndexStatement::Part::kColumn;
    Append(" (");
    if (!node.partition_key.empty()) PrintList("(", node.partition_key, "), ");
    Append(kParts[static_cast<size_t>(node.part)], whole ? "" : "(");
    Print(node.column);
    Append(whole ? ")" : "))");
    if (node.class_name) Append(" USING ", QuoteString(*node.class_name));
    if (!node.options.empty()) PrintList(" WITH ", node.options, "", " AND ");
  }

  void Print(const DropIndexStatement& node) {
    Append("DROP INDEX ", node.if_exists ? "IF EXISTS " : "");
    Print(node.index);
  }

  void Print(const Rename& node) {
    Print(node.from);
    Append(" TO ");
    Print(node.to);
  }

  void Print(const AlterTableStatement& node) {
    using Kind = AlterTableStatement::Kind;
    Append("ALTER TABLE ", node.if_exists ? "IF EXISTS " : "");
    Print(node.table);
    const std::string_view if_column = !node.if_column           ? ""
                                       : node.kind == Kind::kAdd ? "IF NOT EXISTS "
                                                                 : "IF EXISTS ";
    switch (node.kind) {
      case Kind::kAdd:
        Append(" ADD ", if_column);
        return PrintList("(", node.columns, ")");
      case Kind::kDrop:
        Append(" DROP ", if_column);
        PrintList("(", node.names, ")");
        if (!node.timestamp) return;
        Append(" USING TIMESTAMP ");
        return Print(*node.timestamp);
      case Kind::kRename:
        Append(" RENAME ", if_column);
        return PrintList("", node.renames, "", " AND ");
      case Kind::kAlter:
        Append(" ALTER ", if_column);
        Print(node.columns.front().name);
        Append(" TYPE ");
        return Print(node.columns.front().type);
      case Kind::kCheck:
        Append(" ALTER ", if_column);
        Print(node.columns.front().name);
        if (node.columns.front().checks.empty()) Append(" DROP CHECK");
        return PrintChecks(node.columns.front());
      case Kind::kOptions:
        return PrintList(" WITH ", node.options, "", " AND ");
      case Kind::kDropCompactStorage:
        return Append(" DROP COMPACT STORAGE");
    }
  }

  void Print(const FieldDefinition& node) {
    Print(node.name);
    Append(" ");
    Print(node.type);
  }

  void Print(const CreateTypeStatement& node) {
    Append("CREATE TYPE ", node.if_not_exists ? "IF NOT EXISTS " : "");
    // Bare, the name of a native type is no name for another.
    const bool native = node.type.keyspace.empty() && data::DataType::FromName(node.type.name).ok();
    native ? Append("\"", node.type.name, "\"") : Print(node.type);
    PrintList(" (", node.fields, ")");
  }

  void Print(const AlterTypeStatement& node) {
    using Kind = AlterTypeStatement::Kind;
    Append("ALTER TYPE ", node.if_exists ? "IF EXISTS " : "");
    Print(node.type);
    switch (node.kind) {
      case Kind::kAdd:
        Append(" ADD ", node.if_field ? "IF NOT EXISTS " : "");
        return Print(node.field);
      case Kind::kRename:
        Append(" RENAME ", node.if_field ? "IF EXISTS " : "");
        return PrintList("", node.renames, "", " AND ");
      case Kind::kAlter:
        Append(" ALTER ", node.if_field ? "IF EXISTS " : "");
        Print(node.field.name);
        Append(" TYPE ");
        return Print(node.field.type);
    }
  }

  void Print(const DropTypeStatement& node) {
    Append("DROP TYPE ", node.if_exists ? "IF EXISTS " : "");
    Print(node.type);
  }

  void Print(const DropRoutineStatement& node) {
    Append("DROP ", node.keyword(), node.if_exists ? " IF EXISTS " : " ");
    Print(node.routine);
    if (node.arguments) PrintList("(", *node.arguments, ")");
    if (node.kind != DropRoutineStatement::Kind::kTrigger) return;
    Append(" ON ");
    Print(node.table);
  }

  void Print(const TruncateStatement& node) {
    Append("TRUNCATE TABLE ");
    Print(node.table);
    Print(UpdateParameters{.timeout = node.timeout});
  }

  void Print(const UseStatement& node) {
    Append("USE ");
    Print(node.keyspace);
  }

  void Print(const InsertStatement& node) {
    Append("INSERT INTO ");
    Print(node.table);
    if (node.json) {
      Append(" JSON ");
      Print(*node.json);
      if (node.json_default_unset) Append(" DEFAULT UNSET");
    } else {
      PrintList(" (", node.columns, ")");
      PrintList(" VALUES (", node.values, ")");
    }
    if (node.if_not_exists) Append(" IF NOT EXISTS");
    Print(node.parameters);
  }

  void Print(const UpdateStatement& node) {
    Append("UPDATE ");
    Print(node.table);
    Print(node.parameters);
    PrintList(" SET ", node.assignments, "");
    PrintWhereAndIf(node);
  }

  void Print(const DeleteStatement& node) {
    Append("DELETE ");
    if (!node.targets.empty()) PrintList("", node.targets, " ");
    Append("FROM ");
    Print(node.table);
    Print(node.parameters);
    PrintWhereAndIf(node);
  }

  void Print(const SelectStatement& node) {
    Append("SELECT ", node.json ? "JSON " : "", node.distinct ? "DISTINCT " : "");
    if (node.items.empty()) Append("*");
    PrintList("", node.items, " FROM ");
    Print(node.table);
    if (!node.where.empty()) PrintList(" WHERE ", node.where, "", " AND ");
    if (!node.group_by.empty()) PrintList(" GROUP BY ", node.group_by, "");
    if (!node.order_by.empty()) PrintList(" ORDER BY ", node.order_by, "");
    if (node.per_partition_limit) {
      Append(" PER PARTITION LIMIT ");
      Print(*node.per_partition_limit);
    }
    if (node.limit) {
      Append(" LIMIT ");
      Print(*node.limit);
    }
    if (node.allow_filtering) Append(" ALLOW FILTERING");
    if (node.bypass_cache) Append(" BYPASS CACHE");
    Print(UpdateParameters{.timeout = node.timeout});
  }

  void Print(const ViewStatement& node) { Append(ViewToCql(node)); }

  void Print(const BatchStatement& node) {
    Append(node.type == BatchType::kUnlogged  ? "BEGIN UNLOGGED BATCH"
           : node.type == BatchType::kCounter ? "BEGIN COUNTER BATCH"
                                              : "BEGIN BATCH");
    Print(node.parameters);
    for (const auto& modification : node.modifications) {
      Append(" ");
      PrintAny(modification);
      Append(";");
    }
    Append(" APPLY BATCH");
  }

  void Print(const DescribeStatement& node) {
    using Kind = DescribeStatement::Kind;
    static constexpr std::string_view kWords[] = {"CLUSTER",
                                                  "SCHEMA",
                                                  "KEYSPACES",
                                                  "TABLES",
                                                  "TYPES",
                                                  "FUNCTIONS",
                                                  "AGGREGATES",
                                                  "KEYSPACE",
                                                  "TABLE",
                                                  "TYPE",
                                                  "FUNCTION",
                                                  "AGGREGATE",
                                                  "INDEX",
                                                  "MATERIALIZED VIEW",
                                                  ""};
    Append("DESCRIBE ", node.full ? "FULL " : "", node.only ? "ONLY " : "",
           kWords[static_cast<size_t>(node.kind)]);
    const bool any = node.kind == Kind::kAny;
    if (node.kind >= Kind::kKeyspace && !node.target.name.empty()) {
      Append(any ? "" : " ");
      // A keyword would name a kind of thing.
      if (any && node.target.keyspace.empty() && FindKeyword(node.target.name) != Keyword::kNone) {
        Append("\"", DoubleQuotes(node.target.name, '"'), "\"");
      } else {
        Print(node.target);
      }
    }
    if (node.with_internals) Append(" WITH INTERNALS");
  }

  // This overload prints the statements of ast_roles.h.
  template <typename... Nodes>
  void PrintAny(const std::variant<Nodes...>& node) {
    std::visit([this](const auto& alternative) { this->Print(alternative); }, node);
  }

 private:
  template <typename... Parts>
  void Append(const Parts&... parts) {
    (out_.append(parts), ...);
  }

  void PrintElement(const Term& key) {
    Append("[");
    Print(key);
    Append("]");
  }

  template <typename T>
  void PrintList(std::string_view open, const std::vector<T>& nodes, std::string_view close,
                 std::string_view separator = ", ") {
    Append(open);
    for (size_t i = 0; i < nodes.size(); ++i) {
      if (i > 0) Append(separator);
      Print(nodes[i]);
    }
    Append(close);
  }

  // `token` is reserved but names a function; `cast(` and, after CONTAINS, `key(` start something
  // else.
  template <typename Call>
  void PrintCall(const Call& node) {
    const std::string& name = node.function.name;
    if (node.function.keyspace.empty() && name == "token") {
      Append(name);
    } else if (node.function.keyspace.empty() && (name == "cast" || name == "key")) {
      Append("\"", name, "\"");
    } else {
      Print(node.function);
    }
    PrintList("(", node.arguments, ")");
  }

  template <typename Modification>
  void PrintWhereAndIf(const Modification& node) {
    PrintList(" WHERE ", node.where, "", " AND ");
    if (node.if_exists) Append(" IF EXISTS");
    if (!node.conditions.empty()) PrintList(" IF ", node.conditions, "", " AND ");
  }

  bool NamesAnIndex() const { return style_ == Style::kColumnName && open_indexes_ > 0; }

  Style style_;
  int open_indexes_ = 0;
  std::string out_;
};

template <typename NodeType>
std::string PrintOne(const NodeType& node, Printer::Style style = Printer::Style::kCql) {
  Printer printer(style);
  printer.Print(node);
  return std::move(printer).Take();
}

}  // namespace

std::string_view ToString(ArithmeticOperator op) {
  switch (op) {
    case ArithmeticOperator::kAdd:
      return "+";
    case ArithmeticOperator::kSubtract:
      return "-";
    case ArithmeticOperator::kMultiply:
      return "*";
    case ArithmeticOperator::kDivide:
      return "/";
    case ArithmeticOperator::kModulo:
      return "%";
  }
  return "";
}

std::string_view ToString(Operator op) {
  switch (op) {
    case Operator::kEqual:
      return "=";
    case Operator::kNotEqual:
      return "!=";
    case Operator::kLess:
      return "<";
    case Operator::kLessOrEqual:
      return "<=";
    case Operator::kGreater:
      return ">";
    case Operator::kGreaterOrEqual:
      return ">=";
    case Operator::kIn:
      return "IN";
    case Operator::kContains:
      return "CONTAINS";
    case Operator::kContainsKey:
      return "CONTAINS KEY";
    case Operator::kLike:
      return "LIKE";
    case Operator::kIsNotNull:
      return "IS NOT NULL";
  }
  return "";
}

std::string ToCql(const PrintableStatement& statement) {
  Printer printer;
  printer.PrintAny(statement);
  return std::move(printer).Take();
}

std::string ToCql(const Term& term) { return PrintOne(term); }
std::string ToCql(const TypeName& type) { return PrintOne(type); }
std::string ToCql(const Relation& relation) { return PrintOne(relation); }
std::string ToCql(const QualifiedName& name) { return PrintOne(name); }

std::string ColumnNameOf(const Term& selector) {
  return PrintOne(selector, Printer::Style::kColumnName);
}
std::string ColumnNameOf(const PathStep& step) {
  return PrintOne(step, Printer::Style::kColumnName);
}

}  // namespace tholos::cql

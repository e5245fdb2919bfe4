// What a CQL statement says, before anything is known of the schema: names are not resolved, types
// not checked, values not decoded. Made by Parse() (parser.h), read by the analysis of statements,
// printed by ToCql(). Names, types and terms are in ast_terms.h, roles in ast_roles.h.
//
// Every node is a regular value: it copies deeply and compares by what it says. The position in the
// text is carried along for error messages and does not take part in comparisons.
//
// A tree is at most three times as deep as the parser's nesting limit (200), so recursion over one
// is safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "cql/ast_roles.h"
#include "cql/ast_terms.h"
#include "cql/batch_type.h"

namespace tholos::cql {

// ---- clauses ----

struct SelectItem : Node {
  Selector selector;
  std::optional<Identifier> alias;

  friend bool operator==(const SelectItem&, const SelectItem&) = default;
};

enum class Operator : uint8_t {
  kEqual,
  kNotEqual,
  kLess,
  kLessOrEqual,
  kGreater,
  kGreaterOrEqual,
  kIn,
  kContains,
  kContainsKey,
  kLike,
  kIsNotNull,
};

// The CQL spelling: "<=", "CONTAINS KEY".
std::string_view ToString(Operator op);

// What follows IN in parentheses; may be empty.
struct TermList : Node {
  std::vector<Term> terms;

  friend bool operator==(const TermList&, const TermList&) = default;
};

// One condition of WHERE or IF.
//
//   text                        left     columns   op          right
//   c >= 1                      kColumn  c         >=          Term
//   c IN (1, ?)                 kColumn  c         IN          TermList
//   c IN ?                      kColumn  c         IN          Term, a BindMarker
//   c CONTAINS KEY 'k'          kColumn  c         kContainsKey Term
//   (a, b) > (1, 2)             kTuple   a, b      >           Term: a TupleLiteral or a BindMarker
//   (a, b) IN ((1, 2), ?)       kTuple   a, b      IN          TermList of such terms
//   token(a, b) > token(1, 2)   kToken   a, b      >           Term
//   m['k'] = 1                  kElement m         =           Term; 'k' in `key`
//   u.f IN (1, 2)               kField   u         IN          TermList; f in `field`
//   c IS NOT NULL               kColumn  c         kIsNotNull  Term: null
//
// kField stands only in IF; LIKE, CONTAINS and IS NOT NULL only with kColumn; IN with kElement
// only in IF. BETWEEN becomes two relations.
struct Relation : Node {
  enum class Left : uint8_t { kColumn, kTuple, kToken, kElement, kField };
  Left left = Left::kColumn;
  std::vector<Identifier> columns;  // at least one for kTuple and kToken, else one
  std::optional<Term> key;
  Identifier field;
  Operator op = Operator::kEqual;
  std::variant<Term, TermList> right;
  bool negated = false;  // NOT IN, NOT CONTAINS and NOT CONTAINS KEY

  friend bool operator==(const Relation&, const Relation&) = default;
};

// USING TTL n AND TIMESTAMP n. Each term is an integer Literal or a BindMarker.
struct UpdateParameters {
  std::optional<Term> timestamp;  // microseconds since 1970
  std::optional<Term> ttl;        // seconds
  bool ttl_first = false;         // both are given, and TTL comes first in the text
  std::optional<Term> timeout;    // a duration Literal or a BindMarker
  uint8_t before_timeout = 0;     // how many of the others precede it

  friend bool operator==(const UpdateParameters&, const UpdateParameters&) = default;
};

struct Ordering : Node {
  Identifier column;
  bool descending = false;
  std::optional<Term> near;  // of SELECT: ANN OF this vector

  friend bool operator==(const Ordering&, const Ordering&) = default;
};

// name = value after WITH. The value is a Literal, or maps and lists of them; names are distinct
// in a statement.
struct Option : Node {
  std::string name;  // folded like any name
  Term value;

  friend bool operator==(const Option&, const Option&) = default;
};

// ---- statements ----

struct CreateKeyspaceStatement : Node {
  bool if_not_exists = false;
  Identifier keyspace;
  std::vector<Option> options;

  friend bool operator==(const CreateKeyspaceStatement&, const CreateKeyspaceStatement&) = default;
};

struct AlterKeyspaceStatement : Node {
  bool if_exists = false;
  Identifier keyspace;
  std::vector<Option> options;  // at least one

  friend bool operator==(const AlterKeyspaceStatement&, const AlterKeyspaceStatement&) = default;
};

struct DropKeyspaceStatement : Node {
  bool if_exists = false;
  Identifier keyspace;

  friend bool operator==(const DropKeyspaceStatement&, const DropKeyspaceStatement&) = default;
};

// One condition of CHECK. Only those from kValue on have an operator and an operand.
struct ColumnCheck : Node {
  enum class Kind : uint8_t { kNotNull, kJson, kValue, kLength, kOctetLength };
  Kind kind = Kind::kNotNull;
  Operator op = Operator::kEqual;
  Literal operand;

  friend bool operator==(const ColumnCheck&, const ColumnCheck&) = default;
};

struct ColumnDefinition : Node {
  Identifier name;
  TypeName type;
  bool is_static = false;
  std::vector<ColumnCheck> checks;

  friend bool operator==(const ColumnDefinition&, const ColumnDefinition&) = default;
};

// `k int PRIMARY KEY` and `PRIMARY KEY (k)` come out alike.
struct PrimaryKey : Node {
  std::vector<Identifier> partition;  // at least one
  std::vector<Identifier> clustering;

  friend bool operator==(const PrimaryKey&, const PrimaryKey&) = default;
};

struct CreateTableStatement : Node {
  bool if_not_exists = false;
  QualifiedName table;
  std::vector<ColumnDefinition> columns;  // in the order of the text; names may repeat
  PrimaryKey primary_key;
  std::vector<Ordering> clustering_order;  // empty: not given
  bool compact_storage = false;
  std::vector<Option> options;
  std::optional<QualifiedName> like;  // With it there are no columns, key or order.
  bool with_indexes = false;

  friend bool operator==(const CreateTableStatement&, const CreateTableStatement&) = default;
};

struct DropTableStatement : Node {
  bool if_exists = false;
  QualifiedName table;

  friend bool operator==(const DropTableStatement&, const DropTableStatement&) = default;
};

// CREATE [CUSTOM] INDEX i ON t (keys(m)) USING 'sai' WITH OPTIONS = {...}
struct CreateIndexStatement : Node {
  enum class Part : uint8_t { kColumn, kValues, kKeys, kEntries, kFull };  // v, values(v), ...
  bool custom = false;
  bool if_not_exists = false;
  std::optional<Identifier> name;
  QualifiedName table;
  Part part = Part::kColumn;
  Identifier column;
  std::optional<std::string> class_name;
  std::vector<Option> options;            // OPTIONS alone
  std::vector<Identifier> partition_key;  // of ScyllaDB's local index: ((k), v)

  friend bool operator==(const CreateIndexStatement&, const CreateIndexStatement&) = default;
};

struct DropIndexStatement : Node {
  bool if_exists = false;
  QualifiedName index;

  friend bool operator==(const DropIndexStatement&, const DropIndexStatement&) = default;
};

struct Rename : Node {  // from TO to
  Identifier from;
  Identifier to;

  friend bool operator==(const Rename&, const Rename&) = default;
};

//   kAdd      ADD [IF NOT EXISTS] (a int, b text STATIC)      columns
//   kDrop     DROP [IF EXISTS] (a, b) [USING TIMESTAMP n]      names, timestamp
//   kRename   RENAME [IF EXISTS] a TO b AND c TO d             renames
//   kAlter    ALTER [IF EXISTS] a TYPE int                     columns (one)
//   kOptions  WITH gc_grace_seconds = 1 AND ...                options
//   kDropCompactStorage  DROP COMPACT STORAGE
//   kCheck    ALTER [IF EXISTS] a CHECK ..., or DROP CHECK     columns (one)
struct AlterTableStatement : Node {
  enum class Kind : uint8_t { kAdd, kDrop, kRename, kAlter, kOptions, kDropCompactStorage, kCheck };
  bool if_exists = false;
  QualifiedName table;
  Kind kind = Kind::kAdd;
  bool if_column = false;  // kAdd: IF NOT EXISTS; kDrop, kRename, kAlter: IF EXISTS
  std::vector<ColumnDefinition> columns;
  std::vector<Identifier> names;
  std::optional<Term> timestamp;  // an integer Literal
  std::vector<Rename> renames;
  std::vector<Option> options;

  friend bool operator==(const AlterTableStatement&, const AlterTableStatement&) = default;
};

struct FieldDefinition : Node {
  Identifier name;
  TypeName type;

  friend bool operator==(const FieldDefinition&, const FieldDefinition&) = default;
};

struct CreateTypeStatement : Node {
  bool if_not_exists = false;
  QualifiedName type;
  std::vector<FieldDefinition> fields;  // at least one; names may repeat

  friend bool operator==(const CreateTypeStatement&, const CreateTypeStatement&) = default;
};

//   kAdd      ADD [IF NOT EXISTS] a int        field
//   kAlter    ALTER [IF EXISTS] a TYPE int     field
//   kRename   RENAME [IF EXISTS] a TO b AND .. renames
struct AlterTypeStatement : Node {
  enum class Kind : uint8_t { kAdd, kAlter, kRename };
  bool if_exists = false;
  QualifiedName type;
  Kind kind = Kind::kAdd;
  bool if_field = false;
  FieldDefinition field;
  std::vector<Rename> renames;

  friend bool operator==(const AlterTypeStatement&, const AlterTypeStatement&) = default;
};

struct DropTypeStatement : Node {
  bool if_exists = false;
  QualifiedName type;

  friend bool operator==(const DropTypeStatement&, const DropTypeStatement&) = default;
};

// DROP FUNCTION, DROP AGGREGATE or DROP TRIGGER. None of these can exist.
struct DropRoutineStatement : Node {
  enum class Kind : uint8_t { kFunction, kAggregate, kTrigger };
  Kind kind = Kind::kFunction;
  bool if_exists = false;
  QualifiedName routine;
  std::optional<std::vector<TypeName>> arguments;
  QualifiedName table;  // of a trigger

  std::string_view keyword() const {
    return kind == Kind::kTrigger ? "TRIGGER" : kind == Kind::kAggregate ? "AGGREGATE" : "FUNCTION";
  }
  friend bool operator==(const DropRoutineStatement&, const DropRoutineStatement&) = default;
};

struct TruncateStatement : Node {
  QualifiedName table;
  std::optional<Term> timeout;

  friend bool operator==(const TruncateStatement&, const TruncateStatement&) = default;
};

struct UseStatement : Node {
  Identifier keyspace;

  friend bool operator==(const UseStatement&, const UseStatement&) = default;
};

// INSERT INTO t (a, b) VALUES (1, 2), or INSERT INTO t JSON '{"a": 1}' DEFAULT UNSET.
struct InsertStatement : Node {
  QualifiedName table;
  std::vector<Identifier> columns;  // at least one, unless JSON
  std::vector<Term> values;  // at least one; their number is not checked against the columns'
  std::optional<Term> json;  // a string Literal or a BindMarker
  bool json_default_unset = false;  // columns that the JSON does not name stay as they are
  bool if_not_exists = false;
  UpdateParameters parameters;

  friend bool operator==(const InsertStatement&, const InsertStatement&) = default;
};

//   kSet      c = value
//   kAppend   c = c + value, c += value
//   kPrepend  c = value + c
//   kRemove   c = c - value, c -= value
//   kElement  c[key] = value
//   kField    c.field = value
struct Assignment : Node {
  enum class Kind : uint8_t { kSet, kAppend, kPrepend, kRemove, kElement, kField };
  Kind kind = Kind::kSet;
  Identifier column;
  std::optional<Term> key;
  Identifier field;
  Term value;

  friend bool operator==(const Assignment&, const Assignment&) = default;
};

struct UpdateStatement : Node {
  QualifiedName table;
  UpdateParameters parameters;
  std::vector<Assignment> assignments;  // at least one
  std::vector<Relation> where;          // at least one
  bool if_exists = false;
  std::vector<Relation> conditions;  // IF ...; kColumn, kElement, kField; empty with if_exists

  friend bool operator==(const UpdateStatement&, const UpdateStatement&) = default;
};

// c, c[key] or c.field.
struct DeleteTarget : Node {
  Identifier column;
  std::optional<Term> key;
  std::optional<Identifier> field;

  friend bool operator==(const DeleteTarget&, const DeleteTarget&) = default;
};

struct DeleteStatement : Node {
  std::vector<DeleteTarget> targets;  // empty: whole rows
  QualifiedName table;
  UpdateParameters parameters;  // no ttl
  std::vector<Relation> where;  // at least one
  bool if_exists = false;
  std::vector<Relation> conditions;  // as in UpdateStatement

  friend bool operator==(const DeleteStatement&, const DeleteStatement&) = default;
};

struct SelectStatement : Node {
  bool json = false;
  bool distinct = false;
  std::vector<SelectItem> items;  // empty: *
  QualifiedName table;
  std::vector<Relation> where;
  std::vector<Selector> group_by;
  std::vector<Ordering> order_by;
  std::optional<Term> per_partition_limit;  // an integer Literal or a BindMarker, as is limit
  std::optional<Term> limit;
  bool allow_filtering = false;
  bool bypass_cache = false;
  std::optional<Term> timeout;

  friend bool operator==(const SelectStatement&, const SelectStatement&) = default;
};

struct BatchStatement : Node {
  using Modification = std::variant<InsertStatement, UpdateStatement, DeleteStatement>;

  BatchType type = BatchType::kLogged;
  UpdateParameters parameters;
  std::vector<Modification> modifications;  // may be empty

  friend bool operator==(const BatchStatement&, const BatchStatement&) = default;
};

//   kAny       a keyspace, table, index or view, whichever has the name
//   kKeyspace  without a name: that of the session
struct DescribeStatement : Node {
  enum class Kind : uint8_t {
    kCluster,
    kSchema,
    kKeyspaces,
    kTables,
    kTypes,
    kFunctions,
    kAggregates,
    kKeyspace,
    kTable,
    kType,
    kFunction,
    kAggregate,
    kIndex,
    kView,
    kAny,
  };
  Kind kind = Kind::kKeyspaces;
  bool full = false;     // FULL SCHEMA: system keyspaces too
  bool only = false;     // ONLY KEYSPACE: without what is in it
  QualifiedName target;  // from kKeyspace on; a keyspace in `name`
  bool with_internals = false;

  friend bool operator==(const DescribeStatement&, const DescribeStatement&) = default;
};

// What follows IF in a transaction.
struct Predicate : Node {
  enum class Kind : uint8_t { kComparison, kIsNull, kIsNotNull, kAnd, kOr };
  Kind kind = Kind::kComparison;
  Operator op = Operator::kEqual;
  std::vector<Term> terms;  // two for a comparison; one for IS, where an Identifier is a whole row
  std::vector<Predicate> parts;  // of kAnd and kOr: at least two

  friend bool operator==(const Predicate&, const Predicate&) = default;
};

// In its terms, `row.column` is a Path of an Identifier and a field, which elements and fields may follow.
struct TransactionStatement : Node {
  struct Let {
    Identifier name;
    SelectStatement select;
    friend bool operator==(const Let&, const Let&) = default;
  };
  struct Branch {
    std::optional<Predicate> condition;  // nothing: ELSE
    std::vector<BatchStatement::Modification> writes;
    friend bool operator==(const Branch&, const Branch&) = default;
  };
  std::vector<Let> lets;
  std::optional<SelectStatement> select;  // SELECT ... FROM
  std::vector<SelectItem> returned;       // SELECT row.column, ...
  std::vector<Branch> branches;
  std::vector<BatchStatement::Modification> writes;  // unconditional, after the branches

  friend bool operator==(const TransactionStatement&, const TransactionStatement&) = default;
};

// CREATE, ALTER or DROP MATERIALIZED VIEW.
struct ViewStatement : Node {
  enum class Kind : uint8_t { kCreate, kAlter, kDrop };
  Kind kind = Kind::kCreate;
  bool conditional = false;  // IF NOT EXISTS, or IF EXISTS
  SelectStatement select;
  CreateTableStatement view;  // It has the name, the key, the order and the options.

  friend bool operator==(const ViewStatement&, const ViewStatement&) = default;
};
std::string ViewToCql(const ViewStatement& statement);

using Statement =
    std::variant<SelectStatement, InsertStatement, UpdateStatement, DeleteStatement, BatchStatement,
                 UseStatement, CreateKeyspaceStatement, AlterKeyspaceStatement,
                 DropKeyspaceStatement, CreateTableStatement, AlterTableStatement,
                 DropTableStatement, CreateIndexStatement, DropIndexStatement, CreateTypeStatement,
                 AlterTypeStatement, DropTypeStatement, TruncateStatement, DescribeStatement,
                 CreateRoleStatement, AlterRoleStatement, DropRoleStatement, GrantRoleStatement,
                 GrantPermissionsStatement, ListRolesStatement, ListPermissionsStatement,
                 TransactionStatement, ViewStatement, DropRoutineStatement, ServiceLevelStatement,
                 CancelStatement>;

// ---- printing ----

using PrintableStatement =
    std::variant<SelectStatement, InsertStatement, UpdateStatement, DeleteStatement, BatchStatement,
                 UseStatement, CreateKeyspaceStatement, AlterKeyspaceStatement,
                 DropKeyspaceStatement, CreateTableStatement, AlterTableStatement,
                 DropTableStatement, CreateIndexStatement, DropIndexStatement, CreateTypeStatement,
                 AlterTypeStatement, DropTypeStatement, TruncateStatement, DescribeStatement,
                 ViewStatement, DropRoutineStatement>;

// Canonical CQL: keywords in upper case, single blanks, no comments and no closing semicolon, names
// quoted only where they have to be. What the parser made prints as a text that parses to an equal
// tree with equal bind markers.
std::string ToCql(const PrintableStatement& statement);
std::string ToCql(const Term& term);
std::string ToCql(const TypeName& type);
std::string ToCql(const Relation& relation);
std::string ToCql(const QualifiedName& name);
// What Cassandra calls the column of a selector, so that programs find it: nearly ToCql, but quotes
// inside a string stand once, and in an index null is NULL and the fields of a user type are in
// Java's order.
std::string ColumnNameOf(const Term& selector);
std::string ColumnNameOf(const PathStep& step);

// `name` as CQL writes it: in double quotes unless it is lower case and not reserved. `as`,
// `distinct` and `json` are quoted too: they are names, but misleading ones in SELECT.
std::string QuoteName(std::string_view name);

// `text` as a CQL string: in single quotes, those inside doubled.
std::string QuoteString(std::string_view text);

}  // namespace tholos::cql

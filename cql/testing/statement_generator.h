// Random statements for property tests.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cql/ast.h"
#include "cql/testing/term_generator.h"

namespace tholos::cql::testing {

// Draws trees as the parser can make them, numbering bind markers in the order in which they print.
class StatementGenerator : public TermGenerator {
 public:
  explicit StatementGenerator(uint64_t seed) : TermGenerator(seed) {}

  Statement AnyStatement() {
    ForgetMarkers();
    switch (Upto(29)) {
      case 0:
        return Select();
      case 1:
        return Insert();
      case 2:
        return Update();
      case 3:
        return Delete();
      case 4:
        return Batch();
      case 5:
        return WithName<UseStatement>(&UseStatement::keyspace);
      case 6:
        return CreateKeyspace();
      case 7: {
        auto drop = WithName<DropKeyspaceStatement>(&DropKeyspaceStatement::keyspace);
        drop.if_exists = Coin();
        return drop;
      }
      case 8:
        return CreateTable();
      case 9: {
        DropTableStatement drop;
        drop.if_exists = Coin();
        drop.table = Qualified();
        return drop;
      }
      case 11: {
        auto alter = WithName<AlterKeyspaceStatement>(&AlterKeyspaceStatement::keyspace);
        alter.if_exists = Coin();
        alter.options = Options(1);
        return alter;
      }
      case 12:
        return AlterTable();
      case 13: {
        CreateTypeStatement create;
        create.if_not_exists = Coin();
        create.type = Qualified();
        create.fields = Some<FieldDefinition>(1, [this] { return Field(); });
        return create;
      }
      case 14:
        return AlterType();
      case 15: {
        DropTypeStatement drop;
        drop.if_exists = Coin();
        drop.type = Qualified();
        return drop;
      }
      case 26: {
        DropRoutineStatement drop;
        drop.kind = static_cast<DropRoutineStatement::Kind>(Upto(3));
        drop.if_exists = Coin();
        drop.routine = Qualified();
        if (drop.kind == DropRoutineStatement::Kind::kTrigger) {
          drop.table = Qualified();
        } else if (Coin()) {
          drop.arguments = Some<TypeName>(0, [this] { return Field().type; });
        }
        return drop;
      }
      case 24: {
        CreateIndexStatement create;
        create.custom = Coin();
        create.if_not_exists = Coin();
        if (Coin()) create.name = Name();
        create.table = Qualified();
        create.part = static_cast<CreateIndexStatement::Part>(Upto(5));
        create.column = Name();
        if (Coin()) create.class_name = "it's one";
        return create;
      }
      case 25: {
        DropIndexStatement drop;
        drop.if_exists = Coin();
        drop.index = Qualified();
        return drop;
      }
      case 10: {
        TruncateStatement truncate;
        truncate.table = Qualified();
        return truncate;
      }
      case 16: {
        CreateRoleStatement create;
        create.if_not_exists = Coin();
        create.role = Name();
        create.options = OfRole();
        return create;
      }
      case 17: {
        AlterRoleStatement alter;
        alter.if_exists = Coin();
        alter.role = Name();
        alter.options = OfRole();
        return alter;
      }
      case 18: {
        auto drop = WithName<DropRoleStatement>(&DropRoleStatement::role);
        drop.if_exists = Coin();
        return drop;
      }
      case 19: {
        auto grant = WithName<GrantRoleStatement>(&GrantRoleStatement::role);
        grant.revoke = Coin();
        grant.grantee = Name();
        return grant;
      }
      case 20: {
        auto grant = WithName<GrantPermissionsStatement>(&GrantPermissionsStatement::grantee);
        grant.revoke = Coin();
        grant.permissions = Permissions();
        grant.resource = Resource();
        return grant;
      }
      case 21: {
        ListRolesStatement list;
        list.users = Coin();
        if (list.users) return list;
        if (Coin()) list.of = Name();
        list.recursive = Coin();
        return list;
      }
      case 22: {
        ListPermissionsStatement list;
        list.permissions = Permissions();
        if (Coin()) list.resource = Resource();
        if (Coin()) list.of = Name();
        list.recursive = Coin();
        return list;
      }
      case 27: {
        using enum ServiceLevelStatement::Kind;
        ServiceLevelStatement level;
        level.kind = static_cast<ServiceLevelStatement::Kind>(Upto(7));
        level.conditional = (level.kind == kCreate || level.kind == kDrop) && Coin();
        if (level.kind <= kAttach || (level.kind == kList && Coin())) level.level = Name();
        if (level.kind >= kAttach && level.kind != kList && (level.kind != kListAttached || Coin()))
          level.role = Name();
        if (level.kind == kAlter) level.options["timeout"];
        if (level.kind <= kAlter && Coin()) level.options["workload_type"].emplace().text = "it's";
        return level;
      }
      case 28: {
        CancelStatement cancel;
        (Coin() ? cancel.id.emplace() : cancel.role.name) = Name().name;
        return cancel;
      }
      default:
        return Describe();
    }
  }

 private:
  RoleOptions OfRole() {
    RoleOptions options;
    if (Coin()) options.password = NameText();
    options.hashed = options.password && Coin();
    if (Coin()) options.superuser = Coin();
    if (Coin()) options.login = Coin();
    if (!Coin()) return options;
    options.datacenters.emplace();
    for (int n = Upto(3); n > 0; --n) options.datacenters->push_back(NameText());
    return options;
  }

  auth::PermissionSet Permissions() {
    if (Upto(4) == 0) return auth::PermissionSet::All();
    auth::PermissionSet some;
    for (int n = 1 + Upto(3); n > 0; --n) {
      some.Add(static_cast<auth::Permission>(Upto(auth::kPermissionCount)));
    }
    return some;
  }

  ResourceName Resource() {
    using Kind = auth::Resource::Kind;
    ResourceName resource;
    resource.kind = static_cast<Kind>(Upto(static_cast<int>(Kind::kFunctions) + 1));
    if (resource.kind == Kind::kTable) {
      resource.name = Qualified();
    } else if (resource.kind != Kind::kAllKeyspaces && resource.kind != Kind::kAllRoles &&
               resource.kind != Kind::kAllFunctions) {
      resource.name.name = NameText();
    }
    return resource;
  }

  Relation AnyRelation(bool column_only = false) {
    Relation relation;
    if (Upto(5) == 0) return PartRelation(column_only);
    relation.left = column_only ? Relation::Left::kColumn : static_cast<Relation::Left>(Upto(3));
    const bool column = relation.left == Relation::Left::kColumn;
    const bool tuple = relation.left == Relation::Left::kTuple;
    relation.columns = column ? std::vector<Identifier>{Name()} : Names();
    relation.op = static_cast<Operator>(Upto(column ? 11 : tuple ? 7 : 6));
    const auto operand = [&] {
      if (!tuple) return AnyTerm();
      return Coin() ? MarkerTerm() : Tuple(0);
    };
    if (relation.op == Operator::kIsNotNull) {
      relation.right = Term{NullLiteral()};
    } else if (relation.op != Operator::kIn) {
      relation.right = operand();
    } else if (Coin()) {
      relation.right = MarkerTerm();
    } else {
      TermList list;
      list.terms = Some<Term>(0, operand);
      relation.right = list;
    }
    return relation;
  }

  // m['k'] = 1; in conditions also u.f, and IN.
  Relation PartRelation(bool condition) {
    Relation relation;
    relation.columns = {Name()};
    relation.left = condition && Coin() ? Relation::Left::kField : Relation::Left::kElement;
    if (relation.left == Relation::Left::kField) {
      relation.field = Name();
    } else {
      relation.key = AnyTerm(2);
    }
    relation.op = static_cast<Operator>(Upto(condition ? 7 : 6));
    if (relation.op != Operator::kIn || Coin()) {
      relation.right = relation.op == Operator::kIn ? MarkerTerm() : AnyTerm();
    } else {
      TermList list;
      list.terms = Some<Term>(0, [this] { return AnyTerm(); });
      relation.right = list;
    }
    return relation;
  }

  std::vector<Relation> Relations(int at_least, bool column_only = false) {
    return Some<Relation>(at_least, [&] { return AnyRelation(column_only); });
  }

  UpdateParameters Parameters() {
    UpdateParameters parameters;
    switch (Upto(4)) {
      case 0:
        break;
      case 1:
        parameters.ttl = Count();
        break;
      case 2:
        parameters.timestamp = Count();
        break;
      default:
        parameters.ttl_first = Coin();
        if (parameters.ttl_first) parameters.ttl = Count();
        parameters.timestamp = Count();
        if (!parameters.ttl_first) parameters.ttl = Count();
    }
    return parameters;
  }

  std::vector<Ordering> Orderings() {
    return Some<Ordering>(0, [this] {
      Ordering ordering;
      ordering.column = Name();
      ordering.descending = Coin();
      return ordering;
    });
  }

  std::vector<Option> Options(int at_least) {
    int number = 0;
    return Some<Option>(at_least, [&] {
      Option option;
      option.name = NameText() + std::to_string(number++);
      if (Coin()) {
        option.value = Term{AnyLiteral()};
      } else {
        MapLiteral map;
        for (int n = Upto(3); n > 0; --n) {
          map.entries.push_back({Term{AnyLiteral()}, Term{AnyLiteral()}});
        }
        option.value = Term{map};
      }
      return option;
    });
  }

  SelectStatement Select() {
    SelectStatement select;
    select.json = Coin();
    select.distinct = Coin();
    select.items = Some<SelectItem>(0, [this] {
      SelectItem item;
      item.selector = AnySelector();
      if (Coin()) item.alias = Name();
      return item;
    });
    select.table = Qualified();
    select.where = Relations(0);
    select.group_by = Some<Selector>(0, [this] { return AnySelector(); });
    select.order_by = Orderings();
    if (Coin()) select.per_partition_limit = Count();
    if (Coin()) select.limit = Count();
    select.allow_filtering = Coin();
    return select;
  }

  InsertStatement Insert() {
    InsertStatement insert;
    insert.table = Qualified();
    if (Upto(3) == 0) {
      insert.json = MarkerTerm();
      insert.json_default_unset = Coin();
    } else {
      insert.columns = Names();
      insert.values = Some<Term>(1, [this] { return AnyTerm(); });
    }
    insert.if_not_exists = Coin();
    insert.parameters = Parameters();
    return insert;
  }

  template <typename T>
  void Conditions(T* statement) {
    statement->where = Relations(1);
    statement->if_exists = Upto(3) == 0;
    if (!statement->if_exists) statement->conditions = Relations(0, /*column_only=*/true);
  }

  UpdateStatement Update() {
    UpdateStatement update;
    update.table = Qualified();
    update.parameters = Parameters();
    update.assignments = Some<Assignment>(1, [this] {
      Assignment assignment;
      assignment.kind = static_cast<Assignment::Kind>(Upto(6));
      assignment.column = Name();
      if (assignment.kind == Assignment::Kind::kElement) assignment.key = AnyTerm(2);
      if (assignment.kind == Assignment::Kind::kField) assignment.field = Name();
      assignment.value = AnyTerm();
      return assignment;
    });
    Conditions(&update);
    return update;
  }

  DeleteStatement Delete() {
    DeleteStatement del;
    del.targets = Some<DeleteTarget>(0, [this] {
      DeleteTarget target;
      target.column = Name();
      switch (Upto(3)) {
        case 0:
          target.key = AnyTerm(2);
          break;
        case 1:
          target.field = Name();
          break;
        default:
          break;
      }
      return target;
    });
    del.table = Qualified();
    if (Coin()) del.parameters.timestamp = Count();
    Conditions(&del);
    return del;
  }

  BatchStatement Batch() {
    BatchStatement batch;
    batch.type = static_cast<BatchType>(Upto(3));
    batch.parameters = Parameters();
    batch.modifications =
        Some<BatchStatement::Modification>(0, [this]() -> BatchStatement::Modification {
          switch (Upto(3)) {
            case 0:
              return Insert();
            case 1:
              return Update();
            default:
              return Delete();
          }
        });
    return batch;
  }

  CreateKeyspaceStatement CreateKeyspace() {
    auto create = WithName<CreateKeyspaceStatement>(&CreateKeyspaceStatement::keyspace);
    create.if_not_exists = Coin();
    create.options = Options(1);
    return create;
  }

  std::vector<ColumnDefinition> Columns() {
    return Some<ColumnDefinition>(1, [this] {
      ColumnDefinition column;
      column.name = Name();
      column.type = Type();
      column.is_static = Coin();
      return column;
    });
  }

  FieldDefinition Field() {
    FieldDefinition field;
    field.name = Name();
    field.type = Type();
    return field;
  }

  std::vector<Rename> Renames() {
    return Some<Rename>(1, [this] {
      Rename rename;
      rename.from = Name();
      rename.to = Name();
      return rename;
    });
  }

  AlterTableStatement AlterTable() {
    using Kind = AlterTableStatement::Kind;
    AlterTableStatement alter;
    alter.if_exists = Coin();
    alter.table = Qualified();
    alter.kind = static_cast<Kind>(Upto(5));
    if (alter.kind != Kind::kOptions) alter.if_column = Coin();
    switch (alter.kind) {
      case Kind::kAdd:
        alter.columns = Columns();
        break;
      case Kind::kDrop:
        alter.names = Names();
        if (Coin()) alter.timestamp = Term{Literal{{}, Literal::Kind::kInteger, "-5"}};
        break;
      case Kind::kRename:
        alter.renames = Renames();
        break;
      case Kind::kAlter:
        alter.columns.resize(1);
        alter.columns[0].name = Name();
        alter.columns[0].type = Type();
        break;
      case Kind::kOptions:
        alter.options = Options(1);
        break;
      case Kind::kDropCompactStorage:
      case Kind::kCheck:
        break;
    }
    return alter;
  }

  AlterTypeStatement AlterType() {
    using Kind = AlterTypeStatement::Kind;
    AlterTypeStatement alter;
    alter.if_exists = Coin();
    alter.type = Qualified();
    alter.kind = static_cast<Kind>(Upto(3));
    alter.if_field = Coin();
    if (alter.kind == Kind::kRename) {
      alter.renames = Renames();
    } else {
      alter.field = Field();
    }
    return alter;
  }

  CreateTableStatement CreateTable() {
    CreateTableStatement create;
    create.if_not_exists = Coin();
    create.table = Qualified();
    create.columns = Columns();
    create.primary_key.partition = Names();
    if (Coin()) create.primary_key.clustering = Names();
    create.clustering_order = Orderings();
    create.options = Options(0);
    return create;
  }

  DescribeStatement Describe() {
    DescribeStatement describe;
    using Kind = DescribeStatement::Kind;
    describe.kind = static_cast<Kind>(Upto(15));
    if (describe.kind == Kind::kSchema) describe.full = Coin();
    if (describe.kind == Kind::kKeyspace) {
      describe.only = Coin();
      if (Coin()) describe.target.name = NameText();
    } else if (describe.kind > Kind::kKeyspace) {
      describe.target = Qualified();
    }
    describe.with_internals = Coin();
    return describe;
  }
};

}  // namespace tholos::cql::testing

#include "tests/sim/workloads/schema_things.h"

#include <algorithm>
#include <cstdlib>

#include "base/check.h"
#include "base/strings.h"

namespace tholos::sim {
namespace {

using What = Thing::What;
using Kind = SchemaChecker::Kind;
constexpr int kAbsent = SchemaChecker::kAbsent;

std::string Replication(int factor) {
  return base::StrCat("replication = {'class': 'SimpleStrategy', 'replication_factor': ", factor,
                      "}");
}

// Create, set, drop; an empty one is not possible.
std::string StatementOf(const Thing& thing, Kind kind, int value) {
  const std::string& name = thing.name;
  const auto choose = [kind](std::string create, std::string set, std::string drop) {
    return kind == Kind::kCreate ? create : kind == Kind::kSet ? set : drop;
  };
  switch (thing.what) {
    case What::kTable:
      return choose(base::StrCat("CREATE TABLE t.", name,
                                 " (k int PRIMARY KEY, v int) WITH comment = '", value, "'"),
                    base::StrCat("ALTER TABLE t.", name, " WITH comment = '", value, "'"),
                    base::StrCat("DROP TABLE t.", name));
    case What::kColumn:
      return choose(base::StrCat("ALTER TABLE t.", kWideTable, " ADD ", name, " bigint"), "",
                    base::StrCat("ALTER TABLE t.", kWideTable, " DROP ", name));
    case What::kType:
      return choose(base::StrCat("CREATE TYPE t.", name, " (f int)"), "",
                    base::StrCat("DROP TYPE t.", name));
    case What::kField:
      return choose(base::StrCat("ALTER TYPE t.", kWideType, " ADD ", name, " int"), "", "");
    case What::kKeyspace:
      return choose(base::StrCat("CREATE KEYSPACE ", name, " WITH ", Replication(value)),
                    base::StrCat("ALTER KEYSPACE ", name, " WITH ", Replication(value)),
                    base::StrCat("DROP KEYSPACE ", name));
  }
  return "";
}

std::string OneOf(base::RandomStream& random, const char* prefix, uint64_t names) {
  return base::StrCat(prefix, random.Below(names));
}

}  // namespace

std::string Thing::Describe() const {
  switch (what) {
    case What::kTable:
      return "table t." + name;
    case What::kColumn:
      return base::StrCat("column t.", kWideTable, ".", name);
    case What::kType:
      return "type t." + name;
    case What::kField:
      return base::StrCat("field t.", kWideType, ".", name);
    case What::kKeyspace:
      return "keyspace " + name;
  }
  return name;
}

std::string SchemaChange::Statement() const { return StatementOf(thing, kind, value); }

SchemaChange AnyChange(base::RandomStream& random, int count) {
  const auto kind = static_cast<Kind>(random.Below(3));
  const Kind no_set = kind == Kind::kSet ? Kind::kCreate : kind;
  switch (random.Below(8)) {
    case 0:
    case 1:
      return {{What::kTable, OneOf(random, "a", 2)}, kind, count};
    case 2:
      return {{What::kType, OneOf(random, "u", 2)}, no_set};
    case 3:
      return {{What::kKeyspace, OneOf(random, "k", 2)}, kind, 1 + count % 3};
    case 4:
      return {{What::kField, base::StrCat("f", count)}};
    default:
      return {{What::kColumn, OneOf(random, "c", 4)}, no_set};
  }
}

int ValueIn(const data::Schema& schema, const Thing& thing) {
  switch (thing.what) {
    case What::kTable: {
      const auto table = schema.FindTable("t", thing.name);
      return table == nullptr ? kAbsent : std::max(1, std::atoi(table->comment.c_str()));
    }
    case What::kColumn: {
      const auto table = schema.FindTable("t", kWideTable);
      return table != nullptr && table->Find(thing.name) != nullptr ? 1 : kAbsent;
    }
    case What::kType:
      return schema.FindType("t", thing.name) != nullptr ? 1 : kAbsent;
    case What::kField: {
      const auto type = schema.FindType("t", kWideType);
      if (type == nullptr) return kAbsent;
      return std::count(type->field_names.begin(), type->field_names.end(), thing.name) > 0
                 ? 1
                 : kAbsent;
    }
    case What::kKeyspace: {
      const data::KeyspaceSchema* keyspace = schema.FindKeyspace(thing.name);
      return keyspace == nullptr
                 ? kAbsent
                 : std::atoi(keyspace->replication.at("replication_factor").c_str());
    }
  }
  return kAbsent;
}

}  // namespace tholos::sim

#include "tests/sim/workloads/random_tables.h"

#include <algorithm>
#include <iterator>
#include <string_view>

#include "base/strings.h"

namespace tholos::sim {

RandomTable::RandomTable(base::RandomStream& random) : random_(random) {
  const auto add = [this](std::string_view prefix, uint64_t count, Kind kind, bool key) {
    for (uint64_t i = 1; i <= count; ++i)
      columns_.push_back({base::StrCat(prefix, i), kind, Shape::kValue, AnyType(key)});
  };
  add("k", 1 + random_.Below(2), Kind::kPartition, true);
  const uint64_t clustering = random_.Below(3);
  add("c", clustering, Kind::kClustering, true);
  if (clustering > 0) add("s", random_.Below(2), Kind::kStatic, false);
  add("v", 1 + random_.Below(3), Kind::kRegular, false);
  if (random_.Chance(0.5)) columns_.push_back({"se", Kind::kRegular, Shape::kSet, AnyType(true)});
  if (random_.Chance(0.5)) columns_.push_back({"m", Kind::kRegular, Shape::kMap, AnyType(true)});
  if (random_.Chance(0.3))
    columns_.push_back({"f", Kind::kRegular, Shape::kFrozenSet, AnyType(true)});

  for (const Column& column : columns_) {
    if (column.kind == Kind::kPartition && Count(Kind::kPartition) == 1) continue;
    if (column.shape == Shape::kFrozenSet) {
      targets_.push_back(base::StrCat("full(", column.name, ")"));
      continue;
    }
    targets_.push_back(column.name);
    if (column.shape != Shape::kMap) continue;
    targets_.push_back(base::StrCat("keys(", column.name, ")"));
    targets_.push_back(base::StrCat("entries(", column.name, ")"));
  }
  for (size_t i = targets_.size(); i > 1; --i)
    std::swap(targets_[i - 1], targets_[random_.Below(i)]);
}

size_t RandomTable::Count(Kind kind) const {
  return static_cast<size_t>(
      std::ranges::count_if(columns_, [kind](const Column& c) { return c.kind == kind; }));
}

std::string RandomTable::AnyType(bool key) {
  static constexpr std::string_view kTypes[] = {"int",    "text", "bigint",  "timestamp", "double",
                                                "varint", "inet", "boolean", "decimal"};
  return std::string(kTypes[random_.Below(key ? 5 : std::size(kTypes))]);
}

// Few of each type, so that they meet.
std::string RandomTable::AnyValue(const std::string& type) {
  const int64_t number = random_.Between(-2, 3);
  if (type == "text") {
    static constexpr std::string_view kTexts[] = {"''", "'a'", "'A'", "'ab'", "'\xC3\xA9'", "'b'"};
    return std::string(kTexts[number + 2]);
  }
  if (type == "boolean") return number > 0 ? "true" : "false";
  if (type == "inet") return base::StrCat("'10.0.0.", number + 2, "'");
  if (type == "timestamp") return base::StrCat(number * 86'400'000);
  if (type == "double" || type == "decimal") return base::StrCat(number, ".5");
  return base::StrCat(number);
}

std::string RandomTable::AnyOf(const Column& column) {
  switch (column.shape) {
    case Shape::kValue: {
      const std::string value = AnyValue(column.type);
      // A partition key is not empty.
      return value == "''" && column.kind == Kind::kPartition ? "'b'" : value;
    }
    case Shape::kMap:
      return base::StrCat("{", AnyValue("text"), ": ", AnyValue(column.type), "}");
    case Shape::kSet:
    case Shape::kFrozenSet:
      return base::StrCat("{", AnyValue(column.type), ", ", AnyValue(column.type), "}");
  }
  return "";
}

std::string RandomTable::Definition() const {
  std::string definition;
  std::string keys;
  std::string clustering;
  for (const Column& column : columns_) {
    std::string type = column.type;
    if (column.shape == Shape::kSet) type = base::StrCat("set<", type, ">");
    if (column.shape == Shape::kMap) type = base::StrCat("map<text, ", type, ">");
    if (column.shape == Shape::kFrozenSet) type = base::StrCat("frozen<set<", type, ">>");
    base::StrAppend(&definition, column.name, " ", type,
                    column.kind == Kind::kStatic ? " static, " : ", ");
    if (column.kind == Kind::kPartition)
      base::StrAppend(&keys, keys.empty() ? "" : ", ", column.name);
    if (column.kind == Kind::kClustering) base::StrAppend(&clustering, ", ", column.name);
  }
  return base::StrCat(definition, "PRIMARY KEY ((", keys, ")", clustering, ")");
}

std::string RandomTable::Where(Kind kind) {
  std::string where;
  for (const Column& column : columns_) {
    if (column.kind != kind) continue;
    base::StrAppend(&where, where.empty() ? "" : " AND ", column.name, " = ", AnyOf(column));
  }
  return where;
}

std::string RandomTable::Write(int64_t timestamp) {
  const std::string partition = Where(Kind::kPartition);
  const std::string row = Where(Kind::kClustering);
  const std::string whole = row.empty() ? partition : base::StrCat(partition, " AND ", row);
  const std::string using_timestamp = base::StrCat(" USING TIMESTAMP ", timestamp);
  if (random_.Chance(0.05))
    return base::StrCat("DELETE FROM ", kTable, using_timestamp, " WHERE ", partition);
  if (random_.Chance(0.1))
    return base::StrCat("DELETE FROM ", kTable, using_timestamp, " WHERE ", whole);

  std::string set;
  std::string names;
  std::string values;
  const bool insert = random_.Chance(0.5);
  bool only_static = true;
  for (const Column& column : columns_) {
    const bool is_key = column.kind == Kind::kPartition || column.kind == Kind::kClustering;
    if (is_key ? !insert : random_.Chance(0.5)) continue;
    only_static = only_static && column.kind == Kind::kStatic;
    const std::string value = !is_key && random_.Chance(0.1) ? "null" : AnyOf(column);
    base::StrAppend(&names, names.empty() ? "" : ", ", column.name);
    base::StrAppend(&values, values.empty() ? "" : ", ", value);
    base::StrAppend(&set, set.empty() ? "" : ", ", column.name, " = ");
    const bool changes = value != "null" && random_.Chance(0.5) &&
                         (column.shape == Shape::kSet || column.shape == Shape::kMap);
    if (changes) base::StrAppend(&set, column.name, random_.Chance(0.7) ? " + " : " - ");
    // What is taken from a map is a set of keys.
    const bool takes = changes && set.ends_with("- ") && column.shape == Shape::kMap;
    base::StrAppend(&set, takes ? base::StrCat("{", AnyValue("text"), "}") : value);
  }
  const std::string lives =
      random_.Chance(0.8) ? using_timestamp
                          : base::StrCat(using_timestamp, " AND TTL ", random_.Between(1, 10));
  if (insert)
    return base::StrCat("INSERT INTO ", kTable, " (", names, ") VALUES (", values, ")", lives);
  if (set.empty()) return base::StrCat("DELETE FROM ", kTable, using_timestamp, " WHERE ", whole);
  return base::StrCat("UPDATE ", kTable, lives, " SET ", set, " WHERE ",
                      only_static ? partition : whole);
}

std::string RandomTable::Condition(const Column& column) {
  const std::string value = column.shape == Shape::kValue ? AnyOf(column) : AnyValue(column.type);
  if (column.shape == Shape::kFrozenSet) return base::StrCat(column.name, " = ", AnyOf(column));
  if (column.shape == Shape::kSet) return base::StrCat(column.name, " CONTAINS ", value);
  if (column.shape == Shape::kMap) {
    switch (random_.Below(3)) {
      case 0:
        return base::StrCat(column.name, " CONTAINS ", value);
      case 1:
        return base::StrCat(column.name, " CONTAINS KEY ", AnyValue("text"));
      default:
        return base::StrCat(column.name, "[", AnyValue("text"), "] = ", value);
    }
  }
  static constexpr std::string_view kOperators[] = {" < ", " <= ", " > ", " >= "};
  if (column.kind == Kind::kPartition || column.type == "boolean" || random_.Chance(0.5))
    return base::StrCat(column.name, " = ", value);
  if (random_.Chance(0.2))
    return base::StrCat(column.name, " IN (", value, ", ", AnyValue(column.type), ")");
  return base::StrCat(column.name, kOperators[random_.Below(std::size(kOperators))], value);
}

std::string RandomTable::Question() {
  std::vector<const Column*> asked;
  std::string where;
  for (uint64_t n = 1 + random_.Below(3); n > 0; --n) {
    const Column& column = AnyColumn();
    if (std::ranges::find(asked, &column) != asked.end()) continue;
    asked.push_back(&column);
    base::StrAppend(&where, where.empty() ? "" : " AND ", Condition(column));
  }
  const std::string limit =
      random_.Chance(0.2) ? base::StrCat(" LIMIT ", random_.Between(1, 10)) : "";
  return base::StrCat("SELECT * FROM ", kTable, " WHERE ", where, limit, " ALLOW FILTERING");
}

}  // namespace tholos::sim

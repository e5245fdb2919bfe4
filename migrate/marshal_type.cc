#include "migrate/marshal_type.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "base/hex.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::migrate {
namespace {

using data::DataType;
using data::TypeId;

constexpr auto kSimpleClasses = std::to_array<std::pair<std::string_view, TypeId>>({
    {"AsciiType", TypeId::kAscii},         {"BooleanType", TypeId::kBoolean},
    {"ByteType", TypeId::kTinyint},        {"CounterColumnType", TypeId::kCounter},
    {"DateType", TypeId::kTimestamp},      {"DecimalType", TypeId::kDecimal},
    {"DoubleType", TypeId::kDouble},       {"DurationType", TypeId::kDuration},
    {"FloatType", TypeId::kFloat},         {"InetAddressType", TypeId::kInet},
    {"Int32Type", TypeId::kInt},           {"IntegerType", TypeId::kVarint},
    {"LexicalUUIDType", TypeId::kUuid},    {"LongType", TypeId::kBigint},
    {"ShortType", TypeId::kSmallint},      {"SimpleDateType", TypeId::kDate},
    {"TimeType", TypeId::kTime},           {"TimeUUIDType", TypeId::kTimeuuid},
    {"TimestampType", TypeId::kTimestamp}, {"UTF8Type", TypeId::kText},
    {"UUIDType", TypeId::kUuid},
});

// A class without its package, and the texts between its parentheses.
struct MarshalClass {
  std::string_view name;
  std::vector<std::string_view> arguments;
};

std::string_view WithoutBlanks(std::string_view text) {
  return base::ToStd(absl::StripAsciiWhitespace(base::ToAbsl(text)));
}

absl::Status MalformedType() { return absl::DataLossError("malformed type"); }

absl::StatusOr<MarshalClass> SplitClass(std::string_view text) {
  text = WithoutBlanks(text);
  const size_t open = std::min(text.find('('), text.size());
  MarshalClass split{.name = WithoutBlanks(text.substr(0, open))};
  split.name.remove_prefix(split.name.rfind('.') + 1);
  size_t depth = 0;
  size_t begin = open + 1;
  for (size_t i = open; i < text.size(); ++i) {
    if (text[i] == '(') ++depth;
    if (depth == 1 && (text[i] == ',' || text[i] == ')')) {
      split.arguments.push_back(WithoutBlanks(text.substr(begin, i - begin)));
      begin = i + 1;
    }
    if (text[i] == ')' && --depth == 0 && i + 1 < text.size()) return MalformedType();
    if (split.arguments.size() > data::kTypeNodesMax) return MalformedType();
  }
  if (depth != 0) return MalformedType();
  return split;
}

absl::StatusOr<DataType> TypeOfClass(std::string_view text, uint32_t depth);

absl::StatusOr<DataType> UserTypeOfClass(const MarshalClass& type, uint32_t depth) {
  if (type.arguments.size() < 3) return MalformedType();
  data::UserType definition{.keyspace = std::string(type.arguments[0]),
                            .name = base::BytesOfHex(type.arguments[1])};
  for (size_t i = 2; i < type.arguments.size(); ++i) {
    const std::string_view field = type.arguments[i];
    const size_t colon = field.find(':');
    if (colon == std::string_view::npos) return MalformedType();
    THOLOS_ASSIGN_OR_RETURN(const DataType inner, TypeOfClass(field.substr(colon + 1), depth));
    definition.field_names.push_back(base::BytesOfHex(field.substr(0, colon)));
    definition.field_types.push_back(inner.Frozen());
  }
  return DataType::Udt(std::move(definition), /*frozen=*/false);
}

absl::StatusOr<DataType> VectorOfClass(const MarshalClass& type, uint32_t depth) {
  uint32_t dimension = 0;
  if (type.arguments.size() != 2 ||
      !absl::SimpleAtoi(base::ToAbsl(type.arguments[1]), &dimension) || dimension == 0 ||
      dimension > data::kVectorDimensionMax)
    return MalformedType();
  THOLOS_ASSIGN_OR_RETURN(const DataType element, TypeOfClass(type.arguments[0], depth));
  return DataType::Vector(element.Frozen(), dimension);
}

absl::StatusOr<DataType> TypeOfClass(std::string_view text, uint32_t depth) {
  // Each level may be wrapped in a FrozenType.
  if (++depth > 2 * data::kTypeDepthMax) return MalformedType();
  THOLOS_ASSIGN_OR_RETURN(const MarshalClass type, SplitClass(text));
  for (const auto& [name, id] : kSimpleClasses)
    if (name == type.name) return DataType(id);
  if (type.name == "UserType") return UserTypeOfClass(type, depth);
  if (type.name == "VectorType") return VectorOfClass(type, depth);
  const bool wraps = type.name == "FrozenType" || type.name == "ReversedType";
  const bool has_one = wraps || type.name == "ListType" || type.name == "SetType";
  if (!has_one && type.name != "MapType" && type.name != "TupleType")
    return DataType(TypeId::kBlob);
  std::vector<DataType> inner;
  for (const std::string_view argument : type.arguments) {
    THOLOS_ASSIGN_OR_RETURN(const DataType each, TypeOfClass(argument, depth));
    inner.push_back(each.Frozen());
  }
  if (type.name == "TupleType" && !inner.empty()) return DataType::Tuple(std::move(inner));
  if (inner.size() != (has_one ? 1 : 2)) return MalformedType();
  if (wraps) return inner[0];
  if (type.name == "MapType") return DataType::Map(inner[0], inner[1], /*frozen=*/false);
  return type.name == "SetType" ? DataType::Set(inner[0], /*frozen=*/false)
                                : DataType::List(inner[0], /*frozen=*/false);
}

}  // namespace

absl::StatusOr<MarshalType> ParseMarshalType(std::string_view text) {
  THOLOS_ASSIGN_OR_RETURN(const MarshalClass outer, SplitClass(text));
  THOLOS_ASSIGN_OR_RETURN(const DataType type, TypeOfClass(text, 0));
  if (type.depth() > data::kTypeDepthMax || type.nodes() > data::kTypeNodesMax)
    return MalformedType();
  return MarshalType{.type = type,
                     .descending = outer.name == "ReversedType",
                     .valueless = outer.name == "EmptyType",
                     .fixed_bytes = type.id() == TypeId::kCounter ? 0 : type.packed_size()};
}

absl::StatusOr<std::vector<MarshalType>> ParsePartitionKeyType(std::string_view text) {
  THOLOS_ASSIGN_OR_RETURN(MarshalClass outer, SplitClass(text));
  if (outer.name != "CompositeType" || outer.arguments.size() < 2) outer.arguments = {text};
  std::vector<MarshalType> columns;
  for (const std::string_view argument : outer.arguments) {
    THOLOS_ASSIGN_OR_RETURN(columns.emplace_back(), ParseMarshalType(argument));
    columns.back().type = columns.back().type.Frozen();
  }
  return columns;
}

}  // namespace tholos::migrate

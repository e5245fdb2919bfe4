#include "cql/analysis/class_type.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "base/hex.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/text.h"
#include "data/types/data_type.h"

namespace tholos::cql {
namespace {

constexpr std::pair<std::string_view, std::string_view> kSimple[] = {
    {"AsciiType", "ascii"},       {"BooleanType", "boolean"},       {"ByteType", "tinyint"},
    {"BytesType", "blob"},        {"CounterColumnType", "counter"}, {"DateType", "timestamp"},
    {"DecimalType", "decimal"},   {"DoubleType", "double"},         {"DurationType", "duration"},
    {"FloatType", "float"},       {"InetAddressType", "inet"},      {"Int32Type", "int"},
    {"IntegerType", "varint"},    {"LexicalUUIDType", "uuid"},      {"LongType", "bigint"},
    {"ShortType", "smallint"},    {"SimpleDateType", "date"},       {"TimeType", "time"},
    {"TimeUUIDType", "timeuuid"}, {"TimestampType", "timestamp"},   {"UTF8Type", "text"},
    {"UUIDType", "uuid"},
};
constexpr std::pair<std::string_view, std::string_view> kWithTypes[] = {{"FrozenType", "frozen"},
                                                                        {"ListType", "list"},
                                                                        {"MapType", "map"},
                                                                        {"SetType", "set"},
                                                                        {"TupleType", "tuple"}};
// Each collection may stand in a frozen<>.
constexpr int kDepthMax = 2 * static_cast<int>(data::kTypeDepthMax) + 1;

template <typename Names>
std::string_view Find(const Names& names, std::string_view name) {
  for (const auto& [java, cql] : names) {
    if (java == name) return cql;
  }
  return "";
}

class ClassParser {
 public:
  ClassParser(std::string_view text, Position position)
      : text_(text), rest_(text), position_(position) {}

  absl::StatusOr<TypeName> ParseAll() {
    THOLOS_ASSIGN_OR_RETURN(TypeName type, Parse(1));
    SkipBlanks();
    if (!rest_.empty()) return Expected("nothing more");
    return type;
  }

 private:
  absl::Status Expected(std::string_view what) const {
    return absl::InvalidArgumentError(base::StrCat("expected ", what, " at character ",
                                                   text_.size() - rest_.size() + 1, " of '",
                                                   Abbreviate(text_), "'"));
  }

  void SkipBlanks() {
    while (rest_.starts_with(' ')) rest_.remove_prefix(1);
  }

  bool Take(char c) {
    SkipBlanks();
    if (!rest_.starts_with(c)) return false;
    rest_.remove_prefix(1);
    return true;
  }

  // A name of a class, a keyspace, a number or hexadecimal digits.
  std::string_view TakeWord() {
    SkipBlanks();
    size_t size = 0;
    while (size < rest_.size() && (absl::ascii_isalnum(static_cast<unsigned char>(rest_[size])) ||
                                   rest_[size] == '.' || rest_[size] == '_')) {
      ++size;
    }
    const std::string_view word = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return word;
  }

  absl::StatusOr<TypeName> Parse(int depth) {
    if (depth > kDepthMax) return Expected("no deeper nesting");
    constexpr std::string_view kPackage = "org.apache.cassandra.db.marshal.";
    std::string_view name = TakeWord();
    if (name.starts_with(kPackage)) name.remove_prefix(kPackage.size());
    TypeName type;
    type.position = position_;
    type.name = Find(kSimple, name);
    if (!type.name.empty()) return type;
    type.name = Find(kWithTypes, name);
    const bool known =
        !type.name.empty() || name == "VectorType" || name == "UserType" || name == "ReversedType";
    if (!known) {
      return absl::InvalidArgumentError(
          base::StrCat("there is no type for the class '", Abbreviate(name), "'"));
    }
    if (!Take('(')) return Expected("'('");
    if (name == "UserType") return UserType();
    do {
      if (name == "VectorType" && type.params.size() == 1) return Dimension(std::move(type));
      THOLOS_ASSIGN_OR_RETURN(TypeName parameter, Parse(depth + 1));
      type.params.push_back(std::move(parameter));
    } while (Take(','));
    if (!Take(')')) return Expected("')'");
    if (name == "ReversedType") return std::move(type.params[0]);
    return type;
  }

  absl::StatusOr<TypeName> Dimension(TypeName type) {
    type.name = "vector";
    if (!absl::SimpleAtoi(base::ToAbsl(TakeWord()), &type.dimension)) {
      return Expected("a number of dimensions");
    }
    if (!Take(')')) return Expected("')'");
    return type;
  }

  // Its fields are those of its definition, whatever the text says.
  absl::StatusOr<TypeName> UserType() {
    TypeName type;
    type.position = position_;
    type.quoted = true;
    type.keyspace = TakeWord();
    const std::string_view name = Take(',') ? TakeWord() : "";
    const bool hexadecimal = std::all_of(name.begin(), name.end(), absl::ascii_isxdigit);
    if (name.empty() || name.size() % 2 != 0 || !hexadecimal) {
      return Expected("a keyspace and a type's name in hexadecimal digits");
    }
    type.name = base::BytesOfHex(name);
    for (int open = 1; open > 0; rest_.remove_prefix(1)) {
      if (rest_.empty()) return Expected("')'");
      open += rest_.front() == '(' ? 1 : rest_.front() == ')' ? -1 : 0;
    }
    return type;
  }

  const std::string_view text_;
  std::string_view rest_;
  const Position position_;
};

}  // namespace

absl::StatusOr<TypeName> ParseClassType(std::string_view text, Position position) {
  return ClassParser(text, position).ParseAll();
}

}  // namespace tholos::cql

#include "cql/kind_conversion.h"

#include <optional>
#include <vector>

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/types/elements.h"

namespace tholos::cql {
namespace {

// All integers are in two's complement, big-endian. A varint has the width 0.
std::optional<size_t> WidthOfInteger(data::TypeId id) {
  switch (id) {
    case data::TypeId::kVarint:
      return 0;
    case data::TypeId::kTinyint:
      return 1;
    case data::TypeId::kSmallint:
      return 2;
    case data::TypeId::kInt:
      return 4;
    case data::TypeId::kBigint:
    case data::TypeId::kCounter:
      return 8;
    default:
      return std::nullopt;
  }
}

absl::StatusOr<std::string> ResizeInteger(std::string_view bytes, const data::DataType& type) {
  const auto sign_of = [](char byte) {
    return (static_cast<uint8_t>(byte) & 0x80) != 0 ? '\xff' : '\0';
  };
  while (bytes.size() > 1 && bytes[0] == sign_of(bytes[1])) bytes.remove_prefix(1);
  const size_t width = WidthOfInteger(type.id()).value_or(0);
  if (width == 0) return std::string(bytes);
  if (bytes.size() > width)
    return base::InvalidRequest(base::StrCat("the integer is out of range for type ", type.name()));
  return std::string(width - bytes.size(), sign_of(bytes[0])).append(bytes);
}

absl::StatusOr<std::string> ConvertParts(const std::vector<GivenKind>& kinds,
                                         std::string_view bytes, const data::DataType& type) {
  std::vector<data::Value> parts;
  data::ElementReader in(type, bytes);
  while (!in.OnlyNullsLeft() && in.Next()) {
    data::Value part;
    if (const auto given = in.part()) {
      THOLOS_ASSIGN_OR_RETURN(part,
                              ConvertKind(kinds[parts.size() % kinds.size()], *given, in.type()));
    }
    parts.push_back(std::move(part));
  }
  if (!in.ok() || (!type.is_collection() && kinds.size() > type.arguments().size()))
    return base::InvalidRequest(
        base::StrCat("the value does not have the parts of type ", type.name()));
  if (!type.is_collection()) return data::EncodeTuple(parts);
  return data::EncodeInt(static_cast<int32_t>(parts.size() / kinds.size())) +
         data::EncodeTuple(parts);
}

}  // namespace

absl::StatusOr<std::string> ConvertKind(const GivenKind& kind, std::string_view bytes,
                                        const data::DataType& type) {
  absl::Status fits = CheckKind(kind, type);
  if (fits.ok() || !kind.id.has_value()) return std::string(bytes);
  if (bytes.empty()) return fits;
  if (WidthOfInteger(*kind.id).has_value() && WidthOfInteger(type.id()).has_value())
    return ResizeInteger(bytes, type);
  if (kind.id == data::TypeId::kText &&
      (type.id() == data::TypeId::kUuid || type.id() == data::TypeId::kTimeuuid))
    return type.FromText(bytes);
  // Of a collection with several kinds it is not known which element has which.
  if (kind.parts == nullptr || !CheckKind({.id = kind.id, .parts = nullptr}, type).ok() ||
      (type.is_collection() && kind.parts->size() != type.arguments().size()))
    return fits;
  return ConvertParts(*kind.parts, bytes, type);
}

}  // namespace tholos::cql

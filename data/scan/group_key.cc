#include "data/scan/group_key.h"

#include <utility>

#include "base/status_macros.h"
#include "data/types/comparable_parts.h"

namespace tholos::data {

void AppendGroupKeyPart(const DataType& type, std::optional<std::string_view> value,
                        std::string* key) {
  if (!value.has_value()) return key->push_back(kNullMark);
  if (value->empty() && type.has_empty_value()) return key->push_back(kEmptyMark);
  key->push_back(kPartMark);
  type.AppendComparable(*value, /*descending=*/false, key);
}

absl::StatusOr<Value> TakeGroupKeyPart(const DataType& type, std::string_view* key) {
  const char mark = key->empty() ? kEndMark : key->front();
  if (!key->empty()) key->remove_prefix(1);
  if (mark == kNullMark) return Value();
  if (mark == kEmptyMark && type.has_empty_value()) return Value("");
  if (mark != kPartMark) return absl::DataLossError("malformed key of a group");
  THOLOS_ASSIGN_OR_RETURN(std::string value, type.TakeComparable(key, /*descending=*/false));
  return Value(std::move(value));
}

}  // namespace tholos::data

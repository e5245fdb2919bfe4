#include "cql/binding.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "base/coding.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/json/json.h"
#include "cql/kind_conversion.h"
#include "cql/statements/write_plan.h"
#include "cql/text.h"
#include "data/types/elements.h"

namespace tholos::cql {
namespace {

template <typename... Pieces>
absl::Status MarkerError(size_t index, const ResultColumn& parameter, const Pieces&... pieces) {
  return base::InvalidRequest(
      base::StrCat("bind marker ", index + 1, " (", Abbreviate(parameter.name), "): ", pieces...));
}

absl::StatusOr<std::vector<BoundValue>> BindByName(const std::vector<ResultColumn>& parameters,
                                                   std::vector<BoundValue> values) {
  std::map<std::string_view, const BoundValue*> by_name;
  for (const BoundValue& value : values) {
    if (value.name.empty()) {
      return base::InvalidRequest("values are bound either all by name or all by position");
    }
    if (!by_name.emplace(value.name, &value).second) {
      return base::InvalidRequest(
          base::StrCat("two values for the name '", Abbreviate(value.name), "'"));
    }
  }
  std::vector<BoundValue> bound;
  bound.reserve(parameters.size());
  for (size_t i = 0; i < parameters.size(); ++i) {
    const auto found = by_name.find(parameters[i].name);
    if (found == by_name.end()) return MarkerError(i, parameters[i], "no value has this name");
    bound.push_back(*found->second);
  }
  return bound;
}

// Whether each valid value of the type is in its normal form.
bool IsNormalIfValid(const data::DataType& type) {
  return type.is_simple() || std::ranges::all_of(type.arguments(), &data::DataType::is_simple);
}

constexpr size_t kSmallValueBytes = 1 << 10;
constexpr size_t kLargeJsonBytes = 16 << 10;
constexpr size_t kLargeValueBytes = 256 << 10;
constexpr size_t kElementBytes = 96;

constexpr size_t kCopiesOfPlainWrite = 4;

// The value may be invalid. DataType::Normalize takes all levels apart, and fills in the fields that are missing.
size_t BytesToNormalize(const data::DataType& type, std::string_view bytes) {
  data::ElementReader in(type, bytes);
  size_t sum = 0;
  size_t seen = 0;
  for (; !in.OnlyNullsLeft() && in.Next(); ++seen)
    sum += kElementBytes +
           (in.part() && !in.type().is_simple() ? BytesToNormalize(in.type(), *in.part()) : 0);
  return sum + (in.OnlyNullsLeft() ? (in.count() - seen) * kMissingFieldBytes : 0);
}

size_t MostFieldsIn(const data::DataType& type) {
  size_t most = type.arguments().size();
  for (const data::DataType& argument : type.arguments())
    most = std::max(most, MostFieldsIn(argument));
  return most;
}

size_t BytesOfElements(const data::DataType& type, const BoundValue& bound) {
  if (type.is_simple() || !bound.value || bound.value->size() < kSmallValueBytes) return 0;
  const std::string& value = *bound.value;
  if (bound.is_literal) {
    const auto count = [&value](char symbol) {
      return static_cast<size_t>(std::ranges::count(value, symbol));
    };
    return (kElementBytes * (count(',') + count(':'))) +
           (count('{') * MostFieldsIn(type) * kMissingFieldBytes);
  }
  if (!IsNormalIfValid(type) &&
      (type.References(data::TypeId::kSet) || type.References(data::TypeId::kMap)))
    return BytesToNormalize(type, value);
  return type.is_collection()
             ? kElementBytes * std::min(data::ElementReader(type, value).count(), value.size() / 4)
             : 0;
}

}  // namespace

BindingBytes BytesToBind(const Plan& plan, const std::vector<BoundValue>& values) {
  const std::vector<ResultColumn>& parameters = plan.parameters();
  const auto size_of = [](const BoundValue& bound) {
    return bound.value ? bound.value->size() : 0;
  };
  BindingBytes bytes;
  for (const BoundValue& bound : values) {
    // It may be JSON that the statement converts, which has a limit of its own.
    if (size_of(bound) >= kLargeJsonBytes &&
        (bound.value->front() == '{' || bound.value->front() == '['))
      bytes.copies += 2 * kElementBytes *
                      std::min<size_t>(std::ranges::count(*bound.value, ','), kJsonValuesMax);
    if (size_of(bound) >= kLargeValueBytes)
      bytes.copies +=
          size_of(bound) * (plan.is_decided() ? kCopiesOfDecidedWrite : kCopiesOfPlainWrite);
  }
  if (values.empty() || values[0].name.empty()) {
    for (size_t i = 0; i < std::min(values.size(), parameters.size()); ++i)
      bytes.parts += BytesOfElements(parameters[i].type, values[i]);
    return bytes;
  }
  std::map<std::string_view, std::pair<const BoundValue*, bool>>
      by_name;  // and whether a marker has taken it
  for (const BoundValue& bound : values) by_name.try_emplace(bound.name, &bound, false);
  for (const ResultColumn& parameter : parameters) {
    const auto found = by_name.find(parameter.name);
    if (found == by_name.end()) continue;
    auto& [bound, taken] = found->second;
    // Only the first marker has its elements counted, which would otherwise take as long as the copies.
    bytes.parts +=
        std::exchange(taken, true) ? 3 * size_of(*bound) : BytesOfElements(parameter.type, *bound);
  }
  return bytes;
}

size_t BytesOfKeys(const Plan& plan, const std::vector<BoundValue>& values,
                   const QueryLimits& limits) {
  constexpr size_t kKeyOverhead = 256;
  constexpr size_t kCopiesOfKey = 4;
  size_t sum = 0;
  for (const KeyProduct& product : plan.key_products()) {
    size_t keys = 1;
    size_t key_bytes = 0;
    for (const KeyFactor& factor : product) {
      size_t count = factor.count;
      size_t bytes = factor.constant_bytes;
      for (const uint16_t marker : factor.markers) {
        const data::Value& value = values[marker].value;
        if (value) bytes += value->size();
        if (value && marker == factor.list)
          count = data::ElementReader(plan.parameters()[marker].type, *value).count();
      }
      keys = std::min(keys * count, limits.in_product_max);
      key_bytes += bytes / std::max<size_t>(count, 1);
    }
    sum +=
        (keys * kKeyOverhead) + (kCopiesOfKey * std::min(keys * key_bytes, kExpandedKeyBytesMax));
  }
  return sum;
}

absl::Status BindValues(const std::vector<ResultColumn>& parameters, const QueryLimits& limits,
                        std::vector<BoundValue>* given) {
  std::vector<BoundValue>& values = *given;
  if (std::ranges::any_of(values, [](const BoundValue& value) { return !value.name.empty(); })) {
    THOLOS_ASSIGN_OR_RETURN(values, BindByName(parameters, std::move(values)));
  }
  if (values.size() != parameters.size()) {
    return base::InvalidRequest(base::StrCat("the statement takes ", parameters.size(),
                                             parameters.size() == 1 ? " value, " : " values, ",
                                             values.size(), " given"));
  }
  for (size_t i = 0; i < values.size(); ++i) {
    BoundValue& value = values[i];
    if (!value.value || value.unset) continue;
    if (value.value->size() > limits.value_bytes_max) {
      return MarkerError(i, parameters[i], "a value of ", value.value->size(),
                         " bytes, the limit is ", limits.value_bytes_max);
    }
    const data::DataType& type = parameters[i].type;
    if (std::exchange(value.is_literal, false)) {
      absl::StatusOr<std::string> bytes = type.FromText(*value.value);
      if (!bytes.ok()) return MarkerError(i, parameters[i], bytes.status().message());
      value.value = *std::move(bytes);
    }
    if (value.kind.id.has_value() && !CheckKind(value.kind, type).ok()) {
      absl::StatusOr<std::string> bytes = ConvertKind(value.kind, *value.value, type);
      if (!bytes.ok()) return MarkerError(i, parameters[i], bytes.status().message());
      value.value = *std::move(bytes);
      value.kind = {};
    }
    if (type.is_simple()) {
      const absl::Status valid = type.Validate(*value.value);
      if (!valid.ok()) return MarkerError(i, parameters[i], valid.message());
    } else if (!IsNormalIfValid(type) || !type.Validate(*value.value).ok()) {
      absl::StatusOr<std::string> normal = type.Normalize(*std::move(value.value));
      if (!normal.ok()) return MarkerError(i, parameters[i], normal.status().message());
      value.value = *std::move(normal);
    }
  }
  return absl::OkStatus();
}

bool BindValueViews(const std::vector<ResultColumn>& parameters, const QueryLimits& limits,
                    std::string_view values, KeptBytes& kept, std::vector<ArgumentView>* views) {
  constexpr int32_t kUnsetLength = -2;
  views->resize(parameters.size());
  auto view = views->begin();
  for (const ResultColumn& parameter : parameters) {
    if (values.size() < sizeof(int32_t)) return false;
    const auto length = static_cast<int32_t>(base::LoadBigEndian32(values.begin()));
    values.remove_prefix(sizeof(int32_t));
    if (length < 0) {
      if (length < kUnsetLength) return false;
      *view++ = {.unset = length == kUnsetLength};
      continue;
    }
    if (std::cmp_greater(length, std::min(values.size(), limits.value_bytes_max))) return false;
    std::string_view value = values.substr(0, static_cast<size_t>(length));
    values.remove_prefix(value.size());
    if (!IsNormalIfValid(parameter.type) || !parameter.type.Validate(value).ok()) {
      absl::StatusOr<std::string> normal = parameter.type.Normalize(std::string(value));
      if (!normal.ok()) return false;
      value = kept.Keep(*std::move(normal));
    }
    *view++ = {.value = value};
  }
  return values.empty();
}

}  // namespace tholos::cql

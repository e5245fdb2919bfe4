#include "node/grpc/arrow_column.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "base/short_bytes.h"
#include "data/types/big_integer.h"
#include "data/types/date.h"
#include "data/types/duration.h"
#include "data/types/elements.h"

namespace tholos::node {
namespace {

static_assert(std::endian::native == std::endian::little);

// An array's tags and lengths in Protobuf.
constexpr size_t kArrowArrayOverhead = 48;
constexpr uint64_t kArrowNanosPerDay = 86'400'000'000'000;

constexpr auto kArrowPowersOfTen = [] {
  std::array<__int128, ArrowDecimal::kPrecisionMax + 1> powers{1};
  for (size_t i = 1; i < powers.size(); ++i) powers[i] = powers[i - 1] * 10;
  return powers;
}();

// REQUIRES: at most 16 bytes of big-endian two's complement.
__int128 Int128Of(std::string_view bytes) {
  __uint128_t number = !bytes.empty() && static_cast<int8_t>(bytes[0]) < 0 ? ~__uint128_t{0} : 0;
  for (const char byte : bytes) number = number << 8 | static_cast<uint8_t>(byte);
  return static_cast<__int128>(number);
}

// Divides by 10^digits. Returns nothing if that is not exact, or leaves more than 16 bytes.
std::optional<__int128> DividedByPowerOfTen(std::string_view unscaled, int64_t digits) {
  if (unscaled.size() <= sizeof(__int128) && digits <= ArrowDecimal::kPrecisionMax) {
    const __int128 number = Int128Of(unscaled);
    if (digits == 0) return number;
    const __int128 divisor = kArrowPowersOfTen[digits];
    return number % divisor == 0 ? std::optional(number / divisor) : std::nullopt;
  }
  const auto number = data::BigInteger::FromTwosComplement(unscaled);
  if (number.IsZero()) return 0;
  // A byte has fewer than 3 digits.
  if (digits > 3 * static_cast<int64_t>(unscaled.size())) return std::nullopt;
  const auto [quotient, remainder] =
      data::BigInteger::DivMod(number, data::BigInteger::PowerOfTen(static_cast<uint32_t>(digits)));
  const std::string bytes = quotient.ToTwosComplement();
  if (!remainder.IsZero() || bytes.size() > sizeof(__int128)) return std::nullopt;
  return Int128Of(bytes);
}

// Returns unscaled * 10^-scale in the units of `decimal`, if that holds it exactly.
std::optional<__int128> Rescaled(std::string_view unscaled, int32_t scale, ArrowDecimal decimal) {
  const int64_t shift = int64_t{decimal.scale} - scale;
  const std::optional<__int128> number =
      DividedByPowerOfTen(unscaled, std::max<int64_t>(-shift, 0));
  if (!number.has_value() || *number == 0) return number;
  const int64_t zeros = std::max<int64_t>(shift, 0);
  if (zeros >= decimal.precision) return std::nullopt;
  const __int128 limit = kArrowPowersOfTen[decimal.precision - zeros];
  if (*number >= limit || *number <= -limit) return std::nullopt;
  return *number * kArrowPowersOfTen[zeros];
}

}  // namespace

[[gnu::always_inline]] inline char* ArrowColumn::Buffer::Extend(size_t bytes) {
  if (bytes_.size() - size_ < bytes) [[unlikely]]
    bytes_.resize(std::max(size_ + bytes, 2 * size_));
  return bytes_.data() + std::exchange(size_, size_ + bytes);
}

std::string ArrowColumn::Buffer::Take() {
  bytes_.resize(size_);
  return std::move(bytes_);
}

ArrowColumn::Layout ArrowColumn::LayoutOf(const data::DataType& type) {
  using enum data::TypeId;
  switch (type.id()) {
    case kTinyint:
      return Layout::kSwapped1;
    case kSmallint:
      return Layout::kSwapped2;
    case kInt:
    case kFloat:
      return Layout::kSwapped4;
    case kBigint:
    case kCounter:
    case kDouble:
    case kTimestamp:
      return Layout::kSwapped8;
    case kDate:
      return Layout::kDate;
    case kTime:
      return Layout::kTime;
    case kUuid:
    case kTimeuuid:
      return Layout::kUuid;
    case kBoolean:
      return Layout::kBoolean;
    case kDecimal:
    case kVarint:
      return Layout::kDecimal;
    case kAscii:
    case kText:
    case kBlob:
      return Layout::kBytes;
    case kInet:
      return Layout::kDisplay;
    case kList:
    case kSet:
      return Layout::kList;
    case kMap:
      return Layout::kMap;
    case kVector:
      return Layout::kVector;
    case kTuple:
    case kUdt:
      return Layout::kStruct;
    case kDuration:
      return Layout::kDuration;
  }
  return Layout::kDisplay;
}

ArrowColumn::ArrowColumn(data::DataType type, const ArrowForm& form, ArrowBudget* budget)
    : type_(std::move(type)),
      layout_(form.as_text ? Layout::kDisplay : LayoutOf(type_)),
      decimal_(type_.id() == data::TypeId::kVarint ? form.varint : form.decimal),
      budget_(budget) {
  using enum data::TypeId;
  budget_->used += kArrowArrayOverhead;
  if (has_offsets()) AppendOffset(0);
  if (layout_ == Layout::kMap) {
    children_.emplace_back(data::DataType::Tuple(type_.arguments()), form, budget);
  } else if (layout_ == Layout::kDuration) {
    for (const data::TypeId id : {kInt, kInt, kBigint})
      children_.emplace_back(data::DataType(id), form, budget);
  } else if (layout_ != Layout::kDisplay) {
    for (const data::DataType& part : type_.arguments()) children_.emplace_back(part, form, budget);
  }
}

bool ArrowColumn::has_offsets() const {
  return layout_ == Layout::kBytes || layout_ == Layout::kDisplay || layout_ == Layout::kList ||
         layout_ == Layout::kMap;
}

template <typename Number>
[[gnu::always_inline]] inline void ArrowColumn::Put(Number number) {
  budget_->used += sizeof(number) + 1;
  std::memcpy(data_.Extend(sizeof(number)), &number, sizeof(number));
}

[[gnu::always_inline]] inline void ArrowColumn::AppendOffset(size_t offset) {
  const auto number = static_cast<uint32_t>(offset);
  budget_->used += sizeof(number) + 1;
  std::memcpy(offsets_.Extend(sizeof(number)), &number, sizeof(number));
}

[[gnu::always_inline]] inline void ArrowColumn::AppendBytes(std::string_view bytes) {
  budget_->used += bytes.size();
  base::CopyShort(bytes, data_.Extend(bytes.size()));
  AppendOffset(data_.size());
}

void ArrowColumn::AppendBit(bool bit) {
  ++budget_->used;
  if (length_ % 8 == 0) *data_.Extend(1) = 0;
  data_.back() = static_cast<char>(data_.back() | (bit ? 1 << length_ % 8 : 0));
}

bool ArrowColumn::Fail(ArrowMisfit misfit) {
  misfit_ = misfit;
  return false;
}

[[gnu::always_inline]] inline bool ArrowColumn::Append(std::string_view value) {
  if (layout_ == Layout::kSwapped8 && value.size() == 8) {
    Put(base::LoadBigEndian64(value.begin()));
  } else if (layout_ == Layout::kSwapped4 && value.size() == 4) {
    Put(base::LoadBigEndian32(value.begin()));
  } else if (layout_ == Layout::kBytes) {
    AppendBytes(value);
  } else if (!AppendOther(value)) {
    return false;
  }
  ++length_;
  return !budget_->IsSpent() || Fail(ArrowMisfit::kTooLarge);
}

bool ArrowColumn::AppendOther(std::string_view value) {
  if (layout_ == Layout::kDisplay) {
    AppendBytes(type_.ToDisplay(value));
    return true;
  }
  if (layout_ == Layout::kDuration) return AppendDuration(value);
  if (!children_.empty()) return AppendParts(value);
  if (value.empty() || (layout_ != Layout::kDecimal && value.size() != type_.fixed_size()))
    return Fail(ArrowMisfit::kNoSuchValue);
  switch (layout_) {
    case Layout::kSwapped1:
      Put(value[0]);
      return true;
    case Layout::kSwapped2:
      Put(data::DecodeSmallint(value));
      return true;
    case Layout::kDate:
      Put(static_cast<uint32_t>(base::LoadBigEndian32(value.begin()) - data::kEpochDay));
      return true;
    case Layout::kTime:
      Put(base::LoadBigEndian64(value.begin()));
      return base::LoadBigEndian64(value.begin()) < kArrowNanosPerDay ||
             Fail(ArrowMisfit::kNoSuchValue);
    case Layout::kUuid:
      Put(base::LoadFixed64(value.begin()));
      Put(base::LoadFixed64(value.begin() + 8));
      return true;
    case Layout::kBoolean:
      AppendBit(value[0] != 0);
      return true;
    default:
      THOLOS_CHECK(layout_ == Layout::kDecimal) << type_.name();
      return AppendDecimal(value);
  }
}

bool ArrowColumn::AppendDecimal(std::string_view value) {
  int32_t scale = 0;
  if (type_.id() == data::TypeId::kDecimal) {
    if (value.size() <= sizeof(scale)) return Fail(ArrowMisfit::kNoSuchValue);
    scale = data::DecodeInt(value.substr(0, sizeof(scale)));
    value.remove_prefix(sizeof(scale));
  }
  const std::optional<__int128> number = Rescaled(value, scale, decimal_);
  if (!number.has_value()) return Fail(ArrowMisfit::kDigits);
  Put(*number);
  return true;
}

bool ArrowColumn::AppendDuration(std::string_view value) {
  const absl::StatusOr<data::Duration> duration = data::DecodeDuration(value);
  if (!duration.ok()) return Fail(ArrowMisfit::kNoSuchValue);
  return AppendToChild(children_[0], data::EncodeInt(duration->months)) &&
         AppendToChild(children_[1], data::EncodeInt(duration->days)) &&
         AppendToChild(children_[2], data::EncodeBigint(duration->nanos));
}

bool ArrowColumn::AppendToChild(ArrowColumn& child, std::optional<std::string_view> value) {
  return (value.has_value() ? child.Append(*value) : child.AppendNull()) || Fail(child.misfit_);
}

bool ArrowColumn::AppendParts(std::string_view value) {
  ++budget_->used;
  std::vector<ArrowColumn>& parts = layout_ == Layout::kMap ? children_[0].children_ : children_;
  data::ElementReader in(type_, value);
  for (size_t next = 0; in.Next(); next = next + 1 == parts.size() ? 0 : next + 1)
    if (!AppendToChild(parts[next], in.part())) return false;
  if (!in.ok()) return Fail(ArrowMisfit::kNoSuchValue);
  if (layout_ == Layout::kMap) children_[0].length_ = parts[0].length_;
  if (has_offsets()) AppendOffset(children_[0].length_);
  return true;
}

bool ArrowColumn::AppendNull() {
  ++budget_->used;
  validity_.resize(length_ / 8 + 1, '\xff');
  validity_.back() = static_cast<char>(validity_.back() & ~(1 << length_ % 8));
  if (has_offsets()) {
    AppendOffset(children_.empty() ? data_.size() : children_[0].length_);
  } else if (layout_ == Layout::kBoolean) {
    AppendBit(false);
  } else if (children_.empty()) {
    const size_t width = layout_ == Layout::kDecimal ? sizeof(__int128) : type_.fixed_size();
    budget_->used += width;
    std::memset(data_.Extend(width), 0, width);
  } else {
    for (uint32_t left = layout_ == Layout::kVector ? type_.dimension() : 1; left > 0; --left) {
      for (ArrowColumn& child : children_)
        if (!child.AppendNull()) return Fail(child.misfit_);
    }
  }
  ++nulls_;
  ++length_;
  return !budget_->IsSpent() || Fail(ArrowMisfit::kTooLarge);
}

void ArrowColumn::MoveTo(v1::ArrowArray* out) {
  out->set_length(length_);
  out->set_null_count(nulls_);
  if (nulls_ > 0) validity_.resize((length_ + 7) / 8, '\xff');
  out->set_validity(std::move(validity_));
  out->set_offsets(offsets_.Take());
  out->set_data(data_.Take());
  for (ArrowColumn& child : children_) child.MoveTo(out->add_children());
}

const ArrowColumn* ArrowColumn::AppendRow(std::span<ArrowColumn> columns, std::string_view* rows) {
  std::string_view rest = *rows;
  for (ArrowColumn& column : columns) {
    THOLOS_CHECK(rest.size() >= sizeof(uint32_t));
    const uint32_t length = base::LoadBigEndian32(rest.begin());
    rest.remove_prefix(sizeof(length));
    if (length == ~uint32_t{0}) {
      if (!column.AppendNull()) return &column;
      continue;
    }
    THOLOS_CHECK(rest.size() >= length);
    if (!column.Append({rest.begin(), length})) return &column;
    rest.remove_prefix(length);
  }
  *rows = rest;
  return nullptr;
}

}  // namespace tholos::node

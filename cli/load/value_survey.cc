#include "cli/load/value_survey.h"

#include <string>

#include "data/types/literal.h"

namespace tholos::cli {
namespace {

// A program writes all blobs alike, so the first ones are enough.
constexpr size_t kBlobsSurveyed = 1000;

bool HasFractions(data::TypeId type) {
  return type == data::TypeId::kFloat || type == data::TypeId::kDouble ||
         type == data::TypeId::kDecimal;
}

}  // namespace

void ValueSurvey::Add(size_t column, const data::DataType& type, std::string_view text) {
  if (IsNumber(type.id())) {
    commas_[column].has_fractions = HasFractions(type.id());
    const CommaUse use = CommaUseOf(text);
    if (use == CommaUse::kDecimal) commas_[column].decimal = true;
    if (use == CommaUse::kGroups) commas_[column].groups = true;
    return;
  }
  if (hex_blobs_ + base64_blobs_ >= kBlobsSurveyed || !type.References(data::TypeId::kBlob)) return;
  if (type.is_simple()) return AddBlob(text);
  const auto add = [this](const data::DataType& element,
                          std::string_view value) -> absl::StatusOr<std::string> {
    if (element.id() != data::TypeId::kBlob) return element.FromText(value);
    AddBlob(value);
    return std::string();
  };
  data::ParseLiteral(type, text, add).IgnoreError();
}

void ValueSurvey::AddBlob(std::string_view text) {
  const BlobFormat format = BlobFormatOf(text);
  hex_blobs_ += format == BlobFormat::kHex ? 1 : 0;
  constexpr size_t kBase64Group = 4;
  if (format == BlobFormat::kHex && text.starts_with("0x") && text.size() % kBase64Group != 0)
    has_plain_hex_ = true;
  base64_blobs_ += format == BlobFormat::kBase64 ? 1 : 0;
}

std::vector<ValueFormat> ValueSurvey::Formats(const ValueFormat& given) const {
  ValueFormat common = given;
  if (given.blobs == BlobFormat::kUnknown && hex_blobs_ + base64_blobs_ > 0) {
    common.blobs =
        base64_blobs_ > hex_blobs_ && !has_plain_hex_ ? BlobFormat::kBase64 : BlobFormat::kHex;
  }
  std::vector<ValueFormat> formats(commas_.size(), common);
  if (given.numbers.given) return formats;
  Commas file;
  for (const Commas& column : commas_) {
    file = {file.decimal || column.decimal, file.groups || column.groups};
  }
  for (size_t i = 0; i < commas_.size(); ++i) {
    const bool own = commas_[i].decimal || commas_[i].groups;
    const Commas commas = own ? commas_[i] : file;
    const char group = own || !commas_[i].has_fractions ? '.' : '\0';
    if (commas.decimal) formats[i].numbers = {.decimal = ',', .group = group};
    if (commas.groups) formats[i].numbers = {.decimal = '.', .group = ','};
    if (commas.decimal && commas.groups) formats[i].numbers = {.decimal = '\0'};
  }
  return formats;
}

}  // namespace tholos::cli

// The encoding of this module's messages and files (docs/internals/format-backup.md).
//
// A record lists its members in `Fields`, and they are written in that order without tags. Numbers are
// varints, strings and vectors begin with their length, and a UUID has 16 bytes. A file is a record in the frame of
// base/seal.h. It has version 2 if its record has a member `extension` with a value, which then follows the record.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>

#include "absl/status/statusor.h"
#include "base/annotate.h"
#include "base/checksum.h"
#include "base/coding.h"
#include "base/seal.h"
#include "base/strings.h"
#include "base/uuid_coding.h"
#include "replica/token_set.h"

namespace tholos::backup {

using replica::TokenSet;

template <typename T>
concept Extensible = requires(T record) { record.extension.has_value(); };

template <typename T>
void PutField(std::string* out, const T& value) {
  if constexpr (std::is_same_v<T, std::string>) {
    base::PutBytes(out, value);
  } else if constexpr (std::is_same_v<T, base::Uuid>) {
    base::PutUuid(out, value);
  } else if constexpr (std::is_same_v<T, TokenSet>) {
    replica::PutTokenSet(out, value);
  } else if constexpr (std::is_same_v<T, int64_t>) {
    base::PutSignedVarint(out, value);
  } else if constexpr (std::is_unsigned_v<T>) {
    base::PutVarint(out, value);
  } else if constexpr (requires { T::Fields(value); }) {
    std::apply([out](const auto&... field) { (PutField(out, field), ...); }, T::Fields(value));
  } else {
    base::PutVarint(out, value.size());
    for (const auto& element : value) PutField(out, element);
  }
}

template <typename T>
void TakeField(base::Reader* in, T& value) {
  if constexpr (std::is_same_v<T, std::string>) {
    value = in->Bytes();
  } else if constexpr (std::is_same_v<T, base::Uuid>) {
    value = base::TakeUuid(in);
  } else if constexpr (std::is_same_v<T, TokenSet>) {
    value = replica::TakeTokenSet(in);
  } else if constexpr (std::is_same_v<T, int64_t>) {
    value = in->SignedVarint();
  } else if constexpr (std::is_unsigned_v<T>) {
    value = static_cast<T>(in->Varint());
  } else if constexpr (requires { T::Fields(value); }) {
    std::apply([in](auto&... field) { (TakeField(in, field), ...); }, T::Fields(value));
  } else {
    for (size_t left = in->Count(1); left > 0 && in->ok(); --left)
      TakeField(in, value.emplace_back());
  }
}

template <typename T>
std::string EncodeRecord(const T& record) {
  std::string out;
  PutField(&out, record);
  return out;
}

// kDataLoss names `what`.
template <typename T>
absl::StatusOr<T> DecodeRecord(std::string_view bytes, std::string_view what) {
  base::Reader in(bytes);
  T record{};
  TakeField(&in, record);
  if (!in.AtEnd()) return absl::DataLossError(base::StrCat(what, " is malformed"));
  return record;
}

template <typename T>
std::string EncodeFile(const T& record) {
  std::string extension;
  if constexpr (Extensible<T>) {
    if (record.extension.has_value()) PutField(&extension, *record.extension);
  }
  return base::Seal(T::kMagic, extension.empty() ? 1 : 2, EncodeRecord(record) + extension);
}

// kDataLoss, or kFailedPrecondition for a newer version. Both name the file.
template <typename T>
absl::StatusOr<T> DecodeFile(std::string_view bytes, std::string_view name) {
  const auto file = base::Unseal(bytes, T::kMagic, 1, Extensible<T> ? 2 : 1);
  if (!file.ok())
    return base::Annotated(base::StrCat(name, absl::IsDataLoss(file.status()) ? " is damaged" : ""),
                           file.status());
  base::Reader in(file->body);
  T record{};
  TakeField(&in, record);
  if constexpr (Extensible<T>) {
    if (file->version == 2) TakeField(&in, record.extension.emplace());
  }
  if (!in.AtEnd()) return absl::DataLossError(base::StrCat(name, " is malformed"));
  return record;
}

}  // namespace tholos::backup

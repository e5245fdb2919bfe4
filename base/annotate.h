// Details that an error gains on its way up. Payloads do not cross the wire.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "base/strings.h"

namespace tholos::base {

// Puts "what: " before the message of an error, and keeps its payloads.
inline absl::Status Annotated(std::string_view what, const absl::Status& status) {
  absl::Status annotated(status.code(), StrCat(what, ": ", status.message()));
  status.ForEachPayload([&annotated](absl::string_view url, const absl::Cord& payload) {
    annotated.SetPayload(url, payload);
  });
  return annotated;
}

inline constexpr char kFilePayload[] = "tholos/file";

inline absl::Status WithFile(std::string_view path, absl::Status error) {
  error.SetPayload(kFilePayload, absl::Cord(ToAbsl(path)));
  return error;
}

// kDataLoss with the message "path: what".
inline absl::Status DamagedFile(std::string_view path, std::string_view what) {
  return WithFile(path, absl::DataLossError(StrCat(path, ": ", what)));
}

// Errors of the file system and of damaged SSTables have their file.
inline bool IsAboutFile(const absl::Status& error, std::string_view path) {
  const auto file = error.GetPayload(kFilePayload);
  return file.has_value() && *file == ToAbsl(path);
}

}  // namespace tholos::base

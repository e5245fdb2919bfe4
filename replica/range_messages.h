// What nodes say to each other when token ranges move (range_source.h, range_fetch.h).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "data/read.h"
#include "data/schema/schema.h"
#include "sstable/compaction/token_interval.h"

namespace tholos::replica {

// Names an export: whoever asks for it chooses one that nobody else has.
struct RangeName {
  data::TableId table;
  std::string name;
  friend bool operator==(const RangeName&, const RangeName&) = default;
};

struct RangeExport {
  RangeName name;
  std::vector<data::TokenRange> ranges;
  // Whoever asks copies what it needs of files that hold more. Nodes of an earlier version do not know that,
  // and call the message malformed.
  bool shared = false;
  friend bool operator==(const RangeExport&, const RangeExport&) = default;
};

struct ExportedFile {
  uint64_t generation = 0;
  uint64_t bytes = 0;
  // A shared file also says the generation in its footer, and what of it is meant.
  uint64_t written_as = 0;
  sstable::TokenIntervals held;
  friend bool operator==(const ExportedFile&, const ExportedFile&) = default;
};

struct RangeRead {
  RangeName name;
  uint64_t generation = 0;
  uint64_t offset = 0;
  uint64_t length = 0;
  friend bool operator==(const RangeRead&, const RangeRead&) = default;
};

// Decode: kDataLoss if malformed.
std::string Encode(const RangeName& name);
std::string Encode(const RangeExport& message);
std::string Encode(const std::vector<ExportedFile>& files);
std::string EncodeShared(const std::vector<ExportedFile>& files);
std::string Encode(const RangeRead& message);
absl::StatusOr<RangeName> DecodeRangeName(std::string_view bytes);
absl::StatusOr<RangeExport> DecodeRangeExport(std::string_view bytes);
absl::StatusOr<std::vector<ExportedFile>> DecodeExportedFiles(std::string_view bytes);
absl::StatusOr<std::vector<ExportedFile>> DecodeSharedFiles(std::string_view bytes);
absl::StatusOr<RangeRead> DecodeRangeRead(std::string_view bytes);

}  // namespace tholos::replica

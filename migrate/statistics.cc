#include "migrate/statistics.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/checksum.h"
#include "base/status_macros.h"
#include "migrate/chunk_codec.h"
#include "migrate/cursor.h"

namespace tholos::migrate {
namespace {

constexpr uint32_t kValidationPart = 0;
constexpr uint32_t kStatsPart = 2;
constexpr uint32_t kHeaderPart = 3;
constexpr uint32_t kStatisticsPartsMax = 16;
constexpr uint64_t kHeaderColumnsMax = 65535;
// The smallest times are themselves differences, to 2015-09-22.
constexpr uint64_t kHeaderEpochSeconds = 1'442'880'000;

struct StatisticsPart {
  uint32_t kind = 0;
  uint32_t offset = 0;
  std::string_view bytes;
};

absl::StatusOr<std::vector<StatisticsPart>> SplitStatistics(std::string_view bytes, bool checksums,
                                                            std::string_view path) {
  const size_t crc_bytes = checksums ? 4 : 0;
  Cursor in(bytes);
  const auto count = in.Fixed<uint32_t>();
  in.Raw(crc_bytes);
  const std::string_view table = in.Raw(uint64_t{count} * 8);
  const uint32_t crc = checksums ? in.Fixed<uint32_t>() : 0;
  if (!in.ok() || count > kStatisticsPartsMax ||
      (checksums && crc != Crc32(base::StrCat(bytes.substr(0, 4), table))))
    return DamagedAt(path, 0, "malformed table of contents");
  std::vector<StatisticsPart> parts(count);
  Cursor entries(table);
  for (StatisticsPart& part : parts) part = {entries.Fixed<uint32_t>(), entries.Fixed<uint32_t>()};
  std::ranges::sort(parts, std::greater<>(), &StatisticsPart::offset);
  for (StatisticsPart& part : parts) {
    if (part.offset + crc_bytes > bytes.size())
      return DamagedAt(path, part.offset, "the file is cut short");
    Cursor body(bytes.substr(part.offset));
    part.bytes = body.Raw(body.rest().size() - crc_bytes);
    if (checksums && body.Fixed<uint32_t>() != Crc32(part.bytes))
      return DamagedAt(path, part.offset, "checksum mismatch");
    bytes = bytes.substr(0, part.offset);
  }
  return parts;
}

absl::Status TakeHeaderColumns(Cursor& in, bool is_static, Header* header) {
  const uint64_t count = in.Vint();
  if (count > kHeaderColumnsMax) return absl::DataLossError("too many columns");
  for (uint64_t i = 0; i < count && in.ok(); ++i) {
    std::string name(in.WithVintLength());
    THOLOS_ASSIGN_OR_RETURN(MarshalType type, ParseMarshalType(in.WithVintLength()));
    header->columns.push_back({std::move(type), std::move(name), is_static});
  }
  return absl::OkStatus();
}

absl::Status TakeSerializationHeader(Cursor& in, Header* header) {
  header->base_timestamp = in.Vint() + kHeaderEpochSeconds * 1'000'000;
  header->base_local_seconds = in.Vint() + kHeaderEpochSeconds;
  header->base_ttl_seconds = in.Vint();
  THOLOS_ASSIGN_OR_RETURN(header->partition_key, ParsePartitionKeyType(in.WithVintLength()));
  const uint64_t count = in.Vint();
  if (count > kHeaderColumnsMax) return absl::DataLossError("too many clustering columns");
  for (uint64_t i = 0; i < count && in.ok(); ++i) {
    THOLOS_ASSIGN_OR_RETURN(MarshalType column, ParseMarshalType(in.WithVintLength()));
    column.type = column.type.Frozen();
    header->clustering.push_back(std::move(column));
  }
  THOLOS_RETURN_IF_ERROR(TakeHeaderColumns(in, /*is_static=*/true, header));
  header->static_columns = header->columns.size();
  THOLOS_RETURN_IF_ERROR(TakeHeaderColumns(in, /*is_static=*/false, header));
  return in.ok() ? absl::OkStatus() : absl::DataLossError("the header is cut short");
}

int64_t NewestTimestampOf(std::string_view stats) {
  Cursor in(stats);
  for (int histogram = 0; histogram < 2; ++histogram) in.Raw(uint64_t{in.Fixed<uint32_t>()} * 16);
  in.Raw(12 + 8);
  const auto newest = static_cast<int64_t>(in.Fixed<uint64_t>());
  return in.ok() ? newest : 0;
}

}  // namespace

absl::StatusOr<Header> ParseStatistics(std::string_view bytes, const Version& version,
                                       std::string_view path) {
  THOLOS_ASSIGN_OR_RETURN(const auto parts,
                          SplitStatistics(bytes, version.has_statistics_checksums(), path));
  const auto validation = std::ranges::find(parts, kValidationPart, &StatisticsPart::kind);
  const auto serialization = std::ranges::find(parts, kHeaderPart, &StatisticsPart::kind);
  if (validation == parts.end() || serialization == parts.end())
    return DamagedAt(path, 0, "the partitioner or the serialization header is missing");
  const std::string_view partitioner = Cursor(validation->bytes).WithShortLength();
  Header header{.version = version,
                .partitioner = std::string(partitioner.substr(partitioner.rfind('.') + 1)),
                .checksum = base::Checksum64(bytes)};
  if (const auto stats = std::ranges::find(parts, kStatsPart, &StatisticsPart::kind);
      stats != parts.end())
    header.newest_timestamp = NewestTimestampOf(stats->bytes);
  Cursor in(serialization->bytes);
  if (const absl::Status taken = TakeSerializationHeader(in, &header); !taken.ok())
    return DamagedAt(path, serialization->offset + in.offset(), base::ToStd(taken.message()));
  return header;
}

}  // namespace tholos::migrate

#include "data/scan/scan.h"

#include <algorithm>
#include <limits>

#include "base/coding.h"
#include "data/codec.h"

namespace tholos::data {
namespace {

constexpr uint8_t kScanCodecVersion = 1;
constexpr uint8_t kScanVersionWithRows = 2;  // Of results.

// The first nodes of format level 9 know only the first two flags, and reject commands with others.
constexpr uint8_t kScanByPartitionFlag = 0x01;
constexpr uint8_t kScanDigestFlag = 0x02;
constexpr uint8_t kScanByValueFlag = 0x04;
constexpr uint8_t kScanRowsFlag = 0x08;
constexpr uint8_t kScanOutputFlags[] = {0, kScanByPartitionFlag, kScanByValueFlag, kScanRowsFlag};

void PutScanColumn(const ScanColumn& column, std::string* out) {
  base::PutVarint(out, column.id);
  column.type.AppendTo(out);
}

ScanColumn TakeScanColumn(base::Reader* in) {
  const uint64_t id = in->Varint();
  ScanColumn column{static_cast<ColumnId>(id), DataType::TakeFrom(in)};
  if (id > std::numeric_limits<ColumnId>::max() || column.type.multi_cell()) in->Fail();
  return column;
}

size_t TakeScanTermCount(base::Reader* in) {
  const uint64_t count = in->Varint();
  if (count > kScanTermsMax) in->Fail();
  return in->ok() ? count : 0;
}

std::string TakeScanValue(const DataType& type, base::Reader* in) {
  const std::string_view value = in->Bytes();
  if (!type.Validate(value).ok()) in->Fail();
  return std::string(value);
}

PartialAggregate TakePartialAggregate(const DataType& type, base::Reader* in) {
  PartialAggregate partial;
  partial.count = static_cast<int64_t>(in->Varint());
  const __uint128_t high = in->Fixed64();
  partial.integer_sum = static_cast<__int128>(high << 64 | in->Fixed64());
  partial.float_sum = ExactSum::TakeFrom(in);
  if (in->U8() != 0) partial.extreme = TakeScanValue(type, in);
  if (partial.count < 0) in->Fail();
  return partial;
}

void PutScanOutput(const ScanCommand& command, std::string* out) {
  if (command.output == ScanOutput::kByValue) {
    base::PutVarint(out, command.group_by.size());
    for (const ScanColumn& column : command.group_by) PutScanColumn(column, out);
    base::PutBytes(out, command.groups_after);
  } else if (command.output == ScanOutput::kRows) {
    base::PutVarint(out, command.projection.size());
    for (const ColumnId id : command.projection) base::PutVarint(out, id);
  }
}

void TakeScanOutput(uint8_t flags, base::Reader* in, ScanCommand* command) {
  const auto* flag = std::ranges::find(kScanOutputFlags, flags & ~kScanDigestFlag);
  if (flag == std::end(kScanOutputFlags)) return in->Fail();
  command->output = static_cast<ScanOutput>(flag - kScanOutputFlags);
  if (command->output == ScanOutput::kByValue) {
    command->group_by.resize(TakeScanTermCount(in));
    for (ScanColumn& column : command->group_by) column = TakeScanColumn(in);
    command->groups_after = in->Bytes();
    if (command->group_by.empty() || command->groups_max == 0) in->Fail();
  } else if (command->output == ScanOutput::kRows) {
    command->projection.resize(in->Count(1));
    for (ColumnId& id : command->projection) id = static_cast<ColumnId>(in->Varint());
    const bool sorted = std::ranges::is_sorted(command->projection);
    if (!sorted || command->filters.empty() || !command->aggregates.empty()) in->Fail();
  }
}

void TakeScanRows(const ScanCommand& command, base::Reader* in, ScanResult* result) {
  result->too_large = in->U8() != 0;
  result->scanned_rows = in->Varint();
  const bool has_rows = command.output == ScanOutput::kRows;
  if (!has_rows && command.output != ScanOutput::kByValue) in->Fail();
  for (size_t left = in->Count(1); left > 0 && in->ok(); --left) {
    Partition partition;
    if (!has_rows || !DecodePartition(in, &partition).ok() || partition.rows.empty() ||
        !command.range.Contains(partition.key.token) ||
        (!result->partitions.empty() && partition.key <= result->partitions.back().key)) {
      return in->Fail();
    }
    result->partitions.push_back(std::move(partition));
  }
}

}  // namespace

bool ScanAggregate::IsSupported() const {
  using enum TypeId;
  if (kind == Kind::kCountRows || kind == Kind::kCount) return true;
  if (kind == Kind::kMin || kind == Kind::kMax)
    return column.type.is_simple() && column.type.fixed_size() != 0;
  static constexpr TypeId kSummable[] = {kTinyint, kSmallint, kInt,   kBigint,
                                         kCounter, kFloat,    kDouble};
  return kind == Kind::kSum && std::ranges::count(kSummable, column.type.id()) != 0;
}

std::string EncodeScanCommand(const ScanCommand& command) {
  std::string out;
  base::PutU8(&out, kScanCodecVersion);
  for (const uint8_t byte : command.table.bytes) base::PutU8(&out, byte);
  base::PutSignedVarint(&out, command.range.start);
  base::PutSignedVarint(&out, command.range.end);
  base::PutSignedVarint(&out, command.now_seconds);
  base::PutU8(&out, kScanOutputFlags[static_cast<size_t>(command.output)] |
                        (command.wants_digest ? kScanDigestFlag : 0));
  base::PutVarint(&out, command.rows_max);
  base::PutVarint(&out, command.groups_max);
  base::PutVarint(&out, command.filters.size());
  for (const ScanFilter& filter : command.filters) {
    PutScanColumn(filter.column, &out);
    base::PutU8(&out, filter.accepted);
    base::PutVarint(&out, filter.values.size());
    for (const std::string& value : filter.values) base::PutBytes(&out, value);
  }
  base::PutVarint(&out, command.aggregates.size());
  for (const ScanAggregate& aggregate : command.aggregates) {
    base::PutU8(&out, static_cast<uint8_t>(aggregate.kind));
    PutScanColumn(aggregate.column, &out);
  }
  PutScanOutput(command, &out);
  return out;
}

absl::StatusOr<ScanCommand> DecodeScanCommand(std::string_view bytes) {
  base::Reader in(bytes);
  ScanCommand command;
  if (in.U8() != kScanCodecVersion) in.Fail();
  for (uint8_t& byte : command.table.bytes) byte = in.U8();
  command.range = {in.SignedVarint(), in.SignedVarint()};
  command.now_seconds = in.SignedVarint();
  const uint8_t flags = in.U8();
  command.wants_digest = (flags & kScanDigestFlag) != 0;
  command.rows_max = in.Varint();
  command.groups_max = in.Varint();
  command.filters.resize(TakeScanTermCount(&in));
  for (ScanFilter& filter : command.filters) {
    filter.column = TakeScanColumn(&in);
    filter.accepted = in.U8();
    filter.values.resize(TakeScanTermCount(&in));
    for (std::string& value : filter.values) value = TakeScanValue(filter.column.type, &in);
  }
  command.aggregates.resize(TakeScanTermCount(&in));
  for (ScanAggregate& aggregate : command.aggregates) {
    aggregate = {static_cast<ScanAggregate::Kind>(in.U8()), TakeScanColumn(&in)};
    if (!aggregate.IsSupported()) in.Fail();
  }
  TakeScanOutput(flags, &in, &command);
  const bool wraps = command.range.end != kMinToken && command.range.end <= command.range.start;
  const bool empty = command.range.start == std::numeric_limits<Token>::max();
  if (wraps || empty || !in.AtEnd()) in.Fail();
  if (!in.ok()) return in.status("scan command");
  return command;
}

std::string EncodeScanResult(const ScanResult& result) {
  std::string out;
  const bool with_rows = result.too_large || result.scanned_rows > 0;
  base::PutU8(&out, with_rows ? kScanVersionWithRows : kScanCodecVersion);
  base::PutSignedVarint(&out, result.end.value_or(kMinToken));
  base::PutFixed64(&out, result.digest.high);
  base::PutFixed64(&out, result.digest.low);
  base::PutVarint(&out, result.tombstones);
  base::PutVarint(&out, result.groups.size());
  for (const ScanGroup& group : result.groups) {
    base::PutSignedVarint(&out, group.key.token);
    base::PutBytes(&out, group.key.key);
    for (const PartialAggregate& partial : group.aggregates) {
      base::PutVarint(&out, static_cast<uint64_t>(partial.count));
      base::PutFixed64(&out, static_cast<uint64_t>(partial.integer_sum >> 64));
      base::PutFixed64(&out, static_cast<uint64_t>(partial.integer_sum));
      partial.float_sum.AppendTo(&out);
      base::PutU8(&out, partial.extreme.has_value() ? 1 : 0);
      if (partial.extreme.has_value()) base::PutBytes(&out, *partial.extreme);
    }
  }
  if (!with_rows) return out;
  base::PutU8(&out, result.too_large ? 1 : 0);
  base::PutVarint(&out, result.scanned_rows);
  base::PutVarint(&out, result.partitions.size());
  for (const Partition& partition : result.partitions) EncodePartition(partition, &out);
  return out;
}

absl::StatusOr<ScanResult> DecodeScanResult(const ScanCommand& command, std::string_view bytes) {
  base::Reader in(bytes);
  ScanResult result;
  const uint8_t version = in.U8();
  if (version != kScanCodecVersion && version != kScanVersionWithRows) in.Fail();
  if (const Token end = in.SignedVarint(); end != kMinToken) {
    if (!command.range.Contains(end)) in.Fail();
    result.end = end;
  }
  result.digest = {in.Fixed64(), in.Fixed64()};
  result.tombstones = in.Varint();
  const size_t groups = in.Count(2);
  while (in.ok() && result.groups.size() < groups) {
    ScanGroup& group = result.groups.emplace_back();
    group.key = {in.SignedVarint(), std::string(in.Bytes())};
    for (const ScanAggregate& aggregate : command.aggregates)
      group.aggregates.push_back(TakePartialAggregate(aggregate.column.type, &in));
  }
  if (version == kScanVersionWithRows) TakeScanRows(command, &in, &result);
  if (!std::ranges::is_sorted(result.groups, {}, &ScanGroup::key) || !in.AtEnd()) in.Fail();
  if (!in.ok()) return in.status("scan result");
  return result;
}

}  // namespace tholos::data

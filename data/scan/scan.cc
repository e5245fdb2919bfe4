#include "data/scan/scan.h"

#include <algorithm>
#include <limits>

#include "base/coding.h"

namespace tholos::data {
namespace {

constexpr uint8_t kScanCodecVersion = 1;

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
  base::PutU8(&out, (command.by_partition ? 1 : 0) | (command.wants_digest ? 2 : 0));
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
  command.by_partition = (flags & 1) != 0;
  command.wants_digest = (flags & 2) != 0;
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
  const bool wraps = command.range.end != kMinToken && command.range.end <= command.range.start;
  const bool empty = command.range.start == std::numeric_limits<Token>::max();
  if (flags > 3 || wraps || empty || !in.AtEnd()) in.Fail();
  if (!in.ok()) return in.status("scan command");
  return command;
}

std::string EncodeScanResult(const ScanResult& result) {
  std::string out;
  base::PutU8(&out, kScanCodecVersion);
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
  return out;
}

absl::StatusOr<ScanResult> DecodeScanResult(const ScanCommand& command, std::string_view bytes) {
  base::Reader in(bytes);
  ScanResult result;
  if (in.U8() != kScanCodecVersion) in.Fail();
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
  if (!in.AtEnd()) in.Fail();
  if (!in.ok()) return in.status("scan result");
  return result;
}

}  // namespace tholos::data

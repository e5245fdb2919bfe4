#include "coordinator/transaction/record.h"

#include "base/coding.h"
#include "base/status_macros.h"
#include "base/uuid_coding.h"
#include "coordinator/transaction/transaction.h"

namespace tholos::coordinator {
namespace {

constexpr char kTransactionTag = 'T';

}  // namespace

bool IsTransactionRecord(std::string_view bytes) { return bytes.starts_with(kTransactionTag); }

std::string Encode(const TransactionRecord& record) {
  std::string out(1, kTransactionTag);
  base::PutUuid(&out, record.id);
  base::PutVarint(&out, record.epoch);
  base::PutFixed32(&out, static_cast<uint32_t>(absl::ToInt64Milliseconds(record.lease)));
  base::PutVarint(&out, record.anchors.size());
  for (const replica::DecisionPlace& place : record.anchors) replica::PutPlace(&out, place);
  base::PutSignedVarint(&out, record.timestamp);
  base::PutVarint(&out, record.writes.size());
  for (const std::string& write : record.writes) base::PutBytes(&out, write);
  return out;
}

absl::StatusOr<TransactionRecord> DecodeTransactionRecord(std::string_view bytes) {
  base::Reader in(bytes);
  if (in.U8() != kTransactionTag) in.Fail();
  TransactionRecord record{base::TakeUuid(&in), in.Varint(), absl::Milliseconds(in.Fixed32())};
  const size_t anchors = in.Count(1);
  if (anchors == 0 || anchors > Transaction::kPartitionsMax) in.Fail();
  while (in.ok() && record.anchors.size() < anchors)
    record.anchors.push_back(replica::ReadPlace(&in));
  record.timestamp = in.SignedVarint();
  const size_t writes = in.Count(1);
  if (writes > 2 * Transaction::kPartitionsMax) in.Fail();
  while (in.ok() && record.writes.size() < writes) record.writes.emplace_back(in.Bytes());
  if (!in.AtEnd()) return absl::DataLossError("malformed transaction record");
  return record;
}

absl::StatusOr<std::optional<TransactionRecord>> RecordOf(const Proposal& proposal) {
  if (!IsTransactionRecord(proposal.write)) return std::nullopt;
  THOLOS_ASSIGN_OR_RETURN(TransactionRecord record, DecodeTransactionRecord(proposal.write));
  return record;
}

}  // namespace tholos::coordinator

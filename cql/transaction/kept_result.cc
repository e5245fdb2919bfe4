#include "cql/transaction/kept_result.h"

#include <utility>

#include "base/checksum.h"
#include "base/coding.h"
#include "base/error_cause.h"
#include "base/strings.h"
#include "coordinator/decide/common.h"
#include "coordinator/decide/forwarding.h"
#include "coordinator/decide/resend.h"
#include "cql/result_receiver.h"
#include "cql/rows.h"
#include "replica/decisions.h"

namespace tholos::cql {
namespace {

constexpr size_t kKeptHeadBytes = 12;
static_assert(kKeptHeadBytes + kKeptRowBytesMax <= replica::KeptResult::kBytesMax);

uint64_t ResultFingerprint(const Request& request, uint64_t statement_hash,
                           const RowsResult& result) {
  std::string facts;
  base::PutBytes(&facts, request.who.role);
  for (const ResultColumn& column : *result.columns) {
    base::PutBytes(&facts, column.name);
    base::PutBytes(&facts, column.type.name());
  }
  return base::Checksum64(facts, statement_hash);
}

absl::Status AppliedWithoutResult(coordinator::ConsistencyLevel serial) {
  return base::WithCause(
      base::ErrorCause::kApplied,
      coordinator::OutcomeUnknown(
          serial, base::StrCat("the transaction was applied by an earlier attempt with this "
                               "request id, and its result is not kept. "
                               "Release 0.6 keeps results of up to ",
                               kKeptRowBytesMax, " bytes, for the same role and statement")));
}

}  // namespace

std::optional<base::Uuid> ResultIdOf(const Request& request) {
  return coordinator::ProvingId(
      request.id, request.connection_note.has_value(),
      request.forwarding == nullptr ? std::nullopt : request.forwarding->note);
}

std::string EncodeKeptResult(const Request& request, uint64_t statement_hash,
                             const RowsResult& result) {
  std::string kept;
  if (result.rows.size() > kKeptRowBytesMax) return kept;
  base::PutFixed64(&kept, ResultFingerprint(request, statement_hash, result));
  base::PutFixed32(&kept, result.row_count);
  return kept.append(result.rows);
}

base::Task<absl::Status> FetchKeptResult(const Request* request, uint64_t statement_hash,
                                         data::TableId table, data::DecoratedKey key,
                                         RowsResult* result) {
  const coordinator::ConsistencyLevel serial = coordinator::IsSerial(request->routing.consistency)
                                                   ? request->routing.consistency
                                                   : request->serial_consistency;
  const auto schema = request->state->schema().FindTable(table);
  const auto decisions = schema == nullptr ? nullptr
                                           : request->state->schema().FindTable(
                                                 schema->keyspace, replica::kDecisionsTable);
  // The request may have begun before this node knew the Paxos table.
  if (decisions == nullptr)
    co_return coordinator::OutcomeUnknown(
        serial, "the transaction was applied earlier, and its result cannot be read yet");
  coordinator::RequestOptions options = request->routing;
  options.consistency = coordinator::QuorumLevelOf(serial);
  const absl::StatusOr<coordinator::ReadPage> page = co_await request->services->coordinator.Read(
      replica::ReadKeptResult({decisions->id, table, std::move(key)},
                              ResultIdOf(*request).value_or(base::Uuid()),
                              request->services->clock.WallSeconds()),
      std::move(options));
  if (!page.ok())
    co_return coordinator::OutcomeUnknown(
        serial, base::StrCat("the transaction was applied earlier, and its result cannot be read: ",
                             page.status().message()));
  if (page->partitions.empty() || page->partitions[0].rows.empty() ||
      page->partitions[0].rows[0].cells.empty())
    co_return AppliedWithoutResult(serial);
  base::Reader in(page->partitions[0].rows[0].cells[0].value);
  const bool is_same = in.Fixed64() == ResultFingerprint(*request, statement_hash, *result);
  result->row_count = in.Fixed32();
  result->rows = in.rest();
  if (!is_same || !in.ok() || !IsWellFormed(*result)) co_return AppliedWithoutResult(serial);
  co_return ReserveResult(request->receiver, result->rows.size());
}

}  // namespace tholos::cql

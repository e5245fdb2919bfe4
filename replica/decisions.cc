#include "replica/decisions.h"

#include <algorithm>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "base/check.h"
#include "base/checksum.h"
#include "base/coding.h"
#include "base/status_macros.h"
#include "base/uuid_coding.h"
#include "replica/request_notes.h"

namespace tholos::replica {
namespace {

using data::Cell;
using data::ColumnId;
using data::ColumnKind;
using data::DataType;
using data::TypeId;

constexpr ColumnId kPromised = 0;
constexpr ColumnId kProposal = 1;
const auto kKeptSeconds = static_cast<int32_t>(kKept / absl::Seconds(1));
const auto kRequestKeptSeconds = static_cast<int32_t>(kRequestNoteLife / absl::Seconds(1));

// The table's one clustering column is a table's id.
std::string RowOf(const data::TableId& table) {
  static const data::TableSchema& schema = *new data::TableSchema(DecisionsTable("any"));
  // A lightweight transaction needs the same key six times.
  thread_local std::pair<data::TableId, std::string> last;
  if (last.first == table && !last.second.empty()) return last.second;
  const auto clustering = data::EncodeClustering(schema, {std::string(table.AsBytes())});
  THOLOS_CHECK(clustering.ok()) << clustering.status();
  last = {table, *clustering};
  return *clustering;
}

// The row's key is a hash, as if that were a table.
std::string FurtherRowOf(const data::TableId& table, std::string_view name) {
  const base::Hash128 hash = base::ContentHash128(std::string(table.AsBytes()).append(name));
  std::string bytes;
  base::PutFixed64(&bytes, hash.low);
  base::PutFixed64(&bytes, hash.high);
  const auto id = base::Uuid::FromBytes(bytes);
  THOLOS_CHECK(id.ok()) << id.status();
  return RowOf(*id);
}

std::string RowOfRequest(const data::TableId& table, const base::Uuid& request) {
  return FurtherRowOf(table, request.AsBytes());
}

std::string RowOfResult(const data::TableId& table, const base::Uuid& request) {
  return FurtherRowOf(table, std::string(request.AsBytes()) + "R");
}

std::string RowOfInstance(const DecisionPlace& place) {
  if (place.datacenter == 0) return RowOf(place.table);
  std::string name;
  base::PutFixed64(&name, place.datacenter);
  return FurtherRowOf(place.table, name);
}

const data::Row* FindRow(const data::ReadResult& found, const std::string& clustering) {
  if (found.partitions.empty()) return nullptr;
  for (const data::Row& row : found.partitions[0].rows) {
    if (row.clustering == clustering) return &row;
  }
  return nullptr;
}

void PutIds(std::string* out, const std::vector<base::Uuid>& ids) {
  base::PutVarint(out, ids.size());
  for (const base::Uuid& id : ids) base::PutUuid(out, id);
}

std::vector<base::Uuid> ReadIds(base::Reader* in) {
  const size_t count = in->Count(16);
  if (count > kRequestsMax) in->Fail();
  std::vector<base::Uuid> ids;
  for (size_t i = 0; i < count && in->ok(); ++i) ids.push_back(base::TakeUuid(in));
  return ids;
}

data::Mutation With(const DecisionPlace& place, Cell cell) {
  data::Mutation mutation{.table = place.decisions};
  mutation.update.key = place.key;
  data::Row& row = mutation.update.rows.emplace_back();
  row.clustering = RowOfInstance(place);
  row.cells.push_back(std::move(cell));
  return mutation;
}

void PutBallot(std::string* out, const Ballot& ballot) {
  base::PutFixed64(out, static_cast<uint64_t>(ballot.moment));
  base::PutUuid(out, ballot.proposer);
}

Ballot ReadBallot(base::Reader* in) {
  Ballot ballot{.moment = static_cast<int64_t>(in->Fixed64())};
  ballot.proposer = base::TakeUuid(in);
  return ballot;
}

// These are the flags of an encoded PrepareAnswer.
constexpr uint8_t kIsPromised = 0x01;
constexpr uint8_t kHasRows = 0x02;

}  // namespace

data::TableSchema DecisionsTable(std::string keyspace) {
  data::TableSchema table{.keyspace = std::move(keyspace), .name = kDecisionsTable};
  const DataType blob(TypeId::kBlob);
  table.columns = {{"key", blob, ColumnKind::kPartitionKey},
                   {"table_id", DataType(TypeId::kUuid), ColumnKind::kClustering},
                   {"promised", blob, ColumnKind::kRegular, kPromised},
                   {"proposal", blob, ColumnKind::kRegular, kProposal}};
  table.next_column_id = 2;
  // A tombstone outlives all that it may have to hide on other replicas.
  table.gc_grace_seconds = 2 * kKeptSeconds;
  table.comment = "conditional writes that are being decided";
  return table;
}

data::ReadCommand ReadDecision(const DecisionPlace& place, const std::vector<base::Uuid>& requests,
                               int64_t now_seconds) {
  data::ReadCommand command{.table = place.decisions, .key = place.key};
  absl::InlinedVector<std::string, 3> rows;
  rows.push_back(RowOfInstance(place));
  for (const base::Uuid& request : requests) rows.push_back(RowOfRequest(place.table, request));
  std::sort(rows.begin(), rows.end());
  rows.erase(std::unique(rows.begin(), rows.end()), rows.end());
  for (std::string& row : rows) {
    std::string behind = data::Behind(row);
    command.slices.push_back({std::move(row), std::move(behind)});
  }
  command.bytes_limit = std::numeric_limits<uint64_t>::max();
  command.now_seconds = now_seconds;
  return command;
}

DecisionState DecisionOf(const DecisionPlace& place, const data::ReadResult& found,
                         int64_t now_seconds) {
  const data::Row* row = FindRow(found, RowOfInstance(place));
  return row == nullptr ? DecisionState() : DecisionOf(*row, now_seconds);
}

DecisionState DecisionOf(const data::Row& row, int64_t now_seconds) {
  DecisionState state;
  if (const Cell* promised = row.Find(kPromised); promised != nullptr) {
    state.promised.moment = promised->timestamp;
    const auto proposer = base::Uuid::FromBytes(promised->value);
    if (proposer.ok()) state.promised.proposer = *proposer;
  }
  if (const Cell* proposal = row.Find(kProposal); proposal != nullptr) {
    state.proposed = proposal->timestamp;
    if (proposal->LiveAt(now_seconds)) state.proposal = proposal->value;
  }
  return state;
}

std::vector<base::Uuid> AppliedOf(const DecisionPlace& place, const data::ReadResult& found,
                                  const std::vector<base::Uuid>& requests, int64_t now_seconds) {
  std::vector<base::Uuid> applied;
  for (const base::Uuid& request : requests) {
    const data::Row* row = FindRow(found, RowOfRequest(place.table, request));
    if (row != nullptr && IsRequestRemembered(*row, now_seconds, request))
      applied.push_back(request);
  }
  return applied;
}

Verdict JudgePrepare(const DecisionState& state, const Ballot& ballot) {
  if (ballot.moment > state.latest()) return Verdict::kGranted;
  const bool again = ballot == state.promised && state.proposed < ballot.moment;
  return again ? Verdict::kAlready : Verdict::kRefused;
}

Verdict JudgeAccept(const DecisionState& state, const Ballot& ballot) {
  const Ballot& promised = state.promised;
  if (promised.moment > ballot.moment || state.proposed > ballot.moment) return Verdict::kRefused;
  if (promised.moment == ballot.moment && promised.proposer != ballot.proposer)
    return Verdict::kRefused;
  return state.proposed == ballot.moment ? Verdict::kAlready : Verdict::kGranted;
}

bool OutlivedItsPromise(const DecisionState& state, const Ballot& ballot, int64_t now_seconds) {
  const absl::Duration oldest = absl::Seconds(now_seconds) - kOpenMax;
  return state.promised != ballot && absl::Microseconds(ballot.moment) < oldest;
}

data::Mutation MakePromise(const DecisionPlace& place, const Ballot& ballot, int64_t now_seconds) {
  return With(place,
              Cell::Expiring(kPromised, ballot.moment, std::string(ballot.proposer.AsBytes()),
                             kKeptSeconds, now_seconds));
}

data::Mutation MakeProposal(const DecisionPlace& place, data::Timestamp moment,
                            std::string proposal, int64_t now_seconds) {
  return With(place,
              Cell::Expiring(kProposal, moment, std::move(proposal), kKeptSeconds, now_seconds));
}

data::Mutation MakeLastingProposal(const DecisionPlace& place, data::Timestamp moment,
                                   std::string proposal) {
  return With(place, Cell::Value(kProposal, moment, std::move(proposal)));
}

data::Mutation MakeApplied(const DecisionPlace& place, const std::vector<base::Uuid>& requests,
                           data::Timestamp moment, int64_t now_seconds) {
  data::Mutation mutation{.table = place.decisions};
  mutation.update.key = place.key;
  for (const base::Uuid& request : requests) {
    data::Row row{.clustering = RowOfRequest(place.table, request)};
    row.cells.push_back(
        Cell::Expiring(kProposal, moment, "applied", kRequestKeptSeconds, now_seconds));
    mutation.update.rows.push_back(std::move(row));
  }
  std::sort(mutation.update.rows.begin(), mutation.update.rows.end(),
            [](const data::Row& a, const data::Row& b) { return a.clustering < b.clustering; });
  return mutation;
}

uint64_t InstanceOf(std::string_view datacenter) { return base::Checksum64(datacenter) | 1; }

// The result is in the column of promises, because readers of the table decode the other one.
void AddResults(const DecisionPlace& place, const std::vector<KeptResult>& results,
                data::Timestamp ballot, int64_t now_seconds, data::Mutation* notes) {
  for (const KeptResult& result : results) {
    data::Row& row = notes->update.rows.emplace_back(RowOfResult(place.table, result.request));
    row.cells.push_back(
        Cell::Expiring(kPromised, ballot, result.bytes, kRequestKeptSeconds, now_seconds));
  }
  std::ranges::sort(notes->update.rows, {}, &data::Row::clustering);
}

data::ReadCommand ReadKeptResult(const DecisionPlace& place, const base::Uuid& request,
                                 int64_t now_seconds) {
  data::ReadCommand command{.table = place.decisions, .key = place.key};
  const std::string row = RowOfResult(place.table, request);
  command.slices.push_back({row, data::Behind(row)});
  command.now_seconds = now_seconds;
  return command;
}

// A nil table id announces the instance of a datacenter.
void PutPlace(std::string* out, const DecisionPlace& place) {
  base::PutUuid(out, place.decisions);
  if (place.datacenter != 0 || place.table.IsNil()) {
    base::PutUuid(out, base::Uuid());
    base::PutFixed64(out, place.datacenter);
  }
  base::PutUuid(out, place.table);
  base::PutBytes(out, place.key.key);
}

DecisionPlace ReadPlace(base::Reader* in) {
  DecisionPlace place{.decisions = base::TakeUuid(in), .table = base::TakeUuid(in)};
  if (place.table.IsNil()) {
    place.datacenter = in->Fixed64();
    place.table = base::TakeUuid(in);
    if (place.datacenter == 0 && !place.table.IsNil()) in->Fail();
  }
  const std::string_view key = in->Bytes();
  if (key.size() > data::kKeyBytesMax) in->Fail();
  if (in->ok()) place.key = data::DecoratedKey::Of(std::string(key));
  return place;
}

std::string Encode(const PrepareMessage& message) {
  std::string out;
  PutPlace(&out, message.place);
  PutBallot(&out, message.ballot);
  PutIds(&out, message.requests);
  out += data::EncodeReadCommand(message.read);
  return out;
}

absl::StatusOr<PrepareMessage> DecodePrepareMessage(std::string_view bytes) {
  base::Reader in(bytes);
  PrepareMessage message{
      .place = ReadPlace(&in), .ballot = ReadBallot(&in), .requests = ReadIds(&in)};
  THOLOS_RETURN_IF_ERROR(in.status("prepare message"));
  THOLOS_ASSIGN_OR_RETURN(message.read, data::DecodeReadCommand(in.rest()));
  if (message.read.key != message.place.key ||
      (message.read.table != message.place.table && message.read.table != message.place.decisions))
    return absl::DataLossError("malformed prepare message: it reads something else");
  return message;
}

std::string Encode(const PrepareAnswer& answer) {
  std::string out;
  base::PutU8(&out, static_cast<uint8_t>((answer.promised ? kIsPromised : 0) |
                                         (answer.rows.has_value() ? kHasRows : 0)));
  base::PutFixed64(&out, static_cast<uint64_t>(answer.latest));
  base::PutFixed64(&out, static_cast<uint64_t>(answer.proposed));
  base::PutBytes(&out, answer.proposal);
  PutIds(&out, answer.applied);
  if (answer.rows.has_value()) out += data::EncodeReadResult(*answer.rows);
  return out;
}

absl::StatusOr<PrepareAnswer> DecodePrepareAnswer(std::string_view bytes) {
  base::Reader in(bytes);
  const uint8_t flags = in.U8();
  if (flags > (kIsPromised | kHasRows)) in.Fail();
  PrepareAnswer answer{.promised = (flags & kIsPromised) != 0,
                       .latest = static_cast<int64_t>(in.Fixed64()),
                       .proposed = static_cast<int64_t>(in.Fixed64())};
  answer.proposal = std::string(in.Bytes());
  answer.applied = ReadIds(&in);
  THOLOS_RETURN_IF_ERROR(in.status("answer to a prepare message"));
  if ((flags & kHasRows) != 0) {
    THOLOS_ASSIGN_OR_RETURN(answer.rows, data::DecodeReadResult(in.rest()));
  } else if (!in.AtEnd()) {
    return absl::DataLossError("malformed answer to a prepare message");
  }
  return answer;
}

std::string Encode(const AcceptMessage& message) {
  std::string out;
  PutPlace(&out, message.place);
  PutBallot(&out, message.ballot);
  base::PutBytes(&out, message.proposal);
  return out;
}

absl::StatusOr<AcceptMessage> DecodeAcceptMessage(std::string_view bytes) {
  base::Reader in(bytes);
  AcceptMessage message{.place = ReadPlace(&in), .ballot = ReadBallot(&in)};
  message.proposal = std::string(in.Bytes());
  if (!in.AtEnd()) return absl::DataLossError("malformed accept message");
  return message;
}

std::string Encode(const AcceptAnswer& answer) {
  std::string out;
  base::PutU8(&out, answer.accepted ? 1 : 0);
  base::PutFixed64(&out, static_cast<uint64_t>(answer.latest));
  return out;
}

absl::StatusOr<AcceptAnswer> DecodeAcceptAnswer(std::string_view bytes) {
  base::Reader in(bytes);
  const uint8_t accepted = in.U8();
  AcceptAnswer answer{.accepted = accepted == 1, .latest = static_cast<int64_t>(in.Fixed64())};
  if (!in.AtEnd() || accepted > 1)
    return absl::DataLossError("malformed answer to an accept message");
  return answer;
}

}  // namespace tholos::replica

#include "backup/transaction_replay.h"

#include <algorithm>

#include "base/status_macros.h"
#include "coordinator/transaction/record.h"
#include "data/codec.h"
#include "replica/timestamp_source.h"
#include "replica/write.h"

namespace tholos::backup {
namespace {

constexpr size_t kOpenCommitBytesMax = 512 << 20;

struct TransactionEvent {
  std::optional<coordinator::TransactionRecord> commit;
  std::optional<base::Uuid> ended;
};

// The note that ends a transaction is a settled proposal together with a promise to the transaction's id.
absl::StatusOr<TransactionEvent> EventOf(const data::Partition& update) {
  TransactionEvent event;
  if (update.rows.size() != 1) return event;
  const replica::DecisionState state = replica::DecisionOf(update.rows[0], 0);
  const auto proposal = coordinator::DecodeProposal(state.proposal);
  if (!proposal.ok()) return event;  // a promise, or the note of a request id
  if (proposal->settled && !state.promised.proposer.IsNil()) event.ended = state.promised.proposer;
  THOLOS_ASSIGN_OR_RETURN(auto record, coordinator::RecordOf(*proposal));
  if (record.has_value() && record->is_commit()) event.commit = std::move(record);
  return event;
}

}  // namespace

// A malformed record is shipped, so that a restore reports it.
std::optional<std::string> ShippedPaxosWrite(std::string_view mutation) {
  absl::StatusOr<data::Mutation> decoded = data::DecodeMutation(mutation);
  if (!decoded.ok()) return std::string(mutation);
  const auto event = EventOf(decoded->update);
  if (event.ok() && !event->commit.has_value() && !event->ended.has_value()) return std::nullopt;
  decoded->table = {};
  return data::EncodeMutation(*decoded);
}

absl::Status TransactionReplay::TakePaxosWrite(const LogRecord& record) {
  THOLOS_ASSIGN_OR_RETURN(const data::Mutation mutation, data::DecodeMutation(record.mutation));
  THOLOS_ASSIGN_OR_RETURN(TransactionEvent event, EventOf(mutation.update));
  if (event.ended.has_value() &&
      record.accepted_micros < replay_.until_micros - kClockErrorMicros) {
    if (const auto ended = commits_.extract(*event.ended)) bytes_ -= ended.mapped().bytes;
  }
  if (!event.commit.has_value() ||
      record.accepted_micros - kClockErrorMicros > replay_.until_micros)
    return absl::OkStatus();
  if (const auto known = commits_.find(event.commit->id); known != commits_.end()) {
    known->second.accepted_micros = std::min(known->second.accepted_micros, record.accepted_micros);
    return absl::OkStatus();
  }
  Commit commit{record.accepted_micros, event.commit->timestamp};
  for (std::string& body : event.commit->writes) {
    THOLOS_ASSIGN_OR_RETURN(const replica::Write write, replica::Write::Parse(std::move(body)));
    if (!replay_.tables.contains(write.table)) continue;
    THOLOS_ASSIGN_OR_RETURN(const data::Mutation part, data::DecodeMutation(write.mutation()));
    commit.parts.push_back({{part.table, part.update.key.key},
                            replica::LargestTimestamp(part.update),
                            std::string(write.mutation())});
    commit.bytes += write.body.size() + (2 * part.update.key.key.size()) + (4 * sizeof(Part));
  }
  if (commit.parts.empty()) return absl::OkStatus();
  bytes_ += commit.bytes;
  commits_.emplace(event.commit->id, std::move(commit));
  if (bytes_ <= kOpenCommitBytesMax) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      "the transactions around that time have more than 512 MiB. Restore fewer tables, or choose a "
      "quieter time");
}

std::optional<int64_t> TransactionReplay::BeginSecondPass() {
  std::optional<int64_t> from;
  for (auto& [id, commit] : commits_) {
    from = std::min(from.value_or(INT64_MAX), commit.accepted_micros - kClockErrorMicros);
    for (const Part& part : commit.parts) parts_[part.key].insert({part.largest, {&commit, &part}});
  }
  return from;
}

// A partition has one transaction for each timestamp, unless the write was raised above newer rows (coordinator/overwrite.h).
absl::Status TransactionReplay::TakeWrite(const LogRecord& record,
                                          const data::MutationView& mutation) {
  const auto known = parts_.find({mutation.table(), std::string(mutation.key())});
  if (known == parts_.end()) return absl::OkStatus();
  THOLOS_ASSIGN_OR_RETURN(const data::Mutation decoded, data::DecodeMutation(record.mutation));
  for (auto [each, end] = known->second.equal_range(replica::LargestTimestamp(decoded.update));
       each != end; ++each) {
    const auto [commit, part] = each->second;
    if (part->largest > commit->timestamp && part->mutation != record.mutation) continue;
    commit->chosen = true;
    commit->begun |= record.accepted_micros <= replay_.until_micros;
  }
  return absl::OkStatus();
}

// A slow clock can date a transaction before an earlier one on the same partition. That one is then needed too.
std::vector<std::string> TransactionReplay::TakeWritesToAdd() {
  std::multimap<data::Timestamp, Commit*, std::greater<>> newest_first;
  for (auto& [id, commit] : commits_)
    if (commit.chosen) newest_first.emplace(commit.timestamp, &commit);
  std::set<Key> written;
  std::vector<std::string> writes;
  for (const auto& [timestamp, commit] : newest_first) {
    if (!commit->begun && std::ranges::none_of(commit->parts, [&](const Part& part) {
          return written.contains(part.key);
        }))
      continue;
    for (Part& part : commit->parts) {
      written.insert(part.key);
      writes.push_back(std::move(part.mutation));
    }
  }
  return writes;
}

}  // namespace tholos::backup

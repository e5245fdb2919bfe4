#include "cluster/metadata_log.h"

#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "base/check.h"
#include "base/checksum.h"
#include "base/clock.h"
#include "base/costly_check.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/ring_entries.h"

namespace tholos::cluster {
namespace {

// One round trip to the leader may take this long: what was lost with a leader is sent to the next one.
constexpr absl::Duration kAttempt = absl::Seconds(5);
constexpr absl::Duration kPause = absl::Milliseconds(50);
// The log keeps fewer entries than this.
constexpr size_t kValueHashesMax = 4096;

// Every release must compute the same hash of the same value, so this does not use its encoding.
uint64_t HashOfValue(const Metadata& value) {
  std::string bytes;
  for (const uint64_t number : {value.schema_epoch, value.members_epoch, value.schema->digest()})
    base::PutFixed64(&bytes, number);
  for (const auto& [id, member] : value.members) {
    bytes += id.AsBytes();
    base::PutU8(&bytes, static_cast<uint8_t>(member.node.status));
    base::PutU8(&bytes, value.turns.contains(id) ? 1 : 0);
    for (const data::Token token : member.node.tokens) base::PutSignedVarint(&bytes, token);
  }
  if (value.ring_change.has_value()) {
    base::PutVarint(&bytes, value.ring_change->plan);
    for (const ring::NodeId& id : value.ring_change->received) bytes += id.AsBytes();
  }
  if (!value.settings.empty()) base::PutVarint(&bytes, value.SettingsEpoch());
  if (value.roles->epoch != 0) base::PutVarint(&bytes, value.roles->epoch);
  if (value.stop_lease.epoch != 0) base::PutVarint(&bytes, value.stop_lease.epoch);
  return base::Checksum64(bytes + value.backups);
}

}  // namespace

base::Task<absl::StatusOr<std::unique_ptr<MetadataLog>>> MetadataLog::Open(raft::LogOptions options,
                                                                           raft::LogDeps deps) {
  std::unique_ptr<MetadataLog> opened(new MetadataLog(deps.random));
  THOLOS_CO_ASSIGN_OR_RETURN(opened->log_, co_await raft::ReplicatedLog::Open(
                                               std::move(options), std::move(deps), *opened));
  opened->cluster_id_.Set(opened->log_->id());
  co_return std::move(opened);
}

base::Task<absl::StatusOr<uint64_t>> MetadataLog::Propose(Change change, base::Deadline deadline) {
  // An earlier release would stop at an entry that it cannot decode.
  if (NeedsIntentLevel(change)) THOLOS_CO_RETURN_IF_ERROR(CheckIntentLevel(*metadata_));
  THOLOS_CO_RETURN_IF_ERROR(CheckRolesLevel(*metadata_, change));
  const base::Uuid id = base::Uuid::Random(ids_);
  const std::string entry = EncodeEntry({id, std::move(change)});
  proposed_[id] = std::nullopt;
  const absl::Cleanup forget = [this, id] { proposed_.erase(id); };
  const base::Clock& clock = base::Loop::Current().clock();
  // The same entry again does no harm: what it goes by is no longer so once it was applied.
  for (bool unsure = false;; unsure = true) {
    const absl::StatusOr<uint64_t> index =
        co_await log_->Propose(entry, std::min(deadline, clock.Now() + kAttempt));
    if (const std::optional<Outcome>& outcome = proposed_[id]; outcome.has_value()) {
      if (!outcome->verdict.ok()) co_return outcome->verdict;
      co_return outcome->epoch;
    }
    if (index.ok()) {
      // It came with a snapshot, which does not say what became of it.
      co_return absl::DeadlineExceededError("the change may be in force: look at the schema");
    }
    // Nothing was appended.
    if (!unsure &&
        (absl::IsUnavailable(index.status()) || absl::IsInvalidArgument(index.status()) ||
         absl::IsFailedPrecondition(index.status()))) {
      co_return index.status();
    }
    if (clock.Now() + kPause >= deadline) {
      co_return absl::DeadlineExceededError(base::StrCat(
          "the cluster's log did not answer in time; the change may come into force yet (",
          base::ToStd(index.status().message()), ")"));
    }
    co_await base::SleepFor(kPause);
  }
}

void MetadataLog::Apply(uint64_t index, std::string_view entry) {
  if (entry.empty()) return Take(Skip(*metadata_, index));
  const absl::StatusOr<Entry> decoded = DecodeEntry(entry);
  // Going on without it would be another truth than the others'.
  THOLOS_CHECK(decoded.ok()) << "entry " << index << " of the metadata log: " << decoded.status();
  Applied applied = cluster::Apply(*metadata_, index, decoded->change);
  const auto waiting = proposed_.find(decoded->id);
  if (waiting != proposed_.end() && !waiting->second.has_value()) {
    waiting->second = Outcome{index, applied.verdict};
  }
  Take(std::move(applied.next));
}

absl::Status MetadataLog::Restore(uint64_t index, std::string_view snapshot) {
  absl::StatusOr<Metadata> restored = Metadata::Decode(snapshot);
  if (!restored.ok()) return restored.status();
  if (restored->epoch != index) {
    return absl::DataLossError(base::StrCat("a snapshot of entry ", index,
                                            " has the metadata of epoch ", restored->epoch));
  }
  Take(std::make_shared<const Metadata>(*std::move(restored)));
  return absl::OkStatus();
}

std::optional<uint64_t> MetadataLog::HashAt(uint64_t epoch) const {
  const raft::EntryLog& entries = log_->raft().log();
  const auto value = value_hashes_.find(epoch);
  if (!entries.TermAt(epoch).has_value() || value == value_hashes_.end()) return std::nullopt;
  std::vector<ring::NodeId> voters = entries.VotersAt(epoch);
  std::ranges::sort(voters);
  return base::Checksum64(raft::EncodeVoters(voters), value->second);
}

void MetadataLog::Take(Metadata::Ptr next) {
  // Epoch 0 gives the log up.
  if (next->epoch != 0) {
    THOLOS_COSTLY_CHECK(next->epoch >= metadata_->epoch) << "the epoch goes back";
    THOLOS_COSTLY_CHECK(next->members_epoch >= metadata_->members_epoch &&
                        next->schema_epoch >= metadata_->schema_epoch)
        << "the ring or the schema goes back at epoch " << next->epoch;
    THOLOS_COSTLY_CHECK(std::max(next->members_epoch, next->schema_epoch) <= next->epoch);
    THOLOS_COSTLY_CHECK(next->FormatLevel() >= metadata_->FormatLevel())
        << "the format level goes back at epoch " << next->epoch;
  }
  metadata_ = std::move(next);
  if (log_ != nullptr) cluster_id_.Set(log_->id());
  if (metadata_->epoch == 0) value_hashes_.clear();
  if (value_hashes_.size() >= kValueHashesMax) value_hashes_.erase(value_hashes_.begin());
  value_hashes_[metadata_->epoch] = HashOfValue(*metadata_);
  for (const Observer& observer : observers_) observer(metadata_);
}

}  // namespace tholos::cluster

#include "cluster/range_cleanup.h"

#include <algorithm>
#include <optional>

#include "base/coding.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/sealed_file.h"
#include "replica/stored_data.h"

namespace tholos::cluster {
namespace {

using sstable::TokenIntervals;

SealedFile EpochFile(const std::string& directory) {
  return {.path = base::StrCat(directory, "/ring.epoch"), .magic = "THOLREPO"};
}

// Earlier releases write this file whenever they run, and they do not update ring.epoch.
std::string LegacyNote(const std::string& directory) {
  return base::StrCat(directory, "/ring.kept");
}

}  // namespace

base::Task<absl::Status> RangeCleanup::Open(Metadata::Ptr now) {
  const auto body = co_await ReadSealed(deps_.fs, EpochFile(directory_));
  if (!body.ok() && !absl::IsDataLoss(body.status())) co_return body.status();
  THOLOS_CO_ASSIGN_OR_RETURN(const bool legacy, co_await deps_.fs.Exists(LegacyNote(directory_)));
  const std::string bytes = body.value_or(std::nullopt).value_or("");
  base::Reader in(bytes);
  epoch_ = in.Varint();
  inherited_ = in.U8() != 0;
  if (legacy || !in.ok()) {
    epoch_ = now->epoch;
    inherited_ = !now->members.empty();
    // A full disk must not stop the start. The next acquisition writes the file again.
    (co_await Save(epoch_, inherited_)).IgnoreError();
  }
  co_return co_await Prepare(std::move(now), [] {});
}

base::Task<absl::Status> RangeCleanup::Save(uint64_t epoch, bool inherited) {
  std::string body;
  base::PutVarint(&body, epoch);
  base::PutU8(&body, inherited ? 1 : 0);
  THOLOS_CO_RETURN_IF_ERROR(co_await WriteSealed(deps_.fs, EpochFile(directory_), std::move(body)));
  epoch_ = epoch;
  inherited_ = inherited;
  const absl::Status removed = co_await deps_.fs.Remove(LegacyNote(directory_));
  if (absl::IsNotFound(removed)) co_return absl::OkStatus();
  co_return removed.ok() ? co_await deps_.fs.SyncDirectory(directory_) : removed;
}

bool RangeCleanup::HasSameRing(const Metadata& other) const {
  const auto alike = [](const data::KeyspaceSchema* a, const data::KeyspaceSchema* b) {
    return *a == *b;
  };
  return newest_ != nullptr && newest_->members_epoch == other.members_epoch &&
         std::ranges::equal(newest_->schema->keyspaces(), other.schema->keyspaces(), alike);
}

RangeCleanup::Ownership RangeCleanup::OwnershipIn(const Metadata& metadata) const {
  Ownership ownership;
  // A node that has left keeps its files.
  if (!metadata.members.contains(self_)) return ownership;
  const ring::ClusterState::Ptr state = metadata.State();
  for (const data::KeyspaceSchema* keyspace : metadata.schema->keyspaces()) {
    const auto ranges = state->Ranges(keyspace->name);
    if (ranges.ok()) ownership[keyspace->name] = TokensOfNode(*ranges, self_);
  }
  return ownership;
}

RangeCleanup::TokensByKeyspace RangeCleanup::AcquiredIn(const Metadata& next,
                                                        const Ownership& ownership) const {
  TokensByKeyspace all;
  if (next.epoch <= epoch_) return all;
  for (const auto& [keyspace, own] : ownership) {
    TokenIntervals acquired = AcquiredAfter(next, self_, keyspace, own, epoch_);
    // Below format level 6 a new plan of the running change leaves no record.
    if (const auto old = ownership_.find(keyspace); old != ownership_.end())
      acquired = Union(acquired, Difference(own.pending, old->second.held));
    if (!acquired.empty()) all[keyspace] = std::move(acquired);
  }
  return all;
}

bool RangeCleanup::HeldRecently(const std::string& keyspace, const TokenIntervals& tokens) const {
  const auto recent = recent_.find(keyspace);
  return recent != recent_.end() && !Common(recent->second, tokens).empty();
}

base::Task<absl::Status> RangeCleanup::Prepare(Metadata::Ptr next, std::function<void()> suspend) {
  if (prepared_ && HasSameRing(*next)) co_return absl::OkStatus();
  newest_ = next;
  prepared_ = false;
  Ownership ownership = OwnershipIn(*next);
  if (const TokensByKeyspace all = AcquiredIn(*next, ownership); !all.empty()) {
    const base::Semaphore::Units lock = co_await dropping_.Acquire(1);
    for (const auto& [keyspace, acquired] : all) {
      const NodeTokens& own = ownership.at(keyspace);
      if (HeldRecently(keyspace, Common(acquired, own.held))) suspend();
      THOLOS_CO_RETURN_IF_ERROR(co_await DropAcquired(*next, keyspace, own, acquired));
    }
    THOLOS_CO_RETURN_IF_ERROR(co_await Save(next->epoch, inherited_));
  }
  for (const auto& [keyspace, own] : ownership)
    recent_[keyspace] = Union(recent_[keyspace], own.held);
  ownership_ = std::move(ownership);
  prepared_ = true;
  co_return absl::OkStatus();
}

base::Task<absl::Status> RangeCleanup::DropAcquired(const Metadata& next,
                                                    const std::string& keyspace,
                                                    const NodeTokens& own,
                                                    const TokenIntervals& acquired) {
  if (deps_.faults.Has("leftovers_kept")) co_return absl::OkStatus();
  // If a change went on without this node, its data is a leftover even where no other copy exists.
  const bool excused = next.unstreamed.contains({self_, keyspace});
  TokenIntervals stale = Common(acquired, own.held);
  if (!excused) stale = Common(stale, own.elsewhere);
  if (stale.empty()) co_return absl::OkStatus();
  const auto tables = next.schema->tables(keyspace);
  // These will not be streamed any more. Either the node did so after this directory was copied, or it
  // was excused.
  const bool received = next.ring_change.has_value() && next.ring_change->received.contains(self_);
  const TokenIntervals served = received ? stale : Difference(stale, own.pending);
  for (const auto& table : tables) {
    co_await deps_.fetcher.AwaitAdoptions(table->id, stale);
    const bool incomplete = co_await replica::HasStoredData(deps_.engine, table->id, served);
    if (!served.empty() && !excused && deps_.on_loss != nullptr)
      THOLOS_CO_RETURN_IF_ERROR(co_await deps_.on_loss(next, *table, served));
    if (incomplete && !excused) {
      deps_.log.Warning(
          "ring",
          base::StrCat("this data directory is older than a ring change that gave this node "
                       "ranges of ",
                       table->QualifiedName(),
                       ". Its rows of these ranges are out of date and are dropped. Repair "
                       "restores the ranges"));
    }
    THOLOS_CO_RETURN_IF_ERROR(co_await Drop(*table, stale, inherited_ || incomplete));
  }
  if (!next.ring_change.has_value() || next.ring_change->began > epoch_) co_return absl::OkStatus();
  // An earlier plan of the same change may have streamed these tokens.
  co_return co_await deps_.moved.Remove(next.ring_change->began, tables, stale);
}

base::Task<absl::Status> RangeCleanup::DropUnowned(Metadata::Ptr now) {
  const auto overtaken = [&] { return !prepared_ || !HasSameRing(*now) || now->epoch < epoch_; };
  const absl::Status aborted = absl::AbortedError("the ring has changed");
  if (overtaken()) co_return aborted;
  const Ownership ownership = ownership_;
  if (ownership.empty() || deps_.faults.Has("leftovers_kept")) co_return absl::OkStatus();
  for (const auto& [keyspace, own] : ownership) {
    const TokenIntervals unowned =
        deps_.faults.Has("kept_ranges_dropped") ? own.held : Difference(own.elsewhere, own.held);
    for (const auto& table : now->schema->tables(keyspace)) {
      const base::Semaphore::Units lock = co_await dropping_.Acquire(1);
      if (overtaken()) co_return aborted;
      THOLOS_CO_RETURN_IF_ERROR(co_await Drop(*table, unowned, inherited_));
    }
  }
  const base::Semaphore::Units lock = co_await dropping_.Acquire(1);
  if (overtaken()) co_return aborted;
  recent_.clear();
  for (const auto& [keyspace, own] : ownership) recent_[keyspace] = own.held;
  co_return inherited_ ? co_await Save(epoch_, /*inherited=*/false) : absl::OkStatus();
}

// Dropping flushes the table, so it is skipped where a read finds nothing and no write can be in flight.
base::Task<absl::Status> RangeCleanup::Drop(const data::TableSchema& table,
                                            const TokenIntervals& tokens, bool snapshot) {
  const bool has_data = co_await replica::HasStoredData(deps_.engine, table.id, tokens);
  if (!has_data && !HeldRecently(table.keyspace, tokens)) co_return absl::OkStatus();
  if (has_data && snapshot) {
    const std::string name = base::StrCat("before-cleanup-", newest_->members_epoch);
    const absl::Status taken = (co_await deps_.engine.Snapshot(table.id, name)).status();
    if (!taken.ok() && !absl::IsAlreadyExists(taken) && !absl::IsNotFound(taken)) co_return taken;
    if (taken.ok()) {
      deps_.log.Warning(
          "ring", base::StrCat(table.QualifiedName(),
                               " has rows of ranges that this node has not owned throughout. They "
                               "are dropped, and the snapshot ",
                               name, " keeps them. Remove the snapshot to free the space"));
    }
  }
  std::vector<data::TokenRange> ranges;
  ranges.reserve(tokens.size());
  for (const sstable::TokenInterval& interval : tokens)
    ranges.push_back(sstable::RangeOf(interval));
  const absl::Status dropped = co_await deps_.engine.DropRanges(table.id, std::move(ranges));
  co_return absl::IsNotFound(dropped) ? absl::OkStatus() : dropped;
}

}  // namespace tholos::cluster

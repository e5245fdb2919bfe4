// The disk, and what may be applied once something is on it.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/clock.h"
#include "base/strings.h"
#include "cluster/raft/replicated_log.h"

namespace tholos::cluster::raft {
namespace {

constexpr absl::Duration kRetryAfter = absl::Seconds(1);
// A snapshot is due after this many bytes of entries, and no more are kept behind it.
constexpr uint64_t kKeptBytesMax = 16 << 20;

}  // namespace

void ReplicatedLog::RenewFile() {
  renews_file_ = true;
  if (!writing_ && !stopping()) scope_.SpawnNow(WriteAll());
}

// Whatever comes while a batch is being written is the next one.
base::Task<void> ReplicatedLog::WriteAll() {
  writing_ = true;
  while (!stopping()) {
    while (std::exchange(renews_file_, false)) co_await store_->MakeRoom(/*always=*/true);
    std::optional<Batch> batch = raft_.BeginWrite();
    if (!batch.has_value()) break;
    const uint64_t life = life_;
    std::optional<Snapshot> snapshot;
    if (batch->restart) snapshot = std::exchange(incoming_, std::nullopt);
    if (!co_await WriteOne(*std::move(batch), &snapshot)) break;
    Tick();
    raft_.Written();
    if (life == life_ && snapshot.has_value()) RestoreFrom(*std::move(snapshot));
    ApplyCommitted();
    Go();
    co_await TakeSnapshotIfDue();
    co_await store_->MakeRoom();
  }
  writing_ = false;
  news_.Pulse();
}

// False: the node is stopping, and it is not known what is on disk.
base::Task<bool> ReplicatedLog::WriteOne(Batch batch, const std::optional<Snapshot>* snapshot) {
  for (;;) {
    absl::Status written;
    if (snapshot->has_value()) {
      written = co_await store_->WriteSnapshot(batch.state.log, **snapshot);
    }
    if (written.ok()) written = co_await store_->Write(batch);
    if (written.ok()) {
      if (!write_error_.ok()) deps_.log.Info("cluster", "the metadata log can be written again");
      write_error_ = absl::OkStatus();
      co_return true;
    }
    if (write_error_.ok()) {
      deps_.log.Error("cluster", base::StrCat("the metadata log cannot be written; this node takes "
                                              "no part until it can: ",
                                              base::ToStd(written.message())));
    }
    write_error_ = std::move(written);
    write_failures_.Add();
    Tick();
    raft_.Resign();
    Go();
    news_.Pulse();
    co_await stop_.WaitUntil(Now() + kRetryAfter);
    if (stopping()) co_return false;
  }
}

base::Task<absl::Status> ReplicatedLog::WaitWritten() {
  while (!raft_.all_written()) {
    if (!write_error_.ok()) co_return write_error_;
    if (stopping()) co_return absl::UnavailableError("this node is stopping");
    co_await WaitForNews(base::Deadline::Infinite());
  }
  co_return absl::OkStatus();
}

void ReplicatedLog::RestoreFrom(Snapshot snapshot) {
  const uint64_t index = snapshot.info.last.index;
  snapshot_index_ = std::max(snapshot_index_, index);
  if (index <= applied_ || !refused_.ok()) return;
  refused_ = machine_.Restore(index, snapshot.data);
  if (!refused_.ok()) {
    deps_.log.Error("cluster", base::StrCat("a snapshot of the metadata log, up to entry ", index,
                                            ", cannot be used: ", base::ToStd(refused_.message())));
    return;
  }
  applied_ = index;
  snapshot_applied_bytes_ = 0;
}

void ReplicatedLog::ApplyCommitted() {
  const uint64_t before = applied_;
  while (refused_.ok() && applied_ < raft_.applicable()) {
    const EntryPtr entry = raft_.log().At(applied_ + 1);
    ++applied_;
    snapshot_applied_bytes_ += entry->data.size();
    machine_.Apply(entry->index,
                   entry->kind == EntryKind::kData ? entry->data : std::string_view());
  }
  applied_gauge_.Set(static_cast<int64_t>(applied_));
  if (applied_ != before) news_.Pulse();
}

base::Task<void> ReplicatedLog::TakeSnapshotIfDue() {
  const uint64_t every = std::max<uint64_t>(options_.entries_kept, 1);
  if (stopping() || !refused_.ok() || applied_ <= snapshot_index_) co_return;
  if (applied_ - snapshot_index_ < every && snapshot_applied_bytes_ < kKeptBytesMax) co_return;
  if (applied_ < raft_.log().start().last.index) co_return;  // that of others is on its way
  const uint64_t life = life_;
  const uint64_t index = applied_;
  const absl::Status written =
      co_await store_->WriteSnapshot(id(), {raft_.Describe(index), machine_.Snapshot()});
  if (life != life_) co_return;
  if (!written.ok()) {
    // Tried again after the next write.
    deps_.log.Warning("cluster", base::StrCat("no snapshot of the metadata log: ",
                                              base::ToStd(written.message())));
    co_return;
  }
  snapshot_index_ = index;
  snapshot_applied_bytes_ = 0;
  const EntryLog& log = raft_.log();
  if (log.start().last.index >= index) co_return;
  uint64_t up_to = index > options_.entries_kept ? index - options_.entries_kept : 0;
  up_to = std::max(up_to, log.start().last.index);
  for (uint64_t bytes = log.data_bytes(); bytes > kKeptBytesMax && up_to < index;) {
    bytes -= log.At(++up_to)->data.size();
  }
  raft_.Compact(up_to);
  store_->Compact(up_to);
}

}  // namespace tholos::cluster::raft

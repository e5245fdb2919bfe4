#include "watch/stream.h"

#include <algorithm>

#include "base/checksum.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/schema/cdc.h"

namespace tholos::watch {
namespace {

constexpr absl::Duration kHeartbeatMax = absl::Minutes(5);
// Heartbeats fall on common ticks, so that idle streams share their messages and wake-ups.
constexpr absl::Duration kHeartbeatTick = absl::Seconds(5);
// The last replica reports a write after its delivery. A cursor from before that would repeat the write.
constexpr absl::Duration kCursorDelay = absl::Milliseconds(200);
constexpr int kSnapshotYieldsMax = 256;
constexpr absl::Duration kResetInterval = absl::Seconds(2);  // A bulk load leaves many markers.
constexpr size_t kBatchBytes = 512 << 10;

uint64_t VersionOf(const data::TableSchema& table) {
  std::string all(table.id.AsBytes());
  for (const data::DroppedColumn& column : table.dropped_columns)
    base::PutSignedVarint(&all, column.dropped_micros);
  return base::Checksum64(all);
}

bool HaveSameKey(const data::TableSchema& a, const data::TableSchema& b) {
  const auto key = [](const data::TableSchema& table) {
    return std::span(table.columns).first(table.partition_key_size());
  };
  return std::ranges::equal(key(a), key(b), {}, &data::ColumnSchema::type,
                            &data::ColumnSchema::type);
}

size_t BytesOf(const Change& change) {
  return sizeof(Change) + (change.row == nullptr ? 0 : change.row->size());
}

}  // namespace

LogStream::LogStream(Hub& hub, cql::WatchedRows watched, const Request& request)
    : hub_(hub),
      watched_(std::move(watched)),
      tokens_(watched_.key.has_value()
                  ? sstable::TokenInterval{watched_.key->token, watched_.key->token}
                  : sstable::IntervalOf(watched_.range)),
      consistency_(request.options.consistency),
      heartbeat_(request.heartbeat > absl::ZeroDuration()
                     ? std::min(request.heartbeat, kHeartbeatMax)
                     : kHeartbeatMax),
      row_bytes_max_(request.row_bytes_max) {}

uint64_t LogStream::Subject() const {
  return base::Checksum64(
      base::StrCat(watched_.table->QualifiedName(), " ", tokens_.first, " ", tokens_.last));
}

absl::Status LogStream::CheckCursor(const Cursor& cursor) const {
  if (cursor.subject != Subject())
    return base::InvalidRequest("the cursor belongs to another table, partition or token range");
  if (cursor.epoch > state_->epoch())
    return absl::UnavailableError("this node has not reached the cursor's schema and ring yet");
  const bool knows_a_node = std::ranges::any_of(
      cursor.logs, [this](const auto& log) { return state_->Find(log.first) != nullptr; });
  if (!knows_a_node)
    return absl::OutOfRangeError(
        "none of the cursor's replicas is in this cluster. Start again with a snapshot");

  return absl::OkStatus();
}

absl::Status LogStream::Start(const Request& request) {
  state_ = context().cluster.Get();
  Cursor cursor;
  if (!request.cursor.empty()) {
    THOLOS_ASSIGN_OR_RETURN(cursor, Cursor::Decode(request.cursor));
    THOLOS_RETURN_IF_ERROR(CheckCursor(cursor));
  }
  THOLOS_RETURN_IF_ERROR(FollowSchema());
  THOLOS_RETURN_IF_ERROR(hub_.Add(&mailbox_, {request.options.who, request.needs_role,
                                              watched_.table->keyspace, watched_.table->name}));
  cursor_skips_reset_ = cursor.table_version != Cursor::kResetPending;
  const bool is_weaker =
      cursor.read_locally && consistency_ != coordinator::ConsistencyLevel::kLocalQuorum;
  if (request.cursor.empty() ? request.snapshot
                             : cursor.table_version != table_version_ || is_weaker) {
    Reset();
  } else {
    Follow(std::move(cursor));
  }
  resumable_ = request.snapshot || !request.cursor.empty();
  // A cursor that cannot be served gets its error first, as a rule.
  cursor_due_ = request.cursor.empty() ? Now() : Now() + kCursorDelay;
  return absl::OkStatus();
}

absl::Status LogStream::FollowSchema() {
  const data::TableSchema& before = *watched_.table;
  const auto table = state_->schema().FindTable(before.keyspace, before.name);
  if (table == watched_.table && follower_.has_value()) return absl::OkStatus();
  const std::string name = data::QuoteName(before.keyspace) + "." + data::QuoteName(before.name);
  if (table == nullptr && !before.options.cdc)
    return base::InvalidRequest(name + " cannot be watched");
  if (table == nullptr || (table->id != before.id && !HaveSameKey(*table, before)))
    return base::InvalidRequest(name + " was dropped");
  if (!table->options.cdc)
    return base::InvalidRequest(
        base::StrCat(name, " has no change log. Run: ALTER TABLE ", name, " WITH cdc = true"));
  if (!follower_.has_value() || *table != before) {
    THOLOS_ASSIGN_OR_RETURN(format_, RowFormat::Of(table, watched_.columns, row_bytes_max_));
    cursor_due_ = std::min(cursor_due_, Now());  // An idle consumer learns of new columns too.
  }
  watched_.table = table;
  if (const uint64_t version = VersionOf(*table);
      std::exchange(table_version_, version) != version && follower_.has_value())
    Reset();
  return absl::OkStatus();
}

void LogStream::Follow(Cursor cursor) {
  in_snapshot_ = cursor.in_snapshot;
  snapshot_after_ = cursor.snapshot_after;
  cursor.subject = Subject();
  cursor.table_version = table_version_;
  reads_.clear();
  follower_.emplace(hub_, mailbox_, Follower::Options{watched_.table->id, tokens_, consistency_},
                    std::move(cursor));
}

void LogStream::Reset() {
  Follow({.in_snapshot = true});
  reset_due_ = !context().faults.Has("reset_not_sent");
  next_reset_ = Now() + kResetInterval;
}

base::Task<absl::StatusOr<Batch>> LogStream::Next() {
  const base::Gate::Holder inside = hub_.Enter();
  hub_.Hold(&mailbox_, 0);
  while (!ended() && changes_.empty()) {
    mailbox_.changed.Reset();
    if (const absl::Status status = co_await Step(); !status.ok()) End(status);
    hub_.CountBacklog(&mailbox_, follower_->backlog().bytes());
    if (ended() || HasBatch()) break;
    if (wake_at_ > Now()) {
      state_.reset();
      co_await mailbox_.changed.WaitUntil(wake_at_);
    } else {
      co_await base::Yield();
    }
  }
  if (ended()) co_return mailbox_.ended;
  co_return TakeBatch();
}

base::Task<absl::Status> LogStream::Step() {
  state_ = context().cluster.Get();
  caught_up_ = false;
  THOLOS_CO_RETURN_IF_ERROR(FollowSchema());
  if (follower_->needs_snapshot() && Now() >= next_reset_) Reset();
  if (Now() >= heartbeat_at_) {
    const int32_t ttl = data::CdcLimitsOf(*watched_.table).ttl_seconds;
    const absl::Duration period =
        ttl == 0 ? heartbeat_ : std::min(heartbeat_, absl::Seconds(ttl) / 4);
    heartbeat_at_ = Now() + period * (0.5 + 0.3 * hub_.random().Unit());
    if (period > 10 * kHeartbeatTick)
      heartbeat_at_ = heartbeat_at_ - (heartbeat_at_ - base::MonotonicTime()) % kHeartbeatTick;
    cursor_due_ = std::min(cursor_due_, Now() + kCursorDelay);
    follower_->PollAll();
  }
  THOLOS_CO_RETURN_IF_ERROR(follower_->Advance(state_));
  wake_at_ = follower_->needs_snapshot() ? next_reset_ : heartbeat_at_;
  if (follower_->needs_snapshot()) co_return absl::OkStatus();
  if (follower_->TakeProgress()) cursor_due_ = std::min(cursor_due_, Now() + kCursorDelay);
  const absl::Status available = follower_->CheckAvailable();
  THOLOS_CO_RETURN_IF_ERROR(CheckProgress(available, kOutageMax, &unavailable_since_));
  const bool may_read =
      follower_->started() && available.ok() && !hub_.is_full() && !MustAnnounceReset();
  if (may_read && resumable_ && reads_.empty()) THOLOS_CO_RETURN_IF_ERROR(PlanReads());
  // The logs are read no faster than their writes are delivered.
  if (reads_.empty() || !may_read) follower_->SendPolls();
  wake_at_ = std::min(wake_at_, follower_->next_retry());
  if (hub_.is_full()) wake_at_ = std::min(wake_at_, Now() + absl::Milliseconds(50));
  if (!may_read) co_return absl::OkStatus();

  wake_at_ = std::min(wake_at_, cursor_due_);
  if (std::exchange(reset_due_, false)) changes_.push_back({.kind = Change::Kind::kReset});
  // Changes go first, because the logs would expire behind a long snapshot.
  if (!reads_.empty()) {
    THOLOS_CO_RETURN_IF_ERROR(co_await ReadChanges());
  } else if (in_snapshot_ && (!follower_->is_behind() || ++snapshot_yields_ > kSnapshotYieldsMax)) {
    snapshot_yields_ = 0;
    THOLOS_CO_RETURN_IF_ERROR(co_await ReadSnapshot());
  }
  const absl::StatusOr<bool> delivered = reads_.empty() ? IsBacklogDelivered() : false;
  caught_up_ = !in_snapshot_ && delivered.value_or(false) && follower_->at_end();
  co_return CheckProgress(delivered.status(), kStallMax, &stalled_since_);
}

// Another node may be able to serve the stream, so a lasting failure ends it.
absl::Status LogStream::CheckProgress(const absl::Status& status, absl::Duration patience,
                                      std::optional<base::MonotonicTime>* failing_since) {
  if (status.ok()) {
    failing_since->reset();
    return status;
  }
  if (!failing_since->has_value()) *failing_since = Now();
  wake_at_ = std::min(wake_at_, Now() + absl::Milliseconds(250));
  return Now() < **failing_since + patience ? absl::OkStatus()
                                            : absl::UnavailableError(status.message());
}

bool LogStream::HasBatch() const {
  if (!changes_.empty()) return true;
  if (!follower_->started() || follower_->needs_snapshot() || !reads_.empty() ||
      unavailable_since_.has_value())
    return false;
  if (reset_due_) return MustAnnounceReset();
  return Now() >= cursor_due_ || (caught_up_ && !told_caught_up_);
}

Batch LogStream::TakeBatch() {
  Batch batch{.columns = format_.columns()};
  size_t bytes = 0;
  batch.changes.reserve(changes_.size() - sent_);
  for (; sent_ < changes_.size() && bytes < kBatchBytes; ++sent_) {
    if (bytes > 0 && BytesOf(changes_[sent_]) > kBatchBytes) break;
    bytes += BytesOf(changes_[sent_]);
    batch.changes.push_back(std::move(changes_[sent_]));
  }
  for (size_t i = sent_; i < changes_.size(); ++i)
    bytes += BytesOf(changes_[i]) / std::max<long>(1, changes_[i].row.use_count());
  hub_.Hold(&mailbox_, bytes + follower_->backlog().bytes());
  hub_.delivered().Add(batch.changes.size());
  if (sent_ == changes_.size()) {
    changes_ = std::vector<Change>();
    sent_ = 0;
  }
  if (changes_.empty() && reads_.empty()) {
    Cursor cursor = follower_->MakeCursor();
    cursor.in_snapshot = in_snapshot_;
    cursor.snapshot_after = snapshot_after_;
    if (reset_due_) cursor.table_version = Cursor::kResetPending;
    cursor_skips_reset_ = !reset_due_;
    batch.cursor = cursor.Encode();
    batch.caught_up = caught_up_;
    resumable_ = true;
  }
  cursor_due_ = batch.cursor.empty() ? Now() : base::Deadline::Infinite();
  told_caught_up_ = batch.caught_up;
  return batch;
}

}  // namespace tholos::watch

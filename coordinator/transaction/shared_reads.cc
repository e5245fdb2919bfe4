#include "coordinator/transaction/shared_reads.h"

#include "base/async/when_all.h"
#include "base/check.h"
#include "base/checksum.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/decide/common.h"
#include "coordinator/decide/resend.h"
#include "coordinator/read/read.h"
#include "data/codec.h"
#include "data/pages.h"

namespace tholos::coordinator {
namespace {

constexpr int kUnlockedAttemptsMax = 5;
constexpr data::Timestamp kLongAttemptMicros = 250'000;  // It is not repeated without locks.

bool AnyExpiresBy(const data::Partition& partition, int64_t seconds) {
  const auto expires = [seconds](const data::Row& row) {
    return (row.liveness.expiring() && row.liveness.expires_at <= seconds) ||
           std::ranges::any_of(row.cells, [seconds](const data::Cell& cell) {
             return cell.expiring() && cell.local_seconds <= seconds;
           });
  };
  return (partition.static_row && expires(*partition.static_row)) ||
         std::ranges::any_of(partition.rows, expires);
}

}  // namespace

SharedReads::SharedReads(ShardContext& shard, Decider& decider, RecentPartitions& changing,
                         const Transaction& transaction, RequestOptions options)
    : shard_(shard),
      decider_(decider),
      changing_(changing),
      transaction_(transaction),
      options_(std::move(options)) {
  options_.consistency = ConsistencyLevel::kSerial;
  options_.forwarding = nullptr;
  for (const size_t partition : transaction.only_read) {
    THOLOS_CHECK(NotesOf(transaction).empty() || partition != transaction.note_partition);
    if (!changing.Has(transaction.reads[partition].key->token, shard.clock.Now()))
      shared_.push_back({partition});
  }
}

bool SharedReads::Has(size_t partition) const {
  return std::ranges::count(shared_, partition, &Shared::partition) > 0;
}

void SharedReads::Remove(size_t partition) {
  std::erase_if(shared_,
                [partition](const Shared& shared) { return shared.partition == partition; });
}

// Only a ballot makes all nodes agree on whether a value has expired. One that expires this close to now needs a lock.
int64_t SharedReads::SkewSeconds() const {
  return 1 + absl::ToInt64Seconds(2 * std::min(shard_.time.skew.max(), absl::Hours(1)));
}

base::Task<absl::Status> SharedReads::Read(const std::vector<replica::DecisionPlace>& places,
                                           std::vector<data::Partition>* found) {
  time_ = PresentTime(shard_.time);
  bytes_ = 0;
  std::vector<base::Task<absl::Status>> reads;
  for (Shared& shared : shared_) {
    shared.mark.place = places[shared.partition];
    reads.push_back(MarkAndRead(shared, &(*found)[shared.partition]));
  }
  const std::vector<absl::Status> outcomes = co_await base::WhenAll(std::move(reads));
  for (const absl::Status& status : outcomes)
    if (!status.ok()) co_return status;
  co_return absl::OkStatus();
}

base::Task<absl::Status> SharedReads::MarkAndRead(Shared& shared, data::Partition* found) {
  const replica::DecisionPlace& place = shared.mark.place;
  const Deciding about{.place = place,
                       .read = ReadNothing(place.table, place.key, shard_.clock.WallSeconds()),
                       .deadline = options_.deadline};
  THOLOS_CO_ASSIGN_OR_RETURN(std::optional<data::Timestamp> ballot,
                             co_await decider_.proposer().QuietBallot(about));
  if (!ballot) {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto settled,
                               co_await decider_.Settle(place.table, place.key, options_, false));
    if (!settled) co_return base::InvalidRequest("a table of the transaction was dropped");
    ballot = settled->ballot;
  }
  shared.mark.ballot = *ballot;
  time_ = std::max(time_, *ballot + 1);
  *found = {.key = place.key};
  if (transaction_.read_page != nullptr) co_return absl::OkStatus();
  co_return co_await ReadRows(ReadOfAll({&transaction_.reads[shared.partition]}), found);
}

base::Task<absl::Status> SharedReads::ReadRows(data::ReadCommand read, data::Partition* found) {
  RequestOptions at_quorum = options_;
  at_quorum.consistency = ConsistencyLevel::kQuorum;
  read.row_limit = data::ReadCommand().row_limit;
  read.bytes_limit = data::ReadCommand().bytes_limit;
  read.now_seconds =
      std::min(read.now_seconds, PresentTime(shard_.time) / 1'000'000) - SkewSeconds();
  Reader reader(shard_);
  for (data::Pages pages(reader, std::move(read), at_quorum); pages.more();) {
    THOLOS_CO_ASSIGN_OR_RETURN(ReadPage page, co_await pages.Next());
    for (data::Partition& part : page.partitions) {
      bytes_ += data::ApproximateBytes(part);
      data::MergeInto(found, std::move(part));
    }
    if (bytes_ > kReadBytesMax)
      co_return base::InvalidRequest(
          base::StrCat("a transaction may read ", kReadBytesMax, " bytes"));
  }
  co_return absl::OkStatus();
}

base::Task<absl::StatusOr<bool>> SharedReads::Confirm(const std::vector<data::Partition>& found,
                                                      data::Timestamp timestamp,
                                                      base::Deadline deadline) {
  if (shared_.empty() || shard_.options.faults.Has("shared_reads_unconfirmed")) co_return true;
  std::vector<base::Task<absl::StatusOr<bool>>> checks;
  checks.reserve(shared_.size());
  for (const Shared& shared : shared_)
    checks.push_back(decider_.NothingChosenAfter(
        shared.mark, {.consistency = options_.consistency, .deadline = deadline}));
  const auto unchanged = co_await base::WhenAll(std::move(checks));
  bool all = true;
  for (size_t i = 0; i < shared_.size(); ++i) {
    if (!unchanged[i].ok()) co_return unchanged[i].status();
    Shared& shared = shared_[i];
    const int64_t now =
        std::max(timestamp / 1'000'000, transaction_.reads[shared.partition].now_seconds);
    shared.needs_lock = AnyExpiresBy(found[shared.partition], now + SkewSeconds());
    if (*unchanged[i] && !shared.needs_lock) continue;
    all = false;
    // If the lock of another reader were enough, readers would keep driving each other into locks.
    const uint64_t rows = base::Checksum64(data::EncodePartitions({found[shared.partition]}));
    const std::optional<uint64_t> before = std::exchange(shared.overtaken_rows, rows);
    if (!before || *before == rows) continue;
    shared.needs_lock = true;
    changing_.Add(shared.mark.place.key.token, shard_.clock.Now());
  }
  const bool is_long =
      transaction_.read_page != nullptr && PresentTime(shard_.time) - time_ > kLongAttemptMicros;
  if (!all && (is_long || ++failures_ == kUnlockedAttemptsMax)) shared_.clear();
  std::erase_if(shared_, [](const Shared& shared) { return shared.needs_lock; });
  co_return all;
}

}  // namespace tholos::coordinator

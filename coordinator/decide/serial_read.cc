#include "coordinator/decide/serial_read.h"

#include <optional>
#include <utility>

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/decide/read_error.h"
#include "coordinator/generations.h"
#include "coordinator/read/read.h"
#include "coordinator/requests.h"

namespace tholos::coordinator {
namespace {

// The timestamps of a conditional write are at most Decider::kGroupMax below its ballot.
bool PredatesLaterWrites(std::optional<data::Timestamp> newest, data::Timestamp ballot) {
  constexpr auto kBelowBallotMax = static_cast<data::Timestamp>(Decider::kGroupMax);
  return newest.has_value() && *newest < ballot - kBelowBallotMax;
}

// Returns false if a write has overtaken the read.
base::Task<absl::StatusOr<bool>> TryReadSerial(ShardContext& shard, Decider& decider,
                                               const replica::DecisionPlace& place,
                                               const RequestOptions& options,
                                               const Coordinator::StateRead& read,
                                               bool holds_writers) {
  const base::SeededBugs& faults = shard.options.faults;
  THOLOS_CO_ASSIGN_OR_RETURN(
      const std::optional<Decider::Settled> settled,
      co_await decider.Settle(place.table, place.key, options, holds_writers));
  std::optional<data::Timestamp> now;
  if (settled.has_value() && !faults.Has("expiry_by_arrival")) now = settled->ballot;
  THOLOS_CO_ASSIGN_OR_RETURN(const std::optional<data::Timestamp> newest, co_await read(now));
  if (!settled.has_value() || PredatesLaterWrites(newest, settled->ballot) ||
      faults.Has("serial_read_unchecked"))
    co_return true;
  co_return co_await decider.NothingChosenAfter(*settled, options);
}

}  // namespace

base::Task<absl::Status> ReadSerial(ShardContext& shard, Decider& decider, data::TableId table,
                                    data::DecoratedKey key, RequestOptions options,
                                    Coordinator::StateRead read) {
  constexpr int kAttemptsWithoutHold = 2;
  constexpr absl::Duration kHoldMargin = absl::Milliseconds(50);
  const base::Gate::Holder inside = shard.work.requests.Enter();
  if (!inside) co_return Stopping();
  options.deadline = EffectiveDeadline(shard, options.deadline);
  Deciding about{.place = {.table = table, .key = std::move(key)},
                 .serial = options.consistency,
                 .deadline = options.deadline};
  Proposer& proposer = decider.proposer();
  absl::Duration took;
  // Settle fails once the deadline has passed, which ends the loop.
  for (int attempt = 0;; ++attempt) {
    const bool holds = attempt >= kAttemptsWithoutHold;
    const uint64_t reader = holds ? proposer.NewReader() : 0;
    if (holds) co_await proposer.Hold(about, reader, 3 * took + kHoldMargin);
    const base::MonotonicTime began = shard.clock.Now();
    const absl::StatusOr<bool> done =
        co_await TryReadSerial(shard, decider, about.place, options, read, holds);
    took = shard.clock.Now() - began;
    if (holds) co_await proposer.Hold(about, reader, absl::ZeroDuration());
    // The round and the read must be of one storage generation.
    if (FollowTruncation(shard.cluster, &about.place.table)) continue;
    if (!done.ok() || *done) co_return AsErrorOfRead(done.status());
  }
}

base::Task<absl::StatusOr<ReadPage>> ReadSerial(ShardContext& shard, Decider& decider,
                                                data::ReadCommand command, RequestOptions options) {
  if (!command.key.has_value()) co_return base::InvalidRequest("a SERIAL read needs a partition");
  RequestOptions at_quorum = options;
  at_quorum.consistency = QuorumLevelOf(options.consistency);
  Reader reader(shard);
  ReadPage page;
  const auto read = [&](std::optional<data::Timestamp> now)
      -> base::Task<absl::StatusOr<std::optional<data::Timestamp>>> {
    data::ReadCommand timed = command;
    if (timed.now_seconds == 0) timed.now_seconds = now.value_or(0) / 1'000'000;
    page = {};
    THOLOS_CO_ASSIGN_OR_RETURN(page, co_await reader.Read(std::move(timed), at_quorum));
    co_return page.newest;
  };
  THOLOS_CO_RETURN_IF_ERROR(
      co_await ReadSerial(shard, decider, command.table, *command.key, std::move(options), read));
  co_return page;
}

}  // namespace tholos::coordinator

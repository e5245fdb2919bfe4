#include "coordinator/decide/serial_read.h"

#include <optional>
#include <utility>

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/generations.h"
#include "coordinator/read/read.h"
#include "coordinator/requests.h"

namespace tholos::coordinator {
namespace {

// The Paxos rounds report their timeouts and failures as those of a write.
absl::Status AsErrorOfRead(const absl::Status& status) {
  std::optional<base::RequestError> error = base::GetRequestError(status);
  if (!error.has_value() || !error->write) return status;
  error->write = false;
  error->write_type.clear();
  error->contentions = 0;
  return base::MakeRequestError(*error, base::ToStd(status.message()));
}

// The timestamps of a conditional write are at most Decider::kGroupMax below its ballot.
bool PredatesLaterWrites(const ReadPage& page, data::Timestamp ballot) {
  constexpr auto kBelowBallotMax = static_cast<data::Timestamp>(Decider::kGroupMax);
  return page.newest.has_value() && *page.newest < ballot - kBelowBallotMax;
}

}  // namespace

base::Task<absl::StatusOr<ReadPage>> ReadSerial(ShardContext& shard, Decider& decider,
                                                data::ReadCommand command, RequestOptions options) {
  const base::Gate::Holder inside = shard.work.requests.Enter();
  if (!inside) co_return Stopping();
  if (!command.key.has_value()) co_return base::InvalidRequest("a SERIAL read needs a partition");
  const data::DecoratedKey key = *command.key;
  options.deadline = EffectiveDeadline(shard, options.deadline);
  RequestOptions at_quorum = options;
  at_quorum.consistency = QuorumLevelOf(options.consistency);
  Reader reader(shard);
  // Settle fails once the deadline has passed, which ends the loop.
  // A TRUNCATE restarts it, because the round and the read must be of one storage generation.
  const auto truncated = [&] { return FollowTruncation(shard.cluster, &command.table); };
  while (true) {
    const auto outcome = co_await decider.Settle(command.table, key, options);
    if (truncated()) continue;
    if (!outcome.ok()) co_return AsErrorOfRead(outcome.status());
    const std::optional<Decider::Settled>& settled = *outcome;
    THOLOS_CO_ASSIGN_OR_RETURN(ReadPage page, co_await reader.Read(command, at_quorum));
    if (truncated()) continue;
    if (!settled.has_value() || PredatesLaterWrites(page, settled->ballot) ||
        shard.options.faults.Has("serial_read_unchecked")) {
      co_return page;
    }
    const absl::StatusOr<bool> unchanged = co_await decider.NothingChosenAfter(*settled, options);
    if (truncated()) continue;
    if (!unchanged.ok()) co_return AsErrorOfRead(unchanged.status());
    if (*unchanged) co_return page;
  }
}

}  // namespace tholos::coordinator

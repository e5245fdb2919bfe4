// Who votes: one node more or less at a time, or, when a majority is lost for good, this one alone.
#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "base/clock.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/raft/replicated_log.h"

namespace tholos::cluster::raft {

// A dead voter first, as it counts in every majority; then one more, and only then one less. The
// leader goes last, for it has to see the others through. Who is not there cannot be added yet.
std::optional<NodeId> ReplicatedLog::NextStep(const std::vector<NodeId>& wanted) const {
  std::optional<NodeId> removed;
  for (const NodeId& id : raft_.log().voters()) {
    if (absl::c_linear_search(wanted, id)) continue;
    if (!raft_.Follows(id) && !deps_.is_alive(id)) return id;
    if (!removed.has_value() || *removed == options_.self) removed = id;
  }
  for (const NodeId& id : wanted) {
    if (!raft_.IsVoter(id) && deps_.is_alive(id)) return id;
  }
  return removed;
}

base::Task<absl::Status> ReplicatedLog::StepVotersTowards(std::vector<NodeId> wanted,
                                                          base::Deadline deadline) {
  std::sort(wanted.begin(), wanted.end());
  wanted.erase(std::unique(wanted.begin(), wanted.end()), wanted.end());
  if (wanted.empty() || wanted.size() > kVotersMax) {
    co_return absl::InvalidArgumentError(
        base::StrCat(wanted.size(), " voters; 1 to ", kVotersMax, " may be"));
  }
  const std::optional<NodeId> step = NextStep(wanted);
  if (!step.has_value()) co_return absl::OkStatus();
  std::vector<NodeId> next = voters();
  if (raft_.IsVoter(*step)) {
    std::erase(next, *step);
  } else {
    THOLOS_CO_RETURN_IF_ERROR(co_await LetFollow(*step, deadline));
    next.push_back(*step);
    std::sort(next.begin(), next.end());
  }
  Tick();
  if (!raft_.is_leader()) co_return absl::FailedPreconditionError("this node is not the leader");
  // A change counts as soon as it is appended, so one without a majority could never be undone.
  const auto follows = [&](const NodeId& id) { return id == *step || raft_.Follows(id); };
  if (2 * absl::c_count_if(next, follows) <= std::ssize(next))
    co_return absl::UnavailableError("too few of the next voters answer");
  const std::optional<Position> at = raft_.ChangeVoters(std::move(next));
  if (!at.has_value()) {
    co_return absl::UnavailableError("the last change of voters is not committed yet");
  }
  const auto waiting = std::make_shared<Waiting>();
  waiting->term = at->term;
  waiting_.emplace(at->index, waiting);
  Go();
  switch ((co_await Settle(waiting, deadline)).outcome) {
    case Outcome::kDone:
      co_return absl::OkStatus();
    case Outcome::kLost:
      co_return absl::UnavailableError("another leader took over; the voters are as they were");
    default:
      co_return absl::DeadlineExceededError("the voters may have changed");
  }
}

base::Task<absl::Status> ReplicatedLog::LetFollow(NodeId id, base::Deadline deadline) {
  if (!raft_.is_leader()) co_return absl::FailedPreconditionError("this node is not the leader");
  const std::optional<base::Endpoint> address = AddressOf(id);
  if (!address.has_value() || !deps_.is_alive(id)) {
    co_return absl::UnavailableError(base::StrCat("node ", id.ToString(), " is not alive"));
  }
  const FetchRequest request{.log = this->id(), .wanted = raft_.state().commit};
  const absl::StatusOr<std::string> answer = co_await deps_.transport.Call(
      {.to = *address, .verb = rpc::Verb::kLogFollow, .body = Encode(request)}, deadline);
  if (answer.ok()) co_return absl::OkStatus();
  // Nothing was changed, whatever became of the call.
  co_return absl::UnavailableError(base::StrCat(
      "node ", id.ToString(), " has not caught up: ", base::ToStd(answer.status().message())));
}

base::Task<absl::Status> ReplicatedLog::TakeOverAlone() {
  Tick();
  if (!exists()) co_return absl::FailedPreconditionError("this node has no metadata log");
  if (MajorityAlive()) {
    co_return absl::FailedPreconditionError(
        "a majority of the voters of the metadata log is alive");
  }
  deps_.log.Warning("cluster", base::StrCat("takes the metadata log over alone, with what it has: ",
                                            raft_.log().last_index(), " entries"));
  raft_.TakeOverAlone();
  Go();
  THOLOS_CO_RETURN_IF_ERROR(co_await WaitWritten());
  co_return absl::OkStatus();
}

}  // namespace tholos::cluster::raft

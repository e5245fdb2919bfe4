#include "coordinator/replica_queues.h"

#include <algorithm>
#include <vector>

#include "base/check.h"
#include "base/errors.h"
#include "base/no_space.h"
#include "base/strings.h"

namespace tholos::coordinator {
namespace {

// Every 16th is timed, for which the clock is asked twice; every fourth while so many are under way
// that it may matter.
constexpr uint64_t kTimedMask = 15;
constexpr uint64_t kManyTimedMask = 3;
constexpr uint64_t kMany = 32;

// Who waits asks again after so long, called or not: another replica may have room.
constexpr absl::Duration kRecheck = absl::Milliseconds(250);
// A request must have left this multiple of the time that a replica with a full queue takes. With
// two, requests that were sent beside hints timed out, and left more hints.
constexpr double kTimeLeft = 3;

// A payload with this URL tells a refusal for lack of room from other refusals, on this node alone.
// It holds the kind and the replica that has no room.
constexpr char kNoRoomUrl[] = "tholos.ReplicasHaveNoRoom";

size_t Index(ReplicaQueues::Kind kind) { return static_cast<size_t>(kind); }

}  // namespace

ReplicaQueues::Line& ReplicaQueues::Of(Kind kind, const ring::NodeId& node) {
  std::unique_ptr<Replica>& replica = replicas_[node];
  if (replica == nullptr) replica = std::make_unique<Replica>();
  return (*replica)[Index(kind)];
}

template <typename Function>
auto ReplicaQueues::Counting(Kind kind, ReplicaQueue& queue, Function&& change) {
  const bool before = queue.limited();
  const auto result = change();
  limited_[Index(kind)] += static_cast<int>(queue.limited()) - static_cast<int>(before);
  return result;
}

ReplicaQueues::UnderWay ReplicaQueues::Send(Kind kind, const ring::NodeId& node) {
  Line& line = Of(kind, node);
  const uint64_t mask = line.queue.under_way() < kMany ? kTimedMask : kManyTimedMask;
  if ((line.sent++ & mask) != 0) {
    line.queue.Sent();
    return UnderWay(this, kind, &line, {});
  }
  const base::MonotonicTime now = clock_.Now();
  Counting(kind, line.queue, [&] {
    line.queue.SentAt(now);
    return true;
  });
  return UnderWay(this, kind, &line, now);
}

ReplicaQueues::UnderWay::UnderWay(ReplicaQueues* owner, Kind kind, Line* line,
                                  base::MonotonicTime sent)
    : owner_(owner), kind_(kind), line_(line), sent_(sent) {
  if (line->queue.limited() || line->queue.under_way() > kMany)
    line->under_way.Add(account_.emplace(base::CurrentOwner().account()), 1);
}

void ReplicaQueues::UnderWay::Lost() {
  if (account_.has_value()) line_->under_way.Add(*account_, -1);
  line_->queue.Lost();
  // In a crash those who wait may be gone.
  if (!base::Loop::CurrentCrashed()) line_->CallNext();
}

void ReplicaQueues::UnderWay::Ended(const absl::Status& answer) {
  Line* line = std::exchange(line_, nullptr);
  if (account_.has_value()) line->under_way.Add(*account_, -1);
  // The replica lets a light owner pass its queue, so that wait says nothing of the queue.
  if (sent_ != base::MonotonicTime() && account_.has_value() && line->under_way.IsLight(*account_))
    sent_ = {};
  if (!answer.ok() && (absl::IsDeadlineExceeded(answer) || absl::IsUnavailable(answer) ||
                       (absl::IsResourceExhausted(answer) && !base::IsNoSpace(answer)))) {
    line->queue.Lost();
  } else if (sent_ == base::MonotonicTime() || base::IsNoSpace(answer)) {
    line->queue.Answered();
  } else {
    owner_->Counting(kind_, line->queue, [&] {
      line->queue.AnsweredAt(owner_->clock_.Now(), sent_);
      return true;
    });
  }
  line->CallNext();
}

// One for one; without a limit the line grows shorter by twos, not all at once.
void ReplicaQueues::Line::CallNext() {
  int calls = queue.limited() ? 1 : 2;
  for (auto next = waiting.begin(); next != waiting.end() && calls > 0; ++next) {
    if (next->second->is_set()) continue;
    next->second->Set();
    --calls;
  }
}

bool ReplicaQueues::HasRoom(Kind kind, const ring::NodeId& replica, base::Deadline deadline) {
  if (limited_[Index(kind)] == 0) return true;
  Line& line = Of(kind, replica);
  if (!line.queue.limited() || line.under_way.IsLight(base::CurrentOwner().account())) return true;
  if (line.HasWaiting(deadline)) {
    line.queue.Wanted(clock_.Now());
    return false;
  }
  return !Counting(kind, line.queue, [&] { return line.queue.Full(clock_.Now()); });
}

bool ReplicaQueues::IsRefusal(const absl::Status& status) {
  return !status.ok() && status.GetPayload(kNoRoomUrl).has_value();
}

absl::Status ReplicaQueues::Admit(Kind kind, base::Deadline deadline, ReplicaPlan* plan) {
  if (limited_[Index(kind)] == 0) return absl::OkStatus();
  std::vector<ReplicaPlan::Target> full;
  std::erase_if(plan->targets, [&](const ReplicaPlan::Target& target) {
    if (HasRoom(kind, target.node, deadline)) return false;
    full.push_back(target);
    return true;
  });
  const auto with_room = static_cast<std::ptrdiff_t>(plan->targets.size());
  plan->targets.insert(plan->targets.end(), full.begin(), full.end());
  for (size_t group = 0; group < plan->needs.size(); ++group) {
    const auto in_group = [&](const ReplicaPlan::Target& target) { return target.CountsIn(group); };
    const auto have = static_cast<uint32_t>(
        std::count_if(plan->targets.begin(), plan->targets.begin() + with_room, in_group));
    const auto first = std::find_if(full.begin(), full.end(), in_group);
    if (have >= plan->needs[group] || first == full.end()) continue;
    absl::Status refusal = base::Overloaded(
        base::StrCat("the queues of the replicas are full: ", have, " of ", plan->needs[group],
                     " that are needed could take this ", kind == Kind::kRead ? "read" : "write"));
    const std::string where =
        base::StrCat(std::string(1, static_cast<char>(kind)), first->node.AsBytes());
    refusal.SetPayload(kNoRoomUrl, absl::Cord(base::ToAbsl(where)));
    return refusal;
  }
  return absl::OkStatus();
}

base::Task<bool> ReplicaQueues::WaitForRoom(absl::Status refusal, base::Deadline deadline) {
  const std::string where(refusal.GetPayload(kNoRoomUrl).value_or(absl::Cord()));
  const auto node = ring::NodeId::FromBytes(std::string_view(where).substr(1));
  THOLOS_CHECK(node.ok()) << "a refusal that names no replica: " << refusal;
  const auto kind = static_cast<Kind>(where[0]);
  Line& line = Of(kind, *node);
  const base::MonotonicTime now = clock_.Now();
  const base::MonotonicTime last = deadline - kTimeLeft * line.queue.TimeWhenFull();
  base::Event called;
  const std::pair place(deadline, next_place_++);
  line.waiting.emplace(place, &called);
  // Those who come too late wait, too: answered at once, a crowd would come again at once.
  co_await called.WaitUntil(std::min(now < last ? last : deadline, now + kRecheck));
  line.waiting.erase(place);
  const base::MonotonicTime later = clock_.Now();
  const bool again =
      later < last && !Counting(kind, line.queue, [&] { return line.queue.Silent(later); });
  // The room is somebody else's.
  if (!again && called.is_set()) line.CallNext();
  co_return again;
}

}  // namespace tholos::coordinator

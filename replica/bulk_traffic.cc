#include "replica/bulk_traffic.h"

#include <algorithm>

#include "base/check.h"

namespace tholos::replica {

base::Task<bool> BulkLink::Begin(uint64_t bytes, std::function<bool()> stop) {
  constexpr absl::Duration kForgottenAfter = absl::Seconds(10);
  constexpr absl::Duration kStopCheck = absl::Milliseconds(200);
  if (in_flight_ == 0 && clock_.Now() - used_ > kForgottenAfter) window_ = {};
  const auto turn = waiting_.emplace(waiting_.end());
  bool stopped = stop();
  while (!stopped && (turn != waiting_.begin() || in_flight_ >= window_.bytes())) {
    window_.NoteFull();
    (void)co_await turn->WaitUntil(clock_.Now() + kStopCheck);
    stopped = stop();
  }
  waiting_.erase(turn);
  if (!stopped) in_flight_ += bytes;
  WakeFirst();
  co_return !stopped;
}

void BulkLink::End(uint64_t bytes, base::MonotonicTime sent, const absl::Status& response) {
  THOLOS_CHECK(bytes <= in_flight_);
  in_flight_ -= bytes;
  used_ = clock_.Now();
  if (response.ok()) window_.NoteResponse(sent, used_);
  if (absl::IsDeadlineExceeded(response)) window_.NoteTimeout();
  WakeFirst();
}

void BulkLink::WakeFirst() {
  if (!waiting_.empty()) waiting_.front().Pulse();
}

void BulkTraffic::SetLimits(Limits limits) {
  limits_ = limits;
  streams_ = between_datacenters_ = {};
}

std::optional<absl::Duration> BulkTraffic::Reserve(Kind kind, const base::Endpoint& to,
                                                   uint64_t bytes) {
  const std::pair<uint64_t, base::RateLimiter*> budgets[] = {
      {kind == Kind::kStream ? limits_.streams : 0, &streams_},
      {LinkWith(kind, to) != nullptr ? limits_.between_datacenters : 0, &between_datacenters_}};
  const base::MonotonicTime now = clock_.Now();
  absl::Duration wait;
  for (const auto& [rate, limiter] : budgets)
    if (rate != 0) wait = std::max(wait, std::max(now, limiter->free_at()) - now);
  if (wait > absl::Seconds(1)) return std::nullopt;
  for (const auto& [rate, limiter] : budgets) limiter->Take(now, bytes, rate);
  return wait;
}

BulkLink* BulkTraffic::LinkWith(Kind kind, const base::Endpoint& peer) {
  const ring::ClusterState::Ptr state = cluster_.Get();
  const ring::NodeInfo* const node = state->FindByInternode(peer);
  if (node == nullptr || state->DatacenterOf(node->id) == state->DatacenterOf(self_))
    return nullptr;
  return &links_.try_emplace({node->datacenter, kind}, clock_).first->second;
}

}  // namespace tholos::replica

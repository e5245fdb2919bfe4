#include "watch/backlog.h"

#include <algorithm>

#include "base/checksum.h"

namespace tholos::watch {
namespace {

constexpr size_t kReportOverheadBytes = 256;
constexpr size_t kReportedBytesMax = 1 << 20;
constexpr size_t kDeliveredIdsMax = 32 << 10;
constexpr absl::Duration kDeliveredIdTime = absl::Minutes(1);

}  // namespace

void Backlog::Add(const ring::NodeId& node, storage::ChangePosition position,
                  const storage::ChangeEntry& entry, bool predates_ring, base::MonotonicTime now) {
  const base::Hash128 hash = base::ContentHash128(entry.body);
  const Id id(hash.high, hash.low);
  for (auto* delivered : {&delivered_, &delivered_earlier_}) {
    const auto known = delivered->find(id);
    if (known == delivered->end()) continue;
    const uint64_t reporters = known->second | BitOf(node);
    if (std::exchange(known->second, reporters) != reporters) return;
    delivered->erase(known);
  }
  const auto [order, is_new] = orders_.try_emplace(id, ++last_order_);
  Write& write = writes_[order->second];
  if (is_new)
    write = {.id = id, .token = entry.token, .body = std::string(entry.body), .since = now};
  if (std::ranges::count(write.reports, node, &Write::Report::node) > 0) return;
  write.predates_ring &= predates_ring;
  write.reports.push_back({node, last_order_});
  Reported& reported = by_node_[node];
  reported.positions[last_order_] = position;
  reported.bytes += write.body.size() + kReportOverheadBytes;
}

uint64_t Backlog::BitOf(const ring::NodeId& node) {
  const size_t number = std::ranges::find(numbered_, node) - numbered_.begin();
  if (number == numbered_.size()) numbered_.push_back(node);
  return uint64_t{1} << (number % 64);
}

void Backlog::Remove(uint64_t order, bool remember) {
  const Write& write = writes_.at(order);
  for (const Write::Report& report : write.reports) {
    Reported& reported = by_node_.at(report.node);
    if (remember) delivered_[write.id] |= BitOf(report.node);
    reported.positions.erase(report.order);
    reported.bytes -= write.body.size() + kReportOverheadBytes;
    if (reported.positions.empty()) by_node_.erase(report.node);
  }

  orders_.erase(write.id);
  writes_.erase(order);
}

void Backlog::ForgetOldIds(base::MonotonicTime now) {
  if (delivered_.size() < kDeliveredIdsMax && now < rotated_ + kDeliveredIdTime) return;
  delivered_earlier_ = std::exchange(delivered_, {});
  if (now >= rotated_ + 2 * kDeliveredIdTime) delivered_earlier_ = {};
  rotated_ = now;
}

std::optional<storage::ChangePosition> Backlog::FirstOf(const ring::NodeId& node) const {
  const auto found = by_node_.find(node);
  if (found == by_node_.end()) return std::nullopt;
  return found->second.positions.begin()->second;
}

TokensByNode Backlog::TokensUpTo(uint64_t order) const {
  TokensByNode all;
  for (const auto& [first, write] : writes_) {
    for (const Write::Report& report : write.reports) {
      if (report.order <= order && !write.provisional)
        all[report.node].push_back({write.token, write.token});
    }
  }
  for (auto& [node, tokens] : all) tokens = replica::Normalized(std::move(tokens));
  return all;
}

bool Backlog::IsFull(const ring::NodeId& node) const {
  const auto found = by_node_.find(node);
  return found != by_node_.end() && found->second.bytes > kReportedBytesMax;
}

size_t Backlog::bytes() const {
  size_t sum =
      (delivered_.capacity() + delivered_earlier_.capacity()) * (sizeof(Id) + sizeof(uint64_t));
  for (const auto& [node, reported] : by_node_) sum += reported.bytes;
  return sum;
}

}  // namespace tholos::watch

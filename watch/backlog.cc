#include "watch/backlog.h"

#include <algorithm>

#include "base/check.h"
#include "base/checksum.h"

namespace tholos::watch {
namespace {

constexpr size_t kDeliveredIdBytes = 32;
constexpr absl::Duration kDeliveredIdTime = absl::Minutes(1);

}  // namespace

void Backlog::Add(const ring::NodeId& node, storage::ChangePosition position,
                  const storage::ChangeEntry& entry, bool predates_ring, base::MonotonicTime now) {
  const base::Hash128 hash = base::ContentHash128(entry.body);
  const Id id(hash.high, hash.low);
  if (!orders_.contains(id) && IsLateReport(id, node)) return;
  const auto [order, is_new] = orders_.try_emplace(id, ++last_order_);
  Write& write = writes_.try_emplace(writes_.end(), order->second)->second;
  if (is_new)
    write = {.id = id, .token = entry.token, .body = std::string(entry.body), .since = now};
  if (std::ranges::count(write.reports, node, &Write::Report::node) > 0) return;
  write.predates_ring &= predates_ring;
  write.reports.push_back({node, last_order_});
  Reported& reported = by_node_[node];
  reported.positions.emplace_hint(reported.positions.end(), last_order_, position);
  reported.bytes += BytesOf(write.body);
}

bool Backlog::IsLateReport(const Id& id, const ring::NodeId& node) {
  for (auto* delivered : {&delivered_, &delivered_earlier_}) {
    const auto known = delivered->find(id);
    if (known == delivered->end()) continue;
    const uint64_t reporters = known->second | BitOf(node);
    if (std::exchange(known->second, reporters) != reporters) return true;
    delivered->erase(known);
  }
  return false;
}

uint64_t Backlog::BitOf(const ring::NodeId& node) {
  const size_t number = std::ranges::find(numbered_, node) - numbered_.begin();
  if (number == numbered_.size()) numbered_.push_back(node);
  return uint64_t{1} << (number % 64);
}

void Backlog::Remove(uint64_t order, bool remember) {
  const auto found = writes_.begin()->first == order ? writes_.begin() : writes_.find(order);
  THOLOS_CHECK(found != writes_.end());
  const Write& write = found->second;
  uint64_t reporters = 0;
  for (const Write::Report& report : write.reports) {
    Reported& reported = by_node_.at(report.node);
    reporters |= BitOf(report.node);
    reported.positions.erase(report.order);
    reported.bytes -= BytesOf(write.body);
    THOLOS_CHECK(reported.positions.empty() == (reported.bytes == 0)) << "bytes of no report";
    if (reported.positions.empty()) by_node_.erase(report.node);
  }

  if (remember) delivered_[write.id] |= reporters;
  orders_.erase(write.id);
  writes_.erase(found);
  THOLOS_CHECK(orders_.size() == writes_.size() && writes_.empty() == by_node_.empty());
}

void Backlog::ForgetOldIds(base::MonotonicTime now) {
  const size_t ids_max = bytes_max_ / kDeliveredIdBytes + 1;
  if (delivered_.size() < ids_max && now < rotated_ + kDeliveredIdTime) return;
  delivered_earlier_ = std::exchange(delivered_, {});
  if (now >= rotated_ + 2 * kDeliveredIdTime) delivered_earlier_ = decltype(delivered_)();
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
  return found != by_node_.end() && found->second.bytes > bytes_max_;
}

size_t Backlog::bytes() const {
  // Not by capacity, which depends on the seed of the hash function.
  size_t sum = (delivered_.size() + delivered_earlier_.size()) * kDeliveredIdBytes;
  for (const auto& [node, reported] : by_node_) sum += reported.bytes;
  return sum;
}

}  // namespace tholos::watch

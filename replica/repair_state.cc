#include "replica/repair_state.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/check.h"
#include "base/strings.h"
#include "replica/decisions.h"

namespace tholos::replica {

sstable::TokenInterval WriteMarks::TokensOf(uint64_t bucket) {
  const uint64_t first = (bucket << (64 - kBits)) ^ (uint64_t{1} << 63);
  return {static_cast<data::Token>(first), static_cast<data::Token>(first | ~uint64_t{0} >> kBits)};
}

void WriteMarks::Add(const TokenSet& tokens) {
  for (const sstable::TokenInterval& interval : tokens) {
    const uint64_t last = BucketOf(interval.last);
    for (uint64_t bucket = BucketOf(interval.first); bucket <= last;) {
      const bool whole_word = bucket % 64 == 0 && bucket + 63 <= last;
      words_[bucket / 64].fetch_or(whole_word ? ~uint64_t{0} : uint64_t{1} << (bucket % 64));
      bucket += whole_word ? 64 : 1;
    }
  }
}

TokenSet WriteMarks::Peek(const TokenSet& within) const {
  TokenSet marked;
  const auto add = [&marked](uint64_t first, uint64_t last) {
    const sstable::TokenInterval tokens{TokensOf(first).first, TokensOf(last).last};
    const bool touches = !marked.empty() && marked.back().last == tokens.first - 1;
    touches ? void(marked.back().last = tokens.last) : marked.push_back(tokens);
  };
  for (uint64_t i = 0; i < words_.size(); ++i) {
    uint64_t word = words_[i].load();
    if (word == ~uint64_t{0}) add(64 * i, 64 * i + 63);
    for (; word != 0 && word != ~uint64_t{0}; word &= word - 1) {
      const uint64_t bucket = 64 * i + static_cast<uint64_t>(std::countr_zero(word));
      add(bucket, bucket);
    }
  }
  return Common(marked, within);
}

// A write that comes between the two steps finds its mark set, and is readable before the pass begins.
TokenSet WriteMarks::Take(const TokenSet& within) {
  TokenSet marked = Peek(within);
  for (const sstable::TokenInterval& interval : marked) {
    uint64_t bucket = BucketOf(interval.first);
    uint64_t end = BucketOf(interval.last) + 1;
    if (TokensOf(bucket).first != interval.first) ++bucket;
    if (TokensOf(end - 1).last != interval.last) --end;
    while (bucket < end) {
      const bool whole_word = bucket % 64 == 0 && bucket + 64 <= end;
      words_[bucket / 64].fetch_and(whole_word ? 0 : ~(uint64_t{1} << (bucket % 64)));
      bucket += whole_word ? 64 : 1;
    }
  }
  return marked;
}

std::shared_ptr<WriteMarks> RepairState::MarksOf(const data::TableId& table) {
  const base::MutexLock lock(&mutex_);
  std::shared_ptr<WriteMarks>& marks = marks_[table];
  if (marks == nullptr) {
    marks = std::make_shared<WriteMarks>();
    marks->floor_seconds = BackdatedBefore(table);
  }
  return marks;
}

std::shared_ptr<WriteMarks> RepairState::FindMarks(const data::TableId& table) const {
  const base::MutexLock lock(&mutex_);
  const auto found = marks_.find(table);
  return found == marks_.end() ? nullptr : found->second;
}

void RepairState::NotePass(const data::TableId& table, int64_t seconds) {
  const base::MutexLock lock(&mutex_);
  int64_t& latest = passes_[table];
  latest = std::max(latest, seconds);
  clocks_[table] = std::max(clocks_[table], seconds);
  if (const auto marks = marks_.find(table); marks != marks_.end())
    marks->second->floor_seconds = BackdatedBefore(table);
}

void RepairState::ReturnToPresent(const data::TableId& table, int64_t now_seconds) {
  const base::MutexLock lock(&mutex_);
  int64_t& pass = passes_[table];
  if (pass <= now_seconds + lag_seconds_) return;
  pass = now_seconds;
  base_seconds_ = std::max(base_seconds_, std::exchange(clocks_[table], now_seconds));
  UpdateFloors();
}

void RepairState::MoveFutureToBase(int64_t now_seconds) {
  const base::MutexLock lock(&mutex_);
  const int64_t before = base_seconds_;
  for (auto& [table, clock] : clocks_)
    if (clock > now_seconds + lag_seconds_)
      base_seconds_ = std::max(base_seconds_, std::exchange(clock, now_seconds));
  if (base_seconds_ != before) UpdateFloors();
}

int64_t RepairState::PassClock(const data::TableId& table) const {
  const base::MutexLock lock(&mutex_);
  return PassClockLocked(table);
}

int64_t RepairState::base_seconds() const {
  const base::MutexLock lock(&mutex_);
  return base_seconds_;
}

int64_t RepairState::floor_seconds() const {
  const base::MutexLock lock(&mutex_);
  return std::max(base_seconds_, floor_seconds_);
}

void RepairState::SetBase(int64_t seconds, int64_t floor_seconds) {
  const base::MutexLock lock(&mutex_);
  base_seconds_ = seconds;
  floor_seconds_ = floor_seconds;
  recorded_.clear();
  UpdateFloors();
}

void RepairState::UpdateFloors() {
  for (const auto& [id, marks] : marks_) marks->floor_seconds = BackdatedBefore(id);
}

int64_t RepairState::PassClockLocked(const data::TableId& table) const {
  const auto pass = clocks_.find(table);
  return pass == clocks_.end() ? base_seconds_ : std::max(base_seconds_, pass->second);
}

int64_t RepairState::BackdatedBefore(const data::TableId& table) const {
  const auto pass = passes_.find(table);
  return std::max(
             {PassClockLocked(table), floor_seconds_, pass == passes_.end() ? 0 : pass->second}) -
         lag_seconds_;
}

void RepairState::Start(int64_t now_seconds, int64_t lag_seconds, Record record, Hold hold) {
  const base::MutexLock lock(&mutex_);
  THOLOS_CHECK(marks_.empty()) << "a write came before the start";
  base_seconds_ = now_seconds;
  lag_seconds_ = lag_seconds;
  record_ = std::move(record);
  hold_ = std::move(hold);
}

base::Task<absl::Status> RepairState::RecordArrival(data::TableId table, Arrival arrival) {
  {
    const base::MutexLock lock(&mutex_);
    arrival.after_seconds = PassClockLocked(table);
    if (std::ranges::any_of(recorded_[table],
                            [&](const auto& each) { return each.Covers(arrival); }))
      return base::Task<absl::Status>::Ready(absl::OkStatus());
  }
  return record_(table, arrival);
}

void RepairState::SetRecorded(const data::TableId& table, Arrivals arrivals) {
  const base::MutexLock lock(&mutex_);
  recorded_[table] = std::move(arrivals);
}

base::Task<absl::Status> RepairState::HoldExpiry(data::TableId table, data::Token token,
                                                 int64_t expiry_seconds) {
  return hold_(table, token, expiry_seconds);
}

int64_t RepairState::LatestPass(const data::TableId& table) const {
  const base::MutexLock lock(&mutex_);
  const auto found = passes_.find(table);
  return found == passes_.end() ? 0 : found->second;
}

void RepairState::UpdateHasGaps() { has_gaps_ = unverified_ || !gaps_.empty(); }

void RepairState::SetUnverified(bool unverified) {
  const base::MutexLock lock(&mutex_);
  unverified_ = unverified;
  UpdateHasGaps();
}

void RepairState::SetGap(const data::TableId& table, TokenSet tokens) {
  const base::MutexLock lock(&mutex_);
  tokens.empty() ? void(gaps_.erase(table)) : void(gaps_[table] = std::move(tokens));
  UpdateHasGaps();
}

absl::Status RepairState::CheckComplete(const data::TableId& table, const TokenSet& tokens) const {
  const base::MutexLock lock(&mutex_);
  if (unverified_)
    return absl::DataLossError("the replica is starting, and has not verified its data yet");
  const auto gap = gaps_.find(table);
  const TokenSet lacking = gap == gaps_.end() ? TokenSet() : Common(gap->second, tokens);
  if (lacking.empty()) return absl::OkStatus();
  return absl::DataLossError(base::StrCat("the replica has lost data in the token ranges ",
                                          DescribeTokens(lacking, 2),
                                          ", and repair has not restored it yet"));
}

void RepairState::SetAwaited(ring::ReplicaSet peers) {
  const base::MutexLock lock(&mutex_);
  awaited_ = std::move(peers);
  awaits_peers_ = !awaited_.empty();
}

bool RepairState::Awaits(const ring::NodeId& peer) const {
  const base::MutexLock lock(&mutex_);
  return std::ranges::count(awaited_, peer) > 0;
}

absl::Status RepairState::CheckMayVote(const ring::ClusterState& state, const ring::NodeId& self,
                                       const data::TableId& table, data::Token token,
                                       bool local_serial) const {
  const auto schema = state.schema().FindTable(table);
  if (schema == nullptr || schema->name != kDecisionsTable) return absl::OkStatus();
  const ring::ReplicaSet all =
      state.ReplicasOf(schema->keyspace, token).value_or(ring::ReplicaSet());
  ring::ReplicaSet local = all;
  std::erase_if(local, [&](const ring::NodeId& node) {
    return state.DatacenterOf(node) != state.DatacenterOf(self);
  });
  const base::MutexLock lock(&mutex_);
  for (ring::ReplicaSet silent : {local_serial ? local : all, local}) {
    const size_t quorum = silent.size() / 2 + 1;
    std::erase_if(silent,
                  [first = awaited_.begin(), last = awaited_.end()](const ring::NodeId& node) {
                    return std::find(first, last, node) == last;
                  });
    if (silent.empty() || silent.size() + 1 < quorum) continue;
    return absl::DataLossError(
        base::StrCat("the replica takes no part in lightweight transactions until node ",
                     state.Find(silent.front())->internode.ToString(),
                     " confirms that it was not rolled back. Start that node. If no disk was put "
                     "back to an earlier copy, you can run `tholos repair confirm-disks` instead"));
  }
  return absl::OkStatus();
}

void RepairState::KeepOnlyTablesOf(const data::Schema& schema) {
  const base::MutexLock lock(&mutex_);
  const auto is_gone = [&schema](const auto& of) { return schema.FindTable(of.first) == nullptr; };
  std::erase_if(marks_, is_gone);
  std::erase_if(passes_, is_gone);
  std::erase_if(clocks_, is_gone);
  std::erase_if(recorded_, is_gone);
  std::erase_if(gaps_, is_gone);
  UpdateHasGaps();
}

}  // namespace tholos::replica

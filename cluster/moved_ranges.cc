#include "cluster/moved_ranges.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/uuid_coding.h"
#include "cluster/acquisitions.h"
#include "cluster/sealed_file.h"
#include "sstable/compaction/token_interval.h"

namespace tholos::cluster {
namespace {

constexpr size_t kEntryBytes = 2 * base::kUuidBytes + 16;

SealedFile FileIn(const std::string& directory) {
  return {.path = base::StrCat(directory, "/ring.moved"), .magic = "THOLMOVE"};
}

}  // namespace

base::Task<void> MovedRanges::Load(uint64_t began) {
  const base::Semaphore::Units turn = co_await writing_.Acquire(1);
  co_await Read(began);
}

base::Task<void> MovedRanges::Read(uint64_t began) {
  if (began_ == began) co_return;
  began_ = began;
  moved_.clear();
  const auto body = co_await ReadSealed(fs_, FileIn(directory_));
  if (!body.ok() || !body->has_value()) co_return;
  base::Reader in(**body);
  if (in.Varint() != began) co_return;
  for (size_t left = in.Count(kEntryBytes); left > 0 && in.ok(); --left) {
    const ring::NodeId source = base::TakeUuid(&in);
    const data::TableId table = base::TakeUuid(&in);
    const auto start = static_cast<data::Token>(in.Fixed64());
    const auto end = static_cast<data::Token>(in.Fixed64());
    if (in.ok()) moved_[{source, table}].push_back({start, end});
  }
}

base::Task<absl::Status> MovedRanges::Forget() {
  began_ = 0;
  moved_.clear();
  const base::Semaphore::Units turn = co_await writing_.Acquire(1);
  THOLOS_CO_ASSIGN_OR_RETURN(const bool there, co_await fs_.Exists(FileIn(directory_).path));
  co_return there ? co_await WriteSealed(fs_, FileIn(directory_), std::string(2, 0))
                  : absl::OkStatus();
}

std::vector<data::TokenRange> MovedRanges::Left(const ring::NodeId& source,
                                                const data::TableId& table,
                                                std::vector<data::TokenRange> ranges) const {
  const auto moved = moved_.find({source, table});
  if (moved == moved_.end()) return ranges;
  sstable::TokenIntervals left;
  for (const data::TokenRange& range : ranges) left.push_back(sstable::IntervalOf(range));
  for (const data::TokenRange& range : moved->second)
    left = sstable::Without(left, sstable::IntervalOf(range));
  ranges.clear();
  for (const sstable::TokenInterval& interval : left) ranges.push_back(sstable::RangeOf(interval));
  return ranges;
}

base::Task<absl::Status> MovedRanges::Add(ring::NodeId source, data::TableId table,
                                          std::vector<data::TokenRange> ranges) {
  auto& moved = moved_[{source, table}];
  moved.insert(moved.end(), ranges.begin(), ranges.end());
  const base::Semaphore::Units turn = co_await writing_.Acquire(1);
  co_return co_await Write();
}

base::Task<absl::Status> MovedRanges::Remove(
    uint64_t began, std::vector<std::shared_ptr<const data::TableSchema>> tables,
    sstable::TokenIntervals tokens) {
  const base::Semaphore::Units turn = co_await writing_.Acquire(1);
  co_await Read(began);
  for (auto& [from, list] : moved_) {
    const data::TableId& id = from.second;
    if (std::ranges::none_of(tables, [&id](const auto& table) { return table->id == id; }))
      continue;
    for (const data::TokenRange& range : std::exchange(list, {})) {
      for (const sstable::TokenInterval& left : Difference({sstable::IntervalOf(range)}, tokens))
        list.push_back(sstable::RangeOf(left));
    }
  }
  co_return co_await Write();
}

base::Task<absl::Status> MovedRanges::Write() {
  std::string body;
  base::PutVarint(&body, began_);
  size_t count = 0;
  for (const auto& [from, list] : moved_) count += list.size();
  base::PutVarint(&body, count);
  for (const auto& [from, list] : moved_) {
    for (const data::TokenRange& range : list) {
      base::PutUuid(&body, from.first);
      base::PutUuid(&body, from.second);
      base::PutFixed64(&body, static_cast<uint64_t>(range.start));
      base::PutFixed64(&body, static_cast<uint64_t>(range.end));
    }
  }
  co_return co_await WriteSealed(fs_, FileIn(directory_), std::move(body));
}

}  // namespace tholos::cluster

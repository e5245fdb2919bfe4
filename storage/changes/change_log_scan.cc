// Reading a change log.
#include <algorithm>
#include <utility>

#include "base/checksum.h"
#include "base/status_macros.h"
#include "storage/changes/change_log.h"

namespace tholos::storage {
namespace {

constexpr int kChangeFilesPerScan = 8;
constexpr size_t kCachedChangeFilesMax = 4;
constexpr absl::Duration kChangeFileCachedFor = absl::Seconds(10);

// A token is a hash already. It sets four bits of one word.
uint64_t FilterBitsOf(data::Token token) {
  uint64_t bits = 0;
  for (int shift = 0; shift < 24; shift += 6) bits |= uint64_t{1} << ((token >> shift) & 63);
  return bits;
}

size_t FilterWordOf(data::Token token, size_t words) {
  return (static_cast<uint64_t>(token) >> 24) % words;
}

// Six tokens a word give 2 % false positives, for at most 3 % of the segment's size. A marker matches all tokens.
std::vector<uint64_t> FilterOfChanges(std::string_view segment) {
  std::vector<data::Token> tokens;
  for (base::Reader in(segment); !in.AtEnd();) {
    const ChangeEntry entry = TakeChange(&in);
    if (!in.ok() || entry.type != ChangeType::kWrite) return {~uint64_t{0}};
    tokens.push_back(entry.token);
  }
  std::vector<uint64_t> filter(tokens.size() / 6 + 1);
  for (const data::Token token : tokens)
    filter[FilterWordOf(token, filter.size())] |= FilterBitsOf(token);
  return filter;
}

absl::Status ChangesAreGone() {
  return absl::OutOfRangeError("the change log does not have this position");
}

}  // namespace

// What a run had not synced was replayed at the beginning of the next one. If less was replayed than the run
// had reported, the node was rolled back or has lost a part of its commit log.
std::optional<uint64_t> ChangeLog::Resolve(ChangePosition position) const {
  auto run = std::ranges::find(runs_, position.run, &ChangeLogState::Run::id);
  if (run == runs_.end()) return std::nullopt;
  if (++run == runs_.end()) return position.offset;
  const auto recovered =
      std::find_if(run, runs_.end(), [](const auto& each) { return each.replayed.has_value(); });
  if (recovered == runs_.end() || *recovered->replayed < position.offset) return std::nullopt;
  return std::min(position.offset, run->start);
}

base::Task<absl::StatusOr<uint64_t>> ChangeLog::Scan(uint64_t offset, sstable::TokenInterval tokens,
                                                     Visit visit) {
  Collect();
  const bool single = tokens.first == tokens.last;
  for (int files = 0; offset != end_ && files < kChangeFilesPerScan;) {
    if (offset < first_ || offset > end_) co_return ChangesAreGone();
    const SegmentPtr segment = std::ranges::upper_bound(segments_, offset, {}, &Segment::start)[-1];
    std::vector<uint64_t>& filter = segment->filter;
    if (single && !filter.empty() &&
        (FilterBitsOf(tokens.first) & ~filter[FilterWordOf(tokens.first, filter.size())]) != 0) {
      offset = segment->start + segment->bytes;
      continue;
    }
    ++files;
    while (segment->data.empty()) THOLOS_CO_RETURN_IF_ERROR(co_await Load(segment));
    segment->used = deps_.clock.Now();
    if (single && segment->sealed && filter.empty()) filter = FilterOfChanges(segment->data);
    for (base::Reader in(std::string_view(segment->data).substr(offset - segment->start));
         !in.AtEnd();) {
      const ChangeEntry entry = TakeChange(&in);
      if (!in.ok()) co_return ChangesAreGone();
      const bool wanted = entry.type != ChangeType::kWrite || tokens.Contains(entry.token);
      if (wanted && !visit(offset, entry)) co_return offset;
      offset += entry.encoded.size();
    }
  }
  co_return offset;
}

base::Task<absl::Status> ChangeLog::Load(SegmentPtr segment) {
  const auto turn = co_await reading_.Acquire(1);
  if (!segment->data.empty()) co_return absl::OkStatus();
  if (segment->damaged) co_return ChangesAreGone();
  auto read = co_await base::ReadFile(deps_.fs, PathOf(*segment), 256 << 20);
  if (absl::IsNotFound(read.status())) co_return ChangesAreGone();
  if (!read.ok()) co_return read.status();
  read->resize(std::min<size_t>(read->size(), segment->bytes));
  if (base::Checksum64(*read, segment->start) != segment->stored.checksum) {
    segment->damaged = true;
    deps_.log.Error(
        "storage",
        PathOf(*segment) + " is damaged, so watchers rely on the change logs of other replicas");
    co_return ChangesAreGone();
  }
  Evict();
  segment->data = *std::move(read);
  co_return absl::OkStatus();
}

void ChangeLog::Evict() {
  std::vector<Segment*> cached;
  for (const SegmentPtr& segment : segments_) {
    if (segment->sealed && segment->stored.bytes == segment->data.size())
      cached.push_back(segment.get());
  }
  std::ranges::stable_sort(cached, std::greater(), &Segment::used);
  for (size_t i = 0; i < cached.size(); ++i) {
    if (i + 1 >= kCachedChangeFilesMax ||
        cached[i]->used + kChangeFileCachedFor < deps_.clock.Now())
      std::string().swap(cached[i]->data);
  }
}

}  // namespace tholos::storage

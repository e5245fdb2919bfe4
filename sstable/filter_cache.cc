#include "sstable/filter_cache.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <utility>

#include "base/annotate.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::sstable {
namespace {

using base::Task;

constexpr uint32_t kFoldMax = 4;
// Another fold must be this much better, because the filter has to be read again.
constexpr double kRefoldPenalty = 1.1;

Task<absl::StatusOr<Filter>> ReadFilter(base::File& file, const FilterCache::Source& source) {
  THOLOS_CO_ASSIGN_OR_RETURN(
      const std::string stored,
      co_await file.Read(source.section.offset, source.section.stored_bytes));
  absl::StatusOr<std::string> section = UnsealBlock(stored, source.file_id, source.section.offset);
  absl::StatusOr<Filter> filter =
      section.ok() ? Filter::Parse(*std::move(section)) : section.status();
  if (filter.ok()) co_return filter;
  co_return base::DamagedFile(source.path, base::StrCat("filter at ", source.section.offset, ": ",
                                                        filter.status().message()));
}

}  // namespace

void FilterSlot::Set(Filter filter) {
  bytes_ = filter.bytes();
  while (busy_.exchange(true, std::memory_order_acquire)) {
  }
  std::swap(filter_, filter);
  busy_.store(false, std::memory_order_release);
}

uint64_t FilterDemand::BytesAt(uint32_t other_fold) const {
  constexpr uint64_t kRounding = 64;
  return other_fold == 0 ? 0 : std::min(whole_bytes, (whole_bytes / other_fold) + kRounding);
}

// Each filter minimises its false positives plus a price for its bytes. Bisection finds the lowest price at which all fit.
std::vector<uint32_t> ChooseFolds(const std::vector<FilterDemand>& filters, uint64_t bytes_max) {
  std::vector<std::array<double, kFoldMax + 1>> wasted(filters.size());
  uint64_t whole_bytes = 0;
  for (size_t i = 0; i < filters.size(); ++i) {
    whole_bytes += filters[i].whole_bytes;
    for (uint32_t fold = 0; fold <= kFoldMax; ++fold)
      wasted[i][fold] =
          filters[i].probes * FalsePositiveRate(filters[i].BytesAt(fold), filters[i].keys);
  }
  std::vector<uint32_t> generous(filters.size(), 1);
  if (whole_bytes <= bytes_max) return generous;

  std::vector<uint32_t> fitting(filters.size(), 0);
  uint64_t spare = bytes_max;
  for (double low = 1e-24, high = 1e12; high > 1.01 * low;) {
    const double price = std::sqrt(low * high);
    std::vector<uint32_t> folds(filters.size(), 0);
    uint64_t bytes = 0;
    for (size_t i = 0; i < filters.size(); ++i) {
      const auto cost = [&](uint32_t fold) {
        return (wasted[i][fold] + (price * static_cast<double>(filters[i].BytesAt(fold)))) *
               (fold == filters[i].fold ? 1 : kRefoldPenalty);
      };
      for (uint32_t fold = 1; fold <= kFoldMax; ++fold)
        if (cost(fold) < cost(folds[i])) folds[i] = fold;
      bytes += filters[i].BytesAt(folds[i]);
    }
    if (bytes <= bytes_max) spare = bytes_max - bytes;
    (bytes <= bytes_max ? high : low) = price;
    (bytes <= bytes_max ? fitting : generous) = std::move(folds);
  }
  // Equal filters all change at the same price, so some of them still fit.
  for (size_t i = 0; i < filters.size(); ++i) {
    const uint64_t room = spare + filters[i].BytesAt(fitting[i]);
    if (filters[i].BytesAt(generous[i]) > room) continue;
    spare = room - filters[i].BytesAt(generous[i]);
    fitting[i] = generous[i];
  }
  return fitting;
}

// Once it is listed, only Rebalance changes it.
struct FilterCache::Entry {
  Entry(std::shared_ptr<FilterCache> owner, Source of)
      : cache(std::move(owner)),
        source(std::move(of)),
        demand{source.section.stored_bytes, source.keys} {
    const base::MutexLock lock(&cache->mutex_);
    id = ++cache->last_id_;
    cache->usage_.bytes += source.fixed_bytes;
    cache->usage_.missing_bytes += demand.whole_bytes;
    ++cache->usage_.files;
  }
  ~Entry() {
    const base::MutexLock lock(&cache->mutex_);
    cache->entries_.erase(id);
    cache->usage_.bytes -= source.fixed_bytes + bytes();
    cache->usage_.missing_bytes -= demand.whole_bytes - bytes();
    --cache->usage_.files;
    cache->changed_ = true;
  }
  uint64_t bytes() const { return demand.BytesAt(demand.fold); }

  FilterSlot slot;
  const std::shared_ptr<FilterCache> cache;
  const Source source;
  FilterDemand demand;
  uint64_t id = 0;
  uint64_t counted_probes = 0;
  int failures = 0;
};

Task<absl::StatusOr<std::shared_ptr<FilterSlot>>> FilterCache::Add(base::File& file,
                                                                   Source source) {
  const auto entry = std::make_shared<Entry>(shared_from_this(), std::move(source));
  if (TryCharge(*entry, 1)) {
    THOLOS_CO_ASSIGN_OR_RETURN(Filter filter, co_await ReadFilter(file, entry->source));
    entry->slot.Set(std::move(filter));
  }
  const base::MutexLock lock(&mutex_);
  entries_[entry->id] = entry;
  changed_ = true;
  co_return std::shared_ptr<FilterSlot>(entry, &entry->slot);
}

bool FilterCache::TryCharge(Entry& entry, uint32_t fold) {
  const base::MutexLock lock(&mutex_);
  const uint64_t before = entry.bytes();
  const uint64_t after = entry.demand.BytesAt(fold);
  if (after > before && usage_.bytes - before + after > bytes_max_) return false;
  usage_.bytes = usage_.bytes - before + after;
  usage_.missing_bytes = usage_.missing_bytes + before - after;
  entry.demand.fold = fold;
  return true;
}

FilterCache::Usage FilterCache::usage() const {
  const base::MutexLock lock(&mutex_);
  return usage_;
}

bool FilterCache::IsCrowded() const { return usage().missing_bytes > 0; }

std::vector<FilterCache::EntryPtr> FilterCache::Entries() const {
  std::vector<EntryPtr> entries;
  const base::MutexLock lock(&mutex_);
  for (const auto& [id, listed] : entries_)
    if (EntryPtr entry = listed.lock()) entries.push_back(std::move(entry));
  return entries;
}

Task<absl::Status> FilterCache::Refold(Entry& entry, uint32_t fold) {
  Filter filter;
  if (fold != 0) {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto file,
                               co_await fs_.Open(entry.source.path, base::OpenMode::kRead));
    THOLOS_CO_ASSIGN_OR_RETURN(filter, co_await ReadFilter(*file, entry.source));
  }
  if (TryCharge(entry, fold)) entry.slot.Set(fold > 1 ? filter.FoldedBy(fold) : std::move(filter));
  co_return absl::OkStatus();
}

Task<absl::Status> FilterCache::Rebalance() {
  constexpr uint64_t kProbesMin = 64;
  constexpr int kFailuresMax = 3;
  const bool changed = changed_.exchange(false);
  std::vector<EntryPtr> entries = Entries();
  // The rest is for the filters of new flushes.
  uint64_t budget = bytes_max_ - (bytes_max_ / 16);
  uint64_t new_probes = 0;
  for (const EntryPtr& entry : entries) {
    budget -= std::min(
        budget, entry->source.fixed_bytes + (entry->failures < kFailuresMax ? 0 : entry->bytes()));
    new_probes += entry->slot.probes() - entry->counted_probes;
  }
  if (!changed && new_probes < kProbesMin) co_return absl::OkStatus();
  std::erase_if(entries, [](const EntryPtr& entry) { return entry->failures >= kFailuresMax; });

  std::vector<FilterDemand> demands;
  for (const EntryPtr& entry : entries) {
    const uint64_t counted = std::exchange(entry->counted_probes, entry->slot.probes());
    const double probes =
        static_cast<double>(entry->counted_probes - counted) + entry->source.token_share;
    entry->demand.probes = counted == 0 ? probes : ((7 * entry->demand.probes) + probes) / 8;
    demands.push_back(entry->demand);
  }
  const std::vector<uint32_t> folds = ChooseFolds(demands, budget);

  absl::Status first_error;
  for (const bool grows : {false, true}) {
    uint64_t read_bytes = 0;
    for (size_t i = 0; i < entries.size() && read_bytes <= bytes_max_ / 8; ++i) {
      Entry& entry = *entries[i];
      if (folds[i] == entry.demand.fold ||
          (entry.demand.BytesAt(folds[i]) > entry.bytes()) != grows)
        continue;
      changed_ = true;
      read_bytes += folds[i] == 0 ? 0 : entry.demand.whole_bytes;
      const absl::Status refolded = co_await Refold(entry, folds[i]);
      entry.failures = refolded.ok() ? 0 : entry.failures + 1;
      // A compaction may have removed the file.
      if (!absl::IsNotFound(refolded)) first_error.Update(refolded);
    }
  }
  co_return first_error;
}

}  // namespace tholos::sstable

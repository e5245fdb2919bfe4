#include "sstable/compaction/strategy.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <limits>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "base/strings.h"

namespace tholos::sstable {
namespace {

constexpr uint64_t kMiB = 1 << 20;
constexpr int kFanoutMax = 64;
constexpr double kSpaceAmplificationMax = 1.25;

// The schema has checked the options: a value that is none leaves the default.
class OptionReader {
 public:
  explicit OptionReader(const std::map<std::string, std::string>& options) : options_(options) {}

  std::string Text(const std::string& name, std::string_view otherwise) const {
    const auto found = options_.find(name);
    return found == options_.end() ? std::string(otherwise) : found->second;
  }

  template <typename Int>
  void TakeInteger(const std::string& name, int64_t min, int64_t max, Int* out) const {
    int64_t number = 0;
    if (!absl::SimpleAtoi(Text(name, ""), &number)) return;
    *out = static_cast<Int>(std::clamp(number, min, max));
  }

  // "100MiB", "1GB"; a bare number is bytes.
  void TakeBytes(const std::string& name, uint64_t* out) const {
    const std::string value = Text(name, "");
    const size_t unit_at = std::min(value.find_first_not_of("0123456789."), value.size());
    double bytes = 0;
    if (!absl::SimpleAtod(value.substr(0, unit_at), &bytes)) return;
    const std::string_view unit = std::string_view(value).substr(unit_at);
    const size_t power = unit.empty() ? 0 : std::string_view("BKMGT").find(unit[0]);
    if (power == std::string_view::npos) return;
    bytes *= std::pow(unit.ends_with("iB") ? 1024.0 : 1000.0, static_cast<double>(power));
    *out = static_cast<uint64_t>(std::min(bytes, 1e15));
  }

 private:
  const std::map<std::string, std::string>& options_;
};

// "T4", "L10", "N", or Cassandra's numbers: W >= 0 is T<W + 2>, W < 0 is L<2 - W>.
std::optional<LevelScaling> ParseScaling(std::string_view text) {
  if (text == "N") return LevelScaling{2, 2};
  const bool tiered = text.starts_with('T');
  const bool leveled = text.starts_with('L');
  int n = 0;
  if (!absl::SimpleAtoi(base::ToAbsl(tiered || leveled ? text.substr(1) : text), &n)) {
    return std::nullopt;
  }
  n = std::clamp(n, -kFanoutMax, kFanoutMax);
  if (!tiered && !leveled) n = n >= 0 ? n + 2 : n - 2;
  const int fanout = std::clamp(std::abs(n), 2, kFanoutMax);
  return leveled || n < 0 ? LevelScaling::Leveled(fanout) : LevelScaling::Tiered(fanout);
}

void TakeUnified(const OptionReader& in, CompactionStrategy* out) {
  std::vector<LevelScaling> scaling;
  for (const auto level : absl::StrSplit(in.Text("scaling_parameters", ""), ',')) {
    const auto parsed = ParseScaling(base::ToStd(absl::StripAsciiWhitespace(level)));
    if (parsed.has_value()) scaling.push_back(*parsed);
  }
  if (!scaling.empty()) out->scaling = std::move(scaling);
  in.TakeBytes("target_sstable_size", &out->target_bytes);
  out->target_bytes = std::max(out->target_bytes, kMiB);
  in.TakeBytes("min_sstable_size", &out->split_bytes_min);
  out->space_amplification_max = kSpaceAmplificationMax;
  double space = -1;
  if (absl::SimpleAtod(in.Text("max_space_amplification", ""), &space) && space >= 0) {
    out->space_amplification_max = space == 0 ? 0 : std::clamp(space, 1.05, 100.0);
  } else {
    out->space_follows_disk = true;
  }
  in.TakeInteger("base_shard_count", 1, 1024, &out->base_splits);
  in.TakeInteger("max_sstables_to_compact", 0, 10000, &out->tables_max);
  if (out->tables_max < 2) out->tables_max = CompactionStrategy().tables_max;
  in.TakeBytes("flush_size_override", &out->base_bytes_min);
}

void TakeThresholds(const OptionReader& in, CompactionStrategy* out) {
  int fanout = 4;
  in.TakeInteger("min_threshold", 2, kFanoutMax, &fanout);
  in.TakeInteger("max_threshold", fanout, 10000, &out->tables_max);
  out->scaling = {LevelScaling::Tiered(fanout)};
  out->by_density = false;
}

void TakeLeveled(const OptionReader& in, CompactionStrategy* out) {
  int fanout = 10;
  uint64_t megabytes = 160;
  in.TakeInteger("fanout_size", 2, kFanoutMax, &fanout);
  in.TakeInteger("sstable_size_in_mb", 1, 1 << 20, &megabytes);
  out->scaling = {LevelScaling::Leveled(fanout)};
  out->target_bytes = megabytes * kMiB;
  out->split_bytes_min = out->target_bytes;
  out->base_splits = 1;
}

void TakeTimeWindow(const OptionReader& in, CompactionStrategy* out) {
  TakeThresholds(in, out);
  int64_t size = 1;
  in.TakeInteger("compaction_window_size", 1, 1 << 20, &size);
  const std::string unit = in.Text("compaction_window_unit", "DAYS");
  const int64_t seconds = unit == "MINUTES" ? 60 : unit == "HOURS" ? 3600 : 86400;
  // The unit of the timestamps that clients write with.
  const std::string resolution = in.Text("timestamp_resolution", "MICROSECONDS");
  const int64_t a_second = resolution == "SECONDS"        ? 1
                           : resolution == "MILLISECONDS" ? 1000
                           : resolution == "NANOSECONDS"  ? 1'000'000'000
                                                          : 1'000'000;
  const int64_t unit_length = seconds * a_second;
  out->window_micros =
      std::min(size, std::numeric_limits<int64_t>::max() / unit_length) * unit_length;
}

}  // namespace

CompactionStrategy ParseCompactionStrategy(const std::map<std::string, std::string>& options) {
  CompactionStrategy out;
  const OptionReader in(options);
  out.enabled = !absl::EqualsIgnoreCase(in.Text("enabled", "true"), "false");
  if (double share = 0; absl::SimpleAtod(in.Text("tombstone_threshold", ""), &share))
    out.tombstone_threshold = share;
  in.TakeInteger("tombstone_compaction_interval", 1, std::numeric_limits<int32_t>::max(),
                 &out.tombstone_interval_seconds);
  out.tombstones_unchecked =
      absl::EqualsIgnoreCase(in.Text("unchecked_tombstone_compaction", ""), "true");
  const std::string name = in.Text("class", "");
  if (name.ends_with("SizeTieredCompactionStrategy")) {
    TakeThresholds(in, &out);
  } else if (name.ends_with("LeveledCompactionStrategy")) {
    TakeLeveled(in, &out);
  } else if (name.ends_with("TimeWindowCompactionStrategy")) {
    TakeTimeWindow(in, &out);
  } else {
    TakeUnified(in, &out);
  }
  return out;
}

std::string LevelScaling::ToString() const {
  if (fanout == 2 && threshold == 2) return "N";
  return base::StrCat(threshold == 2 ? "L" : "T", fanout);
}

std::string CompactionStrategy::ToString() const {
  std::string out;
  for (const LevelScaling& level : scaling) {
    base::StrAppend(&out, out.empty() ? "" : ",", level.ToString());
  }
  if (by_density) {
    base::StrAppend(&out, " target=", target_bytes, " split_min=", split_bytes_min,
                    " base_splits=", base_splits);
  } else {
    base::StrAppend(&out, " by size");
  }
  base::StrAppend(&out, " max=", tables_max);
  if (space_amplification_max > 0) base::StrAppend(&out, " space=", space_amplification_max);
  if (window_micros > 0) base::StrAppend(&out, " window=", window_micros / 1'000'000, "s");
  if (!enabled) base::StrAppend(&out, " disabled");
  return out;
}

}  // namespace tholos::sstable

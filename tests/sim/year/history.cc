#include "tests/sim/year/history.h"

#include "absl/strings/str_format.h"

namespace tholos::sim::year {
namespace {

// Whether the replicas of a write at `written` and those of `read` have one in common.
bool LevelsMeet(const Timeline& timeline, Level written, int datacenter, Micros since,
                const Request& read) {
  const bool global = read.level == Level::kQuorum || read.level == Level::kAll;
  if (global && written >= Level::kQuorum) return true;
  // These may be on the damaged node alone.
  if (written <= Level::kLocalQuorum && Overlaps(timeline.damages, since, read.ended)) return false;
  const bool local = read.level == Level::kLocalQuorum;
  switch (written) {
    case Level::kAll:
      return true;
    case Level::kEachQuorum:
      return local && !Overlaps(timeline.replica_losses, since, read.ended);
    case Level::kLocalQuorum:
      return (read.level == Level::kAll || (local && datacenter == read.datacenter)) &&
             !Overlaps(timeline.replica_losses, since, read.ended);
    case Level::kOne:
      return read.level == Level::kAll && !Overlaps(timeline.ring_changes, since, read.ended);
    default:
      return false;
  }
}

}  // namespace

bool Overlaps(const std::vector<Span>& spans, Micros began, Micros ended) {
  for (const Span& span : spans)
    if (span.began <= ended && began <= span.ended) return true;
  return false;
}

// What a read at ALL must see during a repair is on all replicas afterwards.
bool Timeline::MustSee(const Request& earlier, const Request& read) const {
  if (earlier.result != Result::kDone || earlier.ended >= read.began) return false;
  Level level = earlier.level;
  Micros since = earlier.began;
  if (LevelsMeet(*this, level, earlier.datacenter, since, read)) return true;
  for (const Span& span : repairs) {
    if (span.began <= earlier.ended || span.ended >= read.began) continue;
    const Request repair{.level = Level::kAll, .began = span.began, .ended = span.ended};
    if (!LevelsMeet(*this, level, earlier.datacenter, since, repair)) continue;
    level = Level::kAll;
    since = span.began;
  }
  return LevelsMeet(*this, level, earlier.datacenter, since, read);
}

const std::vector<Wipe>& Timeline::WipesOf(const std::string& table) const {
  static const std::vector<Wipe> kNone;
  const auto found = wipes.find(table);
  return found == wipes.end() ? kNone : found->second;
}

std::string TimeText(Micros time) {
  if (time == kNever) return "...";
  return absl::StrFormat("%.6f", static_cast<double>(time - kNewYear) / kSecond);
}

std::string Request::ToString() const {
  constexpr const char* kLevels[] = {"ANY",         "ONE", "LOCAL_QUORUM", "QUORUM",
                                     "EACH_QUORUM", "ALL", "LOCAL_SERIAL", "SERIAL"};
  constexpr const char* kResults[] = {"pending", "done", "not applied", "unknown"};
  return absl::StrFormat("%s to %s n%d epoch %d %s %s -> %s %s", TimeText(began), TimeText(ended),
                         node, epoch, kLevels[static_cast<size_t>(level)], text,
                         kResults[static_cast<size_t>(result)], answer);
}

}  // namespace tholos::sim::year

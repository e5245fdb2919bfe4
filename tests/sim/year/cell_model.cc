#include "tests/sim/year/cell_model.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_format.h"

namespace tholos::sim::year {
namespace {

constexpr Micros kNoFloor = std::numeric_limits<Micros>::min();
// A node that gives several timestamps within one microsecond runs slightly ahead of its clock.
constexpr Micros kTimestampSlack = 1000;

std::optional<int64_t> ValueAt(const Cells& cells, const Cell& cell) {
  const auto found = cells.find(cell);
  return found == cells.end() ? std::nullopt : std::optional(found->second);
}

std::string CellText(const Cell& cell) {
  return absl::StrFormat("row %d, %c[%d]", cell.row, cell.column, cell.element);
}

}  // namespace

void CellModel::Add(CellChange change) {
  if (change.value.has_value()) {
    const Cell cell{change.cells.first_row, change.cells.column, change.cells.element};
    const auto [history, is_new] = cells_.try_emplace(cell);
    for (size_t i = 0; is_new && i < changes_.size(); ++i)
      if (changes_[i].cells.Has(cell)) history->second.changes.push_back(i);
  }
  for (auto& [cell, history] : cells_)
    if (change.cells.Has(cell)) history.changes.push_back(changes_.size());
  changes_.push_back(std::move(change));
}

std::vector<CellModel::Standing> CellModel::StandingsFor(const Request& read) const {
  const Micros error = timeline_.clock_error;
  const std::vector<Wipe>& wipes = timeline_.WipesOf(table_);
  std::vector<Standing> standings(changes_.size());
  for (size_t i = 0; i < changes_.size(); ++i) {
    const CellChange& change = changes_[i];
    const Request& write = *change.request;
    Standing& standing = standings[i];
    const Micros earliest = write.began - error;
    const Micros latest = std::min(write.ended, read.ended) + error;
    // A counter's leader may count an increment after the coordinator has given up.
    const bool open = change.cells.column == 'n' && write.result != Result::kDone;
    const Micros offset = change.just_before ? 1 : 0;
    standing.lowest = change.timestamp.value_or(earliest) - offset;
    standing.highest = open ? kNever : change.timestamp.value_or(latest + kTimestampSlack) - offset;
    standing.possible = write.result != Result::kNotApplied && write.began <= read.ended;
    for (const Wipe& wipe : wipes) {
      if (wipe.IsAfter(write) && wipe.IsBefore(read)) standing.possible = false;
      if (!wipe.IsAfter(read) && !wipe.IsBefore(write)) standing.may_be_wiped = true;
    }
    standing.binds = !standing.may_be_wiped && timeline_.MustSee(write, read);
    if (change.overwritten && standing.binds) standing.possible = false;
    if (change.ttl_seconds == 0) continue;
    // Expiry counts in whole seconds.
    standing.may_have_expired = std::max(read.ended, read.expiry_checked) + error >=
                                earliest + (change.ttl_seconds - 1) * kSecond;
    standing.has_expired = read.began - error > latest + change.ttl_seconds * kSecond;
  }
  return standings;
}

CellModel::Verdict CellModel::Judge(const Request& read, const std::vector<Standing>& standings,
                                    const CellHistory& history, std::optional<int64_t> value,
                                    std::optional<int64_t> only_from) const {
  Micros floor = kNoFloor;
  for (const size_t i : history.changes)
    if (standings[i].binds && standings[i].lowest > floor) floor = standings[i].lowest;
  for (const Seen& seen : history.seen) {
    if (seen.floor <= floor || !timeline_.MustSee(*seen.read, read)) continue;
    if (std::ranges::none_of(seen.changes, [&](size_t i) { return standings[i].may_be_wiped; }))
      floor = seen.floor;
  }
  if (!value.has_value() && floor == kNoFloor) return {.allowed = true};
  Seen news{.floor = kNever};
  for (const size_t i : history.changes) {
    const Standing& standing = standings[i];
    if (!standing.possible || standing.highest < floor) continue;
    const std::optional<int64_t>& written = changes_[i].value;
    const bool explains = value.has_value() ? written == value && !standing.has_expired
                                            : !written.has_value() || standing.may_have_expired ||
                                                  (only_from.has_value() && *written < *only_from);
    if (!explains) continue;
    news.floor = std::min(news.floor, standing.lowest);
    news.changes.push_back(i);
  }
  if (news.changes.empty()) return {};
  if (news.floor <= floor) return {.allowed = true};
  return {.allowed = true, .news = std::move(news)};
}

std::string CellModel::JudgeAll(const Request& read, const CellRange& range, const Cells& found,
                                std::optional<int64_t> only_from,
                                std::map<Cell, Seen>* news) const {
  for (const auto& [cell, value] : found) {
    if (!cells_.contains(cell) || !range.Has(cell))
      return absl::StrFormat("%s is %d, which nobody wrote or asked for", CellText(cell), value);
  }
  const std::vector<Standing> standings = StandingsFor(read);
  for (const auto& [cell, history] : cells_) {
    if (!range.Has(cell)) continue;
    const std::optional<int64_t> value = ValueAt(found, cell);
    Verdict verdict = Judge(read, standings, history, value, only_from);
    if (!verdict.allowed) {
      const std::string what =
          value.has_value()
              ? absl::StrFormat("is %d, which was overwritten, deleted, truncated or refused",
                                *value)
              : "has lost a write that was acknowledged or read";
      return absl::StrFormat("%s %s\n    read: %s%s", CellText(cell), what, read.ToString(),
                             HistoryOf(cell));
    }
    if (news != nullptr && verdict.news.has_value()) news->emplace(cell, *std::move(verdict.news));
  }
  return "";
}

std::string CellModel::Check(const Request& read, const CellRange& range, const Cells& found,
                             std::optional<int64_t> only_from) const {
  return JudgeAll(read, range, found, only_from, nullptr);
}

std::string CellModel::Observe(const RequestPtr& read, const CellRange& range, const Cells& found) {
  std::map<Cell, Seen> news;
  std::string wrong = JudgeAll(*read, range, found, std::nullopt, &news);
  if (!wrong.empty()) return wrong;
  const bool binds =
      read->level != Level::kOne && !Overlaps(timeline_.ring_changes, read->began, read->ended);
  for (auto& [cell, seen] : news) {
    seen.read = read;
    if (!binds) seen.floor = kNoFloor;
    const bool pending = changes_[seen.changes.front()].request->result == Result::kPending;
    if (binds || pending) cells_.at(cell).seen.push_back(std::move(seen));
  }
  return "";
}

std::string CellModel::CheckRefusals() const {
  const auto refused = [this](size_t i) {
    return changes_[i].request->result == Result::kNotApplied;
  };
  for (const auto& [cell, history] : cells_) {
    for (const Seen& seen : history.seen) {
      if (!std::ranges::all_of(seen.changes, refused)) continue;
      return absl::StrFormat("%s showed a write that was then refused as not applied%s",
                             CellText(cell), HistoryOf(cell));
    }
  }
  return "";
}

std::vector<Cell> CellModel::Written(const CellRange& range) const {
  std::vector<Cell> written;
  for (const auto& [cell, history] : cells_)
    if (range.Has(cell)) written.push_back(cell);
  return written;
}

std::vector<bool> CellModel::Allows(const Request& read, const Cells& found) const {
  const std::vector<Standing> standings = StandingsFor(read);
  std::vector<bool> allowed;
  allowed.reserve(cells_.size());
  for (const auto& [cell, history] : cells_)
    allowed.push_back(Judge(read, standings, history, ValueAt(found, cell), std::nullopt).allowed);
  return allowed;
}

std::string CellModel::HistoryOf(const Cell& cell) const {
  constexpr size_t kLinesMax = 16;
  const CellHistory& history = cells_.at(cell);
  std::multimap<Micros, std::string> lines;
  for (const size_t i : history.changes)
    lines.emplace(changes_[i].request->began, changes_[i].request->ToString());
  for (const Seen& seen : history.seen) lines.emplace(seen.read->began, seen.read->ToString());
  for (const Wipe& wipe : timeline_.WipesOf(table_)) {
    lines.emplace(wipe.began,
                  absl::StrFormat("%s to %s the table is emptied at epoch %d", TimeText(wipe.began),
                                  TimeText(wipe.ended), wipe.epoch));
  }
  while (lines.size() > kLinesMax) lines.erase(lines.begin());
  std::string text;
  for (const auto& [time, line] : lines) text += "\n    " + line;
  return text;
}

}  // namespace tholos::sim::year

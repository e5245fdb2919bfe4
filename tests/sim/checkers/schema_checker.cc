#include "tests/sim/checkers/schema_checker.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/errors.h"
#include "base/strings.h"

namespace tholos::sim {

SchemaChecker::Answer SchemaChecker::AnswerOf(const absl::Status& status) {
  if (status.ok()) return Answer::kDone;
  if (absl::IsUnavailable(status)) return Answer::kNotMade;
  const auto error = base::GetRequestError(status);
  if (!error.has_value()) return Answer::kUnknown;
  switch (error->kind) {
    case base::RequestErrorKind::kInvalid:
    case base::RequestErrorKind::kConfig:
    case base::RequestErrorKind::kAlreadyExists:
      return Answer::kRefused;
    case base::RequestErrorKind::kOverloaded:
      return Answer::kNotMade;
    default:
      return Answer::kUnknown;
  }
}

uint64_t SchemaChecker::Begin(const std::string& thing, Kind kind, int value) {
  const uint64_t now = ++moment_;
  things_[thing][now] = {.kind = kind, .value = value, .begin = now};
  return now;
}

void SchemaChecker::End(const std::string& thing, uint64_t change, Answer answer) {
  Change& ended = things_[thing].at(change);
  ended.answer = answer;
  if (answer != Answer::kUnknown) ended.end = ++moment_;
  done_ += answer == Answer::kDone ? 1 : 0;
  answered_ += answer == Answer::kDone || answer == Answer::kRefused ? 1 : 0;
}

std::vector<std::string> SchemaChecker::things() const {
  std::vector<std::string> names;
  for (const auto& [name, changes] : things_) names.push_back(name);
  return names;
}

std::optional<int> SchemaChecker::After(const Change& change, int value) {
  const bool possible = (change.kind == Kind::kCreate) == (value == kAbsent);
  if (change.answer == Answer::kRefused) return possible ? std::nullopt : std::optional(value);
  if (!possible) return std::nullopt;
  return change.kind == Kind::kDrop ? kAbsent : change.value;
}

// Looks for an order, change by change: next may come whatever began before the first end of those
// that are left. Positions that were seen are not looked at again; there are few, since few changes
// are under way at a time.
bool SchemaChecker::Explains(const std::vector<Change>& changes, std::optional<int> value) {
  using Position = std::pair<std::vector<bool>, int>;  // those that were made; the value after them
  std::set<Position> seen;
  std::vector<Position> open = {{std::vector<bool>(changes.size()), kAbsent}};
  for (size_t i = 0; i < changes.size(); ++i)
    open[0].first[i] = changes[i].answer == Answer::kNotMade;
  while (!open.empty()) {
    const Position position = std::move(open.back());
    open.pop_back();
    if (!seen.insert(position).second) continue;
    uint64_t first_end = kNever;
    for (size_t i = 0; i < changes.size(); ++i) {
      if (!position.first[i]) first_end = std::min(first_end, changes[i].end);
    }
    if (first_end == kNever && position.second == value.value_or(position.second)) return true;
    for (size_t i = 0; i < changes.size() && changes[i].begin < first_end; ++i) {
      if (position.first[i]) continue;
      const std::optional<int> after = After(changes[i], position.second);
      if (!after.has_value()) continue;
      Position next = position;
      next.first[i] = true;
      next.second = *after;
      open.push_back(std::move(next));
    }
  }
  return false;
}

std::string SchemaChecker::Describe(const Change& change) {
  static constexpr const char* kKinds[] = {"create", "set", "drop"};
  static constexpr const char* kAnswers[] = {"done", "refused", "not made", "unknown"};
  return base::StrCat(kKinds[static_cast<int>(change.kind)],
                      change.kind == Kind::kDrop ? "" : base::StrCat(" ", change.value), " from ",
                      change.begin, change.end == kNever ? "" : base::StrCat(" to ", change.end),
                      ": ", kAnswers[static_cast<int>(change.answer)]);
}

std::string SchemaChecker::DescribeLast(const std::vector<Change>& changes) {
  constexpr size_t kShown = 12;
  std::string text;
  for (size_t i = changes.size() - std::min(changes.size(), kShown); i < changes.size(); ++i)
    base::StrAppend(&text, "\n    ", Describe(changes[i]));
  return text;
}

std::vector<SchemaChecker::Change> SchemaChecker::AsOf(const std::vector<Change>& changes,
                                                       uint64_t moment) {
  std::vector<Change> known;
  for (const Change& change : changes) {
    if (change.begin > moment) break;
    known.push_back(change);
    if (change.end <= moment || change.answer == Answer::kNotMade) continue;
    known.back().end = kNever;
    known.back().answer = Answer::kUnknown;
  }
  return known;
}

std::optional<std::string> SchemaChecker::Check(const std::string& thing, int value) const {
  std::vector<Change> changes;
  if (const auto it = things_.find(thing); it != things_.end()) {
    for (const auto& [begin, change] : it->second) changes.push_back(change);
  }
  if (Explains(changes, value)) return std::nullopt;
  std::vector<uint64_t> ends;
  for (const Change& change : changes) ends.push_back(change.end);
  std::sort(ends.begin(), ends.end());
  for (const uint64_t end : ends) {
    const std::vector<Change> known = AsOf(changes, end);
    if (end == kNever || Explains(known, std::nullopt)) continue;
    return base::StrCat(thing, ": no order of changes explains the answer of moment ", end,
                        DescribeLast(known));
  }
  return base::StrCat(thing, " is ",
                      value == kAbsent ? "absent" : base::StrCat("there with ", value),
                      " in the end: no order of changes leads to that", DescribeLast(changes));
}

}  // namespace tholos::sim

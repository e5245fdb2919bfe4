#include "tests/sim/checkers/chain_checker.h"

#include <algorithm>
#include <set>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "base/strings.h"

namespace tholos::sim {
namespace {

// "7<5": operation 7 found what 5 had written.
uint64_t NumberOf(std::string_view value) {
  uint64_t number = 0;
  (void)absl::SimpleAtoi(base::ToAbsl(value.substr(0, value.find('<'))), &number);
  return number;
}

bool SawAValue(ChainChecker::Outcome outcome) {
  return outcome == ChainChecker::Outcome::kApplied ||
         outcome == ChainChecker::Outcome::kNotApplied;
}

}  // namespace

uint64_t ChainChecker::Begin(const std::string& key, absl::Duration now, bool plain) {
  registers_[key].operations[next_] = {.began = now, .plain = plain};
  return next_++;
}

std::string ChainChecker::Next(const std::string& key, uint64_t number, const std::string& found) {
  const std::string value = base::StrCat(number, "<", NumberOf(found));
  registers_[key].before[value] = found;
  return value;
}

void ChainChecker::End(const std::string& key, uint64_t number, absl::Duration now, Outcome outcome,
                       const std::string& seen) {
  Operation& operation = registers_[key].operations[number];
  operation.ended = now;
  operation.outcome = outcome;
  operation.seen = seen;
  applied_ += outcome == Outcome::kApplied ? 1 : 0;
  answered_ += SawAValue(outcome) ? 1 : 0;
}

std::vector<std::string> ChainChecker::keys() const {
  std::vector<std::string> keys;
  for (const auto& [key, unused] : registers_) keys.push_back(key);
  return keys;
}

std::vector<std::string> ChainChecker::Check() const {
  std::vector<std::string> wrong;
  for (const auto& [key, checked] : registers_) {
    if (auto what = Check(key, checked)) wrong.push_back(*std::move(what));
  }
  return wrong;
}

std::optional<std::string> ChainChecker::Check(const std::string& key, const Register& checked) {
  const auto wrong = [&](auto... what) { return base::StrCat("register ", key, ": ", what...); };
  // 1. Who follows whom. Every value that somebody saw was written, and each has one successor at most.
  std::map<std::string, std::string> after;
  std::set<std::string> known;
  const auto follow = [&](std::string value) -> std::optional<std::string> {
    while (!value.empty() && known.insert(value).second) {
      const auto before = checked.before.find(value);
      if (before == checked.before.end()) return wrong("'", value, "' was never written");
      const auto [next, is_new] = after.try_emplace(before->second, value);
      if (!is_new) {
        return wrong("both '", next->second, "' and '", value, "' were written over '",
                     before->second, "'");
      }
      value = before->second;
    }
    return std::nullopt;
  };
  for (const auto& [number, operation] : checked.operations) {
    if (!operation.outcome.has_value() || !SawAValue(*operation.outcome)) continue;
    if (auto what = follow(operation.seen)) return what;
    if (*operation.outcome != Outcome::kApplied) continue;
    const std::string written = base::StrCat(number, "<", NumberOf(operation.seen));
    if (auto what = follow(written)) return what;
  }

  // 2. Each operation's place: a change before those who only saw what it has written.
  std::map<std::string, size_t> place;
  size_t places = 0;
  for (std::string value;; value = after[value]) {
    place[value] = places++;
    if (!after.contains(value)) break;
  }
  struct Placed {
    size_t place;
    uint64_t number;
    const Operation* operation;
  };
  std::vector<Placed> order;
  for (const auto& [number, operation] : checked.operations) {
    if (!operation.outcome.has_value()) continue;
    // A change is where its value is, if that is anywhere.
    bool placed = false;
    for (const auto& [value, at] : place) {
      if (value.empty() || NumberOf(value) != number) continue;
      if (*operation.outcome == Outcome::kRefused)
        return wrong("'", value, "' is there, of an operation that was refused");
      if (*operation.outcome == Outcome::kNotApplied)
        return wrong("'", value, "' is there, of an operation that was not applied");
      order.push_back({2 * at, number, &operation});
      placed = true;
    }
    if (placed || *operation.outcome != Outcome::kNotApplied) continue;
    order.push_back({2 * place.at(operation.seen) + 1, number, &operation});
  }

  // 3. Nobody comes behind one that began after he had ended.
  std::sort(order.begin(), order.end(),
            [](const Placed& a, const Placed& b) { return a.place > b.place; });
  const Placed* first_to_end = nullptr;  // of those behind
  const Placed* first_answered = nullptr;
  const auto note = [](const Placed& placed, const Placed** first) {
    if (*first == nullptr || placed.operation->ended < (*first)->operation->ended) *first = &placed;
  };
  for (size_t i = 0; i < order.size();) {
    size_t end = i;
    for (; end < order.size() && order[end].place == order[i].place; ++end) {
      const Operation& operation = *order[end].operation;
      const Placed* first = operation.plain ? first_answered : first_to_end;
      if (first != nullptr && first->operation->ended < operation.began) {
        return wrong("operation ", order[end].number, " saw or left what was there before ",
                     first->number, ", which had ended when it began");
      }
    }
    for (; i < end; ++i) {
      note(order[i], &first_to_end);
      if (*order[i].operation->outcome != Outcome::kUnknown) note(order[i], &first_answered);
    }
  }
  return std::nullopt;
}

}  // namespace tholos::sim

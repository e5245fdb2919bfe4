#include "data/index_places.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

namespace tholos::data {
namespace {

// Whether an answer goes past all of the place.
bool Covers(const IndexMatches& answer, const Position& place) {
  if (!answer.more) return true;
  const Position& end = answer.places.back();
  const bool inside = end.key == place.key && end.clustering.has_value();
  if (inside && !place.clustering.has_value()) return false;
  return end.key == place.key ? !inside || !IsBehind(place, end, answer.reversed)
                              : place.key < end.key;
}

}  // namespace

bool IsBehind(const Position& a, const Position& b, bool reversed) {
  if (const auto order = a.key <=> b.key; std::is_neq(order)) return std::is_gt(order);
  if (!a.clustering.has_value() || !b.clustering.has_value()) return b.clustering < a.clustering;
  return reversed ? *a.clustering < *b.clustering : *b.clustering < *a.clustering;
}

IndexMatches Together(std::vector<IndexMatches> answers) {
  if (answers.size() == 1) return std::move(answers[0]);
  IndexMatches all;
  const Position* end = nullptr;
  for (const IndexMatches& answer : answers) {
    all.reversed |= answer.reversed;
    if (!answer.more) continue;
    all.more = true;
    const Position& last = answer.places.back();
    if (end == nullptr || IsBehind(*end, last, answer.reversed)) end = &last;
  }
  const auto is_before = [&all](const Position& a, const Position& b) {
    return IsBehind(b, a, all.reversed);
  };
  if (end != nullptr) {
    const Position last = *end;
    for (IndexMatches& answer : answers)
      answer.places.erase(std::ranges::upper_bound(answer.places, last, is_before),
                          answer.places.end());
  }
  // Answers are united in pairs, so that a place moves only as often as their number can be halved.
  for (size_t step = 1; step < answers.size(); step *= 2) {
    for (size_t i = 0; i + step < answers.size(); i += 2 * step) {
      std::vector<Position>& first = answers[i].places;
      std::vector<Position>& second = answers[i + step].places;
      if (first == second) continue;
      std::vector<Position> both;
      both.reserve(first.size() + second.size());
      std::ranges::set_union(std::move_iterator(first.begin()), std::move_iterator(first.end()),
                             std::move_iterator(second.begin()), std::move_iterator(second.end()),
                             std::back_inserter(both), is_before);
      first = std::move(both);
    }
  }
  if (!answers.empty()) all.places = std::move(answers[0].places);
  return all;
}

bool HasFewer(const IndexMatches& a, const IndexMatches& b) {
  if (a.more != b.more) return b.more;
  if (!a.more) return a.places.size() < b.places.size();
  return IsBehind(a.places.back(), b.places.back(), a.reversed);
}

IndexMatches Nearest(std::vector<IndexMatches> answers, size_t count) {
  std::vector<std::pair<float, Position>> places;
  IndexMatches all;
  // Behind the last place of an answer that was cut short, that answer lacks places that others have.
  float known_to = -std::numeric_limits<float>::infinity();
  for (IndexMatches& answer : answers) {
    // Nodes below format level 7 may fill an answer without saying that there is more.
    const bool cut = answer.more || answer.places.size() >= count;
    all.more |= cut;
    if (cut && !answer.similarities.empty())
      known_to = std::max(known_to, answer.similarities.back());
    for (size_t i = 0; i < answer.places.size() && i < answer.similarities.size(); ++i) {
      places.emplace_back(answer.similarities[i], std::move(answer.places[i]));
    }
  }
  std::sort(places.begin(), places.end(), [](const auto& a, const auto& b) {
    return a.first != b.first ? a.first > b.first : IsBehind(b.second, a.second);
  });
  for (auto& [similarity, place] : places) {
    const bool known = !all.places.empty() && all.places.back() == place;
    if (known) continue;
    if (all.places.size() == count || similarity < known_to) {
      all.more = true;
      break;
    }
    all.similarities.push_back(similarity);
    all.places.push_back(std::move(place));
  }
  return all;
}

size_t KeepCommon(const IndexMatches& other, std::vector<Position>* places) {
  std::vector<Position> kept;
  kept.reserve(std::min(places->size(), other.places.size()));
  size_t dropped = 0;
  auto at = other.places.begin();
  const auto end = other.places.end();
  for (Position& place : *places) {
    if (!Covers(other, place)) {
      kept.push_back(std::move(place));
      continue;
    }
    while (at != end && at->key < place.key) ++at;
    const auto of_partition = [&](auto one) { return one != end && one->key == place.key; };
    const bool whole = of_partition(at) && !at->clustering.has_value();
    if (whole) {
      kept.push_back(std::move(place));
      continue;
    }
    if (!place.clustering.has_value()) {
      ++dropped;
      for (; of_partition(at); ++at) kept.push_back(*at);
      continue;
    }
    while (of_partition(at) && IsBehind(place, *at, other.reversed)) ++at;
    if (of_partition(at) && at->clustering == place.clustering) {
      kept.push_back(std::move(place));
    } else {
      ++dropped;
    }
  }
  *places = std::move(kept);
  return dropped;
}

}  // namespace tholos::data

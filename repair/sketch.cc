#include "repair/sketch.h"

#include <algorithm>
#include <iterator>

#include "base/coding.h"

namespace tholos::repair {
namespace {

constexpr size_t kCellsPerHash = 4;

// The finalizer of SplitMix64.
uint64_t Remix(uint64_t hash, uint64_t salt) {
  hash += (salt + 1) * 0x9E3779B97F4A7C15;
  hash = (hash ^ (hash >> 30)) * 0xBF58476D1CE4E5B9;
  hash = (hash ^ (hash >> 27)) * 0x94D049BB133111EB;
  return hash ^ (hash >> 31);
}

struct SketchCell {
  uint64_t hashes = 0;
  uint32_t checks = 0;
};

uint32_t CheckOf(uint64_t hash) { return static_cast<uint32_t>(Remix(hash, kCellsPerHash)); }

// Each of a hash's cells lies in a quarter of its own, so no two are the same.
void Toggle(uint64_t hash, std::vector<SketchCell>* cells, std::vector<size_t>* touched = nullptr) {
  const size_t quarter = cells->size() / kCellsPerHash;
  const uint32_t check = CheckOf(hash);
  for (size_t i = 0; i < kCellsPerHash; ++i) {
    const size_t index = i * quarter + (((Remix(hash, i) >> 32) * quarter) >> 32);
    (*cells)[index].hashes ^= hash;
    (*cells)[index].checks ^= check;
    if (touched != nullptr) touched->push_back(index);
  }
}

std::optional<std::vector<uint64_t>> DifferenceOfList(std::span<const uint64_t> own,
                                                      std::string_view list) {
  if (list.size() % 8 != 0) return std::nullopt;
  std::vector<uint64_t> mine(own.begin(), own.end());
  std::vector<uint64_t> theirs(list.size() / 8);
  for (size_t i = 0; i < theirs.size(); ++i) theirs[i] = base::LoadFixed64(&list[8 * i]);
  std::ranges::sort(mine);
  std::ranges::sort(theirs);
  std::vector<uint64_t> difference;
  std::ranges::set_symmetric_difference(mine, theirs, std::back_inserter(difference));
  return difference;
}

}  // namespace

size_t CellsFor(uint64_t differences) { return (differences * 3 / 8 + 5) * kCellsPerHash; }

std::string MakeSketch(std::span<const uint64_t> hashes, size_t cells) {
  std::string sketch;
  if (cells < kCellsPerHash) {
    for (const uint64_t hash : hashes) base::PutFixed64(&sketch, hash);
    return sketch;
  }
  std::vector<SketchCell> table(cells);
  for (const uint64_t hash : hashes) Toggle(hash, &table);
  for (const SketchCell& cell : table) {
    base::PutFixed64(&sketch, cell.hashes);
    base::PutFixed32(&sketch, cell.checks);
  }
  return sketch;
}

std::optional<std::vector<uint64_t>> DifferenceOf(std::span<const uint64_t> own,
                                                  std::string_view sketch, size_t cells) {
  if (cells < kCellsPerHash) return DifferenceOfList(own, sketch);
  if (sketch.size() != cells * kSketchCellBytes) return std::nullopt;
  std::vector<SketchCell> table(cells);
  std::vector<size_t> candidates(cells);
  for (size_t i = 0; i < cells; ++i) {
    const char* const bytes = &sketch[i * kSketchCellBytes];
    table[i] = {base::LoadFixed64(bytes), base::LoadFixed32(bytes + 8)};
    candidates[i] = i;
  }
  for (const uint64_t hash : own) Toggle(hash, &table);
  std::vector<uint64_t> difference;
  while (!candidates.empty() && difference.size() <= cells) {
    const SketchCell cell = table[candidates.back()];
    candidates.pop_back();
    if (cell.checks != CheckOf(cell.hashes)) continue;
    difference.push_back(cell.hashes);
    Toggle(cell.hashes, &table, &candidates);
  }
  const auto is_empty = [](const SketchCell& cell) { return cell.hashes == 0 && cell.checks == 0; };
  if (!std::ranges::all_of(table, is_empty)) return std::nullopt;
  std::ranges::sort(difference);
  return difference;
}

}  // namespace tholos::repair

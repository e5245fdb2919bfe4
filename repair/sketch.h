// Finds the difference between two nodes' sets of hashes, with bytes in proportion to that difference.
//
// A sketch is an invertible Bloom lookup table (Eppstein et al., "What's the Difference?", SIGCOMM 2011).
// Each hash is XORed into four cells, together with a check value. When one node XORs its own hashes into
// the other's sketch, the common ones cancel. A cell that is left with one hash shows it, and removing that
// hash from its other cells uncovers more. 1.5 cells of 12 bytes for each difference almost always suffice.
//
// A Merkle tree over a million rows of which 1 % differ would need 7 round trips and three times the bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace tholos::repair {

inline constexpr size_t kSketchCellBytes = 12;

// Returns the number of cells for about so many differences.
size_t CellsFor(uint64_t differences);

// `cells` comes from CellsFor. With 0 cells the sketch is the list of all hashes.
std::string MakeSketch(std::span<const uint64_t> hashes, size_t cells);

// Returns the sorted hashes that only one side has. Returns nothing if the sketch is too small or malformed.
std::optional<std::vector<uint64_t>> DifferenceOf(std::span<const uint64_t> own,
                                                  std::string_view sketch, size_t cells);

}  // namespace tholos::repair

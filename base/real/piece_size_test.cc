#include "base/real/piece_size.h"

#include "gtest/gtest.h"

namespace tholos::base {
namespace {

// Writes pieces to a disk until their size has settled.
size_t Settle(PieceSize* piece, absl::Duration sync, double megabytes_a_second) {
  for (int i = 0; i < 20; ++i) {
    piece->Took(sync +
                absl::Microseconds(static_cast<double>(piece->bytes()) / megabytes_a_second));
  }
  return piece->bytes();
}

TEST(PieceSize, IsSmallOnlyWhereThatShortensTheWait) {
  const struct {
    absl::Duration sync;
    double megabytes_a_second;
    size_t bytes;
  } kDisks[] = {
      {absl::Microseconds(100), 200, 128 << 10},
      {absl::Microseconds(20), 3000, 1 << 20},
      {absl::Milliseconds(1), 250, 256 << 10},
      {absl::Milliseconds(15), 150, 1 << 20},
  };
  for (const auto& disk : kDisks) {
    PieceSize piece;
    EXPECT_EQ(Settle(&piece, disk.sync, disk.megabytes_a_second), disk.bytes) << disk.sync;
  }
}

TEST(PieceSize, ShrinksWhenTheDiskGetsBusy) {
  PieceSize piece;
  ASSERT_EQ(Settle(&piece, absl::Microseconds(20), 3000), PieceSize::kBytesMax);
  EXPECT_EQ(Settle(&piece, absl::Microseconds(20), 50), PieceSize::kBytesMin);
}

}  // namespace
}  // namespace tholos::base

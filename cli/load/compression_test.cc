#include "cli/load/compression.h"

#include <random>
#include <sstream>

#include "absl/status/statusor.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::cli {
namespace {

using ::testing::HasSubstr;

std::string Compressed(Compression compression, const std::string& text) {
  std::ostringstream out;
  CompressingBuffer buffer(compression, out);
  std::ostream(&buffer) << text;
  buffer.Finish();
  return out.str();
}

absl::StatusOr<std::string> Decompressed(const std::string& bytes, size_t piece = 1000) {
  std::istringstream in(bytes);
  DecompressingReader reader(in);
  std::string text;
  for (size_t before = 0;; before = text.size()) {
    absl::Status status = reader.Read(piece, &text);
    if (!status.ok()) return status;
    if (text.size() < before + piece) return text;
  }
}

std::string RandomDigits(size_t size) {
  std::mt19937 random(7);
  std::string text(size, '\0');
  for (char& c : text) c = static_cast<char>('0' + random() % 10);
  return text;
}

class CompressionTest : public testing::TestWithParam<Compression> {};
INSTANTIATE_TEST_SUITE_P(Formats, CompressionTest,
                         testing::Values(Compression::kGzip, Compression::kZstd));

TEST_P(CompressionTest, RoundTrips) {
  for (const std::string& text : {std::string(), RandomDigits(1000), RandomDigits(200'000)}) {
    const std::string bytes = Compressed(GetParam(), text);
    EXPECT_TRUE(Decompressed(bytes).value() == text) << text.size();
    EXPECT_TRUE(Decompressed(bytes + bytes, 65'536).value() == text + text) << text.size();
    EXPECT_TRUE(Decompressed(text).value() == text) << text.size();
  }
}

TEST_P(CompressionTest, EveryTruncationIsAnError) {
  const std::string bytes = Compressed(GetParam(), RandomDigits(200));
  for (size_t size = 4; size < bytes.size(); ++size) {
    EXPECT_THAT(Decompressed(bytes.substr(0, size)).status().ToString(), HasSubstr("truncated"))
        << size;
  }
  EXPECT_THAT(Decompressed(bytes + "1,a row\n").status().ToString(), HasSubstr("damaged"));
}

// Some bits of a header carry no data.
TEST_P(CompressionTest, NoFlippedBitChangesTheText) {
  const std::string text = RandomDigits(200);
  const std::string bytes = Compressed(GetParam(), text);
  for (size_t at = 4; at < bytes.size(); ++at) {
    std::string damaged = bytes;
    damaged[at] = static_cast<char>(damaged[at] ^ (1 << at % 8));
    EXPECT_EQ(Decompressed(damaged).value_or(text), text) << at;
  }
}

TEST(Compression, FormatsByName) {
  EXPECT_EQ(CompressionOfName("a.csv.GZ"), Compression::kGzip);
  EXPECT_EQ(CompressionOfName("a.zst"), Compression::kZstd);
  EXPECT_EQ(CompressionOfName("a.gz.csv"), Compression::kNone);
}

}  // namespace
}  // namespace tholos::cli

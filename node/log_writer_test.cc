#include "node/log_writer.h"

#include <unistd.h>

#include <array>
#include <string>

#include "gtest/gtest.h"

namespace tholos::node {
namespace {

TEST(LogWriter, DropsWholeLinesWhileNobodyReadsAndKeepsTheOthersInOrder) {
  std::array<int, 2> ends{};
  ASSERT_EQ(pipe(ends.data()), 0);
  LogWriter writer(ends[1]);
  std::string kept;
  size_t dropped = 0;
  for (int i = 0; i < 5000; ++i) {
    const std::string line = std::to_string(i) + std::string(1000, '.') + "\n";
    if (writer.Write(line)) {
      kept += line;
    } else {
      ++dropped;
    }
  }
  EXPECT_GT(dropped, 0);
  EXPECT_GT(kept.size(), LogWriter::kQueueBytesMax / 2);
  EXPECT_FALSE(writer.Flush(absl::Milliseconds(10)));

  std::string got(kept.size(), ' ');
  for (size_t done = 0; done < got.size();)
    done += static_cast<size_t>(read(ends[0], &got[done], got.size() - done));
  EXPECT_TRUE(got == kept);
  ASSERT_TRUE(writer.Flush(absl::InfiniteDuration()));
  EXPECT_EQ(writer.StalledFor(), absl::ZeroDuration());
  for (const int end : ends) close(end);
}

}  // namespace
}  // namespace tholos::node

#include "cli/shell/error_place.h"

#include <algorithm>
#include <cstdint>
#include <vector>

namespace tholos::cli {
namespace {

constexpr size_t kLettersMax = 160;
constexpr size_t kBefore = 60;
constexpr std::string_view kMore = "...";

std::string_view LineOf(std::string_view text, uint32_t line) {
  for (; line > 1; --line) {
    const size_t end = text.find('\n');
    if (end == std::string_view::npos) return "";
    text.remove_prefix(end + 1);
  }
  return text.substr(0, text.find('\n'));
}

bool BeginsLetter(char byte) { return (static_cast<uint8_t>(byte) & 0xC0) != 0x80; }

// Where the letter with this number begins, or the end.
size_t OffsetOf(std::string_view line, size_t letter) {
  for (size_t i = 0; i < line.size(); ++i) {
    if (BeginsLetter(line[i]) && letter-- == 0) return i;
  }
  return line.size();
}

}  // namespace

std::string ShowPlace(std::string_view text, cql::Position place) {
  std::string_view line = LineOf(text, place.line);
  size_t before = place.column - 1;
  std::string shown;
  const size_t letters = static_cast<size_t>(std::ranges::count_if(line, BeginsLetter));
  if (letters > kLettersMax) {
    const size_t first = before > kBefore ? before - kBefore : 0;
    line.remove_prefix(OffsetOf(line, first));
    if (first > 0) {
      shown = kMore;
      before = kBefore + kMore.size();
    }
    const size_t end = OffsetOf(line, kLettersMax);
    shown.append(line.substr(0, end));
    if (end < line.size()) shown.append(kMore);
  } else {
    shown = line;
  }
  return shown + "\n" + std::string(before, ' ') + "^";
}

}  // namespace tholos::cli

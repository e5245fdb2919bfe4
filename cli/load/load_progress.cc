#include "cli/load/load_progress.h"

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"

namespace tholos::cli {
namespace {

constexpr char kMagic[] = "tholos-load-2";

}  // namespace

LoadProgress LoadProgress::Read(const std::string& path) {
  LoadProgress progress;
  std::ifstream in(path);
  std::string magic;
  const bool whole =
      static_cast<bool>(in >> magic >> progress.table_id >> progress.layout >>
                        progress.file_bytes >> progress.records >> progress.complete);
  if (CounterProgress counters; in >> counters.seed >> counters.sent >> counters.sent_since) {
    progress.counters = counters;
  }
  in.clear();
  for (std::string word; in >> word;) {
    const auto takes = [&word](absl::string_view name, uint64_t* number) {
      return absl::StartsWith(word, name) && absl::SimpleAtoi(word.substr(name.size()), number);
    };
    if (word != "nodes" && !takes("contents=", &progress.contents) && !takes("bad=", &progress.bad))
      progress.nodes.push_back(word);
  }
  return whole && magic == kMagic ? progress : LoadProgress();
}

bool LoadProgress::IsOfOtherCluster(const LoadProgress& other) const {
  return !nodes.empty() && !other.nodes.empty() &&
         std::ranges::find_first_of(nodes, other.nodes) == nodes.end();
}

bool LoadProgress::Write(const std::string& path) const {
  std::ofstream out(path + ".tmp", std::ios::trunc);
  out << kMagic << ' ' << table_id << ' ' << layout << ' ' << file_bytes << ' ' << records << ' '
      << complete;
  if (counters.has_value()) {
    out << ' ' << counters->seed << ' ' << counters->sent << ' ' << counters->sent_since;
  }
  if (!nodes.empty()) out << " nodes";
  for (const std::string& node : nodes) out << ' ' << node;
  if (contents != 0) out << " contents=" << contents;
  if (bad != 0) out << " bad=" << bad;
  out << '\n';
  out.close();
  std::error_code error;
  if (out) std::filesystem::rename(path + ".tmp", path, error);
  return out && !error;
}

void SettledRecords::Add(std::span<const uint64_t> records) {
  absl::MutexLock lock(&mutex_);
  for (const uint64_t record : records) {
    if (record < prefix_) continue;
    if (record - prefix_ >= beyond_.size()) beyond_.resize(record - prefix_ + 1);
    beyond_[record - prefix_] = true;
  }
  while (!beyond_.empty() && beyond_.front()) {
    beyond_.pop_front();
    ++prefix_;
  }
}

uint64_t SettledRecords::prefix() const {
  absl::MutexLock lock(&mutex_);
  return prefix_;
}

}  // namespace tholos::cli

#include "cli/load/bad_records.h"

#include <iostream>

#include "absl/strings/str_cat.h"

namespace tholos::cli {
namespace {

constexpr uint64_t kMessagesShown = 20;

}  // namespace

void BadRecords::Add(Kind kind, uint64_t line, std::string_view record,
                     const std::string& message) {
  absl::MutexLock lock(&mutex_);
  const std::string reason =
      message.starts_with("line ") ? message : absl::StrCat("line ", line, ": ", message);
  if (!path_.empty()) {
    if (!file_.is_open()) file_.open(path_, std::ios::app | std::ios::binary);
    std::string kept(record);
    AppendCsvField(format_, reason, true, false, &kept);
    file_ << kept << "\n" << std::flush;
  }
  ++counts_[static_cast<size_t>(kind)];
  const uint64_t shown = counts_[0] + counts_[1];
  if (shown > kMessagesShown) return;
  bar_.Clear();
  std::cerr << reason << "\n";
  if (shown == kMessagesShown) std::cerr << "(further errors are counted only)\n";
}

uint64_t BadRecords::count() const {
  absl::MutexLock lock(&mutex_);
  return counts_[0] + counts_[1];
}

uint64_t BadRecords::count(Kind kind) const {
  absl::MutexLock lock(&mutex_);
  return counts_[static_cast<size_t>(kind)];
}

}  // namespace tholos::cli

// Records that could not be loaded, and why: shown, and kept in a file as they stand, with the reason as
// one more field.
#pragma once

#include <cstdint>
#include <fstream>
#include <string>
#include <string_view>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cli/load/csv.h"
#include "cli/progress.h"

namespace tholos::cli {

// Thread-safe.
class BadRecords {
 public:
  // No file is written if `path` is empty. The bar is cleared before messages.
  BadRecords(std::string path, ProgressBar& bar) : path_(std::move(path)), bar_(bar) {}

  void set_format(const CsvFormat& format) { format_ = format; }

  enum class Kind { kRead, kRefused };  // it is no row; the node did not take it
  // `record` as it stands in the text, without its line end.
  void Add(Kind kind, uint64_t line, std::string_view record, const std::string& message);

  uint64_t count() const;
  uint64_t count(Kind kind) const;

 private:
  const std::string path_;
  CsvFormat format_;
  ProgressBar& bar_;
  mutable absl::Mutex mutex_;
  std::ofstream file_ ABSL_GUARDED_BY(mutex_);
  uint64_t counts_[2] ABSL_GUARDED_BY(mutex_) = {0, 0};
};

}  // namespace tholos::cli

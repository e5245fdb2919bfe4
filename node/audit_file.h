// The audit log (cql/audit.h) as a file of JSON lines:
//
//   {"time":"2026-12-24T10:00:00.123456Z","event":"schema","role":"admin","client":"10.0.0.7",
//    "what":"DROP TABLE shop.orders","outcome":"OK"}
//
// When it is full, FILE becomes FILE.1, that FILE.2, and so on; the oldest goes. Whoever is recorded never
// waits for the disk: lines that it cannot take in time are counted, and a line says how many are missing.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/async/event.h"
#include "base/clock.h"
#include "base/executor.h"
#include "base/file_system.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/mutex.h"
#include "cql/audit.h"

namespace tholos::node {

class AuditFile final : public cql::AuditLog {
 public:
  struct Options {
    std::string path;
    uint64_t bytes_max = 64u << 20;
    uint32_t files_max = 10;
    // KEYSPACE or KEYSPACE:ROLE, with commas between; * is any.
    std::string statements;
  };
  // All outlive it.
  struct Deps {
    const base::Clock& clock;
    base::Loop& loop;  // a background one
    base::FileSystem& fs;
    base::Metrics& metrics;
    base::Log& log;
  };
  // Blocks, as the destructor. Errors name the file.
  static absl::StatusOr<std::unique_ptr<AuditFile>> Open(Options options, Deps deps);
  // What was recorded is written before it returns.
  ~AuditFile() override;

  bool Wants(const cql::auth::Needs& needs, std::string_view role) const override;
  void Record(cql::AuditEvent event) override;

 private:
  struct Wanted {
    std::string resource;  // as it is stored: "data/shop"; empty: any
    std::string role;      // empty: any
  };
  AuditFile(Options options, Deps deps);
  base::Task<absl::Status> OpenFile();
  base::Task<absl::Status> Rotate();
  base::Task<absl::Status> WriteLines(std::string lines);
  base::Task<void> Finish();
  // Until nothing waits. One at a time.
  base::Task<void> WriteWaiting();

  const Options options_;
  const Deps deps_;
  std::vector<Wanted> wanted_;
  base::Counter& lost_total_;

  base::Mutex mutex_;
  std::string waiting_ ABSL_GUARDED_BY(mutex_);
  uint64_t lost_ ABSL_GUARDED_BY(mutex_) = 0;
  bool writing_ ABSL_GUARDED_BY(mutex_) = false;

  base::Event idle_;  // the loop's
  // These belong to whoever writes.
  std::unique_ptr<base::File> file_;  // null: to be opened
  bool opened_ = false;               // once
  uint64_t size_ = 0;
  bool broken_ = false;  // and the log says so
};

}  // namespace tholos::node

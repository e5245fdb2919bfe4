#include "node/audit_file.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "base/async/scope.h"
#include "base/real/block_on.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/auth/permission.h"
#include "cql/json/json.h"

namespace tholos::node {
namespace {

constexpr size_t kWaitingMax = size_t{8} << 20;
constexpr size_t kOutcomeShown = 300;

std::string Line(int64_t wall_micros, const cql::AuditEvent& event) {
  const std::string time = absl::FormatTime("%Y-%m-%dT%H:%M:%E6SZ",
                                            absl::FromUnixMicros(wall_micros), absl::UTCTimeZone());
  const std::string_view outcome =
      event.outcome.ok() ? "OK" : base::ToStd(event.outcome.message()).substr(0, kOutcomeShown);
  return base::StrCat(
      "{\"time\":\"", time, "\",\"event\":\"", event.event,
      "\",\"role\":", cql::QuoteJson(event.role), ",\"client\":", cql::QuoteJson(event.client),
      ",\"what\":", cql::QuoteJson(event.what), ",\"outcome\":", cql::QuoteJson(outcome),
      event.keyspace.empty() ? "" : ",\"keyspace\":" + cql::QuoteJson(event.keyspace), "}\n");
}

}  // namespace

AuditFile::AuditFile(Options options, Deps deps)
    : options_(std::move(options)),
      deps_(deps),
      lost_total_(deps.metrics.AddCounter("tholos_audit_lost_total",
                                          "Lines of the audit log that were not written.")) {
  for (const absl::string_view each : absl::StrSplit(options_.statements, ',', absl::SkipEmpty())) {
    const std::vector<std::string> parts =
        absl::StrSplit(absl::StripAsciiWhitespace(each), absl::MaxSplits(':', 1));
    Wanted& wanted = wanted_.emplace_back();
    if (parts[0] != "*") wanted.resource = cql::auth::Resource::Keyspace(parts[0]).Stored();
    if (parts.size() > 1 && parts[1] != "*") wanted.role = parts[1];
  }
}

absl::StatusOr<std::unique_ptr<AuditFile>> AuditFile::Open(Options options, Deps deps) {
  std::unique_ptr<AuditFile> opened(new AuditFile(std::move(options), deps));
  const absl::Status status = base::BlockOn(deps.loop, opened->OpenFile());
  if (!status.ok()) {
    return absl::Status(status.code(), base::StrCat("audit_log: ", base::ToStd(status.message())));
  }
  opened->opened_ = true;
  return opened;
}

AuditFile::~AuditFile() {
  if (!opened_) return;
  base::BlockOn(deps_.loop, Finish());
}

base::Task<void> AuditFile::Finish() {
  while (true) {
    bool others = false;
    {
      base::MutexLock lock(&mutex_);
      others = writing_;
    }
    if (!others) break;
    co_await idle_.Wait();
  }
  if (file_ != nullptr) (void)co_await file_->Close();
}

base::Task<absl::Status> AuditFile::OpenFile() {
  THOLOS_CO_ASSIGN_OR_RETURN(file_,
                             co_await deps_.fs.Open(options_.path, base::OpenMode::kOpenOrCreate));
  THOLOS_CO_ASSIGN_OR_RETURN(size_, co_await file_->Size());
  co_return absl::OkStatus();
}

base::Task<absl::Status> AuditFile::Rotate() {
  // Without a file the next write opens one; it does not push another old one out.
  const std::unique_ptr<base::File> full = std::move(file_);
  size_ = 0;
  THOLOS_CO_RETURN_IF_ERROR(co_await full->Close());
  const auto name = [&](uint32_t number) {
    return number == 0 ? options_.path : base::StrCat(options_.path, ".", number);
  };
  for (uint32_t number = options_.files_max - 1; number > 0; --number) {
    THOLOS_CO_ASSIGN_OR_RETURN(const bool there, co_await deps_.fs.Exists(name(number - 1)));
    if (there) {
      THOLOS_CO_RETURN_IF_ERROR(co_await deps_.fs.Rename(name(number - 1), name(number)));
    }
  }
  if (options_.files_max == 1) THOLOS_CO_RETURN_IF_ERROR(co_await deps_.fs.Remove(options_.path));
  co_return co_await OpenFile();
}

base::Task<absl::Status> AuditFile::WriteLines(std::string lines) {
  if (file_ == nullptr) {
    THOLOS_CO_RETURN_IF_ERROR(co_await OpenFile());
  } else if (size_ > 0 && size_ + lines.size() > options_.bytes_max) {
    THOLOS_CO_RETURN_IF_ERROR(co_await Rotate());
  }
  THOLOS_CO_RETURN_IF_ERROR(co_await file_->Write(size_, lines));
  size_ += lines.size();
  co_return absl::OkStatus();
}

base::Task<void> AuditFile::WriteWaiting() {
  while (true) {
    std::string lines;
    uint64_t lost = 0;
    {
      base::MutexLock lock(&mutex_);
      lines.swap(waiting_);
      lost = std::exchange(lost_, 0);
      writing_ = !lines.empty() || lost > 0;
      if (!writing_) break;
    }
    const auto count = static_cast<uint64_t>(std::count(lines.begin(), lines.end(), '\n'));
    if (lost > 0) {
      lines += Line(deps_.clock.WallMicros(),
                    {.event = "lost", .what = base::StrCat(lost, " lines are missing here")});
    }
    const absl::Status written = co_await WriteLines(std::move(lines));
    if (!written.ok() && !std::exchange(broken_, true)) {
      deps_.log.Error("audit", base::StrCat("the audit log has gaps from now on: ",
                                            base::ToStd(written.message())));
    } else if (written.ok() && std::exchange(broken_, false)) {
      deps_.log.Info("audit", "the audit log is written again");
    }
    if (!written.ok()) {
      // The next event tries again, and says so.
      lost_total_.Add(count);
      base::MutexLock lock(&mutex_);
      lost_ += lost + count;
      writing_ = false;
      break;
    }
  }
  idle_.Pulse();
}

bool AuditFile::Wants(const cql::auth::Needs& needs, std::string_view role) const {
  return std::any_of(wanted_.begin(), wanted_.end(), [&](const Wanted& wanted) {
    if (!wanted.role.empty() && wanted.role != role) return false;
    return wanted.resource.empty() ||
           std::any_of(needs.all.begin(), needs.all.end(), [&](const cql::auth::Need& need) {
             return std::find(need.granted_on.begin(), need.granted_on.end(), wanted.resource) !=
                    need.granted_on.end();
           });
  });
}

void AuditFile::Record(cql::AuditEvent event) {
  const std::string line = Line(deps_.clock.WallMicros(), event);
  {
    base::MutexLock lock(&mutex_);
    if (waiting_.size() + line.size() > kWaitingMax) {
      ++lost_;
      lost_total_.Add();
      return;
    }
    waiting_ += line;
    if (std::exchange(writing_, true)) return;
  }
  base::SpawnDetached(deps_.loop, WriteWaiting());
}

}  // namespace tholos::node

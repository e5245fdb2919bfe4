#include "cli/backup/backup_job.h"

#include <unistd.h>

#include <filesystem>
#include <iostream>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/time/clock.h"
#include "backup/store.h"
#include "base/real/real_random.h"
#include "base/uuid.h"
#include "cli/json_output.h"
#include "cli/table.h"

namespace tholos::cli {
namespace {

constexpr absl::Duration kRestartWait = absl::Minutes(15);

// Prints each line once, and the progress: in place on a terminal, and otherwise only when the job waits.
class JobPrinter {
 public:
  explicit JobPrinter(JobLines lines) : lines_(lines) {}
  ~JobPrinter() { Clear(); }

  void Print(const v1::BackupJob& job) {
    Clear();
    for (const std::string& line : job.lines()) {
      if (lines_ == JobLines::kWarnings && !line.starts_with("warning")) continue;
      if (printed_.insert(line).second) std::cout << line << '\n' << std::flush;
    }
    if (job.done()) return;
    if (job.phase().starts_with("waiting")) return Note(job.phase());
    if (!terminal_) return;
    std::cerr << job.phase();
    if (job.total_bytes() > 0)
      std::cerr << ": " << FormatBytes(static_cast<double>(job.done_bytes())) << " of "
                << FormatBytes(static_cast<double>(job.total_bytes()));
  }
  void Note(const std::string& text) {
    Clear();
    if (std::exchange(last_note_, text) != text) std::cerr << text << '\n';
  }

 private:
  void Clear() const {
    if (terminal_) std::cerr << "\r\x1b[K";
  }

  const JobLines lines_;
  const bool terminal_ = isatty(STDERR_FILENO) != 0;
  std::set<std::string> printed_;
  std::string last_note_;
};

}  // namespace

absl::StatusOr<absl::Duration> ParseSpan(std::string text) {
  constexpr int64_t kDay = 86'400;
  static const std::map<std::string, int64_t> kUnits = {
      {"s", 1},    {"sec", 1},     {"second", 1},   {"m", 60},
      {"min", 60}, {"minute", 60}, {"h", 3600},     {"hour", 3600},
      {"d", kDay}, {"day", kDay},  {"w", 7 * kDay}, {"week", 7 * kDay}};
  absl::Status refusal = absl::InvalidArgumentError(
      absl::StrCat("'", text, "' is not a span of time such as 30s, 15m, 12h or 7d"));
  text = absl::StrReplaceAll(absl::AsciiStrToLower(text), {{" ", ""}});
  int64_t seconds = 0;
  for (size_t at = 0; at < text.size();) {
    const size_t unit_at = std::min(text.find_first_not_of("0123456789", at), text.size());
    const size_t end = std::min(text.find_first_of("0123456789", unit_at), text.size());
    std::string unit = text.substr(unit_at, end - unit_at);
    if (unit.size() > 2 && unit.ends_with('s')) unit.pop_back();
    uint32_t count = 0;
    if (!kUnits.contains(unit) || !absl::SimpleAtoi(text.substr(at, unit_at - at), &count))
      return refusal;
    seconds += count * kUnits.at(unit);
    if (seconds > 36'500 * kDay) return refusal;
    at = end;
  }
  if (seconds == 0) return refusal;
  return absl::Seconds(seconds);
}

uint32_t SecondsOf(const std::string& option, const std::string& text) {
  const auto span = ParseSpan(text);
  if (!span.ok()) Fail(absl::StrCat(option, ": ", span.status().message()));
  return static_cast<uint32_t>(absl::ToInt64Seconds(*span));
}

std::string ShowSpan(int64_t seconds) {
  const auto two = [](int64_t large, const char* unit, int64_t small, const char* small_unit) {
    return small == 0 ? absl::StrCat(large, unit)
                      : absl::StrCat(large, unit, " ", small, small_unit);
  };
  if (seconds >= 86'400) return two(seconds / 86'400, " d", seconds % 86'400 / 3600, " h");
  if (seconds >= 3600) return two(seconds / 3600, " h", seconds % 3600 / 60, " min");
  return seconds >= 60 ? two(seconds / 60, " min", seconds % 60, " s")
                       : absl::StrCat(seconds, " s");
}

absl::StatusOr<absl::Time> ParseMoment(std::string text, absl::Time now) {
  absl::Status refusal =
      absl::InvalidArgumentError(absl::StrCat("'", text,
                                              "' is not a time such as 2026-12-24T18:30:05Z, "
                                              "'2026-12-24 19:30:05.250+01:00' or '10m ago'"));
  text = absl::AsciiStrToUpper(absl::StripAsciiWhitespace(text));
  if (text.ends_with("AGO")) {
    const auto span = ParseSpan(text.substr(0, text.size() - 3));
    if (!span.ok()) return refusal;
    return now - *span;
  }
  constexpr size_t kDateBytes = 10;
  if (text.size() <= kDateBytes || !absl::ascii_isdigit(text[0])) return refusal;
  if (text[kDateBytes] == ' ') text[kDateBytes] = 'T';
  text = absl::StrReplaceAll(text, {{" ", ""}, {"UTC", "Z"}, {",", "."}});
  for (const char* format :
       {"%Y-%m-%dT%H:%M:%E*S%Ez", "%Y-%m-%dT%H:%M:%E*S", "%Y-%m-%dT%H:%M%Ez", "%Y-%m-%dT%H:%M"})
    if (absl::Time time; absl::ParseTime(format, text, &time, nullptr)) return time;
  return refusal;
}

std::string ShowSecond(int64_t micros) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixMicros(micros), absl::UTCTimeZone());
}

std::string LocationOf(const std::string& text) {
  if (text.empty()) return text;
  std::string location = absl::StrContains(text, ":/") || absl::StartsWithIgnoreCase(text, "s3:")
                             ? text
                             : std::filesystem::absolute(text).lexically_normal().string();
  if (location.starts_with("S3://")) location[0] = 's';
  const auto checked = backup::CheckLocation(location);
  if (!checked.ok()) Fail(std::string(checked.status().message()));
  return *checked;
}

std::string BackupStatusText(const v1::GetBackupStatusResponse& status) {
  ReportJson("backup_status", status);
  std::string text;
  const uint32_t every = status.schedule().every_seconds();
  if (!status.last_id().empty()) {
    absl::StrAppend(&text, "Last backup: ", ShowSpan(status.last_age_seconds()), " ago, ",
                    status.last_id(), " in ", status.last_location(),
                    every != 0 && status.last_age_seconds() > int64_t{2} * every
                        ? ". The next one is OVERDUE\n"
                        : "\n");
  } else if (every != 0) {
    text = "Last backup: none yet\n";
  }
  if (!status.log_shipping_error().empty())
    absl::StrAppend(&text, "This node CANNOT SHIP its commit log: ", status.log_shipping_error(),
                    "\n");
  if (!status.window_error().empty())
    absl::StrAppend(&text, "A restore CANNOT REACH the present: ", status.window_error(), "\n");
  if (!status.restoring().empty()) {
    absl::StrAppend(&text,
                    "Restore under way or interrupted: ", absl::StrJoin(status.restoring(), ", "),
                    " (`tholos backup cancel` ends it)\n");
  }
  return text;
}

std::string AskForBackups(Connection& connection) {
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  v1::GetBackupStatusResponse status;
  return connection.Supports(connection.admin().GetBackupStatus(&context, {}, &status))
             ? BackupStatusText(status)
             : "";
}

absl::Status FollowJob(const GlobalOptions& global, const StartJob& start, JobLines lines) {
  Connection connection(global);
  base::RandomStream random = base::RealRandom().Stream("job");
  v1::GetBackupJobRequest poll;
  poll.set_job_id(base::Uuid::Random(random).ToString());
  JobPrinter printer(lines);
  std::optional<absl::Time> last_answer;
  for (bool running = false;;) {
    grpc::ClientContext context;
    context.set_deadline(absl::ToChronoTime(absl::Now() + global.timeout() + absl::Seconds(1)));
    context.set_wait_for_ready(last_answer.has_value());
    v1::BackupJob job;
    const grpc::Status status = running ? connection.admin().GetBackupJob(&context, poll, &job)
                                        : start(connection.admin(), &context, poll.job_id(), &job);
    if (status.ok() && !job.interrupted()) {
      printer.Print(job);
      ReportJson("job", job);
      if (job.done())
        return job.error().empty() ? absl::OkStatus() : absl::UnknownError(job.error());
      last_answer = absl::Now();
      running = true;
      continue;
    }
    const grpc::StatusCode code = status.error_code();
    const bool away = status.ok() || code == grpc::UNAVAILABLE || code == grpc::DEADLINE_EXCEEDED ||
                      code == grpc::CANCELLED || (running && code == grpc::NOT_FOUND);
    if (!away || !last_answer.has_value() || absl::Now() > *last_answer + kRestartWait)
      return absl::UnknownError(status.ok() ? job.error() : connection.Explain(status));
    printer.Note(absl::StrCat("waiting: node ", connection.target(),
                              ", which runs the job, is away; the job continues when it is back"));
    running = false;
    absl::SleepFor(absl::Milliseconds(500));
  }
}

}  // namespace tholos::cli

#include "tests/sim/isolated_run.h"

#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <map>
#include <string>

#include "absl/container/flat_hash_set.h"
#include "base/check.h"
#include "base/coding.h"
#include "base/strings.h"

namespace tholos::sim {
namespace {

// Sanitizers make a run thirty times slower.
constexpr rlim_t kRunSecondsMax = 1200;

// The child appends records to a file in memory as it goes, so they outlast its end.
enum class Record : uint8_t { kStep, kKind, kNote, kViolation, kPlace, kCounts };

int journal = -1;

void Append(Record kind, std::string_view text) {
  std::string record(1, static_cast<char>(kind));
  base::PutBytes(&record, text);
  THOLOS_CHECK(write(journal, record.data(), record.size()) == std::ssize(record));
}

void NotePlace(std::string_view name) {
  static absl::flat_hash_set<const char*> passed;
  if (passed.insert(name.data()).second) Append(Record::kPlace, name);
}

void NoteStep(const PlanStep& step) {
  if (!step.notes.empty()) return Append(Record::kNote, step.notes.back());
  Append(Record::kStep, step.name);
  Append(Record::kKind, step.kind);
}

[[noreturn]] void RunChild(const RunFunction& run, RunOptions options) {
  const rlimit seconds = {kRunSecondsMax, kRunSecondsMax + 1};
  setrlimit(RLIMIT_CPU, &seconds);
  if (options.notes_places) base::on_seeded_place = NotePlace;
  options.on_step = NoteStep;
  const RunReport report = run(options);
  for (const std::string& violation : report.violations) Append(Record::kViolation, violation);
  const RunCounts counts = static_cast<const RunCounts&>(report);
  Append(Record::kCounts, {reinterpret_cast<const char*>(&counts), sizeof counts});
  std::exit(0);  // A sanitizer looks for leaks here.
}

std::string TakeFile(int file) {
  std::string text(static_cast<size_t>(lseek(file, 0, SEEK_END)), '\0');
  THOLOS_CHECK(pread(file, text.data(), text.size(), 0) == std::ssize(text));
  close(file);
  return text;
}

struct Child {
  uint64_t seed = 0;
  int journal = memfd_create("journal", 0);
  int errors = memfd_create("errors", 0);
};

pid_t Start(const RunFunction& run, const RunOptions& options, const Child& child) {
  THOLOS_CHECK(child.journal >= 0 && child.errors >= 0) << std::strerror(errno);
  std::fflush(nullptr);
  const pid_t process = fork();
  THOLOS_CHECK(process >= 0) << std::strerror(errno);
  if (process != 0) return process;
  journal = child.journal;
  dup2(child.errors, STDERR_FILENO);
  RunChild(run, options);
}

std::string DescribeEnd(int status, const std::string& errors, const std::vector<PlanStep>& plan) {
  constexpr size_t kErrorBytesMax = 8 << 10;
  constexpr size_t kStoryLines = 30;
  std::string text = base::StrCat(
      "aborted (",
      WIFSIGNALED(status) ? strsignal(WTERMSIG(status)) : base::StrCat(WEXITSTATUS(status)),
      "): ", errors.substr(0, kErrorBytesMax), errors.ends_with('\n') ? "" : "\n", "  story:");
  std::vector<std::string> story;
  for (const PlanStep& step : plan) story.insert(story.end(), step.notes.begin(), step.notes.end());
  for (size_t i = story.size() - std::min(story.size(), kStoryLines); i < story.size(); ++i)
    base::StrAppend(&text, "\n    ", story[i]);
  return text;
}

RunReport Finish(const Child& child, int status) {
  RunReport report;
  const std::string records = TakeFile(child.journal);
  for (base::Reader in(records); in.ok() && !in.AtEnd();) {
    const auto kind = static_cast<Record>(in.U8());
    const std::string text(in.Bytes());
    if (kind == Record::kStep) report.plan.push_back({text, ""});
    if (kind == Record::kKind) report.plan.back().kind = text;
    if (kind == Record::kNote) report.plan.back().notes.push_back(text);
    if (kind == Record::kViolation) report.violations.push_back(text);
    if (kind == Record::kPlace) report.places.insert(text);
    if (kind == Record::kCounts && text.size() == sizeof(RunCounts)) {
      RunCounts counts;
      std::memcpy(&counts, text.data(), sizeof counts);
      static_cast<RunCounts&>(report) = counts;
    }
  }
  const std::string errors = TakeFile(child.errors);
  if (status != 0) report.violations.push_back(DescribeEnd(status, errors, report.plan));
  if (status == 0) std::fputs(errors.c_str(), stderr);
  return report;
}

}  // namespace

RunReport RunIsolated(const RunFunction& run, const RunOptions& options) {
  const Child child;
  int status = 0;
  THOLOS_CHECK(waitpid(Start(run, options, child), &status, 0) > 0) << std::strerror(errno);
  return Finish(child, status);
}

void RunIsolatedSeeds(const RunFunction& run, RunOptions first, uint64_t seeds, uint64_t jobs,
                      const std::function<void(uint64_t seed, const RunReport&)>& done) {
  std::map<pid_t, Child> running;
  while (seeds > 0 || !running.empty()) {
    for (; seeds > 0 && running.size() < jobs; --seeds, ++first.seed) {
      const Child child{.seed = first.seed};
      running.emplace(Start(run, first, child), child);
    }
    int status = 0;
    const auto ended = running.extract(wait(&status));
    THOLOS_CHECK(!ended.empty()) << std::strerror(errno);
    done(ended.mapped().seed, Finish(ended.mapped(), status));
  }
}

}  // namespace tholos::sim

// tholos-sim: whole clusters in one thread, one seed each.
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cinttypes>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <sstream>
#include <string>

#include "absl/strings/str_join.h"
#include "absl/synchronization/mutex.h"
#include "base/check.h"
#include "base/strings.h"
#include "tests/sim/isolated_run.h"
#include "tests/sim/mutants.h"
#include "tests/sim/replay.h"
#include "tests/sim/workloads/scale.h"
#include "tests/sim/workloads/workload.h"
#include "tests/sim/year/features.h"

namespace tholos::sim {

namespace {

struct Options {
  uint64_t first = 1;
  uint64_t seeds = 1000;
  uint64_t jobs = 1;
  std::vector<uint64_t> only;
  std::string workload = "auto";
  bool trace = false;
  bool history = false;
  bool list_features = false;
  std::vector<std::string> with;
  std::vector<std::string> without;
  bool mutants = false;
  bool print_plan = false;
  std::string replay;
  bool shrink = false;
  uint64_t schedules = 1;
  bool all_mutants = false;
  std::vector<std::string> only_mutants;
  uint64_t mutant_seeds_max = 500;
  std::vector<int> scale;
  std::string plans;
  bool places = false;
};

RunReport Run(const Options& options, RunOptions run) {
  run.with = options.with;
  run.without = options.without;
  return RunNamed(options.workload, run);
}

std::string FlagText(const std::string& flag, const std::vector<std::string>& values) {
  return values.empty() ? "" : " " + flag + " " + absl::StrJoin(values, ",");
}

int PrintFeatures() {
  for (const year::FeatureInfo& info : year::AllFeatures()) {
    std::printf("%-20s %3.0f %%  %s\n", std::string(info.name).c_str(), 100 * info.share,
                std::string(info.what).c_str());
  }
  return 0;
}

void PrintViolations(const RunReport& report, uint64_t seed) {
  for (const std::string& violation : report.violations) {
    std::printf("seed %" PRIu64 ": %s\n", seed, violation.c_str());
  }
}

// The second run must take the same steps.
RunReport RunTwice(const Options& options, const RunOptions& run) {
  RunReport report = Run(options, run);
  const RunReport again = Run(options, {.seed = run.seed});
  if (again.trace_hash != report.trace_hash || again.steps != report.steps)
    report.violations.push_back(base::StrCat("replay differs: trace ", absl::Hex(report.trace_hash),
                                             " and ", absl::Hex(again.trace_hash)));
  return report;
}

// Only a plan is made in a process of its own, so that a debugger can follow the others.
int RunOne(const Options& options, uint64_t seed) {
  if (options.print_plan) {
    const RunPlan plan{.workload = options.workload,
                       .seed = seed,
                       .steps = RunIsolated(std::bind_front(Run, options), {.seed = seed}).plan};
    std::printf("%s", plan.ToText().c_str());
    return 0;
  }
  const RunReport report = RunTwice(
      options, {.seed = seed, .print_trace = options.trace, .print_history = options.history});
  PrintViolations(report, seed);
  std::printf("seed %" PRIu64 ": trace %016" PRIx64 ", %" PRIu64
              " steps, %.1f virtual seconds, %" PRIu64 " writes acknowledged, %" PRIu64
              " observations, %" PRIu64 " of shared reads, %" PRIu64
              " faults, well after %.1f s, %s\n",
              seed, report.trace_hash, report.steps, report.virtual_seconds, report.acknowledged,
              report.reads, report.shared_reads, report.faults, report.healing_seconds,
              report.violations.empty() ? "no violation" : "VIOLATION");
  return report.violations.empty() ? 0 : 1;
}

// Each plan is on disk before the first is shrunk, which can take long.
void KeepFindings(const Options& options, const std::vector<RunPlan>& findings) {
  constexpr size_t kShrunkMax = 8;
  const auto write = [&options](const RunPlan& plan) {
    const std::string path =
        base::StrCat(options.plans, "/", plan.workload, "-", plan.seed, ".plan");
    THOLOS_CHECK(std::ofstream(path) << plan.ToText() << std::flush) << "cannot write " << path;
    return path;
  };
  for (const RunPlan& plan : findings) write(plan);
  for (size_t i = 0; i < findings.size(); ++i) {
    const RunPlan plan =
        i < kShrunkMax ? Shrunk(findings[i], 1).value_or(findings[i]) : findings[i];
    std::printf("%s has %zu steps: %s\n", write(plan).c_str(), plan.steps.size(),
                plan.expect.c_str());
  }
}

int RunMany(const Options& options) {
  constexpr uint64_t kReplayed = 3;
  const auto run = [&options](const RunOptions& each) {
    return each.seed < options.first + kReplayed ? RunTwice(options, each) : Run(options, each);
  };
  RunCounts totals;
  std::vector<RunPlan> findings;
  std::map<std::string, uint64_t> places;
  const auto done = [&](uint64_t seed, const RunReport& report) {
    totals.acknowledged += report.acknowledged;
    totals.reads += report.reads;
    totals.shared_reads += report.shared_reads;
    totals.faults += report.faults;
    totals.virtual_seconds += report.virtual_seconds;
    totals.healing_seconds = std::max(totals.healing_seconds, report.healing_seconds);
    for (const std::string& place : report.places) ++places[place];
    if (report.violations.empty()) return;
    findings.push_back({.workload = options.workload, .seed = seed, .steps = report.plan});
    PrintViolations(report, seed);
    std::printf("  replay it with: ./tests/run sim --workload %s --seed %" PRIu64 "%s%s\n",
                options.workload.c_str(), seed, FlagText("--with", options.with).c_str(),
                FlagText("--without", options.without).c_str());
  };
  const auto start = std::chrono::steady_clock::now();
  RunIsolatedSeeds(run, {.seed = options.first, .notes_places = options.places}, options.seeds,
                   options.jobs, done);
  const double seconds =
      std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
  for (const auto& [place, seeds] : places)
    std::printf("place %s %" PRIu64 "\n", place.c_str(), seeds);
  if (!options.plans.empty()) KeepFindings(options, findings);
  std::printf("%" PRIu64 " seeds, %zu with violations; %" PRIu64 " writes acknowledged, %" PRIu64
              " observations, %" PRIu64 " of shared reads, %" PRIu64
              " faults, well again after %.1f s at most, %.0f virtual seconds in %.0f s\n",
              options.seeds, findings.size(), totals.acknowledged, totals.reads,
              totals.shared_reads, totals.faults, totals.healing_seconds, totals.virtual_seconds,
              seconds);
  return findings.empty() ? 0 : 1;
}

std::vector<std::string> WorkloadNames() {
  std::vector<std::string> names = {"auto"};
  for (const NamedWorkload& workload : Workloads()) names.emplace_back(workload.name);
  return names;
}

#ifdef THOLOS_SEEDED_BUGS
constexpr bool kHasSeededBugs = true;
#else
constexpr bool kHasSeededBugs = false;
#endif

// This program has no seeded bugs; the one beside it has.
int RunWithSeededBugs(char** argv) {
  const std::string program =
      std::filesystem::read_symlink("/proc/self/exe").parent_path() / "tholos-mutants";
  execv(program.c_str(), argv);
  std::fprintf(stderr, "cannot run %s: %s; ./tests/run mutants builds it\n", program.c_str(),
               std::strerror(errno));
  return 2;
}

int RunPlanFile(const Options& options, char** argv) {
  std::ostringstream text;
  text << std::ifstream(options.replay).rdbuf();
  absl::StatusOr<RunPlan> plan = RunPlan::Parse(text.str());
  if (plan.ok() && std::ranges::count(WorkloadNames(), plan->workload) == 0)
    plan = absl::InvalidArgumentError("there is no workload " + plan->workload);
  if (plan.ok() && !plan->mutant.empty() && std::ranges::count(MutantNames(), plan->mutant) == 0)
    plan = absl::InvalidArgumentError("there is no mutant " + plan->mutant);
  if (!plan.ok()) {
    std::fprintf(stderr, "%s: %s\n", options.replay.c_str(),
                 std::string(plan.status().message()).c_str());
    return 2;
  }
  if (!plan->mutant.empty() && !kHasSeededBugs) return RunWithSeededBugs(argv);
  if (options.shrink) return PrintShrunkPlan(*plan, options.schedules);
  return ReplayPlan(*plan, options.schedules,
                    {.print_trace = options.trace, .print_history = options.history});
}

}  // namespace
}  // namespace tholos::sim

int main(int argc, char** argv) {
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  tholos::sim::Options options;
  CLI::App app{"Runs whole clusters under the deterministic simulator"};
  app.add_option("--first", options.first, "The first seed")->capture_default_str();
  app.add_option("--seeds", options.seeds, "How many seeds")->capture_default_str();
  app.add_option("--jobs", options.jobs, "Processes that share the seeds")
      ->check(CLI::Range(1, 256))
      ->capture_default_str();
  app.add_option("--seed", options.only, "This seed alone, twice, comparing the traces");
  app.add_option("--workload", options.workload, "One workload; auto: by the seed")
      ->check(CLI::IsMember(tholos::sim::WorkloadNames()))
      ->capture_default_str();
  app.add_flag("--trace", options.trace, "Prints every step (with --seed)");
  app.add_option("--with", options.with, "Features of the year workload that every seed has")
      ->delimiter(',')
      ->check(CLI::IsMember(tholos::sim::year::FeatureNames()));
  app.add_option("--without", options.without, "Features of the year workload that no seed has")
      ->delimiter(',')
      ->check(CLI::IsMember(tholos::sim::year::FeatureNames()));
  app.add_flag("--features", options.list_features,
               "Lists the features of the year workload, and the share of seeds that has each");
  app.add_flag("--history", options.history,
               "Prints every request and action of the year workload (with --seed)");
  app.add_flag("--all", options.all_mutants,
               "Also runs the seeded bugs that take long to find (with --mutants)");
  app.add_flag("--plan", options.print_plan, "Prints the features, faults and commands of the run")
      ->needs("--seed");
  app.add_option("--replay", options.replay, "Runs the plan in this file")
      ->check(CLI::ExistingFile)
      ->excludes("--seed", "--workload", "--with", "--without");
  app.add_flag("--shrink", options.shrink, "Prints a shorter plan with the same violation")
      ->needs("--replay");
  app.add_option("--schedules", options.schedules, "Tries each plan under so many schedules")
      ->check(CLI::PositiveNumber)
      ->needs("--replay")
      ->capture_default_str();
  app.add_option("--plans", options.plans, "Shrinks each finding to a plan in this directory")
      ->check(CLI::ExistingDirectory);
  app.add_flag("--places", options.places,
               "Counts the seeds that pass the place of each seeded bug");
  app.add_flag("--mutants", options.mutants, "Runs the seeded bugs until each is found");
  app.add_option("--mutant", options.only_mutants, "These of the seeded bugs alone")
      ->delimiter(',')
      ->check(CLI::IsMember(tholos::sim::MutantNames()))
      ->excludes("--plan", "--replay");
  app.add_option("--mutant-seeds-max", options.mutant_seeds_max,
                 "Gives a mutant up after so many seeds")
      ->capture_default_str();
  app.add_option("--scale", options.scale,
                 "Measures clusters of so many nodes: what gossip and the metadata log cost")
      ->delimiter(',')
      ->check(CLI::Range(3, 250));
  CLI11_PARSE(app, argc, argv);
  if (options.list_features) return tholos::sim::PrintFeatures();
  if (!options.replay.empty()) return tholos::sim::RunPlanFile(options, argv);
  if (!options.scale.empty()) return tholos::sim::PrintScale(options.scale, options.first);
  const bool runs_mutants = options.mutants || !options.only_mutants.empty();
  if ((runs_mutants || options.places) && !tholos::sim::kHasSeededBugs)
    return tholos::sim::RunWithSeededBugs(argv);
  if (runs_mutants) {
    return tholos::sim::RunMutants({options.first, options.mutant_seeds_max,
                                    static_cast<int>(options.jobs), options.only_mutants,
                                    options.with, options.without, options.all_mutants});
  }
  int result = 0;
  for (uint64_t seed : options.only) result |= tholos::sim::RunOne(options, seed);
  return options.only.empty() ? tholos::sim::RunMany(options) : result;
}

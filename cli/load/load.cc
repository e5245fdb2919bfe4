// tholos load: CSV files with a header, or JSON lines, into a table.
#include <CLI/CLI.hpp>
#include <iostream>
#include <limits>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cli/connection.h"
#include "cli/interrupt.h"
#include "cli/load/copy.h"
#include "cli/load/copy_options.h"
#include "cli/load/row_loader.h"
#include "cli/options.h"
#include "cli/table.h"

namespace tholos::cli {
namespace {

struct Arguments {
  std::string table;
  std::vector<std::string> files;
  std::string with;  // options of COPY FROM
  std::string consistency = "QUORUM";
  std::optional<int> in_flight;
  bool again = false;
};

// What COPY FROM does with the same options, so that both read a file in one way.
LoadOptions OptionsOf(const Arguments& arguments) {
  const size_t dot = arguments.table.find('.');
  if (dot == std::string::npos) {
    Fail(absl::StrCat("there is no table ", arguments.table, " (give it as KEYSPACE.TABLE)"));
  }
  const TableName table = {arguments.table.substr(0, dot), arguments.table.substr(dot + 1)};
  const absl::StatusOr<std::vector<ShellWord>> words = SplitShellWords(
      absl::StrCat("COPY t FROM STDIN", arguments.with.empty() ? "" : " WITH ", arguments.with));
  if (!words.ok()) Fail(absl::StrCat("--with: ", words.status().message()));
  absl::StatusOr<CopyCommand> command = ParseCopy(*words);
  if (!command.ok()) Fail(absl::StrCat("--with: ", command.status().message()));
  command->table = table;
  LoadOptions defaults = LoadDefaultsOf(*command);
  defaults.max_errors = std::numeric_limits<uint64_t>::max();
  defaults.header = true;
  defaults.takes_captions = false;  // The first line may be a row.
  defaults.bad_file.clear();        // each file has its own
  std::string notes;
  absl::StatusOr<LoadOptions> options = LoadOptionsOf(*command, std::move(defaults), &notes);
  if (!options.ok()) Fail(absl::StrCat("--with: ", options.status().message()));
  std::cerr << notes;
  options->consistency = arguments.consistency;
  if (arguments.in_flight) options->in_flight = *arguments.in_flight;
  options->again = arguments.again;
  options->once = true;
  options->interrupted = Interrupted;
  return *std::move(options);
}

// What to say of rows that were not loaded, or nothing.
std::string LoadFile(const GlobalOptions& global, Connection& connection,
                     const Arguments& arguments, const std::string& path, LoadOptions options,
                     uint64_t* rows_left) {
  if (options.bad_file.empty()) options.bad_file = BadFileOf(path, options.table);
  const absl::StatusOr<LoadReport> report = LoadPath(global, connection, path, options);
  if (!report.ok()) Fail(std::string(report.status().message()));
  if (*rows_left != LoadOptions().max_rows)
    *rows_left -= std::min(*rows_left, RowsTaken(*report, options));
  if (report->loaded_before) {
    std::cout << path << " is loaded into " << arguments.table << " already ("
              << FormatCount(report->resumed_after) << " rows); --again loads it once more\n";
    return "";
  }
  std::cout << (options.may_be_empty ? path + ": " : "")
            << RowsPerSecond(report->loaded, report->seconds) << "\n";
  const std::string resume =
      IsStream(path) ? ""
                     : absl::StrCat("; the same command", options.again ? " without --again" : "",
                                    " resumes from there");
  if (report->interrupted) Fail("interrupted" + resume);
  if (report->too_many_errors) {
    Fail(absl::StrCat("more than ", report->errors_max, " bad rows, kept in ", options.bad_file,
                      " with the reasons", resume));
  }
  if (report->bad == 0) return "";
  return absl::StrCat(FormatCount(report->bad), report->bad == 1 ? " row was" : " rows were",
                      " not loaded, kept in ", options.bad_file, " with the reasons");
}

void Load(const GlobalOptions& global, const Arguments& arguments) {
  LoadOptions options = OptionsOf(arguments);
  Connection connection(global);
  CatchInterrupts();
  std::vector<std::string> complaints;
  std::vector<std::string> paths;
  for (const std::string& names : arguments.files) {
    const absl::StatusOr<std::vector<std::string>> files =
        FindFiles(names == "-" ? "/dev/stdin" : names);
    if (!files.ok()) Fail(std::string(files.status().message()));
    paths.insert(paths.end(), files->begin(), files->end());
  }
  LeaveOutOwnFiles(&paths);
  if (paths.empty()) Fail("these are only the progress files of an earlier load");
  SetOptionsOfParts(paths, !options.bad_file.empty(), &options);
  for (const std::string& file : paths) {
    std::string complaint =
        LoadFile(global, connection, arguments, file, options, &options.max_rows);
    options.keeps_bad_file = !options.bad_file.empty();
    if (!complaint.empty()) complaints.push_back(std::move(complaint));
    if (options.max_rows == 0) break;
  }
  if (!complaints.empty()) Fail(absl::StrJoin(complaints, "\n"));
}

}  // namespace

void AddLoad(CLI::App& app, GlobalOptions& global) {
  auto options = std::make_shared<Arguments>();
  CLI::App* command =
      app.add_subcommand("load", "Loads CSV with a header, or JSON lines, into a table");
  command->add_option("--table", options->table, "KEYSPACE.TABLE")->required();
  command
      ->add_option("file", options->files,
                   "Files, patterns or pipes, plain or in gzip or zstd; - is standard input")
      ->required();
  command->add_option("--with", options->with,
                      "Options of COPY FROM, as \"DELIMITER = ';' AND ENCODING = 'windows-1252'\"");
  command->add_option("--consistency", options->consistency, "Consistency level")
      ->capture_default_str();
  command
      ->add_option("--in-flight", options->in_flight,
                   "Maximum number of rows in flight (4096 in batches, or 512 single ones)")
      ->check(CLI::Range(1, 100000));
  command->add_flag("--again", options->again,
                    "Starts from the first row, whatever was loaded before");
  command->callback([&global, options] { Load(global, *options); });
}

}  // namespace tholos::cli

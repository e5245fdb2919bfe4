#include "cli/load/copy.h"

#include <glob.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <memory>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/digest.h"
#include "base/status_macros.h"
#include "cli/interrupt.h"
#include "cli/load/compression.h"
#include "cli/load/copy_options.h"
#include "cli/load/load_progress.h"
#include "cli/table.h"

namespace tholos::cli {
namespace {

// The files of a COPY TO: 'file', and 'file.1', 'file.2' ... where they have a limit. Whoever sees one
// sees all of it. The suffix of the first name decides whether they are compressed.
class OutputFiles {
 public:
  explicit OutputFiles(std::string path)
      : path_(std::move(path)), suffix_(IsStream(path_) ? "" : ".partial") {}
  ~OutputFiles() {
    if (suffix_.empty()) return;
    std::error_code ignored;
    for (const std::string& path : partial_) std::filesystem::remove(path + suffix_, ignored);
  }

  absl::StatusOr<std::ostream*> Next() {
    THOLOS_RETURN_IF_ERROR(Close());
    partial_.push_back(partial_.empty() ? path_ : absl::StrCat(path_, ".", partial_.size()));
    out_.open(partial_.back() + suffix_,
              (suffix_.empty() ? std::ios::app : std::ios::trunc) | std::ios::binary);
    if (!out_) return absl::InvalidArgumentError(CannotOpen("write", partial_.back() + suffix_));
    const Compression compression = CompressionOfName(path_);
    if (compression == Compression::kNone) return &out_;
    compressed_.rdbuf(&compressor_.emplace(compression, out_));
    return &compressed_;
  }

  // Gives them their names.
  absl::Status Finish() {
    THOLOS_RETURN_IF_ERROR(Close());
    if (suffix_.empty()) return absl::OkStatus();
    for (const std::string& path : partial_) {
      std::error_code error;
      std::filesystem::rename(path + suffix_, path, error);
      if (error) {
        return absl::InternalError(
            absl::StrCat("cannot rename ", path, suffix_, ": ", error.message()));
      }
    }
    const std::string next = absl::StrCat(path_, ".", partial_.size());
    if (std::error_code error; std::filesystem::exists(next, error))
      std::cerr << "warning: " << next
                << " is not part of this export. Remove it and those after it before you load the "
                   "files by a pattern\n";
    return absl::OkStatus();
  }
  std::string Names() const { return absl::StrJoin(partial_, ", "); }

 private:
  absl::Status Close() {
    if (!out_.is_open()) return absl::OkStatus();
    if (compressor_.has_value()) compressor_->Finish();
    out_.close();
    return out_ ? absl::OkStatus()
                : absl::DataLossError(absl::StrCat("cannot write ", partial_.back(), suffix_));
  }

  const std::string path_;
  const std::string
      suffix_;  // until the files are complete; none for a pipe, which must not be replaced
  std::vector<std::string> partial_;
  std::ofstream out_;
  std::optional<CompressingBuffer> compressor_;
  std::ostream compressed_{nullptr};
};

absl::Status CopyTo(const GlobalOptions& global, Connection& connection, const CopyCommand& command,
                    const std::string& consistency, std::ostream* standard) {
  std::string notes;
  THOLOS_ASSIGN_OR_RETURN(ExportOptions options, ExportOptionsOf(command, &notes));
  std::cerr << notes;
  options.consistency = consistency;
  options.interrupted = Interrupted;
  if (!command.file) {
    options.shows_progress = false;  // it would be among the rows
    options.rows_per_output = 0;
    THOLOS_ASSIGN_OR_RETURN(const ExportReport report,
                            ExportRows(global, connection, *standard, options));
    return report.interrupted ? absl::CancelledError("interrupted") : absl::OkStatus();
  }
  const bool is_stream = IsStream(*command.file);
  if (is_stream) options.rows_per_output = 0;
  OutputFiles files(*command.file);
  options.next_output = [&files] { return files.Next(); };
  THOLOS_ASSIGN_OR_RETURN(std::ostream* const out, files.Next());
  THOLOS_ASSIGN_OR_RETURN(const ExportReport report, ExportRows(global, connection, *out, options));
  if (report.interrupted)
    return absl::CancelledError(is_stream ? "interrupted" : "interrupted; nothing was written");
  THOLOS_RETURN_IF_ERROR(files.Finish());
  (is_stream ? std::cerr : std::cout)
      << RowsPerSecond(report.rows, report.seconds) << ", written to " << files.Names() << "\n";
  return absl::OkStatus();
}

std::string HowMany(uint64_t rows) {
  return absl::StrCat(FormatCount(rows), rows == 1 ? " row was" : " rows were");
}

std::string ProgressFileOf(const std::string& path) { return path + ".tholos-load"; }

// Each input keeps its progress until all are loaded, so that an interrupted COPY goes on in the middle:
// rows of the first inputs must not come again, over newer ones.
absl::Status CopyFrom(const GlobalOptions& global, Connection& connection,
                      const CopyCommand& command, const std::string& consistency,
                      std::istream* standard) {
  std::string notes;
  THOLOS_ASSIGN_OR_RETURN(LoadOptions options, LoadOptionsOf(command, &notes));
  std::cerr << notes;
  options.consistency = consistency;
  options.interrupted = Interrupted;
  std::vector<std::optional<std::string>> inputs(1);
  std::vector<std::string> paths;
  if (command.file) {
    THOLOS_ASSIGN_OR_RETURN(paths, FindFiles(*command.file));
    LeaveOutOwnFiles(&paths);
    inputs.assign(paths.begin(), paths.end());
  }
  if (inputs.size() > 1) {
    options.once = true;
    options.together = absl::StrJoin(paths, "\n");
  }
  const bool own_bad_files =
      command.file && options.bad_file == BadFileOf(command.file, command.table);
  SetOptionsOfParts(paths, !own_bad_files, &options);
  uint64_t bad = 0;
  std::vector<std::string> kept;
  for (const std::optional<std::string>& path : inputs) {
    if (path && own_bad_files) options.bad_file = BadFileOf(path, command.table);
    THOLOS_ASSIGN_OR_RETURN(const LoadReport report,
                            path ? LoadPath(global, connection, *path, options)
                                 : LoadRows(global, connection, *standard, options));
    std::cout << (inputs.size() > 1 ? *path + ": " : "")
              << (report.loaded_before ? "loaded before"
                                       : RowsPerSecond(report.loaded, report.seconds))
              << "\n";
    const std::string resume = path && !IsStream(*path) ? "; the same COPY resumes from there" : "";
    if (report.interrupted) return absl::CancelledError("interrupted" + resume);
    if (report.too_many_errors) {
      return absl::InvalidArgumentError(absl::StrCat("more than ", report.errors_max,
                                                     " bad rows, kept in ", options.bad_file,
                                                     " with the reasons", resume));
    }
    options.max_rows -= std::min(options.max_rows, RowsTaken(report, options));
    options.keeps_bad_file = !own_bad_files;
    bad += report.bad;
    if (report.bad > 0 && (kept.empty() || own_bad_files)) kept.push_back(options.bad_file);
  }
  // Done: the next COPY of these files starts from their first rows.
  std::error_code ignored;
  for (const std::string& path : paths) std::filesystem::remove(ProgressFileOf(path), ignored);
  if (bad == 0) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(HowMany(bad), " not loaded, kept in ",
                                                 absl::StrJoin(kept, ", "), " with the reasons"));
}

// Unlike the modification time, this is not kept by `mv` and `cp -p`.
absl::Time ChangeTimeOf(const std::string& path) {
  struct stat status{};
  return stat(path.c_str(), &status) == 0 ? absl::TimeFromTimespec(status.st_ctim)
                                          : absl::InfinitePast();
}

}  // namespace

absl::StatusOr<LoadReport> LoadPath(const GlobalOptions& global, Connection& connection,
                                    const std::string& path, LoadOptions options) {
  std::ifstream file(path, std::ios::binary);
  if (!file) return absl::InvalidArgumentError(CannotOpen("read", path));
  options.may_be_empty &= !IsStream(path);  // An empty pipe comes from a command that has failed.
  if (!IsStream(path)) {
    std::error_code error;
    options.file_bytes = std::filesystem::file_size(path, error);
    if (error) {
      return absl::InvalidArgumentError(absl::StrCat("cannot read ", path, ": ", error.message()));
    }
    options.progress_file = ProgressFileOf(path);
    options.file_changed = ChangeTimeOf(path) > ChangeTimeOf(options.progress_file);
    base::Digest64 digest;
    for (std::string part(1 << 20, '\0'); file;) {
      if (options.interrupted()) return LoadReport{.interrupted = true};
      const bool is_first = file.tellg() == 0;
      const auto bytes = static_cast<size_t>(file.read(part.data(), std::ssize(part)).gcount());
      // The time in a gzip header is not part of the contents.
      if (is_first && part.starts_with("\x1f\x8b")) part.replace(4, 4, 4, '\0');
      digest.Add({part.data(), bytes});
    }
    if (!file.eof()) return absl::InvalidArgumentError(CannotOpen("read", path));
    options.file_hash = digest.value();
    file.clear();
    file.seekg(0);
  }
  absl::StatusOr<LoadReport> report = LoadRows(global, connection, file, options);
  if (report.ok()) return report;
  return absl::Status(report.status().code(), absl::StrCat(path, ": ", report.status().message()));
}

absl::StatusOr<std::vector<std::string>> FindFiles(const std::string& names) {
  std::error_code ignored;
  if (std::filesystem::exists(names, ignored)) return std::vector<std::string>{names};
  std::vector<std::string> files;
  for (const absl::string_view each : absl::StrSplit(names, ',', absl::SkipWhitespace())) {
    const std::string name(absl::StripAsciiWhitespace(each));
    glob_t found{};
    if (glob(name.c_str(), GLOB_TILDE, nullptr, &found) == 0) {
      files.insert(files.end(), found.gl_pathv, found.gl_pathv + found.gl_pathc);
      globfree(&found);
    } else {
      globfree(&found);
      return absl::InvalidArgumentError(
          absl::StrCat("cannot read ", name, ": there is no such file"));
    }
  }
  if (files.empty()) return absl::InvalidArgumentError("no file is named");
  return files;
}

void LeaveOutOwnFiles(std::vector<std::string>* paths) {
  if (paths->size() < 2) return;
  const std::set<std::string> all(paths->begin(), paths->end());
  std::erase_if(*paths, [&all](const std::string& path) {
    return path.ends_with(ProgressFileOf("")) || path.ends_with(ProgressFileOf("") + ".tmp") ||
           (path.ends_with(".bad") && all.contains(path.substr(0, path.rfind('.'))));
  });
}

void SetOptionsOfParts(const std::vector<std::string>& paths, bool share_bad_file,
                       LoadOptions* options) {
  if (paths.size() < 2) return;
  for (const std::string& path : paths) {
    std::error_code ignored;  // LoadPath reports it
    options->may_be_empty |= std::filesystem::file_size(path, ignored) != 0;
    options->keeps_bad_file |= share_bad_file && LoadProgress::Read(ProgressFileOf(path)).bad > 0;
  }
}

absl::Status RunCopy(const GlobalOptions& global, Connection& connection,
                     const CopyCommand& command, const std::string& consistency, std::istream* in,
                     std::ostream* out) {
  return command.from ? CopyFrom(global, connection, command, consistency, in)
                      : CopyTo(global, connection, command, consistency, out);
}

std::string RowsPerSecond(uint64_t rows, double seconds) {
  const double rate = static_cast<double>(rows) / std::max(seconds, 0.001);
  return absl::StrFormat("%s %s in %.1f s, %s rows/s", FormatCount(rows),
                         rows == 1 ? "row" : "rows", seconds,
                         FormatCount(static_cast<uint64_t>(rate)));
}

}  // namespace tholos::cli

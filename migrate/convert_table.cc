#include "migrate/convert_table.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "backup/restore_schema.h"
#include "base/checksum.h"
#include "base/status_macros.h"
#include "migrate/counted_shards.h"

namespace tholos::migrate {
namespace {

using base::Task;

constexpr const char* kWorkLockName = "tholos-import.lock";

absl::StatusOr<std::string> EncodeDefinition(const data::TableSchema& table) {
  constexpr int64_t kAnyTime = 1;
  THOLOS_ASSIGN_OR_RETURN(
      data::Schema schema,
      data::Schema().WithKeyspace(
          {table.keyspace, {{"class", "SimpleStrategy"}, {"replication_factor", "1"}}}, kAnyTime));
  for (const data::ColumnSchema& column : table.columns) {
    THOLOS_ASSIGN_OR_RETURN(schema, backup::WithTypeOf(column.type, schema, kAnyTime));
  }
  THOLOS_ASSIGN_OR_RETURN(schema, schema.WithTable(table, kAnyTime));
  return schema.Encode();
}

bool IsInputMarker(std::string_view name) {
  return name.find_first_not_of("0123456789abcdef") == 32 && name.substr(32) == ".done";
}

// The temporary files of an interrupted run count too.
bool IsConversionOutput(std::string_view name) {
  if (!name.ends_with(".tmp")) return name == "schema" || sstable::ParseFileName(name).has_value();
  const std::string stem(name.substr(0, name.rfind('.')));
  return stem == "schema" || IsInputMarker(stem) ||
         sstable::ParseFileName(stem + ".sst").has_value();
}

// Markers go first, so that none outlasts its files.
Task<absl::Status> RemoveConvertedExcept(base::FileSystem& fs, std::string directory,
                                         const std::set<std::string>& kept) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto entries, co_await fs.List(directory));
  for (const auto matches : {IsInputMarker, IsConversionOutput}) {
    for (const base::DirectoryEntry& entry : entries) {
      if (matches(entry.name) && !kept.contains(entry.name))
        THOLOS_CO_RETURN_IF_ERROR(co_await fs.Remove(directory + "/" + entry.name));
    }
    THOLOS_CO_RETURN_IF_ERROR(co_await fs.SyncDirectory(directory));
  }
  co_return absl::OkStatus();
}

absl::Status RefuseWorkDirectory(const std::string& directory, const std::string& why) {
  return absl::FailedPreconditionError(
      base::StrCat(directory, " ", why, ". Move it away, or choose another --work"));
}

class TableConverter {
 public:
  TableConverter(base::FileSystem& fs, base::RandomStream& random, const ImportTarget& target,
                 TableConversion conversion)
      : fs_(fs), random_(random), target_(target), conversion_(std::move(conversion)) {}

  Task<absl::StatusOr<ConvertedTable>> Run() {
    THOLOS_CO_ASSIGN_OR_RETURN(definition_, EncodeDefinition(target_.table));
    for (const std::string& path : conversion_.data_files)
      THOLOS_CO_RETURN_IF_ERROR(co_await Survey(path));
    ReportLocalDrops();
    THOLOS_CO_RETURN_IF_ERROR(co_await fs_.MakeDirectories(conversion_.directory));
    THOLOS_CO_RETURN_IF_ERROR(co_await RemoveConvertedExcept(fs_, conversion_.directory, kept_));
    for (const Input& input : inputs_) THOLOS_CO_RETURN_IF_ERROR(co_await Convert(input));
    if (result_.has_output && data::IsCounterTable(target_.table))
      THOLOS_CO_RETURN_IF_ERROR(co_await MergeCounters());
    THOLOS_CO_RETURN_IF_ERROR(
        co_await base::WriteFileAtomically(fs_, PathOf("schema"), definition_));
    co_return result_;
  }

 private:
  struct Input {
    std::string path;
    std::string marker;
  };

  std::string PathOf(std::string_view name) const {
    return base::StrCat(conversion_.directory, "/", name);
  }

  std::string MarkerOf(const SSTableReader& reader) const {
    const base::Hash128 hash = base::ContentHash128(base::StrCat(
        "2 ", reader.path(), " ", reader.data_bytes(), " ", reader.header().checksum, " ",
        absl::StrJoin(target_.dropped, " ", absl::PairFormatter(" ")), definition_));
    return base::StrCat(absl::Hex(hash.high, absl::kZeroPad16),
                        absl::Hex(hash.low, absl::kZeroPad16), ".done");
  }

  Task<absl::Status> Survey(std::string path) {
    const auto reader = co_await SSTableReader::Open(fs_, path);
    if (!reader.ok()) {
      result_.left_out.push_back(reader.status());
      co_return absl::OkStatus();
    }
    if (const auto mapping = MapColumns((*reader)->header(), target_); !mapping.ok())
      co_return absl::FailedPreconditionError(base::StrCat(path, ": ", mapping.status().message()));
    for (const HeaderColumn& column : (*reader)->header().columns) columns_.insert(column.name);
    std::string marker = MarkerOf(**reader);
    if (!co_await Resume(**reader, marker)) {
      total_bytes_ += (*reader)->data_bytes();
      inputs_.push_back({std::move(path), std::move(marker)});
    }
    co_return absl::OkStatus();
  }

  void ReportLocalDrops() {
    for (const auto& [column, drop] : target_.local_drops) {
      if (!columns_.contains(column)) continue;
      const std::string what =
          base::StrCat("column ", column, " of ", target_.table.QualifiedName());
      if (drop == LocalDrop::kUnknownInSource) {
        result_.warnings.push_back(what + " was dropped in Tholos, so its cells are left out");
      } else {
        result_.left_out.push_back(absl::FailedPreconditionError(
            what +
            " is live in schema.cql, but was dropped or is missing in Tholos. To keep its "
            "cells, import into a new table"));
      }
    }
  }

  void Count(const SSTableReader& reader, uint64_t rows, bool has_local_shards) {
    result_.rows += rows;
    result_.bytes += reader.data_bytes();
    if (!has_local_shards) return;
    result_.warnings.push_back(
        base::StrCat(reader.path(),
                     " has counters with local shards. They are exact only if the "
                     "table was compacted into one SSTable on each node"));
  }

  // Returns whether an earlier run has converted the input, and all its files are still there.
  Task<bool> Resume(const SSTableReader& reader, std::string marker) {
    const auto text = co_await base::ReadFile(fs_, PathOf(marker), 128);
    const std::string line = text.value_or("");
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    uint64_t first = 0;
    uint64_t end = 0;
    uint64_t rows = 0;
    if (words.size() != 4 || !absl::SimpleAtoi(words[0], &first) ||
        !absl::SimpleAtoi(words[1], &end) || !absl::SimpleAtoi(words[2], &rows))
      co_return false;
    std::set<std::string> names = {std::move(marker)};
    for (uint64_t generation = first; generation < end; ++generation) {
      if (!(co_await fs_.Exists(PathOf(sstable::FileName(generation)))).value_or(false))
        co_return false;
      names.insert(sstable::FileName(generation));
    }
    kept_.merge(names);
    next_generation_ = std::max(next_generation_, end);
    AddOutput(first, end);
    ++result_.resumed_files;
    Count(reader, rows, words[3] == "1");
    co_return true;
  }

  void AddOutput(uint64_t first, uint64_t end) {
    for (; first < end; ++first) result_.files.push_back(sstable::FileName(first));
    result_.has_output = !result_.files.empty();
  }

  // The merged files take the place of the others, which no node could read.
  Task<absl::Status> MergeCounters() {
    std::vector<std::string> paths = std::exchange(result_.files, {});
    for (std::string& path : paths) path = PathOf(path);
    RunWriter writer(fs_, random_, OptionsOfNextFile().output);
    absl::Status status = co_await MergeCounterFiles(fs_, std::move(paths), writer);
    if (status.ok()) status = co_await writer.Finish();
    co_await writer.Abandon();
    if (!status.ok()) co_return status;
    AddOutput(next_generation_, writer.next_generation());
    const std::set<std::string> merged(result_.files.begin(), result_.files.end());
    co_return co_await RemoveConvertedExcept(fs_, conversion_.directory, merged);
  }

  ConvertOptions OptionsOfNextFile() {
    return {.import_seconds = conversion_.import_seconds,
            .output = {.file = {.directory = conversion_.directory,
                                .generation = next_generation_,
                                .table = target_.table.id}},
            .progress = [this](uint64_t bytes, uint64_t rows) {
              conversion_.progress(done_bytes_ += bytes, total_bytes_, done_rows_ += rows);
            }};
  }

  Task<absl::Status> Convert(Input input) {
    const auto reader = co_await SSTableReader::Open(fs_, input.path);
    if (!reader.ok()) {
      result_.left_out.push_back(reader.status());
      co_return absl::OkStatus();
    }
    const ConvertResult file =
        co_await ConvertFile(fs_, random_, **reader, target_, OptionsOfNextFile());
    const uint64_t first = std::exchange(next_generation_, file.next_generation);
    if (!file.output.ok()) co_return file.output;
    if (!file.input.ok()) {
      result_.left_out.push_back(file.input);
      for (uint64_t generation = first; generation < next_generation_; ++generation) {
        const absl::Status removed = co_await fs_.Remove(PathOf(sstable::FileName(generation)));
        if (!removed.ok() && !absl::IsNotFound(removed)) co_return removed;
      }
      co_return absl::OkStatus();
    }
    ++result_.converted_files;
    Count(**reader, file.rows, file.has_local_shards);
    AddOutput(first, next_generation_);
    for (const std::string& why : file.reasons)
      result_.left_out.push_back(absl::InvalidArgumentError(why));
    if (file.set_aside > file.reasons.size())
      result_.left_out.push_back(absl::InvalidArgumentError(base::StrCat(
          input.path, ": ", file.set_aside - file.reasons.size(), " more invalid values")));
    // Without a marker, a run that resumes reports them too.
    if (file.set_aside > 0) co_return absl::OkStatus();
    const std::string line = base::StrCat(first, " ", next_generation_, " ", file.rows,
                                          file.has_local_shards ? " 1" : " 0");
    co_return co_await base::WriteFileAtomically(fs_, PathOf(input.marker), line);
  }

  base::FileSystem& fs_;
  base::RandomStream& random_;
  const ImportTarget& target_;
  const TableConversion conversion_;
  std::string definition_;
  std::vector<Input> inputs_;  // that are still to be converted
  std::set<std::string> kept_;
  std::set<std::string> columns_;  // of all inputs
  uint64_t next_generation_ = 1;
  uint64_t total_bytes_ = 0;
  uint64_t done_bytes_ = 0;
  uint64_t done_rows_ = 0;
  ConvertedTable result_;
};

}  // namespace

Task<absl::StatusOr<ConvertedTable>> ConvertTable(base::FileSystem& fs, base::RandomStream& random,
                                                  const ImportTarget& target,
                                                  TableConversion conversion) {
  TableConverter converter(fs, random, target, std::move(conversion));
  co_return co_await converter.Run();
}

Task<absl::Status> RemoveConverted(base::FileSystem& fs, std::string directory) {
  const std::set<std::string> nothing;
  co_return co_await RemoveConvertedExcept(fs, std::move(directory), nothing);
}

Task<absl::StatusOr<std::unique_ptr<base::FileSystem::Lock>>> LockWorkDirectory(
    base::FileSystem& fs, std::string directory) {
  const size_t slash = directory.rfind('/');
  const std::string parent = directory.substr(0, std::max<size_t>(slash, 1));
  // Only a listing distinguishes a link from the directory that it leads to.
  THOLOS_CO_ASSIGN_OR_RETURN(const auto siblings, co_await fs.List(parent));
  for (const base::DirectoryEntry& entry : siblings) {
    if (!entry.is_directory && entry.name == directory.substr(slash + 1))
      co_return RefuseWorkDirectory(directory, "is a symbolic link or a file");
  }
  THOLOS_CO_RETURN_IF_ERROR(co_await fs.MakeDirectories(directory));
  THOLOS_CO_ASSIGN_OR_RETURN(const auto entries, co_await fs.List(directory));
  const bool marked = std::ranges::count(entries, kWorkLockName, &base::DirectoryEntry::name) > 0;
  for (const base::DirectoryEntry& entry : entries) {
    // The node would load every *.sst.
    if (marked && (!entry.name.ends_with(".sst") || IsConversionOutput(entry.name))) continue;
    co_return RefuseWorkDirectory(directory, "holds " + entry.name + ", which no import wrote");
  }
  co_return co_await fs.LockFile(directory + "/" + kWorkLockName);
}

Task<absl::Status> RemoveEmptyWorkDirectory(base::FileSystem& fs, std::string directory) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto entries, co_await fs.List(directory));
  if (entries.size() > 1) co_return absl::OkStatus();
  THOLOS_CO_RETURN_IF_ERROR(co_await fs.Remove(directory + "/" + kWorkLockName));
  co_return co_await fs.Remove(directory);
}

}  // namespace tholos::migrate

// tholos import: converts SSTables of Cassandra or ScyllaDB here, and sends the result to a node, which loads it in bulk.
#include "cli/backup/import.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <set>

#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/real/block_on.h"
#include "base/real/real_clock.h"
#include "base/real/real_executor.h"
#include "base/real/real_file_system.h"
#include "base/real/real_random.h"
#include "base/status_macros.h"
#include "base/words.h"
#include "cli/backup/backup_job.h"
#include "cli/backup/import_harms.h"
#include "cli/progress.h"
#include "cli/table.h"
#include "migrate/convert_table.h"
#include "migrate/cursor.h"
#include "migrate/source_tables.h"
#include "migrate/sstable_reader.h"
#include "migrate/target_table.h"

namespace tholos::cli {
namespace {

// No node's clock may be behind ConvertOptions::import_seconds.
constexpr int64_t kImportClockMarginSeconds = 60;
constexpr int kImportReplicationFactor = 3;
constexpr char kPartialAdvice[] =
    "--partial loads the rest, which can show deleted rows and overwritten values";

struct ImportArguments {
  std::vector<std::string> paths;
  std::string snapshot;
  std::string table;
  std::string work = ".";
  bool ignore_space = false;
  bool partial = false;
  bool drop_masks = false;
  bool drop_unlisted_columns = false;
  AcceptedHarms accepted;
};

std::string RealPathOf(const std::string& path) {
  std::error_code error;
  // A link to a file keeps its name and its neighbours.
  const std::filesystem::path real = std::filesystem::is_regular_file(path, error)
                                         ? std::filesystem::absolute(path).lexically_normal()
                                         : std::filesystem::canonical(path, error);
  if (error) Fail("cannot read " + path + ": " + error.message());
  return real;
}

migrate::SourceSearch SearchOf(const ImportArguments& arguments) {
  migrate::SourceSearch search{.snapshot = arguments.snapshot};
  for (const std::string& path : arguments.paths) search.paths.push_back(RealPathOf(path));
  if (arguments.table.empty()) return search;
  const size_t dot = arguments.table.find('.');
  if (dot == std::string::npos) Fail("'" + arguments.table + "' is not KEYSPACE.TABLE");
  search.into = {arguments.table.substr(0, dot), arguments.table.substr(dot + 1)};
  return search;
}

absl::StatusOr<migrate::TargetCluster::Rows> RunForRawRows(Connection& connection,
                                                           const std::string& statement) {
  v1::ExecuteRequest request;
  request.set_query(statement);
  request.set_row_format(v1::ROW_FORMAT_RAW);
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  v1::ExecuteResponse response;
  const grpc::Status status = connection.cql().Execute(&context, request, &response);
  if (!status.ok()) return absl::UnknownError(connection.Explain(status));
  migrate::TargetCluster::Rows rows;
  migrate::Cursor in(response.rows().raw_rows());
  while (in.ok() && rows.size() < response.rows().row_count()) {
    for (std::string& value : rows.emplace_back(response.rows().columns_size()))
      value = in.Raw(std::max(0, static_cast<int32_t>(in.Fixed<uint32_t>())));
  }
  return rows;
}

// No datacenter gets more replicas than it has nodes.
int ReplicationFactorFor(Connection& connection) {
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  v1::Topology cluster;
  const grpc::Status status = connection.cql().GetTopology(&context, {}, &cluster);
  if (!status.ok()) Fail(connection.Explain(status));
  std::map<std::string, int> nodes;
  for (const v1::TopologyNode& node : cluster.nodes()) ++nodes[node.datacenter()];
  int factor = kImportReplicationFactor;
  for (const auto& [datacenter, count] : nodes) factor = std::min(factor, count);
  return factor;
}

class ImportCommand {
 public:
  ImportCommand(const GlobalOptions& global, const ImportArguments& arguments)
      : global_(global),
        arguments_(arguments),
        connection_(global),
        executor_(base::RealExecutor::Start({.shards = 1, .background = 1}, clock_)),
        files_(*executor_) {}

  void Run() {
    const migrate::SourceTables sources =
        Await(migrate::FindSourceTables(files_, SearchOf(arguments_)));
    for (const std::string& warning : sources.warnings) std::cerr << "warning: " << warning << "\n";
    for (const std::string& note : sources.notes) std::cout << "note: " << note << "\n";
    for (const absl::Status& why : sources.left_out) LeaveOut(why.message());
    if (sources.tables.empty()) throw CLI::RuntimeError(1);
    if (!arguments_.partial && (left_out_ > 0 || !sources.warnings.empty()))
      Fail(absl::StrCat("nothing is imported, because of the findings above. ", kPartialAdvice));
    const migrate::TargetCluster cluster{
        .run =
            [this](const std::string& statement) { return RunForRawRows(connection_, statement); },
        .report = [](const std::string& line) { std::cout << line << "\n"
                                                          << std::flush; },
        .replication_factor = ReplicationFactorFor(connection_)};
    for (const auto& [name, source] : sources.tables) remaining_.insert(name.ToString());
    for (const auto& [name, source] : sources.tables) {
      remaining_.erase(name.ToString());
      const absl::Status status = ImportTable(cluster, name, source);
      if (!status.ok()) LeaveOut(absl::StrCat("table ", name.ToString(), ": ", status.message()));
    }
    for (const auto& [name, view] : sources.views) CreateView(name, view);
    if (left_out_ > 0) {
      Fail(absl::StrCat("the import is incomplete",
                        arguments_.partial
                            ? ". Older rows and values may be visible in place of what was left out"
                            : ""));
    }
    if (!sources.warnings.empty())
      Fail("all files are imported, but deleted rows may have come back. See the first warnings");
  }

 private:
  template <typename T>
  T Await(base::Task<T> task) {
    return base::BlockOn(executor_->shard(0), std::move(task));
  }

  void CreateView(const migrate::TableName& name, cql::ViewStatement view) {
    view.conditional = true;
    view.view.options
        .clear();  // They only tune a copy of the rows, which a view here does not have.
    const absl::Status created = RunForRawRows(connection_, cql::ToCql(view)).status();
    if (!created.ok())
      return LeaveOut(absl::StrCat("materialized view ", name.ToString(), ": ", created.message()));
    std::cout << "materialized view " << name.ToString()
              << " is built from its table; `tholos tasks --wait` waits for that\n";
  }

  void LeaveOut(absl::string_view why) {
    std::cerr << "tholos: not imported: " << why << "\n";
    ++left_out_;
  }

  absl::StatusOr<migrate::ConvertedTable> Convert(const migrate::ImportTarget& target,
                                                  const migrate::SourceTable& source,
                                                  const std::string& directory) {
    std::optional<ProgressBar> bar;
    auto converted = Await(migrate::ConvertTable(
        files_, file_ids_, target,
        {.data_files = {source.data_files.begin(), source.data_files.end()},
         .directory = directory,
         .import_seconds = clock_.WallSeconds() - kImportClockMarginSeconds,
         .progress = [&bar](uint64_t bytes, uint64_t total_bytes, uint64_t rows) {
           if (!bar.has_value()) bar.emplace(total_bytes);
           bar->Update(bytes, rows);
         }}));
    if (bar.has_value()) bar->Clear();
    return converted;
  }

  absl::Status LeaveOutUnlistedColumns(const migrate::SourceTable& source,
                                       migrate::ImportTarget* target) const {
    std::vector<std::string> unlisted;
    for (const std::string& column : source.unlisted_columns) {
      if (target->table.Find(column) == nullptr && target->dropped.try_emplace(column, 0).second)
        unlisted.push_back(column);
    }
    if (unlisted.empty() || arguments_.drop_unlisted_columns) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat(
        "the files have values of ", absl::StrJoin(unlisted, ", "),
        ", which schema.cql lacks. Add these columns to the table. If they were dropped, "
        "--drop-unlisted-columns leaves their values out"));
  }

  // The conversion reports a file that cannot be opened. Timestamps in the future say nothing about the files' age.
  int64_t NewestSecondsOf(const migrate::SourceTable& source) {
    int64_t newest = 0;
    for (const std::string& path : source.data_files) {
      const auto reader = Await(migrate::SSTableReader::Open(files_, path));
      const int64_t seconds = reader.ok() ? (*reader)->header().newest_timestamp / 1'000'000 : 0;
      if (seconds <= clock_.WallSeconds() + kImportClockMarginSeconds)
        newest = std::max(newest, seconds);
    }
    return newest;
  }

  absl::Status Upload(const v1::RestoreTablesRequest& request, const std::string& directory,
                      std::vector<std::string> names) {
    constexpr uint64_t kPartBytes = 4 << 20;
    constexpr absl::Duration kPartTime = absl::Minutes(5);
    v1::UploadRequest part;
    part.set_upload_id(request.upload_id());
    part.set_table(request.names(0));
    names.emplace_back("schema");
    for (const std::string& name : names) {
      part.set_file(name);
      std::ifstream file(std::filesystem::path(directory) / name, std::ios::binary);
      for (std::string& data = *part.mutable_data(); !file.eof();) {
        data.resize(kPartBytes);
        data.resize(static_cast<size_t>(file.read(data.data(), kPartBytes).gcount()));
        if (!file && !file.eof())
          return absl::DataLossError(absl::StrCat("cannot read ", directory, "/", name));
        grpc::ClientContext context;
        context.set_deadline(absl::ToChronoTime(absl::Now() + kPartTime));
        v1::UploadResponse response;
        const grpc::Status sent = connection_.admin().Upload(&context, part, &response);
        if (!sent.ok())
          return {static_cast<absl::StatusCode>(sent.error_code()), connection_.Explain(sent)};
        part.set_bytes_before(part.bytes_before() + data.size());
      }
    }
    return absl::OkStatus();
  }

  // Ends the command if it fails, because the next table would most likely fail too, and fill the disk.
  void Load(const std::string& table, const std::string& directory,
            const std::vector<std::string>& files) {
    v1::RestoreTablesRequest request;
    request.set_source(v1::RestoreTablesRequest::DIRECTORY);
    request.add_names(table);
    request.set_ignore_space(arguments_.ignore_space);
    request.set_upload_id(base::Uuid::Random(file_ids_).ToString());
    absl::Status loaded = Upload(request, directory, files);
    const auto start = [&request](v1::Admin::Stub& admin, grpc::ClientContext* context,
                                  const std::string& id, v1::BackupJob* job) {
      request.set_job_id(id);
      return admin.RestoreTables(context, request, job);
    };
    if (loaded.ok()) loaded = FollowJob(global_, start, JobLines::kWarnings);
    if (loaded.ok()) return;
    if (!remaining_.empty())
      LeaveOut("the tables after " + table + ": " + absl::StrJoin(remaining_, ", "));
    Fail(absl::StrCat(connection_.target(), " could not load ", table, ": ", loaded.message(),
                      "\nThe converted files stay in ", directory,
                      ". Run the command again to resume"));
  }

  absl::Status ImportTable(const migrate::TargetCluster& cluster, const migrate::TableName& name,
                           const migrate::SourceTable& source) {
    if (!arguments_.drop_masks &&
        std::ranges::any_of(source.scripts, &migrate::SchemaScript::has_masks))
      return absl::FailedPreconditionError(
          "it has masked columns, and Tholos has no masks. --drop-masks imports it, and shows "
          "their values to every role that may read the table");
    THOLOS_ASSIGN_OR_RETURN(migrate::ImportTarget target,
                            migrate::PrepareTarget(cluster, name, source.scripts, source.dropped));
    THOLOS_RETURN_IF_ERROR(LeaveOutUnlistedColumns(source, &target));
    if (!target.is_new)
      THOLOS_RETURN_IF_ERROR(CheckHarms(connection_, target.table, NewestSecondsOf(source),
                                        clock_.WallSeconds(), arguments_.accepted));
    const std::string table = target.table.QualifiedName();
    THOLOS_RETURN_IF_ERROR(Await(files_.MakeDirectories(arguments_.work)));
    const std::string directory =
        std::filesystem::path(RealPathOf(arguments_.work)) / (table + ".import");
    THOLOS_ASSIGN_OR_RETURN(const auto lock, Await(migrate::LockWorkDirectory(files_, directory)));
    const auto converted = Convert(target, source, directory);
    if (converted.ok()) {
      for (const std::string& warning : converted->warnings)
        std::cerr << "warning: " << warning << "\n";
      for (const absl::Status& why : converted->left_out) LeaveOut(why.message());
      if (!arguments_.partial && !converted->left_out.empty())
        return absl::FailedPreconditionError(
            absl::StrCat("nothing of it is loaded, and the converted files stay in ", directory,
                         ". ", kPartialAdvice));
      if (converted->has_output) Load(table, directory, converted->files);
      PrintImported(table, *converted);
      (void)Await(migrate::RemoveConverted(files_, directory));
    }
    // The directory stays if it has files to resume from.
    (void)Await(migrate::RemoveEmptyWorkDirectory(files_, directory));
    return converted.status();
  }

  static void PrintImported(const std::string& table, const migrate::ConvertedTable& converted) {
    const size_t files = converted.converted_files + converted.resumed_files;
    std::cout << table << ": imported " << FormatCount(converted.rows) << " rows ("
              << FormatBytes(static_cast<double>(converted.bytes)) << ") from "
              << base::Counted(files, "SSTable");
    if (converted.resumed_files > 0)
      std::cout << ", of which an earlier run had converted " << converted.resumed_files;
    std::cout << "\n" << std::flush;
  }

  const GlobalOptions& global_;
  const ImportArguments& arguments_;
  Connection connection_;
  base::RealClock clock_;
  const std::unique_ptr<base::RealExecutor> executor_;
  base::RealFileSystem files_;
  base::RandomStream file_ids_ = base::RealRandom().Stream("import");
  std::set<std::string> remaining_;  // tables that are not begun
  int left_out_ = 0;
};

}  // namespace

void AddImport(CLI::App& app, GlobalOptions& global) {
  const auto arguments = std::make_shared<ImportArguments>();
  const auto not_empty = [](const std::string& value) {
    return value.empty() ? "it is empty" : "";
  };
  CLI::App* command = app.add_subcommand(
      "import",
      "Loads SSTables of Cassandra or ScyllaDB, with their timestamps, TTLs and tombstones");
  command
      ->add_option(
          "paths", arguments->paths,
          "Snapshots, data directories, Data.db files, or backups of Medusa or ScyllaDB Manager")
      ->required();
  command
      ->add_option("--snapshot", arguments->snapshot,
                   "Imports only the snapshots or backups of this name")
      ->check(not_empty);
  command
      ->add_option("--table", arguments->table,
                   "KEYSPACE.TABLE for all files; default: as schema.cql or the directory says")
      ->check(not_empty);
  command->add_flag("--ignore-space", arguments->ignore_space,
                    "Begins even if a node seems to lack disk space");
  command->add_flag("--partial", arguments->partial,
                    "Loads a table although files are damaged, missing or of several snapshots; "
                    "deleted rows can return");
  command->add_flag("--drop-masks", arguments->drop_masks,
                    "Loads tables with masked columns, whose values every reader then sees");
  command->add_flag(
      "--drop-unlisted-columns", arguments->drop_unlisted_columns,
      "Leaves out the columns that the files have, but ScyllaDB's or Medusa's schema.cql lacks");
  command->add_flag("--allow-returning-rows", arguments->accepted.returning_rows,
                    "Loads files that are older than the grace period of a table that clients have "
                    "written to");
  command->add_flag("--allow-lost-counts", arguments->accepted.lost_counts,
                    "Loads counters although clients have incremented some here");
  command->add_flag("--allow-repeated-elements", arguments->accepted.repeated_elements,
                    "Loads lists into a table that clients have written to");
  command->add_option("--work", arguments->work, "Directory for converted files")
      ->check(not_empty)
      ->capture_default_str();
  command->callback([&global, arguments] { ImportCommand(global, *arguments).Run(); });
}

}  // namespace tholos::cli

#include "cli/doctor/bundle.h"

#include <archive.h>
#include <archive_entry.h>

#include <cstdio>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/time/clock.h"
#include "base/status_macros.h"
#include "cli/maintenance/repairer.h"
#include "cli/view_reader.h"
#include "cql/system/cluster_views.h"

namespace tholos::cli::doctor {
namespace {

using BundleFiles = std::vector<std::pair<std::string, std::string>>;

absl::StatusOr<std::string> CompressedTarOf(const BundleFiles& files) {
  std::string bytes;
  const std::unique_ptr<archive, decltype(&archive_write_free)> tar(archive_write_new(),
                                                                    archive_write_free);
  const auto append = [](archive*, void* out, const void* data, size_t size) {
    static_cast<std::string*>(out)->append(static_cast<const char*>(data), size);
    return static_cast<la_ssize_t>(size);
  };
  bool ok = archive_write_add_filter_gzip(tar.get()) == ARCHIVE_OK &&
            archive_write_set_format_ustar(tar.get()) == ARCHIVE_OK &&
            archive_write_set_bytes_in_last_block(tar.get(), 1) == ARCHIVE_OK &&
            archive_write_open(tar.get(), &bytes, nullptr, append, nullptr) == ARCHIVE_OK;
  for (const auto& [name, text] : files) {
    const std::unique_ptr<archive_entry, decltype(&archive_entry_free)> entry(archive_entry_new(),
                                                                              archive_entry_free);
    archive_entry_copy_pathname(entry.get(), ("tholos-doctor/" + name).c_str());
    archive_entry_set_mode(entry.get(), AE_IFREG | 0644);
    archive_entry_set_size(entry.get(), std::ssize(text));
    archive_entry_set_mtime(entry.get(), absl::ToTimeT(absl::Now()), 0);
    ok = ok && archive_write_header(tar.get(), entry.get()) == ARCHIVE_OK &&
         archive_write_data(tar.get(), text.data(), text.size()) == std::ssize(text);
  }
  if (ok && archive_write_close(tar.get()) == ARCHIVE_OK) return bytes;
  return absl::InternalError(absl::StrCat(
      "cannot pack the bundle: ", absl::NullSafeStringView(archive_error_string(tar.get()))));
}

class Bundle {
 public:
  void Add(const std::string& name, const std::string& text) { files_.emplace_back(name, text); }

  template <typename Request, typename Response>
  std::optional<Response> AddCall(const std::string& name, Connection& node,
                                  grpc::Status (v1::Admin::Stub::*method)(grpc::ClientContext*,
                                                                          const Request&,
                                                                          Response*)) {
    grpc::ClientContext context;
    node.SetDeadline(&context);
    Response response;
    if (const grpc::Status status = (node.admin().*method)(&context, {}, &response); !status.ok()) {
      missing.push_back(name + ": " + node.Explain(status));
      return std::nullopt;
    }
    if constexpr (std::is_same_v<Response, v1::GetMetricsResponse>) {
      Add(name, response.prometheus_text());
    } else {
      Add(name, response.Utf8DebugString());
    }
    return response;
  }

  void AddView(Connection& node, const std::string& view, const std::string& columns = "*") {
    absl::StatusOr<ViewContents> contents = ReadView(node, view, "JSON " + columns);
    if (!contents.ok()) {
      missing.push_back(absl::StrCat(view, ": ", contents.status().message()));
      return;
    }
    std::string lines;
    for (ViewContents::Row& row : contents->rows) lines += row["[json]"].text() + "\n";
    Add(view + ".jsonl", lines);
    for (const std::string& warning : contents->warnings)
      missing.push_back(absl::StrCat(view, ": ", warning));
  }

  absl::StatusOr<std::string> Finish() {
    if (!missing.empty()) Add("missing.txt", absl::StrJoin(missing, "\n") + "\n");
    return CompressedTarOf(files_);
  }

  std::vector<std::string> missing;

 private:
  BundleFiles files_;
};

void CollectCluster(const GlobalOptions& global, Bundle& bundle) {
  using Admin = v1::Admin::Stub;
  Connection first(global);
  const auto status = bundle.AddCall("status.txt", first, &Admin::GetStatus);
  if (!status) return;
  bundle.AddCall("schema.txt", first, &Admin::GetSchema);
  bundle.AddCall("metadata.txt", first, &Admin::GetMetadataLog);
  bundle.AddCall("ring-change.txt", first, &Admin::GetRingChange);
  bundle.AddCall("backups.txt", first, &Admin::GetBackupStatus);
  for (const char* view : {"nodes", "table_status", "statements", "slow_queries", "metrics_history",
                           "metrics_history_48h", "events"})
    bundle.AddView(first, view);
  bundle.AddView(first, "failures", "kind, datacenter, keyspace_name, table_name, total, last_at");
  bundle.AddView(first, "jobs",
                 "name, node, state, steps, failures, total_ms, last_success_at, last_error_at");
  bundle.AddView(first, "hot_partitions", "keyspace_name, table_name, reads, writes");
  bundle.AddView(first, "large_partitions", "keyspace_name, table_name, size_bytes");
  const std::map<std::string, RepairNode> nodes = RepairNodes(global, *status);
  for (const v1::NodeStatus& peer : status->nodes()) {
    const std::string folder =
        absl::StrReplaceAll(peer.address(), {{":", "_"}, {"/", "_"}}).substr(0, 80) + "/";
    Connection node = ConnectToNode(global, nodes.at(peer.host_id()));
    if (!bundle.AddCall(folder + "node.txt", node, &Admin::GetNode)) continue;
    bundle.AddCall(folder + "metrics.txt", node, &Admin::GetMetrics);
    bundle.AddCall(folder + "tables.txt", node, &Admin::GetTableStats);
    bundle.AddCall(folder + "activity.txt", node, &Admin::GetActivity);
    bundle.AddCall(folder + "repair.txt", node, &Admin::GetRepairStatus);
    bundle.AddCall(folder + "settings.txt", node, &Admin::GetSettings);
  }
}

}  // namespace

absl::StatusOr<std::vector<std::string>> WriteBundle(const GlobalOptions& global,
                                                     std::vector<Finding> findings,
                                                     const std::string& path) {
  for (Finding& finding : findings) {
    if (cql::HideValuesOfFinding(!finding.partition_key.empty(), &finding.evidence))
      finding.commands.clear();
    finding.partition_key.clear();
  }
  Bundle bundle;
  bundle.Add("findings.json", FindingsAsJson(findings));
  CollectCluster(global, bundle);
  THOLOS_ASSIGN_OR_RETURN(const std::string bytes, bundle.Finish());
  std::FILE* file = std::fopen(path.c_str(), "wbx");
  if (file == nullptr) return absl::UnavailableError(CannotOpen("create", path));
  const bool written = std::fwrite(bytes.data(), 1, bytes.size(), file) == bytes.size();
  if (std::fclose(file) == 0 && written) return bundle.missing;
  const std::string error = CannotOpen("write", path);
  return absl::UnavailableError(
      std::remove(path.c_str()) == 0 ? error : error + "; the file is incomplete");
}

}  // namespace tholos::cli::doctor

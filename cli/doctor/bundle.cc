#include "cli/doctor/bundle.h"

#include <cstdio>
#include <numeric>
#include <optional>
#include <sstream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/time/clock.h"
#include "cli/load/compression.h"
#include "cli/maintenance/repairer.h"
#include "cli/view_reader.h"

namespace tholos::cli::doctor {
namespace {

constexpr size_t kTarBlockBytes = 512;

// The POSIX ustar header of a regular file.
std::string TarHeader(const std::string& name, size_t size) {
  std::string header(kTarBlockBytes, '\0');
  const auto put = [&header](size_t offset, const std::string& field) {
    header.replace(offset, field.size(), field);
  };
  put(0, name.substr(0, 100));
  put(100, "0000644");
  put(108, "0000000");
  put(116, "0000000");
  put(124, absl::StrFormat("%011o", size));
  put(136, absl::StrFormat("%011o", absl::ToUnixSeconds(absl::Now())));
  put(148, "        0");
  put(257, "ustar");
  put(263, "00");
  put(345, "tholos-doctor");
  put(148,
      absl::StrFormat("%07o", std::accumulate(header.begin(), header.end(), 0,
                                              [](int sum, unsigned char c) { return sum + c; })));
  return header;
}

class Bundle {
 public:
  void Add(const std::string& name, const std::string& text) {
    tar_ << TarHeader(name, text.size()) << text
         << std::string(-text.size() % kTarBlockBytes, '\0');
  }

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

  std::string Finish() {
    if (!missing.empty()) Add("missing.txt", absl::StrJoin(missing, "\n") + "\n");
    tar_ << std::string(2 * kTarBlockBytes, '\0');
    gzip_.Finish();
    return compressed_.str();
  }

  std::vector<std::string> missing;

 private:
  std::ostringstream compressed_;
  CompressingBuffer gzip_{Compression::kGzip, compressed_};
  std::ostream tar_{&gzip_};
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
  bundle.AddView(first, "hot_partitions", "keyspace_name, table_name, reads, writes");
  bundle.AddView(first, "large_partitions", "keyspace_name, table_name, size_bytes");
  for (const v1::NodeStatus& peer : status->nodes()) {
    const std::string folder =
        absl::StrReplaceAll(peer.address(), {{":", "_"}, {"/", "_"}}).substr(0, 80) + "/";
    Connection node = ConnectToNode(
        global, peer.host_id() == status->host_id() ? global.host : peer.client_address());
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
    if (!finding.partition_key.empty()) finding.commands.clear();
    finding.partition_key.clear();
    // An error can quote values.
    finding.evidence.resize(
        std::min(finding.evidence.size(), finding.evidence.find("; the last error: ")));
  }
  Bundle bundle;
  bundle.Add("findings.json", FindingsAsJson(findings));
  CollectCluster(global, bundle);
  const std::string bytes = bundle.Finish();
  std::FILE* file = std::fopen(path.c_str(), "wbx");
  if (file == nullptr) return absl::UnavailableError(CannotOpen("create", path));
  const bool written = std::fwrite(bytes.data(), 1, bytes.size(), file) == bytes.size();
  if (std::fclose(file) == 0 && written) return bundle.missing;
  const std::string error = CannotOpen("write", path);
  return absl::UnavailableError(
      std::remove(path.c_str()) == 0 ? error : error + "; the file is incomplete");
}

}  // namespace tholos::cli::doctor

#include "node/process_stats.h"

#include <dirent.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cstdio>
#include <fstream>
#include <sstream>
#include <utility>

#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "node/monitor/host_facts.h"
#include "rpc/tls/certificate.h"

namespace tholos::node {

ProcessStats ReadProcessStats() {
  ProcessStats stats;
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  stats.cpu_seconds = static_cast<double>(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
                      static_cast<double>(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) * 1e-6;
  if (std::FILE* file = std::fopen("/proc/self/statm", "r"); file != nullptr) {
    unsigned long long size = 0;
    unsigned long long resident = 0;
    if (std::fscanf(file, "%llu %llu", &size, &resident) == 2) {
      stats.resident_bytes = resident * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
    }
    std::fclose(file);
  }
  return stats;
}

namespace {

int64_t OpenFiles() {
  DIR* directory = opendir("/proc/self/fd");
  if (directory == nullptr) return 0;
  int64_t entries = 0;
  while (readdir(directory) != nullptr) ++entries;
  closedir(directory);
  return entries - 3;  // ".", "..", and the directory itself
}

int64_t OpenFilesMax() {
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  return static_cast<int64_t>(limit.rlim_cur);
}

void Append(std::string* out, const char* name, const char* kind, const char* help, double value) {
  absl::StrAppendFormat(out, "# HELP %s %s\n# TYPE %s %s\n%s %.15g\n", name, help, name, kind, name,
                        value);
}

}  // namespace

ProcessMetrics::ProcessMetrics(base::Metrics& metrics, std::string data_directory,
                               const std::string& version, int64_t started_wall_seconds,
                               const ProcessLog& log)
    : metrics_(metrics),
      log_(log),
      data_directory_(std::move(data_directory)),
      started_wall_seconds_(started_wall_seconds),
      disk_bytes_(
          metrics.AddGauge("tholos_disk_bytes", "Size of the file system of the data directory")),
      disk_free_bytes_(metrics.AddGauge("tholos_disk_free_bytes",
                                        "What the node may still write to that file system")) {
  metrics.AddGauge("tholos_build_info", "1, with the release as a label", {{"version", version}})
      .Set(1);
}

void ProcessMetrics::WatchCertificates(const std::vector<std::string>& paths) {
  for (const std::string& path : paths) {
    expiries_[path] = &metrics_.AddGauge(
        "tholos_certificate_expiry_timestamp_seconds",
        "When the first certificate in the file expires, since 1970", {{"file", path}});
  }
}

void ProcessMetrics::ReadHost() const {
  struct statvfs disk{};
  if (statvfs(data_directory_.c_str(), &disk) == 0) {
    disk_bytes_.Set(static_cast<int64_t>(disk.f_blocks * disk.f_frsize));
    disk_free_bytes_.Set(static_cast<int64_t>(disk.f_bavail * disk.f_frsize));
  }
  for (const auto& [path, gauge] : expiries_) {
    std::ostringstream pem;
    pem << std::ifstream(path).rdbuf();
    // The ports keep their certificates while a file is unreadable, so the gauge keeps its value.
    const absl::Time expiry = rpc::EarliestExpiry(pem.str());
    if (expiry != absl::InfiniteFuture()) gauge->Set(absl::ToUnixSeconds(expiry));
  }
}

void ProcessMetrics::Describe(HostFacts* facts) const {
  ReadHost();
  facts->log_stalled_for = log_.StalledFor();
  facts->disk_bytes = disk_bytes_.value();
  facts->disk_free_bytes = disk_free_bytes_.value();
  for (const auto& [path, gauge] : expiries_) {
    facts->certificate_expiry_seconds[path] = gauge->value();
    if (!path.ends_with("/node.crt")) continue;
    std::ostringstream pem;
    pem << std::ifstream(path).rdbuf();
    if (const auto certificate = rpc::ReadCertificate(pem.str()); certificate.ok())
      facts->certificate_hosts = absl::StrSplit(certificate->hosts, ", ", absl::SkipEmpty());
  }
}

std::string ProcessMetrics::RenderText() const {
  ReadHost();
  std::string text = metrics_.RenderText();
  const ProcessStats stats = ReadProcessStats();
  Append(&text, "process_cpu_seconds_total", "counter", "User and system time", stats.cpu_seconds);
  Append(&text, "process_resident_memory_bytes", "gauge", "Memory in use",
         static_cast<double>(stats.resident_bytes));
  Append(&text, "process_start_time_seconds", "gauge", "When the process started, since 1970",
         static_cast<double>(started_wall_seconds_));
  Append(&text, "process_open_fds", "gauge", "Open files and sockets",
         static_cast<double>(OpenFiles()));
  Append(&text, "process_max_fds", "gauge", "Files and sockets that may be open",
         static_cast<double>(OpenFilesMax()));
  Append(&text, "tholos_log_dropped_lines_total", "counter",
         "Lines of the log that were dropped because nobody read it",
         static_cast<double>(log_.DroppedLines()));
  return text;
}

}  // namespace tholos::node

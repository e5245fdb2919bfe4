// What the process costs, and the metrics of the node with it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/metrics.h"
#include "node/log.h"

namespace tholos::node {

struct HostFacts;

struct ProcessStats {
  double cpu_seconds = 0;  // user and system, all threads
  uint64_t resident_bytes = 0;
};

ProcessStats ReadProcessStats();

// The registry of a node as its readers get it: with the room on its disk, and with what every
// process tells under names that dashboards know: process_cpu_seconds_total,
// process_resident_memory_bytes, process_start_time_seconds, process_open_fds, process_max_fds.
// Thread-safe.
class ProcessMetrics {
 public:
  ProcessMetrics(base::Metrics& metrics, std::string data_directory, const std::string& version,
                 int64_t started_wall_seconds, const ProcessLog& log);
  // Before the first RenderText. Each rendering reads the files, because they can be replaced.
  void WatchCertificates(const std::vector<std::string>& paths);
  std::string RenderText() const;
  // Fills in the disk, the certificates and the log.
  void Describe(HostFacts* facts) const;

 private:
  void ReadHost() const;

  base::Metrics& metrics_;
  const ProcessLog& log_;
  const std::string data_directory_;
  const int64_t started_wall_seconds_;
  base::Gauge& disk_bytes_;
  base::Gauge& disk_free_bytes_;
  std::map<std::string, base::Gauge*> expiries_;  // by the path of the file
};

}  // namespace tholos::node

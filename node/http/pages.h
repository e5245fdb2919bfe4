// The pages of the HTTP port:
//
//   /metrics   what the node counts and measures, as Prometheus text
//   /healthz   200 while the process does its work, also while it recovers data; 503 if a restart
//              is needed
//   /readyz    200 while the node can serve clients; 503 says why not
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/mutex.h"
#include "node/driver_door.h"
#include "node/http/server.h"
#include "node/process_stats.h"
#include "node/pulse.h"

namespace tholos::node {
class Readiness;
}

namespace tholos::node::http {

inline constexpr std::string_view kMetricsType = "text/plain; version=0.0.4; charset=utf-8";
// /metrics needs no login, so it has the series of all roles as one. /console/metrics has each.
std::string WithoutRoleNames(const std::string& metrics);
// Where clients need a login, so do the names of tables. /console/metrics has their series.
std::string WithoutTables(const std::string& metrics);

// Thread-safe.
class Pages {
 public:
  struct Options {
    bool has_console;
    bool hides_tables;
  };
  Pages(ProcessMetrics& metrics, const Pulse& pulse, Options options)
      : metrics_(metrics), pulse_(pulse), options_(options) {}

  std::optional<Page> Make(std::string_view path);

  // Before SetDrivers. It is used only while there are `drivers`.
  void SetReadiness(const node::Readiness* readiness);
  // Clients are taken while `drivers` is open; null, with the reason: there is no such door yet, or
  // no more.
  void SetDrivers(const DriverDoor* drivers, std::string why_not = "");

 private:
  Page Health() const;
  Page Readiness();

  ProcessMetrics& metrics_;
  const Pulse& pulse_;
  const Options options_;
  base::Mutex mutex_;
  const node::Readiness* readiness_ ABSL_GUARDED_BY(mutex_) = nullptr;
  const DriverDoor* drivers_ ABSL_GUARDED_BY(mutex_) = nullptr;
  std::string why_not_ ABSL_GUARDED_BY(mutex_) = "starting";
};

}  // namespace tholos::node::http

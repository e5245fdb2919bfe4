// The cluster's backup schedule and its last good backup. They are kept in the metadata log.
#pragma once

#include <cstdint>
#include <string>

#include "backup/codec.h"
#include "cluster/metadata.h"

namespace tholos::backup {

struct Schedule {
  std::string location;  // Empty: there is no schedule.
  int64_t every_seconds = 0;
  int64_t keep_seconds = 0;
  // Nil: commit logs are not shipped. Each time that shipping is switched on, it gets a new stream.
  base::Uuid log_stream;
  int64_t log_every_seconds = 0;
  int64_t wanted_micros = 0;     // A backup that began after this time is due.
  int64_t scheduled_micros = 0;  // when the last scheduled backup began that no restore has caused

  // The last backup of the whole cluster that was not partial, scheduled or not.
  std::string last_id;
  std::string last_location;
  int64_t last_micros = 0;

  // Tells clusters of one name apart. It is set before the first backup.
  base::Uuid cluster_id;

  static auto Fields(auto& m) {
    return std::tie(m.location, m.every_seconds, m.keep_seconds, m.log_stream, m.log_every_seconds,
                    m.wanted_micros, m.scheduled_micros, m.last_id, m.last_location, m.last_micros,
                    m.cluster_id);
  }

  static Schedule Of(const cluster::Metadata& metadata) {
    return DecodeRecord<Schedule>(metadata.backups, "the schedule").value_or(Schedule());
  }
  // A time far ahead comes from a clock that was wrong, and must not hold up the next backup.
  bool IsIntervalOver(int64_t now_micros) const {
    const int64_t every = every_seconds * 1'000'000;
    return now_micros >= scheduled_micros + every || now_micros < scheduled_micros - every;
  }
  bool IsWanted(int64_t now_micros) const {
    return wanted_micros >= scheduled_micros && wanted_micros < now_micros;
  }
  bool IsDue(int64_t now_micros) const {
    return !location.empty() && (IsWanted(now_micros) || IsIntervalOver(now_micros));
  }
  // Whether a scheduled backup at that time is due only because of a restore or an import.
  bool FollowsRestore(int64_t micros) const {
    return wanted_micros >= scheduled_micros && !IsIntervalOver(micros);
  }
};

// Equal for all backups of one cluster: "shop/7f3a09c1".
inline std::string ClusterKey(const cluster::Metadata& metadata) {
  return base::StrCat(metadata.cluster_name, "/",
                      Schedule::Of(metadata).cluster_id.ToString().substr(0, 8));
}

}  // namespace tholos::backup

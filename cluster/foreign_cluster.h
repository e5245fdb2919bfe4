// What a node concludes when it meets another cluster of its own name.
//
// A seed that starts on an empty directory and hears of no cluster founds one. If the directory is
// empty because the disk was lost, that is a mistake: the node now answers the old cluster's clients
// as an empty cluster. It cannot know this until an old peer contacts it. The same contact happens,
// however, when a forgotten node of a retired cluster is started beside a healthy new one.
// IsFoundedByMistake tells the two apart (docs/internals/decisions/two-clusters-of-one-name.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/async/task.h"
#include "base/file_system.h"
#include "base/random.h"
#include "cluster/metadata.h"
#include "rpc/transport.h"

namespace tholos::cluster {

// The id of a new metadata log: a version 7 UUID (RFC 9562), which records the time of founding.
base::Uuid NewLogId(int64_t wall_micros, base::RandomStream& random);
// The id that all nodes of a cluster of the first release derive for its log (upgrade.cc).
base::Uuid FirstReleaseLogId(std::string_view cluster_name);
// Returns nothing for a log that an earlier release founded.
std::optional<absl::Duration> AgeOfLog(const base::Uuid& log, std::string_view cluster_name,
                                       int64_t wall_micros);

// A cluster that has keyspaces and is older than this is never taken for a mistake.
inline constexpr absl::Duration kEstablishedAfter = absl::Hours(24);

// The other cluster lists this node's address under another host id. The rest is known of both.
struct AddressConflict {
  std::optional<absl::Duration> own_age;
  size_t own_members = 0;
  size_t own_members_listed = 0;  // The other cluster lists their addresses.
  bool own_has_keyspaces = false;
  std::optional<absl::Duration> other_age;
  size_t other_members = 0;
  size_t other_members_running = 0;  // They answer, at addresses that the own cluster does not use.
  bool other_has_keyspaces = false;
};
bool IsFoundedByMistake(const AddressConflict& conflict);

// Reads the metadata of the log `log` up to `epoch` at least, and stores nothing. Errors: those of
// the calls to `from`; kUnavailable if it has less; kDataLoss if an answer is malformed.
base::Task<absl::StatusOr<Metadata::Ptr>> ReadForeignMetadata(rpc::Transport& transport,
                                                              base::Endpoint from, base::Uuid log,
                                                              uint64_t epoch,
                                                              base::Deadline deadline);

// A file in the data directory keeps the conclusion, so that a supervisor's restart does not serve
// the empty cluster again. It is a sealed file with the magic "THOLMSTK"; its body is the message.
std::string MistakeMarkerPath(const std::string& directory);
base::Task<absl::Status> WriteMistakeMarker(base::FileSystem& fs, std::string directory,
                                            std::string message);
// kFailedPrecondition with the stored message if the file exists.
base::Task<absl::Status> CheckNoMistakeMarker(base::FileSystem& fs, std::string directory);

}  // namespace tholos::cluster

#include "cluster/foreign_cluster.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/checksum.h"
#include "base/coding.h"
#include "base/needs_operator.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/raft/fetch.h"
#include "cluster/sealed_file.h"

namespace tholos::cluster {
namespace {

// A version 7 UUID begins with milliseconds since 1970, big-endian. The version follows them.
constexpr size_t kLogIdTimeBytes = 6;
constexpr uint8_t kLogIdVersion = 7;

SealedFile MistakeMarker(const std::string& directory) {
  return {.path = MistakeMarkerPath(directory), .magic = "THOLMSTK", .bytes_max = 64 << 10};
}

absl::StatusOr<Metadata::Ptr> ApplyFetched(Metadata::Ptr metadata,
                                           const std::vector<raft::EntryPtr>& entries) {
  for (const raft::EntryPtr& entry : entries) {
    if (entry->index != metadata->epoch + 1) {
      return absl::DataLossError(
          base::StrCat("entry ", entry->index, " follows epoch ", metadata->epoch));
    }
    if (entry->kind != raft::EntryKind::kData) {
      metadata = Skip(*metadata, entry->index);
      continue;
    }
    THOLOS_ASSIGN_OR_RETURN(const Entry decoded, DecodeEntry(entry->data));
    metadata = Apply(*metadata, entry->index, decoded.change).next;
  }
  return metadata;
}

}  // namespace

base::Uuid NewLogId(int64_t wall_micros, base::RandomStream& random) {
  base::Uuid id = base::Uuid::Random(random);
  auto millis = static_cast<uint64_t>(std::max<int64_t>(wall_micros, 0) / 1000);
  for (size_t i = kLogIdTimeBytes; i > 0; --i, millis >>= 8) {
    id.bytes[i - 1] = static_cast<uint8_t>(millis);
  }
  uint8_t& version = id.bytes[kLogIdTimeBytes];
  version = static_cast<uint8_t>(kLogIdVersion << 4 | (version & 0x0F));
  return id;
}

base::Uuid FirstReleaseLogId(std::string_view cluster_name) {
  const base::Hash128 hash = base::ContentHash128(base::StrCat("metadata log of ", cluster_name));
  std::string bytes;
  base::PutBigEndian64(&bytes, hash.high);
  base::PutBigEndian64(&bytes, hash.low);
  return *base::Uuid::FromBytes(bytes);
}

std::optional<absl::Duration> AgeOfLog(const base::Uuid& log, std::string_view cluster_name,
                                       int64_t wall_micros) {
  // The id of the first release is a hash, which can look like any version.
  if (log.bytes[kLogIdTimeBytes] >> 4 != kLogIdVersion || log == FirstReleaseLogId(cluster_name)) {
    return std::nullopt;
  }
  int64_t millis = 0;
  for (size_t i = 0; i < kLogIdTimeBytes; ++i) millis = millis << 8 | log.bytes[i];
  return absl::Microseconds(wall_micros) - absl::Milliseconds(millis);
}

bool IsFoundedByMistake(const AddressConflict& conflict) {
  if (!conflict.own_age.has_value() || conflict.other_members_running == 0) return false;
  // A cluster that mostly runs on other addresses was built on purpose and has reused this one.
  if (2 * conflict.own_members_listed < conflict.own_members) return false;
  // The other cluster is the mistake, and this node has replaced one of its nodes.
  if (conflict.own_members > 1 && conflict.other_age.has_value() &&
      *conflict.other_age < *conflict.own_age) {
    return false;
  }
  if (!conflict.own_has_keyspaces) return true;
  // Clients have written to this cluster. It yields only to one that is evidently still in use.
  return *conflict.own_age < kEstablishedAfter && conflict.other_has_keyspaces &&
         2 * conflict.other_members_running >= conflict.other_members;
}

base::Task<absl::StatusOr<Metadata::Ptr>> ReadForeignMetadata(rpc::Transport& transport,
                                                              base::Endpoint from, base::Uuid log,
                                                              uint64_t epoch,
                                                              base::Deadline deadline) {
  Metadata::Ptr metadata = std::make_shared<const Metadata>();
  raft::FetchRequest request{.log = log};
  std::string snapshot;
  // The deadline ends the loop if the peer makes no progress.
  while (metadata->epoch < epoch) {
    request.after = metadata->epoch;
    request.offset = snapshot.size();
    THOLOS_CO_ASSIGN_OR_RETURN(
        const std::string bytes,
        co_await transport.Call(
            {.to = from, .verb = rpc::Verb::kLogFetch, .body = raft::Encode(request)}, deadline));
    THOLOS_CO_ASSIGN_OR_RETURN(const raft::FetchAnswer answer, raft::DecodeFetchAnswer(bytes));
    if (!answer.snapshot.has_value()) {
      if (answer.entries.empty()) co_return absl::UnavailableError("it has no more entries");
      THOLOS_CO_ASSIGN_OR_RETURN(metadata, ApplyFetched(metadata, answer.entries));
      continue;
    }
    const raft::SnapshotPiece& piece = *answer.snapshot;
    if (piece.offset == 0) snapshot.clear();
    if (piece.offset != snapshot.size()) co_return absl::DataLossError("a snapshot has a gap");
    snapshot += piece.piece;
    request.snapshot = piece.info.last.index;
    if (snapshot.size() < piece.bytes) continue;
    if (base::Checksum64(snapshot) != piece.checksum) {
      co_return absl::DataLossError("a snapshot has a wrong checksum");
    }
    THOLOS_CO_ASSIGN_OR_RETURN(Metadata decoded, Metadata::Decode(snapshot));
    metadata = std::make_shared<const Metadata>(std::move(decoded));
    request.snapshot = 0;
    snapshot.clear();
  }
  co_return metadata;
}

std::string MistakeMarkerPath(const std::string& directory) {
  return directory + "/founded-by-mistake";
}

base::Task<absl::Status> WriteMistakeMarker(base::FileSystem& fs, std::string directory,
                                            std::string message) {
  co_return co_await WriteSealed(fs, MistakeMarker(directory), std::move(message));
}

base::Task<absl::Status> CheckNoMistakeMarker(base::FileSystem& fs, std::string directory) {
  THOLOS_CO_ASSIGN_OR_RETURN(const std::optional<std::string> message,
                             co_await ReadSealed(fs, MistakeMarker(directory)));
  co_return message.has_value() ? base::ForOperator(absl::FailedPreconditionError(*message))
                                : absl::OkStatus();
}

}  // namespace tholos::cluster

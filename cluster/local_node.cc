#include "cluster/local_node.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/coding.h"
#include "base/needs_operator.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/uuid_coding.h"
#include "cluster/directory_stamps.h"
#include "cluster/sealed_file.h"
#include "cluster/token_coding.h"
#include "ring/features.h"
#include "storage/directories.h"

namespace tholos::cluster {
namespace {

constexpr uint32_t kFirstReleaseVersion = 1;
constexpr uint32_t kVersion = 4;

// All have the same body. Earlier releases would take the SSTables of levels 13 and 14 for damaged ones.
uint32_t VersionOfLevel(uint32_t format_level) {
  return feature::kNodeFile.IsOnAt(format_level) ? kVersion
         : format_level >= feature::kFloorLevel  ? 3
                                                 : 2;
}

SealedFile FileIn(const std::string& directory) {
  return {.path = directory + "/node.meta",
          .magic = "THOLNODE",
          .version = kVersion,
          .bytes_max = 64 << 10};
}

// What the configuration leaves open: `joined` is the place of a node that has joined.
void FillIn(const Place* joined, Place* place) {
  if (place->datacenter.empty()) {
    place->datacenter = joined != nullptr ? joined->datacenter : std::string(kDatacenterDefault);
  }
  if (place->rack.empty()) {
    place->rack = joined != nullptr ? joined->rack : std::string(kRackDefault);
  }
}

// A node that has not joined holds no data yet: it may move.
absl::Status CheckPlace(const LocalNode& node, const std::string& directory, const Place& place) {
  if (node.place.cluster_name != place.cluster_name) {
    return base::ForOperator(absl::FailedPreconditionError(base::StrCat(
        "data directory ", directory, " belongs to cluster \"", node.place.cluster_name,
        "\", but the configured cluster name is \"", place.cluster_name,
        "\". For a copy of that cluster, see docs/guides/copy-a-cluster.md")));
  }
  if (node.place == place || node.tokens.empty()) return absl::OkStatus();
  return base::ForOperator(absl::FailedPreconditionError(base::StrCat(
      "data directory ", directory, " belongs to a node of datacenter \"", node.place.datacenter,
      "\", rack \"", node.place.rack, "\", but the configured ones are \"", place.datacenter,
      "\" and \"", place.rack, "\": its data was placed by those")));
}

// Damage, if other files say that this is not the first start.
base::Task<absl::Status> CheckFirstStart(base::FileSystem& fs, std::string directory) {
  for (const std::string name : {"peers.bin", "schema.bin", "metadata/log", "metadata/snapshot"}) {
    THOLOS_CO_ASSIGN_OR_RETURN(const bool exists, co_await fs.Exists(directory + "/" + name));
    if (!exists) continue;
    co_return absl::DataLossError(
        base::StrCat(directory, "/node.meta is missing, but ", name,
                     " is there: restore node.meta, or start with an empty directory"));
  }
  co_return absl::OkStatus();
}

}  // namespace

std::string EncodeLocalNode(const LocalNode& node) {
  std::string out;
  base::PutBytes(&out, node.place.cluster_name);
  base::PutBytes(&out, node.place.datacenter);
  base::PutBytes(&out, node.place.rack);
  base::PutUuid(&out, node.id);
  base::PutVarint(&out, static_cast<uint64_t>(node.generation));
  PutTokens(&out, node.tokens);
  return out;
}

absl::StatusOr<LocalNode> DecodeLocalNode(std::string_view body) {
  base::Reader reader(body);
  LocalNode node;
  node.place.cluster_name = reader.Bytes();
  node.place.datacenter = reader.Bytes();
  node.place.rack = reader.Bytes();
  node.id = base::TakeUuid(&reader);
  node.generation = static_cast<int64_t>(reader.Varint());
  node.tokens = TakeTokens(&reader);
  if (!reader.AtEnd() || node.generation < 1) return absl::DataLossError("malformed node.meta");
  return node;
}

base::Task<absl::StatusOr<std::optional<LocalNode>>> ReadLocalNode(base::FileSystem& fs,
                                                                   std::string directory) {
  uint32_t version = 0;
  THOLOS_CO_ASSIGN_OR_RETURN(const std::optional<std::string> body,
                             co_await ReadSealed(fs, FileIn(directory), &version));
  if (!body.has_value()) co_return std::nullopt;
  THOLOS_CO_ASSIGN_OR_RETURN(LocalNode node, DecodeLocalNode(*body));
  node.of_first_release = version == kFirstReleaseVersion && !node.tokens.empty();
  co_return node;
}

base::Task<absl::Status> CheckPlaceOfStart(base::FileSystem& fs, std::string directory,
                                           Place place) {
  THOLOS_CO_ASSIGN_OR_RETURN(const std::optional<LocalNode> stored,
                             co_await ReadLocalNode(fs, directory));
  if (!stored.has_value()) co_return absl::OkStatus();
  FillIn(&stored->place, &place);
  co_return CheckPlace(*stored, directory, place);
}

base::Task<absl::StatusOr<LocalNode>> OpenLocalNode(base::FileSystem& fs, std::string directory,
                                                    Place place, base::Random& random,
                                                    int64_t wall_seconds) {
  THOLOS_CO_RETURN_IF_ERROR(co_await storage::MakeDirectoriesDurably(fs, directory));
  THOLOS_CO_ASSIGN_OR_RETURN(const std::optional<LocalNode> stored,
                             co_await ReadLocalNode(fs, directory));
  LocalNode node = stored.value_or(LocalNode());
  if (stored.has_value()) {
    FillIn(node.tokens.empty() ? nullptr : &node.place, &place);
    THOLOS_CO_RETURN_IF_ERROR(CheckPlace(node, directory, place));
  } else {
    THOLOS_CO_RETURN_IF_ERROR(co_await CheckFirstStart(fs, directory));
    base::RandomStream ids = random.Stream("host-id");
    node.id = base::Uuid::Random(ids);
    FillIn(nullptr, &place);
  }
  node.place = std::move(place);
  node.generation = std::max(node.generation + 1, wall_seconds);
  const absl::Status saved = co_await SaveLocalNode(fs, directory, node);
  // A full disk keeps a known node from writing, not from reading. Its generation is larger than any
  // before, and as it goes by the clock (or a second start in a second), a later start's is larger, unless
  // the clock is set back before there is room to write it.
  const bool goes_on =
      absl::IsResourceExhausted(saved) && stored.has_value() && node.generation <= wall_seconds + 1;
  if (!saved.ok() && !goes_on) co_return saved;
  node.unsaved = !saved.ok();
  co_return node;
}

base::Task<absl::Status> SaveLocalNode(base::FileSystem& fs, std::string directory, LocalNode node,
                                       uint32_t format_level) {
  SealedFile file = FileIn(directory);
  uint32_t stored = 0;
  THOLOS_CO_RETURN_IF_ERROR((co_await ReadSealed(fs, file, &stored)).status());
  file.version = std::max(stored, VersionOfLevel(format_level));
  if (node.of_first_release) file.version = kFirstReleaseVersion;
  co_return co_await WriteSealed(fs, std::move(file), EncodeLocalNode(node));
}

}  // namespace tholos::cluster

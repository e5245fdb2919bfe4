#include "cluster/disk_notice.h"

#include <array>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "base/byte_words.h"
#include "base/strings.h"
#include "gossip/gossip_state.h"

namespace tholos::cluster {

std::string DiskNotice::Encode() const {
  return base::StrCat(full ? 1 : 0, " ", room_bytes, " ", reclaimable_bytes, " ", snapshot_bytes,
                      " ", spare_bytes);
}

std::optional<DiskNotice> DiskNotice::Of(const gossip::GossipState& gossip,
                                         const ring::NodeId& node) {
  const gossip::EndpointState* state = gossip.Find(node);
  if (state == nullptr) return std::nullopt;
  const std::vector<std::string> words =
      absl::StrSplit(std::string(state->Get(gossip::StateKey::kDisk)), ' ');
  std::array<uint64_t, 5> fields = {};
  for (size_t i = 0; i < fields.size(); ++i)
    if (i >= words.size() || !absl::SimpleAtoi(words[i], &fields.at(i))) return std::nullopt;
  return DiskNotice{fields[0] != 0, fields[1], fields[2], fields[3], fields[4]};
}

absl::Status CheckRoom(const gossip::GossipState& gossip,
                       const std::map<ring::NodeId, uint64_t>& incoming_bytes) {
  constexpr int kNamedMax = 5;
  std::string figures;
  int lacking = 0;
  for (const auto& [node, bytes] : incoming_bytes) {
    const std::optional<DiskNotice> disk = DiskNotice::Of(gossip, node);
    if (!disk.has_value()) continue;
    const uint64_t room = disk->room_bytes + disk->reclaimable_bytes;
    if (bytes <= room + disk->spare_bytes || ++lacking > kNamedMax) continue;
    base::StrAppend(&figures, lacking == 1 ? "" : "; ", "node ",
                    gossip.Find(node)->Get(gossip::StateKey::kInternode), " would receive about ",
                    base::ShowBytes(bytes), " and has room for ", base::ShowBytes(room));
  }
  if (lacking == 0) return absl::OkStatus();
  if (lacking > kNamedMax) base::StrAppend(&figures, "; and ", lacking - kNamedMax, " more");
  return absl::FailedPreconditionError(
      base::StrCat("the data would not fit: ", figures, ". Free some space or add nodes first"));
}

}  // namespace tholos::cluster

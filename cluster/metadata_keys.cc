// What the metadata says about encryption.
#include <algorithm>

#include "base/needs_operator.h"
#include "base/strings.h"
#include "cluster/metadata.h"
#include "ring/features.h"

namespace tholos::cluster {

absl::Status PutMasterKey(const SetMasterKey& set, Metadata* next) {
  constexpr size_t kMasterKeysMax = 256;
  if (!feature::kMasterKeys.WasOnAt(next->FormatLevel()))
    return absl::FailedPreconditionError("that needs the upgrade to be final");
  std::vector<uint64_t>& keys = next->master_keys;
  if (keys.empty()) next->encrypted_micros = set.micros;
  if (!set.key.has_value()) {
    keys.clear();
    next->encrypted_micros = 0;
    return absl::OkStatus();
  }
  std::erase(keys, *set.key);
  if (keys.size() >= kMasterKeysMax) keys.erase(keys.begin());
  keys.push_back(*set.key);
  return absl::OkStatus();
}

absl::Status CheckMasterKey(const Metadata& now, const std::set<uint64_t>& keys) {
  if (now.master_keys.empty() || keys.contains(now.master_keys.back())) return absl::OkStatus();
  return base::ForOperator(absl::FailedPreconditionError(
      base::StrCat("the cluster encrypts its data with the master key ",
                   absl::Hex(now.master_keys.back(), absl::kZeroPad16),
                   keys.empty() ? ", and this node lacks the setting master_key"
                                : ", which is not in this node's key file",
                   ". Give it the cluster's key file (docs/guides/encryption.md)")));
}

}  // namespace tholos::cluster

// The doctor's comparison of the nodes' master keys. Each node reports its key as a finding that no operator sees.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "node/encryption.h"
#include "node/monitor/doctor.h"
#include "node/node_options.h"

namespace tholos::node::monitor {
namespace {

constexpr char kKeyReport[] = "master_key";
constexpr char kNoKey[] = "none";

}  // namespace

void ReportMasterKey(Examination* exam) {
  // A coordinator of an earlier release would show the report.
  if (exam->state->transition().format_level < kEncryptionLevel) return;
  const auto& keyring = exam->local.options().keyring;
  const auto key = keyring == nullptr ? std::nullopt : keyring->newest();
  exam->Add({Finding::kNotice, kKeyReport, key.has_value() ? encryption::ShowKeyId(*key) : kNoKey});
}

void CompareMasterKeys(Examination* exam, std::vector<Finding>* of_all_nodes) {
  std::vector<std::string> without_key;
  std::vector<std::string> keys;
  for (Finding& report : *of_all_nodes) {
    if (report.check != kKeyReport) continue;
    std::ranges::sort(report.nodes);
    if (report.subject == kNoKey) {
      without_key = report.nodes;
    } else {
      keys.push_back(base::StrCat(report.subject, " on ", absl::StrJoin(report.nodes, ", ")));
    }
  }
  std::erase_if(*of_all_nodes, [](const Finding& each) { return each.check == kKeyReport; });
  if (keys.empty()) return;
  for (std::string& node : without_key) {
    exam->Add({Finding::kWarning,
               "not_encrypted",
               std::move(node),
               "it has no master key, although other nodes have one",
               "Its files, backups and shipped logs are in clear. Give it the key file and the "
               "setting master_key (docs/guides/encryption.md).",
               {"tholos encryption status"}});
  }
  if (keys.size() == 1) return;
  exam->Add({Finding::kWarning,
             "master_keys_differ",
             exam->node.cluster_name(),
             base::StrCat("the newest key is ", absl::StrJoin(keys, "; ")),
             "Backups fail until all nodes have the same key file (docs/guides/encryption.md).",
             {"tholos encryption status"}});
}

}  // namespace tholos::node::monitor

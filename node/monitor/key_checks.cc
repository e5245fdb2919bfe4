// The doctor's checks of the next start and of the master keys. To compare these, each node reports its key as a finding that no operator sees.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "base/words.h"
#include "node/encryption.h"
#include "node/health/health.h"
#include "node/monitor/doctor.h"
#include "node/node_options.h"

namespace tholos::node::monitor {
namespace {

constexpr char kKeyReport[] = "master_key";
constexpr char kNoKey[] = "none";

}  // namespace

base::Task<void> CheckNextStart(Examination* exam) {
  const StartVerdict verdict = co_await exam->parts.health.next_start.Fresh();
  if (!verdict.failure.empty())
    exam->Add({Finding::kCritical,
               "next_start_fails",
               exam->self.ToString(),
               "the node would fail its next start: " + verdict.failure,
               "Put that right before the node stops (docs/runbooks/node-does-not-start.md).",
               {exam->Tool("can-stop")}});
  if (!verdict.warning.empty())
    exam->Add(
        {Finding::kWarning,
         "key_server_token_ends",
         exam->self.ToString(),
         verdict.warning,
         "Give the node a periodic token, or one that Vault's agent keeps in VAULT_TOKEN_FILE "
         "(docs/guides/encryption.md).",
         {exam->Tool("can-stop")}});
}

void ReportMasterKey(Examination* exam) {
  for (const auto& [key, backups] : exam->parts.encryption.backups_without_key())
    exam->Add({Finding::kWarning,
               "backup_key_missing",
               encryption::ShowKeyId(key),
               base::StrCat("the key file lacks this key, which ",
                            base::Counted(backups.size(), "backup"),
                            " of the schedule's location need, up to ", backups.back()),
               "Put the key's line back, or prune these backups (docs/guides/encryption.md).",
               {exam->Tool("backup list")}});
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
               "Its files are in clear, and it ships no logs and takes part in no backup. Give it "
               "the key file and the "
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

#include "cli/ring/stop_text.h"

#include <map>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace tholos::cli {

std::string StopCheckText(const v1::StopCheck& check) {
  std::string text = absl::StrCat(absl::StrJoin(check.nodes(), ", "),
                                  check.can_stop() ? " can stop now.\n"
                                  : !check.cannot_start().empty()
                                      ? " must not stop now.\n"
                                      : " cannot stop now without failing requests.\n");
  for (const auto& node : check.cannot_start())
    absl::StrAppend(&text, "Node ", node.address(), " would fail its next start: ", node.reason(),
                    "\n");
  std::map<std::string, std::vector<std::string>> levels;
  for (const auto& loss : check.losses())
    levels[loss.keyspace()].push_back(
        absl::StrCat(loss.level(), loss.datacenter().empty() ? "" : " in ", loss.datacenter()));
  for (const auto& [keyspace, failing] : levels)
    absl::StrAppend(&text, "Keyspace ", keyspace, " would fail at ", absl::StrJoin(failing, ", "),
                    ".\n");
  absl::StrAppend(&text, "The metadata log would have ", check.voters_left(), " of ",
                  check.voters(), " voters",
                  2 * check.voters_left() > check.voters()
                      ? ".\n"
                      : ", so neither the schema nor the ring could change.\n");
  for (const auto& node : check.unavailable())
    absl::StrAppend(&text, "Node ", node.address(), " does not count: ", node.reason(), ".\n");
  if (!levels.empty() && check.unavailable().empty() && check.cannot_start().empty())
    text +=
        "All other nodes are ready, so waiting will not help. Stop fewer nodes at a time, or "
        "accept the "
        "outage with `--ignore KEYSPACE`.\n";
  return text;
}

std::string ReservationText(const v1::StopCheck& check) {
  if (check.reserved().empty()) return "Another stop was reserved first.\n";
  return absl::StrCat(
      "The stop of ", absl::StrJoin(check.reserved(), ", "),
      " is reserved, and comes first. If it will not happen, run `tholos can-stop --release`.\n");
}

}  // namespace tholos::cli

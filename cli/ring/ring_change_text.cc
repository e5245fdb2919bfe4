#include "cli/ring/ring_change_text.h"

#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "cli/table.h"

namespace tholos::cli {
namespace {

std::string ProgressOf(const v1::RingReceiver& receiver) {
  if (receiver.done()) return "done";
  if (receiver.bytes_expected() == 0) {
    return receiver.waits_for().empty() ? "begins" : absl::StrCat("waits: ", receiver.waits_for());
  }
  std::string text = absl::StrCat(FormatBytes(static_cast<double>(receiver.bytes())), " of about ",
                                  FormatBytes(static_cast<double>(receiver.bytes_expected())));
  if (receiver.rows() > 0) absl::StrAppend(&text, ", ", FormatCount(receiver.rows()), " rows");
  if (receiver.bytes() > 0 && receiver.bytes() < receiver.bytes_expected()) {
    const double left = static_cast<double>(receiver.bytes_expected() - receiver.bytes()) *
                        receiver.seconds() / static_cast<double>(receiver.bytes());
    absl::StrAppend(&text, ", ", absl::FormatDuration(absl::Seconds(static_cast<int64_t>(left))),
                    " left");
  }
  if (!receiver.waits_for().empty()) absl::StrAppend(&text, "; waits: ", receiver.waits_for());
  return text;
}

}  // namespace

std::string PlanText(const v1::ChangeRingResponse& plan) {
  std::vector<std::vector<std::string>> rows;
  for (const auto& move : plan.moves()) {
    rows.push_back({move.to(), move.from().empty() ? "no replica" : move.from(), move.keyspace(),
                    absl::StrFormat("%.1f%%", move.share() * 100)});
  }
  if (rows.empty()) return "no data moves\n";
  return RenderListing({{"To"}, {"From"}, {"Keyspace"}, {"Of its tokens", true}}, rows);
}

std::string ChangeText(const v1::GetRingChangeResponse& change) {
  if (change.what().empty()) return "";
  std::string text = absl::StrCat(
      change.what(), change.switched() ? ": streaming is complete, finishing\n" : "\n");
  for (const auto& receiver : change.receivers())
    absl::StrAppend(&text, "  ", receiver.address(), "  ", ProgressOf(receiver), "\n");
  return text;
}

MoveState MoveStateOf(const v1::GetRingChangeResponse& change, const std::string& host_id) {
  if (absl::c_linear_search(change.moving(), host_id)) return MoveState::kGoesOn;
  return absl::c_linear_search(change.cancelled(), host_id) ? MoveState::kCancelled
                                                            : MoveState::kDone;
}

}  // namespace tholos::cli

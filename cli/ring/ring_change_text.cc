#include "cli/ring/ring_change_text.h"

#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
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

// A listing of all outcomes would push the running change off the screen.
constexpr int kOutcomesShown = 10;

std::string SizeText(uint64_t bytes) { return FormatBytes(static_cast<double>(bytes)); }
std::string ShareText(double share) { return absl::StrFormat("%.1f%%", share * 100); }

std::string ForecastText(const v1::ChangeRingResponse& plan) {
  uint64_t total = 0;
  for (const v1::RingMove& move : plan.moves()) total += move.bytes();
  std::vector<std::vector<std::string>> rows;
  for (const v1::NodeForecast& node : plan.nodes()) {
    const bool leaves = node.weight() == 0;
    const double use =
        static_cast<double>(node.load_bytes_after()) / static_cast<double>(node.capacity_bytes());
    rows.push_back({node.address(), node.datacenter(), node.rack(),
                    leaves ? "-" : absl::StrCat(node.weight()), ShareText(node.owns()),
                    ShareText(node.owns_after()), SizeText(node.load_bytes()),
                    SizeText(node.load_bytes_after()),
                    leaves || node.capacity_bytes() == 0 ? "-" : ShareText(use)});
  }
  return absl::StrCat("About ", SizeText(total), " are streamed.\n",
                      RenderListing({{"Node"},
                                     {"DC"},
                                     {"Rack"},
                                     {"Weight", true},
                                     {"Owns", true},
                                     {"Then", true},
                                     {"Load", true},
                                     {"Then", true},
                                     {"Disk then", true}},
                                    rows));
}

std::string KindText(const v1::RingOutcome& outcome) {
  if (outcome.kind() == v1::RingOutcome::DONE) return "done";
  return outcome.kind() == v1::RingOutcome::POSTPONED ? "postponed" : "cancelled";
}

std::string WithReason(const v1::RingOutcome& outcome) {
  return outcome.reason().empty() ? outcome.what()
                                  : absl::StrCat(outcome.what(), " (", outcome.reason(), ")");
}

std::string FailureText(const v1::RingOutcome& outcome) {
  return absl::StrCat(KindText(outcome), " in change ", outcome.id(), ": ", WithReason(outcome));
}

}  // namespace

std::string PlanText(const v1::ChangeRingResponse& plan) {
  std::vector<std::vector<std::string>> rows;
  for (const auto& move : plan.moves()) {
    rows.push_back({move.to(), move.from().empty() ? "no replica" : move.from(), move.keyspace(),
                    ShareText(move.share()), SizeText(move.bytes())});
  }
  std::vector<TableColumn> columns = {
      {"To"}, {"From"}, {"Keyspace"}, {"Of its tokens", true}, {"Size", true}};
  if (rows.empty()) return "no data moves\n";
  return RenderListing(columns, rows) + ForecastText(plan);
}

std::string OutcomesText(const v1::GetRingChangeResponse& change, uint64_t id) {
  std::vector<std::vector<std::string>> rows;
  if (change.id() != 0 && (id == 0 || id == change.id()))
    rows.push_back({absl::StrCat(change.id()), "running", change.what()});
  for (int i = change.outcomes_size() - 1; i >= 0 && std::ssize(rows) < kOutcomesShown; --i) {
    const v1::RingOutcome& outcome = change.outcomes(i);
    if (id == 0 || id == outcome.id())
      rows.push_back({absl::StrCat(outcome.id()), KindText(outcome), WithReason(outcome)});
  }
  return rows.empty() ? "" : RenderListing({{"Change", true}, {"Outcome"}, {"What"}}, rows);
}

std::string FailuresSince(const v1::GetRingChangeResponse& change, uint64_t epoch) {
  std::vector<std::string> failures;
  for (const v1::RingOutcome& outcome : change.outcomes()) {
    if (outcome.epoch() > epoch && outcome.kind() == v1::RingOutcome::CANCELLED)
      failures.push_back(FailureText(outcome));
  }
  return absl::StrJoin(failures, "; ");
}

std::string FailureOfChange(const v1::GetRingChangeResponse& change, uint64_t id) {
  std::vector<std::string> failures;
  bool is_known = false;
  for (const v1::RingOutcome& outcome : change.outcomes()) {
    is_known |= outcome.id() == id;
    if (outcome.id() == id && outcome.kind() != v1::RingOutcome::DONE)
      failures.push_back(FailureText(outcome));
  }
  if (!is_known) return absl::StrCat("there is no change ", id, " among the recent ones");
  return absl::StrJoin(failures, "; ");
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

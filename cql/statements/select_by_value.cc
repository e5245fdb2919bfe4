// SELECT with a GROUP BY by value (analysis/grouping.h). Each page reads all rows that the statement
// selects, and returns the next groups in the order of their keys.
#include <algorithm>
#include <limits>
#include <utility>

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/read/scan_request.h"
#include "cql/statements/select_plan.h"
#include "cql/statements/value_groups.h"

namespace tholos::cql {
namespace {

// Groups reserve their memory in steps of this size, after they have used it.
constexpr size_t kGroupReservationBytes = 256 << 10;

absl::Status TooManyGroups(size_t groups, size_t bytes_max) {
  return base::InvalidRequest(base::StrCat(
      "GROUP BY needs more than ", bytes_max, " bytes (unpaged_bytes_max) for ", groups,
      " groups: set a smaller page size or LIMIT, or select fewer or smaller values"));
}

}  // namespace

base::Task<absl::Status> SelectPlan::GroupByValue(ReadingPtr reading) const {
  Request& request = reading->request;
  GroupPagingState state;
  if (!request.paging_state.empty()) {
    THOLOS_CO_ASSIGN_OR_RETURN(state,
                               DecodeGroupPagingState(request.paging_state, spec_.statement_hash));
  }
  if (const std::optional<uint64_t> limit = reading->reader.state().remaining)
    state.remaining = std::min(*limit, state.remaining.value_or(*limit));
  // One group beyond the page shows whether another page follows.
  uint64_t wanted = state.remaining.value_or(std::numeric_limits<uint64_t>::max());
  if (!request.unpaged) wanted = std::min(wanted, uint64_t{reading->answer.RowsWanted()} + 1);

  coordinator::ScanRequest scan;
  coordinator::ScanPage page;
  bool scanned = false;
  if (PlanScan(*reading, &scan.command)) {
    scan.command.groups_after = state.after;
    scan.command.groups_max = wanted;
    THOLOS_CO_ASSIGN_OR_RETURN(
        scanned, co_await request.services->coordinator.Scan(scan, request.routing, &page));
    reading->reader.AddTombstones(page.tombstones);
  }
  ValueGroups groups(spec_.selection, state.after, wanted);
  if (!scanned) THOLOS_CO_RETURN_IF_ERROR(co_await ReadValueGroups(*reading, &groups));

  const size_t count = scanned ? page.groups.size() : groups.size();
  for (size_t i = 0; i < count; ++i) {
    if (i % RowReader::kRowsBetweenChecks == 0) co_await base::YieldIfDue();
    if (reading->answer.IsFull()) {
      THOLOS_CO_ASSIGN_OR_RETURN(const bool grows, co_await reading->answer.MayGrow());
      if (!grows) {
        THOLOS_CO_RETURN_IF_ERROR(SetGroupPagingState(*reading, state));
        break;
      }
    }
    if (scanned) {
      THOLOS_CO_RETURN_IF_ERROR(AppendValueGroup(*reading, scan.command, page.groups[i]));
      state.after = std::move(page.groups[i].key.key);
    } else {
      THOLOS_CO_ASSIGN_OR_RETURN(state.after,
                                 groups.FinishFirst(reading->evaluation, reading->answer.next()));
    }
    if (state.remaining) --*state.remaining;
  }
  Report(*reading);
  co_return absl::OkStatus();
}

base::Task<absl::Status> SelectPlan::ReadValueGroups(Reading& reading, ValueGroups* groups) const {
  PlanFilteredRead(reading);
  THOLOS_CO_ASSIGN_OR_RETURN(Evaluation of_key, spec_.grouping->Bind(reading.request));
  const size_t bytes_max = reading.request.services->limits.unpaged_bytes_max;
  size_t reserved = 0;
  const auto must_stop = [&] {
    return groups->bytes() > std::min(bytes_max, reserved + kGroupReservationBytes);
  };
  std::string key;
  absl::Status status;
  const auto take = [&](const RowView& view) {
    of_key.view = reading.evaluation.view = &view;
    status = spec_.grouping->ValueKeyOf(of_key, &key);
    if (status.ok()) status = groups->Add(key, reading.evaluation);
    // The rest of an isolated read would be of a later state, so its memory is reserved afterwards.
    const bool stops = reading.reader.isolates() ? groups->bytes() > bytes_max : must_stop();
    return !status.ok() || stops ? RowReader::Next::kStop : RowReader::Next::kMore;
  };
  while (!reading.reader.done()) {
    const absl::StatusOr<bool> more = co_await reading.reader.Read(kPageRowsDefault, take);
    if (!more.ok()) co_return more.status();
    if (!status.ok()) co_return status;
    if (groups->bytes() > bytes_max) co_return TooManyGroups(groups->size(), bytes_max);
    if (!must_stop()) continue;
    const absl::Status granted = co_await reading.answer.Reserve(groups->bytes() - reserved);
    if (!granted.ok()) {
      co_return base::Overloaded(
          "other statements hold the memory that this GROUP BY needs (unpaged_bytes_max)");
    }
    reserved = groups->bytes();
  }
  co_return absl::OkStatus();
}

absl::Status SelectPlan::SetGroupPagingState(Reading& reading,
                                             const GroupPagingState& state) const {
  if (state.after.size() > data::kKeyBytesMax) {
    return base::InvalidRequest(base::StrCat(
        "a page cannot end with a group whose GROUP BY values take ", state.after.size(),
        " bytes, the limit is ", data::kKeyBytesMax, ": disable paging for this query"));
  }
  reading.out->paging_state = EncodeGroupPagingState(state, spec_.statement_hash);
  return absl::OkStatus();
}

}  // namespace tholos::cql

#include "node/grpc/arrow_page.h"

#include <algorithm>
#include <vector>

#include "base/async/loop.h"
#include "base/check.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "node/grpc/arrow_column.h"

namespace tholos::node {
namespace {

// The clock is read after this many bytes of arrays.
constexpr size_t kArrowTurnBytes = 32 << 10;

absl::Status CheckArrowChoice(const std::vector<cql::ResultColumn>& columns,
                              const v1::ArrowChoice& choice) {
  const auto column = std::ranges::find(columns, choice.column(), &cql::ResultColumn::name);
  if (column == columns.end())
    return base::InvalidRequest("arrow_choices: the result has no column " + choice.column());
  if (choice.precision() > ArrowDecimal::kPrecisionMax || choice.scale() > choice.precision())
    return base::InvalidRequest(base::StrCat("arrow_choices: column ", choice.column(),
                                             " needs a scale of at most its precision, and a "
                                             "precision of at most 38"));
  if (choice.precision() != 0 && !column->type.References(data::TypeId::kDecimal) &&
      !column->type.References(data::TypeId::kVarint))
    return base::InvalidRequest(base::StrCat("arrow_choices: column ", choice.column(),
                                             " has neither a decimal nor a varint"));
  return absl::OkStatus();
}

ArrowForm ArrowFormOf(const cql::ResultColumn& column, const ArrowChoices& choices) {
  const auto choice = std::ranges::find(choices, column.name, &v1::ArrowChoice::column);
  if (choice == choices.end()) return {};
  if (choice->precision() == 0) return {.as_text = true};
  const ArrowDecimal decimal{choice->precision(), choice->scale()};
  return {.decimal = decimal, .varint = decimal};
}

absl::Status ArrowMisfitError(const cql::ResultColumn& column, ArrowMisfit misfit) {
  const std::string name = base::StrCat("column ", column.name, " (", column.type.name(), ")");
  switch (misfit) {
    case ArrowMisfit::kDigits:
      return base::InvalidRequest(
          name +
          " has a number that its Arrow decimal cannot hold exactly: choose another precision and "
          "scale for the column, or read it as strings");
    case ArrowMisfit::kTooLarge:
      return base::InvalidRequest(base::StrCat(
          name, " makes a page take more than ", kArrowPageBytesMax,
          " bytes in Arrow's format: select fewer columns or rows, or read it as strings"));
    default:
      return base::InvalidRequest(
          name +
          " has a value that its Arrow type lacks, such as the empty value of no bytes: read the "
          "column as strings");
  }
}

}  // namespace

base::Task<absl::StatusOr<ArrowPage>> ToArrowPage(const cql::RowsResult& rows,
                                                  const ArrowChoices& choices, size_t bytes_max) {
  const std::vector<cql::ResultColumn>& selected = *rows.columns;
  if (static_cast<size_t>(choices.size()) > selected.size())
    co_return base::InvalidRequest("arrow_choices: there are more of them than columns");
  for (const v1::ArrowChoice& choice : choices)
    THOLOS_CO_RETURN_IF_ERROR(CheckArrowChoice(selected, choice));
  ArrowBudget budget{.max = kArrowPageBytesMax};
  std::vector<ArrowColumn> columns;
  columns.reserve(selected.size());
  for (const cql::ResultColumn& column : selected) {
    columns.emplace_back(column.type, ArrowFormOf(column, choices), &budget);
    if (budget.IsSpent()) co_return ArrowMisfitError(column, ArrowMisfit::kTooLarge);
  }
  ArrowPage page;
  std::string_view rest = rows.rows;
  for (size_t check_at = kArrowTurnBytes; page.rows < rows.row_count; ++page.rows) {
    if (budget.used >= check_at) {
      check_at = budget.used + kArrowTurnBytes;
      co_await base::YieldIfDue();
    }
    if (const ArrowColumn* failed = ArrowColumn::AppendRow(columns, &rest)) {
      if (failed->misfit() == ArrowMisfit::kTooLarge && page.rows > 0 && bytes_max < budget.max)
        co_return page;
      co_return ArrowMisfitError(selected[failed - columns.data()], failed->misfit());
    }
    if (budget.used > bytes_max && page.rows > 0) co_return page;
  }
  THOLOS_CHECK(rest.empty());
  for (ArrowColumn& column : columns) column.MoveTo(page.arrays.Add());
  page.bytes = budget.used;
  co_return page;
}

}  // namespace tholos::node

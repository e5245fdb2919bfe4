#include "client/pages.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::client {
namespace {

class PageCollector : public std::enable_shared_from_this<PageCollector> {
 public:
  PageCollector(Statement statement, PageFetcher fetch)
      : statement_(std::move(statement)), fetch_(std::move(fetch)) {}

  Future<absl::StatusOr<Result>> future() const { return promise_.future(); }

  void Fetch() {
    fetch_(statement_).Then([self = shared_from_this()](absl::StatusOr<Result> page) {
      self->Take(std::move(page));
    });
  }

 private:
  void Take(absl::StatusOr<Result> page) {
    if (!page.ok() || (columns_ == nullptr && page->paging_state.empty()))
      return promise_.Set(std::move(page));
    if (absl::Status status = Append(*page); !status.ok()) return promise_.Set(std::move(status));
    statement_.paging_state = std::move(page->paging_state);
    if (!statement_.paging_state.empty()) return Fetch();
    Result all(columns_, std::move(rows_), row_count_);
    all.warnings = std::move(warnings_);
    all.tracing_id = page->tracing_id;
    all.node = std::move(page->node);
    promise_.Set(std::move(all));
  }

  absl::Status Append(const Result& page) {
    if (page.columns() == nullptr)
      return absl::DataLossError("a page of the result has no columns");
    if (columns_ == nullptr) columns_ = page.columns();
    const auto same = [](const Column& a, const Column& b) {
      return a.name == b.name && a.type == b.type;
    };
    if (std::ranges::equal(*columns_, *page.columns(), same)) {
      rows_ += page.raw_rows();
    } else {
      THOLOS_ASSIGN_OR_RETURN(const Result fitted, WithColumns(columns_, page));
      rows_ += fitted.raw_rows();
    }
    row_count_ += page.row_count();
    for (const std::string& warning : page.warnings)
      if (warnings_.size() < kWarningsMax) warnings_.push_back(warning);
    if (rows_.size() <= kResultBytesMax || page.paging_state.empty()) return absl::OkStatus();
    return absl::InvalidArgumentError(
        base::StrCat("the result has more than ", kResultBytesMax >> 20,
                     " MiB: read it with Client::Query, or set Statement::page_size and follow "
                     "Result::paging_state"));
  }

  static constexpr size_t kWarningsMax = 16;

  Statement statement_;
  const PageFetcher fetch_;
  const Promise<absl::StatusOr<Result>> promise_;
  Columns columns_;
  std::string rows_;
  uint32_t row_count_ = 0;
  std::vector<std::string> warnings_;
};

}  // namespace

absl::StatusOr<Result> WithColumns(const Columns& wanted, const Result& page) {
  const std::vector<Column>& present = *page.columns();
  std::vector<size_t> sources;
  for (const Column& column : *wanted) {
    const auto found = std::ranges::find(present, column.name, &Column::name);
    if (found == present.end() || found->type != column.type)
      return absl::InvalidArgumentError(
          "the table's columns have changed while the query ran: run it again");
    sources.push_back(found - present.begin());
  }
  std::string rows;
  for (const Row& row : page) {
    for (const size_t source : sources) {
      const std::optional<std::string_view> value = row.raw(source);
      base::PutBigEndian32(&rows, value.has_value() ? value->size() : UINT32_MAX);
      rows += value.value_or("");
    }
  }
  Result result(wanted, std::move(rows), page.row_count());
  result.paging_state = page.paging_state;
  return result;
}

Future<absl::StatusOr<Result>> FetchAllPages(Statement statement, PageFetcher fetch) {
  const auto collector = std::make_shared<PageCollector>(std::move(statement), std::move(fetch));
  collector->Fetch();
  return collector->future();
}

}  // namespace tholos::client

// Rows become groups become rows of an answer. Stops the reader before the first row that does not
// belong to the answer any more.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cql/analysis/grouping.h"
#include "cql/analysis/selection.h"
#include "cql/statements/answer.h"
#include "cql/statements/row_reader.h"

namespace tholos::cql {

class Grouper final : public RewindableTaker {
 public:
  struct Options {
    const Selection& selection;
    const std::optional<Grouping>& grouping;      // none: one group of all rows
    bool first_row_only = false;                  // It takes no other row of a partition.
    std::optional<uint32_t> per_partition_limit;  // groups
  };
  Grouper(Options options, RowReader& reader, Answer& answer)
      : options_(options), reader_(reader), answer_(answer), group_(options.selection) {}

  absl::Status Start(Evaluation evaluation, Request& request);
  // kStop if it fails: see status().
  RowReader::Next Take(const RowView& view);
  const absl::Status& status() const { return status_; }
  // The last group is complete, and the answer as well.
  bool full() const {
    return options_.grouping && group_.empty() && (answer_.IsFull() || IsLate());
  }
  // The values of the partition key of the latest group.
  const std::vector<std::string>& partition() const { return partition_; }
  // After the last row.
  absl::Status Finish();
  // Only with a grouping, whose groups end with their partition, or with `first_row_only`.
  absl::Status Mark() override;
  void Rewind() override;

 private:
  absl::StatusOr<RowReader::Next> TakeRow(const RowView& view);
  // Ends the group if this row is of another one.
  absl::StatusOr<RowReader::Next> Separate(const RowView& view);
  absl::Status FinishGroup();
  // A page ends between two groups when half of the time is over, too.
  bool IsLate() const { return answer_.rows() > 0 && !answer_.InTime(); }
  bool LimitReached() const { return reader_.state().remaining == uint64_t{0}; }

  const Options options_;
  RowReader& reader_;
  Answer& answer_;
  Group group_;
  std::optional<Evaluation> evaluation_;
  std::optional<Evaluation> key_evaluation_;
  // These identify the current group.
  std::vector<std::string> partition_;
  size_t key_index_ = 0;
  std::string key_;
  std::string clustering_;          // of its first row
  bool wants_later_groups_ = true;  // of the partition of the last finished group
  absl::Status status_;
};

}  // namespace tholos::cql

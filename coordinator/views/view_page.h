// ViewPage collects the rows of one read of a view, in the view's order. A row can arrive out of order, because its key may have
// changed since its entry was read. It is *settled* once the entries up to its key were read, and only settled rows are returned.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "coordinator/coordinator.h"
#include "data/partition_reader.h"

namespace tholos::coordinator {

class ViewPage {
 public:
  // The command outlives it.
  explicit ViewPage(const data::ReadCommand& command)
      : command_(command),
        order_{command.reversed},
        settled_(order_),
        ahead_(order_),
        cursor_(command.after) {}

  // `from_body` begins with the body of an encoded row. Of several rows with one key, the first stays.
  void Add(data::Position at, std::string_view from_body);
  // For a row that has another key than its entry. It is added, put into ReadPage::moved, or dropped if it has left the slices.
  void AddMoved(data::Position at, data::PartitionReader& row, std::string_view from_body);

  // All entries up to here were read. Without a position, there are no more.
  void Pass(const std::optional<data::Position>& at);
  bool HasPassed(const data::Position& at) const {
    return complete_ || (cursor_.has_value() && !order_(*cursor_, at));
  }

  const std::optional<data::Position>& cursor() const { return cursor_; }
  bool complete() const { return complete_; }
  size_t settled_rows() const { return settled_.size(); }
  uint64_t bytes() const { return bytes_; }

  // The first `rows_max` settled rows.
  ReadPage Finish(size_t rows_max) &&;

 private:
  struct Order {
    bool operator()(const data::Position& a, const data::Position& b) const;
    bool reversed = false;
  };
  using Bodies = std::map<data::Position, std::string, Order>;

  const data::ReadCommand& command_;
  const Order order_;
  Bodies settled_;
  Bodies ahead_;
  std::vector<data::Partition> moved_;
  std::optional<data::Position> cursor_;
  bool complete_ = false;
  uint64_t bytes_ = 0;
};

}  // namespace tholos::coordinator

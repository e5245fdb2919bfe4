// The model of one partition under last-write-wins: which values a read may return.
//
// A change is a value or a tombstone for some cells. Its timestamp is known as an interval: exact
// if the client gave it, otherwise from the request's start to its end. A read has a floor for each
// cell, which is the highest timestamp that it must see, and may return any change that can lie at
// or above the floor.
//
//     timestamps   --[ a ]----[  b  ]-------------------->     b was acknowledged before the read
//                          [    c     ]    [ d ...             c timed out, d is under way
//                             ^ floor                          the read returns b, c or d, never a
//
// What a read returned raises the floor of later reads (monotonic reads), unless the ring was
// changing: a failed write may then be only on nodes that lose the range.
//
// A counter fits the same model. Each increment adds another power of four, so each digit of the
// sum is a cell that was written once, with the value 1.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/year/history.h"

namespace tholos::sim::year {

inline constexpr int64_t kStaticRow = -1;

struct Cell {
  int64_t row = 0;
  char column = 'v';
  int64_t element = 0;  // of a collection or a counter
  friend auto operator<=>(const Cell&, const Cell&) = default;
};
using Cells = std::map<Cell, int64_t>;

// A set of cells. The default is the whole partition.
struct CellRange {
  int64_t first_row = kStaticRow;
  int64_t last_row = kNever;
  char column = 0;       // 0: all
  int64_t element = -1;  // -1: all

  static CellRange Of(const Cell& cell) { return {cell.row, cell.row, cell.column, cell.element}; }
  bool Has(const Cell& cell) const {
    return first_row <= cell.row && cell.row <= last_row &&
           (column == 0 || column == cell.column) && (element < 0 || element == cell.element);
  }
};

struct CellChange {
  RequestPtr request;
  CellRange cells;                  // one cell, if there is a value
  std::optional<int64_t> value;     // nothing: a tombstone
  std::optional<Micros> timestamp;  // nothing: the server chose it
  // Overwriting a collection deletes its elements one microsecond before the write.
  bool just_before = false;
  // The same request writes the cell too. The tombstone alone arrives if a hint has expired.
  bool overwritten = false;
  int ttl_seconds = 0;
};

class CellModel {
 public:
  // The timeline outlives the model.
  CellModel(const Timeline& timeline, std::string table)
      : timeline_(timeline), table_(std::move(table)) {}

  const std::string& table() const { return table_; }

  // Call it before the request is sent.
  void Add(CellChange change);

  // A read of `range` returned `found`. The result says what is wrong, or is empty. With
  // `only_from`, the read was a search that leaves smaller values out.
  std::string Check(const Request& read, const CellRange& range, const Cells& found,
                    std::optional<int64_t> only_from = std::nullopt) const;
  // The same, and later reads are bound by what this one returned.
  std::string Observe(const RequestPtr& read, const CellRange& range, const Cells& found);
  // Says which write a read has returned although it was later refused as not applied.
  std::string CheckRefusals() const;

  // The cells of `range` that were ever written.
  std::vector<Cell> Written(const CellRange& range) const;
  // For each of them, whether `read` may return what `found` has there.
  std::vector<bool> Allows(const Request& read, const Cells& found) const;
  // All requests that concern the cell, one a line.
  std::string HistoryOf(const Cell& cell) const;

 private:
  // An earlier read, and the lowest timestamp that explains what it returned.
  struct Seen {
    RequestPtr read;
    Micros floor = 0;
    std::vector<size_t> changes;  // one of these was returned
  };
  // How a change stands to one read.
  struct Standing {
    Micros lowest = 0;
    Micros highest = 0;
    bool possible = false;
    bool may_be_wiped = false;
    bool binds = false;
    bool may_have_expired = false;
    bool has_expired = false;
  };
  struct CellHistory {
    std::vector<size_t> changes;
    std::vector<Seen> seen;
  };
  struct Verdict {
    bool allowed = false;
    std::optional<Seen> news;  // if the answer raises the floor
  };

  std::vector<Standing> StandingsFor(const Request& read) const;
  Verdict Judge(const Request& read, const std::vector<Standing>& standings,
                const CellHistory& history, std::optional<int64_t> value,
                std::optional<int64_t> only_from) const;
  std::string JudgeAll(const Request& read, const CellRange& range, const Cells& found,
                       std::optional<int64_t> only_from, std::map<Cell, Seen>* news) const;

  const Timeline& timeline_;
  const std::string table_;
  std::vector<CellChange> changes_;
  std::map<Cell, CellHistory> cells_;
};

}  // namespace tholos::sim::year

// NewRows: spares the rows that a load creates the tombstones of their empty fields.
//
// An empty field deletes the value that its row has. A row that does not exist yet has none, and a tombstone would only slow down its
// reads. So the rows with empty fields are looked up before they are written. If the table was empty when the command began, a filter of
// the keys that it has loaded answers for nearly all of them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/connection.h"
#include "cli/load/row_batches.h"
#include "cli/load/row_loader.h"

namespace tholos::cli {

// One thread uses it at a time.
class NewRows {
 public:
  struct Marker {
    std::string key;       // the quoted name of a primary key column, at its first marker
    bool is_cell = false;  // of a column that is neither part of the key nor static
  };
  // `table` is quoted, and `markers` are those of LoadRow::values. All references outlive it.
  NewRows(const GlobalOptions& global, Connection& connection, const LoadOptions& options,
          std::string table, std::vector<Marker> markers);

  // Turns the nulls of new rows into unset values. All earlier windows must be written. A row that cannot be looked up keeps its nulls.
  void UnsetNulls(std::vector<LoadRow>& window);

 private:
  bool TableIsEmpty() const;
  // Adds the key to the filter, and returns whether the table may have had it.
  bool MayExist(const LoadRow& row);
  absl::Status LookUp(const std::vector<LoadRow*>& rows);
  std::string KeyOf(const LoadRow& row) const;
  void Unset(LoadRow* row) const;

  const GlobalOptions& global_;
  Connection& connection_;
  const LoadOptions& options_;
  const std::string table_;
  const std::vector<Marker> markers_;
  std::vector<std::string> keys_;
  bool told_of_failure_ = false;
};

}  // namespace tholos::cli

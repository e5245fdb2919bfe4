// CellNeeds: the columns, and the elements of collections, that one execution of a statement needs from the replicas.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "data/read.h"
#include "data/schema/schema.h"
#include "ring/cluster_state.h"

namespace tholos::cql {

class CellNeeds {
 public:
  void AddColumn(data::ColumnId column) { whole_.push_back(column); }
  // The elements of a set or map that is not frozen, with both ends included. An end may be missing.
  void AddElements(data::ColumnId column, const data::DataType& collection,
                   std::optional<std::string_view> from, std::optional<std::string_view> to);

  // Sets what ReadCommand has of the same names, or leaves both alone if whole rows are needed.
  void MoveInto(const data::TableSchema& table, const ring::ClusterState& state,
                std::optional<data::ReadCommand::Columns>* columns,
                std::vector<data::ElementSlice>* elements) &&;

 private:
  data::ReadCommand::Columns whole_;
  std::vector<data::ElementSlice> slices_;
};

}  // namespace tholos::cql

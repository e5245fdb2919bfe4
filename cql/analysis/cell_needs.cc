#include "cql/analysis/cell_needs.h"

#include <algorithm>
#include <utility>

#include "cql/analysis/row_view.h"
#include "ring/features.h"

namespace tholos::cql {
namespace {

// Further elements of a statement are read with their whole collections, which keeps the command small.
constexpr size_t kElementSlicesMax = 256;

}  // namespace

void CellNeeds::AddElements(data::ColumnId column, const data::DataType& collection,
                            std::optional<std::string_view> from,
                            std::optional<std::string_view> to) {
  if (slices_.size() == kElementSlicesMax) {
    if (whole_.empty() || whole_.back() != column) AddColumn(column);
    return;
  }
  const data::DataType& key = collection.arguments()[0];
  data::Slice paths;
  if (from.has_value()) paths.lower = ElementPath(key, *from);
  if (to.has_value()) paths.upper = data::Behind(ElementPath(key, *to));
  slices_.push_back({column, std::move(paths)});
}

void CellNeeds::MoveInto(const data::TableSchema& table, const ring::ClusterState& state,
                         std::optional<data::ReadCommand::Columns>* columns,
                         std::vector<data::ElementSlice>* elements) && {
  data::ReadCommand::Columns all = whole_;
  for (const data::ElementSlice& slice : slices_) all.push_back(slice.column);
  std::ranges::sort(all);
  all.erase(std::ranges::unique(all).begin(), all.end());
  if (!slices_.empty() && feature::kNamedElements.IsOnAt(state.transition().format_level)) {
    std::ranges::sort(whole_);
    std::erase_if(slices_, [this](const data::ElementSlice& slice) {
      return std::ranges::binary_search(whole_, slice.column);
    });
    *elements = data::Normalized(std::move(slices_));
  }
  if (!elements->empty() ||
      table.partition_key_size() + table.clustering_size() + all.size() < table.columns.size())
    *columns = std::move(all);
}

}  // namespace tholos::cql

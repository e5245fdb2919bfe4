#include "coordinator/views/view_page.h"

#include <algorithm>

#include "base/check.h"
#include "base/coding.h"
#include "data/codec.h"
#include "data/encoded_row.h"

namespace tholos::coordinator {

// A position without a clustering key is behind the rows of its partition.
bool ViewPage::Order::operator()(const data::Position& a, const data::Position& b) const {
  if (a.key != b.key) return a.key < b.key;
  if (!a.clustering.has_value() || !b.clustering.has_value()) return a.clustering.has_value();
  return reversed ? *b.clustering < *a.clustering : *a.clustering < *b.clustering;
}

void ViewPage::AddMoved(data::Position at, data::PartitionReader& row, std::string_view from_body) {
  std::string clustering = at.clustering.value_or("");
  const auto behind =
      std::ranges::upper_bound(command_.slices, clustering, {}, &data::Slice::lower);
  if (!command_.slices.empty() &&
      (behind == command_.slices.begin() || !std::prev(behind)->Contains(clustering)))
    return;
  const bool in_partitions =
      command_.key.has_value() ? at.key == *command_.key : command_.range.Contains(at.key.token);
  if (in_partitions && (!command_.after.has_value() || order_(*command_.after, at))) {
    Add(std::move(at), from_body);
    return;
  }
  moved_.push_back({.key = std::move(at.key)});
  row.Decode(&moved_.back().rows.emplace_back());
  moved_.back().rows[0].clustering = std::move(clustering);
  bytes_ += data::ApproximateBytes(moved_.back());
}

void ViewPage::Add(data::Position at, std::string_view from_body) {
  THOLOS_CHECK(at.clustering.has_value());
  const data::RowFacts facts = data::InspectRow(from_body, command_.now_seconds);
  bytes_ += at.clustering->size() + facts.counted_bytes;
  Bodies& rows = HasPassed(at) ? settled_ : ahead_;
  rows.emplace_hint(rows.end(), std::move(at), from_body.substr(0, facts.body_bytes));
}

void ViewPage::Pass(const std::optional<data::Position>& at) {
  if (at.has_value() && HasPassed(*at)) return;
  cursor_ = at;
  complete_ = !at.has_value();
  while (!ahead_.empty() && HasPassed(ahead_.begin()->first))
    settled_.insert(settled_.end(), ahead_.extract(ahead_.begin()));
}

ReadPage ViewPage::Finish(size_t rows_max) && {
  THOLOS_CHECK(rows_max > 0 && (complete_ || cursor_.has_value()));
  ReadPage page{.next = std::move(cursor_), .answer_bytes = bytes_, .moved = std::move(moved_)};
  if (settled_.size() > rows_max) {
    settled_.erase(std::next(settled_.begin(), static_cast<ptrdiff_t>(rows_max)), settled_.end());
    page.next = settled_.rbegin()->first;
  }
  data::EncodedPartitions& out = page.encoded;
  out.live_rows = settled_.size();
  while (!settled_.empty()) {
    const data::Partition head{.key = settled_.begin()->first.key};
    const auto end = settled_.upper_bound({head.key, std::nullopt});
    data::EncodePartitionHead(head, std::distance(settled_.begin(), end), &out.bytes);
    for (auto row = settled_.begin(); row != end; row = settled_.erase(row)) {
      base::PutBytes(&out.bytes, row->first.clustering.value_or(""));
      out.bytes.append(row->second);
    }
    ++out.count;
  }
  out.end = out.bytes.size();
  return page;
}

}  // namespace tholos::coordinator

#include "data/index_terms.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/coding.h"

namespace tholos::data {
namespace {

constexpr char kValueMark = 0x40;
constexpr char kEmptyMark = 0x3F;
// This version is part of every Identity(), so that terms of another version are told apart.
constexpr uint8_t kVersion = 1;

DataType LookedUp(const DataType& type, IndexTarget target) {
  switch (target) {
    case IndexTarget::kValues:
      return type.arguments().back();
    case IndexTarget::kKeys:
    case IndexTarget::kEntries:
      return type.arguments().front();
    case IndexTarget::kColumn:
    case IndexTarget::kFull:
      // CREATE INDEX ON t (l) is one on the values of l.
      return type.multi_cell() ? type.arguments().back() : type;
  }
  return type;
}

void Append(const DataType& type, std::string_view value, std::string* term) {
  if (value.empty() && type.has_empty_value()) {
    term->push_back(kEmptyMark);
    return;
  }
  term->push_back(kValueMark);
  type.AppendComparable(value, /*descending=*/false, term);
}

bool IsCut(const std::string& term) { return term.size() > kTermBytesMax; }

std::string Cut(std::string term) {
  if (IsCut(term)) term.resize(kTermBytesMax);
  return term;
}

Slice Exactly(std::string term) {
  term = Cut(std::move(term));
  std::string behind = Behind(term);
  return {std::move(term), std::move(behind)};
}

}  // namespace

IndexTerms::IndexTerms(const TableSchema& table, const IndexSchema& index)
    : target_(index.target), analysis_(TextAnalysis::Of(index)), similarity_(SimilarityOf(index)) {
  const ColumnSchema* column = table.Find(index.column);
  THOLOS_CHECK(column != nullptr) << "an index is of a column";
  column_ = *column;
  if (column_.type.multi_cell() && target_ == IndexTarget::kColumn) target_ = IndexTarget::kValues;
  type_ = LookedUp(column_.type, target_);
  const TypeId compared =
      target_ == IndexTarget::kEntries ? column_.type.arguments().back().id() : type_.id();
  if (compared != TypeId::kText && compared != TypeId::kAscii) analysis_ = TextAnalysis();
  const auto first = std::find_if(table.columns.begin(), table.columns.end(),
                                  [&](const auto& other) { return other.kind == column_.kind; });
  place_ = static_cast<size_t>(column - &*first);
  if (column_.kind > ColumnKind::kClustering) return;
  for (const ColumnSchema& key : table.columns) {
    if (key.kind <= ColumnKind::kClustering) keys_.columns.push_back(key);
  }
}

std::string IndexTerms::Identity() const {
  std::string identity;
  base::PutU8(&identity, kVersion);
  base::PutU8(&identity, static_cast<uint8_t>(column_.kind));
  base::PutVarint(&identity, column_.kind <= ColumnKind::kClustering ? place_ : column_.id);
  base::PutU8(&identity, static_cast<uint8_t>(target_));
  // Analyses are told apart by what they do to a letter of each kind.
  base::PutU8(&identity, static_cast<uint8_t>(similarity_));
  base::PutBytes(&identity, analysis_.Apply("A\xCC\x88\xC3\x84"));
  return identity;
}

void IndexTerms::OfPartition(std::string_view key, Visit visit) const {
  if (column_.kind != ColumnKind::kPartitionKey) return;
  const auto components = DecodePartitionKey(keys_, key);
  if (components.ok()) visit(Cut(TermOf(type_, (*components)[place_])));
}

void IndexTerms::OfRow(const Row& row, Visit visit) const {
  if (column_.kind == ColumnKind::kPartitionKey) return;
  if (column_.kind != ColumnKind::kClustering) return OfCells(row, visit);
  const auto components = DecodeClustering(keys_, row.clustering);
  if (components.ok() && components->size() > place_) {
    visit(Cut(TermOf(type_, (*components)[place_])));
  }
}

std::optional<std::string_view> IndexTerms::VectorOf(const Row& row) const {
  const Cell* cell = row.Find(column_.id);
  if (cell == nullptr || cell->tombstone) return std::nullopt;
  return cell->value;
}

void IndexTerms::OfCells(const Row& row, Visit visit) const {
  if (is_vector()) return;
  for (const Cell& cell : row.CellsOf(column_.id)) {
    if (cell.tombstone) continue;
    if (target_ == IndexTarget::kColumn || target_ == IndexTarget::kFull) {
      visit(Cut(TermOf(type_, cell.value)));
      continue;
    }
    // The elements of sets and the keys of maps are in the path, as they are encoded here.
    const bool in_path = target_ != IndexTarget::kValues || column_.type.id() == TypeId::kSet;
    if (!in_path) {
      visit(Cut(TermOf(type_, cell.value)));
      continue;
    }
    std::string_view path = cell.path;
    const auto element = type_.TakeComparable(&path, /*descending=*/false);
    if (!element.ok()) continue;
    visit(Cut(target_ == IndexTarget::kEntries ? EntryOf(*element, cell.value)
                                               : TermOf(type_, *element)));
  }
}

std::string IndexTerms::TermOf(const DataType& type, std::string_view value) const {
  std::string term;
  const bool text = type.id() == TypeId::kText || type.id() == TypeId::kAscii;
  if (text && !analysis_.changes_nothing()) {
    Append(type, analysis_.Apply(value), &term);
  } else {
    Append(type, value, &term);
  }
  return term;
}

std::string IndexTerms::EntryOf(std::string_view key, std::string_view value) const {
  std::string term;
  Append(type_, key, &term);
  return term + TermOf(column_.type.arguments().back(), value);
}

Slice IndexTerms::Equal(std::string_view value) const { return Exactly(TermOf(type_, value)); }

Slice IndexTerms::EqualEntry(std::string_view key, std::string_view value) const {
  return Exactly(EntryOf(key, value));
}

Slice IndexTerms::Below(std::string_view value, bool inclusive) const {
  std::string term = TermOf(type_, value);
  const bool whole = inclusive || IsCut(term);
  term = Cut(std::move(term));
  return {"", whole ? Behind(term) : std::move(term)};
}

Slice IndexTerms::Above(std::string_view value, bool inclusive) const {
  std::string term = TermOf(type_, value);
  const bool whole = inclusive || IsCut(term);
  term = Cut(std::move(term));
  return {whole ? std::move(term) : Behind(term), ""};
}

bool IsOneTerm(const Slice& terms) {
  return terms.upper.size() == terms.lower.size() + 1 && terms.upper.back() == '\0' &&
         terms.upper.starts_with(terms.lower);
}

}  // namespace tholos::data

#include "data/index_terms.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "data/schema/sasi.h"
#include "data/text/search_terms.h"

namespace tholos::data {
namespace {

constexpr char kValueMark = 0x40;
constexpr char kEmptyMark = 0x3F;
// This version is part of every Identity(), so that terms of another version are told apart.
constexpr uint8_t kVersion = 1;

constexpr std::string_view kIpv4Prefix("\0\0\0\0\0\0\0\0\0\0\xFF\xFF", 12);
constexpr size_t kIpv4Bytes = 4;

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
    : target_(index.target), similarity_(SimilarityOf(index)) {
  const ColumnSchema* column = table.Find(index.column);
  THOLOS_CHECK(column != nullptr) << "an index is of a column";
  column_ = *column;
  if (column_.type.multi_cell() && target_ == IndexTarget::kColumn) target_ = IndexTarget::kValues;
  type_ = LookedUp(column_.type, target_);
  const TypeId compared =
      target_ == IndexTarget::kEntries ? column_.type.arguments().back().id() : type_.id();
  if (compared == TypeId::kText || compared == TypeId::kAscii) {
    analysis_ = TextAnalysis::Of(index);
    level6_analysis_ = TextAnalysis::OfLevel6(index);
    like_analysis_ = TextAnalysis::OfLike(index);
    has_tokens_ = like_analysis_.tokenizes();
    has_trigrams_ = SasiOptionsOf(index).contains;
  }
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
  base::PutBytes(&identity, level6_analysis_.Apply("A\xCC\x88\xC3\x84"));
  // An index with more terms than at level 6 gets another directory, so its old files are built again.
  if (analysis_ != level6_analysis_ || has_search_terms()) {
    base::PutBytes(&identity, like_analysis_.Fingerprint());
    base::PutU8(&identity, has_trigrams_ ? 1 : 0);
  }
  return identity;
}

void IndexTerms::OfPartition(std::string_view key, Visit visit) const {
  if (column_.kind != ColumnKind::kPartitionKey) return;
  const auto components = DecodePartitionKey(keys_, key);
  if (components.ok()) OfValue((*components)[place_], visit);
}

void IndexTerms::OfRow(const Row& row, Visit visit) const {
  if (column_.kind == ColumnKind::kPartitionKey) return;
  if (column_.kind != ColumnKind::kClustering) return OfCells(row, visit);
  const auto components = DecodeClustering(keys_, row.clustering);
  if (components.ok() && components->size() > place_) {
    OfValue((*components)[place_], visit);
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
      OfValue(cell.value, visit);
      continue;
    }
    // The elements of sets and the keys of maps are in the path, as they are encoded here.
    const bool in_path = target_ != IndexTarget::kValues || column_.type.id() == TypeId::kSet;
    if (!in_path) {
      OfValue(cell.value, visit);
      continue;
    }
    std::string_view path = cell.path;
    const auto element = type_.TakeComparable(&path, /*descending=*/false);
    if (!element.ok()) continue;
    if (target_ == IndexTarget::kEntries) {
      OfValue(cell.value, visit, *element);
    } else {
      OfValue(*element, visit);
    }
  }
}

void IndexTerms::OfValue(std::string_view value, Visit visit,
                         std::optional<std::string_view> key) const {
  visit(Cut(TermOf(analysis_, value, key)));
  if (has_search_terms()) ForEachSearchTerm(value, like_analysis_, has_trigrams_, visit);
}

std::string IndexTerms::TermOf(const TextAnalysis& analysis, std::string_view value,
                               std::optional<std::string_view> key) const {
  std::string term;
  if (key.has_value()) Append(type_, *key, &term);
  const DataType& type = key.has_value() ? column_.type.arguments().back() : type_;
  if (analysis.changes_nothing()) {
    Append(type, value, &term);
  } else {
    Append(type, analysis.Apply(value), &term);
  }
  return term;
}

Slice IndexTerms::Equal(std::string_view value) const { return Exactly(TermOf(analysis_, value)); }

Slice IndexTerms::EqualEntry(std::string_view key, std::string_view value) const {
  return Exactly(TermOf(analysis_, value, key));
}

Slice IndexTerms::Below(std::string_view value, bool inclusive) const {
  std::string term = TermOf(analysis_, value);
  const bool whole = inclusive || IsCut(term);
  term = Cut(std::move(term));
  return {"", whole ? Behind(term) : std::move(term)};
}

Slice IndexTerms::Above(std::string_view value, bool inclusive) const {
  std::string term = TermOf(analysis_, value);
  const bool whole = inclusive || IsCut(term);
  term = Cut(std::move(term));
  return {whole ? std::move(term) : Behind(term),
          std::string(has_search_terms() ? kSearchTermsStart : "")};
}

// Terms are in the order of an address's own 4 or 16 bytes, so the two families need a slice each.
std::vector<Slice> IndexTerms::Addresses(std::string_view first, std::string_view last) const {
  std::vector<Slice> slices;
  const auto add = [&](std::string_view from, std::string_view to) {
    if (from <= to) slices.push_back(Intersection(Above(from, true), Below(to, true)));
  };
  add(first, last);
  const std::string first_ipv4 =
      std::max(std::string(first), AsIpv6(std::string(kIpv4Bytes, '\0')));
  const std::string last_ipv4 =
      std::min(std::string(last), AsIpv6(std::string(kIpv4Bytes, '\xFF')));
  if (first_ipv4 <= last_ipv4)
    add(first_ipv4.substr(kIpv4Prefix.size()), last_ipv4.substr(kIpv4Prefix.size()));
  std::ranges::sort(slices, {}, &Slice::lower);
  if (slices.size() < 2 || slices[0].upper <= slices[1].lower) return slices;
  return {Slice{slices[0].lower, std::max(slices[0].upper, slices[1].upper)}};
}

bool IndexTerms::CanFind(LikePattern::Kind kind) const {
  if (kind == LikePattern::Kind::kSuffix || kind == LikePattern::Kind::kContains)
    return has_trigrams_;
  return has_tokens_ || like_analysis_ == analysis_;
}

std::vector<std::vector<Slice>> IndexTerms::Like(const LikePattern& pattern) const {
  if (!CanFind(pattern.kind())) return {};
  const bool exact = pattern.kind() == LikePattern::Kind::kExact;
  if (has_tokens_ || (!exact && pattern.kind() != LikePattern::Kind::kPrefix))
    return SearchTermsOf(pattern);
  const std::string& text = pattern.tokens().front();
  // The byte 0xFF is in no text.
  const std::string last = exact ? text : text + '\xFF';
  const Slice terms{Cut(TermOf(TextAnalysis(), text)), Behind(Cut(TermOf(TextAnalysis(), last)))};
  return {std::vector<Slice>{terms}};
}

std::string AsIpv6(std::string_view address) {
  return std::string(address.size() == kIpv4Bytes ? kIpv4Prefix : "").append(address);
}

bool IsOneTerm(const Slice& terms) {
  return terms.upper.size() == terms.lower.size() + 1 && terms.upper.back() == '\0' &&
         terms.upper.starts_with(terms.lower);
}

}  // namespace tholos::data

// What an index finds rows by.
//
// Each value (or element, key, entry: IndexTarget) that a row has makes a *term*: the byte 0x40 and
// the type's byte-comparable encoding, 0x3F alone for the empty value of types that have one, as in
// clustering keys (key.h). So terms are in the order of the values, and a condition on the column is
// one range of terms. An entry of a map is the component of its key and that of its value.
//
// A term is cut behind 1 KiB. What an index finds is therefore tried on the row as well, which it has
// to be in any case: an index knows all values that some version of a row had.
//
// An index with a SASI analyzer or mode may have further terms for LIKE (text/search_terms.h).
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "data/partition.h"
#include "data/schema/indexes.h"
#include "data/similarity.h"
#include "data/slice.h"
#include "data/text/like_pattern.h"
#include "data/text_analysis.h"

namespace tholos::data {

inline constexpr size_t kTermBytesMax = 1024;

// A regular value.
class IndexTerms {
 public:
  // `index` must be an index of `table`.
  IndexTerms(const TableSchema& table, const IndexSchema& index);

  // This is the kind of the indexed column.
  ColumnKind kind() const { return column_.kind; }
  // Equal where all rows have equal terms, whatever the indexes and the column are called.
  std::string Identity() const;

  using Visit = absl::FunctionRef<void(std::string_view term)>;
  // What a partition is found by, if the column is a part of its key; and what a row is by, or a
  // static row, if the column is one of those. Nothing for the others.
  void OfPartition(std::string_view key, Visit visit) const;
  void OfRow(const Row& row, Visit visit) const;

  // An index of vectors has no terms: a row's vector, if it has one.
  bool is_vector() const { return column_.type.id() == TypeId::kVector; }
  size_t dimension() const { return column_.type.dimension(); }
  Similarity similarity() const { return similarity_; }
  std::optional<std::string_view> VectorOf(const Row& row) const;

  // The terms of rows that fulfil a condition, and perhaps of others. Values are valid ones of the
  // column's type, of its elements or of its keys.
  Slice Equal(std::string_view value) const;
  Slice EqualEntry(std::string_view key, std::string_view value) const;
  Slice Below(std::string_view value, bool inclusive) const;
  Slice Above(std::string_view value, bool inclusive) const;

  // Of an inet column: the terms of the addresses from `first` to `last`, in the order of AsIpv6. Sorted, disjoint.
  std::vector<Slice> Addresses(std::string_view first, std::string_view last) const;

  // Whether the index has terms for a pattern of this kind.
  bool CanFind(LikePattern::Kind kind) const;
  // A row that matches has a term in each of these lists. There is none if the index cannot find the pattern,
  // which went through like_analysis().
  std::vector<std::vector<Slice>> Like(const LikePattern& pattern) const;

  const TextAnalysis& analysis() const { return analysis_; }
  const TextAnalysis& like_analysis() const { return like_analysis_; }
  // A row has one term for each of its elements: it may fulfil two conditions by different ones.
  bool of_elements() const {
    return target_ != IndexTarget::kColumn && target_ != IndexTarget::kFull;
  }

 private:
  // `key` is that of a map's entry, for an index on entries.
  std::string TermOf(const TextAnalysis& analysis, std::string_view value,
                     std::optional<std::string_view> key = std::nullopt) const;
  void OfValue(std::string_view value, Visit visit,
               std::optional<std::string_view> key = std::nullopt) const;
  bool has_search_terms() const { return has_tokens_ || has_trigrams_; }
  void OfCells(const Row& row, Visit visit) const;

  TableSchema keys_;  // the columns of the primary key, where the column is one of them
  size_t place_ = 0;  // among those of its kind
  ColumnSchema column_;
  IndexTarget target_;
  DataType type_;  // of what is looked up
  TextAnalysis analysis_;
  TextAnalysis level6_analysis_;  // Only Identity needs it, so that old files are found.
  TextAnalysis like_analysis_;
  bool has_tokens_ = false;
  bool has_trigrams_ = false;
  Similarity similarity_;
};

// An inet value in the order of an index, as in Cassandra's storage-attached indexes: an IPv4 address a.b.c.d
// takes the place of ::ffff:a.b.c.d. Other values stay as they are.
std::string AsIpv6(std::string_view address);

// Whether the terms of a slice are those of one value.
bool IsOneTerm(const Slice& terms);

}  // namespace tholos::data

// Random tables, writes and questions for two tables of the same contents (index_answers.cc).
#pragma once

#include <string>
#include <vector>

#include "base/random.h"

namespace tholos::sim {

// Everything that is made names its table `kTable`, which the caller replaces.
class RandomTable {
 public:
  static constexpr char kTable[] = "$T";

  explicit RandomTable(base::RandomStream& random);

  // "k1 int, c1 text, v1 bigint, ..., PRIMARY KEY (k1, c1)".
  std::string Definition() const;
  // What CREATE INDEX takes in parentheses: each once, in a random order.
  const std::vector<std::string>& targets() const { return targets_; }

  // An INSERT, UPDATE or DELETE with that timestamp.
  std::string Write(int64_t timestamp);
  // A SELECT by some of the columns.
  std::string Question();

 private:
  enum class Kind { kPartition, kClustering, kStatic, kRegular };
  enum class Shape { kValue, kSet, kMap, kFrozenSet };
  struct Column {
    std::string name;
    Kind kind;
    Shape shape;
    std::string type;  // of a value, of an element; of the values of a map, whose keys are texts
  };

  std::string AnyType(bool key);
  std::string AnyValue(const std::string& type);
  std::string AnyOf(const Column& column);
  // "k1 = 5 AND ..." of all columns of that kind.
  std::string Where(Kind kind);
  std::string Condition(const Column& column);
  const Column& AnyColumn() { return columns_[random_.Below(columns_.size())]; }
  size_t Count(Kind kind) const;

  base::RandomStream& random_;
  std::vector<Column> columns_;
  std::vector<std::string> targets_;
};

}  // namespace tholos::sim

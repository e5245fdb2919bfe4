// Tells the user where the loader reads a field otherwise than cqlsh would, once for each kind of difference.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "cli/load/csv.h"
#include "cli/load/value_text.h"
#include "data/types/literal.h"

namespace tholos::cli {

// One thread uses it. It writes to standard error.
class ReadingNotes {
 public:
  ReadingNotes();

  // For ValueFromText.
  data::Guesses* guesses() { return &guesses_; }
  // `guesses_escape`: no ESCAPE was given.
  void AddField(const CsvField& field, const data::DataType& type, const CsvFormat& format,
                bool guesses_escape);
  void AddTimestamp(std::string_view text, const ValueFormat& format);
  bool has_new() const { return printed_ < guesses_.size(); }
  // Prints the guesses that were added since the last call, with the field that has caused them.
  void Print(uint64_t line, std::string_view column, std::string_view text);
  // Forgets them instead, because the field is refused.
  void Discard() { guesses_.resize(printed_); }

 private:
  data::Guesses guesses_;
  size_t printed_ = 0;
  // A program writes all its timestamps alike, and the check parses one again. None is checked if the local zone is UTC.
  int timestamps_to_check_ = 0;
};

}  // namespace tholos::cli

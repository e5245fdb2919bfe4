// The rows of a text that is being loaded: CSV in any dialect, or one JSON object per line.
//
// A file is read once or twice before its first row is returned (csv_survey.h), which also finds truncated
// or damaged data while nothing is loaded yet. A pipe can be read only once, so a sample stands for it.
#pragma once

#include <cstddef>
#include <functional>
#include <istream>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cli/load/csv.h"
#include "cli/load/csv_look.h"
#include "cli/load/row_loader.h"
#include "cli/load/text_source.h"
#include "data/types/data_type.h"

namespace tholos::cli {

// A stream with a reader for its records.
class RecordInput {
 public:
  // `in` outlives it.
  RecordInput(std::istream& in, std::string encoding)
      : in_(in), encoding_(std::move(encoding)), start_(in.tellg()) {}
  // Clears the end of file, so that a terminal can be read again.
  ~RecordInput() { in_.clear(); }

  // Call this first. It takes the sample.
  absl::Status Open();
  CsvReader& reader() const { return *reader_; }

  // Takes a new sample from the reader's next record on, of 256 KiB.
  absl::Status Resample();
  const std::string& sample() const { return sample_; }
  // The sample without the line that its end cuts off.
  std::string_view sample_lines() const;
  // Whether the sample reaches to the end of the text.
  bool sample_is_all() const { return sample_is_all_; }
  bool is_seekable() const { return start_ != std::istream::pos_type(-1); }

  // Calls `survey` with a seekable stream and its encoding. For a file that is all of it, and the reader
  // starts again afterwards. For a pipe it is the sample, and the reader stays where it is.
  absl::Status Survey(
      const std::function<absl::Status(std::istream& in, const std::string& encoding)>& survey);

 private:
  absl::Status StartReader();

  std::istream& in_;
  const std::string encoding_;
  const std::istream::pos_type start_;
  std::unique_ptr<TextSource> source_;
  std::unique_ptr<CsvReader> reader_;
  std::string sample_;
  bool sample_is_all_ = false;
};

// One thread uses it. Notes about the format go to standard error.
class RowSource {
 public:
  // `in` and `options` outlive the result. kCancelled: the load was interrupted. kOutOfRange: the text is
  // empty, and may be. Other errors name what is
  // wrong with the text as a whole.
  static absl::StatusOr<std::unique_ptr<RowSource>> Open(std::istream& in,
                                                         const LoadOptions& options,
                                                         const std::vector<ColumnOfTable>& table);
  virtual ~RowSource() = default;

  // The dialect, and the column of each field: "" for a field that is left out.
  const CsvLook& look() const { return look_; }
  // The text and the line of the current record.
  const CsvReader& reader() const { return input_->reader(); }

  // Moves to the next record that is neither empty nor skipped by SKIPROWS; false at the end.
  // kInvalidArgument: the record is malformed, and the next call continues after it. kDataLoss: the text
  // cannot be read any further.
  virtual absl::StatusOr<bool> Next() = 0;
  // The current record's values for the fields that are not left out. kInvalidArgument: it is not a row.
  virtual absl::StatusOr<std::vector<data::Value>> Values() const = 0;
  // Whether the record of the last Values() does not name the field at all, as a JSON object can.
  virtual bool IsMissing(size_t /*field*/) const { return false; }

 protected:
  explicit RowSource(std::unique_ptr<RecordInput> input) : input_(std::move(input)) {}

  const std::unique_ptr<RecordInput> input_;
  CsvLook look_;
};

// The two kinds of text, which RowSource::Open chooses between.
absl::StatusOr<std::unique_ptr<RowSource>> OpenCsvRows(std::unique_ptr<RecordInput> input,
                                                       const LoadOptions& options,
                                                       const std::vector<ColumnOfTable>& table);
absl::StatusOr<std::unique_ptr<RowSource>> OpenJsonRows(std::unique_ptr<RecordInput> input,
                                                        const LoadOptions& options,
                                                        const std::vector<ColumnOfTable>& table);

// Python writes NaN and Infinity without quotes. Returns the line with each of them as a string, or as null.
std::string WithoutBareNumberWords(std::string_view line, bool as_null);

// The type of each of `columns`; text for a name that the table lacks.
std::vector<data::DataType> TypesOfColumns(const std::vector<std::string>& columns,
                                           const std::vector<ColumnOfTable>& table);
// Sets what the format of each of `columns` must know about its column. `notes` outlives the formats.
void FitToColumns(const std::vector<std::string>& columns, const std::vector<ColumnOfTable>& table,
                  data::Guesses* notes, std::vector<ValueFormat>* formats);
// The line that tells the user if the survey found blobs in base64.
std::string NoteOnBlobs(const ValueFormat& given, const std::vector<ValueFormat>& found);

}  // namespace tholos::cli

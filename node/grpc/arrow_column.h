// ArrowColumn: builds the buffers of one Arrow array from CQL values.
//
//   CQL type                           validity  offsets  data                 children
//   integers, floats, times, uuid      x                  1 to 16 bytes each
//   boolean                            x                  a bit each
//   decimal, varint                    x                  16 bytes each
//   text, ascii, blob, inet            x         x        the bytes
//   list, set                          x         x                             the elements
//   map                                x         x                             a struct of keys and values
//   tuple, user type, duration         x                                       one for each field
//   vector                             x                                       `dimension` elements each
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "data/types/data_type.h"
#include "proto/tholos/v1/tholos.pb.h"

namespace tholos::node {

struct ArrowDecimal {
  static constexpr uint32_t kPrecisionMax = 38;
  uint32_t precision = kPrecisionMax;
  uint32_t scale = 0;
};

struct ArrowForm {
  bool as_text = false;
  // With 9 digits behind the point, the product of two still has 20 before it.
  ArrowDecimal decimal = {.scale = 9};
  ArrowDecimal varint = {};
};

enum class ArrowMisfit : uint8_t { kNone, kNoSuchValue, kDigits, kTooLarge };

// The bytes of all arrays of a page. Each bit counts as a byte.
struct ArrowBudget {
  bool IsSpent() const { return used > max; }
  size_t max = 0;
  size_t used = 0;
};

class ArrowColumn {
 public:
  // `budget` outlives the column.
  ArrowColumn(data::DataType type, const ArrowForm& form, ArrowBudget* budget);

  // Takes a row in the layout of cql/rows.h from the front of `*rows`. Returns null, or the column whose misfit() says what has
  // failed. The columns are useless then.
  static const ArrowColumn* AppendRow(std::span<ArrowColumn> columns, std::string_view* rows);
  ArrowMisfit misfit() const { return misfit_; }
  // It must be the last call.
  void MoveTo(tholos::v1::ArrowArray* out);

 private:
  enum class Layout : uint8_t {
    kSwapped1,  // These four are big-endian numbers of so many bytes.
    kSwapped2,
    kSwapped4,
    kSwapped8,
    kDate,
    kTime,
    kUuid,
    kBoolean,
    kDecimal,
    kBytes,
    kDisplay,
    kList,
    kMap,
    kVector,
    kStruct,
    kDuration
  };
  // A string's own append costs more than copying a number.
  class Buffer {
   public:
    char* Extend(size_t bytes);
    size_t size() const { return size_; }
    char& back() { return bytes_[size_ - 1]; }
    std::string Take();

   private:
    std::string bytes_;
    size_t size_ = 0;
  };

  static Layout LayoutOf(const data::DataType& type);
  bool has_offsets() const;
  template <typename Number>
  void Put(Number number);
  bool Append(std::string_view value);
  bool AppendNull();
  bool AppendOther(std::string_view value);
  bool AppendDecimal(std::string_view value);
  bool AppendDuration(std::string_view value);
  bool AppendParts(std::string_view value);
  bool AppendToChild(ArrowColumn& child, std::optional<std::string_view> value);
  void AppendBytes(std::string_view bytes);
  void AppendBit(bool bit);
  void AppendOffset(size_t offset);
  bool Fail(ArrowMisfit misfit);

  data::DataType type_;
  Layout layout_;
  ArrowDecimal decimal_;
  ArrowBudget* budget_;
  uint32_t length_ = 0;
  uint32_t nulls_ = 0;
  std::string validity_;  // It ends with the byte of the last null.
  Buffer offsets_;
  Buffer data_;
  std::vector<ArrowColumn> children_;
  ArrowMisfit misfit_ = ArrowMisfit::kNone;
};

}  // namespace tholos::node

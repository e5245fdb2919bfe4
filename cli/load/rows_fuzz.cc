// Any bytes, read as CSV or as JSON lines, give rows of the right width or errors.
#include <iostream>
#include <sstream>
#include <string>
#include <vector>

#include "base/check.h"
#include "cli/load/row_source.h"

std::vector<std::string> FuzzSeeds() {
  return {"k,v,d\n1,\"a\"\"b\nc\",1.5\n", "title\nk;b;t\r\n2;0xcafe;2025-01-31 10:00:00\r\n",
          "k,v,writetime(v),ttl(v)\n1,a\\nb,2025-01-31T10:00:00Z,60\n", "k\tm\n1\t{'a': [1, 2]}\n",
          R"({"k": 1, "d": NaN, "v": "\u00e9 \" NaN", "m": {"a": [1]}, "b": "yv4="})"};
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using tholos::data::DataType;
  using enum tholos::data::TypeId;
  static const std::vector<tholos::cli::ColumnOfTable> kTable = {
      {"k", DataType(kInt)},
      {"v", DataType(kText)},
      {"d", DataType(kDouble)},
      {"b", DataType(kBlob)},
      {"t", DataType(kTimestamp)},
      {"m", DataType::Map(DataType(kText), DataType::List(DataType(kInt), true), false)}};
  std::cerr.setstate(std::ios::failbit);  // The notes about formats go there.
  std::istringstream in(std::string(data, data + size));
  tholos::cli::LoadOptions options;
  options.header = true;
  const auto rows = tholos::cli::RowSource::Open(in, options, kTable);
  while (rows.ok()) {
    const absl::StatusOr<bool> more = (*rows)->Next();
    if (absl::IsDataLoss(more.status()) || !more.value_or(true)) break;
    if (!more.ok()) continue;
    const auto values = (*rows)->Values();
    THOLOS_CHECK(!values.ok() || values->size() <= (*rows)->look().columns.size());
  }
  return 0;
}

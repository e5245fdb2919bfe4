// Types as an SSTable's header names them: by the classes of org.apache.cassandra.db.marshal.
//
//   ReversedType(Int32Type)                        int, descending
//   FrozenType(MapType(UTF8Type,LongType))         frozen<map<text, bigint>>
//   UserType(shop,61646472,7a6970:Int32Type)       addr {zip int}; names are hexadecimal
//   CompositeType(UTF8Type,Int32Type)              the two columns of a partition key
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "data/types/data_type.h"

namespace tholos::migrate {

struct MarshalType {
  data::DataType type;  // A class without a CQL type is a blob.
  bool descending = false;
  // EmptyType, of the hidden column in a compact table that has only key columns.
  bool valueless = false;
  // Values of this size are stored without a length. 0: all have a length.
  size_t fixed_bytes = 0;
};

// Both fail with kDataLoss. The depth and size of a type are bounded as in data_type.h.
absl::StatusOr<MarshalType> ParseMarshalType(std::string_view text);
absl::StatusOr<std::vector<MarshalType>> ParsePartitionKeyType(std::string_view text);

}  // namespace tholos::migrate

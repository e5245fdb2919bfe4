// Storage generations of a table (generation.cc).
#pragma once

#include "data/schema/schema.h"

namespace tholos::data {

// Whether `table` had this id before one of its TRUNCATEs.
bool IsEarlierId(const TableSchema& table, const TableId& id);

}  // namespace tholos::data

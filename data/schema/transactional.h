// The table option `transactional_mode`. The value 'full' is stored among the table's extensions.
#pragma once

#include "data/schema/schema.h"

namespace tholos::data {

inline constexpr char kTransactionalMode[] = "transactional_mode";

// Whether ordinary writes to the table run as transactions.
inline bool IsTransactional(const TableSchema& table) {
  return table.options.extensions.contains(kTransactionalMode);
}

inline void SetTransactional(bool full, TableSchema* table) {
  table->options.extensions.erase(kTransactionalMode);
  if (full) table->options.extensions[kTransactionalMode] = "0x01";
}

}  // namespace tholos::data

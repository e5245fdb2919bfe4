// The table option `transactional_mode`. The values other than 'off' are stored among the table's extensions.
// Release 0.4 treats both as 'mixed_reads'.
#pragma once

#include "data/schema/schema.h"

namespace tholos::data {

inline constexpr char kTransactionalMode[] = "transactional_mode";

// Whether ordinary writes to the table run as transactions.
inline bool IsTransactional(const TableSchema& table) {
  return table.options.extensions.contains(kTransactionalMode);
}

// "off", "mixed_reads", or "full", which orders reads by key too.
inline std::string_view TransactionalModeOf(const TableSchema& table) {
  if (!IsTransactional(table)) return "off";
  return table.options.extensions.at(kTransactionalMode) == "0x02" ? "mixed_reads" : "full";
}

inline void SetTransactionalMode(std::string_view mode, TableSchema* table) {
  table->options.extensions.erase(kTransactionalMode);
  if (mode != "off")
    table->options.extensions[kTransactionalMode] = mode == "full" ? "0x01" : "0x02";
}

}  // namespace tholos::data

// The table option `transactional_mode`. It is stored among the table's extensions. A table without it gets 'mixed_reads' from the
// first transaction that writes it. Release 0.4 treats 'full' as 'mixed_reads'.
#pragma once

#include "data/schema/schema.h"

namespace tholos::data {

inline constexpr char kTransactionalMode[] = "transactional_mode";
// 'off' has an extension of its own, because releases up to 0.6 take any value of the other for a mode that orders writes.
inline constexpr char kUnorderedExtension[] = "transactional_mode_off";

// Whether ordinary writes to the table run as transactions.
inline bool IsTransactional(const TableSchema& table) {
  return table.options.extensions.contains(kTransactionalMode);
}

// Whether the option was set, by a user or by a transaction.
inline bool HasTransactionalMode(const TableSchema& table) {
  return IsTransactional(table) || table.options.extensions.contains(kUnorderedExtension);
}

// "off", "mixed_reads", or "full", which orders reads by key too.
inline std::string_view TransactionalModeOf(const TableSchema& table) {
  if (!IsTransactional(table)) return "off";
  return table.options.extensions.at(kTransactionalMode) == "0x02" ? "mixed_reads" : "full";
}

inline void SetTransactionalMode(std::string_view mode, TableSchema* table) {
  table->options.extensions.erase(kTransactionalMode);
  table->options.extensions.erase(kUnorderedExtension);
  table->options.extensions[mode == "off" ? kUnorderedExtension : kTransactionalMode] =
      mode == "mixed_reads" ? "0x02" : "0x01";
}

inline void CopyTransactionalMode(const TableSchema& from, TableSchema* to) {
  to->options.extensions.erase(kTransactionalMode);
  to->options.extensions.erase(kUnorderedExtension);
  if (HasTransactionalMode(from)) SetTransactionalMode(TransactionalModeOf(from), to);
}

}  // namespace tholos::data

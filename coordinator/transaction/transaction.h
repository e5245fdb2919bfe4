// A transaction: a conditional write over several partitions (Coordinator::Transact). Transactions, conditional writes
// and SERIAL reads together are strictly serializable. docs/internals/transactions.md has the protocol.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "coordinator/conditional.h"
#include "coordinator/coordinator.h"

namespace tholos::coordinator {

struct Transaction {
  static constexpr size_t kPartitionsMax = 64;

  // One for each partition that it reads or may write. Each is like Conditional::read, and covers the rows that may be written.
  std::vector<data::ReadCommand> reads;
  // Like DecideFunction, with one element of `found` and of the result for each read. An update may be empty.
  std::function<absl::StatusOr<std::vector<data::Partition>>(
      const std::vector<data::Partition>& found, data::Timestamp timestamp)>
      decide;
  bool may_write = true;
  // These are as in Conditional.
  std::optional<base::Uuid> request = std::nullopt;
  ConsistencyLevel serial = ConsistencyLevel::kSerial;
  std::function<void()> on_repeated = nullptr;
  std::optional<base::Uuid> connection_note = std::nullopt;
  // The index of a read that a retry has too. It gets the note of `request` even if it is not written.
  size_t note_partition = 0;
  // Set if the updates keep the timestamps of ordinary writes, to the largest of them.
  std::optional<data::Timestamp> own_timestamp = std::nullopt;
  uint32_t attempt = 0;  // as in Conditional
  // The indexes of the reads whose partitions get neither an update nor a note. They need no lock.
  std::vector<size_t> only_read;
  // If set, it replaces `decide`, and reads the partitions by itself at QUORUM. Its last call has seen them at one moment.
  Coordinator::StateRead read_page = nullptr;
  // These are as in Conditional. The first counts only for one partition. The result is kept in that of `note_partition`.
  bool in_datacenter = false;
  std::function<std::string()> result = nullptr;
  std::optional<ForwardNote> forward = std::nullopt;
};

}  // namespace tholos::coordinator

// A conditional write: reads rows of one partition, decides by them, and writes what was decided, as if
// nothing else happened to the partition in between (Coordinator::Decide). All conditional writes of a
// partition, and reads at the SERIAL levels, take effect in one order, each between its call and its
// answer.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/uuid.h"
#include "coordinator/consistency.h"
#include "data/partition.h"
#include "data/read.h"

namespace tholos::coordinator {

// What to write, given what is there; nothing: the condition does not hold, and nothing is written.
// An error ends the request with it.
//
// `found` has at least the rows that were asked for, and the static row, merged from the replicas and
// expired as of the command's time at most; dead rows and tombstones may be among them. Rows that others asked
// for may be there, too. Every timestamp of what is written is `timestamp` (or, of a deletion, one
// less); the caller raises it in rows that have newer data (overwrite.h). An update that changes nothing
// is not one.
//
// `timestamp` is also the present time of the write: it grows with the order of the partition's writes, whatever
// the clocks show. `found` may have values that have expired by then.
//
// Until Decide has answered, and not later, it may be called several times, for others may be faster.
// It keeps nothing between two calls but what the last one found.
using DecideFunction = std::function<absl::StatusOr<std::optional<data::Mutation>>(
    const data::Partition& found, data::Timestamp timestamp)>;

// Set by the coordinator for a statement that was sent to another node (decide/resend.h).
struct ForwardNote {
  base::Uuid id;
  bool is_lost = false;  // This is the second run, on the node that sent it.
};

struct Conditional {
  // Has a key; reads forward, and its limits hold all that it asks for. If it names columns, they include all cells that `decide`
  // reads or overwrites. Other cells may then be missing from `found`, or lack their values, but a row is live exactly if the whole
  // row is. A decision that writes nothing is always made on whole collections.
  data::ReadCommand read;
  DecideFunction decide;
  // The client chooses this id. A write that was applied under it within the last hour is not
  // applied again: the answer is true, whatever is there now.
  std::optional<base::Uuid> request = std::nullopt;
  // kSerial, or kLocalSerial: decided by the replicas of this datacenter alone.
  ConsistencyLevel serial = ConsistencyLevel::kSerial;
  // With `request`: the rows beside those of `read` that it may write, in any order.
  std::vector<data::Slice> written = {};
  // With `request`: called before the answer if the write was applied earlier. What `decide` saw is then void.
  std::function<void()> on_repeated = nullptr;
  // Set if the node has derived `request` (decide/resend.h). It is a second id, of this request on this connection.
  std::optional<base::Uuid> connection_note = std::nullopt;
  // The write has the timestamps of an ordinary one, and need not win over the rows that it has read.
  bool keeps_timestamps = false;
  uint32_t attempt = 0;  // of `request`, if the client counts them (decide/resend.h)
  // With kLocalSerial: it takes the datacenter's own Paxos instance, and is ordered only among the writes that do so too.
  bool in_datacenter = false;
  // With `request`: called after each `decide` that writes. Unless it is empty, it is kept for a retry (replica::KeptResult).
  std::function<std::string()> result = nullptr;
  std::optional<ForwardNote> forward = std::nullopt;
};

}  // namespace tholos::coordinator

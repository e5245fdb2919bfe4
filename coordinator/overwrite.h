// A conditional write must win over the rows that it has read, even if a client wrote them with a
// timestamp in the future. That timestamp must not spread to other rows, or later writes to them
// would be lost. So each row of the write is raised separately.
#pragma once

#include "data/partition.h"

namespace tholos::coordinator {

// `update` was made with `timestamp` (complex deletions: one less). Raises the timestamps of each of
// its rows above everything that `found` has in and over that row. A deletion of the partition or
// of a range keeps its timestamp, and the newer rows under it get tombstones of their own.
void RaiseAboveExisting(const data::Partition& found, data::Timestamp timestamp,
                        data::Partition* update);

}  // namespace tholos::coordinator

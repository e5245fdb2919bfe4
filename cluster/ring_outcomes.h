// What became of ring changes. It is derived from the metadata before and after an entry, so no entry can forget to record it. Pure.
#pragma once

#include <optional>

#include "cluster/metadata.h"

namespace tholos::cluster {

// Appends to `next->outcomes`. `running` is the change after `entry` was put, and before it could end for lack of receivers.
void RecordOutcomes(const Metadata& before, const Change& entry,
                    const std::optional<RingChange>& running, Metadata* next);

}  // namespace tholos::cluster

// Whether a lightweight transaction can be decided on rows that the replicas have reduced (data::KeepColumns).
//
// The needed cells always merge exactly, since all tombstones over them come along. In doubt is only whether a row is live, because
// that can rest on a cell that was left out.
#pragma once

#include <cstdint>
#include <span>

#include "data/partition.h"
#include "data/read.h"

namespace tholos::coordinator {

// `merged` is the merge of the `answers` to `read`, of which null stands for a replica without the partition. True: at
// `at_seconds`, each row of it is live exactly if the merge of the whole rows is.
bool ShowsWhichRowsLive(const data::ReadCommand& read,
                        std::span<const data::Partition* const> answers,
                        const data::Partition& merged, int64_t at_seconds);

}  // namespace tholos::coordinator

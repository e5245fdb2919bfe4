// Which of a node's writes a full disk takes.
#pragma once

#include <string_view>

#include "data/schema/schema.h"
#include "storage/disk/disk_use.h"

namespace tholos::node {

// A logged batch or a new Paxos proposal counts as the data that it carries, so that it is refused before it can block others.
storage::DiskUse DiskUseOf(const data::TableSchema& table, std::string_view encoded_mutation);

}  // namespace tholos::node

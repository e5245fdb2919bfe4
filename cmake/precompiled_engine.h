// As precompiled_cluster.h, for the modules above the storage engine. It includes base/seeded_bugs.h, so targets with seeded
// bugs must not use it.
#pragma once

#include "cmake/precompiled_cluster.h"

#include <ranges>

#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "storage/engine.h"

// The system keyspaces as a new cluster has them, for tests of the metadata.
#pragma once

#include <string>

#include "cluster/testing_cluster.h"
#include "data/schema/schema.h"

namespace tholos::cluster {

inline data::Schema WithSystemKeyspaces(data::Schema schema) {
  uint8_t table = 240;
  for (const auto& [name, factor] : {std::pair("system_auth", "3"), {"system_traces", "2"}}) {
    schema = *schema.WithKeyspace(
        {.name = name,
         .replication = {{"class", "SimpleStrategy"}, {"replication_factor", factor}}},
        1);
    schema = *schema.WithTable(TableNamed(name, "t", table++), 1);
  }
  return schema;
}

}  // namespace tholos::cluster

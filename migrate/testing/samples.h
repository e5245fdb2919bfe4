// The SSTables of migrate/testdata, which Cassandra 5.0.6 wrote (tests/cassandra/write-sstables).
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/sim/test_world.h"
#include "migrate/convert_table.h"

namespace tholos::migrate {

// Contents by file name.
using SampleFiles = std::map<std::string, std::string>;

// `table` is, for example, "nb/orders".
SampleFiles ReadSample(const std::string& table);
void PutFiles(base::sim::TestWorld& world, const std::string& directory, const SampleFiles& files);

// The files of `name` (such as "nb-1-big") with this uncompressed data, under correct checksums.
SampleFiles WithPlainData(const SampleFiles& files, const std::string& name,
                          const std::string& data);
// The uncompressed data of `name`.
std::string PlainDataOf(const SampleFiles& files, const std::string& name);
// A Statistics.db of the versions ma to me. Its times count from 2015-09-22.
struct SampleHeader {
  std::string partitioner = "Murmur3Partitioner";
  std::string key_type = "Int32Type";
  std::vector<std::string> clustering_types;
  std::map<std::string, std::string> regular_columns;
};
std::string OldStatistics(const SampleHeader& header);

// The table that these statements create. They may use the user type of the samples.
ImportTarget TargetOfScript(const std::string& script);

}  // namespace tholos::migrate

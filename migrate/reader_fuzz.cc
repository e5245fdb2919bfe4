// Arbitrary bytes as one component of an SSTable that Cassandra wrote. Dumping and converting it must
// end in data or an error.
//
// The first byte chooses the sample, and the second what the other bytes replace: 0 the uncompressed
// data, under correct checksums; 1 Statistics.db, in the version without checksums; 2 CompressionInfo.db;
// 3 a chunk, under a correct checksum; 4 schema.cql.
#include <cstdint>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/coding.h"
#include "migrate/chunk_codec.h"
#include "migrate/json_dump.h"
#include "migrate/schema_script.h"
#include "migrate/testing/samples.h"

namespace tholos::migrate {
namespace {

enum Part : uint8_t { kPlainData, kStatistics, kCompressionInfo, kChunk, kSchema, kParts };

struct FuzzSample {
  std::string name;
  SampleFiles files;
  ImportTarget target;
  std::string data;
};

const std::vector<FuzzSample>& FuzzSamples() {
  static const auto& samples = *[] {
    auto* all = new std::vector<FuzzSample>;
    for (const auto& [table, name] : {std::pair("nb/orders", "nb-1-big"),
                                      {"da/orders", "da-2-bti"},
                                      {"nb/visits", "nb-1-big"},
                                      {"nb/wide", "nb-1-big"},
                                      {"nb/compact_static", "nb-1-big"},
                                      {"nb/compact_keys", "nb-1-big"},
                                      {"nb/compact_dense", "nb-1-big"},
                                      {"nb/sessions", "nb-1-big"}}) {
      const SampleFiles files = ReadSample(table);
      all->push_back(
          {name, files, TargetOfScript(files.at("schema.cql")), PlainDataOf(files, name)});
    }
    return all;
  }();
  return samples;
}

SampleFiles FuzzedFiles(const FuzzSample& sample, Part part, const std::string& input) {
  if (part == kPlainData) return WithPlainData(sample.files, sample.name, input);
  if (part == kStatistics)
    return WithPlainData({{"me-1-big-Statistics.db", input}}, "me-1-big", sample.data);
  SampleFiles files;
  for (const char* component : {"-Data.db", "-Statistics.db", "-CompressionInfo.db"})
    files[sample.name + component] = sample.files.at(sample.name + component);
  std::string& replaced =
      files[sample.name + (part == kChunk ? "-Data.db" : "-CompressionInfo.db")];
  replaced = input;
  if (part == kChunk) base::PutBigEndian32(&replaced, Crc32(input));
  return files;
}

void ReadFuzzed(const FuzzSample& sample, Part part, const std::string& input) {
  if (part == kSchema) {
    if (const auto script = ParseSchemaScript(input); script.ok())
      TableOfScript(AdaptedScript(*script, {"a", "b"}), {}).IgnoreError();
    return;
  }
  base::sim::TestWorld world(/*seed=*/1);
  PutFiles(world, "/in", FuzzedFiles(sample, part, input));
  const std::string path = "/in/" + (part == kStatistics ? "me-1-big" : sample.name) + "-Data.db";
  world.Run(DumpJson(world.files(), path, [](const std::string&) {})).IgnoreError();
  base::RandomStream random(1);
  const auto converted = world.Run(ConvertTable(world.files(), random, sample.target,
                                                {.data_files = {path}, .directory = "/out"}));
  THOLOS_CHECK(converted.ok() || absl::IsFailedPrecondition(converted.status()));
}

}  // namespace
}  // namespace tholos::migrate

std::vector<std::string> FuzzSeeds() {
  using namespace tholos::migrate;
  const std::string statistics = OldStatistics(
      {.partitioner = "RandomPartitioner",
       .key_type = "CompositeType(UTF8Type,Int32Type)",
       .clustering_types = {"UTF8Type", "ReversedType(Int32Type)"},
       .regular_columns = {{"home", "UserType(shop,61646472657373,737472656574:UTF8Type)"},
                           {"prices", "MapType(UTF8Type,DoubleType)"},
                           {"taste", "VectorType(FloatType , 2)"}}});
  std::vector<std::string> seeds;
  for (size_t i = 0; i < FuzzSamples().size(); ++i) {
    const FuzzSample& sample = FuzzSamples()[i];
    const std::string& chunk = sample.files.at(sample.name + "-Data.db");
    char part = 0;
    for (const std::string& bytes :
         {sample.data, statistics, sample.files.at(sample.name + "-CompressionInfo.db"),
          chunk.substr(0, chunk.size() - 4), sample.files.at("schema.cql")})
      seeds.push_back(std::string{static_cast<char>(i), part++} + bytes);
  }
  return seeds;
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* bytes, size_t size) {
  using namespace tholos::migrate;
  if (size < 2) return 0;
  ReadFuzzed(FuzzSamples()[bytes[0] % FuzzSamples().size()], static_cast<Part>(bytes[1] % kParts),
             std::string(reinterpret_cast<const char*>(bytes) + 2, size - 2));
  return 0;
}

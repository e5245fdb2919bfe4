#include "migrate/testing/samples.h"

#include <filesystem>
#include <fstream>
#include <iterator>

#include "base/check.h"
#include "base/coding.h"
#include "base/strings.h"
#include "data/types/vint.h"
#include "migrate/data_stream.h"
#include "migrate/schema_script.h"

namespace tholos::migrate {
namespace {

void PutWithVintLength(std::string* out, std::string_view bytes) {
  data::PutUnsignedVint(out, bytes.size());
  out->append(bytes);
}

}  // namespace

SampleFiles ReadSample(const std::string& table) {
  SampleFiles files;
  for (const auto& entry :
       std::filesystem::directory_iterator(THOLOS_SOURCE_DIR "/migrate/testdata/" + table)) {
    std::ifstream in(entry.path(), std::ios::binary);
    files[entry.path().filename()].assign(std::istreambuf_iterator<char>(in), {});
  }
  return files;
}

void PutFiles(base::sim::TestWorld& world, const std::string& directory, const SampleFiles& files) {
  THOLOS_CHECK_OK(world.Run(world.files().MakeDirectories(directory)));
  for (const auto& [name, bytes] : files) {
    THOLOS_CHECK_OK(world.Run(
        base::WriteFileAtomically(world.files(), base::StrCat(directory, "/", name), bytes)));
  }
}

SampleFiles WithPlainData(const SampleFiles& files, const std::string& name,
                          const std::string& data) {
  constexpr size_t kChunkBytes = 128;
  std::string crcs;
  base::PutBigEndian32(&crcs, kChunkBytes);
  for (size_t at = 0; at < data.size(); at += kChunkBytes)
    base::PutBigEndian32(&crcs, Crc32(std::string_view(data).substr(at, kChunkBytes)));
  return {{name + "-Data.db", data},
          {name + "-CRC.db", crcs},
          {name + "-Statistics.db", files.at(name + "-Statistics.db")}};
}

std::string PlainDataOf(const SampleFiles& files, const std::string& name) {
  base::sim::TestWorld world(/*seed=*/1);
  PutFiles(world, "/in", files);
  const std::string path = "/in/" + name + "-Data.db";
  auto stream = world.Run(DataStream::Open(world.files(), path, *VersionOf(path)));
  THOLOS_CHECK_OK(stream.status());
  std::string data;
  while (!stream->at_end()) THOLOS_CHECK_OK(world.Run(stream->AppendTo(&data)));
  return data;
}

std::string OldStatistics(const SampleHeader& header) {
  std::string out;
  const auto header_offset = static_cast<uint32_t>(22 + header.partitioner.size());
  for (const uint32_t word : {2U, 0U, 20U, 3U, header_offset}) base::PutBigEndian32(&out, word);
  base::PutBigEndian16(&out, static_cast<uint16_t>(header.partitioner.size()));
  out += header.partitioner;
  out.append(3, '\0');
  PutWithVintLength(&out, header.key_type);
  data::PutUnsignedVint(&out, header.clustering_types.size());
  for (const std::string& type : header.clustering_types) PutWithVintLength(&out, type);
  data::PutUnsignedVint(&out, 0);
  data::PutUnsignedVint(&out, header.regular_columns.size());
  for (const auto& [name, type] : header.regular_columns) {
    PutWithVintLength(&out, name);
    PutWithVintLength(&out, type);
  }
  return out;
}

ImportTarget TargetOfScript(const std::string& script) {
  const data::DataType text(data::TypeId::kText);
  data::UserType address{"shop",
                         "address",
                         {"street", "zip", "city"},
                         {text, data::DataType(data::TypeId::kInt), text}};
  const auto parsed = ParseSchemaScript(script);
  THOLOS_CHECK(parsed.ok()) << parsed.status();
  const auto table =
      TableOfScript(*parsed, [&](std::string_view, std::string_view) { return address; });
  THOLOS_CHECK(table.ok()) << table.status();
  ImportTarget target{.table = *table};
  target.table.id.bytes.fill(1);
  AddDropTimes(*parsed, &target.dropped);
  return target;
}

}  // namespace tholos::migrate

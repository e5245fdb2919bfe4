#include "migrate/sstable_reader.h"

#include <string>
#include <vector>

#include "absl/strings/str_join.h"
#include "base/hex.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "migrate/json_dump.h"
#include "migrate/testing/samples.h"

namespace tholos::migrate {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

// The lines behind the first, or the error's message alone.
std::vector<std::string> DumpOf(const SampleFiles& files, const std::string& name) {
  base::sim::TestWorld world;
  PutFiles(world, "/in", files);
  std::vector<std::string> lines;
  const absl::Status status =
      world.Run(DumpJson(world.files(), "/in/" + name + "-Data.db",
                         [&](const std::string& line) { lines.push_back(line); }));
  if (!status.ok()) return {std::string(status.message())};
  return {lines.begin() + 1, lines.end()};
}

std::string TextOf(const SampleFiles& files, const std::string& name) {
  return absl::StrJoin(DumpOf(files, name), "\n");
}

TEST(CassandraReader, ReadsEveryKindOfCell) {
  const std::string text = TextOf(ReadSample("nb/orders"), "nb-1-big");
  for (
      const char* part : {
          R"({"partition":["eu","1"],"offset":)",
          R"({"static":[],"cells":[{"column":"owner","timestamp":1000,"value":"Ada"}]})",
          R"({"row":["","4"],"timestamp":1001,"cells":[{"column":"note","timestamp":1001,"value":"n"}]})",
          R"("value":"two\u000a\"lines\""})",
          R"({"column":"taste","timestamp":1000,"value":"[0.5, 2)",
          R"({"column":"home","path":"zip","timestamp":1000,"value":"7"})",
          R"({"column":"prices","path":"tea","timestamp":1000,"value":"1.5"})",
          R"({"column":"tags","path":"gift","timestamp":1000,"value":""})",
          R"({"column":"tags","deleted":{"timestamp":999,"local_seconds":1700000000}})",
      })
    EXPECT_THAT(text, HasSubstr(part));
  EXPECT_THAT(TextOf(ReadSample("nb/visits"), "nb-2-big"), HasSubstr(R"("count":7}])"));
  EXPECT_THAT(TextOf(ReadSample("nb/sessions"), "nb-1-big"),
              AllOf(HasSubstr(R"({"row":[],"timestamp":10,"ttl":3600,"expires_at":1700003600,)"),
                    HasSubstr(R"("name","timestamp":11,"ttl":86400,"expires_at":1700086400,)"),
                    HasSubstr(R"("path":"7","timestamp":10,"ttl":3600,"expires_at":1700003600,)")));
}

TEST(CassandraReader, ReadsEveryKindOfTombstoneInEveryFormat) {
  for (const auto& [table, name] :
       {std::pair("nb/orders", "nb-2-big"), {"oa/orders", "oa-2-big"}, {"da/orders", "da-2-bti"}}) {
    const std::string text = TextOf(ReadSample(table), name);
    for (const char* part : {
             R"("deleted":{"timestamp":2006,"local_seconds":1700000000}})",
             R"({"row":["","2"],"deleted":{"timestamp":2002,)",
             R"({"range":{"before":["sat","3"]},"deleted":{"timestamp":2003,)",
             R"({"range":{"before":["sat","1"]},"deleted":null})",
             R"({"range":{"after":["tue","3"]},"deleted":{"timestamp":2004,)",
             R"({"range":{"after":["tue"]},"deleted":{"timestamp":900,)",
             R"({"range":{"after":[]},"deleted":null})",
             R"("total","timestamp":2000,"deleted":true,"local_seconds":1700000000})",
             R"("path":"gift","timestamp":2000,"deleted":true,)",
         })
      EXPECT_THAT(text, HasSubstr(part)) << table;
  }
}

TEST(CassandraReader, KnowsTheNewestTimestampOfAFileInEveryFormat) {
  for (const auto& [version, name] :
       {std::pair("nb", "nb-2-big"), std::pair("oa", "oa-2-big"), std::pair("da", "da-2-bti")}) {
    const SampleFiles files = ReadSample(base::StrCat(version, "/orders"));
    const std::string text = TextOf(files, name);
    constexpr std::string_view kKey = R"("timestamp":)";
    int64_t newest = 0;
    for (size_t at = text.find(kKey); at != text.npos; at = text.find(kKey, at + 1))
      newest = std::max<int64_t>(newest, std::stoll(text.substr(at + kKey.size(), 20)));
    base::sim::TestWorld world;
    PutFiles(world, "/in", files);
    const auto reader =
        world.Run(SSTableReader::Open(world.files(), base::StrCat("/in/", name, "-Data.db")));
    ASSERT_TRUE(reader.ok()) << reader.status();
    EXPECT_GT(newest, 0);
    EXPECT_EQ((*reader)->header().newest_timestamp, newest) << name;
  }
}

TEST(CassandraReader, AllCompressorsGiveTheSameData) {
  const std::string plain = ReadSample("oa/plain").at("oa-1-big-Data.db");
  for (const char* table :
       {"oa/plain", "oa/lz4", "oa/snappy", "oa/deflate", "oa/zstd", "oa/raw_chunks"})
    EXPECT_EQ(PlainDataOf(ReadSample(table), "oa-1-big"), plain) << table;
}

TEST(CassandraReader, NamesTheFileAndOffsetOfDamage) {
  SampleFiles files = ReadSample("oa/lz4");
  const std::string& index = files.at("oa-1-big-CompressionInfo.db");
  const auto last_chunk =
      Cursor(std::string_view(index).substr(index.size() - 8)).Fixed<uint64_t>();
  files.at("oa-1-big-Data.db").back() ^= 1;
  EXPECT_EQ(TextOf(files, "oa-1-big"),
            base::StrCat("/in/oa-1-big-Data.db: offset ", last_chunk, ": checksum mismatch"));
  files.at("oa-1-big-Statistics.db").back() ^= 1;
  EXPECT_THAT(TextOf(files, "oa-1-big"),
              testing::MatchesRegex(".*Statistics.db: offset .*: checksum mismatch"));
  files.erase("oa-1-big-CompressionInfo.db");
  EXPECT_THAT(TextOf(files, "oa-1-big"), HasSubstr("neither CompressionInfo.db nor CRC.db"));
  EXPECT_THAT(TextOf(files, "la-1-big"), HasSubstr("la-1-big-Data.db: unknown SSTable version"));
}

TEST(CassandraReader, NoFlippedBitOrLostTailChangesTheData) {
  for (const char* table : {"oa/snappy", "oa/plain"}) {
    SampleFiles files = ReadSample(table);
    files.erase("schema.cql");
    const std::string intact = TextOf(files, "oa-1-big");
    for (auto& [name, bytes] : files) {
      const std::string original = bytes;
      for (size_t at = 0; at < original.size(); at += 1 + original.size() / 40) {
        bytes[at] = static_cast<char>(bytes[at] ^ 1 << at % 8);
        EXPECT_THAT(TextOf(files, "oa-1-big"), testing::AnyOf(intact, HasSubstr(": offset ")))
            << name << " " << at;
        bytes.resize(at);
        EXPECT_THAT(TextOf(files, "oa-1-big"), HasSubstr(": offset ")) << name << " " << at;
        bytes = original;
      }
    }
  }
}

TEST(CassandraReader, ChecksTheDigestWithoutChunkChecksums) {
  SampleFiles files = ReadSample("oa/plain");
  const std::string intact = TextOf(files, "oa-1-big");
  files.erase("oa-1-big-CRC.db");
  files["oa-1-big-Digest.crc32"] = base::StrCat(Crc32(files.at("oa-1-big-Data.db")));
  EXPECT_EQ(TextOf(files, "oa-1-big"), intact);
  files.at("oa-1-big-Data.db").at(100) ^= 1;
  EXPECT_THAT(TextOf(files, "oa-1-big"), HasSubstr("does not match Digest.crc32"));
}

TEST(CassandraReader, DataMustNotEndInsideAPartition) {
  const SampleFiles files = ReadSample("oa/plain");
  std::string data = files.at("oa-1-big-Data.db");
  data.pop_back();
  EXPECT_EQ(TextOf(WithPlainData(files, "oa-1-big", data), "oa-1-big"),
            "/in/oa-1-big-Data.db: offset 4346: the data ends inside a partition");
}

// Cassandra 3.0 and 3.11 write this header for a frozen and a multi-cell column respectively.
TEST(CassandraReader, TellsOldFrozenUserTypesByTheirCells) {
  const SampleFiles header = {
      {"mc-1-big-Statistics.db",
       OldStatistics({.regular_columns = {{"u", "UserType(k,74,66:ByteType)"}}})}};
  const auto dump = [&](const std::string& row) {
    const std::string data = "0004000000017fffffff8000000000000000" + row + "01";
    return DumpOf(WithPlainData(header, "mc-1-big", base::BytesOfHex(data)), "mc-1-big");
  };
  EXPECT_THAT(dump("240900000805000000012a"),
              ElementsAre(testing::_, HasSubstr(R"("value":"{f: 42}")")));
  EXPECT_THAT(dump("240900000108020000012a"), ElementsAre(testing::_, HasSubstr(R"("path":"f")")));
}

TEST(CassandraReader, CollectionsComeLastWhateverTheHeaderSays) {
  const SampleFiles header = {
      {"me-1-big-Statistics.db",
       OldStatistics({.regular_columns = {{"a", "SetType(Int32Type)"}, {"b", "Int32Type"}}})}};
  const std::string data = base::BytesOfHex(
      "0004000000017fffffff8000000000000000"
      "0408000002080000000701");
  EXPECT_THAT(TextOf(WithPlainData(header, "me-1-big", data), "me-1-big"),
              testing::ContainsRegex(R"("column":"b","timestamp":[0-9]+,"value":"7")"));
}

TEST(CassandraReader, ParsesTypesWithinBounds) {
  const auto type =
      ParseMarshalType("a.b.MapType(a.b.Int32Type,FrozenType(ListType(Unknown(x=>y))))");
  ASSERT_TRUE(type.ok());
  EXPECT_EQ(type->type.name(), "map<int, frozen<list<blob>>>");
  std::string deep;
  for (int i = 0; i < 10'000; ++i) deep += "ListType(";
  for (const std::string& bad :
       {deep + "Int32Type" + std::string(10'000, ')'), deep, std::string("MapType(Int32Type)"),
        std::string("SetType(a))"), std::string("VectorType(FloatType,0)")})
    EXPECT_FALSE(ParseMarshalType(bad).ok()) << bad.substr(0, 50);
}

}  // namespace
}  // namespace tholos::migrate

// Arbitrary bytes as a manifest or schema of a backup. No directory that a manifest names may lead out of the backup.
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "base/check.h"
#include "migrate/backup_manifest.h"

std::vector<std::string> FuzzSeeds() {
  return {
      R"([{"keyspace":"k","columnfamily":"t-1","objects":[{"path":"n/data/k/t-1/nb-1-big-Data.db","size":3}]}])",
      R"({"index":[{"keyspace":"k","table":"t","version":"1","files":["me-1-big-Data.db"]}]})",
      R"([{"cql_stmt":"CREATE TABLE k.t (a int PRIMARY KEY);"}])",
      "CREATE TYPE k.u (a int); CREATE TABLE k.t (a int PRIMARY KEY); CREATE INDEX i ON k.t (a);",
      std::string("\x1f\x8b\x08") + std::string(7, '\0') + "\x03" + std::string(9, '\0')};
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* bytes, size_t size) {
  using namespace tholos::migrate;
  const std::string text(reinterpret_cast<const char*>(bytes), size);
  for (const auto& manifest : {ParseMedusaManifest(text, "b"), ParseManagerManifest(text)}) {
    if (!manifest.ok()) continue;
    for (const ManifestTable& table : manifest->tables)
      THOLOS_CHECK(!absl::StrContains("/" + table.directory, "/."));
  }
  ParseMedusaTokenMap(text).IgnoreError();
  GunzipManifest(text).IgnoreError();
  SplitClusterSchema(ParseManagerSchema(text).value_or(text));
  return 0;
}

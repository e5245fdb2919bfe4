// Arbitrary bytes as records of backups and as keys of a store. Decoding neither crashes nor reads beyond
// the input, and what decodes is encoded to bytes that decode again.
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "backup/log_index.h"
#include "backup/messages.h"
#include "base/check.h"

namespace tholos::backup {
namespace {

template <typename Record>
void RoundTrip(std::string_view bytes) {
  if (const auto record = DecodeRecord<Record>(bytes, ""); record.ok())
    THOLOS_CHECK(DecodeRecord<Record>(EncodeRecord(*record), "").ok());
}

}  // namespace
}  // namespace tholos::backup

std::vector<std::string> FuzzSeeds() {
  namespace backup = tholos::backup;
  const backup::SourceFile file{
      .key = "data/a/b.sst", .bytes = 300, .contents = {{1, 9}}, .tokens = {{1, 3}, {7, 9}}};
  return {
      backup::EncodeRecord(
          backup::BackupManifest{.id = "id", .names = {"t"}, .tables = {{.files = {file}}}}),
      backup::EncodeRecord(backup::CutStep{.piece = "piece", .files = {file}}),
      backup::EncodeRecord(backup::SnapshotResult{.copies = {{.name = "monday", .files = {file}}}}),
      backup::EncodeRecord(backup::LogPart{{{5, "mutation"}}}),
      backup::StreamPrefix({}) + tholos::base::Uuid().ToString() + "/" +
          backup::RoundName(1, 2, 0, true),
      backup::PendingKey(5, "abc")};
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace backup = tholos::backup;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  backup::RoundTrip<backup::BackupManifest>(bytes);
  backup::RoundTrip<backup::CutStep>(bytes);
  backup::RoundTrip<backup::SnapshotResult>(bytes);
  backup::RoundTrip<backup::LogPart>(bytes);
  backup::RoundTrip<backup::RoundLink>(bytes);
  backup::RoundTrip<backup::ManifestExtension>(bytes);
  backup::RoundTrip<backup::Schedule>(bytes);
  (void)backup::DecodeFile<backup::BackupManifest>(bytes, "");
  (void)backup::LogIndex::Of({{std::string(bytes)}});
  (void)backup::ParsePendingKey(bytes);
  (void)backup::CheckLocation(bytes);
  return 0;
}

#include "cli/backup/backup_offline.h"

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <utility>

#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "backup/encrypted_store.h"
#include "backup/repository.h"
#include "backup/s3/real_stores.h"
#include "backup/text.h"
#include "base/real/block_on.h"
#include "base/real/real_clock.h"
#include "base/real/real_executor.h"
#include "base/real/real_file_system.h"
#include "base/real/real_random.h"
#include "base/status_macros.h"
#include "base/words.h"
#include "cli/backup/backup_job.h"
#include "cli/json_output.h"
#include "cli/maintenance/privacy.h"
#include "cli/table.h"

namespace tholos::cli {
namespace {

constexpr absl::Duration kStoreWait = absl::Seconds(20);

// `work` takes the store and returns a task. Ends the command if that fails.
template <typename Work>
auto WithStore(const OfflineLocation& at, Work work, bool authenticates = false,
               std::set<encryption::KeyId>* keys_read = nullptr) {
  const std::string& location = at.location;
  const auto keyring = LoadKeyring(at.master_key);
  if (std::error_code error;
      location.starts_with('/') && !std::filesystem::is_directory(location, error))
    Fail("there is no directory " + location + " on this machine");
  const base::RealClock clock;
  base::RealRandom random;
  const auto executor = base::RealExecutor::Start({.shards = 1, .background = 1}, clock);
  const auto stores = backup::MakeRealStores(random);
  const std::atomic<bool> never = false;
  backup::EncryptedStores encrypted(*stores, random, *keyring);
  const auto store = backup::OpenPatiently(
      encrypted, authenticates ? backup::AuthenticatedLocation(location) : location, never,
      kStoreWait);
  if (!store.ok()) Fail(backup::MessageOf(store.status()));
  auto result = base::BlockOn(executor->shard(0), work(**store));
  if (!result.ok()) Fail(backup::MessageOf(result.status()));
  if (keys_read != nullptr) *keys_read = encrypted.keys_read();
  return *std::move(result);
}

std::string ContentsOf(const backup::BackupManifest& manifest) {
  return absl::StrCat(manifest.names.empty() ? "all" : absl::StrJoin(manifest.names, ","),
                      manifest.partial ? " (PARTIAL)" : "",
                      manifest.scheduled ? " (scheduled)" : "");
}

}  // namespace

void PrintBackups(const OfflineLocation& at) {
  const std::string& location = at.location;
  const backup::Listing listing = WithStore(at, backup::ListBackups);
  std::vector<std::vector<std::string>> rows;
  rows.reserve(listing.backups.size());
  std::vector<std::string> backups;
  for (const backup::BackupSummary& each : listing.backups) {
    rows.push_back(
        {each.manifest.id, each.cluster, FormatCount(each.tables), backup::ShowBytes(each.bytes),
         backup::ShowBytes(each.manifest.sent_bytes),
         ContentsOf(each.manifest) + (each.has_plain_objects ? " (NOT ENCRYPTED)" : "")});
    backups.push_back(JsonObject({{"id", JsonText(each.manifest.id)},
                                  {"cluster", JsonText(each.cluster)},
                                  {"tables", std::to_string(each.tables)},
                                  {"bytes", std::to_string(each.bytes)}}));
  }
  ReportJson("backups", JsonArray(backups));
  std::cout << (rows.empty()
                    ? "There are no " + std::string(listing.problems.empty() ? "" : "readable ") +
                          "backups in " + location + "\n"
                    : RenderListing({{"Backup"},
                                     {"Cluster"},
                                     {"Tables", true},
                                     {"Size", true},
                                     {"Sent", true},
                                     {"Contents"}},
                                    rows));
  const bool several = std::ranges::any_of(listing.backups, [&listing](const auto& each) {
    return each.cluster != listing.backups.front().cluster;
  });
  for (const auto& [first, last, cluster, except] : listing.windows) {
    std::cout << (several ? "Cluster " + cluster + " can" : "Can")
              << " be restored to any time from " << backup::ShowTime(first) << " to "
              << backup::ShowTime(last) << "\n";
    for (const auto& [table, times] : except) {
      for (const sstable::TokenInterval& span : times)
        std::cout << "  except " << table << " between " << backup::ShowTime(span.first) << " and "
                  << backup::ShowTime(span.last) << ", after it was restored or imported\n";
    }
  }
  if (std::ranges::any_of(listing.backups, &backup::BackupSummary::has_plain_objects))
    std::cout
        << "A restore that begins with a backup that is not encrypted needs --allow-unencrypted\n";
  if (!listing.problems.empty()) Fail(absl::StrJoin(listing.problems, "\n"));
}

void VerifyLocation(const OfflineLocation& at, const std::vector<std::string>& ids,
                    bool allow_unencrypted) {
  std::set<encryption::KeyId> keys;
  const backup::Verification result = WithStore(
      at, [&ids](backup::Store& store) { return backup::VerifyBackups(store, ids); },
      /*authenticates=*/!at.master_key.empty() && !allow_unencrypted, &keys);
  if (result.backups == 0) Fail("there are no backups in " + at.location);
  for (const encryption::KeyId key : keys)
    std::cout << "Needs the master key " << encryption::ShowKeyId(key) << "\n";
  for (const std::string& note : result.notes) std::cout << "note: " << note << "\n";
  for (const std::string& problem : result.problems) std::cout << problem << "\n";
  const std::string read =
      absl::StrCat(base::Counted(result.backups, "backup"), ", ",
                   base::Counted(result.objects, "object"), ", ", backup::ShowBytes(result.bytes));
  if (!result.problems.empty())
    Fail(absl::StrCat(
        base::Counted(result.problems.size(), "problem"), " in ", read,
        ". `tholos backup create --full` takes a backup that needs none of these objects"));
  std::cout << "All checksums are right: " << read << "\n";
}

void PruneLocation(const OfflineLocation& at, uint32_t keep_seconds,
                   const std::vector<std::string>& ids, bool plan_only) {
  const absl::Time now = absl::Now();
  const backup::PruneOptions options{
      .now_micros = absl::ToUnixMicros(now),
      .before_micros =
          keep_seconds == 0 ? 0 : absl::ToUnixMicros(now - absl::Seconds(keep_seconds)),
      .ids = ids,
      .plan_only = plan_only};
  const backup::Pruned pruned = WithStore(
      at, [&options](backup::Store& store) { return backup::PruneBackups(store, options); });
  const char* verb = plan_only ? "Would remove " : "Removed ";
  for (const std::string& note : pruned.notes) std::cout << note << "\n";
  for (const std::string& id : pruned.ids) std::cout << verb << id << "\n";
  std::cout << verb << base::Counted(pruned.ids.size(), "backup") << " and "
            << base::Counted(pruned.objects, "object") << ", " << backup::ShowBytes(pruned.bytes)
            << "\n";
  if (ids.empty() && keep_seconds == 0)
    std::cout << "To remove backups, name them or give --keep\n";
  if (pruned.hidden > 0) Fail(pruned.DescribeHidden());
}

}  // namespace tholos::cli

#include "repair/manifests.h"

#include "base/status_macros.h"
#include "base/strings.h"
#include "storage/directories.h"
#include "storage/manifest.h"
#include "storage/upkeep.h"

namespace tholos::repair {

base::Task<void> RememberManifests(Context& context, Ledger& ledger) {
  bool has_new_table = false;
  for (const auto& [table, number] : co_await context.engine->upkeep().NewestFiles()) {
    const uint64_t known = ledger.Peek(table).newest_file;
    if (number <= known) continue;
    has_new_table |= known == 0;
    ledger.Change(table, [number](TableRecord& record) { record.newest_file = number; });
  }
  // The ledger logs its failures.
  if (has_new_table || context.runner.stopping()) (co_await ledger.Save()).IgnoreError();
}

base::Task<absl::StatusOr<std::set<data::TableId>>> CheckManifests(Context& context,
                                                                   Ledger& ledger) {
  const ring::ClusterState::Ptr state = context.cluster.Get();
  std::set<data::TableId> behind;
  for (const auto& table : state->schema().tables()) {
    const uint64_t known = ledger.Peek(table->id).newest_file;
    if (known == 0) continue;
    const std::string directory = base::StrCat(storage::TablesDirectory(context.directory), "/",
                                               storage::TableDirectoryName(*table));
    const auto manifest = co_await storage::ReadManifest(context.fs, directory);
    // The engine reports other errors.
    if (manifest.ok() ? manifest->next_generation > known : !absl::IsNotFound(manifest.status()))
      continue;
    behind.insert(table->id);
    ledger.Change(table->id, [](TableRecord& record) { record.newest_file = 0; });
    if (CareOf(*state, *table) == Care::kNone) continue;
    context.log.Error("repair", base::StrCat(directory,
                                             " is missing, or older than it was. Repair restores "
                                             "the table from its other replicas"));
    ledger.OpenGap(table->id, {.tokens = {sstable::TokenInterval::All()},
                               .complete_before_seconds = kNever,
                               .lost_until_seconds = kUnlimited});
    ledger.FitToRing(*state, *table);
  }
  THOLOS_CO_RETURN_IF_ERROR(co_await ledger.Save());
  co_return behind;
}

}  // namespace tholos::repair

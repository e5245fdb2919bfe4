#include "tests/sim/year/census.h"

#include <atomic>
#include <utility>

#include "base/metrics.h"
#include "base/status_macros.h"
#include "encryption/encrypted_files.h"
#include "storage/upkeep.h"

namespace tholos::sim::year {
namespace {

base::Task<absl::StatusOr<std::vector<data::Partition>>> ReadAroundDamage(storage::Engine& engine,
                                                                          const Census& census) {
  const std::atomic<bool> stop = false;
  storage::Upkeep& upkeep = engine.upkeep();
  THOLOS_CO_ASSIGN_OR_RETURN(std::vector<storage::Damage> damages,
                             co_await upkeep.FindDamage(census.table, /*all_files=*/true, &stop));
  for (storage::Damage& damage : damages) {
    if (census.intact_files_only) damage.lost = {sstable::TokenInterval::All()};
    THOLOS_CO_RETURN_IF_ERROR(co_await upkeep.SetAside(census.table, std::move(damage)));
  }
  co_return co_await ReadWholeTable(engine, census.table);
}

}  // namespace

base::Task<absl::StatusOr<std::vector<data::Partition>>> ReadWholeTable(storage::Engine& engine,
                                                                        data::TableId table) {
  THOLOS_CO_ASSIGN_OR_RETURN(
      data::ReadResult result,
      co_await engine.Read({.table = table, .row_limit = 1 << 30, .bytes_limit = 1 << 30},
                           base::Deadline::Infinite()));
  co_return std::move(result.partitions);
}

base::Task<absl::StatusOr<std::vector<data::Partition>>> TakeCensus(base::sim::SimNode& machine,
                                                                    Census census) {
  THOLOS_CO_RETURN_IF_ERROR(machine.files().image().MakeDirectories(census.directory));
  std::erase_if(census.files, [](const auto& file) {
    return file.first.find("/snapshots") != std::string::npos;
  });
  ReplaceDirectory(machine.files().image(), census.directory, census.files);
  storage::EngineOptions options;
  options.directory = census.directory;
  options.commitlog_segment_bytes = 64 << 10;
  options.mutation_bytes_max = 16 << 10;
  options.compactions_per_shard = 0;
  base::Metrics metrics;
  std::optional<encryption::EncryptedFiles> decrypted;
  if (census.keyring != nullptr)
    decrypted.emplace(encryption::EncryptedFiles::Options(), machine.files(), machine.random(),
                      *census.keyring);
  base::FileSystem& files =
      decrypted.has_value() ? static_cast<base::FileSystem&>(*decrypted) : machine.files();
  THOLOS_CO_ASSIGN_OR_RETURN(
      const auto engine,
      co_await storage::Engine::Open(
          std::move(options),
          {machine.clock(), machine.random(), machine.executor(), files, metrics, machine.log()},
          census.schema));
  auto partitions = co_await ReadAroundDamage(*engine, census);
  co_await engine->Stop();
  co_return partitions;
}

}  // namespace tholos::sim::year

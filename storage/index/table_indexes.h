// The secondary indexes of a table on one shard, beside its memtables and SSTables.
//
//   writes -> terms of the active memtable --frozen and flushed with it--> an index file for each SSTable
//
// Every SSTable that the table installs has its index files first (Write, Build), so an index is whole
// from one moment to the next. What was there before the index is made up for in the background: until
// then it is not complete, and nobody finds anything by it.
//
// An index whose file cannot be written is incomplete in the same way, and the background build retries it.
// Flushes, compactions and the other indexes go on meanwhile. Dropping an index cancels its builds.
//
// Two indexes of the same contents (IndexTerms::Identity) share them. Confined to its shard.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/executor.h"
#include "base/file_system.h"
#include "base/random.h"
#include "base/seeded_bugs.h"
#include "data/index_query.h"
#include "data/index_terms.h"
#include "data/mutation_view.h"
#include "sstable/block_cache.h"
#include "sstable/reader.h"
#include "storage/index/index_file.h"
#include "storage/index/term_set.h"
#include "storage/index/vector_file.h"
#include "storage/manifest.h"
#include "storage/table_stats.h"

namespace tholos::storage {

// A build may sort so much in memory, however little the node has.
inline constexpr uint64_t kIndexBuildBytesMin = 32 << 20;

class TableIndexes {
 public:
  struct Options {
    std::string table_directory;
    std::string prefix;  // of the directories of this shard: "<layout>-<shard>-"
    data::TableId table;
    base::SeededBugs faults = {};
    uint64_t build_bytes_max = kIndexBuildBytesMin;
  };
  struct Deps {
    base::Executor& executor;
    base::FileSystem& fs;
    base::RandomStream& random;
    sstable::BlockCache& cache;
    sstable::FileCache* files = nullptr;
    sstable::FilterCache* filters = nullptr;
  };
  TableIndexes(Options options, Deps deps) : options_(std::move(options)), deps_(deps) {}

  // The table's indexes from now on, which has so many frozen memtables; `is_new`: and nothing in the
  // active one.
  void SetSchema(const data::TableSchema& schema, size_t frozen, bool is_new);
  bool empty() const { return indexes_.empty(); }
  // Cancels the builds that run and all later ones, because the table was dropped or truncated.
  void CancelBuilds();

  // Memtables: what the table does to its own.
  void Apply(const data::MutationView& update);
  void Freeze();
  void DropOldestFrozen();
  void DropFrozen();
  uint64_t active_bytes() const;
  uint64_t bytes() const;

  // Opens what there is of these SSTables' index files, and removes the others.
  base::Task<void> Open(const std::vector<uint64_t>& generations);
  // Makes the files of an SSTable that is about to be installed: of the oldest frozen memtable, or of
  // the SSTable itself.
  // Both leave to Complete what it has to do anyway: the first an index that is younger than the memtable or
  // fails now, the second one that has failed before.
  base::Task<void> WriteOldestFrozen(LiveTable table);
  base::Task<absl::Status> Build(LiveTable table, const std::atomic<bool>* stop);
  // Makes the files that an installed SSTable lacks. It tries every index, and returns the first error.
  base::Task<absl::Status> Complete(LiveTable table, const std::atomic<bool>* stop);
  // Its SSTable is no more.
  void Remove(const std::vector<uint64_t>& generations);
  // Removes files that nobody needs any more. `generations`: the table's SSTables.
  base::Task<void> Tidy(std::vector<uint64_t> generations);

  // Some memtable was there before an index.
  bool LacksMemtables() const;
  // One of them that has not all its files.
  std::optional<LiveTable> FirstWithoutFiles(const std::vector<LiveTable>& tables) const;

  // What an SSTable has for this shard, or the memtables together.
  static constexpr uint64_t kMemtables = 0;  // in the place of a generation
  struct Input {
    uint64_t generation = 0;
    uint64_t bytes = 0;
    uint64_t rows = 0;
  };
  // How far each index is.
  std::vector<IndexBuild> Builds(const std::vector<Input>& tables, base::MonotonicTime now) const;
  // To be said before each file is built, so that Builds knows how fast it goes.
  void NotePace(const std::vector<Input>& tables, base::MonotonicTime now);

  // Whether the index has everything that is in the memtables and these SSTables. kNotFound: there is
  // no such index.
  absl::StatusOr<bool> IsComplete(std::string_view index,
                                  const std::vector<uint64_t>& generations) const;
  // Why the last attempt to write a file of the index failed, or OK.
  absl::Status FailureOf(std::string_view index) const;
  // Requires IsComplete. What it looks at is settled when it begins. A file that turns out to be damaged is
  // given up: it will be made again.
  base::Task<absl::StatusOr<data::IndexMatches>> Find(data::IndexQuery query,
                                                      base::Deadline deadline);

 private:
  struct Memory {
    static Memory For(const data::IndexTerms& terms, bool complete = true) {
      const size_t dimension = terms.is_vector() ? terms.dimension() : 0;
      return {std::make_shared<TermSet>(), std::make_shared<VectorSet>(dimension), complete};
    }
    uint64_t bytes() const { return terms->bytes() + vectors->bytes(); }
    std::shared_ptr<TermSet> terms;
    std::shared_ptr<VectorSet> vectors;
    bool complete = true;  // it has all that the memtable has
  };
  struct Index {
    data::IndexTerms terms;
    std::string directory;
    Memory active;
    std::deque<Memory> frozen;                              // oldest first
    std::map<uint64_t, std::shared_ptr<VectorFile>> files;  // of terms, too
    absl::Status failure = absl::OkStatus();
    std::unique_ptr<std::atomic<bool>> dropped = std::make_unique<std::atomic<bool>>(false);
  };
  using IndexPtr = std::shared_ptr<Index>;
  // A file that is being built.
  struct Making {
    const Index* index;
    uint64_t generation;
    std::atomic<uint64_t> rows_read = 0;
  };
  struct Garbage {
    std::string directory;
    uint64_t generation = 0;
  };

  static bool LacksMemtables(const Index& index);
  uint64_t DoneOf(const Index& index, const Input& table) const;
  std::string DirectoryOf(const data::IndexTerms& terms) const;
  base::Task<absl::Status> OpenFile(IndexPtr index, uint64_t generation);
  IndexFileOptions FileOptions(const Index& index, uint64_t generation,
                               const std::atomic<bool>* stop) const;
  base::Task<absl::Status> WriteOne(IndexPtr index, Memory memory, uint64_t generation);
  base::Task<absl::Status> BuildOne(IndexPtr index, LiveTable table, const std::atomic<bool>* stop);
  base::Task<void> OpenDirectory(IndexPtr index, const std::vector<uint64_t>& generations);

  const Options options_;
  const Deps deps_;
  std::map<std::string, IndexPtr, std::less<>> by_name_;
  std::vector<IndexPtr> indexes_;  // once each
  bool decodes_rows_ = false;      // some index is of columns that are no keys
  data::Row row_;                  // memory that one write after the other uses
  std::list<Making> making_;
  // Since when files are built, and what was lacking then.
  struct Pace {
    base::MonotonicTime since;
    uint64_t lacking = 0;
  };
  std::optional<Pace> pace_;
  uint64_t lacking_ = 0;  // at the last NotePace
  // Told by the last readers of files, perhaps after this object is gone.
  std::shared_ptr<std::vector<Garbage>> garbage_ = std::make_shared<std::vector<Garbage>>();
  std::vector<std::string> dropped_directories_;
};

}  // namespace tholos::storage

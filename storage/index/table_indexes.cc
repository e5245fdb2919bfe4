#include "storage/index/table_indexes.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/cleanup/cleanup.h"
#include "absl/strings/escaping.h"
#include "base/checksum.h"
#include "base/coding.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/codec.h"
#include "sstable/directory.h"
#include "storage/directories.h"
#include "storage/index/find.h"
#include "storage/index/find_nearest.h"
#include "storage/index/index_file.h"
#include "storage/index/places.h"

namespace tholos::storage {
namespace {

using base::Task;

constexpr std::string_view kDirectory = "/indexes/";

}  // namespace

// Schema -----------------------------------------------------------------------------------------

std::string TableIndexes::DirectoryOf(const data::IndexTerms& terms) const {
  std::string hash;
  base::PutBigEndian64(&hash, base::Checksum64(terms.Identity()));
  return base::StrCat(options_.table_directory, kDirectory, options_.prefix,
                      absl::BytesToHexString(hash));
}

void TableIndexes::SetSchema(const data::TableSchema& schema, size_t frozen, bool is_new) {
  std::map<std::string, IndexPtr> kept;  // by directory
  for (const IndexPtr& index : indexes_) kept[index->directory] = index;
  by_name_.clear();
  indexes_.clear();
  decodes_rows_ = false;
  std::set<std::string> used;
  for (const data::IndexSchema& one : data::IndexesOf(schema)) {
    const data::IndexTerms terms(schema, one);
    const std::string directory = DirectoryOf(terms);
    IndexPtr& index = kept[directory];
    if (index == nullptr) {
      const bool skipped = options_.faults.Has("index_old_data_skipped");
      index = std::make_shared<Index>(Index{
          .terms = terms, .directory = directory, .active = Memory::For(terms, is_new || skipped)});
      for (size_t i = 0; i < frozen; ++i) index->frozen.push_back(Memory::For(terms, skipped));
      std::erase(dropped_directories_, directory);
    }
    index->terms = terms;
    by_name_[one.name] = index;
    if (!used.insert(directory).second) continue;
    indexes_.push_back(index);
    decodes_rows_ |= terms.kind() >= data::ColumnKind::kStatic;
  }
  for (const auto& [directory, index] : kept) {
    if (used.contains(directory)) continue;
    *index->dropped = true;
    dropped_directories_.push_back(directory);
  }
}

void TableIndexes::CancelBuilds() {
  for (const IndexPtr& index : indexes_) *index->dropped = true;
}

// Memtables --------------------------------------------------------------------------------------

void TableIndexes::Apply(const data::MutationView& update) {
  const data::Token token = update.token();
  const std::string_view key = update.key();
  const bool has_rows = update.first_row() != nullptr || update.static_row().has_value();
  if (!has_rows) return;
  for (const IndexPtr& index : indexes_) {
    AddTermsOfPartition(index->terms, token, key, index->active.terms.get());
  }
  const auto add = [&](const data::RowView& view, bool is_static) {
    row_.clustering.assign(view.clustering);
    if (decodes_rows_) {
      base::Reader body(view.body);
      if (!data::DecodeRowBody(&body, &row_).ok()) return;
    }
    for (const IndexPtr& index : indexes_) {
      AddTermsOfRow(index->terms, token, key, row_, is_static, index->active.terms.get());
      AddVectorOfRow(index->terms, token, key, row_, is_static, index->active.vectors.get());
    }
  };
  if (update.static_row().has_value()) add(*update.static_row(), true);
  update.ForEachRow([&](const data::RowView& view) { add(view, false); });
}

void TableIndexes::Freeze() {
  for (const IndexPtr& index : indexes_) {
    index->frozen.push_back(std::exchange(index->active, Memory::For(index->terms)));
  }
}

void TableIndexes::DropOldestFrozen() {
  for (const IndexPtr& index : indexes_) index->frozen.pop_front();
}

void TableIndexes::DropFrozen() {
  for (const IndexPtr& index : indexes_) index->frozen.clear();
}

uint64_t TableIndexes::active_bytes() const {
  uint64_t bytes = 0;
  for (const IndexPtr& index : indexes_) bytes += index->active.bytes();
  return bytes;
}

uint64_t TableIndexes::bytes() const {
  uint64_t bytes = active_bytes();
  for (const IndexPtr& index : indexes_) {
    for (const Memory& frozen : index->frozen) bytes += frozen.bytes();
  }
  return bytes;
}

// Files ------------------------------------------------------------------------------------------

Task<void> TableIndexes::Open(const std::vector<uint64_t>& generations) {
  const std::string directory = options_.table_directory + std::string(kDirectory);
  const auto entries = co_await deps_.fs.List(directory);
  if (!entries.ok()) co_return;
  const std::string_view layout =
      std::string_view(options_.prefix).substr(0, options_.prefix.find('-'));
  for (const base::DirectoryEntry& entry : *entries) {
    const std::string path = directory + entry.name;
    const auto found = std::find_if(indexes_.begin(), indexes_.end(), [&](const IndexPtr& index) {
      return index->directory == path;
    });
    if (found != indexes_.end()) {
      co_await OpenDirectory(*found, generations);
      continue;
    }
    const bool mine = entry.name.starts_with(options_.prefix);
    const bool of_old_layout = entry.name.substr(0, entry.name.find('-')) != layout;
    if (mine || of_old_layout) (void)co_await RemoveTree(deps_.fs, path);
  }
}

Task<void> TableIndexes::OpenDirectory(IndexPtr index, const std::vector<uint64_t>& generations) {
  const auto entries = co_await deps_.fs.List(index->directory);
  if (!entries.ok()) co_return;
  for (const base::DirectoryEntry& entry : *entries) {
    const auto generation = sstable::ParseFileName(entry.name);
    const bool needed = generation.has_value() && absl::c_linear_search(generations, *generation);
    if (needed && (co_await OpenFile(index, *generation)).ok()) continue;
    const std::string path = base::StrCat(index->directory, "/", entry.name);
    (void)co_await (entry.is_directory ? RemoveTree(deps_.fs, path) : deps_.fs.Remove(path));
  }
}

Task<absl::Status> TableIndexes::OpenFile(IndexPtr index, uint64_t generation) {
  THOLOS_CO_ASSIGN_OR_RETURN(
      const auto file, co_await sstable::SSTable::Open(deps_.fs, {.directory = index->directory,
                                                                  .generation = generation,
                                                                  .table = options_.table,
                                                                  .cache = &deps_.cache,
                                                                  .files = deps_.files,
                                                                  .filters = deps_.filters}));
  file->OnLastRelease([garbage = garbage_, directory = index->directory](uint64_t released) {
    garbage->push_back({directory, released});
  });
  index->files[generation] = std::make_shared<VectorFile>(file);
  co_return absl::OkStatus();
}

IndexFileOptions TableIndexes::FileOptions(const Index& index, uint64_t generation,
                                           const std::atomic<bool>* stop) const {
  return {.directory = index.directory,
          .generation = generation,
          .table = options_.table,
          .file_id = deps_.random.Next(),
          .stop = {.by_caller = stop, .dropped = index.dropped.get()}};
}

Task<void> TableIndexes::WriteOldestFrozen(LiveTable table) {
  const std::vector<IndexPtr> all = indexes_;
  for (const IndexPtr& index : all) {
    const Memory memory = index->frozen.front();
    if (!memory.complete || *index->dropped) continue;
    const absl::Status written = co_await WriteOne(index, memory, table.generation);
    if (!written.ok()) index->failure = written;
  }
}

Task<absl::Status> TableIndexes::WriteOne(IndexPtr index, Memory memory, uint64_t generation) {
  const auto making = making_.emplace(making_.end(), index.get(), generation);
  const absl::Cleanup made = [this, making] { making_.erase(making); };
  THOLOS_CO_RETURN_IF_ERROR(co_await MakeDirectoriesDurably(deps_.fs, index->directory));
  const IndexFileOptions options = FileOptions(*index, generation, nullptr);
  auto write = index->terms.is_vector()
                   ? WriteVectorFile(deps_.fs, options, index->terms.similarity(), memory.vectors)
                   : WriteIndexFile(deps_.fs, options, memory.terms);
  THOLOS_CO_RETURN_IF_ERROR(co_await base::RunOn(deps_.executor.background(), std::move(write)));
  co_return co_await OpenFile(index, generation);
}

Task<absl::Status> TableIndexes::Build(LiveTable table, const std::atomic<bool>* stop) {
  const std::vector<IndexPtr> all = indexes_;
  for (const IndexPtr& index : all) {
    if (index->files.contains(table.generation) || !index->failure.ok() || *index->dropped)
      continue;
    const absl::Status built = co_await BuildOne(index, table, stop);
    if (!built.ok() && !*index->dropped) co_return built;
  }
  co_return absl::OkStatus();
}

Task<absl::Status> TableIndexes::Complete(LiveTable table, const std::atomic<bool>* stop) {
  absl::Status first_error;
  const std::vector<IndexPtr> all = indexes_;
  for (const IndexPtr& index : all) {
    if (index->files.contains(table.generation) || *index->dropped) continue;
    const absl::Status built = co_await BuildOne(index, table, stop);
    if (*index->dropped) continue;
    if (absl::IsCancelled(built)) co_return built;
    index->failure = built;
    first_error.Update(built);
  }
  co_return first_error;
}

Task<absl::Status> TableIndexes::BuildOne(IndexPtr index, LiveTable table,
                                          const std::atomic<bool>* stop) {
  const auto making = making_.emplace(making_.end(), index.get(), table.generation);
  const absl::Cleanup made = [this, making] { making_.erase(making); };
  THOLOS_CO_RETURN_IF_ERROR(co_await MakeDirectoriesDurably(deps_.fs, index->directory));
  IndexBuildInput input{.table = {.directory = options_.table_directory,
                                  .generation = table.generation,
                                  .written_as = table.written_as,
                                  .table = options_.table,
                                  .load_filter = false},
                        .tokens = {table.held.front().first, table.held.back().last},
                        .memory_bytes_max = options_.build_bytes_max,
                        .rows_read = &making->rows_read};
  const IndexFileOptions options = FileOptions(*index, table.generation, stop);
  if (options_.faults.Has("index_compacted_skipped")) {
    THOLOS_CO_RETURN_IF_ERROR(
        co_await WriteIndexFile(deps_.fs, options, std::make_shared<TermSet>()));
    co_return co_await OpenFile(index, table.generation);
  }
  THOLOS_CO_RETURN_IF_ERROR(
      co_await base::RunOn(deps_.executor.background(),
                           BuildIndexFile(deps_.fs, options, std::move(input), index->terms)));
  co_return co_await OpenFile(index, table.generation);
}

uint64_t TableIndexes::DoneOf(const Index& index, const Input& table) const {
  if (table.generation == kMemtables) return LacksMemtables(index) ? 0 : table.bytes;
  if (index.files.contains(table.generation)) return table.bytes;
  for (const Making& making : making_) {
    if (making.index != &index || making.generation != table.generation) continue;
    // All of it when it is there.
    const auto rows = static_cast<double>(std::min(making.rows_read.load(), table.rows));
    return static_cast<uint64_t>(static_cast<double>(table.bytes) * rows /
                                 static_cast<double>(table.rows + 1));
  }
  return 0;
}

std::vector<IndexBuild> TableIndexes::Builds(const std::vector<Input>& tables,
                                             base::MonotonicTime now) const {
  std::vector<IndexBuild> builds;
  uint64_t lacking = 0;
  for (const auto& [name, index] : by_name_) {
    IndexBuild& build = builds.emplace_back(IndexBuild{.table = options_.table, .index = name});
    for (const Input& table : tables) {
      build.total_bytes += table.bytes;
      build.done_bytes += DoneOf(*index, table);
    }
    lacking += build.total_bytes - build.done_bytes;
  }
  if (!pace_.has_value() || pace_->lacking <= lacking) return builds;
  const auto done = static_cast<double>(pace_->lacking - lacking);
  const absl::Duration left = (now - pace_->since) * (static_cast<double>(lacking) / done);
  for (IndexBuild& build : builds) build.left = left;
  return builds;
}

// Begins anew where there is more to do than before.
void TableIndexes::NotePace(const std::vector<Input>& tables, base::MonotonicTime now) {
  uint64_t lacking = 0;
  for (const IndexBuild& build : Builds(tables, now)) {
    lacking += build.total_bytes - build.done_bytes;
  }
  if (!pace_.has_value() || lacking > lacking_) pace_ = Pace{now, lacking};
  if (lacking == 0) pace_.reset();
  lacking_ = lacking;
}

void TableIndexes::Remove(const std::vector<uint64_t>& generations) {
  for (const IndexPtr& index : indexes_) {
    for (const uint64_t generation : generations) index->files.erase(generation);
  }
}

// One of an SSTable that is still there may have been made again meanwhile.
Task<void> TableIndexes::Tidy(std::vector<uint64_t> generations) {
  for (const Garbage& garbage : std::exchange(*garbage_, {})) {
    if (absl::c_linear_search(generations, garbage.generation)) continue;
    (void)co_await sstable::RemoveTable(deps_.fs, garbage.directory, garbage.generation);
  }
  for (const std::string& directory : std::exchange(dropped_directories_, {})) {
    const auto writes_there = [&](const Making& making) {
      return making.index->directory == directory;
    };
    if (std::ranges::any_of(making_, writes_there)) {
      dropped_directories_.push_back(directory);
    } else {
      (void)co_await RemoveTree(deps_.fs, directory);
    }
  }
}

bool TableIndexes::LacksMemtables() const {
  return std::ranges::any_of(indexes_,
                             [](const IndexPtr& index) { return LacksMemtables(*index); });
}

bool TableIndexes::LacksMemtables(const Index& index) {
  return !index.active.complete ||
         std::ranges::any_of(index.frozen, [](const Memory& memory) { return !memory.complete; });
}

std::optional<LiveTable> TableIndexes::FirstWithoutFiles(
    const std::vector<LiveTable>& tables) const {
  if (options_.faults.Has("index_old_data_skipped")) return std::nullopt;
  for (const LiveTable& table : tables) {
    for (const IndexPtr& index : indexes_) {
      if (!index->files.contains(table.generation)) return table;
    }
  }
  return std::nullopt;
}

// Finding ----------------------------------------------------------------------------------------

absl::StatusOr<bool> TableIndexes::IsComplete(std::string_view name,
                                              const std::vector<uint64_t>& generations) const {
  const auto found = by_name_.find(name);
  if (found == by_name_.end()) {
    return absl::NotFoundError(base::StrCat("there is no index ", name, " here"));
  }
  if (options_.faults.Has("index_old_data_skipped")) return true;
  const Index& index = *found->second;
  const auto complete = [](const Memory& memory) { return memory.complete; };
  return complete(index.active) &&
         std::all_of(index.frozen.begin(), index.frozen.end(), complete) &&
         std::all_of(generations.begin(), generations.end(),
                     [&](uint64_t generation) { return index.files.contains(generation); });
}

absl::Status TableIndexes::FailureOf(std::string_view name) const {
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? absl::OkStatus() : found->second->failure;
}

Task<absl::StatusOr<data::IndexMatches>> TableIndexes::Find(data::IndexQuery query,
                                                            base::Deadline deadline) {
  const IndexPtr index = by_name_.find(query.index)->second;
  std::vector<Memory> memory = {index->active};
  memory.insert(memory.end(), index->frozen.begin(), index->frozen.end());
  if (options_.faults.Has("index_memory_skipped")) memory.clear();
  std::optional<uint64_t> damaged;
  absl::StatusOr<data::IndexMatches> found = data::IndexMatches();
  if (index->terms.is_vector()) {
    std::vector<std::shared_ptr<const VectorSet>> vectors;
    for (const Memory& one : memory) vectors.push_back(one.vectors);
    std::vector<std::shared_ptr<VectorFile>> files;
    for (const auto& [generation, file] : index->files) files.push_back(file);
    found = co_await FindNearest({std::move(query), deadline}, index->terms.similarity(),
                                 std::move(vectors), std::move(files), &damaged);
  } else {
    std::vector<std::shared_ptr<const TermSet>> terms;
    for (const Memory& one : memory) terms.push_back(one.terms);
    std::vector<std::shared_ptr<const sstable::SSTable>> files;
    for (const auto& [generation, file] : index->files) files.push_back(file->shared_table());
    found = co_await FindPlaces({std::move(query), deadline}, std::move(terms), std::move(files),
                                &damaged);
  }
  if (damaged.has_value()) index->files.erase(*damaged);
  co_return found;
}

}  // namespace tholos::storage

#include "storage/index/index_file.h"

#include <utility>

#include "base/async/loop.h"
#include "base/coding.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/codec.h"
#include "data/mutation_view.h"
#include "sstable/directory.h"
#include "sstable/writer.h"
#include "storage/directories.h"
#include "storage/index/places.h"
#include "storage/index/vector_file.h"

namespace tholos::storage {
namespace {

using base::Task;

constexpr int kRowsBetweenYields = 1000;
// A row with a large collection or a long text has thousands of terms.
constexpr uint64_t kTermsBetweenYields = 10000;

// What a place has beside its key: a row has to have something.
const std::string& BodyOfPlace() {
  static const std::string& body = *[] {
    auto* bytes = new std::string;
    data::EncodeRowBody({.liveness = data::Liveness::At(0)}, bytes);
    return bytes;
  }();
  return body;
}

sstable::WriterOptions WriterOptionsOf(const IndexFileOptions& options) {
  return {.directory = options.directory,
          .generation = options.generation,
          .file_id = options.file_id,
          .table = options.table};
}

Task<absl::Status> FinishFile(sstable::SSTableWriter& writer, absl::Status filled) {
  if (filled.ok()) filled = (co_await writer.Finish()).status();
  if (!filled.ok()) co_await writer.Abandon();
  co_return filled;
}

Task<absl::Status> Fill(const TermSet& terms, sstable::SSTableWriter& writer, BuildStop stop) {
  base::Reader body(BodyOfPlace());
  const data::RowView row = data::TakeRowBodyView(&body);
  std::string prefix;
  int rows = 0;
  for (TermSet::Walk walk(terms); !walk.at_end(); walk.Next()) {
    if (walk.prefix() != prefix) {
      prefix = walk.prefix();
      writer.AddBarePartition(prefix);
    }
    writer.AddEncodedRow(walk.place(), row);
    if (writer.needs_relief()) THOLOS_CO_RETURN_IF_ERROR(co_await writer.Relieve());
    if (++rows % kRowsBetweenYields != 0) continue;
    THOLOS_CO_RETURN_IF_ERROR(stop.Check());
    co_await base::Yield();
  }
  co_return absl::OkStatus();
}

// Vectors as they are: they do not shrink.
sstable::WriterOptions VectorWriterOptions(const IndexFileOptions& options) {
  sstable::WriterOptions writer = WriterOptionsOf(options);
  writer.compression = sstable::Compression::kNone;
  return writer;
}

// Reads an SSTable and sorts its terms, or divides its vectors.
class Build {
 public:
  Build(base::FileSystem& fs, IndexFileOptions options, IndexBuildInput input,
        data::IndexTerms terms)
      : fs_(fs),
        options_(std::move(options)),
        input_(std::move(input)),
        terms_(std::move(terms)),
        parts_directory_(base::StrCat(options_.directory, "/", options_.generation, ".parts")) {}

  Task<absl::Status> Run() {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto table,
                               co_await sstable::SSTable::Open(fs_, input_.table));
    if (terms_.is_vector()) co_return co_await DivideVectors(*table);
    absl::Status status = co_await Collect(*table);
    if (status.ok()) {
      status = parts_ == 0 ? co_await WriteIndexFile(fs_, options_, std::move(sorted_))
                           : co_await MergeParts();
    }
    if (parts_ > 0) status.Update(co_await RemoveTree(fs_, parts_directory_));
    co_return status;
  }

 private:
  Task<absl::Status> DivideVectors(const sstable::SSTable& table) {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto writer, co_await sstable::SSTableWriter::Create(
                                                      fs_, VectorWriterOptions(options_)));
    VectorFileWriter segments(*writer, terms_.similarity());
    absl::Status status = co_await Collect(table, &segments);
    if (status.ok()) status = co_await segments.Add(std::move(vectors_), options_.stop);
    co_return co_await FinishFile(*writer, std::move(status));
  }

  // `segments`: of vectors.
  Task<absl::Status> Collect(const sstable::SSTable& table, VectorFileWriter* segments = nullptr) {
    const auto source = table.NewSource({.range = sstable::RangeOf(input_.tokens)},
                                        sstable::ReadPattern::kSequential);
    while (true) {
      THOLOS_CO_ASSIGN_OR_RETURN(const bool more, co_await source->NextPartition());
      if (!more) co_return absl::OkStatus();
      const data::PartitionHeader& partition = source->partition();
      const data::DecoratedKey& key = partition.key;
      AddTermsOfPartition(terms_, key.token, key.key, sorted_.get());
      if (partition.static_row.has_value()) {
        AddRow(key, *partition.static_row, true);
      }
      if (PauseIsDue()) THOLOS_CO_RETURN_IF_ERROR(co_await Pause(segments));
      if (terms_.kind() <= data::ColumnKind::kPartitionKey ||
          terms_.kind() == data::ColumnKind::kStatic) {
        continue;
      }
      while (true) {
        THOLOS_CO_ASSIGN_OR_RETURN(const data::Item item, co_await source->NextItem());
        if (item == data::Item::kEnd) break;
        if (item != data::Item::kRow) continue;
        AddRow(key, source->row(), false);
        if (PauseIsDue()) THOLOS_CO_RETURN_IF_ERROR(co_await Pause(segments));
      }
    }
  }

  void AddRow(const data::DecoratedKey& key, const data::Row& row, bool is_static) {
    if (!is_static) ++rows_read_;
    AddTermsOfRow(terms_, key.token, key.key, row, is_static, sorted_.get());
    AddVectorOfRow(terms_, key.token, key.key, row, is_static, vectors_.get());
  }

  bool IsFull() const { return sorted_->bytes() + vectors_->bytes() >= input_.memory_bytes_max; }
  bool PauseIsDue() {
    return ++rows_ % kRowsBetweenYields == 0 || IsFull() ||
           sorted_->size() >= terms_at_pause_ + kTermsBetweenYields;
  }

  // Others have their turn, and memory is kept within its bound.
  Task<absl::Status> Pause(VectorFileWriter* segments) {
    THOLOS_CO_RETURN_IF_ERROR(options_.stop.Check());
    terms_at_pause_ = IsFull() ? 0 : sorted_->size();
    if (input_.rows_read != nullptr) *input_.rows_read = rows_read_;
    co_await base::Yield();
    if (!IsFull()) co_return absl::OkStatus();
    if (segments != nullptr) {
      auto next = std::make_shared<VectorSet>(terms_.dimension(), VectorSet::Use::kBuild);
      co_return co_await segments->Add(std::exchange(vectors_, std::move(next)), options_.stop);
    }
    if (parts_ == 0) THOLOS_CO_RETURN_IF_ERROR(co_await fs_.MakeDirectories(parts_directory_));
    IndexFileOptions part = options_;
    part.directory = parts_directory_;
    part.generation = ++parts_;
    part.file_id = options_.file_id + parts_;
    co_return co_await WriteIndexFile(fs_, part,
                                      std::exchange(sorted_, std::make_shared<TermSet>()));
  }

  Task<absl::Status> MergeParts() {
    std::vector<std::unique_ptr<data::PartitionSource>> sources;
    if (!sorted_->empty()) {
      IndexFileOptions part = options_;
      part.directory = parts_directory_;
      part.generation = ++parts_;
      part.file_id = options_.file_id + parts_;
      THOLOS_CO_RETURN_IF_ERROR(co_await WriteIndexFile(fs_, part, std::move(sorted_)));
    }
    uint64_t terms = 0;
    for (uint64_t part = 1; part <= parts_; ++part) {
      THOLOS_CO_ASSIGN_OR_RETURN(
          const auto table,
          co_await sstable::SSTable::Open(
              fs_, {.directory = parts_directory_, .generation = part, .table = options_.table}));
      terms += table->metadata().statistics.partitions;
      sources.push_back(
          table->NewSource(data::Selection::Everything(), sstable::ReadPattern::kSequential));
    }
    const auto merged = data::MergeSources(std::move(sources), /*reversed=*/false);
    sstable::WriterOptions options = WriterOptionsOf(options_);
    options.partitions_max = terms;
    THOLOS_CO_ASSIGN_OR_RETURN(const auto writer,
                               co_await sstable::SSTableWriter::Create(fs_, std::move(options)));
    co_return co_await FinishFile(*writer, co_await Copy(*merged, *writer));
  }

  Task<absl::Status> Copy(data::PartitionSource& from, sstable::SSTableWriter& to) {
    while (true) {
      THOLOS_CO_ASSIGN_OR_RETURN(const bool more, co_await from.NextPartition());
      if (!more) co_return absl::OkStatus();
      THOLOS_CO_RETURN_IF_ERROR(co_await to.AddPartition(from.partition()));
      while (true) {
        THOLOS_CO_ASSIGN_OR_RETURN(const data::Item item, co_await from.NextItem());
        if (item == data::Item::kEnd) break;
        if (item == data::Item::kRow) THOLOS_CO_RETURN_IF_ERROR(co_await to.AddRow(from.row()));
        if (++rows_ % kRowsBetweenYields != 0) continue;
        THOLOS_CO_RETURN_IF_ERROR(options_.stop.Check());
        co_await base::Yield();
      }
    }
  }

  base::FileSystem& fs_;
  const IndexFileOptions options_;
  const IndexBuildInput input_;
  const data::IndexTerms terms_;
  const std::string parts_directory_;
  std::shared_ptr<TermSet> sorted_ = std::make_shared<TermSet>();
  std::shared_ptr<VectorSet> vectors_ = std::make_shared<VectorSet>(
      terms_.is_vector() ? terms_.dimension() : 0, VectorSet::Use::kBuild);
  uint64_t parts_ = 0;
  uint64_t rows_ = 0;
  uint64_t rows_read_ = 0;
  uint64_t terms_at_pause_ = 0;
};

}  // namespace

Task<absl::Status> WriteIndexFile(base::FileSystem& fs, IndexFileOptions options,
                                  std::shared_ptr<const TermSet> terms) {
  sstable::WriterOptions writer_options = WriterOptionsOf(options);
  writer_options.partitions_max = terms->size();
  THOLOS_CO_ASSIGN_OR_RETURN(
      const auto writer, co_await sstable::SSTableWriter::Create(fs, std::move(writer_options)));
  co_return co_await FinishFile(*writer, co_await Fill(*terms, *writer, options.stop));
}

Task<absl::Status> WriteVectorFile(base::FileSystem& fs, IndexFileOptions options,
                                   data::Similarity function,
                                   std::shared_ptr<const VectorSet> vectors) {
  THOLOS_CO_ASSIGN_OR_RETURN(
      const auto writer, co_await sstable::SSTableWriter::Create(fs, VectorWriterOptions(options)));
  VectorFileWriter segments(*writer, function);
  co_return co_await FinishFile(*writer, co_await segments.Add(std::move(vectors), options.stop));
}

Task<absl::Status> BuildIndexFile(base::FileSystem& fs, IndexFileOptions options,
                                  IndexBuildInput input, data::IndexTerms terms) {
  Build build(fs, std::move(options), std::move(input), std::move(terms));
  co_return co_await build.Run();
}

void AddTermsOfPartition(const data::IndexTerms& terms, data::Token token, std::string_view key,
                         TermSet* out) {
  if (terms.kind() != data::ColumnKind::kPartitionKey) return;
  std::string place;
  AppendPlaceOfPartition(token, key, &place);
  terms.OfPartition(key, [&](std::string_view term) { out->Add(term, place); });
}

void AddTermsOfRow(const data::IndexTerms& terms, data::Token token, std::string_view key,
                   const data::Row& row, bool is_static, TermSet* out) {
  if ((terms.kind() == data::ColumnKind::kStatic) != is_static) return;
  std::string place;
  terms.OfRow(row, [&](std::string_view term) {
    if (place.empty() && is_static) AppendPlaceOfPartition(token, key, &place);
    if (place.empty()) AppendPlaceOfRow(token, key, row.clustering, &place);
    out->Add(term, place);
  });
}

void AddVectorOfRow(const data::IndexTerms& terms, data::Token token, std::string_view key,
                    const data::Row& row, bool is_static, VectorSet* out) {
  if (!terms.is_vector() || (terms.kind() == data::ColumnKind::kStatic) != is_static) return;
  const std::optional<std::string_view> vector = terms.VectorOf(row);
  if (!vector.has_value()) return;
  std::string place;
  if (is_static) {
    AppendPlaceOfPartition(token, key, &place);
  } else {
    AppendPlaceOfRow(token, key, row.clustering, &place);
  }
  out->Add(place, *vector);
}

}  // namespace tholos::storage

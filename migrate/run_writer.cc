#include "migrate/run_writer.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"

namespace tholos::migrate {

using base::Task;

RunWriter::RunWriter(base::FileSystem& fs, base::RandomStream& random, Options options)
    : fs_(fs), random_(random), options_(std::move(options)) {}

Task<absl::Status> RunWriter::AddPartition(const data::PartitionHeader& header) {
  if (options_.sorts) return BufferPartition(header);
  if (writer_ == nullptr || writer_->bytes() >= options_.file_bytes_max ||
      writer_->partitions() >= options_.file_partitions_max)
    return BeginFile(header);
  return writer_->AddPartition(header);
}

Task<absl::Status> RunWriter::AddRow(const data::Row& row) {
  if (!options_.sorts) return writer_->AddRow(row);
  buffer_.back().items.emplace_back(row);
  buffer_bytes_ += data::ApproximateBytes(row);
  return SplitIfFull(data::Behind(row.clustering));
}

Task<absl::Status> RunWriter::AddChange(const data::DeletionChange& change) {
  if (!options_.sorts) return writer_->AddChange(change);
  buffer_.back().items.emplace_back(change);
  buffer_bytes_ += sizeof(data::Row) + change.at.size();
  in_effect_ = change.deletion;
  return SplitIfFull(change.at);
}

Task<absl::Status> RunWriter::BeginFile(const data::PartitionHeader& header) {
  THOLOS_CO_RETURN_IF_ERROR(co_await FinishFile());
  options_.file.file_id = random_.Next();
  THOLOS_CO_ASSIGN_OR_RETURN(writer_, co_await sstable::SSTableWriter::Create(fs_, options_.file));
  ++options_.file.generation;
  co_return co_await writer_->AddPartition(header);
}

Task<absl::Status> RunWriter::FinishFile() {
  if (writer_ == nullptr) co_return absl::OkStatus();
  THOLOS_CO_RETURN_IF_ERROR((co_await writer_->Finish()).status());
  writer_.reset();
  co_return absl::OkStatus();
}

Task<absl::Status> RunWriter::BufferPartition(const data::PartitionHeader& header) {
  if (buffer_bytes_ >= options_.sort_bytes_max) THOLOS_CO_RETURN_IF_ERROR(co_await WriteBuffer());
  buffer_.push_back({.header = header});
  buffer_bytes_ += sizeof(Fragment) + header.key.key.size() +
                   (header.static_row.has_value() ? data::ApproximateBytes(*header.static_row) : 0);
  in_effect_ = {};
  co_return absl::OkStatus();
}

// The partition continues in the next file, and a range tombstone is cut at `position`.
Task<absl::Status> RunWriter::SplitIfFull(std::string position) {
  if (buffer_bytes_ < options_.sort_bytes_max) co_return absl::OkStatus();
  Fragment rest{.header = {.key = buffer_.back().header.key}};
  rest.items.emplace_back(data::DeletionChange{position, in_effect_});
  buffer_.back().items.emplace_back(data::DeletionChange{std::move(position), {}});
  THOLOS_CO_RETURN_IF_ERROR(co_await WriteBuffer());
  buffer_.push_back(std::move(rest));
  co_return absl::OkStatus();
}

Task<absl::Status> RunWriter::WriteBuffer() {
  std::ranges::sort(buffer_, {}, [](const Fragment& each) -> auto& { return each.header.key; });
  const data::DecoratedKey* previous = nullptr;
  for (const Fragment& fragment : buffer_) {
    const bool first = previous == nullptr || *previous == fragment.header.key;
    previous = &fragment.header.key;
    THOLOS_CO_RETURN_IF_ERROR(
        co_await (first ? BeginFile(fragment.header) : writer_->AddPartition(fragment.header)));
    for (const auto& item : fragment.items) {
      const auto* row = std::get_if<data::Row>(&item);
      THOLOS_CO_RETURN_IF_ERROR(
          co_await (row != nullptr ? writer_->AddRow(*row)
                                   : writer_->AddChange(std::get<data::DeletionChange>(item))));
    }
  }
  buffer_.clear();
  buffer_bytes_ = 0;
  co_return absl::OkStatus();
}

Task<absl::Status> RunWriter::Finish() {
  THOLOS_CO_RETURN_IF_ERROR(co_await WriteBuffer());
  co_return co_await FinishFile();
}

Task<void> RunWriter::Abandon() {
  if (writer_ != nullptr) co_await writer_->Abandon();
  writer_.reset();
}

}  // namespace tholos::migrate

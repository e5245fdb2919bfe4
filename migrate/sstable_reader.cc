#include "migrate/sstable_reader.h"

#include <utility>

#include "base/status_macros.h"

namespace tholos::migrate {

using base::Task;

Task<absl::StatusOr<std::unique_ptr<SSTableReader>>> SSTableReader::Open(base::FileSystem& fs,
                                                                         std::string data_path) {
  THOLOS_CO_ASSIGN_OR_RETURN(const Version version, VersionOf(data_path));
  THOLOS_CO_ASSIGN_OR_RETURN(DataStream stream, co_await DataStream::Open(fs, data_path, version));
  const std::string path = ComponentPath(data_path, "Statistics.db");
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string statistics,
                             co_await base::ReadFile(fs, path, kStatisticsBytesMax));
  THOLOS_CO_ASSIGN_OR_RETURN(Header header, ParseStatistics(statistics, version, path));
  co_return std::unique_ptr<SSTableReader>(new SSTableReader(std::move(header), std::move(stream)));
}

SSTableReader::SSTableReader(Header header, DataStream stream)
    : header_(std::move(header)), stream_(std::move(stream)), decoder_(header_) {}

absl::Status SSTableReader::ErrorHere(std::string_view what) const {
  return DamagedAt(path(), offset_,
                   base::StrCat(what, stream_.compressed() ? " (offset after decompression)" : ""));
}

EntryDecoder::Result SSTableReader::DecodeBuffered() {
  offset_ = buffer_offset_ + decoded_;
  const EntryDecoder::Result result =
      decoder_.Decode(std::string_view(buffer_).substr(decoded_), &entry_);
  decoded_ += result.bytes;
  return result;
}

Task<absl::StatusOr<const Entry*>> SSTableReader::Next() {
  const EntryDecoder::Result result = DecodeBuffered();
  if (result.bytes == 0) return ReadOn(result.problem);
  return Task<absl::StatusOr<const Entry*>>::Ready(&entry_);
}

Task<absl::StatusOr<const Entry*>> SSTableReader::ReadOn(std::string_view problem) {
  buffer_.erase(0, decoded_);
  buffer_offset_ += std::exchange(decoded_, 0);
  while (problem.empty()) {
    if (stream_.at_end() && buffer_.empty() && !decoder_.in_partition()) co_return nullptr;
    if (stream_.at_end()) co_return ErrorHere("the data ends inside a partition");
    if (buffer_.size() > kEntryBytesMax) co_return ErrorHere("a row of more than 256 MiB");
    THOLOS_CO_RETURN_IF_ERROR(co_await stream_.AppendTo(&buffer_));
    const EntryDecoder::Result result = DecodeBuffered();
    if (result.bytes > 0) co_return &entry_;
    problem = result.problem;
  }
  co_return ErrorHere(problem);
}

}  // namespace tholos::migrate

#include "migrate/data_stream.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "base/status_macros.h"
#include "migrate/cursor.h"

namespace tholos::migrate {
namespace {

using base::Task;

constexpr uint64_t kStreamStepBytes = 256 << 10;
constexpr uint64_t kChunkBytesMax = 64 << 20;
constexpr size_t kCompressionHeaderBytesMax = 1 << 20;

Task<absl::StatusOr<std::string>> ReadExactly(base::File& file, uint64_t offset, uint64_t size) {
  THOLOS_CO_ASSIGN_OR_RETURN(std::string bytes, co_await file.Read(offset, size));
  if (bytes.size() < size)
    co_return DamagedAt(file.path(), offset + bytes.size(), "the file is cut short");
  co_return bytes;
}

}  // namespace

Task<absl::StatusOr<DataStream>> DataStream::Open(base::FileSystem& fs, std::string data_path,
                                                  Version version) {
  DataStream stream;
  THOLOS_CO_ASSIGN_OR_RETURN(stream.data_, co_await fs.Open(data_path, base::OpenMode::kRead));
  THOLOS_CO_ASSIGN_OR_RETURN(stream.file_bytes_, co_await stream.data_->Size());
  auto index =
      co_await fs.Open(ComponentPath(data_path, "CompressionInfo.db"), base::OpenMode::kRead);
  stream.compressed_ = !absl::IsNotFound(index.status());
  if (!stream.compressed_)
    index = co_await fs.Open(ComponentPath(data_path, "CRC.db"), base::OpenMode::kRead);
  if (absl::IsNotFound(index.status())) {
    THOLOS_CO_RETURN_IF_ERROR(co_await stream.ReadDigest(fs));
    co_return stream;
  }
  THOLOS_CO_ASSIGN_OR_RETURN(stream.index_, std::move(index));
  THOLOS_CO_RETURN_IF_ERROR(co_await (stream.compressed_
                                          ? stream.ReadCompressionInfo(std::move(version))
                                          : stream.ReadCrcHeader()));
  co_return stream;
}

Task<absl::Status> DataStream::ReadCompressionInfo(Version version) {
  THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t size, co_await index_->Size());
  THOLOS_CO_ASSIGN_OR_RETURN(
      const std::string head,
      co_await index_->Read(0, std::min<uint64_t>(size, kCompressionHeaderBytesMax)));
  Cursor in(head);
  const std::string_view name = in.WithShortLength();
  // ScyllaDB cuts a dictionary into options whose names end in numbers of equal width.
  std::map<std::string_view, std::string_view> dictionary_parts;
  for (auto options = in.Fixed<uint32_t>(); options > 0 && in.ok(); --options) {
    const std::string_view option = in.WithShortLength();
    const std::string_view value = in.WithShortLength();
    if (option.starts_with(".dictionary.")) dictionary_parts[option] = value;
  }
  for (const auto& [option, part] : dictionary_parts) dictionary_ += part;
  chunk_bytes_ = in.Fixed<uint32_t>();
  if (version.has_raw_chunks()) raw_from_bytes_ = in.Fixed<uint32_t>();
  data_bytes_ = in.Fixed<uint64_t>();
  chunks_ = in.Fixed<uint32_t>();
  entries_offset_ = in.offset();
  if (!in.ok()) co_return DamagedAt(index_->path(), in.offset(), "malformed header");
  const std::optional<Compressor> compressor = CompressorOf(name);
  if (!compressor.has_value()) {
    co_return absl::UnimplementedError(
        base::StrCat(index_->path(), ": offset 0: unknown compressor ", name.substr(0, 100)));
  }
  compressor_ = *compressor;
  co_return CheckChunkCount(size, sizeof(uint64_t));
}

Task<absl::Status> DataStream::ReadCrcHeader() {
  THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t size, co_await index_->Size());
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string head, co_await ReadExactly(*index_, 0, 4));
  chunk_bytes_ = Cursor(head).Fixed<uint32_t>();
  data_bytes_ = file_bytes_;
  entries_offset_ = head.size();
  chunks_ = (size - entries_offset_) / sizeof(uint32_t);
  co_return CheckChunkCount(size, sizeof(uint32_t));
}

Task<absl::Status> DataStream::ReadDigest(base::FileSystem& fs) {
  const auto components = co_await base::ReadFile(fs, ComponentPath(path(), "TOC.txt"), 4096);
  const auto digest = co_await base::ReadFile(fs, ComponentPath(path(), "Digest.crc32"), 64);
  if (absl::StrContains(components.value_or(""), "CompressionInfo.db") ||
      !absl::SimpleAtoi(digest.value_or(""), &digest_))
    co_return absl::NotFoundError(path() + ": it has neither CompressionInfo.db nor CRC.db");
  data_bytes_ = file_bytes_;
  chunk_bytes_ = kStreamStepBytes;
  chunks_ = data_bytes_ / chunk_bytes_ + 1;
  co_return absl::OkStatus();
}

// Writers may add an empty chunk at the end. Its checksum shows that no data is missing there.
absl::Status DataStream::CheckChunkCount(uint64_t index_bytes, size_t entry_bytes) const {
  if (chunk_bytes_ == 0 || chunk_bytes_ > kChunkBytesMax)
    return DamagedAt(index_->path(), 0, base::StrCat("a chunk size of ", chunk_bytes_));
  if (entries_offset_ + chunks_ * entry_bytes > index_bytes)
    return DamagedAt(index_->path(), index_bytes, "the file is cut short");
  const uint64_t needed = data_bytes_ / chunk_bytes_ + (data_bytes_ % chunk_bytes_ == 0 ? 0 : 1);
  if (chunks_ >= needed && chunks_ - needed <= 1 && (chunks_ > 0 || file_bytes_ == 0))
    return absl::OkStatus();
  return DamagedAt(path(), file_bytes_,
                   base::StrCat(data_bytes_, " bytes of data do not match the ", chunks_,
                                " chunks in ", index_->path()));
}

Task<absl::Status> DataStream::AppendTo(std::string* out) {
  if (index_ == nullptr) return AppendDigested(out);
  const uint64_t count =
      std::clamp<uint64_t>(kStreamStepBytes / chunk_bytes_, 1, chunks_ - next_chunk_);
  return compressed_ ? AppendCompressed(count, out) : AppendPlain(count, out);
}

Task<absl::Status> DataStream::AppendDigested(std::string* out) {
  const auto read = [this](uint64_t chunk) {
    const uint64_t offset = chunk * chunk_bytes_;
    return ReadExactly(*data_, offset, std::min(chunk_bytes_, data_bytes_ - offset));
  };
  if (next_chunk_ == 0) {
    uint32_t crc = 0;
    for (uint64_t chunk = 0; chunk < chunks_; ++chunk) {
      THOLOS_CO_ASSIGN_OR_RETURN(const std::string bytes, co_await read(chunk));
      crc = Crc32(bytes, crc);
    }
    if (crc != digest_) co_return DamagedAt(path(), 0, "the file does not match Digest.crc32");
  }
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string bytes, co_await read(next_chunk_++));
  out->append(bytes);
  co_return absl::OkStatus();
}

Task<absl::Status> DataStream::AppendPlain(uint64_t count, std::string* out) {
  THOLOS_CO_ASSIGN_OR_RETURN(
      const std::string crcs,
      co_await ReadExactly(*index_, entries_offset_ + 4 * next_chunk_, 4 * count));
  const uint64_t begin = std::min(next_chunk_ * chunk_bytes_, data_bytes_);
  THOLOS_CO_ASSIGN_OR_RETURN(
      const std::string bytes,
      co_await ReadExactly(*data_, begin, std::min(count * chunk_bytes_, data_bytes_ - begin)));
  Cursor chunks(bytes);
  for (Cursor expected(crcs); !expected.rest().empty(); ++next_chunk_) {
    const uint64_t offset = begin + chunks.offset();
    if (Crc32(chunks.Raw(std::min<uint64_t>(chunk_bytes_, chunks.rest().size()))) !=
        expected.Fixed<uint32_t>())
      co_return DamagedAt(path(), offset, "checksum mismatch");
  }
  out->append(bytes);
  co_return absl::OkStatus();
}

Task<absl::Status> DataStream::AppendCompressed(uint64_t count, std::string* out) {
  const uint64_t entries_at = entries_offset_ + 8 * next_chunk_;
  THOLOS_CO_ASSIGN_OR_RETURN(
      const std::string entries,
      co_await ReadExactly(*index_, entries_at, 8 * std::min(count + 1, chunks_ - next_chunk_)));
  std::vector<uint64_t> offsets;
  for (Cursor in(entries); !in.rest().empty();) offsets.push_back(in.Fixed<uint64_t>());
  offsets.resize(count + 1, file_bytes_);
  for (size_t i = 0; i < count; ++i) {
    if (std::max(offsets[i], offsets[i + 1]) > file_bytes_)
      co_return DamagedAt(path(), file_bytes_, "the file ends before its last chunk");
    // No compressor doubles its input.
    if (offsets[i + 1] < offsets[i] + 4 || offsets[i + 1] - offsets[i] > 2 * chunk_bytes_ + 64)
      co_return DamagedAt(path(), offsets[i], "a chunk of an impossible size");
  }
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string bytes,
                             co_await ReadExactly(*data_, offsets[0], offsets[count] - offsets[0]));
  Cursor chunks(bytes);
  for (size_t i = 0; i < count; ++i)
    THOLOS_CO_RETURN_IF_ERROR(
        AppendChunk(chunks.Raw(offsets[i + 1] - offsets[i]), offsets[i], out));
  co_return absl::OkStatus();
}

absl::Status DataStream::AppendChunk(std::string_view stored, uint64_t offset, std::string* out) {
  Cursor in(stored);
  std::string_view chunk = in.Raw(stored.size() - 4);
  if (Crc32(chunk) != in.Fixed<uint32_t>()) return DamagedAt(path(), offset, "checksum mismatch");
  const uint64_t done = std::min(next_chunk_++ * chunk_bytes_, data_bytes_);
  const uint64_t size = std::min(chunk_bytes_, data_bytes_ - done);
  const bool raw = chunk.size() >= raw_from_bytes_;
  // A short last chunk is padded, so that it is recognized as raw.
  if (raw) chunk = chunk.substr(0, size);
  out->resize(out->size() + size);
  if (DecompressChunk(raw ? Compressor::kNone : compressor_, chunk, std::span(*out).last(size),
                      dictionary_))
    return absl::OkStatus();
  return DamagedAt(path(), offset, base::StrCat("the chunk does not hold ", size, " bytes"));
}

}  // namespace tholos::migrate

#include "backup/objects.h"

#include <algorithm>
#include <utility>

#include "backup/encrypted_store.h"
#include "base/digest.h"
#include "base/status_macros.h"
#include "sstable/compaction.h"
#include "sstable/reader.h"

namespace tholos::backup {
namespace {

class ReadOnlyFile final : public base::File {
 public:
  ReadOnlyFile(std::string name, uint64_t bytes, ReadBytes read, uint64_t window_bytes)
      : name_(std::move(name)),
        bytes_(bytes),
        read_(std::move(read)),
        window_bytes_(window_bytes) {}

  Task<absl::StatusOr<std::string>> Read(uint64_t offset, size_t length) override {
    constexpr uint64_t kSequentialBytesMin = 256 << 10;
    if (offset >= bytes_) co_return std::string();
    length = std::min<uint64_t>(length, bytes_ - offset);
    if (offset >= window_offset_ && offset + length <= window_offset_ + window_.size())
      co_return window_.substr(offset - window_offset_, length);
    const bool ahead = length >= kSequentialBytesMin && length < window_bytes_;
    const uint64_t wanted = ahead ? std::min(window_bytes_, bytes_ - offset) : length;
    THOLOS_CO_ASSIGN_OR_RETURN(std::string bytes, co_await read_(offset, wanted));
    if (bytes.size() != wanted)
      co_return absl::DataLossError(base::StrCat(name_, " is shorter than its ", bytes_, " bytes"));
    if (!ahead) co_return bytes;
    window_ = std::move(bytes);
    window_offset_ = offset;
    co_return window_.substr(0, length);
  }
  Task<absl::Status> Write(uint64_t, std::string_view) override { return Refusal(); }
  Task<absl::Status> Sync() override { return Refusal(); }
  Task<absl::Status> WriteDurably(uint64_t, std::string_view) override { return Refusal(); }
  Task<absl::Status> Allocate(uint64_t) override { return Refusal(); }
  Task<absl::Status> Truncate(uint64_t) override { return Refusal(); }
  Task<absl::StatusOr<uint64_t>> Size() override { co_return bytes_; }
  Task<absl::Status> Close() override { co_return absl::OkStatus(); }
  const std::string& path() const override { return name_; }

 private:
  Task<absl::Status> Refusal() { co_return absl::FailedPreconditionError(name_ + " is read-only"); }

  const std::string name_;
  const uint64_t bytes_;
  const ReadBytes read_;
  const uint64_t window_bytes_;
  std::string window_;
  uint64_t window_offset_ = 0;
};

std::string IdentityOf(const sstable::Footer& footer) {
  return base::StrCat(footer.table.ToString(), "-", absl::Hex(footer.file_id, absl::kZeroPad16),
                      "-", absl::Hex(footer.digest, absl::kZeroPad16));
}

absl::Status WrongDigest(const base::File& file) {
  return absl::DataLossError(file.path() + " is damaged: its contents do not match its checksum");
}

// Reads a file front to back, and refuses to give out its last part if the digest is wrong.
class CheckedReader {
 public:
  CheckedReader(base::File& file, uint64_t bytes, uint64_t digest)
      : file_(file), bytes_(bytes), expected_(digest) {}

  bool done() const { return offset_ == bytes_; }
  Task<absl::StatusOr<std::string>> Next(uint64_t length) {
    length = std::min(length, bytes_ - offset_);
    THOLOS_CO_ASSIGN_OR_RETURN(std::string part, co_await file_.Read(offset_, length));
    const uint64_t body = bytes_ - sstable::kFooterBytes;
    if (offset_ < body) digest_.Add(std::string_view(part).substr(0, body - offset_));
    offset_ += length;
    if (part.size() != length || (done() && digest_.value() != expected_))
      co_return WrongDigest(file_);
    co_return part;
  }

 private:
  base::File& file_;
  const uint64_t bytes_;
  const uint64_t expected_;
  uint64_t offset_ = 0;
  base::Digest64 digest_;
};

// Reads parts in small steps into one buffer, which is aligned so that a directory can write it past the page cache.
class PartReader {
 public:
  PartReader(CheckedReader& reader, uint64_t part_bytes, const Pace& pace)
      : reader_(reader),
        part_bytes_(part_bytes),
        pace_(pace),
        memory_(std::make_unique_for_overwrite<char[]>(part_bytes + base::File::kBlockBytes)) {}

  // The part is valid until the next call.
  Task<absl::StatusOr<std::string_view>> Next() {
    constexpr uint64_t kStepBytes = 128 << 10;
    char* const part =
        memory_.get() + (-reinterpret_cast<uintptr_t>(memory_.get()) % base::File::kBlockBytes);
    uint64_t bytes = 0;
    while (bytes < part_bytes_ && !reader_.done()) {
      THOLOS_CO_ASSIGN_OR_RETURN(const std::string step,
                                 co_await reader_.Next(std::min(kStepBytes, part_bytes_ - bytes)));
      bytes += step.copy(part + bytes, step.size());
      co_await pace_(step.size());
    }
    co_return std::string_view(part, bytes);
  }

 private:
  CheckedReader& reader_;
  const uint64_t part_bytes_;
  const Pace& pace_;
  const std::unique_ptr<char[]> memory_;
};

Task<absl::Status> SendParts(PartReader& parts, uint64_t bytes, Store& store,
                             MultipartUpload upload) {
  std::vector<std::string> tags;
  for (uint64_t offset = 0; offset < bytes;) {
    THOLOS_CO_ASSIGN_OR_RETURN(const std::string_view part, co_await parts.Next());
    THOLOS_CO_ASSIGN_OR_RETURN(std::string tag,
                               co_await store.PutPart(upload, tags.size() + 1, offset, part));
    tags.push_back(std::move(tag));
    offset += part.size();
  }
  co_return co_await store.FinishParts(std::move(upload), std::move(tags));
}

}  // namespace

std::unique_ptr<base::File> MakeReadOnlyFile(std::string name, uint64_t bytes, ReadBytes read,
                                             uint64_t window_bytes) {
  return std::make_unique<ReadOnlyFile>(std::move(name), bytes, std::move(read), window_bytes);
}

Task<absl::StatusOr<std::unique_ptr<base::File>>> Relabelled(std::unique_ptr<base::File> file,
                                                             data::TableId table,
                                                             uint64_t generation) {
  THOLOS_CO_ASSIGN_OR_RETURN(sstable::Footer footer, co_await sstable::ReadFooter(*file));
  THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t bytes, co_await file->Size());
  const uint64_t footer_at = bytes - sstable::kFooterBytes;
  footer.table = table;
  footer.generation = generation;
  const std::shared_ptr<base::File> inner = std::move(file);
  // A reader takes the footer in a read of its own.
  const auto read = [inner, footer_at, label = sstable::EncodeFooter(footer, footer_at)](
                        uint64_t offset, uint64_t length) {
    if (offset == footer_at) return Task<absl::StatusOr<std::string>>::Ready(label);
    return inner->Read(offset, length);
  };
  co_return MakeReadOnlyFile(inner->path(), bytes, read);
}

Task<absl::StatusOr<SourceFile>> DescribeSSTable(base::FileSystem& fs, std::string path,
                                                 data::TableId* table) {
  THOLOS_CO_ASSIGN_OR_RETURN(auto file, co_await fs.Open(std::move(path), base::OpenMode::kRead));
  THOLOS_CO_ASSIGN_OR_RETURN(const sstable::Footer footer, co_await sstable::ReadFooter(*file));
  THOLOS_CO_ASSIGN_OR_RETURN(
      const auto opened,
      co_await sstable::SSTable::Open(
          std::move(file),
          {.generation = footer.generation, .table = footer.table, .load_filter = false}));
  if (table != nullptr) *table = footer.table;
  SourceFile described{.identity = IdentityOf(footer), .bytes = opened->metadata().file_bytes};
  if (opened->metadata().statistics.partitions > 0)
    described.tokens = described.contents = {sstable::ContentsOf(opened->metadata())};
  co_return described;
}

Task<absl::StatusOr<data::Timestamp>> OldestTimestampOf(std::unique_ptr<base::File> file) {
  THOLOS_CO_ASSIGN_OR_RETURN(const sstable::Footer footer, co_await sstable::ReadFooter(*file));
  THOLOS_CO_ASSIGN_OR_RETURN(
      const auto opened,
      co_await sstable::SSTable::Open(
          std::move(file),
          {.generation = footer.generation, .table = footer.table, .load_filter = false}));
  co_return opened->metadata().statistics.min_timestamp;
}

uint64_t PartBytesFor(uint64_t object_bytes, uint64_t wanted_part_bytes) {
  return std::max(wanted_part_bytes, (object_bytes + Store::kPartsMax - 1) / Store::kPartsMax);
}

Task<absl::Status> UploadSSTable(base::File& file, Store& store, std::string key,
                                 uint64_t wanted_part_bytes, Pace pace) {
  THOLOS_CO_ASSIGN_OR_RETURN(const sstable::Footer footer, co_await sstable::ReadFooter(file));
  THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t bytes, co_await file.Size());
  const uint64_t unit = store.encryption() == Store::Encryption::kOn ? kChunkPlainBytes : 1;
  const uint64_t part_bytes = (PartBytesFor(bytes, wanted_part_bytes) + unit - 1) / unit * unit;
  CheckedReader reader(file, bytes, footer.digest);
  PartReader parts(reader, std::min(part_bytes, bytes), pace);
  if (bytes <= part_bytes) {
    THOLOS_CO_ASSIGN_OR_RETURN(const std::string_view whole, co_await parts.Next());
    co_return co_await store.Put(std::move(key), whole);
  }
  THOLOS_CO_ASSIGN_OR_RETURN(MultipartUpload upload, co_await store.BeginParts(std::move(key)));
  upload.bytes = bytes;
  const absl::Status sent = co_await SendParts(parts, bytes, store, upload);
  // A prune aborts the uploads that are left.
  if (!sent.ok()) (co_await store.AbortParts(upload)).IgnoreError();
  // A server forgets an upload when it restarts, and when the answer to its completion was lost.
  co_return absl::IsNotFound(sent) ? absl::AbortedError(sent.message()) : sent;
}

Task<absl::Status> VerifySSTable(Store& store, SourceFile file) {
  constexpr uint64_t kStepBytes = 8 << 20;
  const auto object = MakeReadOnlyFile(
      store.NameOf(file.key), file.bytes,
      [&](uint64_t offset, uint64_t length) { return store.Get(file.key, offset, length); });
  THOLOS_CO_ASSIGN_OR_RETURN(const sstable::Footer footer, co_await sstable::ReadFooter(*object));
  if (IdentityOf(footer) != file.identity) co_return WrongDigest(*object);
  for (CheckedReader reader(*object, file.bytes, footer.digest); !reader.done();)
    THOLOS_CO_RETURN_IF_ERROR(co_await reader.Next(kStepBytes));
  co_return absl::OkStatus();
}

}  // namespace tholos::backup

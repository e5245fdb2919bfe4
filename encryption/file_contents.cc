#include "encryption/file_contents.h"

#include <algorithm>
#include <utility>

#include "base/annotate.h"
#include "base/check.h"
#include "base/checksum.h"
#include "base/coding.h"
#include "base/status_macros.h"

namespace tholos::encryption {
namespace {

constexpr std::string_view kFileMagic = "THOLCRYP";
constexpr uint32_t kFileVersion = 1;
constexpr size_t kCheckedBytes = FileHeader::kBytes - 8;

Task<absl::StatusOr<std::string>> ReadSectors(FileContents::Ptr contents, uint64_t offset,
                                              size_t length) {
  const uint64_t first = offset / kCipherSectorBytes;
  const size_t skipped = offset % kCipherSectorBytes;
  const size_t sectors = (skipped + length + kCipherSectorBytes - 1) / kCipherSectorBytes;
  THOLOS_CO_ASSIGN_OR_RETURN(
      std::string bytes,
      co_await contents->file->Read(contents->data_offset() + (first * kCipherSectorBytes),
                                    sectors * kCipherSectorBytes));
  bytes.resize(bytes.size() - (bytes.size() % kCipherSectorBytes));
  ApplyToSectors(contents->key, Direction::kDecrypt, first, bytes, bytes.data());
  bytes.erase(0, skipped);
  bytes.resize(std::min(bytes.size(), length));
  co_return bytes;
}

absl::StatusOr<std::string> DecryptStream(const FileContents& contents, uint64_t offset,
                                          absl::StatusOr<std::string> bytes) {
  if (bytes.ok() && contents.header.has_value())
    ApplyKeyStream(contents.key, offset, *bytes, bytes->data());
  return bytes;
}

Task<absl::StatusOr<std::string>> AwaitStream(FileContents::Ptr contents, uint64_t offset,
                                              Task<absl::StatusOr<std::string>> reading) {
  absl::StatusOr<std::string> bytes = co_await std::move(reading);
  co_return DecryptStream(*contents, offset, std::move(bytes));
}

// Bytes from the page cache are ready at once, and reads of one row stay on their fast path only if they are passed on so.
Task<absl::StatusOr<std::string>> ReadStream(FileContents::Ptr contents, uint64_t offset,
                                             size_t length) {
  auto reading = contents->file->Read(contents->data_offset() + offset, length);
  auto ready = reading.TakeReady();
  if (!ready.has_value()) return AwaitStream(std::move(contents), offset, std::move(reading));
  return Task<absl::StatusOr<std::string>>::Ready(
      DecryptStream(*contents, offset, *std::move(ready)));
}

}  // namespace

std::string FileHeader::Encode() const {
  std::string out(kFileMagic);
  base::PutFixed32(&out, kFileVersion);
  base::PutFixed32(&out, static_cast<uint32_t>(mode));
  base::PutFixed64(&out, key);
  base::PutFixed64(&out, process);
  out += salt;
  base::PutFixed64(&out, base::Checksum64(out));
  THOLOS_CHECK(out.size() == kBytes);
  return out;
}

// The checksum also recognises a header whose magic is damaged, so that ciphertext is never read as plain data.
absl::StatusOr<std::optional<FileHeader>> FileHeader::Decode(std::string_view bytes,
                                                             std::string_view path) {
  if (bytes.size() < kBytes) return std::optional<FileHeader>();
  std::string header(bytes.substr(0, kBytes));
  header.replace(0, kFileMagic.size(), kFileMagic);
  const bool is_intact = base::LoadFixed64(&header[kCheckedBytes]) ==
                         base::Checksum64(std::string_view(header).substr(0, kCheckedBytes));
  const bool has_magic = bytes.starts_with(kFileMagic);
  if (!is_intact && !has_magic) return std::optional<FileHeader>();
  if (!is_intact || !has_magic) return base::DamagedFile(path, "its encryption header is damaged");
  const uint32_t mode = base::LoadFixed32(&header[12]);
  if (base::LoadFixed32(&header[8]) != kFileVersion || (mode != 1 && mode != 2))
    return absl::FailedPreconditionError(base::StrCat(path, " was encrypted by a later release"));
  return FileHeader{static_cast<Mode>(mode), base::LoadFixed64(&header[16]),
                    base::LoadFixed64(&header[24]), header.substr(32, kSaltBytes)};
}

absl::StatusOr<FileContents::Ptr> FileContents::Of(std::shared_ptr<base::File> file,
                                                   std::optional<FileHeader> header,
                                                   const Keyring& keyring) {
  FileContents contents{std::move(file), header};
  if (header.has_value()) {
    THOLOS_ASSIGN_OR_RETURN(contents.key, keyring.Derive(header->key, header->salt, "tholos file",
                                                         contents.file->path()));
  }
  return std::make_shared<const FileContents>(std::move(contents));
}

Task<absl::StatusOr<FileContents::Ptr>> FileContents::Open(std::shared_ptr<base::File> file,
                                                           const Keyring& keyring) {
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string bytes, co_await file->Read(0, FileHeader::kBytes));
  if (bytes.empty())
    co_return std::make_shared<const FileContents>(
        FileContents{.file = std::move(file), .was_empty = true});
  THOLOS_CO_ASSIGN_OR_RETURN(std::optional<FileHeader> header,
                             FileHeader::Decode(bytes, file->path()));
  co_return Of(std::move(file), std::move(header), keyring);
}

Task<absl::StatusOr<std::string>> FileContents::Read(Ptr contents, uint64_t offset, size_t length) {
  if (contents->Is(FileHeader::Mode::kSectors))
    return ReadSectors(std::move(contents), offset, length);
  return ReadStream(std::move(contents), offset, length);
}

Task<absl::StatusOr<uint64_t>> FileContents::Size(Ptr contents) {
  THOLOS_CO_ASSIGN_OR_RETURN(uint64_t size, co_await contents->file->Size());
  if (contents->Is(FileHeader::Mode::kSectors)) size -= size % kCipherSectorBytes;
  co_return size - std::min(size, contents->data_offset());
}

}  // namespace tholos::encryption

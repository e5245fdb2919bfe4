#include "encryption/file_writer.h"

#include <algorithm>
#include <cstdlib>
#include <set>
#include <tuple>
#include <utility>

#include "base/checksum.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::encryption {
namespace {

class FileWriter final : public base::File {
 public:
  FileWriter(std::unique_ptr<base::File> file, WriterKeys keys, std::shared_ptr<void> hold)
      : file_(std::move(file)), keys_(std::move(keys)), hold_(std::move(hold)) {
    BeginEmpty();
  }

  // A leftover of a crash may be unusable, and is only opened to be truncated.
  Task<absl::Status> ReadHeader() {
    THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t size, co_await file_->Size());
    if (size == 0) co_return absl::OkStatus();
    contents_ = co_await FileContents::Open(file_, keys_.keyring);
    if (contents_.ok()) end_ = size - std::min(size, contents().data_offset());
    co_return absl::OkStatus();
  }

  Task<absl::StatusOr<std::string>> Read(uint64_t offset, size_t length) override {
    if (!contents_.ok()) return Task<absl::StatusOr<std::string>>::Ready(contents_.status());
    return FileContents::Read(*contents_, offset, length);
  }
  Task<absl::StatusOr<uint64_t>> Size() override {
    if (!contents_.ok()) return Task<absl::StatusOr<uint64_t>>::Ready(contents_.status());
    return FileContents::Size(*contents_);
  }
  Task<absl::Status> Write(uint64_t offset, std::string_view data) override {
    return WriteBy(&base::File::Write, offset, data);
  }
  Task<absl::Status> WriteDurably(uint64_t offset, std::string_view data) override {
    return WriteBy(&base::File::WriteDurably, offset, data);
  }
  Task<absl::Status> Sync() override { return file_->Sync(); }

  Task<absl::Status> Allocate(uint64_t length) override {
    THOLOS_CO_RETURN_IF_ERROR(contents_.status());
    const std::optional<FileHeader> wanted = keys_.new_header(FileHeader::Mode::kSectors);
    if (contents().was_empty) {
      THOLOS_CO_ASSIGN_OR_RETURN(auto begun, FileContents::Of(file_, wanted, keys_.keyring));
      // No sector may outlast a power loss without the header.
      if (wanted.has_value()) {
        std::string block = wanted->Encode();
        block.resize(wanted->data_offset());
        THOLOS_CO_RETURN_IF_ERROR(co_await file_->WriteDurably(0, block));
      }
      contents_ = std::move(begun);
    }
    const std::optional<FileHeader>& header = contents().header;
    if (contents().Is(FileHeader::Mode::kStream) ||
        (wanted.has_value() && (!header.has_value() || header->key != wanted->key)))
      co_return absl::AbortedError(
          base::StrCat("allocate ", path(), ": it is not under the present key"));
    co_return co_await file_->Allocate(contents().data_offset() + length);
  }

  Task<absl::Status> Truncate(uint64_t length) override {
    if (length == 0) {
      THOLOS_CO_RETURN_IF_ERROR(co_await file_->Truncate(0));
      BeginEmpty();
      co_return absl::OkStatus();
    }
    THOLOS_CO_RETURN_IF_ERROR(contents_.status());
    if (contents().was_empty || (contents().Is(FileHeader::Mode::kStream) && length > end_))
      co_return Refusal("it grows only by writes");
    co_return co_await file_->Truncate(contents().data_offset() + length);
  }

  Task<absl::Status> Close() override {
    absl::Status closed = co_await file_->Close();
    hold_.reset();
    co_return closed;
  }
  const std::string& path() const override { return file_->path(); }

 private:
  using Method = Task<absl::Status> (base::File::*)(uint64_t, std::string_view);
  using Attempt = std::tuple<uint64_t, size_t, uint64_t>;  // offset, size and checksum

  const FileContents& contents() const { return **contents_; }
  void BeginEmpty() {
    contents_ =
        std::make_shared<const FileContents>(FileContents{.file = file_, .was_empty = true});
    end_ = 0;
    failed_.clear();
  }
  absl::Status Refusal(std::string_view why) const {
    return absl::InternalError(base::StrCat("write ", path(), ", which is encrypted: ", why));
  }

  Task<absl::Status> WriteBy(Method method, uint64_t offset, std::string_view data) {
    if (data.empty()) return std::invoke(method, *file_, 0, data);
    if (contents_.ok() && contents().was_empty)
      contents_ =
          FileContents::Of(file_, keys_.new_header(FileHeader::Mode::kStream), keys_.keyring);
    if (!contents_.ok()) return Task<absl::Status>::Ready(contents_.status());
    const std::optional<FileHeader>& header = contents().header;
    if (!header.has_value()) return std::invoke(method, *file_, offset, data);
    if (header->mode == FileHeader::Mode::kSectors) return WriteSectors(method, offset, data);
    if (header->process != keys_.process)
      return Task<absl::Status>::Ready(Refusal("an earlier process has created it"));
    return Append(method, offset, data, offset == 0 ? header->Encode() : "");
  }

  Task<absl::Status> WriteSectors(Method method, uint64_t offset, std::string_view data) {
    if (offset % kCipherSectorBytes != 0 || data.size() % kCipherSectorBytes != 0)
      co_return Refusal("it takes only whole sectors");
    const size_t blocks = (data.size() + kBlockBytes - 1) / kBlockBytes;
    const std::unique_ptr<char, decltype(&std::free)> sectors(
        static_cast<char*>(std::aligned_alloc(kBlockBytes, blocks * kBlockBytes)), &std::free);
    ApplyToSectors(contents().key, Direction::kEncrypt, offset / kCipherSectorBytes, data,
                   sectors.get());
    co_return co_await std::invoke(method, *file_, contents().data_offset() + offset,
                                   std::string_view(sectors.get(), data.size()));
  }

  // A write that a full disk has refused is repeated once there is space.
  Task<absl::Status> Append(Method method, uint64_t offset, std::string_view data,
                            std::string bytes) {
    const auto attempt = [&] { return Attempt(offset, data.size(), base::Checksum64(data)); };
    if (offset != end_ && !failed_.contains(attempt()))
      co_return Refusal("it can only be appended to");
    end_ = std::max(end_, offset + data.size());
    const size_t header_bytes = bytes.size();
    bytes.resize(header_bytes + data.size());
    ApplyKeyStream(contents().key, offset, data, &bytes[header_bytes]);
    absl::Status written = co_await std::invoke(
        method, *file_, contents().data_offset() + offset - header_bytes, bytes);
    if (!written.ok()) failed_.insert(attempt());
    co_return written;
  }

  const std::shared_ptr<base::File> file_;
  const WriterKeys keys_;
  std::shared_ptr<void> hold_;
  absl::StatusOr<FileContents::Ptr> contents_;
  uint64_t end_ = 0;  // The key stream is used up to here.
  std::set<Attempt> failed_;
};

}  // namespace

Task<absl::StatusOr<std::unique_ptr<base::File>>> OpenWriter(std::unique_ptr<base::File> file,
                                                             bool is_new, WriterKeys keys,
                                                             std::shared_ptr<void> hold) {
  auto writer = std::make_unique<FileWriter>(std::move(file), std::move(keys), std::move(hold));
  if (!is_new) THOLOS_CO_RETURN_IF_ERROR(co_await writer->ReadHeader());
  co_return std::unique_ptr<base::File>(std::move(writer));
}

}  // namespace tholos::encryption

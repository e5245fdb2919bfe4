#include "encryption/encrypted_files.h"

#include <utility>

#include "absl/cleanup/cleanup.h"
#include "base/checksum.h"
#include "base/coding.h"
#include "base/secure_random.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "encryption/file_writer.h"

namespace tholos::encryption {
namespace {

class FileReader final : public base::File {
 public:
  FileReader(std::string path, PathUses::UsePtr use, const Keyring& keyring)
      : path_(std::move(path)), use_(std::move(use)), keyring_(keyring) {}

  Task<absl::StatusOr<std::string>> Read(uint64_t offset, size_t length) override {
    FileContents::Ptr contents = use_->contents();
    if (contents == nullptr || contents->was_empty) return ReadAfterHeader(offset, length);
    return FileContents::Read(std::move(contents), offset, length);
  }
  Task<absl::StatusOr<uint64_t>> Size() override {
    THOLOS_CO_ASSIGN_OR_RETURN(FileContents::Ptr contents, co_await Current());
    if (contents->was_empty) co_return 0;
    co_return co_await FileContents::Size(std::move(contents));
  }
  Task<absl::Status> Write(uint64_t, std::string_view) override { return ReadOnly(); }
  Task<absl::Status> WriteDurably(uint64_t, std::string_view) override { return ReadOnly(); }
  Task<absl::Status> Allocate(uint64_t) override { return ReadOnly(); }
  Task<absl::Status> Truncate(uint64_t) override { return ReadOnly(); }
  Task<absl::Status> Sync() override {
    THOLOS_CO_ASSIGN_OR_RETURN(const FileContents::Ptr contents, co_await Current());
    co_return co_await contents->file->Sync();
  }
  // Other readers may share the descriptor, and the last one closes it.
  Task<absl::Status> Close() override {
    use_->SetContents(use_->contents(), nullptr);
    co_return absl::OkStatus();
  }
  const std::string& path() const override { return path_; }

 private:
  Task<absl::StatusOr<FileContents::Ptr>> Current() {
    const FileContents::Ptr contents = use_->contents();
    if (contents == nullptr) co_return absl::InternalError(path_ + " is closed");
    if (!contents->was_empty) co_return contents;
    THOLOS_CO_ASSIGN_OR_RETURN(FileContents::Ptr now,
                               co_await FileContents::Open(contents->file, keyring_));
    use_->SetContents(contents, now);
    co_return now;
  }
  Task<absl::StatusOr<std::string>> ReadAfterHeader(uint64_t offset, size_t length) {
    THOLOS_CO_ASSIGN_OR_RETURN(FileContents::Ptr contents, co_await Current());
    if (contents->was_empty) co_return std::string();
    co_return co_await FileContents::Read(std::move(contents), offset, length);
  }
  Task<absl::Status> ReadOnly() { co_return absl::InternalError(path_ + " is open for reading"); }

  const std::string path_;
  const PathUses::UsePtr use_;
  const Keyring& keyring_;
};

absl::Status InUse(const std::string& path) {
  return absl::AbortedError(path + " is being written");
}

}  // namespace

EncryptedFiles::EncryptedFiles(Options options, base::FileSystem& fs, base::Random& random,
                               const Keyring& keyring)
    : options_(std::move(options)),
      fs_(fs),
      random_(random),
      keyring_(keyring),
      process_(base::LoadFixed64(base::SecureBytes(random, sizeof(process_)).data())) {}

void EncryptedFiles::SetKey(KeyId key) {
  const base::MutexLock lock(&mutex_);
  key_ = key;
}

std::optional<KeyId> EncryptedFiles::key() const {
  const base::MutexLock lock(&mutex_);
  return key_;
}

bool EncryptedFiles::StaysPlain(const std::string& path) const {
  return options_.stays_plain != nullptr && options_.stays_plain(NormalPath(path));
}

std::optional<FileHeader> EncryptedFiles::NewHeader(const std::string& path,
                                                    FileHeader::Mode mode) {
  const std::optional<KeyId> present = key();
  if (!present.has_value()) return std::nullopt;
  FileHeader header{mode, *present, process_, base::SecureBytes(random_, FileHeader::kSaltBytes)};
  if (options_.faults.Has("salt_of_path"))
    header.salt = ShowKeyId(base::Checksum64(path)) + std::string(8, ' ');
  return header;
}

Task<absl::StatusOr<FileContents::Ptr>> EncryptedFiles::OpenContents(std::string path) {
  THOLOS_CO_ASSIGN_OR_RETURN(auto file, co_await fs_.Open(std::move(path), base::OpenMode::kRead));
  co_return co_await FileContents::Open(std::move(file), keyring_);
}

Task<absl::StatusOr<std::unique_ptr<base::File>>> EncryptedFiles::Open(std::string path,
                                                                       base::OpenMode mode) {
  if (StaysPlain(path)) co_return co_await fs_.Open(std::move(path), mode);
  if (mode == base::OpenMode::kRead) {
    PathUses::UsePtr use = uses_->Read(path);
    THOLOS_CO_ASSIGN_OR_RETURN(FileContents::Ptr contents, co_await OpenContents(path));
    use->SetContents(nullptr, std::move(contents));
    co_return std::make_unique<FileReader>(std::move(path), std::move(use), keyring_);
  }
  PathUses::UsePtr use = co_await uses_->Change(path);
  THOLOS_CO_ASSIGN_OR_RETURN(auto file, co_await fs_.Open(path, mode));
  WriterKeys keys{keyring_, process_, std::bind_front(&EncryptedFiles::NewHeader, this, path)};
  co_return co_await OpenWriter(std::move(file), mode == base::OpenMode::kCreate, std::move(keys),
                                std::move(use));
}

Task<absl::Status> EncryptedFiles::Rename(std::string from, std::string to) {
  const PathUses::UsePtr source = co_await uses_->Change(from);
  const PathUses::UsePtr target = co_await uses_->Change(to);
  absl::Status renamed = co_await fs_.Rename(from, to);
  uses_->ForgetReaders(from);
  uses_->ForgetReaders(to);
  if (renamed.ok()) uses_->NoteRename(from, to);
  co_return renamed;
}

Task<absl::Status> EncryptedFiles::Remove(std::string path) {
  const PathUses::UsePtr use = co_await uses_->Change(path);
  absl::Status removed = co_await fs_.Remove(path);
  uses_->ForgetReaders(path);
  co_return removed;
}

Task<absl::Status> EncryptedFiles::Link(std::string from, std::string to) {
  const PathUses::UsePtr source = co_await uses_->Change(from);
  const PathUses::UsePtr target = co_await uses_->Change(to);
  co_return co_await fs_.Link(std::move(from), std::move(to));
}

Task<absl::StatusOr<EncryptedFiles::Facts>> EncryptedFiles::Inspect(std::string path) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto file, co_await fs_.Open(path, base::OpenMode::kRead));
  THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t bytes, co_await file->Size());
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string first, co_await file->Read(0, FileHeader::kBytes));
  THOLOS_CO_ASSIGN_OR_RETURN(const std::optional<FileHeader> header,
                             FileHeader::Decode(first, path));
  if (!header.has_value()) co_return Facts{std::nullopt, bytes, ""};
  co_return Facts{header->key, bytes, header->salt};
}

Task<absl::Status> EncryptedFiles::Replace(std::string path, std::string copy,
                                           std::function<Task<absl::Status>()> make_copy) {
  if (!uses_->BeginCopy(path)) co_return InUse(path);
  FileContents::Ptr swapped;
  const absl::Cleanup end = [uses = uses_, &swapped] { uses->EndCopy(swapped); };
  THOLOS_CO_RETURN_IF_ERROR(co_await make_copy());
  THOLOS_CO_ASSIGN_OR_RETURN(FileContents::Ptr contents, co_await OpenContents(copy));
  if (!uses_->BeginSwap()) co_return InUse(path);
  THOLOS_CO_RETURN_IF_ERROR(co_await fs_.Rename(copy, path));
  // Errors must name the file by its path.
  swapped = (co_await OpenContents(path)).value_or(contents);
  // An append to the copy must not be lost with its name.
  co_return co_await fs_.SyncDirectory(path.substr(0, path.rfind('/')));
}

}  // namespace tholos::encryption

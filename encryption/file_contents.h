// The header of an encrypted file, and reading what follows it (docs/internals/format-encryption.md).
//
//    0   8  magic "THOLCRYP"
//    8   4  version: 1
//   12   4  mode
//   16   8  id of the master key
//   24   8  a random number of the process that created the file
//   32  24  salt
//   56   8  XXH3-64 of all before
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/file_system.h"
#include "encryption/keyring.h"

namespace tholos::encryption {

using base::Task;

struct FileHeader {
  static constexpr size_t kBytes = 64;
  static constexpr size_t kSaltBytes = 24;
  enum class Mode : uint8_t {
    kStream = 1,   // AES-CTR, for a file that only grows
    kSectors = 2,  // AES-XTS, for a file that is allocated and then overwritten
  };

  Mode mode = Mode::kStream;
  KeyId key = 0;
  uint64_t process = 0;
  std::string salt;

  // Sectors stay aligned for direct I/O.
  uint64_t data_offset() const { return mode == Mode::kStream ? kBytes : base::File::kBlockBytes; }
  std::string Encode() const;
  // Returns nothing for the beginning of a plain file. kDataLoss: it is damaged. kFailedPrecondition: it has a later version.
  static absl::StatusOr<std::optional<FileHeader>> Decode(std::string_view bytes,
                                                          std::string_view path);
};

// An open file with its key. It is immutable, and any loop may read it.
struct FileContents {
  using Ptr = std::shared_ptr<const FileContents>;
  static absl::StatusOr<Ptr> Of(std::shared_ptr<base::File> file, std::optional<FileHeader> header,
                                const Keyring& keyring);
  // Reads the header.
  static Task<absl::StatusOr<Ptr>> Open(std::shared_ptr<base::File> file, const Keyring& keyring);
  // These two keep the contents alive.
  static Task<absl::StatusOr<std::string>> Read(Ptr contents, uint64_t offset, size_t length);
  static Task<absl::StatusOr<uint64_t>> Size(Ptr contents);

  uint64_t data_offset() const { return header.has_value() ? header->data_offset() : 0; }
  bool Is(FileHeader::Mode mode) const { return header.has_value() && header->mode == mode; }

  std::shared_ptr<base::File> file;
  std::optional<FileHeader> header;  // Nothing: the file is plain.
  DerivedKey key = {};
  bool was_empty = false;  // Its writer may still give it a header.
};

}  // namespace tholos::encryption

#include "cli/watch/watch_output.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include <filesystem>
#include <fstream>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "base/checksum.h"
#include "base/strings.h"
#include "cli/options.h"

namespace tholos::cli {
namespace {

bool WriteWhole(int descriptor, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t count = write(descriptor, bytes.data(), bytes.size());
    if (count < 0 && errno != EINTR) return false;
    bytes.remove_prefix(std::max<ssize_t>(count, 0));
  }
  return true;
}

std::filesystem::path DirectoryOfFile(const std::string& path) {
  return std::filesystem::path(path).parent_path() / ".";
}

std::string RecordedNameOf(const WatchOutput::Options& options) {
  if (options.file.empty()) return "";
  std::error_code error;
  const auto directory = std::filesystem::relative(DirectoryOfFile(options.file),
                                                   DirectoryOfFile(options.cursor_file), error);
  if (error) Fail(base::StrCat("cannot find ", options.file, ": ", error.message()));
  return absl::CEscape(
      (directory / std::filesystem::path(options.file).filename()).lexically_normal().string());
}

void LockOutput(int descriptor, const std::string& path) {
  if (descriptor < 0) Fail(CannotOpen("write", path));
  if (flock(descriptor, LOCK_EX | LOCK_NB) != 0)
    Fail(errno == EWOULDBLOCK ? "another watch is writing " + path : CannotOpen("lock", path));
}

void SyncDirectoryOf(const std::string& path) {
  const std::string directory = DirectoryOfFile(path);
  const int descriptor = open(directory.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0 || (fsync(descriptor) != 0 && errno != EINVAL) || close(descriptor) != 0)
    Fail(CannotOpen("sync", directory));
}

}  // namespace

WatchOutput::WatchOutput(Options options)
    : options_(std::move(options)), name_(RecordedNameOf(options_)), descriptor_(STDOUT_FILENO) {
  if (options_.cursor_file.empty()) return;
  if (options_.file.empty()) {
    if (const auto recorded = ReadCursorFile())
      Fail(base::StrCat(options_.cursor_file, " belongs to the file ", recorded->name,
                        ", which would miss changes. Add --output"));
    return;
  }
  descriptor_ = open(options_.file.c_str(), O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0666);
  LockOutput(descriptor_, options_.file);
  for (const char* suffix : {"", ".tmp"}) {
    if (std::error_code missing;
        std::filesystem::equivalent(options_.file, options_.cursor_file + suffix, missing))
      Fail("--output and --cursor need different files");
  }
  Open(ReadCursorFile());
}

WatchOutput::~WatchOutput() {
  if (!options_.file.empty()) close(descriptor_);
}

std::optional<WatchOutput::Recorded> WatchOutput::ReadCursorFile() {
  constexpr size_t kBytesMax = 2 << 20;
  std::ifstream in(options_.cursor_file);
  if (!in && errno == ENOENT) return std::nullopt;
  if (!in) Fail(CannotOpen("read", options_.cursor_file));
  std::string text(kBytesMax, '\0');
  text.resize(in.read(text.data(), kBytesMax).gcount());
  std::optional<Recorded> recorded;
  std::string encoded;
  bool valid = true;
  blank_ = false;
  for (const absl::string_view line :
       absl::StrSplit(text, absl::ByAnyChar("\r\n"), absl::SkipWhitespace())) {
    const std::vector<std::string> words = absl::StrSplit(line, absl::MaxSplits(' ', 3));
    if (words[0] == "output" && words.size() == 4) {
      Recorded& file = recorded.emplace(Recorded{.name = words[3]});
      valid = absl::SimpleAtoi(words[1], &file.length) &&
              absl::SimpleAtoi(words[2], &file.checksum) && file.length >= 0;
    } else if (line == "blank") {
      blank_ = true;
    } else {
      absl::StrAppend(&encoded, absl::StripAsciiWhitespace(line));
    }
  }
  if (!valid || !absl::Base64Unescape(encoded, &cursor_) ||
      (cursor_.empty() && !recorded.has_value()))
    Fail(options_.cursor_file + " holds no cursor. Remove it to start again, or name another file");
  return recorded;
}

void WatchOutput::Open(const std::optional<Recorded>& recorded) {
  struct stat file = {};
  if (fstat(descriptor_, &file) != 0) Fail(CannotOpen("read", options_.file));
  if (!S_ISREG(file.st_mode))
    Fail(options_.file + " is not a regular file. Leave out --output to write to a pipe");
  if (recorded.has_value() && recorded->name == name_) {
    if (ChecksumBefore(descriptor_, recorded->length) != recorded->checksum)
      Fail(base::StrCat(options_.file, " does not begin with the ", recorded->length,
                        " bytes that ", options_.cursor_file,
                        " covers: it was moved, cut or changed, or has another --format. Put it "
                        "back, or give --output a new name"));
    if (ftruncate(descriptor_, recorded->length) != 0) Fail(CannotOpen("cut", options_.file));
    written_ = covered_ = recorded->length;
    return;
  }
  // The file may be another watch's, whose next start would cut these lines off.
  if (file.st_size > 0)
    Fail(base::StrCat(options_.file, " is not empty, and ", options_.cursor_file,
                      " does not belong to it. Give --output a new name"));
  if (recorded.has_value()) CutEarlierFile(*recorded);
  SyncDirectoryOf(options_.file);
  is_new_file_ = true;
}

// It may have been moved away, or replaced by another file.
void WatchOutput::CutEarlierFile(const Recorded& recorded) const {
  std::string name;
  if (!absl::CUnescape(recorded.name, &name)) Fail(options_.cursor_file + " is damaged");
  const std::string path = DirectoryOfFile(options_.cursor_file) / name;
  const int earlier = open(path.c_str(), O_RDWR | O_CLOEXEC);
  if (earlier < 0 && errno == ENOENT) return;
  LockOutput(earlier, path);
  if (ChecksumBefore(earlier, recorded.length) == recorded.checksum &&
      (ftruncate(earlier, recorded.length) != 0 || fdatasync(earlier) != 0))
    Fail(CannotOpen("cut", path));
  close(earlier);
}

std::optional<uint64_t> WatchOutput::ChecksumBefore(int descriptor, int64_t length) const {
  std::string tail(std::min<int64_t>(length, 4096), '\0');
  const ssize_t count = pread(descriptor, tail.data(), tail.size(), length - std::ssize(tail));
  if (count < 0) Fail(CannotOpen("read", "the output"));
  if (count != std::ssize(tail)) return std::nullopt;
  return base::Checksum64(tail, options_.strict && length > 0 ? 1 : 0);
}

void WatchOutput::Print(std::string_view lines) {
  if (std::exchange(is_new_file_, false)) {
    stored_ = false;
    Store();
  }
  if (lines.empty()) return;
  // Lines on the standard output cannot be taken back.
  if (std::exchange(blank_, false) && options_.strict && options_.file.empty() &&
      !cursor_.empty()) {
    stored_ = false;
    Store();
  }
  if (!WriteWhole(descriptor_, lines))
    Fail(CannotOpen("write", options_.file.empty() ? "the output" : options_.file));
  written_ += std::ssize(lines);
}

void WatchOutput::Advance(std::string cursor) {
  cursor_ = std::move(cursor);
  covered_ = written_;
  stored_ = false;
}

void WatchOutput::Store() {
  if (std::exchange(stored_, true) || options_.cursor_file.empty()) return;
  // Syncing a pipe or a terminal fails with EINVAL.
  if (fdatasync(descriptor_) != 0 &&
      (!options_.file.empty() || (errno != EINVAL && errno != EROFS)))
    Fail(CannotOpen("sync", "the output"));
  std::string text = absl::Base64Escape(cursor_) + "\n";
  if (!options_.file.empty()) {
    if (struct stat file = {};
        fstat(descriptor_, &file) != 0 || file.st_nlink == 0 || file.st_size != written_)
      Fail(options_.file + " was removed or changed while the watch was writing it");
    base::StrAppend(&text, "output ", covered_, " ",
                    ChecksumBefore(descriptor_, covered_).value_or(0), " ", name_, "\n");
  }
  if (blank_ && options_.strict) text += "blank\n";
  const std::string temporary = options_.cursor_file + ".tmp";
  const int file = open(temporary.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666);
  if (file < 0 || !WriteWhole(file, text) || fdatasync(file) != 0 || close(file) != 0 ||
      std::rename(temporary.c_str(), options_.cursor_file.c_str()) != 0)
    Fail(CannotOpen("write", options_.cursor_file));
  SyncDirectoryOf(options_.cursor_file);
}

}  // namespace tholos::cli

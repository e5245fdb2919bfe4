#include "encryption/rewrite.h"

#include <algorithm>
#include <utility>

#include "base/async/loop.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::encryption {
namespace {

constexpr int kTreeDepthMax = 8;
constexpr uint64_t kCopyStepBytes = 256 << 10;

using Visit = std::function<Task<absl::Status>(std::string path)>;

absl::Status UnlessGone(const absl::Status& status) {
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

Task<absl::Status> ListFiles(base::FileSystem& fs, std::string directory, int depth,
                             std::vector<std::string>* paths) {
  const auto entries = co_await fs.List(directory);
  if (!entries.ok()) co_return UnlessGone(entries.status());
  for (const base::DirectoryEntry& entry : *entries) {
    std::string path = base::StrCat(directory, "/", entry.name);
    if (!entry.is_directory) {
      paths->push_back(std::move(path));
    } else if (depth > 0) {
      THOLOS_CO_RETURN_IF_ERROR(co_await ListFiles(fs, std::move(path), depth - 1, paths));
    }
  }
  co_return absl::OkStatus();
}

// Within each subdirectory of the tree, files of one name follow each other.
Task<absl::Status> VisitFiles(EncryptedFiles& files, Tree tree, Visit visit) {
  if (tree.is_file) co_return co_await visit(tree.path);
  const auto entries = co_await files.List(tree.path);
  if (!entries.ok()) co_return UnlessGone(entries.status());
  for (const base::DirectoryEntry& entry : *entries) {
    if (entry.name == "lost+found") continue;
    std::vector<std::string> paths;
    const std::string child = base::StrCat(tree.path, "/", entry.name);
    if (!entry.is_directory) paths.push_back(child);
    if (entry.is_directory)
      THOLOS_CO_RETURN_IF_ERROR(co_await ListFiles(files, child, kTreeDepthMax, &paths));
    std::ranges::stable_sort(paths, {},
                             [](std::string_view path) { return path.substr(path.rfind('/')); });
    for (const std::string& path : paths) {
      if (path != tree.work_file && !files.StaysPlain(path))
        THOLOS_CO_RETURN_IF_ERROR(co_await visit(path));
      co_await base::YieldIfDue();
    }
  }
  co_return absl::OkStatus();
}

Task<absl::Status> AddToSurvey(EncryptedFiles& files, const std::function<bool()>& stop,
                               Survey* survey, std::string path) {
  if (stop()) co_return absl::CancelledError("the node is stopping");
  const auto facts = co_await files.Inspect(path);
  survey->unreadable.Update(UnlessGone(facts.status()));
  if (!facts.ok() || facts->bytes == 0) co_return absl::OkStatus();
  Survey::Share& share = survey->by_key[facts->key];
  ++share.files;
  share.bytes += facts->bytes;
  if (share.example.empty()) share.example = std::move(path);
  co_return absl::OkStatus();
}

class Rewriter {
 public:
  explicit Rewriter(RewriteDeps deps) : deps_(std::move(deps)) {}

  Task<absl::Status> Run(std::vector<Tree> trees) {
    for (const Tree& tree : trees) {
      work_file_ = tree.work_file;
      THOLOS_CO_RETURN_IF_ERROR(
          co_await VisitFiles(deps_.files, tree, std::bind_front(&Rewriter::RewriteOrNote, this)));
    }
    co_return failure_.ok() ? in_use_ : failure_;
  }

 private:
  Task<absl::Status> RewriteOrNote(std::string path) {
    THOLOS_CO_RETURN_IF_ERROR(co_await deps_.pace(0));
    const absl::Status status = UnlessGone(co_await Rewrite(std::move(path)));
    (absl::IsAborted(status) ? in_use_ : failure_).Update(status);
    co_return absl::OkStatus();
  }

  Task<absl::Status> Rewrite(std::string path) {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto facts, co_await deps_.files.Inspect(path));
    if (facts.bytes == 0 || facts.key == deps_.files.key()) co_return absl::OkStatus();
    absl::Status status = co_await deps_.files.Replace(
        path, work_file_, std::bind_front(&Rewriter::MakeCopy, this, path));
    // The next copy and the next start remove it too.
    if (!status.ok()) (co_await deps_.writes.Remove(work_file_)).IgnoreError();
    co_return status;
  }

  Task<absl::Status> MakeCopy(std::string path) {
    THOLOS_CO_RETURN_IF_ERROR(UnlessGone(co_await deps_.writes.Remove(work_file_)));
    THOLOS_CO_ASSIGN_OR_RETURN(const auto from,
                               co_await deps_.files.Open(path, base::OpenMode::kRead));
    THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t bytes, co_await from->Size());
    THOLOS_CO_ASSIGN_OR_RETURN(std::string identity, co_await IdentityOf(*from, bytes));
    if (!identity.empty() && identity == last_.identity && co_await LinkToLast())
      co_return absl::OkStatus();
    THOLOS_CO_RETURN_IF_ERROR(co_await Copy(*from, bytes));
    THOLOS_CO_ASSIGN_OR_RETURN(auto facts, co_await deps_.files.Inspect(work_file_));
    last_ = {std::move(identity), std::move(path), std::move(facts.salt)};
    co_return absl::OkStatus();
  }

  // An SSTable never changes, and its footer has a random id and a digest. A damaged one is kept as evidence, and stays a file of its own.
  static Task<absl::StatusOr<std::string>> IdentityOf(base::File& file, uint64_t bytes) {
    if (!file.path().ends_with(".sst") || file.path().find("/damaged/") != std::string::npos)
      co_return std::string();
    const uint64_t tail = std::min<uint64_t>(bytes, base::File::kBlockBytes);
    THOLOS_CO_ASSIGN_OR_RETURN(const std::string footer, co_await file.Read(bytes - tail, tail));
    co_return base::StrCat(bytes, " ", footer);
  }

  // The salt proves that the path still names the last copy. After any error the file is copied instead.
  Task<bool> LinkToLast() {
    if (!(co_await deps_.writes.Link(last_.path, work_file_)).ok()) co_return false;
    const auto facts = co_await deps_.files.Inspect(work_file_);
    if (facts.ok() && facts->key == deps_.files.key() && facts->salt == last_.salt) co_return true;
    (co_await deps_.writes.Remove(work_file_)).IgnoreError();
    co_return false;
  }

  // Each step is synced, so that the page cache does not fill with a copy that the commit log's syncs then wait for.
  Task<absl::Status> Copy(base::File& from, uint64_t bytes) {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto to,
                               co_await deps_.writes.Open(work_file_, base::OpenMode::kCreate));
    for (uint64_t offset = 0; offset < bytes; offset += kCopyStepBytes) {
      const uint64_t length = std::min(kCopyStepBytes, bytes - offset);
      THOLOS_CO_RETURN_IF_ERROR(co_await deps_.pace(length));
      THOLOS_CO_ASSIGN_OR_RETURN(const std::string step, co_await from.Read(offset, length));
      if (step.size() != length) co_return absl::AbortedError(from.path() + " has become shorter");
      THOLOS_CO_RETURN_IF_ERROR(co_await to->WriteDurably(offset, step));
    }
    THOLOS_CO_RETURN_IF_ERROR(co_await to->Sync());
    co_return co_await to->Close();
  }

  struct LastCopy {
    std::string identity;
    std::string path;
    std::string salt;
  };

  const RewriteDeps deps_;
  std::string work_file_;
  LastCopy last_;
  absl::Status failure_;
  absl::Status in_use_;
};

}  // namespace

Task<absl::StatusOr<Survey>> SurveyFiles(EncryptedFiles& files, std::vector<Tree> trees,
                                         std::function<bool()> stop) {
  Survey survey;
  const Visit add = [&](std::string path) {
    return AddToSurvey(files, stop, &survey, std::move(path));
  };
  for (Tree& tree : trees)
    THOLOS_CO_RETURN_IF_ERROR(co_await VisitFiles(files, std::move(tree), add));
  co_return survey;
}

Task<absl::Status> RewriteFiles(RewriteDeps deps, std::vector<Tree> trees) {
  Rewriter rewriter(std::move(deps));
  co_return co_await rewriter.Run(std::move(trees));
}

}  // namespace tholos::encryption

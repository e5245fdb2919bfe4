#include "backup/bulk_load.h"

#include <algorithm>
#include <cmath>
#include <set>
#include <utility>

#include "backup/objects.h"
#include "backup/text.h"
#include "base/status_macros.h"
#include "data/schema/views.h"
#include "storage/disk/disk_budget.h"

namespace tholos::backup {
namespace {

constexpr size_t kPiecesAtOnceMax = 64;
constexpr uint64_t kProgressBytesMax = 64 << 20;
constexpr absl::Duration kSaveInterval = absl::Seconds(1);

struct LoadProgress {
  static constexpr std::string_view kMagic = "THOLLOAD";
  TokenSet done;

  static auto Fields(auto& m) { return std::tie(m.done); }
};

std::vector<SourceFile> FilesWithin(const std::vector<SourceFile>& files,
                                    sstable::TokenInterval tokens) {
  std::vector<SourceFile> within;
  for (const SourceFile& file : files) {
    TokenSet part = sstable::Intersection(file.tokens, tokens);
    if (!part.empty()) within.emplace_back(file).tokens = std::move(part);
  }
  return within;
}

class Loader {
 public:
  Loader(Context& context, Peers& peers, Job& job, BulkLoad load)
      : context_(context),
        peers_(peers),
        job_(job),
        load_(std::move(load)),
        patience_(context, job) {}

  Task<absl::Status> Run() {
    if (load_.resumable) {
      const auto saved = co_await base::ReadFile(context_.fs, ProgressPath(), kProgressBytesMax);
      progress_ = DecodeFile<LoadProgress>(saved.value_or(""), "").value_or(LoadProgress());
      job_.done_bytes += EstimateBytes(load_.files, progress_.done);
    }
    for (std::set<data::TableId> views = ViewIds();;) {
      const absl::Status status = co_await RunRound();
      co_await Save();
      if (status.ok()) {
        if (std::ranges::includes(views, ViewIds())) co_return status;
        job_.Say("A materialized view was created meanwhile, so the data is loaded once more");
        views = ViewIds();
        progress_ = {};
        job_.total_bytes += EstimateBytes(load_.files, {sstable::TokenInterval::All()});
        continue;
      }
      if (!co_await SkipDamaged(status))
        THOLOS_CO_RETURN_IF_ERROR(co_await patience_.After(status));
    }
  }

 private:
  std::set<data::TableId> ViewIds() const {
    std::set<data::TableId> ids;
    const ring::ClusterState::Ptr state = context_.ring.Get();
    for (const data::ViewPtr& view : state->schema().ViewsOf(load_.table))
      ids.insert(view->entries->id);
    return ids;
  }

  std::string ProgressPath() const {
    return base::StrCat(ProgressDirectory(context_), "/", load_.table.ToString());
  }

  // Progress that is not saved is only done again.
  Task<void> Save() {
    const auto turn = saving_.TryAcquire(1);
    if (!load_.resumable || !turn) co_return;
    save_at_ = context_.clock.Now() + kSaveInterval;
    context_.WarnIfFailed("save the progress of a restore",
                          co_await context_.fs.MakeDirectories(ProgressDirectory(context_)));
    context_.WarnIfFailed(
        "save the progress of a restore",
        co_await base::WriteFileAtomically(context_.fs, ProgressPath(), EncodeFile(progress_),
                                           kProgressBytesMax));
  }

  Task<bool> SkipDamaged(absl::Status error) {
    if (!IsDamage(error)) co_return false;
    const std::string message = MessageOf(error);
    // The replicas' files have the same keys.
    const auto is_named = [&](const SourceFile& file) {
      const std::string place = file.node.IsNil() ? "/" : context_.AddressOf(file.node) + ":";
      return message.find(place + file.key) != std::string::npos;
    };
    const size_t known = damaged_.size();
    std::ranges::copy_if(intact_, std::back_inserter(damaged_), is_named);
    if (damaged_.size() == known) co_return false;
    std::erase_if(intact_, is_named);
    if (co_await LeaveOutDamagedReplicas()) {
      job_.Say(
          "warning: a file is left out. Other replicas have its QUORUM writes, but may lack those "
          "at ONE: " +
          message);
      co_return true;
    }
    if (!load_.skip_damaged) co_return false;
    job_.SayLeftOut("a file is left out, so rows may be missing and deleted ones may be back: " +
                    message);
    // A job that continued from here would not know of the loss.
    load_.resumable = false;
    co_return true;
  }

  // A damaged file may have had the tombstones for its replica's other files, so the old ones go too where the other replicas
  // suffice. Returns whether they do everywhere.
  Task<bool> LeaveOutDamagedReplicas() {
    load_.files = intact_;
    Redundancy left = load_.redundancy;
    if (left.ring == nullptr) co_return false;
    std::map<ring::NodeId, TokenSet> lost;
    for (const SourceFile& file : damaged_)
      lost[file.replica] = replica::Union(lost[file.replica], file.tokens);
    if (lost.contains({})) co_return false;
    for (const auto& [node, tokens] : lost)
      left.copies[node] = replica::Minus(left.copies[node], tokens);
    const TokenSet uncovered = UncoveredTokens(*left.ring, left.keyspace, left.copies);
    for (SourceFile& file : load_.files) {
      const TokenSet in_doubt =
          replica::Common(file.tokens, replica::Minus(lost[file.replica], uncovered));
      if (in_doubt.empty() ||
          !co_await base::RunOn(context_.executor.background(), MayHaveDeletedRows(file)))
        continue;
      file.tokens = replica::Minus(file.tokens, in_doubt);
      job_.Say(
          "warning: the old files of a replica with a damaged file are left out too, because they "
          "may have deleted rows");
    }
    const bool covered = uncovered.empty();
    co_return covered;
  }

  // Whether it has values so old that the other replicas may have purged their tombstones. An error counts as yes.
  Task<bool> MayHaveDeletedRows(SourceFile source) {
    std::unique_ptr<Store> store;
    if (source.node.IsNil())
      store = context_.OpenStore(load_.location, job_.stop).value_or(nullptr);
    const auto get = [&](uint64_t offset, uint64_t length) {
      return store->Get(source.key, offset, length);
    };
    absl::StatusOr<std::unique_ptr<base::File>> file =
        MakeReadOnlyFile(source.key, source.bytes, get);
    if (store == nullptr) file = co_await peers_.Open(source);
    if (!file.ok()) co_return true;
    const auto oldest = co_await OldestTimestampOf(*std::move(file));
    co_return !oldest.ok() ||
        *oldest <= load_.redundancy.taken_micros - (load_.redundancy.grace_seconds * 1'000'000);
  }

  // Loads all that is left by the present ring.
  Task<absl::Status> RunRound() {
    const cluster::Metadata::Ptr metadata = context_.cluster.metadata();
    const auto table = metadata->schema->FindTable(load_.table);
    if (table == nullptr) {
      co_return absl::FailedPreconditionError(
          "the table was dropped or truncated meanwhile, or another restore of it has begun");
    }
    THOLOS_CO_ASSIGN_OR_RETURN(const auto ranges, metadata->State()->Ranges(table->keyspace));
    // A piece is on some disks twice for a while.
    queue_ = PlanPieces(ranges, load_.files, progress_.done,
                        std::min<uint64_t>(context_.options.piece_bytes *
                                               context_.executor.sharding().TransferScale(),
                                           2 * context_.disk.space().Unit()));
    // Neighbours have the same replicas, which should not all be busy with them at once.
    for (size_t i = queue_.size(); i > 1; --i)
      std::swap(queue_[i - 1], queue_[context_.names.Below(i)]);
    error_ = absl::OkStatus();
    std::vector<Task<void>> lanes;
    while (lanes.size() < std::min(2 * metadata->members.size(), kPiecesAtOnceMax))
      lanes.push_back(RunLane(metadata->members_epoch));
    co_await base::WhenAll(std::move(lanes));
    co_return error_;
  }

  Task<void> RunLane(uint64_t ring_epoch) {
    while (!queue_.empty()) {
      const Piece piece = std::move(queue_.back());
      queue_.pop_back();
      absl::Status status = CheckReplicas(piece);
      const bool tried = status.ok();
      if (tried) status = co_await LoadPiece(piece, ring_epoch);
      if (!status.ok()) {
        if (error_.ok() || !MayPass(status)) error_ = status;
        if (tried) queue_.clear();
        continue;
      }
      progress_.done = replica::Union(progress_.done, {piece.tokens});
      job_.done_bytes += piece.source_bytes;
      patience_.NoteProgress();
      if (context_.clock.Now() >= save_at_) co_await Save();
    }
  }

  absl::Status CheckReplicas(const Piece& piece) const {
    if (piece.replicas.empty())
      return absl::FailedPreconditionError("the keyspace has no replicas in this cluster");
    for (const ring::NodeId& node : piece.replicas) THOLOS_RETURN_IF_ERROR(peers_.CheckUp(node));
    return absl::OkStatus();
  }

  Task<absl::Status> LoadPiece(const Piece& piece, uint64_t ring_epoch) {
    const std::string name = "piece-" + context_.NewName();
    const ring::NodeId cutter =
        load_.only_here ? context_.self : piece.replicas[turn_++ % piece.replicas.size()];
    const CutStep cut{name, load_.table, load_.location, load_.only_here,
                      FilesWithin(load_.files, piece.tokens)};
    if (cut.files.empty()) co_return absl::OkStatus();
    THOLOS_CO_ASSIGN_OR_RETURN(const std::string answer,
                               co_await peers_.Run(cutter, Step::kCut, EncodeRecord(cut), job_));
    THOLOS_CO_ASSIGN_OR_RETURN(auto files,
                               DecodeRecord<std::vector<SourceFile>>(answer, "a piece"));
    std::vector<ring::NodeId> takers(piece.replicas.begin(), piece.replicas.end());
    if (context_.faults.Has("one_replica_loaded")) takers.resize(1);
    if (files.empty()) takers.clear();
    const TakeStep take{name, load_.table, {piece.tokens}, ring_epoch, std::move(files)};
    absl::Status status;
    for (const auto& taken :
         co_await peers_.RunOnAll(takers, Step::kTake, EncodeRecord(take), job_))
      status.Update(taken.status());
    co_await peers_.Tell({cutter}, Step::kForget, name);
    co_return status;
  }

  Context& context_;
  Peers& peers_;
  Job& job_;
  BulkLoad load_;
  std::vector<SourceFile> intact_ = load_.files;
  std::vector<SourceFile> damaged_;
  Patience patience_;
  LoadProgress progress_;
  base::Semaphore saving_{1};
  base::MonotonicTime save_at_;
  std::vector<Piece> queue_;
  absl::Status error_;
  size_t turn_ = 0;
};

}  // namespace

std::string ProgressDirectory(const Context& context) {
  return context.directory + "/backup/progress";
}

uint64_t EstimateBytes(const std::vector<SourceFile>& files, const TokenSet& tokens) {
  double bytes = 0;
  for (const SourceFile& file : files) {
    const double share = replica::ShareOf(replica::Common(file.tokens, tokens));
    if (share > 0)
      bytes += static_cast<double>(file.bytes) * share /
               std::max(share, replica::ShareOf(file.contents));
  }
  return static_cast<uint64_t>(bytes);
}

std::vector<Piece> PlanPieces(const std::vector<ring::RangeReplicas>& ranges,
                              const std::vector<SourceFile>& files, const TokenSet& done,
                              uint64_t piece_bytes) {
  std::vector<Piece> pieces;
  for (const ring::RangeReplicas& range : ranges) {
    ring::ReplicaSet replicas = range.replicas;
    replicas.insert(replicas.end(), range.pending.begin(), range.pending.end());
    for (const sstable::TokenInterval& left :
         replica::Minus({sstable::IntervalOf(range.range)}, done)) {
      const std::vector<SourceFile> within = FilesWithin(files, left);
      if (within.empty()) continue;
      sstable::TokenInterval hull = within.front().tokens.front();
      for (const SourceFile& file : within)
        hull = {std::min(hull.first, file.tokens.front().first),
                std::max(hull.last, file.tokens.back().last)};
      const double wanted = std::ceil(static_cast<double>(EstimateBytes(within, {hull})) /
                                      static_cast<double>(piece_bytes));
      const auto count =
          static_cast<uint32_t>(std::clamp(wanted, 1.0, std::min(hull.width(), 1e6)));
      data::Token first = hull.first;
      for (const data::Token next : sstable::SplitPoints(hull, count))
        if (next > first) pieces.push_back({{std::exchange(first, next), next - 1}, replicas});
      pieces.push_back({{first, hull.last}, replicas});
    }
  }
  for (Piece& piece : pieces) piece.source_bytes = EstimateBytes(files, {piece.tokens});
  return pieces;
}

Task<absl::Status> RunBulkLoad(Context& context, Peers& peers, Job& job, BulkLoad load) {
  Loader loader(context, peers, job, std::move(load));
  co_return co_await loader.Run();
}

}  // namespace tholos::backup

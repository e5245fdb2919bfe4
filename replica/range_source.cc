#include "replica/range_source.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "replica/holding.h"
#include "replica/repair_state.h"

namespace tholos::replica {
namespace {

// Before the caller's own patience ends.
constexpr absl::Duration kAnswerBefore = absl::Seconds(1);

}  // namespace

void RangeSource::RegisterWith(rpc::Transport& transport) {
  transport.Handle(rpc::Verb::kRangeSize,
                   [this](rpc::Incoming message) { return OnSize(std::move(message)); });
  transport.Handle(rpc::Verb::kRangeExport,
                   [this](rpc::Incoming message) { return OnExport(std::move(message)); });
  transport.Handle(rpc::Verb::kRangeRead,
                   [this](rpc::Incoming message) { return OnRead(std::move(message)); });
  transport.Handle(rpc::Verb::kRangeRelease,
                   [this](rpc::Incoming message) { return OnRelease(std::move(message)); });
}

base::Task<void> RangeSource::Stop() {
  stopping_ = true;
  while (!exports_.empty()) co_await Remove(exports_.begin()->first);
  co_await scope_.Stop();
}

RangeSource::Answered RangeSource::OnSize(rpc::Incoming message) {
  THOLOS_CO_ASSIGN_OR_RETURN(const RangeName name, DecodeRangeName(message.body));
  THOLOS_CO_ASSIGN_OR_RETURN(const storage::TableStats stats,
                             co_await deps_.engine.Stats(name.table));
  co_return Encode({ExportedFile{.bytes = stats.memtable_bytes + stats.sstable_bytes}});
}

RangeSource::Answered RangeSource::OnExport(rpc::Incoming message) {
  THOLOS_CO_ASSIGN_OR_RETURN(const RangeExport request, DecodeRangeExport(message.body));
  if (deps_.cluster.Get()->epoch() < message.epoch) {
    THOLOS_CO_RETURN_IF_ERROR(
        co_await deps_.catch_up(message.epoch, message.from, message.deadline));
  }
  if (stopping_) co_return absl::UnavailableError("the node is stopping");
  if (MayStandIn(*deps_.cluster.Get(), deps_.self))
    co_return absl::UnavailableError("the node at this address is not the source");
  if (deps_.repair != nullptr && deps_.repair->has_gaps()) {
    sstable::TokenIntervals tokens;
    for (const data::TokenRange& range : request.ranges)
      tokens.push_back(sstable::IntervalOf(range));
    const absl::Status complete =
        deps_.repair->CheckComplete(request.name.table, Normalized(std::move(tokens)));
    if (!complete.ok()) co_return absl::UnavailableError(complete.message());
  }
  const ring::ClusterState::Ptr state = deps_.cluster.Get();
  const auto table = state->schema().FindTable(request.name.table);
  const auto is_pending = [&](const data::TokenRange& range) {
    return !Holds(*state, deps_.self, table->keyspace, range, Use::kRead);
  };
  if (table != nullptr && !deps_.has_streamed() && std::ranges::any_of(request.ranges, is_pending))
    co_return absl::FailedPreconditionError("the source does not have these ranges");
  auto& out = exports_[{request.name.table, request.name.name}];
  if (out == nullptr) {
    out = std::make_shared<Export>();
    scope_.Spawn(Write(out, request));
  }
  const std::shared_ptr<Export> wanted = out;
  wanted->used = deps_.clock.Now();
  (void)co_await wanted->done.WaitUntil(message.deadline - kAnswerBefore);
  // The next one begins anew.
  if (wanted->done.is_set() && !wanted->answer.ok())
    co_await Remove({request.name.table, request.name.name});
  co_return wanted->answer;
}

base::Task<void> RangeSource::Write(std::shared_ptr<Export> out, RangeExport what) {
  out->answer = co_await (what.shared ? Share(out.get(), what) : Copy(out.get(), what));
  out->used = deps_.clock.Now();
  out->done.Set();
}

RangeSource::Answered RangeSource::Share(Export* out, const RangeExport& what) {
  THOLOS_CO_ASSIGN_OR_RETURN(
      std::vector<storage::SharedFile> files,
      co_await sharing_.ShareRanges(what.name.table, what.ranges, what.name.name));
  std::vector<ExportedFile> answer;
  for (storage::SharedFile& file : files) {
    out->files[file.generation].path = std::move(file.path);
    answer.push_back({file.generation, file.bytes, file.written_as, std::move(file.held)});
  }
  co_return EncodeShared(answer);
}

RangeSource::Answered RangeSource::Copy(Export* out, const RangeExport& what) {
  THOLOS_CO_ASSIGN_OR_RETURN(std::vector<storage::RangeFile> files,
                             co_await deps_.engine.ExportRanges(what.name.table, what.ranges,
                                                                what.name.name, kFileBytesMax));
  std::vector<ExportedFile> answer;
  for (storage::RangeFile& file : files) {
    out->files[file.generation].path = std::move(file.path);
    answer.push_back({file.generation, file.bytes});
  }
  co_return Encode(answer);
}

RangeSource::Answered RangeSource::OnRead(rpc::Incoming message) {
  THOLOS_CO_ASSIGN_OR_RETURN(const RangeRead request, DecodeRangeRead(message.body));
  const auto found = exports_.find({request.name.table, request.name.name});
  const std::shared_ptr<Export> from = found == exports_.end() ? nullptr : found->second;
  if (from == nullptr || !from->files.contains(request.generation)) {
    co_return absl::NotFoundError(base::StrCat("no file ", request.generation, " of the export ",
                                               request.name.name, " here"));
  }
  from->used = deps_.clock.Now();
  File& file = from->files[request.generation];
  if (file.open == nullptr) {
    // A receiver copies one file after another.
    for (auto& [generation, other] : from->files) other.open.reset();
    THOLOS_CO_ASSIGN_OR_RETURN(std::shared_ptr<base::File> open,
                               co_await deps_.fs.Open(file.path, base::OpenMode::kRead));
    if (file.open == nullptr) file.open = std::move(open);
  }
  const std::shared_ptr<base::File> open = file.open;
  const uint64_t length = std::min(request.length, kPieceBytesMax);
  const std::optional<absl::Duration> wait =
      deps_.traffic == nullptr
          ? absl::ZeroDuration()
          : deps_.traffic->Reserve(BulkTraffic::Kind::kStream, message.from, length);
  if (!wait.has_value())
    co_return absl::ResourceExhaustedError("it has reached its limit for streaming");
  const base::MonotonicTime now = deps_.clock.Now();
  co_await base::SleepUntil(std::max(
      now + *wait, pace_.Take(now, length, MoveBytesPerSecond(sharing_.WritePressureNow()))));
  co_return co_await open->Read(request.offset, static_cast<size_t>(length));
}

RangeSource::Answered RangeSource::OnRelease(rpc::Incoming message) {
  THOLOS_CO_ASSIGN_OR_RETURN(const RangeName name, DecodeRangeName(message.body));
  co_await Remove({name.table, name.name});
  co_return std::string();
}

// Ends it, too, if it is being written.
base::Task<void> RangeSource::Remove(Key key) {
  const auto found = exports_.find(key);
  if (found == exports_.end()) co_return;
  exports_.erase(found);
  (co_await deps_.engine.RemoveExport(key.first, key.second)).IgnoreError();
}

base::Task<void> RangeSource::RemoveUnused() {
  std::vector<Key> unused;
  for (const auto& [key, made] : exports_) {
    if (made->done.is_set() && deps_.clock.Now() - made->used > kUnusedMax) unused.push_back(key);
  }
  for (const Key& key : unused) co_await Remove(key);
}

}  // namespace tholos::replica

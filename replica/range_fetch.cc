#include "replica/range_fetch.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "replica/range_source.h"
#include "sstable/compaction.h"
#include "sstable/reader.h"
#include "sstable/slice_copy.h"
#include "storage/changes/change_logs.h"

namespace tholos::replica {
namespace {

using base::Task;

constexpr absl::Duration kExportTimeout = absl::Seconds(10);  // of one question how far it is
constexpr int kExportAttemptsMax = 360;
constexpr absl::Duration kReadTimeout = absl::Seconds(20);
constexpr absl::Duration kShortTimeout = absl::Seconds(5);
constexpr absl::Duration kRetry = absl::Milliseconds(500);
// A piece is asked for so often. A node that restarts is back within that, or no longer has the export.
constexpr int kAttemptsMax = 20;

bool MayPass(const absl::Status& error) {
  return absl::IsUnavailable(error) || absl::IsDeadlineExceeded(error) ||
         absl::IsResourceExhausted(error);
}

void NoteWait(const RangeFetcher::Request& request, const absl::Status& answer, int attempt) {
  if (request.waits_for == nullptr || (answer.ok() && attempt == 0)) return;
  *request.waits_for =
      answer.ok() ? ""
                  : base::StrCat("its source ", request.from.ToString(), ": ", answer.message());
}

absl::Status Stopped() { return absl::CancelledError("the transfer was stopped"); }

Task<absl::Status> ReadOnly() {
  return Task<absl::Status>::Ready(absl::FailedPreconditionError("a file of another node"));
}

sstable::TokenIntervals TokensOfExport(const RangeExport& what) {
  sstable::TokenIntervals tokens(what.ranges.size());
  std::ranges::transform(what.ranges, tokens.begin(), sstable::IntervalOf);
  return tokens;
}

}  // namespace

// A file of an export, for a background loop here.
class RangeFetcher::RemoteFile final : public base::File {
 public:
  RemoteFile(RangeFetcher& fetcher, const Request& request, const ExportedFile& file,
             base::Loop& home)
      : fetcher_(fetcher),
        request_(request),
        generation_(file.generation),
        bytes_(file.bytes),
        path_(base::StrCat(request.from.ToString(), ":", sstable::FileName(file.generation))),
        home_(home) {}

  Task<absl::StatusOr<std::string>> Read(uint64_t offset, size_t length) override {
    const uint64_t end = std::min<uint64_t>(bytes_, offset + length);
    std::string bytes;
    while (offset < end) {
      RangeRead piece{request_.what.name, generation_, offset};
      piece.length = std::min(end - offset, RangeSource::kPieceBytesMax);
      offset += piece.length;
      THOLOS_CO_ASSIGN_OR_RETURN(
          std::string read,
          co_await base::RunOn(home_, fetcher_.ReadPiece(request_, std::move(piece))));
      if (bytes.empty()) {
        bytes = std::move(read);
      } else {
        bytes += read;
      }
    }
    co_return bytes;
  }
  Task<absl::Status> Write(uint64_t, std::string_view) override { return ReadOnly(); }
  Task<absl::Status> Sync() override { return ReadOnly(); }
  Task<absl::Status> WriteDurably(uint64_t, std::string_view) override { return ReadOnly(); }
  Task<absl::Status> Allocate(uint64_t) override { return ReadOnly(); }
  Task<absl::Status> Truncate(uint64_t) override { return ReadOnly(); }
  Task<absl::StatusOr<uint64_t>> Size() override {
    return Task<absl::StatusOr<uint64_t>>::Ready(bytes_);
  }
  Task<absl::Status> Close() override { return Task<absl::Status>::Ready(absl::OkStatus()); }
  const std::string& path() const override { return path_; }

 private:
  RangeFetcher& fetcher_;
  const Request& request_;
  const uint64_t generation_;
  const uint64_t bytes_;
  const std::string path_;
  base::Loop& home_;
};

Task<absl::StatusOr<std::string>> RangeFetcher::Ask(const Request& request, rpc::Verb verb,
                                                    std::string body,
                                                    absl::Duration timeout) const {
  rpc::Outgoing message{.to = request.from, .verb = verb, .body = std::move(body)};
  message.epoch = request.epoch;
  co_return co_await deps_.transport.Call(std::move(message), deps_.clock.Now() + timeout);
}

Task<absl::StatusOr<uint64_t>> RangeFetcher::SizeOf(base::Endpoint from,
                                                    data::TableId table) const {
  const Request request{.from = std::move(from)};
  THOLOS_CO_ASSIGN_OR_RETURN(
      const std::string answer,
      co_await Ask(request, rpc::Verb::kRangeSize, Encode(RangeName{table, ""}), kShortTimeout));
  THOLOS_CO_ASSIGN_OR_RETURN(const auto files, DecodeExportedFiles(answer));
  co_return files.empty() ? 0 : files[0].bytes;
}

Task<absl::Status> RangeFetcher::Fetch(Request request) {
  auto files = co_await FilesFor(request);
  absl::Status status = files.status();
  // Watchers learn whose change log covers the data, also if all of it was deleted and purged.
  if (status.ok())
    status = co_await deps_.engine.change_logs().Mark(
        request.what.name.table, {storage::ChangeType::kStreamed, TokensOfExport(request.what),
                                  request.source, request.epoch});
  if (status.ok() && !files->empty()) status = co_await CopyAll(request, *std::move(files));
  // If that is lost, the files go by themselves after a while.
  (co_await Ask(request, rpc::Verb::kRangeRelease, Encode(request.what.name), kShortTimeout))
      .status()
      .IgnoreError();
  co_return status;
}

// An export of one token does that.
Task<absl::Status> RangeFetcher::AwaitEarlierWrites(Request request) const {
  const data::Token token = sstable::IntervalOf(request.what.ranges.at(0)).last;
  request.what.ranges = {sstable::RangeOf({token, token})};
  THOLOS_CO_RETURN_IF_ERROR((co_await FilesFor(request)).status());
  co_return (
      co_await Ask(request, rpc::Verb::kRangeRelease, Encode(request.what.name), kShortTimeout))
      .status();
}

Task<absl::StatusOr<std::string>> RangeFetcher::AskPatiently(const Request& request,
                                                             bool shared) const {
  RangeExport what = request.what;
  what.shared = shared;
  absl::StatusOr<std::string> answer = absl::UnavailableError("not asked yet");
  for (int i = 0; i < kExportAttemptsMax && !answer.ok() && MayPass(answer.status()); ++i) {
    if (request.stop()) co_return Stopped();
    if (i > 0) co_await base::SleepFor(kRetry);
    answer = co_await Ask(request, rpc::Verb::kRangeExport, Encode(what), kExportTimeout);
    NoteWait(request, answer.status(), i);
  }
  co_return answer;
}

Task<absl::StatusOr<std::vector<ExportedFile>>> RangeFetcher::FilesFor(
    const Request& request) const {
  const auto shared = co_await AskPatiently(request, /*shared=*/true);
  if (shared.ok()) co_return DecodeSharedFiles(*shared);
  if (!absl::IsDataLoss(shared.status())) co_return shared.status();
  // An earlier version does not understand that. Its files hold nothing else.
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string exported,
                             co_await AskPatiently(request, /*shared=*/false));
  THOLOS_CO_ASSIGN_OR_RETURN(std::vector<ExportedFile> files, DecodeExportedFiles(exported));
  for (ExportedFile& file : files) {
    file.written_as = file.generation;
    file.held = {sstable::TokenInterval::All()};
  }
  co_return files;
}

Task<absl::Status> RangeFetcher::CopyAll(const Request& request, std::vector<ExportedFile> files) {
  const auto& [table, name] = request.what.name;
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string directory,
                             co_await deps_.engine.MakeIncoming(table, name));
  absl::Status status;
  for (ExportedFile& file : files) {
    if (!status.ok()) break;
    const absl::StatusOr<uint64_t> rows = co_await base::RunOn(
        deps_.executor.background(),
        Copy(request, std::move(file), directory, file_ids_.Next(), &base::Loop::Current()));
    status = rows.status();
    if (rows.ok() && request.rows != nullptr) *request.rows += *rows;
  }
  if (status.ok()) status = co_await Adopt(request);
  // Emptied, it holds no space; a start removes it.
  if (!status.ok()) (co_await deps_.engine.MakeIncoming(table, name)).status().IgnoreError();
  co_return status;
}

Task<absl::Status> RangeFetcher::Adopt(const Request& request) {
  if (request.stop()) co_return Stopped();
  const auto entry = adopting_.insert(adopting_.end(), request.what);
  const bool is_restore = request.source.IsNil();
  Task<absl::Status> adoption = sharing_.AdoptChecked(
      entry->name.table, entry->name.name,
      is_restore ? sstable::TokenIntervals{sstable::TokenInterval::All()} : TokensOfExport(*entry));
  if (is_restore)
    adoption = deps_.engine.change_logs().Load(entry->name.table, TokensOfExport(*entry),
                                               std::move(adoption));
  absl::Status status = co_await std::move(adoption);
  adopting_.erase(entry);
  adopted_.Pulse();
  co_return status;
}

Task<void> RangeFetcher::AwaitAdoptions(data::TableId table, sstable::TokenIntervals tokens) {
  const auto overlaps = [&](const RangeExport& what) {
    return what.name.table == table &&
           std::ranges::any_of(what.ranges, [&tokens](const data::TokenRange& range) {
             return !sstable::Intersection(tokens, sstable::IntervalOf(range)).empty();
           });
  };
  while (std::ranges::any_of(adopting_, overlaps)) co_await adopted_.Wait();
}

// On a background loop.
Task<absl::StatusOr<uint64_t>> RangeFetcher::Copy(const Request& request, ExportedFile file,
                                                  std::string directory, uint64_t file_id,
                                                  base::Loop* home) {
  THOLOS_CO_ASSIGN_OR_RETURN(
      const auto from,
      co_await sstable::SSTable::Open(std::make_unique<RemoteFile>(*this, request, file, *home),
                                      {.generation = file.generation,
                                       .written_as = file.written_as,
                                       .table = request.what.name.table,
                                       .load_filter = false}));
  const sstable::TokenInterval contents = sstable::ContentsOf(from->metadata());
  const bool whole =
      file.written_as == file.generation &&
      std::any_of(file.held.begin(), file.held.end(),
                  [&](const sstable::TokenInterval& held) { return held.Contains(contents); });
  if (whole) {
    THOLOS_CO_RETURN_IF_ERROR(co_await sstable::CopyWhole(deps_.fs, from, std::move(directory)));
    co_return from->metadata().statistics.rows;
  }
  sstable::WriterOptions output{.directory = std::move(directory),
                                .generation = file.generation,
                                .file_id = file_id,
                                .table = request.what.name.table};
  THOLOS_CO_ASSIGN_OR_RETURN(
      const sstable::TableMetadata copy,
      co_await sstable::CopySlice(deps_.fs, from, std::move(file.held), std::move(output)));
  co_return copy.statistics.rows;
}

// On shard 0.
Task<absl::StatusOr<std::string>> RangeFetcher::ReadPiece(const Request& request, RangeRead piece) {
  co_await base::SleepUntil(
      pace_.Take(deps_.clock.Now(), piece.length, MoveBytesPerSecond(sharing_.WritePressureNow())));
  BulkLink* const link = deps_.traffic == nullptr
                             ? nullptr
                             : deps_.traffic->LinkWith(BulkTraffic::Kind::kStream, request.from);
  if (link == nullptr) co_return co_await ReadWithRetries(request, std::move(piece));
  std::deque<absl::StatusOr<std::string>> parts;
  base::Scope reading;
  bool failed = false;
  for (const uint64_t end = piece.offset + piece.length; piece.offset < end;
       piece.offset += piece.length) {
    piece.length = std::min(end - piece.offset, link->message_bytes());
    parts.emplace_back(Stopped());
    if (!co_await link->Begin(piece.length, [&] { return failed || request.stop(); })) break;
    reading.SpawnNow(ReadPart(request, piece, *link, &parts.back(), &failed));
  }
  co_await reading.Stop();
  std::string bytes;
  for (const absl::StatusOr<std::string>& part : parts) {
    if (!part.ok()) co_return part.status();
    bytes += *part;
  }
  co_return bytes;
}

Task<void> RangeFetcher::ReadPart(const Request& request, RangeRead part, BulkLink& link,
                                  absl::StatusOr<std::string>* bytes, bool* failed) {
  const base::MonotonicTime sent = deps_.clock.Now();
  *bytes = co_await ReadWithRetries(request, part);
  *failed |= !bytes->ok();
  link.End(part.length, sent, bytes->status());
}

Task<absl::StatusOr<std::string>> RangeFetcher::ReadWithRetries(const Request& request,
                                                                RangeRead piece) {
  absl::StatusOr<std::string> bytes = absl::UnavailableError("not asked yet");
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    if (request.stop()) co_return Stopped();
    if (attempt > 0) co_await base::SleepFor(kRetry);
    bytes = co_await Ask(request, rpc::Verb::kRangeRead, Encode(piece), kReadTimeout);
    // A source that keeps to its limit holds nothing up.
    const bool is_paced = absl::IsResourceExhausted(bytes.status());
    NoteWait(request, is_paced ? absl::OkStatus() : bytes.status(), attempt);
    if (bytes.ok() || !MayPass(bytes.status())) break;
    if (is_paced) attempt = 0;
  }
  if (bytes.ok() && request.received != nullptr) *request.received += bytes->size();
  co_return bytes;
}

}  // namespace tholos::replica

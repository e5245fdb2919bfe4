#include "coordinator/read/read_indexed.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/async/when_all.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "coordinator/plan_again.h"
#include "coordinator/read/partial_page.h"
#include "coordinator/read/place_finder.h"
#include "coordinator/read/range_plan.h"
#include "coordinator/read/read.h"
#include "coordinator/read/read_many.h"
#include "coordinator/read/search_frontier.h"
#include "coordinator/requests.h"
#include "data/index_places.h"
#include "data/pages.h"
#include "data/partition_reader.h"

namespace tholos::coordinator {
namespace {

using base::Task;

constexpr size_t kPartitionsAtOnceMax = 64;
constexpr size_t kSlicesMax = 100;
// A request to an index costs about as much as this many of its postings.
constexpr size_t kPostingsOfRequest = 128;
constexpr size_t kPostingsOfSeek = 16;

class IndexedRead {
 public:
  IndexedRead(ShardContext& shard, AllShards shards, IndexCondition condition,
              data::ReadCommand command, RequestOptions options)
      : shard_(shard),
        shards_(std::move(shards)),
        condition_(std::move(condition)),
        command_(std::move(command)),
        options_(std::move(options)),
        reader_(shard),
        finder_(shard_, condition_, command_, options_) {}

  Task<absl::StatusOr<ReadPage>> Run() {
    const base::MonotonicTime start = shard_.clock.Now();
    half_ = start + (options_.deadline - start) / 2;
    int plans = 1;
    absl::Status status = co_await ReadOnce();
    while (IsPlanAgain(status) && plans++ < kPlansMax) status = co_await ReadOnce();
    // What was read before is an answer; the next page will say what is wrong. But the nearest rows have one page, and
    // the best may be among those that were not read.
    if (!status.ok() && (page_.empty() || is_near())) co_return status;
    if (!status.ok()) page_.next = after_;
    co_return std::move(page_);
  }

 private:
  // Places of one partition.
  struct Part {
    data::DecoratedKey key;
    bool continues = false;  // The part before it has the same partition.
    std::vector<data::Slice> slices;
    bool whole = false;  // all rows that the command selects
    data::Position last;
    // The later postings of the partition were dropped, because these reach per_partition_limit.
    bool cut = false;
  };

  // ---- 1. places ----

  Task<absl::Status> ReadOnce() { return is_near() ? ReadNearest() : ReadPieces(); }
  bool is_near() const { return !condition_.near.empty(); }

  // Those of one partition are one.
  absl::StatusOr<std::vector<ring::RangeReplicas>> PiecesOf(
      const ring::ClusterState& state, const std::optional<data::Position>& after) const {
    THOLOS_ASSIGN_OR_RETURN(const std::string keyspace, KeyspaceOf(state, command_.table));
    if (command_.key.has_value()) {
      const data::Token token = command_.key->token;
      return std::vector<ring::RangeReplicas>{{.range = {token - 1, token}}};
    }
    THOLOS_ASSIGN_OR_RETURN(const auto ranges, state.Ranges(keyspace));
    return RangePieces(ranges, command_.range, after);
  }

  Task<absl::Status> ReadNearest() {
    page_.partitions.clear();  // of a plan that was refused
    const ring::ClusterState::Ptr state = shard_.cluster.holder.Get();
    THOLOS_CO_ASSIGN_OR_RETURN(const auto pieces, PiecesOf(*state, std::nullopt));
    THOLOS_CO_ASSIGN_OR_RETURN(data::IndexMatches nearest,
                               co_await finder_.Nearest(*state, pieces));
    after_.reset();
    frontier_ = SearchFrontier::Of(state->schema(), command_.table, condition_, nearest);
    std::sort(
        nearest.places.begin(), nearest.places.end(),
        [](const data::Position& a, const data::Position& b) { return data::IsBehind(b, a); });
    nearest.places.erase(std::unique(nearest.places.begin(), nearest.places.end()),
                         nearest.places.end());
    std::vector<Part> parts;
    AddParts(std::move(nearest.places), &parts);
    THOLOS_CO_RETURN_IF_ERROR(co_await ReadParts(parts));
    page_.next = nearest.more ? after_ : std::nullopt;
    co_return absl::OkStatus();
  }

  // From `after_` on.
  Task<absl::Status> ReadPieces() {
    const ring::ClusterState::Ptr state = shard_.cluster.holder.Get();
    if (!after_.has_value()) after_ = command_.after;
    THOLOS_CO_ASSIGN_OR_RETURN(const auto pieces, PiecesOf(*state, after_));
    for (const ring::RangeReplicas& piece : pieces) {
      const bool inside =
          after_.has_value() && piece.range.Contains(after_->key.token) && !IsStartOfToken(*after_);
      std::optional<data::Position> after = inside ? after_ : std::nullopt;
      do {
        THOLOS_CO_ASSIGN_OR_RETURN(const std::vector<Part> parts,
                                   co_await FindParts(*state, piece, &after));
        THOLOS_CO_RETURN_IF_ERROR(co_await ReadParts(parts));
        if (page_.next.has_value()) co_return absl::OkStatus();
        if (after.has_value()) after_ = after;
        // Perhaps without a row.
        if (after.has_value() && shard_.clock.Now() >= half_) {
          page_.next = after_;
          co_return absl::OkStatus();
        }
      } while (after.has_value());
    }
    co_return absl::OkStatus();
  }

  // Moves `*after` behind the parts, or resets it at the end of the piece. Where partitions have far more postings than
  // per_partition_limit, it requests a few of each and seeks past the rest.
  Task<absl::StatusOr<std::vector<Part>>> FindParts(const ring::ClusterState& state,
                                                    const ring::RangeReplicas& piece,
                                                    std::optional<data::Position>* after) {
    const uint32_t wanted = command_.row_limit - rows_;
    std::vector<Part> parts;
    bool seeks = false;
    do {
      const auto postings = static_cast<uint32_t>(std::min(
          uint64_t{wanted}, (uint64_t{2} * command_.per_partition_limit) + spare_postings_));
      THOLOS_CO_ASSIGN_OR_RETURN(PlaceFinder::Batch batch,
                                 co_await finder_.Next(state, piece, std::move(*after), postings));
      if (batch.places.size() > wanted) {  // Other indexes have left more than was expected.
        batch.places.resize(wanted);
        batch.end = batch.places.back();
      }
      const size_t found = batch.places.size();
      const size_t dropped = AddParts(std::move(batch.places), &parts);
      *after = std::move(batch.end);
      const bool ends_in_cut =
          dropped > 0 && after->has_value() && (*after)->key == parts.back().key;
      if (ends_in_cut) (*after)->clustering.reset();
      seeks = ends_in_cut && dropped >= std::min(kPostingsOfRequest, found / 2);
      if (after->has_value())
        spare_postings_ = seeks ? kPostingsOfSeek : std::min<uint64_t>(4 * spare_postings_, wanted);
    } while (seeks && parts.size() < kPartitionsAtOnceMax &&
             parts.size() * command_.per_partition_limit < wanted && shard_.clock.Now() < half_);
    co_return parts;
  }

  // ---- 2. rows ----

  // Returns how many postings of the last partition it has dropped. REQUIRES: `places` begin behind the last partition of `*parts`.
  size_t AddParts(std::vector<data::Position> places, std::vector<Part>* parts) const {
    size_t postings = 0;  // of the last partition
    for (data::Position& place : places) {
      const bool same = !parts->empty() && parts->back().key == place.key;
      if (same && parts->back().whole) continue;
      postings = same ? postings + 1 : 1;
      if (postings > command_.per_partition_limit) {
        parts->back().cut = true;
        continue;
      }
      if (!same || parts->back().slices.size() == kSlicesMax)
        parts->push_back({.key = place.key, .continues = same});
      Part& part = parts->back();
      if (place.clustering.has_value()) {
        part.slices.push_back({*place.clustering, data::Behind(*place.clustering)});
      } else {
        part.whole = true;
        if (command_.key.has_value()) part.slices = command_.slices;
      }
      part.last = std::move(place);
    }
    return postings - std::min<size_t>(postings, command_.per_partition_limit);
  }

  data::ReadCommand CommandFor(const Part& part) const {
    data::ReadCommand command{.table = command_.table,
                              .key = part.key,
                              .slices = part.slices,
                              .reversed = command_.reversed,
                              .now_seconds = command_.now_seconds};
    if (command_.reversed && !part.whole) std::ranges::reverse(command.slices);
    if (!is_near()) {
      command.columns = command_.columns;
      command.elements = command_.elements;
    }
    // Rows that were found one by one are all wanted.
    if (part.whole && !is_near()) {
      command.row_limit = command_.row_limit - rows_;
      command.per_partition_limit = command_.per_partition_limit;
    }
    const bool inside = part.whole && after_.has_value() && after_->key == part.key;
    if (inside && !is_near()) command.after = after_;
    return command;
  }

  // Each on the shard that has its partition on this node, if it has it: there a row in memory is an answer at
  // once. A trace stays where it was begun.
  Task<std::vector<absl::StatusOr<ReadPage>>> ReadSideBySide(const std::vector<Part>& parts,
                                                             size_t first, size_t count) {
    RequestOptions options = options_;
    if (shard_.options.faults.Has("indexed_read_by_one"))
      options.consistency = ConsistencyLevel::kOne;
    options.ahead = true;
    const int shards = shards_.executor.shard_count();
    std::vector<std::vector<size_t>> chosen(static_cast<size_t>(shards));
    for (size_t i = first; i < first + count; ++i) {
      const int shard = options.trace != nullptr
                            ? shards_.executor.current_shard()
                            : shards_.executor.sharding().ShardOf(parts[i].key.token);
      chosen[static_cast<size_t>(shard)].push_back(i);
    }
    std::vector<Task<std::vector<absl::StatusOr<ReadPage>>>> reads;
    for (size_t shard = 0; shard < chosen.size(); ++shard) {
      if (chosen[shard].empty()) {
        reads.push_back(Task<std::vector<absl::StatusOr<ReadPage>>>::Ready({}));
        continue;
      }
      std::vector<data::ReadCommand> commands;
      for (const size_t i : chosen[shard]) {
        data::ReadCommand command = CommandFor(parts[i]);
        command.bytes_limit = command.bytes_max =
            std::min<uint64_t>(command_.bytes_limit / count, kRangeReadCost);
        commands.push_back(std::move(command));
      }
      const int there = static_cast<int>(shard);
      reads.push_back(base::RunOn(shards_.executor.shard(there),
                                  ReadThere(shards_.context(there), std::move(commands), options)));
    }
    std::vector<std::vector<absl::StatusOr<ReadPage>>> read =
        co_await base::WhenAll(std::move(reads));
    std::vector<absl::StatusOr<ReadPage>> pages(count, absl::UnknownError("not read"));
    for (size_t shard = 0; shard < chosen.size(); ++shard) {
      for (size_t i = 0; i < chosen[shard].size(); ++i) {
        pages[chosen[shard][i] - first] = std::move(read[shard][i]);
      }
    }
    co_return pages;
  }

  // A batch chooses its own byte limits, from the sizes of the table's recent reads. They must be within those of `commands`.
  static bool CanShareMessages(const ShardContext& shard,
                               const std::vector<data::ReadCommand>& commands,
                               const RequestOptions& options) {
    const data::ReadCommand& first = commands.front();
    const int64_t limit =
        ReadSizes::LimitFor(shard.reads.sizes.Expected(first.table, ReadSizes::Kind::kPartition),
                            Coordinator::kReadManyBytes);
    return commands.size() > 1 && CanBatchReads(options) &&
           std::cmp_less_equal(limit, first.bytes_max) &&
           std::ranges::none_of(commands, [](const auto& each) { return each.after.has_value(); });
  }

  static Task<std::vector<absl::StatusOr<ReadPage>>> ReadThere(
      ShardContext& shard, std::vector<data::ReadCommand> commands, RequestOptions options) {
    ReadPages pages;
    if (CanShareMessages(shard, commands, options)) {
      std::vector<KeyRead> batch;
      batch.reserve(commands.size());
      for (const data::ReadCommand& command : commands) batch.push_back({command});
      pages = co_await ReadInBatches(shard, std::move(batch), options);
    }
    Reader reader(shard);
    std::vector<Task<absl::StatusOr<ReadPage>>> reads;
    for (data::ReadCommand& command : std::span(commands).subspan(pages.size())) {
      reads.push_back(reader.Read(std::move(command), options));
    }
    std::ranges::move(co_await base::WhenAll(std::move(reads)), std::back_inserter(pages));
    // It is this shard's, and does not travel: these are small.
    for (absl::StatusOr<ReadPage>& page : pages) {
      if (page.ok()) page->room.reset();
    }
    co_return pages;
  }

  // Until the page is full; then it says where it ends.
  Task<absl::Status> ReadParts(const std::vector<Part>& parts) {
    size_t at_once = kPartitionsAtOnceMax;
    for (size_t done = 0; done < parts.size();) {
      const size_t count = std::min(at_once, parts.size() - done);
      std::vector<absl::StatusOr<ReadPage>> pages = co_await ReadSideBySide(parts, done, count);
      bool alone = false;
      for (absl::StatusOr<ReadPage>& page : pages) {
        THOLOS_CO_RETURN_IF_ERROR(page.status());
        // A page of a vector search cannot end inside a partition.
        alone = page->needed != 0 || (is_near() && page->next.has_value());
        if (alone) break;
        if (Append(*std::move(page), parts[done++])) co_return absl::OkStatus();
      }
      // Fewer partitions side by side have a larger share of a page each.
      at_once =
          alone ? std::max<size_t>(1, at_once / 4) : std::min(2 * at_once, kPartitionsAtOnceMax);
      if (!alone) continue;
      // Larger than its share. What was read behind it is read again: to keep it would be to hold
      // memory while this one waits for some.
      pages.clear();
      if (is_near()) {
        THOLOS_CO_RETURN_IF_ERROR(co_await ReadToItsEnd(parts[done++]));
        continue;
      }
      THOLOS_CO_ASSIGN_OR_RETURN(ReadPage page,
                                 co_await reader_.Read(CommandFor(parts[done]), options_));
      if (Append(std::move(page), parts[done++])) co_return absl::OkStatus();
    }
    co_return absl::OkStatus();
  }

  Task<absl::Status> ReadToItsEnd(const Part& part) {
    for (data::Pages pages(reader_, CommandFor(part), options_); pages.more();) {
      THOLOS_CO_ASSIGN_OR_RETURN(ReadPage page, co_await pages.Next());
      // The read memory that it holds would keep the next read of this loop waiting.
      page.room.reset();
      Append(std::move(page), part);
    }
    co_return absl::OkStatus();
  }

  bool HasLiveRow(const data::EncodedPartitions& one) const {
    data::PartitionReader rows(one, command_.now_seconds);
    return rows.NextPartition() && rows.NextLiveRow();
  }

  // Whether the page is full.
  bool Append(ReadPage read, const Part& part) {
    if (!part.continues) rows_before_partition_ = rows_;
    page_.tombstones += read.tombstones;
    page_.repaired += read.repaired;
    if (!read.encoded.empty() && (part.whole || HasLiveRow(read.encoded))) {
      rows_ += read.encoded.live_rows;
      bytes_ += read.answer_bytes;
      page_.encoded.Append(std::move(read.encoded));
    }
    for (data::Partition& partition : read.partitions) {
      if (frontier_.has_value() && !frontier_->KeepRowsWithin(&partition)) continue;
      // A static row alone is no row that was found.
      if (partition.rows.empty() && !part.whole) continue;
      rows_ += std::max<uint32_t>(1, static_cast<uint32_t>(partition.rows.size()));
      bytes_ += data::ApproximateBytes(partition);
      const bool same = !page_.partitions.empty() && page_.partitions.back().key == partition.key;
      if (options_.encoded) {
        page_.encoded.Append(partition);
      } else if (same) {
        std::move(partition.rows.begin(), partition.rows.end(),
                  std::back_inserter(page_.partitions.back().rows));
      } else {
        page_.partitions.push_back(std::move(partition));
      }
    }
    if (read.room != nullptr) rooms_->push_back(std::move(read.room));
    // A page ends where one of its partitions was read in part.
    const bool inside = read.next.has_value();
    after_ = inside ? std::move(read.next) : part.last;
    // Postings of deleted rows give fewer rows than the limit, and then the dropped ones are needed.
    const bool lacks_rows = part.cut &&
                            rows_ - rows_before_partition_ < command_.per_partition_limit &&
                            !shard_.options.faults.Has("cut_postings_trusted");
    const bool full = inside || lacks_rows || rows_ >= command_.row_limit ||
                      bytes_ >= command_.bytes_limit ||
                      page_.tombstones >= shard_.options.page_tombstones_max ||
                      shard_.clock.Now() >= half_ || !memory_.Hold(bytes_);
    page_.room = rooms_;
    // The nearest rows are all read: one that was left out could have been the best.
    if (is_near()) return false;
    if (full) page_.next = after_;
    return full;
  }

  ShardContext& shard_;
  const AllShards shards_;
  const IndexCondition condition_;
  const data::ReadCommand command_;
  const RequestOptions options_;
  Reader reader_;
  PlaceFinder finder_;
  base::MonotonicTime half_;
  // Up to here everything was read.
  std::optional<data::Position> after_;
  std::optional<SearchFrontier> frontier_;
  ReadPage page_;
  // What the rows of the page are charged (ReadPage::room).
  const std::shared_ptr<std::vector<std::shared_ptr<const void>>> rooms_ =
      std::make_shared<std::vector<std::shared_ptr<const void>>>();
  PartialPageMemory memory_{shard_.room.in_flight, kRangeReadCost};
  uint32_t rows_ = 0;
  uint32_t rows_before_partition_ = 0;  // The page had so many before its last partition.
  uint64_t spare_postings_ =
      kPostingsOfRequest;  // The next request is for so many beyond the limit.
  uint64_t bytes_ = 0;
};

}  // namespace

Task<absl::StatusOr<ReadPage>> ReadIndexed(ShardContext& shard, AllShards shards,
                                           IndexCondition condition, data::ReadCommand command,
                                           RequestOptions options) {
  const base::Gate::Holder inside = shard.work.requests.Enter();
  if (!inside) co_return Stopping();
  const auto cost = shard.room.in_flight.TryAcquire(kRangeReadCost);
  if (!cost) co_return base::Overloaded("too many bytes of requests in flight");
  if (command.now_seconds == 0) command.now_seconds = shard.clock.WallSeconds();
  options.deadline = EffectiveDeadline(shard, options.deadline);
  // A vector search looks at the rows that it has found.
  options.encoded = options.encoded && condition.near.empty();
  const base::MonotonicTime start = shard.clock.Now();
  const Finished finished{
      "indexed read", command.table, options.consistency, {}, options.statement};
  IndexedRead read(shard, std::move(shards), std::move(condition), std::move(command),
                   std::move(options));
  absl::StatusOr<ReadPage> page = co_await read.Run();
  Finished ended = finished;
  ended.took = shard.clock.Now() - start;
  shard.metrics.range_reads.Count(ended.level, ended.took, page.status());
  NoteIfSlow(shard, ended, page.status());
  co_return page;
}

}  // namespace tholos::coordinator

#include "repair/pass.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "base/async/when_all.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/codec.h"
#include "data/schema/tombstone_gc.h"
#include "repair/sketch.h"
#include "replica/decisions.h"
#include "rpc/verbs/repair.h"

namespace tholos::repair {
namespace {

constexpr absl::Duration kStepTime = absl::Seconds(20);
constexpr absl::Duration kAbortTime = absl::Seconds(2);
constexpr absl::Duration kRunTime = absl::Hours(1);
constexpr size_t kIntervalsPerPage = 256;
constexpr data::Token kLastToken = std::numeric_limits<data::Token>::max();

using Hashes = std::vector<uint64_t>;

// Joins intervals that have less than `share` of all tokens between them.
TokenSet JoinNeighbours(const TokenSet& tokens, double share) {
  TokenSet joined;
  for (const sstable::TokenInterval& next : tokens) {
    if (!joined.empty() && replica::ShareOf({{joined.back().last, next.first}}) < share) {
      joined.back().last = next.last;
    } else {
      joined.push_back(next);
    }
  }
  return joined;
}

struct Pushes {
  std::vector<std::string> items;  // for each replica; empty: it lacks nothing
  Totals totals;
};

// `differences[i]` has the hashes that only one of the initiator and replica i has. On a background loop.
base::Task<Pushes> PlanPushes(Page page, std::vector<data::Partition> fetched,
                              std::vector<Hashes> differences, PageEnd after, Step scan) {
  Pushes pushes{.items = std::vector<std::string>(differences.size())};
  if (!std::ranges::all_of(differences, &Hashes::empty)) {
    const absl::flat_hash_set<uint64_t> own(page.hashes.begin(), page.hashes.end());
    if (!fetched.empty()) {
      page.Merge(std::move(fetched));
      page.Hash(scan.session);
    }
    for (size_t i = 0; i < differences.size(); ++i) {
      const std::vector<data::Partition> lacking = page.Select([&](uint64_t hash) {
        return own.contains(hash) == std::ranges::binary_search(differences[i], hash);
      });
      pushes.totals.repaired += lacking.size();
      if (!lacking.empty()) pushes.items[i] = data::EncodePartitions(lacking);
    }
  }
  for (const data::Partition& partition : page.partitions) {
    const auto rows = std::ranges::count_if(
        partition.rows, [&scan](const data::Row& row) { return row.LiveAt(scan.began_seconds); });
    pushes.totals.rows += static_cast<uint64_t>(rows);
    if (rows > 0 && (!after.has_value() || after->key != partition.key)) ++pushes.totals.partitions;
  }
  co_return pushes;
}

base::Task<std::optional<Hashes>> Peel(const Page* page, std::string sketch, size_t cells) {
  co_return DifferenceOf(page->hashes, sketch, cells);
}

}  // namespace

class Initiator::Pass {
 public:
  Pass(Initiator& owner, const data::TableSchema& table, Care care, ring::ReplicaSet replicas,
       Step begin, Totals* totals)
      : owner_(owner),
        context_(owner.context_),
        keyspace_(table.keyspace),
        grace_seconds_(data::GraceSeconds(table)),
        care_(care),
        replicas_(std::move(replicas)),
        own_(static_cast<size_t>(std::ranges::find(replicas_, context_.self) - replicas_.begin())),
        begin_(std::move(begin)),
        totals_(totals) {}

  base::Task<absl::Status> Run(bool advances) {
    absl::Status status = co_await Begin();
    // A clock that is far behind would take the horizon back with it.
    if (status.ok() && owner_.ledger_.HorizonOf(latest_clock_) > began_seconds_) {
      advances = false;
      if (begin_.mode.scheduled)
        status = absl::FailedPreconditionError(
            "the clocks of the replicas differ by more than clock_skew_max");
    }
    if (status.ok() && !begin_.mode.preview) status = co_await DiscardStaleCopies();
    if (status.ok()) status = co_await CompareAll();
    const bool commits = status.ok() && !begin_.mode.preview;
    if (commits) {
      status = (co_await AskAll({.kind = Step::Kind::kCommit,
                                 .tokens = unrecoverable_,
                                 .began_seconds = began_seconds_,
                                 .amount = advances ? 1U : 0U}))
                   .status();
    }
    if (!commits || !status.ok()) (co_await AskAll({.kind = Step::Kind::kAbort})).IgnoreError();
    co_return status;
  }

 private:
  using Replies = absl::StatusOr<std::vector<Reply>>;

  base::Task<absl::StatusOr<Reply>> Ask(size_t replica, Step step) {
    step.session = begin_.session;
    step.number = ++steps_;
    return owner_.Ask(replicas_[replica], std::move(step), totals_);
  }

  // `steps` has one for each replica, or nothing. The replies of those that are not asked are empty.
  base::Task<Replies> AskEach(std::vector<std::optional<Step>> steps) {
    std::vector<base::Task<absl::StatusOr<Reply>>> asking;
    asking.reserve(steps.size());
    for (size_t i = 0; i < steps.size(); ++i) {
      asking.push_back(steps[i].has_value() ? Ask(i, *std::move(steps[i]))
                                            : base::Task<absl::StatusOr<Reply>>::Ready(Reply()));
    }
    std::vector<Reply> replies;
    for (absl::StatusOr<Reply>& reply : co_await base::WhenAll(std::move(asking))) {
      if (!reply.ok()) co_return reply.status();
      replies.push_back(*std::move(reply));
    }
    co_return replies;
  }
  base::Task<Replies> AskAll(const Step& step) {
    return AskEach(std::vector<std::optional<Step>>(asked_, step));
  }

  base::Task<absl::Status> Begin() {
    for (const ring::NodeId& replica : replicas_) {
      begin_.target = replica;
      THOLOS_CO_ASSIGN_OR_RETURN(Reply reply, co_await Ask(asked_++, begin_));
      began_seconds_ = std::min(began_seconds_, reply.now_seconds);
      latest_clock_ = std::max(latest_clock_, reply.now_seconds);
      begun_.push_back(std::move(reply));
    }
    co_return absl::OkStatus();
  }

  // Returns the wall second before which the other replicas may have purged tombstones that replica i
  // lacks. If they have seen other passes than it has, those may have brought it tombstones of any age.
  int64_t PurgedBefore(size_t i) const {
    if (care_ != Care::kFull) return latest_clock_ - absl::ToInt64Seconds(replica::kOpenMax);
    const auto has_same_passes = [&](const Reply& other) {
      return other.checksum == begun_[i].checksum;
    };
    if (!std::ranges::all_of(begun_, has_same_passes)) return std::numeric_limits<int64_t>::max();
    return begun_[i].horizon_max_seconds;
  }

  // Tombstones from before this second are on all replicas or purged, and are not compared.
  int64_t CutOff() const {
    if (context_.faults.Has("tombstones_not_compared")) return std::numeric_limits<int64_t>::max();
    if (care_ != Care::kFull) return began_seconds_ - grace_seconds_;
    return std::min(std::ranges::min(begun_, {}, &Reply::horizon_min_seconds).horizon_min_seconds,
                    began_seconds_ - grace_seconds_);
  }

  // Where every replica has lost data, none has a better copy, and all are merged.
  base::Task<absl::Status> DiscardStaleCopies() {
    if (context_.faults.Has("stale_copy_merged")) co_return absl::OkStatus();
    TokenSet intact;
    for (size_t i = 0; i < begun_.size(); ++i) {
      if (!context_.is_unstreamed(replicas_[i], keyspace_))
        intact = replica::Union(intact, replica::Minus(begin_.tokens, begun_[i].gaps));
    }
    if (care_ == Care::kFull) unrecoverable_ = replica::Minus(begin_.tokens, intact);
    std::vector<std::optional<Step>> steps(replicas_.size());
    for (size_t i = 0; i < steps.size(); ++i) {
      if (begun_[i].gaps.empty()) continue;
      steps[i] = {
          .kind = Step::Kind::kDiscard, .tokens = intact, .cut_off_seconds = PurgedBefore(i)};
    }
    co_return (co_await AskEach(std::move(steps))).status();
  }

  TokenSet TokensToCompare() const {
    if (begin_.mode.full) return begin_.tokens;
    TokenSet tokens;
    uint64_t table_bytes = 1;
    for (size_t i = 0; i < begun_.size(); ++i) {
      if (i == own_ || !context_.faults.Has("peers_marks_ignored"))
        tokens = replica::Union(tokens, begun_[i].tokens);
      table_bytes = std::max(table_bytes, begun_[i].bytes);
    }
    const double skipped =
        static_cast<double>(context_.options.skip_bytes_min) / static_cast<double>(table_bytes);
    return replica::Common(JoinNeighbours(tokens, skipped), begin_.tokens);
  }

  // A request may wait behind a page, so a throttled pass takes small ones. They grow where round trips
  // would keep the pass below its rate. At a very low rate they shrink, or the pauses would end the sessions.
  uint64_t PageBytes(absl::Duration fastest_page) const {
    const uint64_t rate = begin_.mode.bytes_per_second;
    if (rate == 0) return context_.options.page_bytes;
    const double for_rate =
        std::max(static_cast<double>(rate) * absl::ToDoubleSeconds(fastest_page),
                 static_cast<double>(context_.options.throttled_page_bytes));
    return static_cast<uint64_t>(std::min({for_rate, 4.0 * static_cast<double>(rate),
                                           static_cast<double>(context_.options.page_bytes)}));
  }

  base::Task<absl::Status> CompareAll() {
    const uint64_t rate = begin_.mode.bytes_per_second;
    Step scan{.kind = Step::Kind::kScan,
              .session = begin_.session,
              .began_seconds = began_seconds_,
              .cut_off_seconds = CutOff()};
    std::optional<absl::Duration> fastest_page;
    for (TokenSet left = TokensToCompare(); !left.empty();) {
      const base::MonotonicTime start = context_.clock.Now();
      scan.amount = PageBytes(fastest_page.value_or(absl::ZeroDuration()));
      scan.tokens.assign(left.begin(), left.begin() + std::min(left.size(), kIntervalsPerPage));
      THOLOS_CO_ASSIGN_OR_RETURN(const std::vector<Reply> pages, co_await ScanAll(scan));
      THOLOS_CO_RETURN_IF_ERROR(co_await Reconcile(scan, pages));
      scan.after = pages[own_].end;
      left = scan.after.has_value() ? replica::Common(left, {{scan.after->key.token, kLastToken}})
                                    : replica::Minus(left, scan.tokens);
      const uint64_t bytes = std::ranges::max(pages, {}, &Reply::bytes).bytes;
      totals_->bytes_read += bytes;
      if (rate == 0 || left.empty()) continue;
      const absl::Duration took = context_.clock.Now() - start;
      fastest_page = std::min(took, fastest_page.value_or(took));
      const absl::Duration due =
          absl::Seconds(1) * (static_cast<double>(bytes) / static_cast<double>(rate));
      co_await context_.Sleep(std::min(due, absl::Seconds(10)) - took);
    }
    co_return absl::OkStatus();
  }

  // The initiator's page sets the end. A replica that has much more ends earlier, and all follow it.
  base::Task<Replies> ScanAll(Step scan) {
    THOLOS_CO_ASSIGN_OR_RETURN(Reply own, co_await Ask(own_, scan));
    scan.end = own.end;
    scan.amount += scan.amount / 4;
    if (scan.end.has_value())
      scan.tokens = replica::Common(scan.tokens, {{data::kMinToken, scan.end->key.token}});
    std::vector<std::optional<Step>> steps(replicas_.size(), scan);
    steps[own_].reset();
    THOLOS_CO_ASSIGN_OR_RETURN(std::vector<Reply> pages, co_await AskEach(std::move(steps)));
    pages[own_] = std::move(own);

    const PageEnd end = std::ranges::min(pages, EndsBefore, &Reply::end).end;
    for (size_t i = 0; i < pages.size(); ++i) {
      if (pages[i].end == end) continue;
      const uint64_t bytes = pages[i].bytes;
      THOLOS_CO_ASSIGN_OR_RETURN(pages[i],
                                 co_await Ask(i, {.kind = Step::Kind::kTrim, .end = end}));
      pages[i].bytes = bytes;
    }
    co_return pages;
  }

  // Missing rows show in the counts. Changed rows do not, so the sketch grows until it suffices.
  base::Task<absl::StatusOr<Hashes>> DifferenceTo(size_t replica, const Page* page,
                                                  uint64_t count) {
    const uint64_t own = page->hashes.size();
    for (uint64_t expected = std::max(own, count) - std::min(own, count);;
         expected = 2 * expected + 16) {
      size_t cells = CellsFor(expected);
      if (cells * kSketchCellBytes >= count * sizeof(uint64_t)) cells = 0;
      THOLOS_CO_ASSIGN_OR_RETURN(
          Reply reply, co_await Ask(replica, {.kind = Step::Kind::kSketch, .amount = cells}));
      std::optional<Hashes> difference = co_await base::RunOn(
          context_.executor.background(), Peel(page, std::move(reply.payload), cells));
      if (difference.has_value()) co_return *std::move(difference);
      if (cells == 0) co_return absl::DataLossError("malformed list of hashes");
    }
  }

  base::Task<absl::Status> Reconcile(Step scan, std::vector<Reply> pages) {
    Page page = owner_.participant_.TakePage(begin_.session);
    if (page.checksum != pages[own_].checksum || page.hashes.size() != pages[own_].count)
      co_return absl::AbortedError("the repair session has ended");
    std::vector<Hashes> differences(replicas_.size());
    std::vector<data::Partition> fetched;
    absl::flat_hash_set<uint64_t> known;
    for (size_t i = 0; i < pages.size(); ++i) {
      const auto is_equal = [&](size_t other) {
        return pages[other].count == pages[i].count && pages[other].checksum == pages[i].checksum;
      };
      if (is_equal(own_)) continue;
      size_t twin = 0;
      while (!is_equal(twin)) ++twin;
      if (twin < i) {
        differences[i] = differences[twin];
        continue;
      }
      THOLOS_CO_ASSIGN_OR_RETURN(differences[i], co_await DifferenceTo(i, &page, pages[i].count));
      if (known.empty()) known.insert(page.hashes.begin(), page.hashes.end());
      Step fetch{.kind = Step::Kind::kFetch};
      for (const uint64_t hash : differences[i])
        if (known.insert(hash).second) fetch.hashes.push_back(hash);
      if (fetch.hashes.empty()) continue;
      THOLOS_CO_ASSIGN_OR_RETURN(const Reply reply, co_await Ask(i, std::move(fetch)));
      THOLOS_CO_ASSIGN_OR_RETURN(auto items, data::DecodePartitions(reply.payload));
      std::ranges::move(items, std::back_inserter(fetched));
    }

    Pushes pushes = co_await base::RunOn(
        context_.executor.background(),
        PlanPushes(std::move(page), std::move(fetched), std::move(differences), scan.after, scan));
    *totals_ += pushes.totals;
    std::vector<std::optional<Step>> steps(replicas_.size());
    for (size_t i = 0; i < steps.size() && !begin_.mode.preview; ++i) {
      if (pushes.items[i].empty() || (care_ != Care::kFull && begun_[i].gaps.empty())) continue;
      steps[i] = {.kind = Step::Kind::kPush, .items = std::move(pushes.items[i])};
    }
    co_return (co_await AskEach(std::move(steps))).status();
  }

  Initiator& owner_;
  Context& context_;
  const std::string keyspace_;
  const int64_t grace_seconds_;
  const Care care_;
  const ring::ReplicaSet replicas_;
  const size_t own_;  // This node's index in `replicas_`.
  Step begin_;
  Totals* const totals_;

  size_t asked_ = 0;  // So many replicas may have begun the session.
  uint64_t steps_ = 0;
  std::vector<Reply> begun_;
  TokenSet unrecoverable_;  // No replica is intact there.
  // The earliest of the replicas' clocks. One that is ahead would put the horizon into the future.
  int64_t began_seconds_ = std::numeric_limits<int64_t>::max();
  int64_t latest_clock_ = kNever;
};

Initiator::Initiator(Context& context, Ledger& ledger, Participant& participant)
    : context_(context),
      ledger_(ledger),
      participant_(participant),
      last_session_(context.random.Stream("repair").Next() << 32),
      passes_(context.metrics.AddCounter("tholos_repair_sessions_total",
                                         "Repair sessions that this node has completed")),
      failed_passes_(context.metrics.AddCounter(
          "tholos_repair_failed_sessions_total",
          "Repair sessions of this node that failed, other than by meeting another one")),
      moved_bytes_(context.metrics.AddCounter(
          "tholos_repair_moved_bytes_total",
          "Bytes of hashes and rows that this node's repair sessions have sent and received")) {}

base::Task<absl::StatusOr<Reply>> Initiator::Ask(ring::NodeId node, Step step, Totals* totals) {
  if (node == context_.self) co_return co_await participant_.Handle(std::move(step));
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  const ring::NodeInfo* const info = state->Find(node);
  if (info == nullptr) co_return absl::AbortedError("the ring has changed");
  const absl::Duration time = step.kind == Step::Kind::kRun     ? kRunTime
                              : step.kind == Step::Kind::kAbort ? kAbortTime
                                                                : kStepTime;
  std::string body = Encode(step);
  uint64_t bytes = body.size();
  const absl::StatusOr<std::string> answer = co_await context_.transport.Call(
      {.to = info->internode, .verb = rpc::kRepairVerb, .body = std::move(body)},
      context_.clock.Now() + time);
  if (!answer.ok()) {
    co_return absl::Status(answer.status().code(),
                           base::StrCat("node ", info->internode.ToString(), ": ",
                                        base::ToStd(answer.status().message())));
  }
  bytes += answer->size();
  totals->bytes_moved += bytes;
  moved_bytes_.Add(bytes);
  co_return DecodeReply(*answer);
}

absl::Status Initiator::CheckReplicas(const ring::ClusterState& state, const Group& group) const {
  if (state.transition().format_level < ring::kGenerationsLevel)
    return absl::FailedPreconditionError("nodes of an older release are in the cluster");
  for (const ring::NodeId& node : group.replicas) {
    if (node == context_.self || context_.liveness.IsAlive(node) || context_.is_lost(node) ||
        context_.faults.Has("horizon_early")) {
      continue;
    }
    return absl::UnavailableError(base::StrCat("repair needs all replicas, and node ",
                                               state.Find(node)->internode.ToString(), " is down"));
  }
  return absl::OkStatus();
}

base::Task<absl::Status> Initiator::RepairSome(data::TableId table, Mode mode, TokenSet* tokens,
                                               Totals* totals) {
  const uint64_t table_bytes = co_await participant_.BytesOfAllTokens(table);
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  const auto schema = state->schema().FindTable(table);
  if (schema == nullptr) co_return absl::NotFoundError("the table was dropped or truncated");
  const auto groups = ledger_.Groups(*state, schema->keyspace);
  const auto group = std::ranges::find_if(*groups, [tokens](const Group& each) {
    return !replica::Common(each.tokens, *tokens).empty();
  });
  ring::ReplicaSet replicas = group == groups->end() ? ring::ReplicaSet() : group->replicas;
  if (!replicas.empty()) THOLOS_CO_RETURN_IF_ERROR(CheckReplicas(*state, *group));
  std::erase_if(replicas, [this](const ring::NodeId& node) {
    return node != context_.self && !context_.liveness.IsAlive(node);
  });
  if (replicas.empty()) {
    *tokens = group == groups->end() ? TokenSet() : replica::Minus(*tokens, group->tokens);
    co_return absl::OkStatus();
  }

  Step begin{.session = ++last_session_,
             .initiator = context_.self,
             .table = table,
             .ring_epoch = state->transition().epoch,
             .mode = mode,
             .tokens = replica::Common(group->tokens, *tokens)};
  if (!group->Has(context_.self)) {
    begin.kind = Step::Kind::kRun;
    begin.target = replicas.front();
    THOLOS_CO_ASSIGN_OR_RETURN(const Reply reply, co_await Ask(begin.target, begin, totals));
    *totals += reply.totals;
    *tokens = replica::Minus(*tokens, replica::Minus(begin.tokens, reply.tokens));
    co_return absl::OkStatus();
  }
  begin.tokens = FirstTokens(begin.tokens, static_cast<double>(context_.options.session_bytes) /
                                               static_cast<double>(table_bytes + 1));
  const Care care = CareOf(*state, *schema);
  const bool all_take_part =
      replicas.size() == group->replicas.size() || context_.faults.Has("horizon_early");
  const bool advances = care == Care::kFull && !group->changing && all_take_part;
  Pass pass(*this, *schema, care, std::move(replicas), begin, totals);
  const absl::Status status = co_await pass.Run(advances);
  if (status.ok()) {
    passes_.Add();
    *tokens = replica::Minus(*tokens, begin.tokens);
  } else if (!absl::IsAborted(status)) {
    failed_passes_.Add();
  }
  co_return status;
}

base::Task<absl::StatusOr<std::string>> Initiator::Answer(rpc::Incoming message) {
  THOLOS_CO_ASSIGN_OR_RETURN(Step step, DecodeStep(message.body));
  Reply reply;
  if (step.kind != Step::Kind::kRun) {
    THOLOS_CO_ASSIGN_OR_RETURN(reply, co_await participant_.Handle(std::move(step)));
    co_return Encode(reply);
  }
  // With the same ring this node holds the tokens, so the request is never passed on in a circle.
  const ring::ClusterState::Ptr state = context_.cluster.Get();
  if (step.target != context_.self || step.ring_epoch != state->transition().epoch ||
      state->epoch() < message.epoch) {
    co_return absl::AbortedError("the ring has changed");
  }
  reply.tokens = std::move(step.tokens);
  THOLOS_CO_RETURN_IF_ERROR(
      co_await RepairSome(step.table, step.mode, &reply.tokens, &reply.totals));
  co_return Encode(reply);
}

}  // namespace tholos::repair

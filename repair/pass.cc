#include "repair/pass.h"

#include <algorithm>
#include <array>
#include <limits>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "base/async/when_all.h"
#include "base/check.h"
#include "base/rate_limiter.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/codec.h"
#include "data/schema/tombstone_gc.h"
#include "repair/plan.h"
#include "repair/sketch.h"
#include "replica/decisions.h"

namespace tholos::repair {
namespace {

constexpr absl::Duration kDistantFrom = absl::Milliseconds(20);
constexpr uint64_t kPagesPerDigest = 16;
constexpr size_t kIntervalsPerPage = 256;
constexpr data::Token kLastToken = std::numeric_limits<data::Token>::max();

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

using Pushes = std::vector<std::vector<std::string>>;  // the messages for each replica

// These run on a background loop.
// A row goes first to the replicas that are intact at its token. A suspect one records no arrival for it, because they have it.
base::Task<Plan> PlanAndEncode(Comparison comparison, std::array<Pushes, 2>* stages) {
  const std::vector<TokenSet> suspect = comparison.suspect;
  Plan plan = PlanPushes(std::move(comparison));
  for (size_t i = 0; i < suspect.size(); ++i) {
    std::array<std::vector<data::Partition>, 2> parts;
    for (data::Partition& partition : std::exchange(plan.lacking[i], {})) {
      const bool fills_gap = replica::Contains(suspect[i], partition.key.token);
      parts[fills_gap ? 1 : 0].push_back(std::move(partition));
    }
    for (const size_t stage : {0, 1})
      (*stages)[stage].push_back(EncodeInParts(std::move(parts[stage]), kItemBytesMax));
  }
  co_return plan;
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
        totals_(totals) {
    THOLOS_CHECK(own_ < replicas_.size() && std::ranges::is_sorted(replicas_))
        << "a replica initiates, and all sessions begin in one order";
  }

  base::Task<absl::Status> Run(const Group& group, bool advances) {
    absl::Status status = co_await Begin();
    // A clock that is far behind would take the horizon back with it.
    if (status.ok() && owner_.ledger_.HorizonOf(latest_clock_) > began_seconds_) {
      advances = false;
      if (begin_.mode.scheduled)
        status = absl::FailedPreconditionError(
            "the clocks of the replicas differ by more than clock_skew_max");
    }
    if (status.ok()) status = co_await CompareAll();
    const bool commits = status.ok() && !begin_.mode.preview;
    if (commits) {
      status = (co_await AskAll({.kind = Step::Kind::kCommit,
                                 .tokens = Unrecoverable(group),
                                 .began_seconds = began_seconds_,
                                 .amount = advances ? 1U : 0U,
                                 .items = EncodePassMarks(
                                     marks_.size() == replicas_.size() ? marks_ : PassMarks())}))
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
      const base::MonotonicTime sent = context_.clock.Now();
      THOLOS_CO_ASSIGN_OR_RETURN(Reply reply, co_await Ask(asked_++, begin_));
      has_distant_replica_ |= context_.clock.Now() - sent >= kDistantFrom;
      began_seconds_ = std::min(began_seconds_, reply.now_seconds);
      latest_clock_ = std::max(latest_clock_, reply.now_seconds);
      THOLOS_CO_ASSIGN_OR_RETURN(Standing standing, StandingIn(reply));
      if (context_.is_unstreamed(replica, keyspace_))
        standing.intact_since = standing.proofs.times = {};
      standing.node = replica;
      if (reply.count != 0) marks_[replica] = static_cast<int64_t>(reply.count - 1);
      proven_before_seconds_ = std::max(proven_before_seconds_, reply.horizon_max_seconds);
      standings_.push_back(std::move(standing));
      begun_.push_back(std::move(reply));
    }
    co_return absl::OkStatus();
  }

  // Outside a healing pass no replica has a gap.
  absl::StatusOr<Standing> StandingIn(const Reply& begun) const {
    if (!begun.payload.empty()) return DecodeStanding(begun.payload);
    Standing standing{.arrivals = {UnknownArrivals(kUnlimited)}};
    standing.intact_since.Set(begin_.tokens,
                              begun.horizon_min_seconds + context_.state.lag_seconds());
    return standing;
  }

  // Tombstones from before this second are on all replicas or purged, and are not compared.
  int64_t CutOff() const {
    if (context_.faults.Has("tombstones_not_compared")) return std::numeric_limits<int64_t>::max();
    if (care_ != Care::kFull) return began_seconds_ - grace_seconds_;
    return std::min(std::ranges::min(begun_, {}, &Reply::horizon_min_seconds).horizon_min_seconds,
                    began_seconds_ - grace_seconds_);
  }

  TokenSet IntactTokens() const {
    TokenSet intact;
    for (size_t i = 0; i < standings_.size(); ++i) {
      if (!context_.is_unstreamed(replicas_[i], keyspace_))
        intact = replica::Union(intact, replica::Minus(begin_.tokens, standings_[i].suspect));
    }
    return intact;
  }

  // Rows may be lost where no replica is intact, and where a quorum has lost writes that no pass had spread.
  // In Paxos state, that can be a commit whose writes are not complete.
  TokenSet Unrecoverable(const Group& group) const {
    if (!begin_.mode.heals) return {};
    const ring::ClusterState::Ptr state = context_.cluster.Get();
    std::map<std::string, std::vector<TokenSet>> losses;  // by datacenter; "": in all of them
    for (const ring::NodeId& node : group.replicas) {
      const auto i = static_cast<size_t>(std::ranges::find(replicas_, node) - replicas_.begin());
      TokenSet lost = begin_.tokens;
      if (i < replicas_.size()) {
        lost = standings_[i].suspect;
        if (care_ != Care::kFull && standings_[i].lost_until_seconds == kNever) lost.clear();
        for (const Standing& other : standings_)
          lost = replica::Minus(
              lost, other.intact_since.Outside(lost, kNever, standings_[i].lost_until_seconds));
      }
      losses[""].push_back(lost);
      if (const ring::NodeInfo* info = state->Find(node)) losses[info->datacenter].push_back(lost);
    }
    TokenSet tokens = replica::Minus(begin_.tokens, IntactTokens());
    for (const auto& [datacenter, sets] : losses)
      if (sets.size() > 1)
        tokens = replica::Union(tokens, replica::InAtLeast(sets.size() / 2 + 1, sets));
    return tokens;
  }

  std::optional<StaleRule> RuleForStaleValues() const {
    if (std::ranges::all_of(standings_, &TokenSet::empty, &Standing::suspect) ||
        context_.faults.Has("stale_copy_merged")) {
      return std::nullopt;
    }
    const auto was_on_intact_replica = [this, intact = IntactTokens()](size_t holder,
                                                                       const ValueId& value) {
      if (!replica::Contains(intact, value.token)) return false;
      // Paxos state has no passes. Its timestamps are ballots, and no proposer uses one of this age.
      if (care_ != Care::kFull)
        return replica::IsBefore(value.timestamp,
                                 began_seconds_ - absl::ToInt64Seconds(replica::kOpenMax));
      return context_.faults.Has("unshared_rows_dropped") ||
             WasOnIntactReplica(standings_, context_.state.lag_seconds(), holder, value);
    };
    return StaleRule{was_on_intact_replica, began_seconds_, care_ == Care::kFull};
  }

  TokenSet TokensToCompare() const {
    // Marks count from a replica's last pass, so they suffice only if all have seen the same passes.
    const bool same_passes =
        std::ranges::count(begun_, begun_[own_].checksum, &Reply::checksum) == std::ssize(begun_);
    if (begin_.mode.full ||
        (!same_passes && !begin_.mode.heals && !context_.faults.Has("marks_trusted")))
      return begin_.tokens;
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
  uint64_t PageBytes() const {
    if (begin_.mode.bytes_per_second == 0) return context_.options.page_bytes;
    const double rate = expansion_ * static_cast<double>(begin_.mode.bytes_per_second);
    const double for_rate =
        std::max(rate * absl::ToDoubleSeconds(fastest_page_.value_or(absl::ZeroDuration())),
                 static_cast<double>(context_.options.throttled_page_bytes));
    return static_cast<uint64_t>(
        std::min({for_rate, 4 * rate, static_cast<double>(context_.options.page_bytes)}));
  }

  Step ScanStep(Step::Kind kind) const {
    return {.kind = kind,
            .session = begin_.session,
            .began_seconds = began_seconds_,
            .cut_off_seconds = std::max(CutOff(), kLongAgoSeconds + 1)};
  }

  base::Task<void> KeepRate(uint64_t bytes, base::MonotonicTime start) {
    if (begin_.mode.bytes_per_second == 0) co_return;
    const base::MonotonicTime due = pace_.Take(start, bytes, begin_.mode.bytes_per_second);
    co_await context_.runner.SleepUntil(std::min(due, start + absl::Seconds(10)));
  }

  // A page for each round trip is too slow between datacenters. There, one round trip first compares a span of many pages. A span
  // that differs is read twice, so the spans shrink while they do.
  base::Task<absl::Status> CompareAll() {
    TokenSet left = TokensToCompare();
    const auto table_bytes = static_cast<double>(std::ranges::max(begun_, {}, &Reply::bytes).bytes);
    const uint64_t span_min = context_.options.throttled_page_bytes;
    uint64_t span_max = kPagesPerDigest * context_.options.page_bytes;
    if (begin_.mode.bytes_per_second != 0)
      span_max = std::min(span_max, begin_.mode.bytes_per_second);
    const bool digests = has_distant_replica_ && !begin_.mode.heals;
    for (uint64_t span = span_max;
         digests && span >= span_min &&
         replica::ShareOf(left) * table_bytes >= static_cast<double>(span_min);) {
      const TokenSet tokens = FirstTokens(left, static_cast<double>(span) / table_bytes);
      THOLOS_CO_ASSIGN_OR_RETURN(const bool equal, co_await CompareDigests(tokens));
      if (!equal) THOLOS_CO_RETURN_IF_ERROR(co_await ComparePages(tokens));
      span = equal ? std::min(2 * span, span_max) : span / 4;
      left = replica::Minus(left, tokens);
    }
    co_return co_await ComparePages(std::move(left));
  }

  base::Task<absl::StatusOr<bool>> CompareDigests(TokenSet tokens) {
    const base::MonotonicTime start = context_.clock.Now();
    Step digest = ScanStep(Step::Kind::kDigest);
    digest.tokens = std::move(tokens);
    digest.amount =
        std::min(4 * context_.options.throttled_page_bytes, context_.options.page_bytes);
    THOLOS_CO_ASSIGN_OR_RETURN(const std::vector<Reply> replies, co_await AskAll(digest));
    const Reply& own = replies[own_];
    const bool equal = std::ranges::all_of(replies, [&own](const Reply& reply) {
      return !reply.end.has_value() && reply.count == own.count && reply.checksum == own.checksum;
    });
    if (equal) *totals_ += own.totals;
    const uint64_t bytes = std::ranges::max(replies, {}, &Reply::bytes).bytes;
    totals_->bytes_read += bytes;
    co_await KeepRate(bytes, start);
    co_return equal;
  }

  base::Task<absl::Status> ComparePages(TokenSet left) {
    for (Step scan = ScanStep(Step::Kind::kScan); !left.empty();) {
      const base::MonotonicTime start = context_.clock.Now();
      scan.amount = PageBytes();
      scan.tokens.assign(left.begin(), left.begin() + std::min(left.size(), kIntervalsPerPage));
      THOLOS_CO_ASSIGN_OR_RETURN(const std::vector<Reply> pages, co_await ScanAll(scan));
      THOLOS_CO_RETURN_IF_ERROR(co_await Reconcile(scan, pages));
      scan.after = pages[own_].end;
      left = scan.after.has_value() ? replica::Common(left, {{scan.after->key.token, kLastToken}})
                                    : replica::Minus(left, scan.tokens);
      const uint64_t bytes = std::ranges::max(pages, {}, &Reply::bytes).bytes;
      totals_->bytes_read += bytes;
      if (left.empty()) break;
      const absl::Duration took = context_.clock.Now() - start;
      fastest_page_ = std::min(took, fastest_page_.value_or(took));
      if (scan.after.has_value())
        expansion_ =
            std::max(1.0, static_cast<double>(scan.amount) / static_cast<double>(bytes + 1));
      co_await KeepRate(bytes, start);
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
      if (!pages[i].payload.empty()) {
        THOLOS_CO_ASSIGN_OR_RETURN(Standing now, DecodeStanding(pages[i].payload));
        standings_[i].arrivals = std::move(now.arrivals);
        standings_[i].starts = std::move(now.starts);
      }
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

  void WarnOfDoubt() {
    const auto table = context_.cluster.Get()->schema().FindTable(begin_.table);
    if (care_ != Care::kFull || table == nullptr || std::exchange(warned_of_doubt_, true)) return;
    context_.log.Warning(
        "repair",
        base::StrCat("only replicas that have lost data have some rows of ", table->QualifiedName(),
                     " in the token ranges ", replica::DescribeTokens(begin_.tokens),
                     ". These rows are kept, although they may have been deleted"));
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
      THOLOS_CO_ASSIGN_OR_RETURN(auto items, co_await Fetch(i, std::move(fetch)));
      std::ranges::move(items, std::back_inserter(fetched));
    }

    Comparison comparison{
        std::move(scan),     std::move(page), std::move(fetched), std::move(differences), {},
        RuleForStaleValues()};
    for (const Standing& standing : standings_) comparison.suspect.push_back(standing.suspect);
    comparison.purged_before_seconds =
        std::min(began_seconds_ - grace_seconds_, owner_.ledger_.HorizonOf(began_seconds_));
    std::array<Pushes, 2> stages;
    const Plan plan = co_await base::RunOn(context_.executor.background(),
                                           PlanAndEncode(std::move(comparison), &stages));
    *totals_ += plan.totals;
    if (begin_.mode.preview) co_return absl::OkStatus();
    if (plan.kept_in_doubt > 0) WarnOfDoubt();

    if (plan.drops) THOLOS_CO_RETURN_IF_ERROR(co_await SnapshotHolders(stages));
    // A tombstone that was too old to be compared shadows what was pushed, so all replicas need it again.
    std::vector<std::string> tombstones;
    for (Pushes& stage : stages) {
      THOLOS_CO_ASSIGN_OR_RETURN(const std::vector<Reply> pushed,
                                 co_await Push(std::move(stage), plan.drops));
      for (const Reply& reply : pushed)
        if (!reply.payload.empty()) tombstones.push_back(reply.payload);
    }
    co_return (co_await Push(Pushes(replicas_.size(), tombstones), /*drops=*/false)).status();
  }

  // Once an intact replica has a tombstone for a stale value, any pass spreads it. So the holders take their snapshots first.
  base::Task<absl::Status> SnapshotHolders(const std::array<Pushes, 2>& stages) {
    if (std::ranges::all_of(stages[0], [](const auto& messages) { return messages.empty(); }))
      co_return absl::OkStatus();
    Pushes nothing(replicas_.size());
    for (size_t i = 0; i < replicas_.size(); ++i)
      if (!stages[1][i].empty()) nothing[i] = {data::EncodePartitions({})};
    co_return (co_await Push(std::move(nothing), /*drops=*/true)).status();
  }

  base::Task<absl::StatusOr<std::vector<data::Partition>>> Fetch(size_t replica, Step fetch) {
    for (std::string bytes;;) {
      fetch.amount = bytes.size() + 1;
      THOLOS_CO_ASSIGN_OR_RETURN(const Reply reply, co_await Ask(replica, fetch));
      bytes += reply.payload;
      if (reply.payload.empty() || bytes.size() >= reply.count)
        co_return data::DecodePartitions(bytes);
    }
  }

  base::Task<Replies> Push(Pushes items, bool drops) {
    std::vector<Reply> all;
    for (size_t round = 0;; ++round) {
      std::vector<Initiator::Push> pushes;
      ++steps_;
      for (size_t i = 0; i < replicas_.size(); ++i) {
        if (round >= items[i].size() || (care_ != Care::kFull && begun_[i].gaps.empty())) continue;
        const bool drops_here = drops && care_ == Care::kFull && !standings_[i].suspect.empty();
        pushes.push_back({{replicas_[i]},
                          {.kind = Step::Kind::kPush,
                           .session = begin_.session,
                           .number = steps_,
                           .cut_off_seconds = proven_before_seconds_,
                           .amount = drops_here ? 1U : 0U,
                           .items = std::move(items[i][round])}});
      }
      if (pushes.empty()) co_return all;
      THOLOS_CO_ASSIGN_OR_RETURN(std::vector<Reply> replies,
                                 co_await owner_.PushAll(std::move(pushes), totals_));
      std::ranges::move(replies, std::back_inserter(all));
    }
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
  bool warned_of_doubt_ = false;
  bool has_distant_replica_ = false;
  base::RateLimiter pace_;
  std::optional<absl::Duration> fastest_page_;
  double expansion_ = 1;  // the bytes of a page in memory for each stored one

  size_t asked_ = 0;  // So many replicas may have begun the session.
  uint64_t steps_ = 0;
  std::vector<Reply> begun_;
  std::vector<Standing> standings_;
  PassMarks marks_;
  int64_t proven_before_seconds_ = kNever;  // the highest horizon of any replica's proofs
  // The earliest of the replicas' clocks. One that is ahead would put the horizon into the future.
  int64_t began_seconds_ = std::numeric_limits<int64_t>::max();
  int64_t latest_clock_ = kNever;
};

base::Task<absl::Status> Initiator::RunPass(const data::TableSchema& table, Care care,
                                            const Group& group, ring::ReplicaSet replicas,
                                            Step begin, Totals* totals) {
  const bool all_take_part =
      replicas.size() == group.replicas.size() || context_.faults.Has("horizon_early");
  const bool advances = care == Care::kFull && !group.changing && all_take_part;
  Pass pass(*this, table, care, std::move(replicas), std::move(begin), totals);
  co_return co_await pass.Run(group, advances);
}

}  // namespace tholos::repair

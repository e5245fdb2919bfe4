#include "coordinator/decide/proposal.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "base/status_macros.h"
#include "base/uuid_coding.h"

namespace tholos::coordinator {
namespace {

constexpr uint8_t kOpenWithResults = 0;
constexpr uint8_t kOpen = 1;
constexpr uint8_t kSettled = 2;

}  // namespace

bool Proposal::Names(data::Timestamp moment) const {
  return std::find(recent.begin(), recent.end(), moment) != recent.end();
}

bool Proposal::MayHaveForgotten(data::Timestamp moment) const {
  if (recent.empty()) return false;
  // A clock that was set forward ages all at once.
  if (moment < recent.front() - absl::ToInt64Microseconds(kRecent)) return true;
  return recent.size() >= kRecentMax && moment < recent.back();
}

std::string Encode(const Proposal& proposal) {
  std::string out;
  out.reserve(32 + 8 * proposal.recent.size() + proposal.write.size());
  const uint8_t open = proposal.results.empty() ? kOpen : kOpenWithResults;
  THOLOS_CHECK(!proposal.settled || proposal.results.empty());
  base::PutU8(&out, proposal.settled ? kSettled : open);
  base::PutVarint(&out, proposal.recent.size());
  for (size_t i = 0; i < proposal.recent.size(); ++i) {
    if (i == 0) {
      base::PutSignedVarint(&out, proposal.recent[0]);
    } else {
      base::PutVarint(&out, static_cast<uint64_t>(proposal.recent[i - 1]) -
                                static_cast<uint64_t>(proposal.recent[i]));
    }
  }
  base::PutVarint(&out, proposal.requests.size());
  for (const base::Uuid& request : proposal.requests) base::PutUuid(&out, request);
  if (!proposal.results.empty()) base::PutVarint(&out, proposal.results.size());
  for (const replica::KeptResult& result : proposal.results) {
    base::PutUuid(&out, result.request);
    base::PutBytes(&out, result.bytes);
  }
  out += proposal.write;
  return out;
}

absl::StatusOr<Proposal> DecodeProposal(std::string_view bytes) {
  base::Reader in(bytes);
  const uint8_t kind = in.U8();
  if (kind > kSettled) in.Fail();
  Proposal proposal{.settled = kind == kSettled};
  for (size_t left = in.Count(1); left > 0 && in.ok(); --left) {
    proposal.recent.push_back(
        proposal.recent.empty()
            ? in.SignedVarint()
            : static_cast<int64_t>(static_cast<uint64_t>(proposal.recent.back()) - in.Varint()));
  }
  for (size_t left = in.Count(16); left > 0; --left)
    proposal.requests.push_back(base::TakeUuid(&in));
  for (size_t left = kind == kOpenWithResults ? in.Count(17) : 0; left > 0 && in.ok(); --left)
    proposal.results.push_back({base::TakeUuid(&in), std::string(in.Bytes())});
  if (kind == kOpenWithResults && proposal.results.empty()) in.Fail();
  proposal.write = std::string(in.rest());
  if (proposal.settled != proposal.write.empty()) in.Fail();
  THOLOS_RETURN_IF_ERROR(in.status("proposal"));
  return proposal;
}

absl::StatusOr<Standing> StandingOf(const std::vector<replica::PrepareAnswer>& answers) {
  // At one ballot an expired proposal supersedes a settled one, and that an open one.
  const auto rank = [](const replica::PrepareAnswer& answer) {
    return std::tuple(answer.proposed, answer.proposal.empty(), std::string_view(answer.proposal));
  };
  const auto newest = std::ranges::max_element(answers, {}, rank);
  Standing standing;
  if (newest == answers.end()) return standing;
  standing.moment = newest->proposed;
  for (const replica::PrepareAnswer& answer : answers) {
    const bool same = answer.proposed == newest->proposed && answer.proposal == newest->proposal;
    if (answer.rows.has_value() && !same) standing.known_to_all = false;
  }
  if (standing.moment == data::kNoTimestamp) return standing;
  if (!newest->proposal.empty()) {
    THOLOS_ASSIGN_OR_RETURN(standing.newest, DecodeProposal(newest->proposal));
    return standing;
  }
  standing.expired = true;
  // To all releases, a full list says that older ballots may have dropped out of it.
  standing.newest.recent.assign(Proposal::kRecentMax, standing.moment);
  for (const replica::PrepareAnswer& answer : answers) {
    if (answer.proposed != standing.moment || answer.proposal.empty()) continue;
    THOLOS_ASSIGN_OR_RETURN(Proposal remembered, DecodeProposal(answer.proposal));
    standing.newest.recent = std::move(remembered.recent);
  }
  return standing;
}

bool NeedsNoAcceptRound(const std::vector<replica::PrepareAnswer>& all, data::Timestamp committed) {
  const data::ReadResult* rows = nullptr;
  for (const replica::PrepareAnswer& answer : all) {
    const bool open = !answer.proposal.empty() && answer.proposal.front() != kSettled;
    if (open && answer.proposed != committed) return false;
    if (!answer.rows.has_value()) continue;
    if (rows != nullptr && *rows != *answer.rows) return false;
    rows = &*answer.rows;
  }
  return true;
}

std::vector<data::Timestamp> RecentWith(data::Timestamp moment, const Proposal& before) {
  const data::Timestamp oldest = moment - absl::ToInt64Microseconds(Proposal::kRecent);
  std::vector<data::Timestamp> recent{moment};
  for (const data::Timestamp earlier : before.recent) {
    if (recent.size() == Proposal::kRecentMax) break;
    if (earlier >= oldest) recent.push_back(earlier);
  }
  return recent;
}

}  // namespace tholos::coordinator

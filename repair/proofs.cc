// The proofs and clock starts of records.h.
#include <algorithm>
#include <cstdlib>
#include <ranges>

#include "base/check.h"
#include "base/uuid_coding.h"
#include "repair/records.h"

namespace tholos::repair {

std::string EncodePassMarks(const PassMarks& marks) {
  std::string out;
  for (const auto& [node, mark] : marks) {
    out += node.AsBytes();
    base::PutSignedVarint(&out, mark);
  }
  return out;
}

std::optional<PassMarks> DecodePassMarks(std::string_view bytes) {
  PassMarks marks;
  base::Reader in(bytes);
  while (in.ok() && !in.AtEnd()) {
    const ring::NodeId node = base::TakeUuid(&in);
    marks[node] = std::clamp<int64_t>(in.SignedVarint(), 0, -kNever);
  }
  return in.ok() ? std::optional(std::move(marks)) : std::nullopt;
}

void Proofs::Raise(const TokenSet& tokens, int64_t seconds, const PassMarks& of_pass) {
  const TokenSet raised = times.UpTo(tokens, seconds);
  times.Set(raised, seconds);
  for (const auto& [node, mark] : of_pass) marks[node].Set(raised, mark);
  for (auto& [node, of_node] : marks)
    if (!of_pass.contains(node)) of_node.Set(raised, kNever);
  std::erase_if(marks, [](const auto& of) { return of.second.steps == PassTimes().steps; });
  THOLOS_CHECK(tokens.empty() || times.Span(tokens).first >= seconds) << "proofs only rise";
}

Proofs Proofs::Within(const TokenSet& tokens) const {
  Proofs part{times.Within(tokens)};
  for (const auto& [node, of_node] : marks)
    if (of_node.Span(tokens).second != kNever) part.marks[node] = of_node.Within(tokens);
  return part;
}

int64_t Proofs::MarkOf(const ring::NodeId& node, data::Token token) const {
  if (std::ranges::all_of(marks, [token](const auto& of) { return of.second.At(token) == kNever; }))
    return kUnlimited;
  return marks.contains(node) ? marks.at(node).At(token) : kNever;
}

void PutProofs(std::string* out, const Proofs& proofs) {
  PutPassTimes(out, proofs.times);
  base::PutVarint(out, proofs.marks.size());
  for (const auto& [node, of_node] : proofs.marks) {
    *out += node.AsBytes();
    PutPassTimes(out, of_node);
  }
}

Proofs TakeProofs(base::Reader* in) {
  Proofs proofs{TakePassTimes(in)};
  for (size_t count = in->Count(17); count > 0; --count) {
    const ring::NodeId node = base::TakeUuid(in);
    proofs.marks[node] = TakePassTimes(in);
  }
  return proofs;
}

void AddClockStart(ClockStart start, ClockStarts* starts) {
  constexpr size_t kStartsMax = 64;
  THOLOS_CHECK(start.floor_seconds >= start.seconds) << "the floor is at or above the pass clock";
  starts->push_back(start);
  const auto merge_with_next = [starts](size_t index) {
    const ClockStart merged = (*starts)[index];
    ClockStart& next = *starts->erase(starts->begin() + static_cast<ptrdiff_t>(index));
    next = {std::max(merged.mark, next.mark), std::min(merged.seconds, next.seconds),
            std::min(merged.floor_seconds, next.floor_seconds)};
    THOLOS_CHECK(LowestClockSince(*starts, merged.mark) <= merged.seconds)
        << "no start is forgotten";
  };
  const size_t count = starts->size();
  if (count > 1 && (*starts)[count - 2].mark == start.mark) return merge_with_next(count - 2);
  if (count <= kStartsMax) return;
  // The closest two lose least. After a crash loop, the starts before it thus stay apart from it.
  merge_with_next(std::ranges::min(std::views::iota(size_t{0}, count - 2), {}, [starts](size_t i) {
    return std::abs(((*starts)[i + 1].seconds / 2) - ((*starts)[i].seconds / 2));
  }));
}

int64_t LowestClockSince(const ClockStarts& starts, int64_t mark) {
  int64_t lowest = kUnlimited;
  for (const ClockStart& start : starts)
    if (start.mark >= mark) lowest = std::min(lowest, start.seconds);
  return lowest;
}

int64_t LowestFloorSince(const ClockStarts& starts, int64_t mark) {
  int64_t lowest = kUnlimited;
  for (const ClockStart& start : starts)
    if (start.mark >= mark) lowest = std::min(lowest, start.floor_seconds);
  return lowest;
}

void PutClockStarts(std::string* out, const ClockStarts& starts) {
  base::PutVarint(out, starts.size());
  for (const ClockStart& start : starts) {
    base::PutSignedVarint(out, start.mark);
    base::PutSignedVarint(out, start.seconds);
    base::PutSignedVarint(out, start.floor_seconds);
  }
}

ClockStarts TakeClockStarts(base::Reader* in) {
  ClockStarts starts(in->Count(3));
  const auto take_seconds = [in] { return std::clamp(in->SignedVarint(), kNever, -kNever); };
  for (ClockStart& start : starts) start = {in->SignedVarint(), take_seconds(), take_seconds()};
  return starts;
}

}  // namespace tholos::repair

#include "repair/records.h"

#include <algorithm>

#include "base/checksum.h"
#include "base/uuid_coding.h"

namespace tholos::repair {
namespace {

// Calls `visit(interval, seconds)` for each stretch of `tokens` that has one time.
template <typename Visit>
void ForEachStretch(const PassTimes& times, const TokenSet& tokens, Visit visit) {
  for (sstable::TokenInterval rest : tokens) {
    for (auto step = std::prev(times.steps.upper_bound(rest.first));; ++step) {
      const auto next = std::next(step);
      const bool is_last = next == times.steps.end() || next->first > rest.last;
      visit({rest.first, is_last ? rest.last : next->first - 1}, step->second);
      if (is_last) break;
      rest.first = next->first;
    }
  }
}

void TakeRestOfVersion1(base::Reader* in, TableRecord* record) {
  record->gap.complete_before_seconds = kNever;
  record->gap.lost_until_seconds = kUnlimited;
  (void)in->U8();
  (void)in->SignedVarint();
  record->arrivals = {UnknownArrivals(record->passes.Span({sstable::TokenInterval::All()}).second)};
}

void TakeRestOfVersion2(base::Reader* in, TableRecord* record) {
  record->gap.lost_until_seconds = in->SignedVarint();
  record->gap.copy_mark = in->SignedVarint();
  (void)in->U8();
  record->gap.filled = replica::TakeTokenSet(in);
  record->full_passes = TakePassTimes(in);
  record->arrivals = replica::TakeArrivals(in);
  record->newest_file = in->Varint();
}

}  // namespace

void PassTimes::Set(const TokenSet& tokens, int64_t seconds) {
  for (const sstable::TokenInterval& interval : tokens) {
    if (interval.last != std::numeric_limits<data::Token>::max())
      steps.emplace(interval.last + 1, std::prev(steps.upper_bound(interval.last))->second);
    steps.erase(steps.lower_bound(interval.first), steps.upper_bound(interval.last));
    steps[interval.first] = seconds;
  }
  for (auto step = std::next(steps.begin()); step != steps.end();)
    step = step->second == std::prev(step)->second ? steps.erase(step) : std::next(step);
}

std::pair<int64_t, int64_t> PassTimes::Span(const TokenSet& tokens) const {
  std::pair<int64_t, int64_t> span(tokens.empty() ? kNever : kUnlimited, kNever);
  ForEachStretch(*this, tokens, [&span](sstable::TokenInterval, int64_t seconds) {
    span = {std::min(span.first, seconds), std::max(span.second, seconds)};
  });
  return span;
}

TokenSet PassTimes::Outside(const TokenSet& tokens, int64_t from, int64_t to) const {
  sstable::TokenIntervals outside;
  ForEachStretch(*this, tokens, [&](sstable::TokenInterval interval, int64_t seconds) {
    if (seconds < from || seconds > to) outside.push_back(interval);
  });
  return replica::Normalized(std::move(outside));
}

PassTimes PassTimes::Within(const TokenSet& tokens) const {
  PassTimes part;
  ForEachStretch(*this, tokens, [&part](sstable::TokenInterval interval, int64_t seconds) {
    if (seconds == kNever) return;
    part.steps[interval.first] = seconds;
    if (interval.last != std::numeric_limits<data::Token>::max())
      part.steps[interval.last + 1] = kNever;
  });
  return part;
}

uint64_t PassTimes::Digest(const TokenSet& tokens) const {
  std::string bytes;
  ForEachStretch(*this, tokens, [&bytes](sstable::TokenInterval interval, int64_t seconds) {
    base::PutFixed64(&bytes, static_cast<uint64_t>(interval.first));
    base::PutSignedVarint(&bytes, seconds);
  });
  return base::Checksum64(bytes);
}

void PutPassTimes(std::string* out, const PassTimes& times) {
  base::PutVarint(out, times.steps.size());
  for (const auto& [token, seconds] : times.steps) {
    base::PutFixed64(out, static_cast<uint64_t>(token));
    base::PutSignedVarint(out, seconds);
  }
}

PassTimes TakePassTimes(base::Reader* in) {
  PassTimes times;
  for (size_t count = in->Count(9); count > 0; --count) {
    const auto token = static_cast<data::Token>(in->Fixed64());
    times.steps[token] = std::clamp(in->SignedVarint(), kNever, -kNever);
  }
  return times;
}

replica::Arrival UnknownArrivals(int64_t after_seconds) {
  return {sstable::TokenInterval::All(), data::kNoTimestamp, kUnlimited, after_seconds};
}

std::string EncodeRecords(const NodeRecord& own,
                          const std::map<data::TableId, TableRecord>& tables) {
  std::string out;
  base::PutSignedVarint(&out, own.mark);
  base::PutSignedVarint(&out, own.crash_seconds);
  base::PutVarint(&out, own.silent.size());
  for (const auto& [node, witness] : own.silent) {
    out += node.AsBytes();
    base::PutSignedVarint(&out, witness.mark);
    base::PutU8(&out, witness.needed ? 1 : 0);
  }
  PutClockStarts(&out, own.starts);
  for (const auto& [table, record] : tables) {
    out += table.AsBytes();
    PutPassTimes(&out, record.passes);
    replica::PutTokenSet(&out, record.gap.tokens);
    base::PutSignedVarint(&out, record.gap.complete_before_seconds);
    base::PutSignedVarint(&out, record.gap.lost_until_seconds);
    base::PutSignedVarint(&out, record.gap.copy_mark);
    base::PutU8(&out, 0);
    replica::PutTokenSet(&out, record.gap.filled);
    PutPassTimes(&out, record.full_passes);
    replica::PutArrivals(&out, record.arrivals);
    base::PutVarint(&out, record.newest_file);
    base::PutSignedVarint(&out, record.scrubbed_seconds);
    replica::PutTokenSet(&out, record.unrecoverable);
    PutProofs(&out, record.proofs);
    PutPassTimes(&out, record.horizon_limits);
  }
  return out;
}

std::optional<Records> DecodeRecords(std::string_view bytes, uint32_t version) {
  base::Reader in(bytes);
  Records records;
  if (version > 1) {
    records.node.mark = in.SignedVarint();
    records.node.crash_seconds = in.SignedVarint();
    for (size_t count = in.Count(18); count > 0; --count) {
      const ring::NodeId node = base::TakeUuid(&in);
      records.node.silent[node] = {in.SignedVarint(), in.U8() != 0};
    }
  }
  if (version > 2) records.node.starts = TakeClockStarts(&in);
  while (in.ok() && !in.AtEnd()) {
    TableRecord& record = records.tables[base::TakeUuid(&in)];
    record.passes = TakePassTimes(&in);
    record.gap = {replica::TakeTokenSet(&in), in.SignedVarint()};
    version > 1 ? TakeRestOfVersion2(&in, &record) : TakeRestOfVersion1(&in, &record);
    record.scrubbed_seconds = in.SignedVarint();
    record.unrecoverable = replica::TakeTokenSet(&in);
    record.proofs = version > 2 ? TakeProofs(&in) : Proofs{record.passes};
    if (version > 3) record.horizon_limits = TakePassTimes(&in);
    // Version 2 has a progress mark in place of the rows.
    if (version <= 2)
      for (replica::Arrival& arrival : record.arrivals) arrival.rows = replica::kAllRows;
  }
  return in.ok() ? std::optional(std::move(records)) : std::nullopt;
}

}  // namespace tholos::repair

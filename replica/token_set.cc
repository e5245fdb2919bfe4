#include "replica/token_set.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/strings.h"

namespace tholos::replica {
namespace {

TokenSet ComplementOf(const TokenSet& tokens) {
  TokenSet rest;
  sstable::TokenInterval next;
  for (const sstable::TokenInterval& interval : tokens) {
    if (interval.first > next.first) rest.push_back({next.first, interval.first - 1});
    if (interval.last == next.last) return rest;
    next.first = interval.last + 1;
  }
  rest.push_back(next);
  return rest;
}

}  // namespace

TokenSet Normalized(sstable::TokenIntervals intervals) {
  std::ranges::sort(intervals);
  TokenSet set;
  for (const sstable::TokenInterval& next : intervals) {
    if (!set.empty() && (next.first <= set.back().last || next.first - 1 == set.back().last)) {
      set.back().last = std::max(set.back().last, next.last);
    } else {
      set.push_back(next);
    }
  }
  return set;
}

TokenSet Union(const TokenSet& a, const TokenSet& b) {
  sstable::TokenIntervals both = a;
  both.insert(both.end(), b.begin(), b.end());
  return Normalized(std::move(both));
}

TokenSet Common(const TokenSet& a, const TokenSet& b) {
  TokenSet common;
  for (size_t i = 0, j = 0; i < a.size() && j < b.size(); ++(a[i].last < b[j].last ? i : j))
    if (const auto both = sstable::Intersection(a[i], b[j])) common.push_back(*both);
  return common;
}

TokenSet Minus(const TokenSet& a, const TokenSet& b) { return Common(a, ComplementOf(b)); }

bool Contains(const TokenSet& tokens, data::Token token) {
  const auto found = std::ranges::lower_bound(tokens, token, {}, &sstable::TokenInterval::last);
  return found != tokens.end() && found->first <= token;
}

TokenSet InAtLeast(size_t count, const std::vector<TokenSet>& sets) {
  std::vector<TokenSet> in(count + 1);
  in[0] = {sstable::TokenInterval::All()};
  for (const TokenSet& set : sets)
    for (size_t n = count; n > 0; --n) in[n] = Union(in[n], Common(in[n - 1], set));
  return in[count];
}

double ShareOf(const TokenSet& tokens) {
  double width = 0;
  for (const sstable::TokenInterval& interval : tokens) width += interval.width();
  return width / sstable::TokenInterval::All().width();
}

std::string DescribeTokens(const TokenSet& tokens, size_t ranges_max) {
  std::string text;
  for (size_t i = 0; i < std::min(tokens.size(), ranges_max); ++i) {
    base::StrAppend(&text, i == 0 ? "(" : ", (", sstable::RangeOf(tokens[i]).start, ", ",
                    tokens[i].last, "]");
  }
  if (tokens.size() > ranges_max)
    base::StrAppend(&text, " and ", tokens.size() - ranges_max, " more");
  return text;
}

void PutTokenSet(std::string* out, const TokenSet& tokens) {
  base::PutVarint(out, tokens.size());
  for (const sstable::TokenInterval& interval : tokens) {
    base::PutFixed64(out, static_cast<uint64_t>(interval.first));
    base::PutFixed64(out, static_cast<uint64_t>(interval.last));
  }
}

TokenSet TakeTokenSet(base::Reader* in) {
  TokenSet tokens(in->Count(16));
  for (size_t i = 0; i < tokens.size(); ++i) {
    tokens[i].first = static_cast<data::Token>(in->Fixed64());
    tokens[i].last = static_cast<data::Token>(in->Fixed64());
    if (tokens[i].first > tokens[i].last || (i > 0 && tokens[i].first <= tokens[i - 1].last))
      in->Fail();
  }
  return in->ok() ? tokens : TokenSet();
}

}  // namespace tholos::replica

// Sets of tokens, as ascending intervals that neither overlap nor touch. All functions are pure.
#pragma once

#include <string>
#include <vector>

#include "base/coding.h"
#include "sstable/compaction/token_interval.h"

namespace tholos::replica {

using TokenSet = sstable::TokenIntervals;

// Makes a set of intervals in any order.
TokenSet Normalized(sstable::TokenIntervals intervals);
TokenSet Union(const TokenSet& a, const TokenSet& b);
TokenSet Common(const TokenSet& a, const TokenSet& b);
TokenSet Minus(const TokenSet& a, const TokenSet& b);
bool Contains(const TokenSet& tokens, data::Token token);
// Returns the tokens that are in at least `count` of the sets.
TokenSet InAtLeast(size_t count, const std::vector<TokenSet>& sets);
// Returns the share of all tokens, from 0 to 1.
double ShareOf(const TokenSet& tokens);

// For example "(-5, 12], (40, 90] and 3 more", with at most `ranges_max` ranges.
std::string DescribeTokens(const TokenSet& tokens, size_t ranges_max = 8);

// The encoding is a count, and then the first and the last token of each interval, in 8 bytes each.
void PutTokenSet(std::string* out, const TokenSet& tokens);
// Fails the reader unless the intervals ascend.
TokenSet TakeTokenSet(base::Reader* in);

}  // namespace tholos::replica

#include "data/index_query.h"

#include <algorithm>
#include <bit>

#include "base/coding.h"
#include "base/status_macros.h"
#include "data/index_places.h"
#include "data/schema/validate.h"

namespace tholos::data {
namespace {

constexpr uint8_t kVersion = 1;
constexpr uint8_t kOfOnePartition = 2;
constexpr uint8_t kWithParts = 3;
constexpr size_t kReservedMax = 256;

enum MatchesFlags : uint8_t { kMore = 0x01, kSimilarities = 0x02, kDescending = 0x04 };
enum PartitionFlags : uint8_t { kReversed = 0x01 };
enum PlaceFlags : uint8_t { kPlace = 0x01, kClusteringKey = 0x02 };

void PutPlace(const std::optional<Position>& place, std::string* out) {
  const bool clustering = place.has_value() && place->clustering.has_value();
  base::PutU8(out, (place.has_value() ? kPlace : 0) | (clustering ? kClusteringKey : 0));
  if (place.has_value()) base::PutBytes(out, place->key.key);
  if (clustering) base::PutBytes(out, *place->clustering);
}

std::optional<Position> TakePlace(base::Reader* in) {
  const uint8_t flags = in->U8();
  if (flags == 0) return std::nullopt;
  if ((flags & kPlace) == 0 || (flags & ~(kPlace | kClusteringKey)) != 0) in->Fail();
  const std::string_view key = in->Bytes();
  if (key.size() > kKeyBytesMax) in->Fail();
  Position place{.key = DecoratedKey::Of(std::string(key))};
  if ((flags & kClusteringKey) != 0) {
    place.clustering = in->Bytes();
    if (place.clustering->size() > kBoundBytesMax) in->Fail();
  }
  return place;
}

void PutSlices(const std::vector<Slice>& slices, std::string* out) {
  base::PutVarint(out, slices.size());
  for (const Slice& slice : slices) {
    base::PutBytes(out, slice.lower);
    base::PutBytes(out, slice.upper);
  }
}

void PutTokenRange(const TokenRange& range, std::string* out) {
  base::PutFixed64(out, static_cast<uint64_t>(range.start));
  base::PutFixed64(out, static_cast<uint64_t>(range.end));
}

TokenRange TakeTokenRange(base::Reader* in) {
  const TokenRange range{static_cast<Token>(in->Fixed64()), static_cast<Token>(in->Fixed64())};
  if (range.end != kMinToken && range.start >= range.end) in->Fail();
  return range;
}

// At least one; ascending, disjoint.
std::vector<TokenRange> TakeParts(base::Reader* in) {
  std::vector<TokenRange> parts;
  for (size_t left = in->Count(2 * sizeof(Token)); left > 0 && in->ok(); --left) {
    const TokenRange part = TakeTokenRange(in);
    if (!parts.empty() && (parts.back().end == kMinToken || parts.back().end > part.start))
      in->Fail();
    parts.push_back(part);
  }
  if (parts.empty()) in->Fail();
  return parts;
}

// Sorted, disjoint.
std::vector<Slice> TakeSlices(base::Reader* in) {
  std::vector<Slice> slices;
  const size_t count = in->Count(2);
  for (size_t i = 0; i < count && in->ok(); ++i) {
    Slice slice{.lower = std::string(in->Bytes()), .upper = std::string(in->Bytes())};
    const bool behind =
        i == 0 || (!slices.back().upper.empty() && slices.back().upper <= slice.lower);
    if (slice.IsEmpty() || !behind) in->Fail();
    slices.push_back(std::move(slice));
  }
  return slices;
}

}  // namespace

std::string EncodeIndexQuery(const IndexQuery& query) {
  std::string out;
  base::PutU8(&out, query.key.has_value() ? kOfOnePartition
                    : query.parts.empty() ? kVersion
                                          : kWithParts);
  out.append(query.table.AsBytes());
  base::PutBytes(&out, query.index);
  PutSlices(query.terms, &out);
  base::PutBytes(&out, query.near);
  PutTokenRange(query.range, &out);
  PutPlace(query.after, &out);
  base::PutVarint(&out, query.limit);
  if (!query.key.has_value()) {
    if (!query.parts.empty()) base::PutVarint(&out, query.parts.size());
    for (const TokenRange& part : query.parts) PutTokenRange(part, &out);
    return out;
  }
  base::PutU8(&out, query.reversed ? kReversed : 0);
  base::PutBytes(&out, query.key->key);
  PutSlices(query.slices, &out);
  return out;
}

absl::StatusOr<IndexQuery> DecodeIndexQuery(std::string_view bytes) {
  base::Reader in(bytes);
  const uint8_t version = in.U8();
  if (version < kVersion || version > kWithParts) in.Fail();
  IndexQuery query;
  const auto table = base::Uuid::FromBytes(in.Raw(16));
  if (!table.ok()) return absl::DataLossError("malformed index query");
  query.table = *table;
  query.index = in.Bytes();
  query.terms = TakeSlices(&in);
  query.near = in.Bytes();
  if (query.near.size() % 4 != 0 || query.near.size() > 4 * size_t{kVectorDimensionMax}) in.Fail();
  query.range = TakeTokenRange(&in);
  query.after = TakePlace(&in);
  const uint64_t limit = in.Varint();
  query.limit = static_cast<uint32_t>(limit);
  if (limit == 0 || limit != query.limit) in.Fail();
  if (version == kOfOnePartition) {
    const uint8_t flags = in.U8();
    query.reversed = flags == kReversed;
    if (flags > kReversed) in.Fail();
    const std::string_view key = in.Bytes();
    if (key.empty() || key.size() > kKeyBytesMax) in.Fail();
    query.key = DecoratedKey::Of(std::string(key));
    query.slices = TakeSlices(&in);
  }
  if (version == kWithParts) {
    query.parts = TakeParts(&in);
    if (query.near.empty()) in.Fail();
  }
  if (!in.AtEnd()) return absl::DataLossError("malformed index query");
  return query;
}

std::string EncodeIndexMatches(const IndexMatches& matches) {
  std::string out;
  base::PutU8(&out, kVersion);
  base::PutU8(&out, (matches.more ? kMore : 0) |
                        (matches.similarities.empty() ? 0 : kSimilarities) |
                        (matches.reversed ? kDescending : 0));
  base::PutVarint(&out, matches.places.size());
  for (const Position& place : matches.places) PutPlace(place, &out);
  for (const float similarity : matches.similarities) {
    base::PutFixed32(&out, std::bit_cast<uint32_t>(similarity));
  }
  return out;
}

absl::StatusOr<IndexMatches> DecodeIndexMatches(std::string_view bytes) {
  base::Reader in(bytes);
  if (in.U8() != kVersion) in.Fail();
  IndexMatches matches;
  const uint8_t flags = in.U8();
  if (flags > (kMore | kSimilarities | kDescending)) in.Fail();
  matches.more = (flags & kMore) != 0;
  matches.reversed = (flags & kDescending) != 0;
  const bool by_similarity = (flags & kSimilarities) != 0;
  const size_t count = in.Count(2);
  matches.places.reserve(std::min(count, kReservedMax));
  for (size_t i = 0; i < count && in.ok(); ++i) {
    std::optional<Position> place = TakePlace(&in);
    if (!place.has_value() ||
        (i > 0 && !by_similarity && !IsBehind(*place, matches.places.back(), matches.reversed))) {
      in.Fail();
      break;
    }
    matches.places.push_back(*std::move(place));
  }
  for (size_t i = 0; by_similarity && i < count && in.ok(); ++i) {
    matches.similarities.push_back(std::bit_cast<float>(in.Fixed32()));
  }
  if (!in.AtEnd() || (matches.more && matches.places.empty())) {
    return absl::DataLossError("malformed index matches");
  }
  return matches;
}

}  // namespace tholos::data

#include "sstable/clustering_bounds.h"

#include <algorithm>
#include <cstdint>

#include "base/check.h"

namespace tholos::sstable {
namespace {

enum BoundsFlags : uint8_t {
  kBoundsHaveHeaders = 0x01,
  kBoundsHaveKeys = 0x02,
};

// A bound above the key, which never falls as keys grow. Empty: there is none.
std::string ShortBoundAbove(std::string_view key) {
  if (key.size() < ClusteringBounds::kKeyBytesMax) return data::Behind(key);
  std::string bound(key.substr(0, ClusteringBounds::kKeyBytesMax));
  while (!bound.empty() && bound.back() == '\xFF') bound.pop_back();
  if (!bound.empty()) bound.back() = static_cast<char>(static_cast<uint8_t>(bound.back()) + 1);
  return bound;
}

}  // namespace

void ClusteringBounds::Add(std::string_view clustering) {
  const std::string_view cut = clustering.substr(0, kKeyBytesMax);
  if (!keys.has_value()) {
    keys = data::Slice{std::string(cut), ShortBoundAbove(clustering)};
    return;
  }
  if (cut < keys->lower) keys->lower = cut;
  if (!keys->upper.empty() && clustering >= keys->upper) keys->upper = ShortBoundAbove(clustering);
}

void ClusteringBounds::AddOpenEnd() {
  THOLOS_CHECK(keys.has_value());
  if (keys.has_value()) keys->upper.clear();
}

bool ClusteringBounds::Overlaps(const std::vector<data::Slice>& slices) const {
  if (!keys.has_value() || slices.empty()) return keys.has_value();
  const data::Slice& own = *keys;
  const auto first = std::ranges::partition_point(slices, [&own](const data::Slice& slice) {
    return !slice.upper.empty() && slice.upper <= own.lower;
  });
  return first != slices.end() && (own.upper.empty() || first->lower < own.upper);
}

void ClusteringBounds::EncodeTo(std::string* out) const {
  base::PutU8(out,
              (has_headers ? kBoundsHaveHeaders : 0) | (keys.has_value() ? kBoundsHaveKeys : 0));
  if (!keys.has_value()) return;
  base::PutBytes(out, keys->lower);
  base::PutBytes(out, keys->upper);
}

ClusteringBounds ClusteringBounds::TakeFrom(base::Reader* in) {
  const uint8_t flags = in->U8();
  if ((flags & ~(kBoundsHaveHeaders | kBoundsHaveKeys)) != 0) in->Fail();
  ClusteringBounds bounds{.has_headers = (flags & kBoundsHaveHeaders) != 0};
  if ((flags & kBoundsHaveKeys) == 0) return bounds;
  data::Slice& keys = bounds.keys.emplace();
  keys.lower = in->Bytes();
  keys.upper = in->Bytes();
  if (keys.IsEmpty() || std::max(keys.lower.size(), keys.upper.size()) > kKeyBytesMax) in->Fail();
  return bounds;
}

}  // namespace tholos::sstable

#include "sstable/clustering_bounds.h"

#include <algorithm>
#include <cstdint>

#include "base/check.h"

namespace tholos::sstable {
namespace {

enum BoundsFlags : uint8_t {
  kBoundsHaveHeaders = 0x01,
  kBoundsHaveKeys = 0x02,
  kBoundsHaveMarks = 0x04,
  kBoundsHaveRowKeys = 0x08,
  kBoundsFlagsAll = 0x0F,
};

// A bound above the key, which never falls as keys grow. Empty: there is none.
std::string ShortBoundAbove(std::string_view key) {
  if (key.size() < ClusteringBounds::kKeyBytesMax) return data::Behind(key);
  std::string bound(key.substr(0, ClusteringBounds::kKeyBytesMax));
  while (!bound.empty() && bound.back() == '\xFF') bound.pop_back();
  if (!bound.empty()) bound.back() = static_cast<char>(static_cast<uint8_t>(bound.back()) + 1);
  return bound;
}

void PutKeys(const std::optional<data::Slice>& keys, std::string* out) {
  if (!keys.has_value()) return;
  base::PutBytes(out, keys->lower);
  base::PutBytes(out, keys->upper);
}

data::Slice TakeKeys(base::Reader* in) {
  data::Slice keys{std::string(in->Bytes()), std::string(in->Bytes())};
  if (keys.IsEmpty() ||
      std::max(keys.lower.size(), keys.upper.size()) > ClusteringBounds::kKeyBytesMax)
    in->Fail();
  return keys;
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

bool Overlaps(const data::Slice& keys, const std::vector<data::Slice>& slices) {
  if (slices.empty()) return true;
  const auto first = std::ranges::partition_point(slices, [&keys](const data::Slice& slice) {
    return !slice.upper.empty() && slice.upper <= keys.lower;
  });
  return first != slices.end() && (keys.upper.empty() || first->lower < keys.upper);
}

bool ClusteringBounds::Overlaps(const std::vector<data::Slice>& slices) const {
  return keys.has_value() && sstable::Overlaps(*keys, slices);
}

void ClusteringBounds::EncodeTo(std::string* out) const {
  THOLOS_CHECK(marks > 0 || !row_keys.has_value());
  base::PutU8(out, (has_headers ? kBoundsHaveHeaders : 0) |
                       (keys.has_value() ? kBoundsHaveKeys : 0) |
                       (marks > 0 ? kBoundsHaveMarks : 0) |
                       (row_keys.has_value() ? kBoundsHaveRowKeys : 0));
  PutKeys(keys, out);
  if (marks > 0) base::PutVarint(out, marks);
  PutKeys(row_keys, out);
}

ClusteringBounds ClusteringBounds::TakeFrom(base::Reader* in) {
  const uint8_t flags = in->U8();
  if ((flags & ~kBoundsFlagsAll) != 0) in->Fail();
  ClusteringBounds bounds{.has_headers = (flags & kBoundsHaveHeaders) != 0};
  if ((flags & kBoundsHaveKeys) != 0) bounds.keys = TakeKeys(in);
  if ((flags & kBoundsHaveMarks) != 0) bounds.marks = in->Varint();
  if ((flags & (kBoundsHaveMarks | kBoundsHaveRowKeys)) != 0 && bounds.marks == 0) in->Fail();
  if ((flags & kBoundsHaveRowKeys) != 0) bounds.row_keys = TakeKeys(in);
  return bounds;
}

}  // namespace tholos::sstable

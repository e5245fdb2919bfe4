#include "watch/cursor.h"

#include "gmock/gmock.h"

namespace tholos::watch {
namespace {

Cursor FullCursor() {
  const ring::NodeId node = ring::NodeId::FromBytes(std::string(16, 'a')).value();
  Cursor cursor{.subject = 1,
                .table_version = 2,
                .epoch = 300,
                .ring_epoch = 4,
                .late_start = true,
                .in_snapshot = true,
                .has_provisional = true};
  cursor.logs[node] = {ReadFrom::Kind::kPosition, {5, 6}};
  cursor.logs[ring::NodeId()] = {};
  cursor.read_to[node] = {12, 1300};
  cursor.unlogged[{.epoch = 7, .node = node}] = {{-8, 9}};
  cursor.inexact[node] = {{10, 11}};
  cursor.snapshot_after = data::Position{data::DecoratedKey::Of("key"), "row"};
  return cursor;
}

TEST(WatchCursor, KeepsAllFields) {
  for (const Cursor& cursor : {Cursor(), FullCursor()})
    EXPECT_TRUE(Cursor::Decode(cursor.Encode()).value() == cursor);
}

TEST(WatchCursor, IsRefusedIfCutOrChanged) {
  const std::string bytes = FullCursor().Encode();
  EXPECT_FALSE(Cursor::Decode(bytes + "x").ok());
  for (size_t i = 0; i < bytes.size(); ++i) {
    std::string changed = bytes;
    changed[i] = static_cast<char>(~changed[i]);
    EXPECT_TRUE(absl::IsInvalidArgument(Cursor::Decode(changed).status())) << i;
    EXPECT_TRUE(absl::IsInvalidArgument(Cursor::Decode(bytes.substr(0, i)).status())) << i;
  }
}

}  // namespace
}  // namespace tholos::watch

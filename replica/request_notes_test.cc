#include "replica/request_notes.h"

#include <gtest/gtest.h>

namespace tholos::replica {
namespace {

constexpr int64_t kNoteWritten = 1'767'225'600;
constexpr int64_t kNoteEnd = kNoteWritten + int64_t{3} * 3600;

data::Row NoteAtLevel(uint32_t format_level) {
  data::TableSchema table = DecisionsTable("ks");
  table.id.bytes[0] = 1;
  const DecisionPlace place{.decisions = table.id, .key = data::DecoratedKey::Of("p")};
  const data::KeyspaceSchema keyspace{
      .name = "ks", .replication = {{"class", "SimpleStrategy"}, {"replication_factor", "1"}}};
  const auto schema = std::make_shared<data::Schema>(
      data::Schema().WithKeyspace(keyspace, 1).value().WithTable(table, 2).value());
  const auto state = ring::ClusterState::Make(1, {}, schema, {.format_level = format_level});
  return MakeRequestNotes(*state, place, {base::Uuid()}, kNoteWritten * 1'000'000, kNoteWritten)
      .update.rows.at(0);
}

bool SurvivesCompactionAt(data::Row note, int64_t now_seconds) {
  return data::PurgeRow(&note, now_seconds - DecisionsTable("ks").gc_grace_seconds,
                        std::numeric_limits<data::Timestamp>::max());
}

TEST(RequestNotesTest, AreRememberedForThreeHoursInBothForms) {
  for (const uint32_t level : {ring::kGenerationsLevel - 1, ring::kGenerationsLevel}) {
    EXPECT_TRUE(IsRequestRemembered(NoteAtLevel(level), kNoteEnd - 1)) << level;
    EXPECT_FALSE(IsRequestRemembered(NoteAtLevel(level), kNoteEnd)) << level;
  }
}

TEST(RequestNotesTest, LeaveTheDiskWhenTheyAreForgotten) {
  const data::Row note = NoteAtLevel(ring::kGenerationsLevel);
  EXPECT_TRUE(SurvivesCompactionAt(note, kNoteEnd - 1));
  EXPECT_FALSE(SurvivesCompactionAt(note, kNoteEnd + 1));
}

TEST(RequestNotesTest, AreLiveCellsDuringAnUpgrade) {
  EXPECT_TRUE(NoteAtLevel(ring::kGenerationsLevel - 1).LiveAt(kNoteEnd - 1));
}

}  // namespace
}  // namespace tholos::replica

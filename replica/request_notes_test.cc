#include "replica/request_notes.h"

#include <gtest/gtest.h>

namespace tholos::replica {
namespace {

constexpr int64_t kNoteWritten = 1'767'225'600;
constexpr int64_t kNoteEnd = kNoteWritten + int64_t{3} * 3600;

data::Row NoteOfRequest(bool is_of_old_release = false) {
  data::TableSchema table = DecisionsTable("ks");
  table.id.bytes[0] = 1;
  const DecisionPlace place{.decisions = table.id, .key = data::DecoratedKey::Of("p")};
  const data::KeyspaceSchema keyspace{
      .name = "ks", .replication = {{"class", "SimpleStrategy"}, {"replication_factor", "1"}}};
  const auto schema = std::make_shared<data::Schema>(
      data::Schema().WithKeyspace(keyspace, 1).value().WithTable(table, 2).value());
  const auto state = ring::ClusterState::Make(1, {}, schema);
  if (is_of_old_release)
    return MakeApplied(place, {base::Uuid()}, kNoteWritten * 1'000'000, kNoteWritten)
        .update.rows.at(0);
  return MakeRequestNotes(*state, place, {base::Uuid()}, kNoteWritten * 1'000'000, kNoteWritten)
      .update.rows.at(0);
}

bool SurvivesCompactionAt(data::Row note, int64_t now_seconds) {
  return data::PurgeRow(&note, now_seconds - DecisionsTable("ks").gc_grace_seconds,
                        std::numeric_limits<data::Timestamp>::max());
}

TEST(RequestNotesTest, AreRememberedForThreeHoursInBothForms) {
  for (const bool is_old : {true, false}) {
    EXPECT_TRUE(IsRequestRemembered(NoteOfRequest(is_old), kNoteEnd - 1)) << is_old;
    EXPECT_FALSE(IsRequestRemembered(NoteOfRequest(is_old), kNoteEnd)) << is_old;
  }
}

TEST(RequestNotesTest, LeaveTheDiskWhenTheyAreForgotten) {
  const data::Row note = NoteOfRequest();
  EXPECT_TRUE(SurvivesCompactionAt(note, kNoteEnd - 1));
  EXPECT_FALSE(SurvivesCompactionAt(note, kNoteEnd + 1));
}

}  // namespace
}  // namespace tholos::replica

#include "cli/backup/backup_job.h"

#include "gmock/gmock.h"

namespace tholos::cli {
namespace {

TEST(BackupTimesTest, SpansHaveUnits) {
  for (const char* text : {"36h", "1d12h", "1 Day 12 hours", "2160m"})
    EXPECT_EQ(ParseSpan(text).value_or(absl::ZeroDuration()), absl::Hours(36)) << text;
  for (const char* text : {"", "7", "0s", "-1d", "1.5h", "5ms", "d", "99999999999d", "999999w"})
    EXPECT_FALSE(ParseSpan(text).ok()) << text;
  EXPECT_EQ(ShowSpan(36 * 3600 + 5), "1 d 12 h");
}

TEST(BackupTimesTest, TimesAreUtcUnlessTheyNameAZone) {
  const absl::Time time =
      absl::FromCivil(absl::CivilSecond(2026, 12, 24, 18, 30, 0), absl::UTCTimeZone());
  for (const char* text : {"2026-12-24T18:30:00Z", "2026-12-24t18:30:00z", " 2026-12-24 18:30 ",
                           "2026-12-24 18:30:00 UTC", "2026-12-24 19:30:00.000+0100",
                           "2026-12-24T13:30-05:00", "2026-12-24T18:30:00,0+00:00", "10m ago"}) {
    EXPECT_EQ(ParseMoment(text, time + absl::Minutes(10)).value_or(absl::UnixEpoch()), time)
        << text;
  }
  for (const char* text : {"", "2026-12-24", "24.12.2026 18:30", "12/24/2026 18:30",
                           "2026-12-24 18:30 CET", "2026-02-30 18:30", "infinite-future", "ago"})
    EXPECT_FALSE(ParseMoment(text, time).ok()) << text;
}

TEST(BackupStatusTest, SaysWhenABackupIsOverdue) {
  v1::GetBackupStatusResponse status;
  EXPECT_EQ(BackupStatusText(status), "");
  status.mutable_schedule()->set_every_seconds(3600);
  EXPECT_EQ(BackupStatusText(status), "Last backup: none yet\n");
  status.set_last_id("b1");
  status.set_last_location("/b");
  status.set_last_age_seconds(3700);
  EXPECT_EQ(BackupStatusText(status), "Last backup: 1 h 1 min ago, b1 in /b\n");
  status.set_last_age_seconds(7300);
  EXPECT_THAT(BackupStatusText(status), ::testing::HasSubstr("OVERDUE"));
}

}  // namespace
}  // namespace tholos::cli

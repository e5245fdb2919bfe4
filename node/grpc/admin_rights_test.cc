#include "node/grpc/admin_rights.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include "gtest/gtest.h"
#include "proto/tholos/v1/admin.pb.h"

namespace tholos::node {
namespace {

using cql::auth::Duty;

TEST(AdminRights, EveryCallHasARuleAndMonitorsChangeNothing) {
  const auto* service = v1::GetStatusRequest::descriptor()->file()->FindServiceByName("Admin");
  for (int i = 0; i < service->method_count(); ++i) {
    const std::string name(service->method(i)->name());
    const auto needs =
        NeedsOfCall(*google::protobuf::MessageFactory::generated_factory()->GetPrototype(
                        service->method(i)->input_type()),
                    "/backups");
    ASSERT_TRUE(needs.has_value()) << name;
    // The report of a purge names tables and snapshots of any role.
    const bool only_asks = name.starts_with("Get") || name == "SetStreamLimits" ||
                           (name.starts_with("List") && name != "ListPurges");
    EXPECT_EQ(needs->superusers_only.empty() || needs->duty == Duty::kMonitor, only_asks) << name;
  }
}

TEST(AdminRights, AnOperatorBacksUpOnlyToTheScheduledLocation) {
  v1::CreateBackupRequest backup;
  v1::BackupSchedule schedule;
  for (const char* location : {"/backups", "/mine"}) {
    backup.set_location(location);
    schedule.set_location(location);
    const Duty duty = backup.location() == "/backups" ? Duty::kOperator : Duty::kNone;
    EXPECT_EQ(NeedsOfCall(backup, "/backups")->duty, duty);
    EXPECT_EQ(NeedsOfCall(schedule, "/backups")->duty, duty);
  }
}

TEST(AdminRights, OnlyAnUploadIsImportedWithModify) {
  v1::RestoreTablesRequest request;
  request.set_source(v1::RestoreTablesRequest::DIRECTORY);
  request.add_names("k.t");
  request.set_location("/var/lib/tholos/tables/secret");
  EXPECT_FALSE(NeedsOfCall(request, "")->superusers_only.empty());
  request.set_upload_id("1");
  EXPECT_TRUE(NeedsOfCall(request, "")->superusers_only.empty());
  EXPECT_EQ(NeedsOfCall(request, "")->all.at(0).resource, "<table k.t>");
}

}  // namespace
}  // namespace tholos::node

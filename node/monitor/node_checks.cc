// The doctor's checks of a node's peers, machine and settings.

#include "absl/strings/str_join.h"
#include "backup/schedule.h"
#include "backup/service.h"
#include "backup/text.h"
#include "cluster/metadata_log.h"
#include "cql/auth/roles.h"
#include "gossip/gossiper.h"
#include "node/health/health.h"
#include "node/monitor/doctor.h"
#include "node/node_options.h"
#include "storage/disk/disk_budget.h"

namespace tholos::node::monitor {
namespace {

void CheckPeersAreUp(Examination& exam) {
  for (const PeerView& peer : exam.node.Peers()) {
    if (peer.health.troubles.refuses_connections) {
      exam.Add({Finding::kCritical,
                "connections_refused",
                peer.info.internode.ToString(),
                "it refuses new connections of clients, because it has too many for its file "
                "descriptors",
                "Find the application that holds them, or raise the node's limit of open files "
                "(docs/runbooks/requests-fail.md#refused-connections).",
                {OnHost(peer.info.internode,
                        "tholos --host /var/lib/tholos/tholos.sock nodetool clientstats")}});
    }
    if (const std::string sickness = peer.health.DescribeStorage(); !sickness.empty()) {
      const uint8_t severity =
          peer.health.troubles.flushes_fail ? Finding::kWarning : Finding::kNotice;
      exam.Add({peer.health.can_write() ? severity : Finding::kCritical,
                "disk_sick",
                peer.info.internode.ToString(),
                sickness,
                "Check its disk, and stop no other node meanwhile. It returns by itself if the "
                "disk does (docs/runbooks/sick-disk.md).",
                {OnHost(peer.info.internode, "journalctl --no-pager -u tholosd -n 100")}});
    }
    if (peer.alive || peer.health.withdrawn || peer.info.id == exam.node.id()) continue;
    // No read depends on a node that is joining.
    exam.Add(
        {peer.info.status == ring::NodeStatus::kJoining ? Finding::kWarning : Finding::kCritical,
         "node_down",
         peer.info.internode.ToString(),
         "it sends no heartbeats",
         "Start it. If it is running, check the network and whether it hangs. If it is lost, "
         "replace it "
         "(docs/runbooks/dead-node.md).",
         {StartCommand(peer.info.internode)}});
  }
}

// A node with bad links to most of its peers is the likely cause itself.
void CheckLinks(Examination& exam) {
  std::map<base::Endpoint, gossip::LinkQuality::Summary> bad;
  for (const auto& [id, peer] : exam.state->nodes()) {
    if (const auto link = exam.parts.health.context.gossiper.LinkTo(id); link.is_bad())
      bad[peer.internode] = link;
  }
  const bool is_own = bad.size() > 1 && 2 * bad.size() >= exam.state->nodes().size();
  for (const auto& [peer, link] : bad) {
    exam.Add({Finding::kWarning,
              "bad_link",
              (is_own ? exam.self : peer).ToString(),
              base::StrCat(link.bad_calls, " of ", link.calls, " calls from ", exam.self.ToString(),
                           " to ", peer.ToString(), " were lost or late in the last minute"),
              "Check the network for packet loss, and both machines for pauses "
              "(docs/runbooks/requests-fail.md#bad-links).",
              {OnHost(exam.self, "ping -c 20 " + ShellWord(peer.host))}});
  }
}

void CheckLogReader(Examination& exam) {
  if (exam.host.log_stalled_for < absl::Seconds(10)) return;
  exam.Add({Finding::kWarning,
            "log_stalled",
            "",
            "nobody has read its log for " +
                absl::FormatDuration(absl::Trunc(exam.host.log_stalled_for, absl::Seconds(1))),
            "Check the journal or the container's log driver. The node goes on, and drops lines "
            "beyond 1 MiB.",
            {}});
}

void CheckFormatHold(Examination& exam) {
  if (!exam.parts.health.hold.holds_back()) return;
  exam.Add({Finding::kNotice,
            "upgrade_held",
            exam.node.cluster_name(),
            base::StrCat("the format level is held at ", exam.state->transition().format_level),
            "New features stay off until you finalize the upgrade (docs/guides/upgrade.md).",
            {Destructive("tholos upgrade finalize", "there is no way back afterwards")}});
}

void CheckWallClock(Examination& exam) {
  absl::Duration ahead = exam.node.skew().ahead();
  std::vector<absl::Duration> offsets;
  for (const PeerView& peer : exam.node.Peers())
    if (peer.alive && peer.clock_offset && peer.info.id != exam.node.id())
      offsets.push_back(*peer.clock_offset);
  // Two nodes have no majority, so both report their difference.
  if (offsets.size() == 1) ahead = -offsets[0];
  if (absl::AbsDuration(ahead) <= absl::Milliseconds(500)) return;
  const uint8_t severity =
      absl::AbsDuration(ahead) < absl::Seconds(1) ? Finding::kNotice : Finding::kWarning;
  exam.Add(
      {exam.node.skew().TooWrong() ? Finding::kCritical : severity,
       "clock_skew",
       "",
       base::StrCat(
           "its clock is ",
           absl::FormatDuration(absl::Trunc(absl::AbsDuration(ahead), absl::Milliseconds(100))),
           ahead > absl::ZeroDuration() ? " ahead of" : " behind", " that of its peers"),
       "Timestamps decide which write wins. Synchronize the clock (docs/runbooks/clock-skew.md).",
       {OnHost(exam.self, "sudo chronyc makestep")}});
}

// A low percentage alone is no danger while the data could still double.
void CheckSideDisks(Examination& exam) {
  for (const storage::SideDisk& disk : exam.parts.disk.side_disks()) {
    if (disk.Admits(storage::DiskUse::kHint, 0)) continue;
    exam.Add(
        {disk.IsFull() ? Finding::kCritical : Finding::kWarning,
         "disk_space",
         disk.path,
         base::StrCat("the disk of ", disk.path, " has ", backup::ShowBytes(disk.free), " free",
                      disk.has_log && disk.IsFull() ? ", so the node refuses new data" : ""),
         "Free some space on that disk, or enlarge it (docs/runbooks/disk-full.md).",
         {"df -h " + ShellWord(disk.path)}});
  }
}

base::Task<void> CheckDiskSpace(Examination* exam) {
  const uint64_t size = exam->host.disk_bytes;
  const storage::DiskSpace space = exam->parts.disk.space();
  if (space.log_full) co_return;  // CheckSideDisks names that disk.
  const uint64_t free = space.LastingRoom() + space.reclaimable;
  if (size == 0 && exam->local.options().host_facts)
    exam->NotChecked("disk space", absl::UnavailableError("the file system reports no size"));
  const bool has_room = free > std::max(exam->parts.engine.LiveBytes(), uint64_t{10} << 30);
  if (free >= size / 10 && !space.full) co_return;
  Finding finding{free < size / 40 || space.full || exam->host.disk_free_bytes < size / 100
                      ? Finding::kCritical
                      : Finding::kWarning,
                  "disk_space", "",
                  space.full ? backup::MessageOf(exam->parts.disk.Refusal(storage::DiskUse::kData))
                             : base::StrCat(backup::ShowBytes(free), " of ",
                                            backup::ShowBytes(size), " are left for new data"),
                  "A node with a full disk refuses new data. Free some space, or add nodes "
                  "(docs/runbooks/disk-full.md)."};
  if (has_room) finding.severity = Finding::kNotice;
  const auto snapshots = co_await exam->parts.engine.ListSnapshots();
  if (!snapshots.ok()) exam->NotChecked("snapshots", snapshots.status());
  for (const auto& [id, snapshot] : snapshots.value_or(std::vector<storage::SnapshotInfo>())) {
    const auto table = exam->state->schema().FindTable(id);
    if (!IsUserTable(table.get()) || snapshot.own_bytes < size / 100 ||
        snapshot.name.starts_with(backup::kBackupSnapshotPrefix))
      continue;
    finding.commands.push_back(
        Destructive(exam->Tool(base::StrCat("snapshot ", ShellWord(table->QualifiedName()), " ",
                                            ShellWord(snapshot.name), " --remove")),
                    "DELETES a snapshot of " + backup::ShowBytes(snapshot.own_bytes)));
  }
  if (finding.commands.empty()) finding.commands = {exam->AddNodeCommand("a new machine")};
  exam->Add(std::move(finding));
}

void CheckCertificateExpiry(Examination& exam) {
  for (const auto& [file, expiry] : exam.host.certificate_expiry_seconds) {
    if (expiry == 0) {
      exam.NotChecked(file, absl::UnavailableError("the certificate cannot be read"));
      continue;
    }
    const absl::Duration left = absl::Seconds(expiry - exam.now_seconds);
    if (left > absl::Hours(30 * 24)) continue;
    std::string hosts;
    for (const std::string& host : exam.host.certificate_hosts) hosts += ShellWord(host) + " ";
    const std::string command =
        file.ends_with("/node.crt") && !hosts.empty()
            ? base::StrCat("tholos certificates node \"$CA_DIRECTORY\" ", hosts, "--out ",
                           ShellWord(file.substr(0, file.rfind('/'))))
            : "tholos certificates show " + ShellWord(file);
    exam.Add({left < absl::Hours(3 * 24) ? Finding::kCritical : Finding::kWarning,
              "certificate_expiry",
              base::StrCat(file, " on ", exam.self.ToString()),
              (left > absl::ZeroDuration() ? "it expires at " : "it expired at ") +
                  backup::ShowTime(expiry * 1'000'000),
              "Replace it, with all names that clients use. The node needs no restart "
              "(docs/guides/security.md).",
              {OnHost(exam.self, command)}});
  }
}

base::Task<void> CheckAccessControl(Examination* exam) {
  std::vector<std::string> settings = exam->host.open;
  if (!settings.empty()) {
    const std::string& file = exam->host.config_file;
    const std::string evidence =
        "it listens beyond loopback without " + absl::StrJoin(settings, ", ");
    std::ranges::replace(
        settings, std::string("certificates"),
        base::StrCat("certificates: ", file.substr(0, file.rfind('/') + 1), "certificates"));
    exam->Add(
        {exam->host.asks_for_passwords ? Finding::kWarning : Finding::kCritical, "open_ports", "",
         evidence,
         "Create the certificates and a superuser password first. These commands cut off clients "
         "and nodes without them; docs/guides/security.md has the steps for a cluster in use.",
         exam->Configure(settings)});
    exam->findings.back()
        .commands.pop_back();  // The nodes cannot reach each other until all have TLS.
  }
  if (!exam->host.asks_for_passwords) co_return;
  const absl::Status admitted = co_await exam->parts.roles().AdmitAnonymous(exam->deadline);
  if (admitted.ok()) {
    exam->Add(
        {Finding::kWarning,
         "anonymous_role",
         exam->node.cluster_name(),
         "clients without a login are admitted as the role anonymous",
         "Give every client a login, and then drop the role.",
         {Destructive(CqlCommand("DROP ROLE anonymous"), "CUTS OFF clients without a login")}});
  } else if (!absl::IsPermissionDenied(admitted)) {
    exam->NotChecked("roles", admitted);
  }
}

void CheckLogShipping(Examination& exam) {
  if (exam.local.options().backup.stores == nullptr) return;
  // The window begins with the first backup, whose absence is a finding of its own.
  if (backup::Schedule::Of(*exam.node.metadata().metadata()).last_id.empty()) return;
  const backup::Service& backups = *exam.parts.backup;
  for (const std::string& error : {backups.window_error(), backups.log_shipping_error()}) {
    if (error.empty()) continue;
    exam.Add({Finding::kWarning,
              "backup_window",
              exam.node.cluster_name(),
              "a point-in-time restore cannot reach the present: " + error,
              "Make the location writable for all nodes. A new backup begins a new window "
              "(docs/runbooks/backups-fail.md).",
              {"tholos backup create"}});
  }
}

}  // namespace

base::Task<void> CheckNode(Examination* exam) {
  CheckPeersAreUp(*exam);
  CheckLinks(*exam);
  CheckLogReader(*exam);
  CheckFormatHold(*exam);
  CheckWallClock(*exam);
  CheckCertificateExpiry(*exam);

  CheckLogShipping(*exam);
  CheckSideDisks(*exam);
  co_await CheckDiskSpace(exam);
  co_await CheckAccessControl(exam);
}

}  // namespace tholos::node::monitor

#include "node/monitor/doctor.h"

#include "base/strings.h"
#include "cluster/metadata_log.h"
#include "node/node_options.h"

namespace tholos::node::monitor {

std::string CqlCommand(std::string_view statement) {
  return "tholos cql -e " + ShellWord(statement);
}

std::string Destructive(std::string_view command, std::string_view warning) {
  return base::StrCat("# ", command, "  # ", warning);
}

std::string OnHost(const base::Endpoint& node, std::string_view command) {
  return base::StrCat(command, "  # on ", node.host);
}

std::string StartCommand(const base::Endpoint& node) {
  return OnHost(node, "sudo systemctl start tholosd");
}

std::string RestartCommand(const base::Endpoint& node) {
  return "# " + OnHost(node, "sudo systemctl restart tholosd");
}

void Examination::Add(Finding finding) {
  if (finding.subject.empty()) finding.subject = self.ToString();
  finding.nodes = {self.ToString()};
  findings.push_back(std::move(finding));
}

void Examination::Add(const data::TableSchema& table, Finding finding) {
  finding.subject = table.QualifiedName() + finding.subject;
  if (IsUserTable(&table)) {
    finding.keyspace = table.keyspace;
    finding.table = table.name;
  }
  Add(std::move(finding));
}

void Examination::NotChecked(std::string_view what, const absl::Status& why) {
  Add({Finding::kWarning,
       "not_checked",
       base::StrCat(what, " on ", self.ToString()),
       std::string(why.message()),
       "Run the doctor again, with more time.",
       {"tholos --request-timeout 60 doctor"}});
}

std::set<ring::NodeId> Examination::DownMembers() const {
  std::set<ring::NodeId> down;
  for (const auto& [id, info] : state->nodes())
    if (id != node.id() && !node.liveness().IsAlive(id) &&
        node.metadata().metadata()->members.contains(id))
      down.insert(id);
  return down;
}

std::string Examination::Tool(std::string_view arguments) const {
  return base::StrCat("tholos --host ", ShellWord(local.options().advertise_client.ToString()), " ",
                      arguments);
}

std::vector<std::string> Examination::Configure(const std::vector<std::string>& settings) const {
  std::vector<std::string> commands;
  commands.reserve(settings.size() + 2);
  for (const std::string& setting : settings)
    commands.push_back("# " + OnHost(self, base::StrCat("sudo sed -i -e '$a ", setting, "' -e '/^",
                                                        setting.substr(0, setting.find(':')),
                                                        ":/d' ", ShellWord(host.config_file))));
  std::ranges::move(RollingRestart(self), std::back_inserter(commands));
  return commands;
}

std::string Examination::AddNodeCommand(std::string_view where) const {
  return base::StrCat("tholosd --config ", ShellWord(host.config_file), " --seeds ",
                      ShellWord(self.ToString()), "  # on ", where,
                      ", with its own address and rack in that file");
}

std::vector<std::string> Examination::RollingRestart(const base::Endpoint& address) const {
  return {RestartCommand(address), base::StrCat("# tholos status --wait-up ", state->nodes().size(),
                                                " --restored  # waits for ", address.host)};
}

}  // namespace tholos::node::monitor

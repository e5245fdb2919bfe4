#include "cli/command_help.h"

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "base/release.h"
#include "base/words.h"
#include "cli/nodetool/nodetool.h"
#include "cli/nodetool/verbs.h"

namespace tholos::cli {
namespace {

struct CommandGroup {
  std::string title;  // Older commands have none, and are not listed.
  std::vector<std::pair<std::string, std::string>> examples;  // by command
};

std::vector<CommandGroup> CommandGroups() {
  return {
      {"Query and load data",
       {{"cql", "cql -e \"SELECT * FROM shop.orders LIMIT 10\""},
        {"load", "load --table shop.orders orders.csv"},
        {"import", "import --snapshot move /srv/copy/node1 /srv/copy/node2"},
        {"watch", "watch shop.orders --snapshot --cursor orders.cursor"}}},
      {"Inspect the cluster",
       {{"status", "status --keyspace shop"},
        {"doctor", "doctor --bundle report.tar.gz"},
        {"statements", "statements --by p99th_ms"},
        {"running", "running --role reports"},
        {"running cancel", "running cancel --role reports"},
        {"settings", "settings --cluster"},
        {"settings set", "settings set request_timeout=20s --cluster"},
        {"settings reset", "settings reset request_timeout --cluster"},
        {"ring", "ring --keyspace shop"},
        {"tasks", "tasks --wait"},
        {"metrics", "--host 10.0.0.2 metrics"},
        {"logins", "logins"},
        {"logins open", "logins open --every-role-can-do-everything"},
        {"metadata", "metadata"},
        {"metadata take-over", "--host 10.0.0.2 metadata take-over --voters-are-lost"}}},
      {"Restart and upgrade",
       {{"restart", "restart --cluster"},
        {"can-stop", "can-stop 10.0.0.2 --wait"},
        {"upgrade", "upgrade"},
        {"upgrade hold", "upgrade hold"},
        {"upgrade finalize", "upgrade finalize"}}},
      {"Back up and restore",
       {{"backup", "backup create shop --location /mnt/backups"},
        {"backup create", "backup create shop --location s3://backups/prod"},
        {"backup restore", "backup restore shop --location /mnt/backups --as shop_copy"},
        {"backup schedule",
         "backup schedule --location /mnt/backups --every 1d --keep 7d --ship-logs 30s"},
        {"backup status", "backup status"},
        {"backup cancel", "backup cancel"},
        {"backup list", "backup list --location /mnt/backups"},
        {"backup verify", "backup verify --location /mnt/backups"},
        {"backup prune", "backup prune --location /mnt/backups --keep 30d --plan"},
        {"snapshot", "snapshot shop before-deploy --cluster --ttl 7d"},
        {"snapshots", "--host 10.0.0.2 snapshots"},
        {"undrop", "undrop shop.orders"}}},
      {"Maintain tables",
       {{"repair", "repair shop"},
        {"repair status", "repair status"},
        {"repair pause", "repair pause"},
        {"repair resume", "repair resume"},
        {"repair limit", "repair limit 8"},
        {"repair scrub", "repair scrub shop.orders"},
        {"repair confirm-disks", "repair confirm-disks"},
        {"flush", "flush shop"},
        {"compact", "compact shop.orders"}}},
      {"Encrypt and erase",
       {{"encryption", "encryption status"},
        {"encryption create-key",
         "encryption create-key /etc/tholos/master.key --vault transit/tholos"},
        {"encryption rotate-key", "encryption rotate-key /etc/tholos/master.key"},
        {"encryption save-keys",
         "--host /var/lib/tholos/tholos.sock encryption save-keys /etc/tholos/master.key"},
        {"encryption allow-plain-nodes", "encryption allow-plain-nodes"},
        {"encryption status", "encryption status"},
        {"encryption rewrite", "encryption rewrite"},
        {"purge", "purge shop.customers"},
        {"purges", "purges shop"}}},
      {"Change the ring (a new node joins when you start tholosd with --seeds)",
       {{"plan", "plan join --nodes 2"},
        {"plan join", "plan join --nodes 2"},
        {"plan replace", "plan replace 10.0.0.3"},
        {"plan replication", "plan replication shop datacenter1=3"},
        {"decommission", "decommission 10.0.0.3 10.0.0.4"},
        {"remove", "remove 10.0.0.3"},
        {"rebuild", "rebuild 10.0.0.3 --keyspace shop"},
        {"weight", "weight 10.0.0.3 2 --plan"},
        {"balance", "balance --plan"},
        {"move", "move 10.0.0.3 --tokens=-4000000000000000000,4000000000000000000 --force --plan"},
        {"cancel", "cancel"}}},
      {"Tools",
       {{"nodetool", "nodetool status"},
        {"certificates", "certificates authority pki"},
        {"certificates authority", "certificates authority pki"},
        {"certificates node", "certificates node pki 10.0.0.1 db1.example.com"},
        {"certificates client", "certificates client pki app"},
        {"certificates token", "certificates token pki app --days 7"},
        {"certificates show", "certificates show pki/ca.crt"},
        {"sstable", "sstable dump 7.sst"},
        {"sstable dump", "sstable dump nb-1-big-Data.db"},
        {"sstable verify", "sstable verify 7.sst"},
        {"sstable stats", "sstable stats 7.sst"},
        {"sstable scrub", "sstable scrub 7.sst --to rescued --generation 8"},
        {"bench", "bench --seconds 10 write read"},
        {"version", "version"},
        {"help", "help backup restore"}}}};
}

class GroupedHelp : public CLI::Formatter {
 public:
  std::string make_subcommands(const CLI::App* app, CLI::AppFormatMode /*mode*/) const override {
    std::string text;
    for (const CommandGroup& group : CommandGroups()) {
      absl::StrAppend(&text, "\n", group.title, ":\n");
      for (const auto& [name, example] : group.examples) {
        if (name.find(' ') == std::string::npos)
          absl::StrAppendFormat(&text, "  %-14s%s\n", name,
                                app->get_subcommand(name)->get_description());
      }
    }
    return text;
  }
};

const CLI::App* FindCommand(const CLI::App& parent, const std::string& name) {
  const auto found =
      parent.get_subcommands([&name](const CLI::App* each) { return each->get_name() == name; });
  return found.empty() ? nullptr : found[0];
}

std::string CommandLineOf(const CLI::App& command) {
  return command.get_parent() == nullptr
             ? "tholos"
             : CommandLineOf(*command.get_parent()) + " " + command.get_name();
}

std::string NoSuchCommand(const CLI::App& parent, const std::string& word) {
  constexpr size_t kEditsMax = 2;
  std::pair<size_t, std::string> nearest = {kEditsMax + 1, ""};
  for (const CLI::App* command : parent.get_subcommands({}))
    nearest = std::min(nearest, {base::EditDistance(word.substr(0, 64), command->get_name()),
                                 CommandLineOf(*command)});
  if (parent.get_parent() == nullptr && nodetool::FindVerb(word) != nullptr)
    nearest.second = "tholos nodetool " + word;
  return absl::StrCat("there is no command '", word, "'. ",
                      nearest.second.empty() ? "" : "Did you mean `" + nearest.second + "`? ", "`",
                      CommandLineOf(parent), " --help` lists all");
}

void PrintHelp(const CLI::App& app, const std::vector<std::string>& words) {
  const CLI::App* command = &app;
  for (const std::string& word : words) {
    if (word == "nodetool")
      throw CLI::RuntimeError(nodetool::Run({}, {"help", words.size() > 1 ? words.back() : ""}));
    const CLI::App* next = FindCommand(*command, word);
    if (next == nullptr) Fail(NoSuchCommand(*command, word));
    command = next;
  }
  std::cout << command->get_formatter()->make_help(command, CommandLineOf(*command),
                                                   CLI::AppFormatMode::Normal);
}

}  // namespace

void AddCommandHelp(CLI::App& app) {
  app.add_subcommand("version",
                     "Prints the version of this tool; `status` shows those of the nodes")
      ->callback([] { std::cout << base::Release() << "\n"; });
  const auto words = std::make_shared<std::vector<std::string>>();
  CLI::App* help = app.add_subcommand("help", "Shows the options of a command, and an example");
  help->add_option("command", *words, "The command");
  help->callback([&app, words] { PrintHelp(app, *words); });
  for (const CommandGroup& group : CommandGroups()) {
    for (const auto& [name, example] : group.examples) {
      CLI::App* command = &app;
      for (const absl::string_view word : absl::StrSplit(name, ' '))
        command = command->get_subcommand(std::string(word));
      command->footer("Example:\n  tholos " + example);
      if (group.title.empty()) command->group("");
    }
  }
#if CLI11_VERSION_MAJOR * 100 + CLI11_VERSION_MINOR >= 206
  // All commands share this formatter, which would break the lines of the examples.
  app.get_formatter()->enable_footer_formatting(false);
#endif
  app.formatter(std::make_shared<GroupedHelp>());
  app.footer(
      "`tholos help COMMAND` shows a command's options and an example. \"This node\" is the one "
      "that --host names.");
}

std::string UnknownCommandText(const CLI::App& app) {
  const CLI::App* command = &app;
  while (!command->get_subcommands().empty()) command = command->get_subcommands().front();
  const std::vector<std::string> unknown = app.remaining(/*recurse=*/true);
  const bool takes_only_commands =
      !command->get_subcommands({}).empty() &&
      std::ranges::none_of(command->get_options(), &CLI::Option::get_positional);
  return takes_only_commands && !unknown.empty() && !unknown[0].starts_with('-')
             ? NoSuchCommand(*command, unknown[0])
             : "";
}

std::string CompletionsOf(const CLI::App& app, const std::vector<std::string>& words) {
  const std::string start = words.empty() ? "" : words.back();
  const CLI::App* command = &app;
  for (size_t i = 0; i + 1 < words.size(); ++i)
    if (const CLI::App* next = FindCommand(*command, words[i]);
        next != nullptr && words[i] != "help")
      command = next;
  std::string lines;
  const auto offer = [&](const std::string& word) {
    if (word.starts_with(start)) absl::StrAppend(&lines, word, "\n");
  };
  for (const CLI::App* each : command->get_subcommands({}))
    if (!each->get_group().empty()) offer(each->get_name());
  if (command->get_name() == "nodetool")
    for (const nodetool::Verb& verb : nodetool::Verbs()) offer(std::string(verb.name));
  if (!start.starts_with('-')) return lines;
  for (const CLI::Option* option : command->get_options())
    for (const std::string& name : option->get_lnames()) offer("--" + name);
  return lines;
}

}  // namespace tholos::cli

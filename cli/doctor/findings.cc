#include "cli/doctor/findings.h"

#include <algorithm>
#include <tuple>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "base/shell_word.h"
#include "cli/view_reader.h"
#include "cql/json/json.h"
#include "cql/text.h"

namespace tholos::cli::doctor {
namespace {

int CodeOfSeverity(const Finding& finding) {
  if (finding.severity == "notice") return 0;
  return finding.severity == "warning" ? 1 : 3;
}

std::vector<std::string> TextsOfList(const v1::Value& list) {
  std::vector<std::string> texts;
  for (const v1::Value& value : list.list().values()) texts.push_back(value.text());
  return texts;
}

std::string JsonList(std::vector<std::string> texts) {
  for (std::string& text : texts) text = cql::QuoteJson(text);
  return "[" + absl::StrJoin(texts, ", ") + "]";
}

// The address that the contacted node advertises, or an empty text if it does not tell.
std::string AdvertisedAddress(Connection& connection) {
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  v1::Topology topology;
  if (!connection.cql().GetTopology(&context, {}, &topology).ok()) return "";
  const auto self =
      std::ranges::find(topology.nodes(), topology.host_id(), &v1::TopologyNode::host_id);
  return self == topology.nodes().end() ? "" : self->address();
}

// The contacted node keeps the --host that reached it, which may be a socket or a forwarded port.
std::string WithConnectionOptions(const std::string& command, const GlobalOptions& global,
                                  const std::string& advertised) {
  absl::string_view rest = command;
  std::string text = absl::ConsumePrefix(&rest, "# ") ? "# tholos " : "tholos ";
  if (!absl::ConsumePrefix(&rest, "tholos ") || absl::StartsWith(rest, "certificates "))
    return command;
  absl::ConsumePrefix(&rest, "--host " + base::ShellWord(advertised) + " ");
  if (!absl::StartsWith(rest, "--host "))
    absl::StrAppend(&text, "--host ", base::ShellWord(global.host), " ");
  for (const auto& [option, value] :
       {std::pair("--user ", global.user), std::pair("--password-file ", global.password_file),
        std::pair("--ca ", global.tls.authority),
        std::pair("--certificate ", global.tls.certificate), std::pair("--key ", global.tls.key)})
    if (!value.empty()) absl::StrAppend(&text, option, base::ShellWord(value), " ");
  return absl::StrCat(text, rest);
}

// Names and messages come from users, so control characters are escaped.
std::string PrintedLine(const std::string& text) { return cql::Abbreviate(text, 8000) + "\n"; }

}  // namespace

std::vector<Finding> RequestFindings(Connection& connection, const GlobalOptions& global) {
  const std::string advice =
      "Log in as a superuser, or give --host the path of tholos.sock in a node's data directory.";
  absl::StatusOr<ViewContents> view = ReadView(connection, "findings");
  if (!view.ok()) {
    const bool is_refused =
        absl::IsPermissionDenied(view.status()) || absl::IsUnauthenticated(view.status());
    return {{"critical", "not_checked", connection.target(),
             absl::StrCat("nothing was checked: ", view.status().message()),
             is_refused ? advice
                        : "Name another node with --host, or the path of tholos.sock in a node's "
                          "data directory."}};
  }
  std::vector<Finding> findings;
  for (ViewContents::Row& row : view->rows)
    findings.push_back({row["severity"].text(), row["check_name"].text(), row["subject"].text(),
                        row["evidence"].text(), row["advice"].text(), TextsOfList(row["commands"]),
                        row["partition_key"].text(), TextsOfList(row["nodes"])});
  const std::string advertised = AdvertisedAddress(connection);
  for (Finding& finding : findings)
    for (std::string& command : finding.commands)
      command = WithConnectionOptions(command, global, advertised);
  for (const std::string& note : view->hidden)
    if (note.starts_with("findings ")) view->warnings.push_back(note);
  for (const std::string& warning : view->warnings)
    findings.push_back({"warning", "not_checked", connection.target(), warning, advice});
  std::ranges::stable_sort(findings, {}, [](const Finding& f) {
    return std::tuple(-CodeOfSeverity(f), f.check != "failing_requests", f.check != "node_down",
                      f.check != "node_isolated", f.check, f.subject);
  });
  return findings;
}

int ExitCodeOf(const std::vector<Finding>& findings) {
  return findings.empty() ? 0 : CodeOfSeverity(findings[0]);
}

std::string FindingsAsText(const std::vector<Finding>& findings) {
  std::string text;
  for (const Finding& finding : findings) {
    text += PrintedLine(absl::StrCat(absl::AsciiStrToUpper(finding.severity), " ", finding.check,
                                     ": ", finding.subject));
    text += PrintedLine("  Evidence:  " + finding.evidence);
    if (!finding.partition_key.empty())
      text += PrintedLine("  Partition: " + finding.partition_key);
    if (!finding.nodes.empty())
      text += PrintedLine("  Seen by:   " + (finding.nodes.size() > 5
                                                 ? absl::StrCat(finding.nodes.size(), " nodes")
                                                 : absl::StrJoin(finding.nodes, ", ")));
    text += PrintedLine("  Fix:       " + finding.advice);
    for (const std::string& command : finding.commands) text += PrintedLine("      " + command);
    text += "\n";
  }
  const auto count = [&findings](const char* severity) {
    return std::ranges::count(findings, std::string(severity), &Finding::severity);
  };
  return absl::StrCat(text, ExitCodeOf(findings) == 0 ? "The cluster is healthy. " : "",
                      "Critical: ", count("critical"), ", warnings: ", count("warning"),
                      ", notices: ", count("notice"), "\n");
}

std::string FindingsAsJson(const std::vector<Finding>& findings) {
  const auto append = [](std::string* out, const Finding& f) {
    absl::StrAppend(out, "\n  {\"severity\": ", cql::QuoteJson(f.severity),
                    ", \"check\": ", cql::QuoteJson(f.check),
                    ", \"subject\": ", cql::QuoteJson(f.subject),
                    ", \"evidence\": ", cql::QuoteJson(f.evidence),
                    ", \"partition_key\": ", cql::QuoteJson(f.partition_key),
                    ", \"nodes\": ", JsonList(f.nodes), ", \"advice\": ", cql::QuoteJson(f.advice),
                    ", \"commands\": ", JsonList(f.commands), "}");
  };
  return absl::StrCat("{\"healthy\": ", ExitCodeOf(findings) == 0 ? "true" : "false",
                      ", \"findings\": [", absl::StrJoin(findings, ",", append), "\n]}\n");
}

}  // namespace tholos::cli::doctor

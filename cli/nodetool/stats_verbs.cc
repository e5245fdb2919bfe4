// Verbs that show figures.
#include <algorithm>
#include <iostream>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cli/nodetool/change_text.h"
#include "cli/nodetool/stats_text.h"
#include "cli/nodetool/tables.h"
#include "cli/nodetool/verbs.h"
#include "data/schema/views.h"

namespace tholos::cli::nodetool {
namespace {

Format FormatOf(const Arguments& arguments) {
  const std::optional<std::string> format = arguments.Value("-F");
  if (!format.has_value()) return Format::kText;
  if (*format == "json") return Format::kJson;
  if (*format == "yaml") return Format::kYaml;
  throw UsageError("arguments for -F are json,yaml only.");
}

MetricSums MetricsOf(NodeClient& node) {
  return MetricSums(node.Call(&pb::Admin::Stub::GetMetrics).prometheus_text());
}

// "shop", "shop.orders"; the table is "" for all of the keyspace.
struct Named {
  std::string keyspace;
  std::string table;
  bool Has(const pb::TableStats& of) const {
    return of.keyspace() == keyspace &&
           (table.empty() || of.table() == table || of.table() == data::EntriesName(table));
  }
};

Named NamedBy(const std::string& text) {
  const size_t dot = text.find('.');
  return {text.substr(0, dot), dot == std::string::npos ? "" : text.substr(dot + 1)};
}

bool HasKeyspace(NodeClient& node, const std::string& name) {
  const pb::GetSchemaResponse schema = SchemaForNames(node, true);
  return std::ranges::count(schema.keyspaces(), name, &pb::SchemaKeyspace::name) > 0;
}

}  // namespace

void NetStats(NodeClient& node, const Arguments& arguments) {
  const std::string streams =
      StreamsText(node.Call(&pb::Admin::Stub::GetRingChange), arguments.Has("-H"),
                  [&node](const std::string& address) { return node.Shown(address); });
  std::cout << NetworkText(node.Call(&pb::Admin::Stub::GetNode), streams, MetricsOf(node));
}

void CompactionStats(NodeClient& node, const Arguments& arguments) {
  std::cout << CompactionsText(
      node.Call(&pb::Admin::Stub::GetTableStats), node.Call(&pb::Admin::Stub::GetActivity),
      MetricsOf(node), node.Call(&pb::Admin::Stub::GetNode).uptime_seconds(), arguments.Has("-H"));
}

void ViewBuildStatus(NodeClient& node, const Arguments& arguments) {
  const std::string name = absl::StrJoin(arguments.positional, ".");
  if (name.find('.') == std::string::npos)
    throw UsageError("viewbuildstatus requires keyspace and view name arguments");
  const pb::GetActivityResponse activity = node.Call(&pb::Admin::Stub::GetActivity);
  for (const pb::ViewStatus& view : activity.views()) {
    if (absl::StrCat(view.keyspace(), ".", view.view()) != name) continue;
    if (!view.complete())
      throw Failure(1, absl::StrCat(name, " has not finished building; ",
                                    static_cast<int>(100 * view.built_share()), "% are done. ",
                                    view.problem()));
    std::cout << name << " has finished building\n";
    return;
  }
  if (activity.filtered())
    throw Failure(2, "This needs the role tholos_monitor, or permissions on the table of " + name);
  throw UsageError("there is no materialized view " + name);
}

void ThreadPoolStats(NodeClient& node, const Arguments& arguments) {
  std::cout << ThreadPoolsText(node.Call(&pb::Admin::Stub::GetTableStats),
                               node.Call(&pb::Admin::Stub::GetActivity), MetricsOf(node),
                               FormatOf(arguments));
}

void TableStats(NodeClient& node, const Arguments& arguments) {
  const TableStatsView view{FormatOf(arguments), arguments.Has("-H")};
  pb::GetTableStatsResponse all = node.Call(&pb::Admin::Stub::GetTableStats);
  std::vector<Named> wanted;
  for (const std::string& text : arguments.positional) {
    wanted.push_back(NamedBy(text));
    const Named& named = wanted.back();
    const auto& tables = all.tables();
    if (std::any_of(tables.begin(), tables.end(), [&](const auto& of) { return named.Has(of); }))
      continue;
    // A virtual keyspace, and one without tables, exist and have no figures.
    if (IsVirtualKeyspace(named.keyspace) ||
        (named.table.empty() && HasKeyspace(node, named.keyspace)))
      continue;
    throw UsageError(named.table.empty() ? absl::StrCat("Unknown keyspace: ", named.keyspace)
                                         : absl::StrCat("Unknown tables: [", named.table,
                                                        "] in keyspace: ", named.keyspace));
  }
  if (!wanted.empty()) {
    auto* tables = all.mutable_tables();
    const bool others = arguments.Has("-i");
    tables->erase(std::remove_if(tables->begin(), tables->end(),
                                 [&](const pb::TableStats& of) {
                                   return others ==
                                          std::any_of(wanted.begin(), wanted.end(),
                                                      [&](const auto& one) { return one.Has(of); });
                                 }),
                  tables->end());
  }
  const std::optional<std::string> key = arguments.Value("-s");
  const int64_t top = arguments.Number("-t").value_or(0);
  if (top < 0 || (top > 0 && !key.has_value()))
    throw UsageError("-t takes a positive number, and needs a sort key (-s)");
  std::cout << (key.has_value() ? SortedTableStatsText(all, view, *key, top)
                                : TableStatsText(all, view));
}

void TableHistograms(NodeClient& node, const Arguments& arguments) {
  Named named;
  if (arguments.positional.size() == 2) {
    named = {arguments.positional[0], arguments.positional[1]};
  } else if (arguments.positional.size() == 1) {
    named = NamedBy(arguments.positional[0]);
  }
  if (named.table.empty() && !arguments.positional.empty())
    throw UsageError("tablehistograms requires <keyspace> <table> or <keyspace.table>");
  for (const auto answer = node.Call(&pb::Admin::Stub::GetTableStats);
       const pb::TableStats& table : answer.tables()) {
    if (named.table.empty() || named.Has(table)) std::cout << TableHistogramsText(table);
    if (named.Has(table)) return;
  }
  if (!named.table.empty())
    throw UsageError(absl::StrCat("Unknown table ", named.keyspace, ".", named.table));
}

}  // namespace tholos::cli::nodetool

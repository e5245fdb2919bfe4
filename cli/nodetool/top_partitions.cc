// nodetool toppartitions. The nodes always sample, so it waits and then adds up the seconds that have passed.
#include <algorithm>
#include <iostream>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "cli/nodetool/text.h"
#include "cli/nodetool/verbs.h"
#include "cli/view_reader.h"

namespace tholos::cli::nodetool {
namespace {

void PrintSampler(const ViewContents& view, const std::string& sampler, int seconds, size_t count) {
  std::vector<std::pair<int64_t, const ViewContents::Row*>> ranked;
  for (const ViewContents::Row& row : view.rows) {
    const auto& counts = row.at(sampler + "_by_second").list().values();
    int64_t sum = 0;
    for (int i = 0; i <= seconds && i < counts.size(); ++i) sum += counts[i].bigint();
    if (sum > 0) ranked.emplace_back(sum, &row);
  }
  std::ranges::sort(ranked, std::greater());
  ranked.resize(std::min(ranked.size(), count));
  Rows lines = {{"", "Table", "Partition", "Count"}};
  for (const auto& [sum, row] : ranked)
    lines.push_back({"", row->at("keyspace_name").text() + "." + row->at("table_name").text(),
                     row->at("partition_key").text(), std::to_string(sum)});
  std::cout << "Frequency of " << sampler << " by partition:\n"
            << (ranked.empty() ? "  Nothing recorded during sampling period...\n"
                               : Columns(lines, "  "))
            << "\n";
}

}  // namespace

void TopPartitions(NodeClient& node, const Arguments& arguments) {
  std::vector<std::string> words = arguments.positional;
  int millis = 10'000;
  if (words.size() % 2 == 1) {
    if (!absl::SimpleAtoi(words.back(), &millis) || millis < 1 || millis > 60'000)
      throw UsageError("the duration must be from 1 to 60000 milliseconds");
    words.pop_back();
  }
  const int64_t count = arguments.Number("-k").value_or(10);
  if (count < 1) throw UsageError("-k must be positive");
  std::vector<std::string> samplers =
      arguments.Has("-a") ? arguments.Values("-a") : std::vector<std::string>{"reads", "writes"};
  for (std::string& sampler : samplers) {
    absl::AsciiStrToLower(&sampler);
    if (sampler != "reads" && sampler != "writes")
      throw UsageError("the samplers are READS and WRITES");
  }
  Connection connection(node.options());
  if (!words.empty()) {
    pb::GetTableStatsRequest table;
    table.set_keyspace(words[0]);
    table.set_table(words[1]);
    node.Call(&pb::Admin::Stub::GetTableStats, table);  // It fails if there is no such table.
  }
  absl::SleepFor(absl::Milliseconds(millis));
  absl::StatusOr<ViewContents> view = ReadView(connection, "hot_partitions");
  if (!view.ok()) throw Failure(2, std::string(view.status().message()));
  std::erase_if(view->rows, [&words](const ViewContents::Row& row) {
    return !words.empty() &&
           (row.at("keyspace_name").text() != words[0] || row.at("table_name").text() != words[1]);
  });
  for (const std::string& sampler : samplers)
    PrintSampler(*view, sampler, (millis + 999) / 1000, count);
  if (!view->warnings.empty()) throw Failure(2, absl::StrJoin(view->warnings, "; "));
}

}  // namespace tholos::cli::nodetool

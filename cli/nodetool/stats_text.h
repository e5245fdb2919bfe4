// What nodetool says of tables, compactions and what is under way, made of the node's answers. Pure.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "base/metric_sums.h"
#include "proto/tholos/v1/admin.pb.h"

namespace tholos::cli::nodetool {

namespace pb = ::tholos::v1;

using base::MetricSums;

enum class Format { kText, kJson, kYaml };

struct TableStatsView {
  Format format = Format::kText;
  bool human_readable = false;
};
// Tables in the order that they are given in, those of one keyspace beside each other.
std::string TableStatsText(const pb::GetTableStatsResponse& stats, const TableStatsView& view);

// The first `top` tables (0: all), by descending figure or ascending name. UsageError lists the keys.
std::string SortedTableStatsText(const pb::GetTableStatsResponse& stats, const TableStatsView& view,
                                 const std::string& key, size_t top);

// What is not known is NaN, as Cassandra has it for tables without data.
std::string TableHistogramsText(const pb::TableStats& table);

std::string ThreadPoolsText(const pb::GetTableStatsResponse& tables,
                            const pb::GetActivityResponse& activity, const MetricSums& metrics,
                            Format format);
std::string CompactionsText(const pb::GetTableStatsResponse& tables,
                            const pb::GetActivityResponse& activity, const MetricSums& metrics,
                            double uptime_seconds, bool human_readable);
// `streams`: change_text.h.
std::string NetworkText(const pb::GetNodeResponse& node, const std::string& streams,
                        const MetricSums& metrics);

}  // namespace tholos::cli::nodetool

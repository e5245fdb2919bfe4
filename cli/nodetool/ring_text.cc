#include "cli/nodetool/ring_text.h"

#include <algorithm>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "cli/nodetool/text.h"

namespace tholos::cli::nodetool {
namespace {

constexpr char kNoOwnership[] =
    "Note: Non-system keyspaces don't have the same replication settings, effective ownership "
    "information is meaningless\n";
constexpr char kTracesKeyspace[] = "system_traces";

using Nodes = std::vector<const pb::NodeStatus*>;

// By datacenter, and there by address.
std::map<std::string, Nodes> ByDatacenter(const pb::GetStatusResponse& status) {
  std::map<std::string, Nodes> datacenters;
  for (const pb::NodeStatus& node : status.nodes()) datacenters[node.datacenter()].push_back(&node);
  for (auto& [name, nodes] : datacenters) {
    std::sort(nodes.begin(), nodes.end(),
              [](const auto* a, const auto* b) { return a->address() < b->address(); });
  }
  return datacenters;
}

// "Normal" of NORMAL.
std::string Capitalised(const std::string& state) {
  std::string word = absl::AsciiStrToLower(state);
  if (!word.empty()) word[0] = absl::ascii_toupper(static_cast<unsigned char>(word[0]));
  return word;
}

std::string BoolText(bool value) { return value ? "true" : "false"; }

std::string HitRate(uint64_t hits, uint64_t requests) {
  if (requests == 0) return "NaN";
  return absl::StrFormat("%.3f", static_cast<double>(hits) / static_cast<double>(requests));
}

// "SimpleStrategy {replication_factor=3}"
std::string ReplicationText(const pb::SchemaKeyspace& keyspace) {
  std::string strategy;
  std::map<std::string, std::string> options;
  for (const auto& [name, value] : keyspace.replication()) {
    if (name == "class") {
      strategy = value.substr(value.rfind('.') + 1);
    } else {
      options[name] = value;
    }
  }
  return absl::StrCat(strategy, " {", absl::StrJoin(options, ", ", absl::PairFormatter("=")), "}");
}

// Addresses by what their nodes have in common.
std::string GroupsText(const std::map<std::string, std::vector<std::string>>& groups) {
  std::string text;
  for (const auto& [name, addresses] : groups) {
    absl::StrAppend(&text, name, ": [", absl::StrJoin(addresses, ", "), "]\n");
  }
  return text;
}

std::string Indented(const std::string& lines, std::string_view by) {
  std::string text;
  for (size_t at = 0; at < lines.size();) {
    const size_t end = lines.find('\n', at) + 1;
    text.append(by).append(lines, at, end - at);
    at = end;
  }
  return text;
}

// The UUID that system.local and system.peers have: eight zero bytes, and the schema's digest.
std::string SchemaUuid(const pb::NodeStatus& node) {
  const std::string& digest = node.schema_version();
  if (digest.size() != 16) return digest;
  return absl::StrCat("00000000-0000-0000-", digest.substr(0, 4), "-", digest.substr(4));
}

}  // namespace

std::string KeyspaceForOwnership(const pb::GetSchemaResponse& schema, const std::string& asked) {
  if (!asked.empty()) return asked;
  if (schema.keyspaces().empty()) return kTracesKeyspace;
  const auto replication = [](const pb::SchemaKeyspace& keyspace) {
    return std::map<std::string, std::string>(keyspace.replication().begin(),
                                              keyspace.replication().end());
  };
  const auto& keyspaces = schema.keyspaces();
  const bool alike = std::all_of(keyspaces.begin(), keyspaces.end(), [&](const auto& keyspace) {
    return replication(keyspace) == replication(keyspaces[0]);
  });
  return alike ? keyspaces[0].name() : "";
}

std::string StatusText(const pb::GetStatusResponse& status, bool owns, const ShowAddress& show) {
  // One table, so that columns stand under each other over all datacenters.
  const std::map<std::string, Nodes> datacenters = ByDatacenter(status);
  const std::vector<std::string> header = {
      "--", "Address", "Load", "Tokens", owns ? "Owns (effective)" : "Owns", "Host ID", "Rack"};
  Rows rows;
  for (const auto& [name, nodes] : datacenters) {
    rows.push_back(header);
    for (const pb::NodeStatus* node : nodes) {
      const bool restoring = node->up() && node->restoring() && node->state() == "NORMAL";
      rows.push_back(
          {absl::StrCat(node->up() ? "U" : "D", restoring ? "R" : node->state().substr(0, 1)),
           show(node->address()), FileSize(node->load_bytes()), absl::StrCat(node->tokens()),
           owns ? absl::StrFormat("%.1f%%", 100 * node->owns()) : "?", node->host_id(),
           node->rack()});
    }
  }
  const std::string table = Columns(rows, "  ");
  std::string text;
  size_t at = 0;
  for (const auto& [name, nodes] : datacenters) {
    const std::string title = absl::StrCat("Datacenter: ", name);
    absl::StrAppend(&text, text.empty() ? "" : "\n", title, "\n", std::string(title.size(), '='),
                    "\nStatus=Up/Down\n|/ State=Normal/Leaving/Joining/Moving\n");
    for (size_t line = 0; line <= nodes.size(); ++line) {
      const size_t end = table.find('\n', at) + 1;
      text.append(table, at, end - at);
      at = end;
    }
  }
  return absl::StrCat(text, "\n", owns ? "" : kNoOwnership);
}

std::string RingText(const pb::GetStatusResponse& status, const pb::GetRingResponse& ring,
                     bool owns, const ShowAddress& show) {
  std::map<std::string, const pb::NodeStatus*> nodes;
  size_t width = 0;
  for (const pb::NodeStatus& node : status.nodes()) {
    nodes[node.host_id()] = &node;
    width = std::max(width, node.address().size());
  }
  const auto line = [width](const auto&... fields) {
    return absl::StrFormat("%-*s  %-12s%-7s%-8s%-16s%-20s%-44s\n", static_cast<int>(width),
                           fields...);
  };
  std::map<std::string, std::vector<const pb::RingEntry*>> datacenters;
  for (const pb::RingEntry& entry : ring.entries())
    datacenters[entry.datacenter()].push_back(&entry);
  std::string text;
  for (const auto& [name, entries] : datacenters) {
    absl::StrAppend(&text, "\nDatacenter: ", name, "\n==========\n",
                    line("Address", "Rack", "Status", "State", "Load", "Owns", "Token"),
                    line("", "", "", "", "", "", absl::StrCat(entries.back()->token())));
    for (const pb::RingEntry* entry : entries) {
      const auto node = nodes.find(entry->host_id());
      const bool known = node != nodes.end();
      absl::StrAppend(
          &text,
          line(show(entry->address()), entry->rack(), entry->up() ? "Up" : "Down",
               Capitalised(entry->state()), known ? FileSize(node->second->load_bytes()) : "?",
               known && owns ? absl::StrFormat("%.2f%%", 100 * node->second->owns()) : "?",
               absl::StrCat(entry->token())));
    }
  }
  absl::StrAppend(&text, "\n  Warning: \"nodetool ring\" is used to output all the tokens of a ",
                  "node.\n  To view status related info of a node use \"nodetool status\" ",
                  "instead.\n\n\n  ", owns ? "\n" : kNoOwnership);
  return text;
}

std::string InfoText(const NodeFacts& facts, bool all_tokens) {
  const pb::GetNodeResponse& node = facts.node;
  const bool serving = node.mode() != "DRAINING" && node.mode() != "DRAINED";
  std::string text;
  const auto add = [&text](std::string_view name, const std::string& value) {
    absl::StrAppendFormat(&text, "%-23s: %s\n", name, value);
  };
  const auto add_cache = [&add](std::string_view name, uint64_t bytes, uint64_t hits,
                                uint64_t misses) {
    add(name, absl::StrCat("size ", FileSize(bytes), ", ", hits, " hits, ", hits + misses,
                           " requests, ", HitRate(hits, hits + misses), " hit rate"));
  };
  add("ID", node.host_id());
  add("Gossip active", BoolText(serving));
  add("Native Transport active", BoolText(node.native_running()));
  add("Load", FileSize(facts.status.load_bytes()));
  add("Uncompressed load", FileSize(facts.uncompressed_bytes));
  add("Generation No", absl::StrCat(node.generation()));
  add("Uptime (seconds)", absl::StrCat(static_cast<int64_t>(node.uptime_seconds())));
  add("Off Heap Memory (MB)",
      absl::StrFormat("%.2f", static_cast<double>(facts.resident_bytes) / (1 << 20)));
  add("Data Center", facts.status.datacenter());
  add("Rack", facts.status.rack());
  add_cache("Row Cache", facts.row_cache_bytes, facts.row_cache_hits, facts.row_cache_misses);
  add_cache("Chunk Cache", facts.block_cache_bytes, facts.block_cache_hits,
            facts.block_cache_misses);
  if (all_tokens || facts.tokens.size() == 1) {
    for (const int64_t token : facts.tokens) add("Token", absl::StrCat(token));
  } else {
    add("Token",
        absl::StrCat("(invoke with -T/--tokens to see all ", facts.tokens.size(), " tokens)"));
  }
  add("Bootstrap state", node.mode() == "JOINING" ? "IN_PROGRESS" : "COMPLETED");
  add("Bootstrap failed", "false");
  add("Decommissioning", BoolText(node.mode() == "LEAVING"));
  add("Decommission failed", "false");
  return text;
}

std::string DescribeClusterText(const pb::GetStatusResponse& status,
                                const pb::GetSchemaResponse& schema, const ShowAddress& show) {
  std::map<std::string, std::vector<std::string>> schemas, releases;
  std::map<std::string, int> states;
  int live = 0;
  const std::map<std::string, Nodes> datacenters = ByDatacenter(status);
  for (const auto& [name, nodes] : datacenters) {
    for (const pb::NodeStatus* node : nodes) {
      schemas[node->up() ? SchemaUuid(*node) : "UNREACHABLE"].push_back(show(node->address()));
      releases[node->release()].push_back(node->address());
      live += node->up();
      ++states[node->state()];
    }
  }
  std::string text = absl::StrCat(
      "Cluster Information:\n\tName: ", status.cluster_name(),
      "\n\tSnitch: org.apache.cassandra.locator.GossipingPropertyFileSnitch\n"
      "\tDynamicEndPointSnitch: enabled\n"
      "\tPartitioner: org.apache.cassandra.dht.Murmur3Partitioner\n\tSchema versions:\n",
      Indented(GroupsText(schemas), "\t\t"), "\nStats for all nodes:\n\tLive: ", live,
      "\n\tJoining: ", states["JOINING"], "\n\tMoving: ", states["MOVING"],
      "\n\tLeaving: ", states["LEAVING"], "\n\tUnreachable: ", status.nodes_size() - live,
      "\n\nData Centers: \n");
  for (const auto& [name, nodes] : datacenters) {
    const auto down =
        std::count_if(nodes.begin(), nodes.end(), [](const auto* node) { return !node->up(); });
    absl::StrAppend(&text, "\t", name, " #Nodes: ", nodes.size(), " #Down: ", down, "\n");
  }
  absl::StrAppend(&text, "\nDatabase versions:\n", Indented(GroupsText(releases), "\t"),
                  "\nKeyspaces:\n");
  for (const pb::SchemaKeyspace& keyspace : schema.keyspaces()) {
    absl::StrAppend(&text, "\t", keyspace.name(),
                    " -> Replication class: ", ReplicationText(keyspace), "\n");
  }
  return text;
}

std::string GossipText(const pb::GetStatusResponse& status, const pb::GetRingResponse& ring,
                       const pb::GetGossipResponse& gossip, const ShowAddress& show) {
  std::map<std::string, const pb::GossipEndpoint*> endpoints;
  for (const pb::GossipEndpoint& each : gossip.endpoints()) endpoints[each.host_id()] = &each;
  std::map<std::string, int64_t> first_tokens;
  for (const pb::RingEntry& entry : ring.entries())
    first_tokens.emplace(entry.host_id(), entry.token());
  std::string text;
  for (const auto& [datacenter, nodes] : ByDatacenter(status)) {
    for (const pb::NodeStatus* node : nodes) {
      absl::StrAppend(&text, "/", show(node->address()), "\n");
      const auto found = endpoints.find(node->host_id());
      std::map<std::string, const pb::GossipValue*> values;
      if (found != endpoints.end()) {
        absl::StrAppend(&text, "  generation:", found->second->generation(),
                        "\n  heartbeat:", found->second->heartbeat(), "\n");
        for (const pb::GossipValue& value : found->second->values()) values[value.name()] = &value;
      }
      const auto add = [&text](std::string_view name, uint64_t version, const std::string& value) {
        absl::StrAppend(&text, "  ", std::string(name), ":", version, ":", value, "\n");
      };
      // What the cluster has agreed on has the version of that agreement, its epoch.
      const uint64_t epoch = status.epoch();
      const auto shutdown = values.find("SHUTDOWN");
      if (shutdown != values.end()) {
        add("STATUS", shutdown->second->version(), "shutdown,true");
      } else {
        const auto token = first_tokens.find(node->host_id());
        add("STATUS", epoch,
            absl::StrCat(node->state(), ",",
                         token == first_tokens.end() ? "" : absl::StrCat(token->second)));
      }
      if (const auto load = values.find("LOAD"); load != values.end())
        add("LOAD", load->second->version(), absl::StrCat(load->second->value(), ".0"));
      add("SCHEMA", epoch, SchemaUuid(*node));
      add("DC", epoch, node->datacenter());
      add("RACK", epoch, node->rack());
      add("RELEASE_VERSION", epoch, node->release());
      add("INTERNAL_ADDRESS_AND_PORT", epoch, node->address());
      add("NATIVE_ADDRESS_AND_PORT", epoch, node->native_address());
      const auto serving = values.find("SERVING");
      add("RPC_READY", serving == values.end() ? epoch : serving->second->version(),
          BoolText(node->serving()));
      add("HOST_ID", epoch, node->host_id());
      add("TOKENS", epoch, "<hidden>");
    }
  }
  return text;
}

}  // namespace tholos::cli::nodetool

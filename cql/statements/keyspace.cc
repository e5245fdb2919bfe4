// CREATE KEYSPACE, ALTER KEYSPACE, DROP KEYSPACE, USE.
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/system_replication.h"
#include "cql/statements/dialects.h"
#include "cql/statements/options.h"
#include "cql/statements/schema_plan.h"
#include "cql/statements/statements.h"
#include "cql/system_tables.h"
#include "data/schema/validate.h"
#include "ring/strategy.h"

namespace tholos::cql {
namespace {

absl::Status CheckUserKeyspace(const Identifier& name) {
  if (!IsProtectedKeyspace(name.name)) return absl::OkStatus();
  return NotModifiableAt(name.position, name.name);
}

class UsePlan final : public Plan {
 public:
  explicit UsePlan(std::string keyspace) : keyspace_(std::move(keyspace)) {}
  base::Task<absl::Status> Execute(Request& request) const override {
    request.result.result = SetKeyspaceResult{keyspace_};
    return base::Task<absl::Status>::Ready(absl::OkStatus());
  }
  std::string_view kind() const override { return "use"; }
  const auth::Needs& needs() const override { return needs_; }

 private:
  const auth::Needs needs_;  // none
  std::string keyspace_;
};

// What the options change of a keyspace; those that are not given stay.
struct KeyspaceChange {
  std::optional<std::map<std::string, std::string>> replication;  // as it is given
  Position replication_position;
  std::vector<std::string> datacenters;
  std::optional<bool> durable_writes;
  std::vector<std::string> ignored;

  static absl::StatusOr<KeyspaceChange> Of(const std::vector<Option>& options,
                                           const AnalysisContext& context) {
    KeyspaceChange change;
    change.datacenters = context.state->datacenters();
    for (const Option& given : options) {
      THOLOS_ASSIGN_OR_RETURN(const auto translated,
                              TranslateOption(OptionOwner::kKeyspace, given, &change.ignored));
      if (!translated) continue;
      const Option& option = *translated;
      if (option.name == "replication") {
        THOLOS_ASSIGN_OR_RETURN(change.replication, MapOption(option));
        // ScyllaDB does without the class.
        if (!change.replication->empty())
          change.replication->emplace("class", "NetworkTopologyStrategy");
        change.replication_position = option.value.position();
      } else if (option.name == "durable_writes") {
        THOLOS_ASSIGN_OR_RETURN(change.durable_writes, BooleanOption(option));
      } else {
        return ErrorOfAt(option.position, base::SyntaxError(base::StrCat(
                                              "unknown keyspace option '", option.name, "'")));
      }
    }
    return change;
  }

  absl::Status Apply(data::KeyspaceSchema* keyspace) const {
    if (durable_writes) keyspace->durable_writes = *durable_writes;
    if (!replication) return absl::OkStatus();
    auto expanded = ring::ExpandReplication(*replication, datacenters, keyspace->replication);
    if (!expanded.ok()) return ErrorOfAt(replication_position, expanded.status());
    keyspace->replication = *std::move(expanded);
    return absl::OkStatus();
  }
};

// A factor that cannot be met gets a warning in Cassandra's words, for each datacenter or for all nodes.
std::vector<std::string> FactorWarnings(const data::KeyspaceSchema& keyspace,
                                        const ring::ClusterState& state) {
  std::vector<std::string> warnings;
  for (const auto& [option, factor] : keyspace.replication) {
    if (option == "class") continue;
    const bool everywhere = option == "replication_factor";
    const auto nodes = std::ranges::count_if(state.nodes(), [&](const auto& node) {
      return everywhere || node.second.datacenter == option;
    });
    int64_t wanted = 0;
    if (!absl::SimpleAtoi(factor, &wanted) || wanted <= nodes) continue;
    warnings.push_back(base::StrCat("Your replication factor ", wanted, " for keyspace ",
                                    keyspace.name, " is higher than the number of nodes ", nodes,
                                    everywhere ? "" : " for datacenter ",
                                    everywhere ? "" : option));
  }
  return warnings;
}

// As in Cassandra, 'replication_factor' applies only to datacenters that have no factor yet. Its author may expect more.
std::vector<std::string> KeptFactorWarnings(const std::map<std::string, std::string>& given,
                                            const data::KeyspaceSchema& altered) {
  std::vector<std::string> warnings;
  const auto wanted = given.find("replication_factor");
  int64_t number = 0;
  if (wanted == given.end() || !absl::SimpleAtoi(wanted->second, &number)) return warnings;
  for (const auto& [datacenter, factor] : altered.replication) {
    int64_t kept = 0;
    if (given.contains(datacenter) || !absl::SimpleAtoi(factor, &kept) || kept == number) continue;
    warnings.push_back(base::StrCat(altered.name, " keeps the replication factor ", factor, " in ",
                                    datacenter, ". To change it, name the datacenter: '",
                                    datacenter, "': ", number));
  }
  return warnings;
}

absl::StatusOr<data::KeyspaceSchema> MakeKeyspace(const CreateKeyspaceStatement& statement,
                                                  const AnalysisContext& context,
                                                  std::vector<std::string>* warnings) {
  data::KeyspaceSchema keyspace;
  keyspace.name = statement.keyspace.name;
  THOLOS_ASSIGN_OR_RETURN(KeyspaceChange change, KeyspaceChange::Of(statement.options, context));
  *warnings = IgnoredOptionsWarning(keyspace.name, change.ignored);
  if (!change.replication) {
    std::map<std::string, int> nodes;
    auto& factors = change.replication.emplace();
    for (const auto& [id, node] : context.state->nodes())
      factors[node.datacenter] = base::StrCat(std::min(3, ++nodes[node.datacenter]));
    warnings->push_back(base::StrCat(keyspace.name, " gets the replication factors ",
                                     absl::StrJoin(factors, ", ", absl::PairFormatter(": ")),
                                     ". They do not change when nodes are added"));
    factors["class"] = "NetworkTopologyStrategy";
  }
  THOLOS_RETURN_IF_ERROR(change.Apply(&keyspace));
  for (std::string& warning : FactorWarnings(keyspace, *context.state))
    warnings->push_back(std::move(warning));
  return keyspace;
}

}  // namespace

absl::StatusOr<PlanPtr> Analyze(const CreateKeyspaceStatement& statement,
                                AnalysisContext* context) {
  THOLOS_RETURN_IF_ERROR(CheckUserKeyspace(statement.keyspace));
  THOLOS_RETURN_IF_ERROR(
      CheckedName(data::CheckKeyspaceName(statement.keyspace.name), statement.keyspace.position));
  SchemaPlan::Spec spec;
  THOLOS_ASSIGN_OR_RETURN(data::KeyspaceSchema keyspace,
                          MakeKeyspace(statement, *context, &spec.warnings));
  spec.kind = "create_keyspace";
  spec.result = {"CREATED", "KEYSPACE", keyspace.name, ""};
  if (statement.if_not_exists) {
    spec.already_done = [name = keyspace.name](const data::Schema& schema) {
      return schema.FindKeyspace(name) != nullptr;
    };
  }
  spec.change = [keyspace = std::move(keyspace)](const data::Schema& schema, int64_t now_micros) {
    return schema.WithKeyspace(keyspace, now_micros);
  };
  return PlanPtr(std::make_shared<SchemaPlan>(
      auth::To(auth::Permission::kCreate, auth::Resource::AllKeyspaces()), std::move(spec)));
}

absl::StatusOr<PlanPtr> Analyze(const AlterKeyspaceStatement& statement, AnalysisContext* context) {
  const std::string& name = statement.keyspace.name;
  // Runbooks for Cassandra alter these keyspaces on every new cluster.
  const bool follows_ring = cluster::FollowsRing(name);
  const bool tolerated = follows_ring || name == "system_distributed";
  if (!follows_ring) THOLOS_RETURN_IF_ERROR(CheckUserKeyspace(statement.keyspace));
  THOLOS_ASSIGN_OR_RETURN(KeyspaceChange change, KeyspaceChange::Of(statement.options, *context));
  SchemaPlan::Spec spec;
  spec.kind = "alter_keyspace";
  spec.result = {"UPDATED", "KEYSPACE", name, ""};
  if (const auto* keyspace = context->state->schema().FindKeyspace(name);
      keyspace != nullptr && change.replication) {
    data::KeyspaceSchema altered = *keyspace;
    if (change.Apply(&altered).ok()) {
      spec.warnings = FactorWarnings(altered, *context->state);
      for (std::string& warning : KeptFactorWarnings(*change.replication, altered))
        spec.warnings.push_back(std::move(warning));
    }
  }
  if (name == cluster::kRolesKeyspace && context->state->schema().FindKeyspace(name) == nullptr) {
    spec.warnings = {"This changes nothing: every node has all roles, in the metadata log"};
  } else if (follows_ring && change.replication) {
    spec.warnings = {base::StrCat("The replication of ", name,
                                  " follows the ring by itself. A factor can be raised as far as "
                                  "there are nodes, and cannot be lowered below its default")};
  }
  for (std::string& warning : IgnoredOptionsWarning(name, change.ignored))
    spec.warnings.push_back(std::move(warning));
  if (statement.if_exists || tolerated) {
    spec.already_done = [name](const data::Schema& schema) {
      return schema.FindKeyspace(name) == nullptr;
    };
  }
  const Position position = statement.keyspace.position;
  spec.change = [name, position, change = std::move(change)](
                    const data::Schema& schema,
                    int64_t now_micros) -> absl::StatusOr<data::Schema> {
    const data::KeyspaceSchema* keyspace = schema.FindKeyspace(name);
    if (keyspace == nullptr) {
      return ErrorAt(position, "keyspace ", QuoteName(name), " does not exist");
    }
    data::KeyspaceSchema altered = *keyspace;
    THOLOS_RETURN_IF_ERROR(change.Apply(&altered));
    if (change.replication && altered.replication == keyspace->replication &&
        !cluster::FollowsRing(name)) {
      if (const auto kept = KeptFactorWarnings(*change.replication, altered); !kept.empty())
        return ErrorAt(change.replication_position, kept.front());
    }
    return schema.WithAlteredKeyspace(std::move(altered), now_micros);
  };
  return PlanPtr(std::make_shared<SchemaPlan>(
      auth::To(auth::Permission::kAlter, auth::Resource::Keyspace(name)), std::move(spec)));
}

absl::StatusOr<PlanPtr> Analyze(const DropKeyspaceStatement& statement, AnalysisContext*) {
  THOLOS_RETURN_IF_ERROR(CheckUserKeyspace(statement.keyspace));
  const std::string& name = statement.keyspace.name;
  SchemaPlan::Spec spec;
  spec.kind = "drop_keyspace";
  spec.result = {"DROPPED", "KEYSPACE", name, ""};
  if (statement.if_exists) {
    spec.already_done = [name](const data::Schema& schema) {
      return schema.FindKeyspace(name) == nullptr;
    };
  }
  const Position position = statement.keyspace.position;
  spec.change = [name, position](const data::Schema& schema,
                                 int64_t now_micros) -> absl::StatusOr<data::Schema> {
    if (schema.FindKeyspace(name) == nullptr) {
      return ErrorAt(position, "keyspace ", QuoteName(name), " does not exist");
    }
    return schema.WithoutKeyspace(name, now_micros);
  };
  return PlanPtr(std::make_shared<SchemaPlan>(
      auth::To(auth::Permission::kDrop, auth::Resource::Keyspace(name)), std::move(spec)));
}

absl::StatusOr<PlanPtr> Analyze(const UseStatement& statement, AnalysisContext* context) {
  const std::string& name = statement.keyspace.name;
  if (!KeyspaceExists(context->state->schema(), name)) {
    return ErrorAt(statement.keyspace.position, "keyspace ", QuoteName(name), " does not exist");
  }
  return PlanPtr(std::make_shared<UsePlan>(name));
}

}  // namespace tholos::cql

#include "node/grpc/runtime_settings.h"

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/coordinator_impl.h"
#include "node/config_keys.h"
#include "repair/service.h"

namespace tholos::node {
namespace {

bool IsChangeable(std::string_view name) {
  constexpr std::string_view kNames[] = {"batch_bytes_max",
                                         "batch_bytes_warn",
                                         "batch_partitions_warn",
                                         "collection_elements_max",
                                         "collection_elements_warn",
                                         "filtered_rows_max",
                                         "hinted_handoff",
                                         "hints_delivery",
                                         "hints_rate",
                                         "hints_window",
                                         "inter_dc_stream_rate",
                                         "log_level",
                                         "partition_reads_per_second",
                                         "partition_writes_per_second",
                                         "repair_rate",
                                         "request_timeout",
                                         "slow_request",
                                         "stream_rate",
                                         "tombstones_max",
                                         "tombstones_warn"};
  return std::ranges::count(kNames, name) > 0;
}

absl::StatusOr<const ConfigKey*> FindChangeable(std::string_view name) {
  THOLOS_ASSIGN_OR_RETURN(const ConfigKey* key, FindConfigKey(name));
  if (IsChangeable(name)) return key;
  return base::InvalidRequest(base::StrCat(name, " changes only with a restart"));
}

}  // namespace

RuntimeSettings::RuntimeSettings(const Config& config, NodeOptions options, ProcessLog& log)
    : at_start_(config),
      config_(config),
      options_(std::move(options)),
      request_timeout_(config.request_timeout),
      log_(log) {
  SetTunables();
}

void RuntimeSettings::SetTunables() const {
  request_timeout_.Set(config_.request_timeout);
  options_.hinted_handoff.Set(config_.hinted_handoff);
  options_.hints_delivery.Set(config_.hints_delivery);
  options_.hints_rate.Set(config_.hints_rate);
  options_.hints_window.Set(config_.hints_window);
  options_.partition_rates.reads_per_second.Set(config_.partition_reads_per_second);
  options_.partition_rates.writes_per_second.Set(config_.partition_writes_per_second);
  options_.slow_request.Set(config_.slow_request);
}

// Other calls of the Admin service change these settings too.
Config RuntimeSettings::Current() const {
  Config config = config_;
  Node* const node = node_;
  if (node == nullptr) return config;
  config.stream_rate = node->coordinator().bulk_traffic().limits().streams;
  config.inter_dc_stream_rate = node->coordinator().bulk_traffic().limits().between_datacenters;
  config.repair_rate = node->repair().options().bytes_per_second;
  config.derives_repair_rate = node->repair().options().derives_rate;
  config.log_level = log_.Levels()[std::string(ProcessLog::kRoot)];
  return config;
}

std::map<std::string, std::string> RuntimeSettings::Changed() const {
  const Config config = Current();
  std::map<std::string, std::string> changed;
  for (const ConfigKey& key : ConfigKeys())
    if (IsChangeable(key.name) && key.show(config) != key.show(at_start_))
      changed.emplace(key.name, key.show(config));
  return changed;
}

base::Task<absl::Status> RuntimeSettings::Get(v1::GetSettingsRequest request,
                                              v1::Settings* response) const {
  for (const std::string& name : request.names())
    THOLOS_CO_RETURN_IF_ERROR(FindConfigKey(name).status());
  const Config config = Current();
  for (const ConfigKey& key : ConfigKeys()) {
    if (!request.names().empty() &&
        std::count(request.names().begin(), request.names().end(), key.name) == 0)
      continue;
    v1::Settings::Setting& setting = *response->add_settings();
    setting.set_name(std::string(key.name));
    setting.set_value(key.show(config));
    const auto given = at_start_.sources.find(setting.name());
    setting.set_source(given == at_start_.sources.end() ? "default" : given->second);
    if (setting.value() != key.show(at_start_)) setting.set_source("runtime");
    setting.set_changeable(IsChangeable(key.name));
  }
  co_return absl::OkStatus();
}

base::Task<absl::Status> RuntimeSettings::Set(v1::SetSettingsRequest request,
                                              v1::Settings* response) {
  std::map<std::string, std::string> values(request.values().begin(), request.values().end());
  for (const std::string& name : request.reset()) {
    THOLOS_CO_ASSIGN_OR_RETURN(const ConfigKey* key, FindChangeable(name));
    values.emplace(name, key->show(at_start_));
  }
  if (values.empty()) co_return base::InvalidRequest("the request names no setting");
  Config next = Current();
  for (const auto& [name, value] : values) {
    THOLOS_CO_RETURN_IF_ERROR(FindChangeable(name).status());
    THOLOS_CO_RETURN_IF_ERROR(SetConfigKey(name, value, &next));
  }
  THOLOS_CO_RETURN_IF_ERROR(ValidateConfig(next));
  THOLOS_CO_RETURN_IF_ERROR(log_.SetLevel(ProcessLog::kRoot, next.log_level));
  config_ = std::move(next);
  SetTunables();
  Node& node = *node_;
  if (values.contains("stream_rate") || values.contains("inter_dc_stream_rate"))
    node.coordinator().bulk_traffic().SetLimits(
        {config_.stream_rate, config_.inter_dc_stream_rate});
  if (values.contains("repair_rate"))
    node.repair().SetRate(config_.repair_rate, config_.derives_repair_rate);
  co_await node.SetLimits(config_.limits);
  v1::GetSettingsRequest changed;
  for (const auto& [name, value] : values) changed.add_names(name);
  THOLOS_CO_RETURN_IF_ERROR(co_await Get(std::move(changed), response));
  for (const v1::Settings::Setting& setting : response->settings())
    log_.Info("node",
              base::StrCat("an operator has set ", setting.name(), " to ", setting.value()));
  co_return absl::OkStatus();
}

}  // namespace tholos::node

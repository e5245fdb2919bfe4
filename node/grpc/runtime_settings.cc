#include "node/grpc/runtime_settings.h"

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/follower.h"
#include "coordinator/coordinator_impl.h"
#include "node/config_keys.h"
#include "node/health/health.h"
#include "repair/service.h"

namespace tholos::node {
namespace {

// Both together end before the tool's default timeout.
constexpr absl::Duration kStoreTimeout = absl::Seconds(5);
constexpr absl::Duration kSpreadTimeout = absl::Seconds(3);

absl::StatusOr<const ConfigKey*> FindChangeable(std::string_view name) {
  THOLOS_ASSIGN_OR_RETURN(const ConfigKey* key, FindConfigKey(name));
  if (key->is_live) return key;
  return base::InvalidRequest(base::StrCat(name, " changes only with a restart",
                                           name == "weight" ? ", or with `tholos weight`" : ""));
}

// Puts the values into the form in which they are shown. Settings that are in conflict already block no other change.
absl::Status CheckValues(Config config, std::map<std::string, std::string>* values) {
  const bool was_valid = ValidateConfig(config).ok();
  for (auto& [name, value] : *values) {
    THOLOS_ASSIGN_OR_RETURN(const ConfigKey* key, FindChangeable(name));
    THOLOS_RETURN_IF_ERROR(SetConfigKey(name, value, &config));
    value = key->show(config);
  }
  return was_valid ? ValidateConfig(config) : absl::OkStatus();
}

std::string SourceIn(const Config& config, const std::string& name) {
  const auto given = config.sources.find(name);
  return given == config.sources.end() ? "default" : given->second;
}

}  // namespace

RuntimeSettings::RuntimeSettings(const Config& running, ProcessLog& log)
    : running_(running),
      at_start_(Unshared(running)),
      lasting_(at_start_),
      config_(at_start_),
      log_(log) {}

// Other calls of the Admin service change these settings too.
Config RuntimeSettings::Current() const {
  Config config = config_;
  if (node_ == nullptr) return config;
  config.stream_rate = node_->coordinator().bulk_traffic().limits().streams;
  config.inter_dc_stream_rate = node_->coordinator().bulk_traffic().limits().between_datacenters;
  config.repair = node_->repair().options();
  config.log_level = log_.Levels()[std::string(ProcessLog::kRoot)];
  return config;
}

std::map<std::string, std::string> RuntimeSettings::Changed() const {
  const Config config = Current();
  std::map<std::string, std::string> changed;
  for (const ConfigKey& key : ConfigKeys())
    if (key.is_live && key.show(config) != key.show(lasting_))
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
    const std::string at_start = SourceIn(at_start_, setting.name());
    const std::string lasting = SourceIn(lasting_, setting.name());
    setting.set_source(setting.value() == key.show(lasting_) ? lasting : "runtime");
    if (lasting == "cluster" && setting.source() != lasting)
      setting.add_overrides(base::StrCat(lasting, ": ", key.show(lasting_)));
    if (at_start != "default" && setting.source() != at_start)
      setting.add_overrides(base::StrCat(at_start, ": ", key.show(at_start_)));
    setting.set_changeable(key.is_live);
  }
  co_return absl::OkStatus();
}

base::Task<void> RuntimeSettings::PutIntoForce(Values values) {
  config_ = Current();
  absl::Status status;
  for (const auto& [name, value] : values) status.Update(SetConfigKey(name, value, &config_));
  status.Update(log_.SetLevel(ProcessLog::kRoot, config_.log_level));
  if (!status.ok())
    log_.Error("node", base::StrCat("a setting is not in force: ", status.message()));
  SetTunables(config_, running_);
  if (values.contains("stream_rate") || values.contains("inter_dc_stream_rate"))
    node_->coordinator().bulk_traffic().SetLimits(
        {config_.stream_rate, config_.inter_dc_stream_rate});
  if (values.contains("repair_rate"))
    node_->repair().SetRate(config_.repair.bytes_per_second, config_.repair.derives_rate);
  // A later change may overtake this one on its way through the shards.
  ++changes_;
  for (uint64_t spread = 0; std::exchange(spread, changes_) != changes_;)
    co_await node_->SetLimits(config_.limits);
}

base::Task<void> RuntimeSettings::TakeStored(Node& node) {
  node_ = &node;
  cluster::StoredSettings before = std::exchange(stored_, node.metadata().metadata()->settings);
  // A node that gives up its log forgets settings.
  for (const auto& [name, setting] : before) stored_.try_emplace(name);
  Values values;
  for (const auto& [name, setting] : stored_) {
    if (before[name] == setting) continue;
    const auto key = FindChangeable(name);
    absl::Status usable = key.status();
    if (key.ok()) {
      Config tried = at_start_;
      if (setting.value.has_value()) usable = SetConfigKey(name, *setting.value, &tried);
      const bool is_stored = setting.value.has_value() && usable.ok();
      values[name] = (*key)->show(is_stored ? tried : at_start_);
      usable.Update(SetConfigKey(name, values[name], &lasting_));
      lasting_.sources[name] = is_stored ? "cluster" : SourceIn(at_start_, name);
    }
    if (!usable.ok()) {
      log_.Warning("node", base::StrCat("a stored setting is ignored: ", usable.message()));
    } else if (setting.value.has_value()) {
      log_.Info("node", base::StrCat("the cluster has stored ", name, ": ", values[name]));
    }
  }
  if (!values.empty()) co_await PutIntoForce(std::move(values));
}

base::Task<absl::Status> RuntimeSettings::Store(v1::SetSettingsRequest request, Values values) {
  cluster::StoreSettings store;
  for (const std::string& name : request.reset()) store.values[name] = std::nullopt;
  for (const auto& [name, value] : values) store.values[name] = value;
  const base::Clock& clock = node_->health().context.deps.clock;
  const base::Deadline deadline = clock.Now() + kStoreTimeout;
  absl::StatusOr<uint64_t> epoch = absl::AbortedError("other settings were stored meanwhile");
  while (absl::IsAborted(epoch.status()) && clock.Now() < deadline) {
    store.settings_epoch = node_->metadata().metadata()->SettingsEpoch();
    epoch = co_await node_->metadata().Propose(store, deadline);
  }
  if (!epoch.ok()) co_return epoch.status();
  co_await TakeStored(*node_);
  // A node that is not reached now takes the values when it hears of the epoch.
  co_await node_->follower().TellAll(*epoch, clock.Now() + kSpreadTimeout);
  co_return absl::OkStatus();
}

base::Task<absl::Status> RuntimeSettings::Set(v1::SetSettingsRequest request,
                                              v1::Settings* response) {
  Values values(request.values().begin(), request.values().end());
  if (values.empty() && request.reset().empty())
    co_return base::InvalidRequest("the request names no setting");
  v1::GetSettingsRequest changed;
  for (const auto& [name, value] : values) changed.add_names(name);
  // A reset is never refused for the value that it brings back.
  THOLOS_CO_RETURN_IF_ERROR(CheckValues(request.stored() ? lasting_ : Current(), &values));
  for (const std::string& name : request.reset()) {
    THOLOS_CO_ASSIGN_OR_RETURN(const ConfigKey* key, FindChangeable(name));
    if (!request.stored()) values.emplace(name, key->show(lasting_));
    changed.add_names(name);
  }
  if (request.stored()) {
    THOLOS_CO_RETURN_IF_ERROR(co_await Store(request, std::move(values)));
  } else {
    co_await PutIntoForce(std::move(values));
  }
  THOLOS_CO_RETURN_IF_ERROR(co_await Get(std::move(changed), response));
  for (const v1::Settings::Setting& setting : response->settings())
    log_.Info("node",
              base::StrCat("an operator has set ", setting.name(), " to ", setting.value()));
  co_return absl::OkStatus();
}

}  // namespace tholos::node

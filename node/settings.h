// The values of a node's settings. settings.def declares them.
#pragma once

#include <cstdint>
#include <string>
#include <type_traits>
#include <vector>

#include "absl/time/time.h"
#include "backup/options.h"
#include "base/endpoint.h"
#include "base/sharding.h"
#include "base/tunable.h"
#include "coordinator/options.h"
#include "cql/limits.h"
#include "repair/options.h"
#include "storage/engine_options.h"

namespace tholos::node {

// When a new value of a setting takes effect.
enum class SettingChange : uint8_t { kAtStart, kLive };

template <typename T, SettingChange kChange>
using StoredSetting =
    std::conditional_t<kChange == SettingChange::kLive &&
                           (std::is_integral_v<T> || std::is_same_v<T, absl::Duration>),
                       base::Tunable<T>, T>;

// Copies share the values of their tunable members.
struct Settings {
#define THOLOS_SECTION(title)
#define THOLOS_SETTING(name, type, value, form, change, ...) \
  StoredSetting<type, SettingChange::change> name = value;
#define THOLOS_OPTION(...)
#include "node/settings.def"

  // The node fills in what these options have of its place, such as directories, when it builds the modules.
  cql::QueryLimits limits;
  storage::EngineOptions engine;
  coordinator::CoordinatorOptions coordinator;
  repair::Options repair;
  backup::Options backup;
};

}  // namespace tholos::node

#include "node/config_keys.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "base/host.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "node/memory.h"

namespace tholos::node {
namespace {

constexpr uint16_t kInternodePortDefault = 7000;

absl::Status Expected(std::string_view what, std::string_view found) {
  return absl::InvalidArgumentError(base::StrCat("expected ", what, ", found '", found, "'"));
}

absl::Status SetText(const std::string& value, std::string* out) {
  if (value.empty()) return Expected("a text that is not empty", value);
  *out = value;
  return absl::OkStatus();
}

template <typename T>
absl::Status SetNumber(const std::string& value, int64_t low, int64_t high, T* out) {
  int64_t number = 0;
  if (!absl::SimpleAtoi(value, &number) || number < low || number > high) {
    return Expected(base::StrCat("a number from ", low, " to ", high), value);
  }
  *out = static_cast<T>(number);
  return absl::OkStatus();
}

absl::Status SetBytes(const std::string& value, uint64_t low, uint64_t* out) {
  THOLOS_ASSIGN_OR_RETURN(const uint64_t bytes, ParseByteSize(value));
  if (bytes < low) return Expected(base::StrCat("at least ", low, " bytes"), value);
  *out = bytes;
  return absl::OkStatus();
}

absl::Status SetBytesBetween(const std::string& value, uint64_t low, uint64_t high, uint64_t* out) {
  THOLOS_ASSIGN_OR_RETURN(const uint64_t bytes, ParseByteSize(value));
  if (bytes < low || bytes > high) {
    return Expected(base::StrCat("a size from ", low, " to ", high, " bytes"), value);
  }
  *out = bytes;
  return absl::OkStatus();
}

// `or_else`: what the error says may be given, too.
absl::Status SetDuration(const std::string& value, absl::Duration low, absl::Duration high,
                         absl::Duration* out, std::string_view or_else = "") {
  absl::Duration duration;
  if (!absl::ParseDuration(value, &duration) || duration < low || duration > high) {
    return Expected(
        base::StrCat("a time from ", absl::FormatDuration(low), " to ", absl::FormatDuration(high),
                     " such as ", low > absl::Seconds(1) ? "90m" : "500ms", or_else),
        value);
  }
  *out = duration;
  return absl::OkStatus();
}

// YAML 1.2 has true in three letter cases. YAML 1.1, which Cassandra and Ansible use, adds yes and on.
absl::Status SetBool(const std::string& value, bool* out) {
  const std::string word = absl::AsciiStrToLower(value);
  const bool is_true = word == "true" || word == "yes" || word == "on";
  if (!is_true && word != "false" && word != "no" && word != "off")
    return Expected("true or false", value);
  *out = is_true;
  return absl::OkStatus();
}

std::string_view Trim(std::string_view text) {
  while (!text.empty() && text.front() == ' ') text.remove_prefix(1);
  while (!text.empty() && text.back() == ' ') text.remove_suffix(1);
  return text;
}

// Nodes compare addresses as texts, and DNS ignores the case of names.
absl::StatusOr<base::Endpoint> ParseNodeAddress(std::string_view text, uint16_t default_port) {
  THOLOS_ASSIGN_OR_RETURN(
      base::Endpoint address,
      base::ParseHostAndPort(absl::AsciiStrToLower(base::ToAbsl(text)), default_port));
  const bool is_name = address.host.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-_") ==
                       std::string::npos;
  if (is_name || base::IsIpv6(address.host)) return address;
  return Expected("an IP address or a host name", text);
}

absl::Status SetSeeds(const std::string& value, std::vector<base::Endpoint>* out) {
  std::vector<base::Endpoint> seeds;
  for (std::string_view rest = value; !rest.empty();) {
    const size_t comma = rest.find(',');
    const std::string_view part = Trim(rest.substr(0, comma));
    rest = comma == std::string_view::npos ? "" : rest.substr(comma + 1);
    if (part.empty()) continue;
    THOLOS_ASSIGN_OR_RETURN(base::Endpoint seed, ParseNodeAddress(part, kInternodePortDefault));
    seeds.push_back(std::move(seed));
  }
  *out = std::move(seeds);
  return absl::OkStatus();
}

std::string ShowBytes(uint64_t bytes) {
  constexpr std::pair<std::string_view, int> kUnits[] = {{"GiB", 30}, {"MiB", 20}, {"KiB", 10}};
  for (const auto& [unit, shift] : kUnits) {
    if (bytes >> shift != 0 && bytes % (uint64_t{1} << shift) == 0) {
      return base::StrCat(bytes >> shift, unit);
    }
  }
  return base::StrCat(bytes);
}

std::string ShowDuration(absl::Duration span) {
  return span == absl::InfiniteDuration() ? "0" : absl::FormatDuration(span);
}

// A setting is a member of Config or of its limits.
template <typename T>
T& At(Config& config, T Config::* member) {
  return config.*member;
}
template <typename T>
T& At(Config& config, T cql::QueryLimits::* member) {
  return config.limits.*member;
}
template <typename T>
const T& At(const Config& config, T Config::* member) {
  return config.*member;
}
template <typename T>
const T& At(const Config& config, T cql::QueryLimits::* member) {
  return config.limits.*member;
}

ConfigKey Text(std::string_view name, std::string Config::* member) {
  return {name, [=](auto& value, Config* config) { return SetText(value, &(config->*member)); },
          [=](const Config& config) { return config.*member; }};
}

// YAML reads [::1] as a list, so an IPv6 address is shown in quotes.
std::string ShowAddress(const std::string& text) {
  return base::IsIpv6(text) ? base::StrCat("\"", text, "\"") : text;
}

ConfigKey BoundHost(std::string_view name, std::string Config::* member) {
  return {name,
          [=](auto& value, Config* config) {
            const auto address = ParseNodeAddress(value, 0);
            if (!address.ok() || address->port != 0)
              return Expected("an IP address or a host name, without a port", value);
            config->*member = address->host;
            return absl::OkStatus();
          },
          [=](const Config& config) { return ShowAddress(config.*member); }};
}

ConfigKey Advertised(std::string_view name, base::Endpoint Config::* member) {
  return {name,
          [=](auto& value, Config* config) {
            THOLOS_ASSIGN_OR_RETURN(config->*member, ParseNodeAddress(value, 0));
            if (!base::IsWildcard((config->*member).host)) return absl::OkStatus();
            return Expected("an address at which others reach this node", value);
          },
          [=](const Config& config) {
            const base::Endpoint& address = config.*member;
            return ShowAddress(address.port == 0 ? address.host : address.ToString());
          }};
}

// A bare small number was probably meant as megabits.
ConfigKey StreamRate(std::string_view name, uint64_t Config::* member) {
  return {name,
          [member](auto& value, Config* config) {
            const bool valid = SetBytes(value, 0, &(config->*member)).ok() &&
                               (config->*member == 0 || config->*member >= 64 << 10);
            return valid
                       ? absl::OkStatus()
                       : Expected("0, or the bytes per second from 64KiB on, such as 32MiB", value);
          },
          [member](const Config& config) { return ShowBytes(config.*member); }};
}

ConfigKey Choice(std::string_view name, std::string Config::* member,
                 std::vector<std::string> choices) {
  return {name,
          [=](auto& value, Config* config) {
            const std::string word = absl::AsciiStrToLower(value);
            if (std::find(choices.begin(), choices.end(), word) == choices.end()) {
              const std::string most =
                  absl::StrJoin(choices.begin(), std::prev(choices.end()), ", ");
              return Expected(base::StrCat(most, " or ", choices.back()), value);
            }
            config->*member = word;
            return absl::OkStatus();
          },
          [=](const Config& config) { return config.*member; }};
}

// Where the TLS of a port is not given, it follows from `certificates`.
ConfigKey TlsOf(std::string_view name, std::string Config::* member,
                std::vector<std::string> choices) {
  ConfigKey key = Choice(name, member, std::move(choices));
  key.show = [=](const Config& config) { return config.tls_mode(config.*member); };
  return key;
}

ConfigKey Switch(std::string_view name, bool Config::* member) {
  return {name, [=](auto& value, Config* config) { return SetBool(value, &(config->*member)); },
          [=](const Config& config) { return config.*member ? "true" : "false"; }};
}

template <typename Member>
ConfigKey Number(std::string_view name, Member member, int64_t low, int64_t high) {
  return {name,
          [=](auto& value, Config* config) {
            return SetNumber(value, low, high, &At(*config, member));
          },
          [=](const Config& config) { return base::StrCat(At(config, member)); }};
}

template <typename Member>
ConfigKey ByteLimit(std::string_view name, Member member, uint64_t low, uint64_t high) {
  return {name,
          [=](auto& value, Config* config) {
            return SetBytesBetween(value, low, high, &At(*config, member));
          },
          [=](const Config& config) { return ShowBytes(At(config, member)); }};
}

// 0: not given (memory.h).
ConfigKey BytesFrom(std::string_view name, uint64_t Config::* member, uint64_t low) {
  return {
      name, [=](auto& value, Config* config) { return SetBytes(value, low, &(config->*member)); },
      [=](const Config& config) { return config.*member == 0 ? "" : ShowBytes(config.*member); }};
}

ConfigKey Span(std::string_view name, absl::Duration Config::* member, absl::Duration low,
               absl::Duration high) {
  return {name,
          [=](auto& value, Config* config) {
            return SetDuration(value, low, high, &(config->*member));
          },
          [=](const Config& config) { return ShowDuration(config.*member); }};
}

// 0: no bound.
ConfigKey Bound(std::string_view name, absl::Duration Config::* member, absl::Duration low,
                absl::Duration high) {
  return {name,
          [=](auto& value, Config* config) {
            if (absl::Duration span;
                absl::ParseDuration(value, &span) && span == absl::ZeroDuration()) {
              config->*member = absl::InfiniteDuration();
              return absl::OkStatus();
            }
            return SetDuration(value, low, high, &(config->*member), ", or 0");
          },
          [=](const Config& config) { return ShowDuration(config.*member); }};
}

// Upper ends: what the protocols, the formats and a shard's stack and memory can bear.
std::vector<ConfigKey> LimitKeys() {
  using Limits = cql::QueryLimits;
  constexpr int64_t kMillion = 1'000'000;
  constexpr uint64_t kKiB = 1 << 10;
  constexpr uint64_t kMiB = 1 << 20;
  return {
      ByteLimit("statement_bytes_max", &Limits::statement_bytes_max, kKiB, 16 * kMiB),
      Number("nesting_depth_max", &Limits::nesting_depth_max, 8, 256),
      Number("relations_max", &Limits::relations_max, 1, 10'000),
      ByteLimit("value_bytes_max", &Limits::value_bytes_max, kKiB, 16 * kMiB),
      ByteLimit("key_bytes_max", &Limits::key_bytes_max, 16, data::kKeyBytesMax),
      Number("collection_elements_warn", &Limits::collection_elements_warn, 1, 10 * kMillion),
      Number("collection_elements_max", &Limits::collection_elements_max, 1, 10 * kMillion),
      Number("in_product_max", &Limits::in_product_max, 1, kMillion),
      Number("batch_statements_max", &Limits::batch_statements_max, 1, 65'535),
      ByteLimit("batch_bytes_warn", &Limits::batch_bytes_warn, 1, 16 * kMiB),
      ByteLimit("batch_bytes_max", &Limits::batch_bytes_max, 1, 16 * kMiB),
      Number("batch_partitions_warn", &Limits::batch_partitions_warn, 1, 65'535),
      Number("selectors_max", &Limits::selectors_max, 1, 100'000),
      Number("table_columns_max", &Limits::table_columns_max, 1, 10'000),
      Number("page_rows_max", &Limits::page_rows_max, 1, kMillion),
      ByteLimit("page_bytes_max", &Limits::page_bytes_max, kKiB, 8 * kMiB),
      ByteLimit("native_page_bytes_max", &Limits::native_page_bytes_max, 2 * kMiB, 128 * kMiB),
      ByteLimit("unpaged_bytes_max", &Limits::unpaged_bytes_max, kMiB, 240 * kMiB),
      Number("filtered_rows_max", &Limits::filtered_rows_max, 1, 1000 * kMillion),
      Number("tombstones_warn", &Limits::tombstones_warn, 1, 1000 * kMillion),
      Number("tombstones_max", &Limits::tombstones_max, 100, 1000 * kMillion),
      ByteLimit("prepared_bytes_max", &Limits::prepared_bytes_max, kMiB, 1024 * kMiB),
      ByteLimit("prepared_plan_bytes_max", &Limits::prepared_plan_bytes_max, kMiB, 1024 * kMiB),
  };
}

std::vector<ConfigKey> NodeKeys() {
  return {
      Text("cluster_name", &Config::cluster_name),
      Text("data_directory", &Config::data_directory),
      BoundHost("listen", &Config::listen),
      Advertised("advertise", &Config::advertise),
      Advertised("advertise_client", &Config::advertise_client),
      Advertised("advertise_native", &Config::advertise_native),
      Number("internode_port", &Config::internode_port, 1, 65535),
      Number("client_port", &Config::client_port, 1, 65535),
      Number("native_port", &Config::native_port, 1, 65535),
      Number("native_shard_aware_port", &Config::native_shard_aware_port, 0, 65535),
      {"http_port",
       [](auto& value, Config* config) {
         uint16_t port = 0;
         THOLOS_RETURN_IF_ERROR(SetNumber(value, 0, 65535, &port));
         config->http_port = port;
         return absl::OkStatus();
       },
       [](const Config& config) { return base::StrCat(config.http().port); }},
      BoundHost("http_listen", &Config::http_listen),
      Switch("console", &Config::console),
      Text("console_hosts", &Config::console_hosts),
      {"seeds", [](auto& value, Config* config) { return SetSeeds(value, &config->seeds); },
       [](const Config& config) {
         return ShowAddress(absl::StrJoin(
             config.seeds, ",",
             [](std::string* out, const base::Endpoint& seed) { *out += seed.ToString(); }));
       }},
      Text("datacenter", &Config::datacenter),
      Text("rack", &Config::rack),
      {"weight",
       [](auto& value, Config* config) {
         double weight = 0;
         if (!absl::SimpleAtod(value, &weight) || std::isnan(weight) || weight < 0.01 ||
             weight > 100)
           return Expected("a number from 0.01 to 100, such as 1.5", value);
         config->weight = static_cast<uint32_t>(std::lround(weight * 1000));
         return absl::OkStatus();
       },
       [](const Config& config) {
         return config.weight == 0 ? "" : base::StrCat(config.weight / 1000.0);
       }},
      Text("replace", &Config::replace),
      Switch("replace_forced", &Config::replace_forced),
      Switch("auto_replace", &Config::auto_replace),
      Text("copy_of", &Config::copy_of),
      Text("migrate_without", &Config::migrate_without),
      Number("shards", &Config::shards, 0, 256),
      Number("sharding_ignore_msb", &Config::sharding_ignore_msb, 0, base::Sharding::kBitsMax),
      BytesFrom("memory", &Config::memory, kMemoryMin),
      BytesFrom("memtable_memory", &Config::memtable_memory, 1 << 20),
      BytesFrom("cache_memory", &Config::cache_memory, 1 << 20),
      BytesFrom("client_memory", &Config::client_memory, 32 << 20),
      BytesFrom("commitlog_memory", &Config::commitlog_memory, 128 << 20),
      Choice("commitlog_sync", &Config::commitlog_sync, {"batch", "periodic"}),
      Span("commitlog_sync_period", &Config::commitlog_sync_period, absl::Milliseconds(1),
           absl::Minutes(1)),
      Switch("incremental_backups", &Config::incremental_backups),
      Bound("auto_snapshot_ttl", &Config::auto_snapshot_ttl, absl::Seconds(1), absl::Hours(8760)),
      Switch("hinted_handoff", &Config::hinted_handoff),
      Span("hints_window", &Config::hints_window, absl::Minutes(1), absl::Hours(24 * 30)),
      Switch("hints_delivery", &Config::hints_delivery),
      ByteLimit("hints_rate", &Config::hints_rate, 64 << 10, 32 << 20),
      Span("request_timeout", &Config::request_timeout, absl::Milliseconds(100), absl::Seconds(30)),
      Bound("balance_after", &Config::balance_after, absl::Seconds(1), absl::Hours(24 * 30)),
      Bound("remove_dead_after", &Config::remove_dead_after, absl::Seconds(10),
            absl::Hours(24 * 30)),
      Number("partition_reads_per_second", &Config::partition_reads_per_second, 0, 1'000'000),
      Number("partition_writes_per_second", &Config::partition_writes_per_second, 0, 1'000'000),
      Switch("statement_statistics", &Config::statement_statistics),
      Switch("transactions_return_applied", &Config::transactions_return_applied),
      Span("slow_request", &Config::slow_request, absl::Milliseconds(1), absl::Hours(1)),
      // Not below half a second: about that is what a measured offset may be off by.
      Bound("clock_skew_max", &Config::clock_skew_max, absl::Milliseconds(500), absl::Hours(24)),
      Bound("timestamp_ahead_max", &Config::timestamp_ahead_max, absl::Seconds(1),
            absl::Hours(8760)),
      Bound("repair_interval", &Config::repair_interval, absl::Seconds(10), absl::Hours(8760)),
      {"repair_rate",
       [](auto& value, Config* config) {
         config->derives_repair_rate = absl::AsciiStrToLower(value) == "auto";
         config->repair_rate = Config().repair_rate;
         if (config->derives_repair_rate || SetBytes(value, 0, &config->repair_rate).ok())
           return absl::OkStatus();
         return Expected("auto, 0, or a size such as 32MiB", value);
       },
       [](const Config& config) {
         return config.derives_repair_rate ? "auto" : ShowBytes(config.repair_rate);
       }},
      Bound("scrub_interval", &Config::scrub_interval, absl::Minutes(1), absl::Hours(8760)),
      Choice("internode_compression", &Config::internode_compression,
             {"auto", "dc", "all", "none"}),
      StreamRate("stream_rate", &Config::stream_rate),
      StreamRate("inter_dc_stream_rate", &Config::inter_dc_stream_rate),
      Switch("open_network", &Config::open_network),
      Choice("authenticator", &Config::authenticator, {"allow_all", "password"}),
      Choice("authorizer", &Config::authorizer, {"auto", "allow_all", "roles"}),
      Text("superuser", &Config::superuser),
      {"superuser_password",
       [](auto& value, Config* config) { return SetText(value, &config->superuser_password); },
       [](const Config& config) { return config.superuser_password.empty() ? "" : "(hidden)"; }},
      Text("certificates", &Config::certificates),
      TlsOf("internode_tls", &Config::internode_tls, {"off", "optional", "required"}),
      TlsOf("client_tls", &Config::client_tls, {"off", "required"}),
      TlsOf("native_tls", &Config::native_tls, {"off", "optional", "required"}),
      Switch("certificate_hosts", &Config::certificate_hosts),
      Switch("certificate_roles", &Config::certificate_roles),
      Text("native_tls_certificate", &Config::native_tls_certificate),
      Text("native_tls_key", &Config::native_tls_key),
      Text("native_tls_client_ca", &Config::native_tls_client_ca),
      Text("master_key", &Config::master_key),
      Text("audit_log", &Config::audit_log),
      Text("audit_statements", &Config::audit_statements),
      ByteLimit("audit_log_size", &Config::audit_log_size, 1 << 20, 1u << 30),
      Number("audit_log_files", &Config::audit_log_files, 1, 1000),
      Choice("log_level", &Config::log_level, {"debug", "info", "warn", "error"}),
  };
}

}  // namespace

const std::vector<ConfigKey>& ConfigKeys() {
  static const auto* keys = [] {
    auto* all = new std::vector<ConfigKey>(NodeKeys());
    for (ConfigKey& key : LimitKeys()) all->push_back(std::move(key));
    return all;
  }();
  return *keys;
}

absl::StatusOr<uint64_t> ParseByteSize(std::string_view text) {
  constexpr std::pair<std::string_view, int> kUnits[] = {{"KiB", 10}, {"MiB", 20}, {"GiB", 30}};
  std::string_view digits = text;
  int shift = 0;
  for (const auto& [unit, bits] : kUnits) {
    if (text.ends_with(unit)) {
      digits.remove_suffix(unit.size());
      shift = bits;
    }
  }
  uint64_t number = 0;
  if (!absl::SimpleAtoi(base::ToAbsl(Trim(digits)), &number) ||
      number > (std::numeric_limits<uint64_t>::max() >> shift)) {
    return Expected("a size such as 256MiB", text);
  }
  return number << shift;
}

}  // namespace tholos::node

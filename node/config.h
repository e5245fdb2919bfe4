// The settings of a node: a YAML file of flat keys; the command line overrides it. Everything has
// a default that works. A key has the name of its member here; docs/reference/settings.md says what each is
// for, and config_keys.cc what it may be.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/endpoint.h"
#include "base/sharding.h"
#include "cluster/access.h"
#include "cql/limits.h"
#include "data/timestamp_bound.h"

namespace tholos::node {

inline constexpr uint16_t kHttpPortDefault = 9180;

struct Config {
  std::string cluster_name = "tholos";
  std::string data_directory = ".";
  std::string listen = "127.0.0.1";
  // An empty host or a port of 0 was not given. CompleteAddresses (addresses.h) fills them in.
  base::Endpoint advertise;
  base::Endpoint advertise_client;
  base::Endpoint advertise_native;
  uint16_t internode_port = 7000;
  uint16_t client_port = 9043;
  uint16_t native_port = 9042;
  uint16_t native_shard_aware_port = 0;  // 0: none
  // 0: none. Not given: the default port, and none if that is taken.
  std::optional<uint16_t> http_port;
  std::string http_listen;  // empty: `listen` if that is loopback, else 127.0.0.1
  bool console = true;
  std::string console_hosts;  // further names in the Host header, with commas between them
  bool statement_statistics = true;
  bool transactions_return_applied = true;
  std::vector<base::Endpoint> seeds;
  std::string datacenter;  // empty: where the node has joined
  std::string rack;
  std::string replace;
  bool replace_forced = false;
  bool auto_replace = false;
  std::string copy_of;
  std::string migrate_without;
  int shards = 0;  // 0: one a core
  int sharding_ignore_msb = base::Sharding::kDefaultBits;
  // Bytes; 0: not given. DivideMemory (memory.h) fills them in.
  uint64_t memory = 0;
  uint64_t memtable_memory = 0;
  uint64_t cache_memory = 0;
  uint64_t client_memory = 0;
  // By DivideMemory: neither memtables nor cache have a figure of their own; nor have requests.
  bool memory_shared = false;
  bool requests_share = false;
  uint64_t commitlog_memory = 512u << 20;  // on disk, a shard
  std::string commitlog_sync = "batch";
  absl::Duration commitlog_sync_period = absl::Milliseconds(500);
  bool incremental_backups = false;
  absl::Duration auto_snapshot_ttl = absl::Hours(24);  // infinite: given as 0, and none is taken
  bool hinted_handoff = true;
  absl::Duration hints_window = absl::Hours(3);
  bool hints_delivery = true;
  uint64_t hints_rate = 8 << 20;  // bytes per second
  absl::Duration request_timeout = absl::Seconds(10);
  absl::Duration balance_after = absl::Minutes(1);              // infinite: given as 0
  uint32_t weight = 0;                                          // in thousandths; 0: not given
  absl::Duration remove_dead_after = absl::InfiniteDuration();  // given as 0
  uint32_t partition_reads_per_second = 0;
  uint32_t partition_writes_per_second = 0;
  absl::Duration slow_request = absl::Milliseconds(500);
  absl::Duration clock_skew_max = absl::Seconds(10);              // infinite: given as 0
  absl::Duration timestamp_ahead_max = data::kTimestampAheadMax;  // 0 is given for no bound
  absl::Duration repair_interval = absl::Hours(24);               // infinite: given as 0
  uint64_t repair_rate = 32 << 20;                                // bytes per second; 0: no limit
  bool derives_repair_rate = true;                                // given as auto
  absl::Duration scrub_interval = absl::Hours(7 * 24);            // infinite: given as 0
  std::string internode_compression = "auto";
  // These two are in bytes per second, and 0 means no limit.
  uint64_t stream_rate = 0;
  uint64_t inter_dc_stream_rate = 0;
  bool open_network = false;
  std::string authenticator = "allow_all";
  std::string authorizer = "auto";  // "roles" needs authenticator: password
  // A directory with ca.crt, node.crt and node.key, as `tholos certificates` makes them: every port has
  // TLS, unless its own setting says otherwise.
  std::string certificates;
  std::string internode_tls;  // empty, as the other two: see tls_mode
  std::string client_tls;
  bool certificate_hosts = true;
  bool certificate_roles = false;
  std::string native_tls;
  std::string native_tls_certificate;
  std::string native_tls_key;
  std::string native_tls_client_ca;
  std::string master_key;  // a key file; empty: nothing is encrypted
  std::string audit_log;   // a file; empty: none
  std::string audit_statements;
  uint64_t audit_log_size = 64u << 20;
  uint32_t audit_log_files = 10;
  std::string superuser = "tholos";
  std::string superuser_password;
  std::string log_level = "info";
  cql::QueryLimits limits;
  std::map<std::string, std::string>
      sources;  // of the keys that were given: "file" or "command line"

  base::Endpoint internode() const { return {listen, internode_port}; }
  base::Endpoint client() const { return {listen, client_port}; }
  base::Endpoint native() const { return {listen, native_port}; }
  base::Endpoint http() const;
  // "off", "optional" or "required": what was given, else what follows from `certificates`.
  cluster::Access access() const;
  std::string tls_mode(const std::string& given) const;
  // One of `certificates`.
  std::string CertificateFile(std::string_view name) const;
};

// Sets one key from its text, as the file or the command line gives it. kInvalidArgument: "unknown
// key 'sheds' (did you mean 'shards'?)" or "shards: expected a number from 0 to 256, found 'many'".
absl::Status SetConfigKey(std::string_view key, const std::string& value, Config* config);

// Reads `text` over `*config`. Errors name `file` and the line: "tholos.yaml:3: unknown key 'sheds'
// ...".
absl::Status ParseConfig(const std::string& text, const std::string& file, Config* config);

// What single keys cannot see: an open node beyond loopback without `open_network`, equal ports, a
// warning threshold above its limit.
absl::Status ValidateConfig(const Config& config);

// The settings that would keep strangers out and do not, as they would have to be. Empty: closed.
std::vector<std::string> WhatIsOpen(const Config& config);
bool IsLoopback(std::string_view host);

// All settings as a file of them, a line each; those that are not set are left out.
std::string ShowConfig(const Config& config);

// "256MiB", "1GiB", "4096" (bytes); KiB, MiB, GiB.
absl::StatusOr<uint64_t> ParseByteSize(std::string_view text);

}  // namespace tholos::node

#include "cql/statements/dialects.h"

#include <span>
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/json/json.h"
#include "cql/statements/options.h"
#include "cql/text.h"

namespace tholos::cql {
namespace {

struct DialectRule {
  enum Action : uint8_t { kIgnore, kReplace, kRefuse };
  std::string_view path;  // an option, or a key in its maps; it covers everything below
  std::string_view
      value;  // in any case, and without a package; empty: any; with '*' at its end: a prefix
  Action action = kIgnore;
  std::string_view text;  // the new value, or the reason
};

constexpr char kNoEncryption[] =
    "Tholos encrypts whole nodes, with the setting master_key. Remove the option";

// In both lists, the first rule that matches counts.
constexpr DialectRule kKeyspaceRules[] = {
    // ScyllaDB
    {"consistency", "eventual"},
    {"consistency", "", DialectRule::kRefuse, "use the table option transactional_mode"},
    {"replication.initial_tablets"},
    {"storage.type", "local"},
    {"storage.type", "", DialectRule::kRefuse, "data is kept on local disks"},
    {"tablets"},
    // Cassandra 6
    {"fast_path"},
    // DSE
    {"graph_engine", "", DialectRule::kRefuse, "there is no graph engine"},
    {"replication.class", "EverywhereStrategy", DialectRule::kRefuse,
     "give each datacenter a replication factor"},
    // Amazon Keyspaces
    {"client_side_timestamps"},
    {"replication.class", "DefaultReplication"},
    {"replication.class", "SingleRegionStrategy"},
    {"tags"},
};

constexpr DialectRule kTableRules[] = {
    // ScyllaDB
    {"caching.enabled"},
    {"compaction.class", "IncrementalCompactionStrategy", DialectRule::kReplace,
     "SizeTieredCompactionStrategy"},
    {"compaction.class", "InMemoryCompactionStrategy", DialectRule::kReplace,
     "SizeTieredCompactionStrategy"},
    {"compaction.enable_optimized_twcs_queries"},
    {"compaction.min_sstable_age"},
    {"compaction.space_amplification_goal"},
    {"compression.class", "LZ4WithDictsCompressor", DialectRule::kReplace, "LZ4Compressor"},
    {"compression.class", "ZstdWithDictsCompressor", DialectRule::kReplace, "ZstdCompressor"},
    {"in_memory"},
    {"paxos_grace_seconds"},
    {"scylla_encryption_options.key_provider", "none"},
    {"scylla_encryption_options.*", "", DialectRule::kRefuse, kNoEncryption},
    {"synchronous_updates"},
    {"tablets"},
    // Cassandra 2 and 3
    {"compaction.base_time_seconds"},
    {"compaction.class", "DateTieredCompactionStrategy", DialectRule::kReplace,
     "TimeWindowCompactionStrategy"},
    {"compaction.cold_reads_to_omit"},
    {"compaction.max_sstable_age_days"},
    {"compaction.max_window_size_seconds"},
    {"compression.crc_check_chance"},
    // Cassandra 6
    {"auto_repair"},
    {"compression.class", "ZstdDictionaryCompressor", DialectRule::kReplace, "ZstdCompressor"},
    {"compression.training_*"},
    {"fast_path"},
    {"transactional_migration_from"},
    // DSE
    {"compaction.class", "MemoryOnlyStrategy", DialectRule::kReplace,
     "SizeTieredCompactionStrategy"},
    {"compaction.dataset_size_in_gb"},
    {"compaction.max_space_overhead"},
    {"compaction.min_sstable_size_in_mb"},
    {"compaction.num_shards"},
    {"compaction.split_during_flush"},
    {"compaction.static_scaling_*"},
    {"compression.class", "Encrypt*", DialectRule::kRefuse, kNoEncryption},
    {"memtable.*"},
    {"nodesync"},
    // Amazon Keyspaces
    {"autoscaling_settings"},
    {"caching.class", "DefaultCaching"},
    {"compaction.class", "DefaultCompaction"},
    {"compression.class", "DefaultCompression"},
    {"custom_properties.capacity_mode"},
    {"custom_properties.cdc_specification.view_type", "KEYS_ONLY"},
    {"custom_properties.cdc_specification.view_type", "NEW_IMAGE"},
    {"custom_properties.cdc_specification.view_type", "", DialectRule::kRefuse,
     "changes have no earlier values"},
    {"custom_properties.cdc_specification.*"},
    {"custom_properties.client_side_timestamps"},
    {"custom_properties.encryption_specification", "", DialectRule::kRefuse, kNoEncryption},
    {"custom_properties.point_in_time_recovery"},
    {"custom_properties.replica_updates"},
    {"custom_properties.ttl"},
    {"custom_properties.warm_throughput"},
    {"custom_properties.*", "", DialectRule::kRefuse, "the name is unknown"},
    {"tags"},
};

// '*' stands for the rest of one name.
bool MatchesPattern(std::string_view pattern, std::string_view text) {
  if (!pattern.ends_with('*'))
    return absl::EqualsIgnoreCase(base::ToAbsl(text), base::ToAbsl(pattern));
  pattern.remove_suffix(1);
  return absl::StartsWithIgnoreCase(base::ToAbsl(text), base::ToAbsl(pattern)) &&
         text.find('.', pattern.size()) == std::string_view::npos;
}

Term TextTerm(std::string text, Position position) {
  Literal literal;
  literal.position = position;
  literal.kind = Literal::Kind::kString;
  literal.text = std::move(text);
  return {std::move(literal)};
}

// Java reads numbers with a plus sign, and Cassandra some words in any case. Two values become their nearest valid ones.
void Respell(const std::string& path, std::string* text) {
  if (path == "comment" || path == "memtable" || path.starts_with("extensions")) return;
  double number = 0;
  if (absl::SimpleAtod(*text, &number) && text->starts_with('+')) text->erase(0, 1);
  if (path == "compaction.tombstone_compaction_interval" && *text == "0") *text = "1";
  if (path == "compaction.max_sstables_to_compact" && *text == "-1") *text = "0";
  if (path == "compaction.scaling_parameters") std::erase(*text, '+');
  if (path.ends_with("sstable_size") || path == "compaction.flush_size_override")
    absl::StrReplaceAll({{" ", ""}, {"k", "K"}}, text);
  if (path.starts_with("compaction.") && absl::StrContains(path, "overlap"))
    absl::AsciiStrToUpper(text);
  if (path == "compaction.sstable_growth" && text->ends_with('%') &&
      absl::SimpleAtod(text->substr(0, text->size() - 1), &number))
    *text = base::StrCat(number / 100);
}

// Rewrites the values that have another shape elsewhere.
void Reshape(const std::string& path, Term* value, std::vector<std::string>* ignored) {
  const Position at = value->position();
  if (const auto* racks = std::get_if<ListLiteral>(&value->value);
      racks != nullptr && path.starts_with("replication.")) {
    ignored->push_back("the racks of " + Abbreviate(path));
    *value = TextTerm(base::StrCat(racks->elements.size()), at);
  }
  const auto* literal = std::get_if<Literal>(&value->value);
  if (literal == nullptr || path != "caching") return;
  const std::string word = absl::AsciiStrToUpper(literal->text);
  MapLiteral map;
  if (word == "ALL" || word == "KEYS_ONLY" || word == "ROWS_ONLY" || word == "NONE") {
    map.entries = {
        {TextTerm("keys", at), TextTerm(word == "ALL" || word == "KEYS_ONLY" ? "ALL" : "NONE", at)},
        {TextTerm("rows_per_partition", at),
         TextTerm(word == "ALL" || word == "ROWS_ONLY" ? "ALL" : "NONE", at)}};
  } else {
    // Cassandra 2.1 describes the map as JSON.
    const JsonValue json = ParseJson(literal->text).value_or(JsonValue());
    const auto* members = std::get_if<JsonObject>(&json.value);
    if (members == nullptr) return;
    for (const auto& [name, member] : *members) {
      const auto* text = std::get_if<std::string>(&member.value);
      if (text == nullptr) return;
      map.entries.push_back({TextTerm(name, at), TextTerm(*text, at)});
    }
  }
  value->value = std::move(map);
}

struct OptionTranslator {
  std::span<const DialectRule> rules;
  std::vector<std::string>* ignored;

  // These return whether anything is left of the value.
  absl::StatusOr<bool> Translate(const std::string& path, Term* value) const {
    Reshape(path, value, ignored);
    auto* literal = std::get_if<Literal>(&value->value);
    if (literal != nullptr) Respell(path, &literal->text);
    const std::string word(literal == nullptr ? "" : data::ClassWithoutPackage(literal->text));
    auto* map = std::get_if<MapLiteral>(&value->value);
    for (const DialectRule& rule : rules) {
      if (map != nullptr && rule.path.starts_with(path + ".")) break;
      if (!MatchesPattern(rule.path, path) ||
          (!rule.value.empty() && !MatchesPattern(rule.value, word)))
        continue;
      if (rule.action == DialectRule::kRefuse)
        return ErrorOfAt(
            value->position(),
            base::ConfigError(base::StrCat(Abbreviate(path, 100), word.empty() ? "" : " = ",
                                           Abbreviate(word), " is not supported: ", rule.text)));
      if (rule.action == DialectRule::kIgnore) {
        ignored->push_back(Abbreviate(path, 100));
        return false;
      }
      ignored->push_back(base::StrCat(word, " (replaced by ", rule.text, ")"));
      *value = TextTerm(std::string(rule.text), value->position());
      return true;
    }
    return map == nullptr ? true : TranslateMap(path, map);
  }

  absl::StatusOr<bool> TranslateMap(const std::string& path, MapLiteral* map) const {
    if (map->entries.empty()) return path != "memtable" && path != "custom_properties";
    const bool is_incremental = std::ranges::any_of(map->entries, [](const MapEntry& entry) {
      return ToCql(entry.value).ends_with("IncrementalCompactionStrategy'");
    });
    for (MapEntry& entry : std::exchange(map->entries, {})) {
      const std::string& key = std::get<Literal>(entry.key.value).text;
      const std::string below =
          base::StrCat(path, ".", key == "sstable_compression" ? "class" : key.substr(0, 256));
      if (is_incremental && key == "sstable_size_in_mb") {
        ignored->push_back(below);
        continue;
      }
      THOLOS_ASSIGN_OR_RETURN(const bool is_left, Translate(below, &entry.value));
      if (is_left) map->entries.push_back(std::move(entry));
    }
    return !map->entries.empty();
  }
};

}  // namespace

absl::StatusOr<std::optional<Option>> TranslateOption(OptionOwner owner, Option option,
                                                      std::vector<std::string>* ignored) {
  OptionTranslator translator{kTableRules, ignored};
  if (owner == OptionOwner::kKeyspace) translator.rules = kKeyspaceRules;
  THOLOS_ASSIGN_OR_RETURN(const bool is_left, translator.Translate(option.name, &option.value));
  return is_left ? std::optional(std::move(option)) : std::nullopt;
}

}  // namespace tholos::cql

#include "migrate/backup_manifest.h"

#include <zlib.h>

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/json/json.h"
#include "migrate/file_name.h"

namespace tholos::migrate {
namespace {

// Go writes an empty list as null, so null counts as empty.
template <typename T>
absl::StatusOr<const T*> JsonAs(const cql::JsonValue& value, std::string_view what) {
  static const T kEmpty;
  if (value.is_null()) return &kEmpty;
  if (const T* found = std::get_if<T>(&value.value)) return found;
  return absl::DataLossError(base::StrCat(what, " has an unexpected type"));
}

template <typename T>
absl::StatusOr<const T*> JsonField(const cql::JsonValue& object, std::string_view name) {
  THOLOS_ASSIGN_OR_RETURN(const auto* members, JsonAs<cql::JsonObject>(object, "an entry"));
  const auto found = std::ranges::find(*members, name, &cql::JsonMember::name);
  if (found == members->end()) return absl::DataLossError(base::StrCat("an entry has no ", name));
  return JsonAs<T>(found->value, name);
}

absl::StatusOr<std::string> AsFileName(const absl::StatusOr<const std::string*>& text) {
  if (!text.ok()) return text.status();
  const std::string& name = **text;
  if (name.empty() || name.starts_with('.') || absl::StrContains(name, '/'))
    return absl::DataLossError(cql::QuoteJson(name) + " is not the name of a file");
  return name;
}

// A path is [PREFIX/]NODE[/BACKUP]/data/KEYSPACE/TABLE-ID[/.INDEX]/FILE.
absl::Status AddMedusaObject(const cql::JsonValue& object, std::string_view backup,
                             BackupManifest* manifest) {
  THOLOS_ASSIGN_OR_RETURN(const std::string* path, JsonField<std::string>(object, "path"));
  if (!IsDataFile(*path)) return absl::OkStatus();
  const std::vector<std::string> parts = absl::StrSplit("////" + *path, '/');
  if (parts[parts.size() - 2].starts_with('.')) return absl::OkStatus();
  if (parts[parts.size() - 5] != backup) manifest->is_differential = true;
  std::optional<uint64_t>& size = manifest->tables.back().data_files[parts.back()];
  const auto number = JsonField<cql::JsonNumber>(object, "size");
  if (uint64_t bytes = 0; number.ok() && absl::SimpleAtoi((*number)->text, &bytes)) size = bytes;
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<BackupManifest> ParseMedusaManifest(std::string_view json, std::string_view name) {
  THOLOS_ASSIGN_OR_RETURN(const cql::JsonValue root, cql::ParseJson(json));
  THOLOS_ASSIGN_OR_RETURN(const auto* sections, JsonAs<cql::JsonArray>(root, "it"));
  BackupManifest manifest;
  for (const cql::JsonValue& section : *sections) {
    THOLOS_ASSIGN_OR_RETURN(const auto keyspace,
                            AsFileName(JsonField<std::string>(section, "keyspace")));
    THOLOS_ASSIGN_OR_RETURN(const auto table,
                            AsFileName(JsonField<std::string>(section, "columnfamily")));
    const std::pair<std::string, std::string> split = absl::StrSplit(table, '-');
    manifest.tables.push_back(
        {{keyspace, split.first}, split.second, base::StrCat(keyspace, "/", table)});
    THOLOS_ASSIGN_OR_RETURN(const auto* objects, JsonField<cql::JsonArray>(section, "objects"));
    for (const cql::JsonValue& object : *objects)
      THOLOS_RETURN_IF_ERROR(AddMedusaObject(object, name, &manifest));
  }
  return manifest;
}

absl::StatusOr<std::set<std::string>> ParseMedusaTokenMap(std::string_view json) {
  THOLOS_ASSIGN_OR_RETURN(const cql::JsonValue root, cql::ParseJson(json));
  THOLOS_ASSIGN_OR_RETURN(const auto* members, JsonAs<cql::JsonObject>(root, "it"));
  std::set<std::string> nodes;
  for (const cql::JsonMember& member : *members) nodes.insert(member.name);
  return nodes;
}

absl::StatusOr<BackupManifest> ParseManagerManifest(std::string_view json) {
  THOLOS_ASSIGN_OR_RETURN(const cql::JsonValue root, cql::ParseJson(json));
  THOLOS_ASSIGN_OR_RETURN(const auto* index, JsonField<cql::JsonArray>(root, "index"));
  BackupManifest manifest;
  for (const cql::JsonValue& entry : *index) {
    ManifestTable& table = manifest.tables.emplace_back();
    THOLOS_ASSIGN_OR_RETURN(table.name.keyspace,
                            AsFileName(JsonField<std::string>(entry, "keyspace")));
    THOLOS_ASSIGN_OR_RETURN(table.name.table, AsFileName(JsonField<std::string>(entry, "table")));
    THOLOS_ASSIGN_OR_RETURN(table.id, AsFileName(JsonField<std::string>(entry, "version")));
    table.directory =
        base::StrCat("keyspace/", table.name.keyspace, "/table/", table.name.table, "/", table.id);
    THOLOS_ASSIGN_OR_RETURN(const auto* files, JsonField<cql::JsonArray>(entry, "files"));
    for (const cql::JsonValue& file : *files) {
      THOLOS_ASSIGN_OR_RETURN(const auto name, AsFileName(JsonAs<std::string>(file, "a file")));
      if (IsDataFile(name)) table.data_files.try_emplace(name);
    }
  }
  return manifest;
}

absl::StatusOr<std::string> ParseManagerSchema(std::string_view json) {
  THOLOS_ASSIGN_OR_RETURN(const cql::JsonValue root, cql::ParseJson(json));
  THOLOS_ASSIGN_OR_RETURN(const auto* rows, JsonAs<cql::JsonArray>(root, "it"));
  std::string statements;
  for (const cql::JsonValue& row : *rows) {
    THOLOS_ASSIGN_OR_RETURN(const std::string* text, JsonField<std::string>(row, "cql_stmt"));
    base::StrAppend(&statements, *text, "\n;\n");
  }
  return statements;
}

absl::StatusOr<std::string> GunzipManifest(std::string_view bytes) {
  constexpr int kGzipHeader = 16;
  z_stream stream = {};
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data()));
  stream.avail_in = static_cast<uInt>(bytes.size());
  std::string text;
  std::array<char, 16 << 10> part;
  int result = inflateInit2(&stream, MAX_WBITS + kGzipHeader);
  while (result == Z_OK && text.size() <= kBackupManifestBytesMax) {
    stream.next_out = reinterpret_cast<Bytef*>(part.data());
    stream.avail_out = part.size();
    result = inflate(&stream, Z_NO_FLUSH);
    text.append(part.data(), part.size() - stream.avail_out);
  }
  inflateEnd(&stream);
  if (result == Z_STREAM_END) return text;
  return absl::DataLossError(result == Z_OK ? "it has more than 256 MiB"
                                            : "its gzip data is damaged or truncated");
}

}  // namespace tholos::migrate

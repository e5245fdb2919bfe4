#include "encryption/key_file.h"

#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/annotate.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::encryption {
namespace {

absl::StatusOr<std::string> KeyOfLine(const KeyLine& line, const Unwrap& unwrap) {
  std::string key;
  if (line.source == kPlainSource) {
    if (!absl::Base64Unescape(line.data, &key)) key.clear();
  } else if (unwrap == nullptr) {
    return absl::FailedPreconditionError("this program takes only plain keys");
  } else {
    THOLOS_ASSIGN_OR_RETURN(key, unwrap(line));
  }
  if (key.size() != kKeyBytes || IdOfKey(key) != line.id)
    return absl::InvalidArgumentError("it is damaged, because it does not match its id");
  return key;
}

}  // namespace

KeyLine KeyLine::Plain(std::string_view master_key) {
  return {IdOfKey(master_key), kPlainSource, absl::Base64Escape(base::ToAbsl(master_key))};
}

absl::StatusOr<std::vector<KeyLine>> ParseKeyFile(std::string_view text, std::string_view path) {
  if (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF"))
    return absl::InvalidArgumentError(base::StrCat(path, " is in UTF-16. Save it as UTF-8"));
  std::vector<KeyLine> lines;
  int number = 0;
  for (const absl::string_view line :
       absl::StrSplit(absl::StripPrefix(base::ToAbsl(text), "\xEF\xBB\xBF"), '\n')) {
    ++number;
    const std::vector<std::string> words =
        absl::StrSplit(line, absl::ByAnyChar(" \t\r"), absl::SkipEmpty());
    if (words.empty() || words[0].starts_with('#')) continue;
    const std::optional<KeyId> id = ParseKeyId(words[0]);
    if (words.size() != 3 || !id.has_value())
      return absl::InvalidArgumentError(base::StrCat(
          path, ":", number,
          ": expected a key's id, source and data, as `tholos encryption create-key` writes them"));
    lines.push_back({*id, words[1], words[2]});
  }
  if (lines.empty()) return absl::InvalidArgumentError(base::StrCat(path, " has no key"));
  return lines;
}

std::string FormatKeyFile(const std::vector<KeyLine>& lines) {
  std::string text =
      "# Master keys of Tholos. The last one encrypts new data.\n"
      "# Keep a copy of this file: data and backups cannot be read without the keys that they were "
      "written with.\n";
  for (const KeyLine& line : lines)
    base::StrAppend(&text, ShowKeyId(line.id), " ", line.source, " ", line.data, "\n");
  return text;
}

absl::Status LoadKeys(std::string_view text, std::string_view path, const Unwrap& unwrap,
                      Keyring* keyring) {
  THOLOS_ASSIGN_OR_RETURN(const std::vector<KeyLine> lines, ParseKeyFile(text, path));
  std::vector<std::string> keys;
  keys.reserve(lines.size());
  for (const KeyLine& line : lines) {
    const auto known = line.source == kPlainSource ? std::nullopt : keyring->Find(line.id);
    const absl::StatusOr<std::string> key = known.has_value() ? *known : KeyOfLine(line, unwrap);
    if (!key.ok())
      return base::Annotated(base::StrCat(path, ": key ", ShowKeyId(line.id)), key.status());
    keys.push_back(*key);
  }
  keyring->Set(keys);
  return absl::OkStatus();
}

}  // namespace tholos::encryption

#include "cli/load/text_escapes.h"

#include <charconv>
#include <cstdint>
#include <optional>
#include <utility>

#include "data/types/unescape.h"

namespace tholos::cli {
namespace {

struct Escape {
  uint32_t character = 0;
  size_t size = 2;
};

// `text` begins with a backslash.
std::optional<Escape> EscapeAt(std::string_view text) {
  if (text.starts_with("\\\\")) return Escape{'\\'};
  if (text.starts_with("\\n")) return Escape{'\n'};
  if (text.starts_with("\\r")) return Escape{'\r'};
  if (text.starts_with("\\t")) return Escape{'\t'};
  if (!text.starts_with("\\x") || text.size() < 4) return std::nullopt;
  uint32_t code = 0;
  if (std::from_chars(text.data() + 2, text.data() + 4, code, 16).ptr != text.data() + 4) {
    return std::nullopt;
  }
  // cqlsh escapes the control characters and the no-break space, and nothing else.
  if (code >= 0x20 && (code < 0x7F || code > 0xA0)) return std::nullopt;
  return Escape{code, 4};
}

}  // namespace

void UnescapeText(std::string* text) {
  std::string_view rest = *text;
  size_t backslash = rest.find('\\');
  if (backslash == rest.npos) return;
  std::string plain;
  for (; backslash != rest.npos; backslash = rest.find('\\')) {
    plain.append(rest.substr(0, backslash));
    const Escape escape = EscapeAt(rest.substr(backslash)).value_or(Escape{'\\', 1});
    data::AppendUtf8(escape.character, &plain);
    rest.remove_prefix(backslash + escape.size);
  }
  plain.append(rest);
  *text = std::move(plain);
}

EscapeUse EscapeUseOf(std::string_view text, char quote) {
  EscapeUse use;
  for (size_t at = text.find('\\'); at != text.npos; at = text.find('\\', at + 2)) {
    if (at + 1 < text.size() && text[at + 1] == quote) continue;
    const std::optional<Escape> escape = EscapeAt(text.substr(at));
    use.others = use.others || !escape.has_value();
    use.controls = use.controls || (escape.has_value() && escape->character != '\\');
  }
  return use;
}

}  // namespace tholos::cli

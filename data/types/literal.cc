#include "data/types/literal.h"

#include <algorithm>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/types/elements.h"
#include "data/types/quote_name.h"
#include "data/types/shown.h"
#include "data/types/unescape.h"

namespace tholos::data {
namespace {

bool IsBlank(char c) { return absl::ascii_isspace(static_cast<unsigned char>(c)); }

bool IsNameLetter(char c) {
  return absl::ascii_isalnum(static_cast<unsigned char>(c)) != 0 || c == '_' || c == '.';
}

bool HoldsText(const DataType& type) {
  return type.id() == TypeId::kText || type.id() == TypeId::kAscii;
}

// Whether Python writes `name(...)` around a value of the type. A text can have any other word before a bracket.
bool IsConstructor(std::string_view name, const DataType& type) {
  if (HoldsText(type)) return name == "np.str_";
  const bool is_of_numpy =
      name.starts_with("float") || name.starts_with("int") || name.starts_with("uint");
  return !type.is_simple() || is_of_numpy || name.find('.') != name.npos ||
         absl::ascii_isupper(static_cast<unsigned char>(name.front()));
}

// The forms that are tried after a literal has failed as CQL.
struct Leniency {
  bool escapes = false;        // A backslash in single quotes is as in Python's.
  bool lone_brackets = false;  // Brackets in a text without quotes are letters like others.
  bool blanks = false;         // Blanks separate the elements of an array, as numpy prints it.
  bool equals = false;         // '=' follows the key of a map, as DuckDB prints it.
};

// Where an element stands.
struct Slot {
  char close = '\0';  // the bracket that ends its container
  bool is_key = false;
  bool is_after_colon = false;
};

// A recursive descent; the type bounds its depth.
class LiteralParser {
 public:
  LiteralParser(std::string_view text, Leniency leniency, const LiteralOptions& options)
      : text_(text), rest_(text), leniency_(leniency), options_(options) {}

  absl::StatusOr<std::string> ParseAll(const DataType& type) {
    THOLOS_ASSIGN_OR_RETURN(std::string bytes, Parse(type, {}));
    SkipBlanks();
    if (!rest_.empty()) return Expected("nothing more");
    return bytes;
  }

 private:
  absl::Status Expected(std::string_view what) const {
    return absl::InvalidArgumentError(base::StrCat("expected ", what, " at character ",
                                                   text_.size() - rest_.size() + 1, " of ",
                                                   Shown(text_)));
  }

  void Guess(std::string_view guess) const { AddGuess(guess, options_.guesses); }

  void SkipBlanks() {
    while (!rest_.empty() && IsBlank(rest_.front())) rest_.remove_prefix(1);
  }

  bool Take(char c) {
    SkipBlanks();
    if (!rest_.starts_with(c)) return false;
    rest_.remove_prefix(1);
    return true;
  }

  absl::Status Require(char c) {
    if (Take(c)) return absl::OkStatus();
    return Expected(base::StrCat("'", std::string(1, c), "'"));
  }

  // "UUID(", "frozenset(": what Python writes around a value.
  bool TakeCall(const DataType& type) {
    SkipBlanks();
    const auto end =
        static_cast<size_t>(std::ranges::find_if_not(rest_, IsNameLetter) - rest_.begin());
    if (end == 0 || !rest_.substr(end).starts_with('(') ||
        !IsConstructor(rest_.substr(0, end), type))
      return false;
    if (HoldsText(type)) Guess("np.str_(...) around a text is removed; cqlsh would keep it");
    rest_.remove_prefix(end + 1);
    return true;
  }

  absl::StatusOr<std::string> Parse(const DataType& type, Slot slot) {
    SkipBlanks();
    // An inner collection or tuple may have its literal in a string, as it must where it is a key in JSON.
    if (!type.is_simple() && slot.close != '\0' && rest_.starts_with('"')) {
      THOLOS_ASSIGN_OR_RETURN(const std::string literal, TakeString());
      return LiteralParser(literal, leniency_, options_).ParseAll(type);
    }
    if (!TakeCall(type)) return ParseValue(type, slot);
    if (type.id() == TypeId::kSet && Take(')')) return EncodeSet(type, {});
    THOLOS_ASSIGN_OR_RETURN(std::string bytes, ParseValue(type, {.close = ')'}));
    THOLOS_RETURN_IF_ERROR(Require(')'));
    return bytes;
  }

  absl::StatusOr<std::string> ParseValue(const DataType& type, Slot slot) {
    switch (type.id()) {
      case TypeId::kList:
      case TypeId::kVector:
        return ParseSequence(type, '[', ']');
      case TypeId::kSet:
        SkipBlanks();
        return rest_.starts_with('[') ? ParseSequence(type, '[', ']')
                                      : ParseSequence(type, '{', '}');
      case TypeId::kMap:
        return ParseMap(type);
      case TypeId::kTuple:
        return ParseTuple(type);
      case TypeId::kUdt:
        return ParseUdt(type);
      default:
        return ParseSimple(type, slot);
    }
  }

  // 'it''s', or all up to what ends an element.
  absl::StatusOr<std::string> ParseSimple(const DataType& type, Slot slot) {
    SkipBlanks();
    if (rest_.starts_with('\'') || rest_.starts_with('"')) {
      if (rest_.front() == '"' && HoldsText(type))
        Guess("double quotes around an element are removed, as in JSON; cqlsh would keep them");
      THOLOS_ASSIGN_OR_RETURN(const std::string text, TakeString());
      return options_.parse_simple(type, text);
    }
    if (NullSize(slot) > 0) return Expected(base::StrCat("a value of ", type.name(), ", not null"));
    std::string_view word = BareWord(type);
    if (HoldsText(type)) {
      if (leniency_.blanks) return Expected("a text in quotes");
      THOLOS_ASSIGN_OR_RETURN(word, BareText(slot));
    }
    if (leniency_.blanks) word = word.substr(0, word.find_first_of(" \t\r\n"));
    if (leniency_.equals && slot.is_key) word = word.substr(0, word.find('='));
    while (!word.empty() && IsBlank(word.back())) word.remove_suffix(1);
    if (word.empty()) return Expected(base::StrCat("a value of ", type.name()));
    absl::StatusOr<std::string> bytes = options_.parse_simple(type, word);
    if (bytes.ok()) rest_.remove_prefix(word.size());
    return bytes;
  }

  std::string_view BareWord(const DataType& type) const {
    // Times and addresses without quotes have colons themselves; nothing else has.
    const bool colons =
        type.id() == TypeId::kTime || type.id() == TypeId::kTimestamp || type.id() == TypeId::kInet;
    return rest_.substr(0, rest_.find_first_of(colons ? ",()[]{}'\"" : ",()[]{}'\":"));
  }

  // A key ends at the first colon that has a blank, a quote or a bracket after it, or else at the first colon. That keeps
  // {https://example.org: 1} whole.
  absl::StatusOr<std::string_view> BareText(Slot slot) const {
    constexpr size_t kNone = std::string_view::npos;
    size_t first_colon = kNone;
    size_t depth = 0;
    size_t end = 0;
    bool is_key_end = false;
    for (; end < rest_.size(); ++end) {
      const char c = rest_[end];
      if (depth == 0 && (c == ',' || c == slot.close)) break;
      if (leniency_.equals && slot.is_key && c == '=') break;
      if (depth == 0 && c == ':' && !leniency_.equals) {
        is_key_end = slot.is_key && rest_.substr(end + 1, 1).find_first_of(" \t\r\n'\"([{") == 0;
        if (is_key_end) break;
        first_colon = std::min(first_colon, end);
      }
      if (leniency_.lone_brackets) continue;
      if (c == '(' || c == '[' || c == '{') ++depth;
      if (c != ')' && c != ']' && c != '}') continue;
      if (depth-- == 0) return Expected("quotes around a text with a bracket that has no partner");
    }
    if (end == rest_.size() && depth > 0)
      return Expected("quotes around a text with a bracket that has no partner");
    if (slot.is_key && !is_key_end) end = std::min(end, first_colon);
    const std::string_view text = rest_.substr(0, end);
    if (leniency_.equals) return text;
    // In {home='https://example.org'} and {home=https://example.org}, the colon ends no key.
    if (const size_t sign = text.find('=');
        slot.is_key && sign != kNone &&
        (!is_key_end || text.substr(sign + 1).find_first_of("'([{") == 0))
      return Expected("quotes around a key with '='");
    if (first_colon < end && (slot.is_key || slot.is_after_colon))
      Guess(
          "a colon inside a key or a value without quotes is part of the text; cqlsh would cut the "
          "text there");
    if (std::ranges::count(text, '\'') % 2 == 1)
      Guess(
          "an apostrophe in a text without quotes is a letter; cqlsh would join the text with the "
          "next one");
    return text;
  }

  // 'it''s', or "it's" with the escapes of JSON and Python.
  absl::StatusOr<std::string> TakeString() {
    if (rest_.front() == '\'' && !leniency_.escapes) return TakeQuoted('\'');
    const char quote = rest_.front();
    for (size_t i = 1; i < rest_.size(); ++i) {
      if (rest_[i] == '\\') {
        ++i;
      } else if (rest_[i] == quote) {
        std::optional<std::string> text = Unescape(rest_.substr(1, i - 1));
        if (!text.has_value()) return Expected("escapes as JSON has them");
        rest_.remove_prefix(i + 1);
        return *std::move(text);
      }
    }
    return Expected("a closing quote");
  }

  absl::StatusOr<std::string> TakeQuoted(char quote) {
    std::string out;
    for (size_t i = 1; i < rest_.size(); ++i) {
      if (rest_[i] != quote) {
        out.push_back(rest_[i]);
      } else if (i + 1 < rest_.size() && rest_[i + 1] == quote) {
        out.push_back(quote);
        ++i;
      } else {
        rest_.remove_prefix(i + 1);
        return out;
      }
    }
    return Expected("a closing quote");
  }

  // The size of `word`, if it is the whole next element; otherwise 0.
  size_t SizeIfWhole(std::string_view word, Slot slot) const {
    if (!rest_.starts_with(word)) return 0;
    const size_t next = rest_.find_first_not_of(" \t\r\n", word.size());
    return next == rest_.npos || rest_[next] == ',' || rest_[next] == slot.close ? word.size() : 0;
  }

  // "null", or "None".
  size_t NullSize(Slot slot) const {
    const bool is_cql = absl::StartsWithIgnoreCase(base::ToAbsl(rest_), "null");
    return SizeIfWhole(is_cql ? rest_.substr(0, 4) : "None", slot);
  }

  // A field of a tuple or UDT is also null if nothing at all is written for it.
  absl::StatusOr<Value> ParseField(const DataType& type, Slot slot) {
    SkipBlanks();
    const size_t of_option = SizeIfWhole(options_.null, slot);
    const size_t size = std::max(of_option, NullSize(slot));
    if (size == 0 && !rest_.starts_with(',') && !rest_.starts_with(slot.close)) {
      THOLOS_ASSIGN_OR_RETURN(std::string bytes, Parse(type, slot));
      return Value(std::move(bytes));
    }
    // cqlsh has one word for null, and only in user-defined types.
    if (HoldsText(type) && !(slot.is_after_colon && rest_.substr(0, size) == options_.null))
      Guess(
          "a field that is empty, null or None without quotes is null; cqlsh would store that as a "
          "text");
    rest_.remove_prefix(size);
    return Value();
  }

  bool TakeSeparator(char close) {
    if (!leniency_.blanks) return Take(',');
    const size_t before = rest_.size();
    SkipBlanks();
    return rest_.size() < before && !rest_.starts_with(close);
  }

  absl::StatusOr<std::string> ParseSequence(const DataType& type, char open, char close) {
    THOLOS_RETURN_IF_ERROR(Require(open));
    std::vector<std::string> elements;
    if (!Take(close)) {
      do {
        THOLOS_ASSIGN_OR_RETURN(std::string element, Parse(type.arguments()[0], {.close = close}));
        elements.push_back(std::move(element));
      } while (TakeSeparator(close));
      THOLOS_RETURN_IF_ERROR(Require(close));
    }
    std::vector<std::string_view> views(elements.begin(), elements.end());
    if (type.id() == TypeId::kSet) return EncodeSet(type, std::move(views));
    if (type.id() == TypeId::kList) return EncodeList(views);
    if (views.size() != type.dimension()) {
      return absl::InvalidArgumentError(
          base::StrCat(type.name(), " takes ", type.dimension(), " elements, not ", views.size()));
    }
    return EncodeVector(type, views);
  }

  absl::StatusOr<std::string> ParseMap(const DataType& type) {
    THOLOS_RETURN_IF_ERROR(Require('{'));
    std::vector<std::pair<std::string, std::string>> entries;
    if (!Take('}')) {
      do {
        THOLOS_ASSIGN_OR_RETURN(std::string key,
                                Parse(type.arguments()[0], {.close = '}', .is_key = true}));
        THOLOS_RETURN_IF_ERROR(Require(leniency_.equals ? '=' : ':'));
        THOLOS_ASSIGN_OR_RETURN(std::string value,
                                Parse(type.arguments()[1], {.close = '}', .is_after_colon = true}));
        entries.emplace_back(std::move(key), std::move(value));
      } while (Take(','));
      THOLOS_RETURN_IF_ERROR(Require('}'));
    }
    std::vector<std::pair<std::string_view, std::string_view>> views(entries.begin(),
                                                                     entries.end());
    return EncodeMap(type, std::move(views));
  }

  absl::StatusOr<std::string> ParseTuple(const DataType& type) {
    const char close = Take('[') ? ']' : ')';
    if (close == ')') THOLOS_RETURN_IF_ERROR(Require('('));
    std::vector<Value> fields;
    do {
      const bool is_full = fields.size() == type.arguments().size();
      if (!fields.empty() && (is_full || rest_.starts_with(close)) && Take(close))
        return EncodeTuple(fields);  // (1,)
      if (is_full) return Expected("no further field");
      THOLOS_ASSIGN_OR_RETURN(Value field,
                              ParseField(type.arguments()[fields.size()], {.close = close}));
      fields.push_back(std::move(field));
    } while (Take(','));
    THOLOS_RETURN_IF_ERROR(Require(close));
    return EncodeTuple(fields);
  }

  // Whoever writes no quotes means lower case in CQL, and what is there elsewhere.
  absl::StatusOr<size_t> TakeField(const DataType& type) {
    SkipBlanks();
    const bool quoted = rest_.starts_with('"') || rest_.starts_with('\'');
    THOLOS_ASSIGN_OR_RETURN(const std::string name, TakeName());
    const std::string lower = absl::AsciiStrToLower(name);
    const UserType& definition = type.user_type();
    std::optional<size_t> field = definition.FindField(quoted ? name : lower);
    if (!field.has_value()) field = definition.FindField(quoted ? lower : name);
    if (field.has_value()) return *field;
    return absl::InvalidArgumentError(base::StrCat(type.name(), " has no field ", Shown(name)));
  }

  absl::StatusOr<std::string> TakeName() {
    // SELECT JSON writes a case-sensitive name as "\"Name\"".
    if (rest_.starts_with(R"("\")")) {
      THOLOS_ASSIGN_OR_RETURN(const std::string name, TakeString());
      return name.ends_with('"') ? name.substr(1, name.size() - 2) : name;
    }
    if (rest_.starts_with('"')) return TakeQuoted('"');
    if (rest_.starts_with('\'')) return TakeQuoted('\'');
    size_t size = 0;
    while (size < rest_.size() &&
           (absl::ascii_isalnum(static_cast<unsigned char>(rest_[size])) || rest_[size] == '_')) {
      ++size;
    }
    if (size == 0) return Expected("the name of a field");
    std::string name(rest_.substr(0, size));
    rest_.remove_prefix(size);
    return name;
  }

  absl::StatusOr<std::string> ParseUdt(const DataType& type) {
    THOLOS_RETURN_IF_ERROR(Require('{'));
    std::vector<Value> fields(type.arguments().size());
    if (!Take('}')) {
      do {
        THOLOS_ASSIGN_OR_RETURN(const size_t field, TakeField(type));
        THOLOS_RETURN_IF_ERROR(Require(':'));
        THOLOS_ASSIGN_OR_RETURN(fields[field], ParseField(type.arguments()[field],
                                                          {.close = '}', .is_after_colon = true}));
      } while (Take(','));
      THOLOS_RETURN_IF_ERROR(Require('}'));
    }
    return EncodeTuple(fields);
  }

  const std::string_view text_;
  std::string_view rest_;
  const Leniency leniency_;
  const LiteralOptions& options_;
};

// a:1:@, from Cassandra 2.
absl::StatusOr<std::string> ParseOldTuple(const DataType& type, std::string_view text) {
  std::vector<Value> fields;
  std::string field;
  bool is_null = false;
  for (size_t i = 0; i <= text.size(); ++i) {
    if (i < text.size() && text[i] == '\\' && text.substr(i + 1).find_first_of(":@") == 0) {
      field.push_back(text[++i]);
    } else if (i < text.size() && text[i] != ':') {
      is_null = text[i] == '@' && field.empty();
      field.push_back(text[i]);
    } else {
      if (fields.size() == type.arguments().size()) break;
      if (is_null && field.size() == 1) {
        fields.emplace_back();
      } else {
        THOLOS_ASSIGN_OR_RETURN(fields.emplace_back(),
                                type.arguments()[fields.size()].FromText(field));
      }
      field.clear();
      is_null = false;
      if (i == text.size() && fields.size() == type.arguments().size()) return EncodeTuple(fields);
    }
  }
  return absl::InvalidArgumentError(base::StrCat("expected ", type.arguments().size(),
                                                 " fields of ", type.name(),
                                                 " as (a, b) or a:b, not ", Shown(text)));
}

// The guesses of a reading that fails do not count.
absl::StatusOr<std::string> TryLiteral(const DataType& type, std::string_view text,
                                       Leniency leniency, const LiteralOptions& options) {
  const size_t guesses = options.guesses == nullptr ? 0 : options.guesses->size();
  absl::StatusOr<std::string> bytes = LiteralParser(text, leniency, options).ParseAll(type);
  if (options.guesses == nullptr) return bytes;
  if (!bytes.ok()) {
    options.guesses->resize(guesses);
  } else if (leniency.equals) {
    AddGuess("'=' ends the key of a map, as DuckDB writes it; cqlsh would look for a colon",
             options.guesses);
  } else if (leniency.escapes && text.find('\\') != text.npos) {
    AddGuess("backslashes in an element are read as Python's escapes; cqlsh would keep them",
             options.guesses);
  } else if (leniency.lone_brackets) {
    AddGuess(
        "a text has a bracket without its partner, so every comma ends an element; cqlsh would "
        "join some",
        options.guesses);
  }
  return bytes;
}

std::string FormatPart(const ElementReader& in) {
  return in.part().has_value() ? in.type().ToCqlLiteral(*in.part()) : "null";
}

}  // namespace

bool IsQuoted(const DataType& type) {
  switch (type.id()) {
    case TypeId::kText:
    case TypeId::kAscii:
    case TypeId::kTimestamp:
    case TypeId::kDate:
    case TypeId::kTime:
    case TypeId::kInet:
      return true;
    default:
      return false;
  }
}

std::string FormatLiteral(const DataType& type, std::string_view bytes) {
  const bool map = type.id() == TypeId::kMap;
  const bool udt = type.id() == TypeId::kUdt;
  const bool braces = map || udt || type.id() == TypeId::kSet;
  const bool tuple = type.id() == TypeId::kTuple;
  std::string out = braces ? "{" : tuple ? "(" : "[";
  ElementReader in(type, bytes);
  for (size_t i = 0; in.Next(); ++i) {
    if (i > 0) out += map && i % 2 == 1 ? ": " : ", ";
    if (udt) base::StrAppend(&out, QuoteName(type.user_type().field_names[i]), ": ");
    out += FormatPart(in);
  }
  return out + (braces ? "}" : tuple ? ")" : "]");
}

absl::StatusOr<std::string> ParseLiteral(const DataType& type, std::string_view text) {
  return ParseLiteral(type, text, SimpleParser(&DataType::FromText));
}

absl::StatusOr<std::string> ParseLiteral(const DataType& type, std::string_view text,
                                         const SimpleParser& parse_simple) {
  return ParseLiteral(type, text, LiteralOptions{.parse_simple = parse_simple});
}

void AddGuess(std::string_view guess, Guesses* guesses) {
  if (guesses != nullptr && std::ranges::count(*guesses, guess) == 0) guesses->push_back(guess);
}

absl::StatusOr<std::string> ParseLiteral(const DataType& type, std::string_view text,
                                         const LiteralOptions& options) {
  absl::StatusOr<std::string> bytes = TryLiteral(type, text, {}, options);
  if (bytes.ok()) return bytes;
  if (text.find("\\'") != std::string_view::npos) {
    absl::StatusOr<std::string> escaped = TryLiteral(type, text, {.escapes = true}, options);
    if (escaped.ok()) return escaped;
  }
  for (const Leniency other :
       {Leniency{.escapes = true, .blanks = true}, Leniency{.escapes = true, .equals = true}}) {
    absl::StatusOr<std::string> of_other = TryLiteral(type, text, other, options);
    if (of_other.ok()) return of_other;
  }
  if (options.guesses != nullptr) {
    absl::StatusOr<std::string> flat = TryLiteral(type, text, {.lone_brackets = true}, options);
    if (flat.ok()) return flat;
  }
  const bool brackets = text.find_first_of("([") == text.find_first_not_of(" \t\r\n");
  return type.id() == TypeId::kTuple && !brackets ? ParseOldTuple(type, text) : bytes;
}

}  // namespace tholos::data

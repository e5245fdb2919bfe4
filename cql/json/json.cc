#include "cql/json/json.h"

#include <boost/json/basic_parser_impl.hpp>
#include <boost/json/src.hpp>
#include <cstdint>
#include <cstdlib>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "absl/strings/str_format.h"
#include "base/check.h"
#include "base/strings.h"
#include "data/types/data_type.h"

// Boost calls these in code without exceptions. Its parser reports bad input by an error code instead.
// NOLINTBEGIN(readability-identifier-naming)
namespace boost {
[[gnu::weak]] void throw_exception(const std::exception& error) {
  THOLOS_CHECK(false) << error.what();
  std::abort();
}
[[gnu::weak]] void throw_exception(const std::exception& error, const source_location&) {
  throw_exception(error);
}
}  // namespace boost
// NOLINTEND(readability-identifier-naming)

namespace tholos::cql {
namespace {

// The handler of Boost.JSON's parser, which names its members. Each value is made in its place in the tree.
// NOLINTBEGIN(readability-identifier-naming)
class JsonBuilder {
 public:
  using Text = boost::json::string_view;
  using Error = boost::system::error_code;
  static constexpr size_t max_object_size = SIZE_MAX;
  static constexpr size_t max_array_size = SIZE_MAX;
  static constexpr size_t max_key_size = SIZE_MAX;
  static constexpr size_t max_string_size = SIZE_MAX;

  // Without a root it builds nothing.
  explicit JsonBuilder(JsonValue* root) : root_(root) {}
  bool is_full() const { return values_ > kJsonValuesMax; }

  bool on_object_begin(Error& error) { return Begin(JsonObject(), error); }
  bool on_array_begin(Error& error) { return Begin(JsonArray(), error); }
  bool on_object_end(size_t, Error&) { return End(); }
  bool on_array_end(size_t, Error&) { return End(); }
  bool on_key_part(Text part, size_t, Error&) { return Keep(part); }
  bool on_string_part(Text part, size_t, Error&) { return Keep(part); }
  bool on_number_part(Text part, Error&) { return Keep(part); }
  bool on_key(Text rest, size_t, Error&) {
    std::string name = Whole(rest);
    if (root_ != nullptr)
      std::get<JsonObject>(open_.back()->value).push_back({.name = std::move(name)});
    return true;
  }
  bool on_string(Text rest, size_t, Error& error) { return Put(Whole(rest), error); }
  bool on_int64(int64_t, Text rest, Error& error) { return Put(JsonNumber{Whole(rest)}, error); }
  bool on_uint64(uint64_t, Text rest, Error& error) { return Put(JsonNumber{Whole(rest)}, error); }
  bool on_double(double, Text rest, Error& error) { return Put(JsonNumber{Whole(rest)}, error); }
  bool on_bool(bool value, Error& error) { return Put(value, error); }
  bool on_null(Error& error) { return Put(JsonNull(), error); }
  static bool on_document_begin(Error&) { return true; }
  static bool on_document_end(Error&) { return true; }
  static bool on_comment_part(Text, Error&) { return true; }
  static bool on_comment(Text, Error&) { return true; }

 private:
  JsonValue& Next() {
    if (open_.empty()) return *root_;
    if (auto* members = std::get_if<JsonObject>(&open_.back()->value)) return members->back().value;
    return std::get<JsonArray>(open_.back()->value).emplace_back();
  }
  bool Count(Error& error) {
    if (++values_ > kJsonValuesMax) error = boost::json::error::array_too_large;
    return !error;
  }
  bool Put(auto value, Error& error) {
    if (root_ == nullptr) return true;
    Next().value = std::move(value);
    return Count(error);
  }
  bool Begin(auto container, Error& error) {
    if (root_ == nullptr) return true;
    open_.emplace_back(&Next())->value = std::move(container);
    return Count(error);
  }
  bool End() {
    if (root_ != nullptr) open_.pop_back();
    return true;
  }
  bool Keep(Text part) {
    parts_.append(part.data(), part.size());
    return true;
  }
  std::string Whole(Text rest) {
    Keep(rest);
    return std::exchange(parts_, {});
  }

  JsonValue* const root_;
  absl::InlinedVector<JsonValue*, 8> open_;  // The innermost array or object is last.
  std::string parts_;
  size_t values_ = 0;
};
// NOLINTEND(readability-identifier-naming)

absl::Status ReadJson(std::string_view text, JsonValue* root) {
  if (!data::IsValidUtf8(text)) return absl::InvalidArgumentError("JSON: not valid UTF-8");
  boost::json::parse_options options;
  options.max_depth = kJsonDepthMax;
  options.allow_invalid_utf8 = true;
  boost::json::basic_parser<JsonBuilder> parser(options, root);
  boost::system::error_code error;
  const size_t parsed = parser.write_some(/*more=*/false, text.data(), text.size(), error);
  if (!error && parsed == text.size()) return absl::OkStatus();
  if (parser.handler().is_full())
    return absl::InvalidArgumentError(
        base::StrCat("JSON: more than ", kJsonValuesMax, " values, which is the limit"));
  return absl::InvalidArgumentError(base::StrCat(
      "JSON: ", error ? error.message() : "more text after the value", " at byte ", parsed));
}

}  // namespace

absl::StatusOr<JsonValue> ParseJson(std::string_view text) {
  JsonValue value;
  if (absl::Status read = ReadJson(text, &value); !read.ok()) return read;
  return value;
}

bool IsJson(std::string_view text) { return ReadJson(text, nullptr).ok(); }

std::string QuoteJson(std::string_view text) {
  std::string out = "\"";
  for (const char c : text) {
    constexpr std::string_view kNames = "\"\\bfnrt";
    constexpr std::string_view kMeanings = "\"\\\b\f\n\r\t";
    const size_t which = kMeanings.find(c);
    if (which != std::string_view::npos) {
      out.push_back('\\');
      out.push_back(kNames[which]);
    } else if (static_cast<uint8_t>(c) < 0x20) {
      out += absl::StrFormat("\\u%04x", static_cast<int>(c));
    } else {
      out.push_back(c);
    }
  }
  return out + '"';
}

}  // namespace tholos::cql

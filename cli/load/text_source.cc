#include "cli/load/text_source.h"

#include <iconv.h>

#include <algorithm>
#include <cerrno>
#include <ostream>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "base/status_macros.h"
#include "data/types/data_type.h"

namespace tholos::cli {
namespace {

constexpr size_t kPieceBytes = 64 << 10;
constexpr size_t kStartBytes = 16;
constexpr char kUtf8Mark[] = "\xEF\xBB\xBF";

// "UTF-8" and "utf_8" are utf8.
std::string PlainName(const std::string& encoding) {
  return absl::StrReplaceAll(absl::AsciiStrToLower(encoding), {{"-", ""}, {"_", ""}, {" ", ""}});
}

bool IsUtf8(const std::string& encoding) {
  const std::string name = PlainName(encoding);
  return name.empty() || name == "utf8" || name == "utf8sig" || name == "ascii" ||
         name == "usascii";
}

iconv_t OpenIconv(const std::string& from, const std::string& to) {
  // Python's "latin-1" is iconv's LATIN1.
  const auto names = [](const std::string& encoding) {
    const std::string plain = PlainName(encoding);
    return std::vector<std::string>{encoding, plain == "macroman" ? "MACINTOSH" : plain};
  };
  for (const std::string& source : names(from)) {
    for (const std::string& target : names(to)) {
      const iconv_t handle = iconv_open(target.c_str(), source.c_str());
      if (handle != reinterpret_cast<iconv_t>(-1)) return handle;
    }
  }
  return reinterpret_cast<iconv_t>(-1);
}

struct Found {
  std::string encoding;  // empty: none
  size_t mark_bytes = 0;
};

// What the beginning of a text says of its encoding.
Found FindEncoding(std::string_view text) {
  if (text.starts_with(kUtf8Mark)) return {"UTF-8", 3};
  if (text.starts_with("\xFF\xFE")) return {"UTF-16LE", 2};
  if (text.starts_with("\xFE\xFF")) return {"UTF-16BE", 2};
  return {};
}

// The first byte that is no UTF-8.
size_t FindInvalid(std::string_view text) {
  size_t at = 0;
  while (at < text.size()) {
    size_t size = 1;
    while (size <= 4 && !data::IsValidUtf8(text.substr(at, size))) ++size;
    if (size > 4) return at;
    at += size;
  }
  return at;
}

}  // namespace

absl::StatusOr<TextConverter> TextConverter::Open(const std::string& from, const std::string& to) {
  const iconv_t handle = OpenIconv(from, to);
  if (handle != reinterpret_cast<iconv_t>(-1)) return TextConverter(handle);
  return absl::InvalidArgumentError(
      absl::StrCat("the encoding ", IsUtf8(from) ? to : from,
                   " is not known here; others are utf-8, utf-16, windows-1252"));
}

TextConverter::TextConverter(TextConverter&& other) noexcept : handle_(other.handle_) {
  other.handle_ = nullptr;
}

TextConverter::~TextConverter() {
  if (handle_ != nullptr) iconv_close(static_cast<iconv_t>(handle_));
}

bool TextConverter::Convert(std::string* in, std::string* out) {
  char* from = in->data();
  size_t left = in->size();
  int error = 0;
  while (left > 0 && (error == 0 || error == E2BIG)) {
    char buffer[4096];
    char* to = buffer;
    size_t room = sizeof(buffer);
    errno = 0;
    const size_t done = iconv(static_cast<iconv_t>(handle_), &from, &left, &to, &room);
    error = done == static_cast<size_t>(-1) ? errno : 0;
    out->append(buffer, sizeof(buffer) - room);
  }
  in->erase(0, in->size() - left);
  return error != EILSEQ;
}

absl::StatusOr<std::unique_ptr<TextSource>> TextSource::Open(std::istream& in,
                                                             const std::string& encoding) {
  std::unique_ptr<TextSource> source(new TextSource(in));
  THOLOS_RETURN_IF_ERROR(source->Fill());
  const Found found = FindEncoding(source->raw_);
  source->raw_.erase(0, found.mark_bytes);
  source->encoding_ = found.encoding.empty() ? encoding : found.encoding;
  // UTF-16 without a mark, an archive or a spreadsheet could pass for rows of texts.
  if (source->encoding_.empty() &&
      std::string_view(source->raw_).substr(0, kStartBytes).contains('\0'))
    return absl::DataLossError(
        "this is not text, because its start has a zero byte. Unpack it, save it as CSV, or name "
        "its encoding");
  if (PlainName(source->encoding_) == "utf16") source->encoding_ = "UTF-16LE";
  if (!IsUtf8(source->encoding_)) {
    THOLOS_ASSIGN_OR_RETURN(TextConverter converter,
                            TextConverter::Open(source->encoding_, "UTF-8"));
    source->converter_.emplace(std::move(converter));
  }
  return source;
}

absl::Status TextSource::Fill() { return in_.Read(kPieceBytes, &raw_); }

absl::StatusOr<bool> TextSource::Read(std::string* out) {
  if (raw_.empty()) THOLOS_RETURN_IF_ERROR(Fill());
  if (raw_.empty()) return false;
  if (!converter_.has_value()) {
    out->append(raw_);
    raw_.clear();
    return true;
  }
  const size_t before = out->size();
  bool whole = converter_->Convert(&raw_, out);
  line_ += static_cast<uint64_t>(
      std::count(out->begin() + static_cast<ptrdiff_t>(before), out->end(), '\n'));
  if (whole && !raw_.empty()) {
    // A character that is cut off here goes on in the next piece, if there is one.
    const size_t rest = raw_.size();
    THOLOS_RETURN_IF_ERROR(Fill());
    whole = raw_.size() > rest;
  }
  if (whole) return true;
  return absl::InvalidArgumentError(absl::StrFormat("line %d: byte 0x%02X is not %s", line_,
                                                    static_cast<uint8_t>(raw_[0]), encoding_));
}

absl::StatusOr<std::unique_ptr<TextSink>> TextSink::Open(std::ostream& out,
                                                         const std::string& encoding) {
  std::unique_ptr<TextSink> sink(new TextSink(out));
  const std::string name = PlainName(encoding);
  if (name == "utf8sig") out << kUtf8Mark;
  if (name == "utf16") out << "\xFF\xFE";
  sink->encoding_ = name == "utf16" ? "UTF-16LE" : encoding;
  if (IsUtf8(encoding)) return sink;
  THOLOS_ASSIGN_OR_RETURN(TextConverter converter, TextConverter::Open("UTF-8", sink->encoding_));
  sink->converter_.emplace(std::move(converter));
  return sink;
}

absl::Status TextSink::Write(std::string_view text) {
  if (!converter_.has_value()) {
    out_ << text;
    return absl::OkStatus();
  }
  std::string left(text);
  std::string encoded;
  const bool whole = converter_->Convert(&left, &encoded) && left.empty();
  out_ << encoded;
  if (whole) return absl::OkStatus();
  size_t character = 1;
  while (character < left.size() && (static_cast<uint8_t>(left[character]) & 0xC0) == 0x80) {
    ++character;
  }
  return absl::InvalidArgumentError(
      absl::StrCat(encoding_, " has no '", left.substr(0, character), "'"));
}

absl::StatusOr<std::string> ReadText(std::istream& in, const std::string& encoding) {
  THOLOS_ASSIGN_OR_RETURN(const std::unique_ptr<TextSource> source, TextSource::Open(in, encoding));
  std::string text;
  while (true) {
    THOLOS_ASSIGN_OR_RETURN(const bool more, source->Read(&text));
    if (!more) break;
  }
  const size_t invalid = FindInvalid(text);
  if (invalid < text.size()) {
    const auto end = text.begin() + static_cast<ptrdiff_t>(invalid);
    return absl::InvalidArgumentError(
        absl::StrCat("line ", 1 + std::count(text.begin(), end, '\n'), ": ", ExplainBytes(text)));
  }
  size_t both = 0;
  for (size_t at = text.find("\r\n"); at != text.npos; at = text.find("\r\n", at + 2)) ++both;
  const auto feeds = static_cast<size_t>(std::count(text.begin(), text.end(), '\n'));
  const auto returns = static_cast<size_t>(std::count(text.begin(), text.end(), '\r'));
  if (returns > 0 && both == feeds && both == returns) absl::StrReplaceAll({{"\r\n", "\n"}}, &text);
  if (returns > 0 && feeds == 0) absl::StrReplaceAll({{"\r", "\n"}}, &text);
  return text;
}

std::string ExplainBytes(std::string_view text) {
  if (data::IsValidUtf8(text)) return "";
  return absl::StrFormat("byte 0x%02X is not UTF-8; name the file's encoding, or unpack it",
                         static_cast<uint8_t>(text[FindInvalid(text)]));
}

}  // namespace tholos::cli

// Text files as programs save them, read as UTF-8 and written in any encoding.
//
// Encodings have the names that iconv and Python know: "utf-8", "utf-8-sig" (with a byte order mark,
// as Excel wants it), "utf-16", "windows-1252", "cp1252", "latin-1", ...
#pragma once

#include <cstdint>
#include <istream>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cli/load/compression.h"

namespace tholos::cli {

class TextConverter {
 public:
  // kInvalidArgument: one of the encodings is not known here.
  static absl::StatusOr<TextConverter> Open(const std::string& from, const std::string& to);
  TextConverter(TextConverter&& other) noexcept;
  TextConverter& operator=(TextConverter&&) = delete;
  ~TextConverter();

  // Moves text from `*in` to `*out`, but for a character that is cut off at the end. False if it stops
  // at what is no character of `from`, or has none in `to`: that is at the front of `*in` then.
  bool Convert(std::string* in, std::string* out);

 private:
  explicit TextConverter(void* handle) : handle_(handle) {}
  void* handle_;
};

// Reads a stream piece by piece. A byte order mark says its encoding, and is left out. Otherwise it is
// the one that is given, or UTF-8.
//
// gzip and Zstandard are decompressed. kDataLoss: such data is truncated or damaged, or it is no text.
//
// UTF-8 is passed on as it is, valid or not: who knows the line says what is wrong (ExplainBytes).
class TextSource {
 public:
  static absl::StatusOr<std::unique_ptr<TextSource>> Open(std::istream& in,
                                                          const std::string& encoding);

  // Adds some text to `*out`; false at the end. kInvalidArgument "line 3: byte 0x81 is no windows-1252".
  absl::StatusOr<bool> Read(std::string* out);
  uint64_t bytes() const { return in_.stream_bytes(); }  // of the stream, so far

 private:
  explicit TextSource(std::istream& in) : in_(in) {}
  absl::Status Fill();

  DecompressingReader in_;
  std::string raw_;  // read, and not passed on yet
  std::string encoding_;
  std::optional<TextConverter> converter_;  // none: UTF-8
  uint64_t line_ = 1;
};

// Writes UTF-8 in another encoding.
class TextSink {
 public:
  // The mark that such files begin with, if they have one, is written at once.
  static absl::StatusOr<std::unique_ptr<TextSink>> Open(std::ostream& out,
                                                        const std::string& encoding);
  // kInvalidArgument: the encoding has no such character.
  absl::Status Write(std::string_view text);

 private:
  explicit TextSink(std::ostream& out) : out_(out) {}
  std::ostream& out_;
  std::string encoding_;
  std::optional<TextConverter> converter_;
};

// A whole script. Line ends become '\n', unless the file has several kinds of them: then they stand in
// its texts. kInvalidArgument "line 3: ..." if it is no text.
absl::StatusOr<std::string> ReadText(std::istream& in, const std::string& encoding);

// Nothing for valid UTF-8; else "byte 0xFC is not UTF-8 ...".
std::string ExplainBytes(std::string_view text);

}  // namespace tholos::cli

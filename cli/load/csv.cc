#include "cli/load/csv.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"

namespace tholos::cli {
namespace {

constexpr size_t kPieceBytes = 64 << 10;
// Ten times the columns that a table can have. A field takes 40 bytes even if it is empty.
constexpr size_t kFieldsMax = 100'000;
constexpr size_t kOverlongBytesKept = 1 << 10;
// A line is skipped for this long at most, so that an endless input ends too.
constexpr size_t kOverlongBytesMax = 1 << 30;
constexpr char kOverlong[] = "a record of more than 64 MiB (a quote that is never closed?)";

// Cuts one record off the front of a text.
class Cutter {
 public:
  enum class End { kRecord, kText, kBroken };

  // `last`: nothing comes behind the text.
  Cutter(std::string_view text, bool last, const CsvFormat& format, CsvReader::Signs* signs)
      : text_(text), last_(last), format_(format), signs_(signs) {
    escape_ = format.escape != '\0' && format.escape != format.quote ? format.escape : '\0';
    blanks_ = format.delimiter != ' ' && format.quote != ' ' ? ' ' : '\0';
  }

  // kText: the record goes on behind the text.
  End Cut(std::vector<CsvField>* record) {
    End end = End::kRecord;
    while (!line_ended_ && end == End::kRecord) {
      if (record->size() == kFieldsMax) return Broken("a record of more than 100,000 fields");
      end = CutField(&record->emplace_back());
    }
    return end;
  }
  size_t size() const { return at_; }            // with the line end
  size_t raw_size() const { return raw_size_; }  // without it
  const char* reason() const { return reason_; }
  bool has_lone_escape() const { return has_lone_escape_; }

 private:
  bool AtEnd() const { return at_ == text_.size(); }
  // The character behind the next; '\0' behind the last one.
  char After() const { return at_ + 1 < text_.size() ? text_[at_ + 1] : '\0'; }
  bool KnowsAfter() const { return last_ || at_ + 1 < text_.size(); }
  void SkipBlanks() {
    while (blanks_ != '\0' && !AtEnd() && text_[at_] == blanks_) ++at_;
  }

  End CutField(CsvField* field) {
    const size_t start = at_;
    SkipBlanks();
    if (AtEnd() && !last_) return End::kText;
    if (!AtEnd() && text_[at_] == format_.quote) {
      field->trimmed = at_ > start;
      ++at_;
      field->quoted = true;
      return CutQuoted(field);
    }
    at_ = start;
    field->trimmed = format_.blank_delimited && at_ > 0 && !AtEnd() && text_[at_] == ' ';
    if (field->trimmed) ++at_;
    return CutBare(field);
  }

  // As in Miller\'s or \'n\', but not in 'C:\'.
  bool IsBeforeApostropheInWord() const {
    const auto is_letter = [this](size_t at) {
      const auto c = static_cast<unsigned char>(at < text_.size() ? text_[at] : ' ');
      return c >= 0x80 || absl::ascii_isalnum(c);
    };
    return After() == '\'' && ((at_ > 0 && is_letter(at_ - 1)) || is_letter(at_ + 2));
  }
  // Whether an escape takes away the meaning of what is behind it.
  bool IsEscape() const {
    if (escape_ == '\0' || text_[at_] != escape_ || at_ + 1 == text_.size()) return false;
    return After() == format_.quote || After() == escape_ ||
           format_.escape_scope == EscapeScope::kEverything ||
           (format_.escape_scope == EscapeScope::kApostrophe && IsBeforeApostropheInWord());
  }
  void TakeLetter(CsvField* field) {
    if (IsEscape() && (field->quoted || !format_.escapes_only_in_quotes)) {
      // UnescapeText must still be able to tell \\n from \n.
      const bool stays = format_.text_escapes == TextEscapes::kSingle &&
                         (After() == '\\' || EscapeUseOf(text_.substr(at_, 4), '\0').controls);
      if (stays) field->text.push_back(escape_);
      ++at_;
      field->escaped_apostrophe |= text_[at_] == '\'';
      field->escaped_letter |= !stays && std::string_view("nrt").find(text_[at_]) != text_.npos;
      if (text_[at_] == '\r' && After() == '\n') field->text.push_back(text_[at_++]);
    } else if (escape_ != '\0' && text_[at_] == escape_) {
      signs_->lone_escape = has_lone_escape_ = field->kept_escape = true;
      if (!field->quoted) signs_->lone_escape_unquoted = true;
      if (!IsBeforeApostropheInWord()) signs_->lone_escape_of_other = true;
    }
    field->text.push_back(text_[at_++]);
  }

  // At a delimiter or a line end, which is taken.
  bool TakeFieldEnd() {
    if (AtEnd()) {
      raw_size_ = at_;
      line_ended_ = true;
      return true;
    }
    if (text_[at_] == format_.delimiter) {
      ++at_;
      return true;
    }
    const bool both = text_[at_] == '\r' && After() == '\n';
    if (text_[at_] != '\n' && !both && !(text_[at_] == '\r' && format_.returns_end_lines)) {
      return false;
    }
    raw_size_ = at_;
    at_ += both ? 2 : 1;
    if (both) signs_->crlf = true;
    line_ended_ = true;
    return true;
  }

  End CutBare(CsvField* field) {
    std::string* const out = &field->text;
    const size_t start = at_;
    while (true) {
      const size_t plain = at_;
      at_ = EndOfPlain();
      out->append(text_.substr(plain, at_ - plain));
      if (AtEnd() ? !last_ : !KnowsAfter()) return End::kText;
      const std::string_view written = text_.substr(start, at_ - start);
      if (TakeFieldEnd()) {
        // The word for null is compared as it is written, so that \N can be one.
        if (written.size() != out->size() && written == format_.null) *out = written;
        return End::kRecord;
      }
      TakeLetter(field);
    }
  }

  End CutQuoted(CsvField* field) {
    std::string* const out = &field->text;
    while (true) {
      const size_t plain = at_;
      while (!AtEnd() && text_[at_] != format_.quote && text_[at_] != escape_) ++at_;
      out->append(text_.substr(plain, at_ - plain));
      if (AtEnd() && last_) return Broken("a quote that is never closed");
      if (AtEnd() || !KnowsAfter()) return End::kText;
      if (text_[at_] != format_.quote) {
        TakeLetter(field);
      } else if (After() == format_.quote) {
        signs_->doubled_quote = true;
        out->push_back(format_.quote);
        at_ += 2;
      } else {
        const size_t behind = ++at_;
        SkipBlanks();
        field->trimmed |= at_ > behind;
        if (AtEnd() ? !last_ : !KnowsAfter()) return End::kText;
        return TakeFieldEnd() ? End::kRecord : Broken("text after a closing quote");
      }
    }
  }

  // The loop uses only locals, which the compiler can keep in registers.
  size_t EndOfPlain() const {
    const char delimiter = format_.delimiter;
    const char escape = escape_ == '\0' ? delimiter : escape_;
    const auto ends = [=](char c) {
      return c == delimiter || c == escape || c == '\n' || c == '\r';
    };
    return static_cast<size_t>(std::find_if(text_.begin() + at_, text_.end(), ends) -
                               text_.begin());
  }

  End Broken(const char* reason) {
    reason_ = reason;
    return End::kBroken;
  }

  const std::string_view text_;
  const bool last_;
  const CsvFormat& format_;
  CsvReader::Signs* const signs_;
  char escape_;  // '\0': none
  char blanks_;
  size_t at_ = 0;
  size_t raw_size_ = 0;
  bool line_ended_ = false;
  bool has_lone_escape_ = false;
  const char* reason_ = "";
};

}  // namespace

absl::Status CsvReader::Fill(size_t bytes) {
  if (at_ > 0) {
    buffer_.erase(0, at_);
    at_ = 0;
  }
  while (!ended_ && buffer_.size() < bytes) {
    const absl::StatusOr<bool> more = in_.Read(&buffer_);
    if (!more.ok()) return absl::DataLossError(more.status().message());
    ended_ = !*more;
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string_view> CsvReader::Peek(size_t bytes) {
  const absl::Status filled = Fill(bytes);
  if (!filled.ok()) return filled;
  return std::string_view(buffer_).substr(0, bytes);
}

void CsvReader::Take(size_t bytes) {
  const std::string_view text = std::string_view(buffer_).substr(at_, bytes);
  for (size_t at = text.find('\n'); at != text.npos; at = text.find('\n', at + 1)) ++next_line_;
  if (format_.returns_end_lines) {
    next_line_ += static_cast<uint64_t>(std::count(text.begin(), text.end(), '\r'));
  }
  at_ += bytes;
}

void CsvReader::SkipBlankLines() {
  const uint64_t first = next_line_;
  while (at_ < buffer_.size() && (buffer_[at_] == '\n' || buffer_[at_] == '\r')) Take(1);
  position_ += next_line_ - first;
}

// Counted from the next record on.
size_t CsvReader::FindLineEnd() const {
  const std::string_view text = std::string_view(buffer_).substr(at_);
  return format_.returns_end_lines ? text.find_first_of("\r\n") : text.find('\n');
}

absl::Status CsvReader::SkipRestOfLine() {
  inside_line_ = false;
  for (size_t skipped = 0; skipped < kOverlongBytesMax; skipped += buffer_.size()) {
    const size_t end = FindLineEnd();
    if (end != std::string_view::npos || ended_) {
      Take(end == std::string_view::npos ? buffer_.size() - at_ : end + 1);
      return absl::OkStatus();
    }
    at_ = buffer_.size();
    THOLOS_RETURN_IF_ERROR(Fill(kPieceBytes));
  }
  return absl::DataLossError(absl::StrCat("line ", record_line_, " has no end within 1 GiB"));
}

absl::Status CsvReader::Refuse(std::string_view why) {
  // The rest of the line must not pass for a record.
  size_t end = FindLineEnd();
  while (end == std::string_view::npos && !ended_ && buffer_.size() - at_ <= kRecordBytesMax) {
    THOLOS_RETURN_IF_ERROR(Fill(std::min(2 * (buffer_.size() - at_), kRecordBytesMax + 1)));
    end = FindLineEnd();
  }
  ++signs_.refused;
  ++position_;
  record_at_ = at_;
  const std::string_view text = std::string_view(buffer_).substr(at_);
  raw_ = text.substr(0, end);
  if (raw_.ends_with('\r')) raw_.remove_suffix(1);
  if (raw_.size() > kRecordBytesMax || (end == text.npos && !ended_)) {
    raw_ = raw_.substr(0, kOverlongBytesKept);
    signs_.overlong_line = inside_line_ = true;
  } else {
    Take(end == text.npos ? text.size() : end + 1);
  }
  return absl::InvalidArgumentError(absl::StrCat("line ", record_line_, ": ", std::string(why)));
}

void CsvReader::Unread() {
  at_ = record_at_;
  next_line_ = record_line_;
  --position_;
  inside_line_ = false;
}

absl::StatusOr<bool> CsvReader::Next(std::vector<CsvField>* record) {
  if (inside_line_) THOLOS_RETURN_IF_ERROR(SkipRestOfLine());
  // The cutter must see one byte behind a CRLF to know that the longest record has ended.
  constexpr size_t kBufferBytesMax = kRecordBytesMax + 3;
  while (true) {
    SkipBlankLines();
    record_line_ = next_line_;
    const std::string_view text = std::string_view(buffer_).substr(at_);
    record->clear();
    if (text.empty() && ended_) return false;
    Signs signs = signs_;
    Cutter cutter(text, ended_, format_, &signs);
    const Cutter::End end = text.empty() ? Cutter::End::kText : cutter.Cut(record);
    if (end == Cutter::End::kText && text.size() < kBufferBytesMax) {
      THOLOS_RETURN_IF_ERROR(Fill(std::clamp(2 * text.size(), kPieceBytes, kBufferBytesMax)));
      continue;
    }
    if (end == Cutter::End::kText || cutter.raw_size() > kRecordBytesMax) {
      record->clear();
      return Refuse(kOverlong);
    }
    signs_ = signs;
    raw_ = text.substr(0, cutter.raw_size());
    if (end == Cutter::End::kBroken) {
      record->clear();
      return Refuse(cutter.reason());
    }
    const bool has_delimiter_behind = fields_ != 0 && record->size() == fields_ + 1 &&
                                      !record->back().quoted && record->back().is_blank();
    if (has_delimiter_behind) record->pop_back();
    const bool spans = raw_.find('\n') != raw_.npos || raw_.find('\r') != raw_.npos;
    if (spans && fields_ != 0 && record->size() != fields_) {
      const std::string why =
          absl::StrCat("a quote that is not closed in its line leads to ", record->size(),
                       " fields, but there are ", fields_, " columns");
      record->clear();
      return Refuse(why);
    }
    // In a pipe, a record can contradict the sample that decided the format.
    if (format_.text_escapes == TextEscapes::kSingle ||
        (format_.text_escapes == TextEscapes::kDouble && !cutter.has_lone_escape())) {
      for (CsvField& field : *record) UnescapeText(&field.text);
    }
    ++position_;
    record_at_ = at_;
    Take(cutter.size());
    return true;
  }
}

void AppendCsvField(const CsvFormat& format, std::string_view text, bool quoted, bool first,
                    std::string* line) {
  if (!first) line->push_back(format.delimiter);
  const bool escapes = format.escape != '\0' && format.escape != format.quote;
  const auto special = [&](char c) {
    return c == format.delimiter || c == format.quote || c == '\n' || c == '\r' ||
           (escapes && c == format.escape);
  };
  bool quote = quoted || text == format.null;
  for (const char c : text) quote = quote || special(c);
  // A blank line is no record: an empty field must show. Blanks at its ends must be told from those of
  // the file's maker.
  quote = quote || text.empty() || text.front() == ' ' || text.back() == ' ';
  if (!quote) {
    line->append(text);
    return;
  }
  line->push_back(format.quote);
  for (const char c : text) {
    if (c == format.quote) line->push_back(escapes ? format.escape : format.quote);
    if (escapes && c == format.escape) line->push_back(format.escape);
    line->push_back(c);
  }
  line->push_back(format.quote);
}

void AppendCsvNull(const CsvFormat& format, bool first, std::string* line) {
  if (!first) line->push_back(format.delimiter);
  line->append(format.null);
}

}  // namespace tholos::cli

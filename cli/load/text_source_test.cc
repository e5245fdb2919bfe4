#include "cli/load/text_source.h"

#include <sstream>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::cli {
namespace {

using namespace std::string_literals;

std::string Read(const std::string& bytes, const std::string& encoding = "") {
  std::istringstream in(bytes);
  const auto text = ReadText(in, encoding);
  return text.ok() ? *text : std::string(text.status().message());
}

TEST(TextSource, EncodingsAreFound) {
  EXPECT_EQ(Read("\xEF\xBB\xBFM\xC3\xBCller"), "M\xC3\xBCller");
  EXPECT_EQ(Read("\xFF\xFEM\0\xFC\0l\0"s), "M\xC3\xBCl");
  EXPECT_EQ(Read("\xFE\xFF\0M\0\xFC\0l"s), "M\xC3\xBCl");
  EXPECT_EQ(Read("M\0a\0x\0;\0\n\0"s, "utf-16"), "Max;\n");
  for (const std::string& binary : {"\0M\0a\0x\0;\0\n"s, "PK\x03\x04\x14\0"s})
    EXPECT_TRUE(Read(binary).starts_with("this is not text")) << Read(binary);
  EXPECT_EQ(Read("a\0b"s, "utf-8"), "a\0b"s);
  EXPECT_EQ(Read(""), "");
}

TEST(TextSource, EncodingsByName) {
  for (const char* name : {"windows-1252", "cp1252", "latin-1", "ISO-8859-1", "latin1"}) {
    EXPECT_EQ(Read("M\xFCller", name), "M\xC3\xBCller") << name;
  }
  EXPECT_EQ(Read("\x80", "Windows-1252"), "\xE2\x82\xAC");
  EXPECT_EQ(Read("M\xC3\xBCller", "utf_8"), "M\xC3\xBCller");
  // The mark knows better.
  EXPECT_EQ(Read("\xEF\xBB\xBFM\xC3\xBCller", "windows-1252"), "M\xC3\xBCller");
  EXPECT_EQ(Read("x", "klingon"),
            "the encoding klingon is not known here; others are utf-8, utf-16, windows-1252");
}

TEST(TextSource, WhatIsNoTextIsNamedWithItsLine) {
  EXPECT_EQ(Read("a\nb\nHerr M\xFCller;\n"),
            "line 3: byte 0xFC is not UTF-8; name the file's encoding, or unpack it");
  EXPECT_EQ(Read("a\n\x81", "windows-1252"), "line 2: byte 0x81 is not windows-1252");
  EXPECT_EQ(Read("\xFF\xFE"
                 "a\0\n\0b"s),
            "line 2: byte 0x62 is not UTF-16LE");
  EXPECT_EQ(ExplainBytes("M\xC3\xBCller"), "");
  EXPECT_TRUE(ExplainBytes("20\xB0").starts_with("byte 0xB0 "));
}

// A character of several bytes may lie across two pieces.
TEST(TextSource, LongTexts) {
  std::string utf16 = "\xFF\xFE";
  std::string utf8;
  for (int i = 0; i < 70'001; ++i) {
    utf16 += "\x3D\xD8\x00\xDE"s;
    utf8 += "\xF0\x9F\x98\x80";
    if (i % 1000 == 0) utf16 += "x\0"s;
    if (i % 1000 == 0) utf8 += "x";
  }
  EXPECT_EQ(Read(utf16), utf8);
}

TEST(TextSource, LineEnds) {
  EXPECT_EQ(Read("a\r\nb\r\n"), "a\nb\n");
  EXPECT_EQ(Read("a\rb\r"), "a\nb\n");
  // A line end within a quoted text of the script stays as it is.
  EXPECT_EQ(Read("a 'x\r\ny'\nb"), "a 'x\r\ny'\nb");
}

TEST(TextSink, Encodes) {
  const auto write = [](const std::string& encoding, const std::string& text) {
    std::ostringstream out;
    const auto sink = TextSink::Open(out, encoding);
    if (!sink.ok()) return std::string(sink.status().message());
    const absl::Status status = (*sink)->Write(text);
    return status.ok() ? out.str() : std::string(status.message());
  };
  EXPECT_EQ(write("", "M\xC3\xBCl"), "M\xC3\xBCl");
  EXPECT_EQ(write("utf-8-sig", "M"), "\xEF\xBB\xBFM");
  EXPECT_EQ(write("utf-16", "M"), "\xFF\xFEM\0"s);
  EXPECT_EQ(write("windows-1252", "M\xC3\xBCl"), "M\xFCl");
  EXPECT_EQ(write("windows-1252", "a \xE2\x99\xA5 b"), "windows-1252 has no '\xE2\x99\xA5'");
}

}  // namespace
}  // namespace tholos::cli

#include "cli/load/csv.h"

#include <optional>
#include <sstream>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::cli {
namespace {

using Records = std::vector<std::vector<std::string>>;

// A reader of a text.
struct Text {
  explicit Text(const std::string& text, CsvFormat format = {})
      : in(text), source(*TextSource::Open(in, "utf-8")), reader(*source, std::move(format)) {}
  std::istringstream in;
  std::unique_ptr<TextSource> source;
  CsvReader reader;
};

// A line that is refused yields a record of two fields: the error's message and the raw line.
Records ReadAll(const std::string& text, const CsvFormat& format = {}, size_t fields = 0) {
  Text in(text, format);
  CsvReader& reader = in.reader;
  reader.set_fields(fields);
  Records records;
  std::vector<CsvField> record;
  while (true) {
    auto more = reader.Next(&record);
    if (!more.ok()) {
      records.push_back({std::string(more.status().message()), std::string(reader.raw())});
      continue;
    }
    if (!*more) return records;
    auto& fields = records.emplace_back();
    for (auto& field : record) fields.push_back(field.text);
  }
}

TEST(Csv, Records) {
  const struct {
    const char* text;
    Records records;
  } kCases[] = {
      {"", {}},
      {"a,b\n", {{"a", "b"}}},
      {"a,b", {{"a", "b"}}},
      {"a,b\r\nc,d\r\n", {{"a", "b"}, {"c", "d"}}},
      {",\n", {{"", ""}}},
      {"\"a,b\",\"say \"\"hi\"\"\"\n", {{"a,b", "say \"hi\""}}},
      {"\"two\nlines\",x\n", {{"two\nlines", "x"}}},
      {"a\n\n\nb\n", {{"a"}, {"b"}}},
      // A quote is a letter inside a field that does not start with one.
      {"24\" wide,b\nok\n", {{"24\" wide", "b"}, {"ok"}}},
      // Blanks around quotes are no part of the field.
      {"a, \"b, c\" , d\n", {{"a", "b, c", " d"}}},
      {"\"a\"b,c\r\nok\n", {{"line 1: text after a closing quote", "\"a\"b,c"}, {"ok"}}},
      {"x\n\"open\ny\nz",
       {{"x"}, {"line 2: a quote that is never closed", "\"open"}, {"y"}, {"z"}}},
  };
  for (const auto& c : kCases) EXPECT_EQ(ReadAll(c.text), c.records) << c.text;
}

// The quote of line 2 ends in line 4, and nothing between them is lost.
TEST(Csv, AStrayQuoteCostsItsLineOnly) {
  const std::string why =
      "line 2: a quote that is not closed in its line leads to 2 fields, but there are 3 columns";
  EXPECT_EQ(ReadAll("1,a,1\n2,\"b,2\n3,c,3\n4,d,\"4\"\n5,e,5\n", {}, 3),
            Records({{"1", "a", "1"},
                     {"line 2: text after a closing quote", "2,\"b,2"},
                     {"3", "c", "3"},
                     {"4", "d", "4"},
                     {"5", "e", "5"}}));
  EXPECT_EQ(ReadAll("1,a,1\n2,\"b,2\n3,c,3\"\n5,e,5\n", {}, 3),
            Records({{"1", "a", "1"}, {why, "2,\"b,2"}, {"3", "c", "3\""}, {"5", "e", "5"}}));
  // A thousand rows behind it.
  std::string text = "0,\"a,0\n";
  for (int i = 1; i <= 1000; ++i) text += std::to_string(i) + ",a,0\n";
  EXPECT_EQ(ReadAll(text, {}, 3).size(), 1001u);
}

// Some programs end each line with a delimiter.
TEST(Csv, ADelimiterBehindTheLastField) {
  EXPECT_EQ(ReadAll("1,a,\n2,\"a\nb\",\n3,a, \n4,\"a\nb\"\n5,,\n6,\n", {}, 2),
            Records({{"1", "a"}, {"2", "a\nb"}, {"3", "a"}, {"4", "a\nb"}, {"5", ""}, {"6", ""}}));
  EXPECT_EQ(ReadAll("1,a,\"\"\n2,a,,\n3,a,b\n", {}, 2),
            Records({{"1", "a", ""}, {"2", "a", "", ""}, {"3", "a", "b"}}));
  EXPECT_EQ(ReadAll("1,a,\n"), Records({{"1", "a", ""}}));
}

TEST(Csv, LinesThatEndWithReturnsAlone) {
  const CsvFormat format{.returns_end_lines = true};
  EXPECT_EQ(ReadAll("a,b\rc,\"d\re\"\r", format), Records({{"a", "b"}, {"c", "d\re"}}));
  EXPECT_EQ(ReadAll("a\rb,c\n"), Records({{"a\rb", "c"}}));
}

TEST(Csv, ABlankBehindTheDelimiter) {
  EXPECT_EQ(ReadAll("a, b,  c, \n", {.blank_delimited = true}), Records({{"a", "b", " c", ""}}));
}

// However the text is cut into pieces.
TEST(Csv, LongRecords) {
  for (const size_t size : {65'530u, 65'535u, 65'536u, 200'000u}) {
    const std::string field(size, 'x');
    EXPECT_EQ(ReadAll("\"" + field + "\"\"\",b\r\n" + field + "\r\n1,2"),
              Records({{field + "\"", "b"}, {field}, {"1", "2"}}));
  }
}

TEST(Csv, ALineBeyondTheLimitIsRefusedWhole) {
  const std::string line = "1," + std::string(CsvReader::kRecordBytesMax + 200'000, 'x') + ",7";
  EXPECT_EQ(ReadAll(line + "\n2,b\n\"\n"),
            Records({{"line 1: a record of more than 64 MiB (a quote that is never closed?)",
                      line.substr(0, 1024)},
                     {"2", "b"},
                     {"line 3: a quote that is never closed", "\""}}));
}

TEST(Csv, TheRestOfARefusedLineIsNoRecord) {
  const std::string commas(200'000, ',');
  EXPECT_EQ(ReadAll("\"a\"b" + commas + "\n" + commas + "\nok"),
            Records({{"line 1: text after a closing quote", "\"a\"b" + commas},
                     {"line 2: a record of more than 100,000 fields", commas},
                     {"ok"}}));
}

TEST(Csv, EscapesTakeAwayTheMeaning) {
  const auto read = [](const std::string& text) {
    Text in(text, {.escape = '\\'});
    CsvReader& reader = in.reader;
    std::vector<CsvField> record;
    EXPECT_TRUE(reader.Next(&record).value_or(false)) << text;
    std::vector<std::string> fields;
    for (const CsvField& field : record) fields.push_back(field.text);
    return fields;
  };
  using Fields = std::vector<std::string>;
  EXPECT_EQ(read(R"("say \"hi\"",b)"), Fields({R"(say "hi")", "b"}));
  EXPECT_EQ(read(R"("a\\",b)"), Fields({R"(a\)", "b"}));
  EXPECT_EQ(read(R"(a\\b,\"c)"), Fields({R"(a\b)", "\"c"}));
  EXPECT_EQ(read(R"(a\nb)"), Fields({R"(a\nb)"}));
  EXPECT_EQ(read(R"("doubled "" too")"), Fields({R"(doubled " too)"}));
}

// What is written is read as it was, null told from empty, in every format.
TEST(Csv, RoundTrips) {
  const CsvFormat kFormats[] = {{},
                                {.escape = '\\'},
                                {.delimiter = '\t', .quote = '\''},
                                {.delimiter = ';', .escape = '\\', .null = "null"},
                                {.quote = '|', .escape = '|', .null = "-"}};
  const std::vector<std::string> kPieces = {"a",
                                            "",
                                            "\"",
                                            "\\",
                                            ",",
                                            ";",
                                            "\t",
                                            "\n",
                                            "\r",
                                            "\r\n",
                                            "'",
                                            "|",
                                            "null",
                                            "-",
                                            " ",
                                            "\xc3\xa9",
                                            "\\\"",
                                            "\"\"",
                                            std::string(1, '\0')};
  for (const CsvFormat& format : kFormats) {
    for (const std::string& a : kPieces) {
      for (const std::string& b : kPieces) {
        const std::vector<std::optional<std::string>> fields = {a + b, std::nullopt, b + a + b, a};
        std::string text;
        for (const auto& field : fields) {
          const bool first = &field == fields.data();
          if (field) {
            AppendCsvField(format, *field, false, first, &text);
          } else {
            AppendCsvNull(format, first, &text);
          }
        }
        Text in(text + "\n", format);
        CsvReader& reader = in.reader;
        std::vector<CsvField> record;
        ASSERT_TRUE(reader.Next(&record).value_or(false)) << text;
        ASSERT_EQ(record.size(), fields.size()) << text;
        for (size_t i = 0; i < fields.size(); ++i) {
          const bool null = !record[i].quoted && record[i].text == format.null;
          EXPECT_EQ(null, !fields[i].has_value()) << text;
          if (fields[i]) EXPECT_EQ(record[i].text, *fields[i]) << text;
        }
        EXPECT_FALSE(reader.Next(&record).value_or(true));
      }
    }
  }
}

TEST(Csv, TellsNullFromEmptyAndCountsLines) {
  Text in("\"\",\n\"a\nb\",c\nd,e\n");
  CsvReader& reader = in.reader;
  std::vector<CsvField> record;
  ASSERT_TRUE(*reader.Next(&record));
  EXPECT_TRUE(record[0].quoted);
  EXPECT_FALSE(record[1].quoted);
  ASSERT_TRUE(*reader.Next(&record));
  EXPECT_EQ(reader.line(), 2u);
  ASSERT_TRUE(*reader.Next(&record));
  EXPECT_EQ(reader.line(), 4u);
  EXPECT_EQ(reader.bytes(), 16u);
}

}  // namespace
}  // namespace tholos::cli

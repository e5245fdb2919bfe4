// Texts as other programs write them, and the values that they must yield.
#include "cli/load/row_source.h"

#include <sstream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cli/load/compression.h"
#include "cli/load/copy_options.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::cli {
namespace {

using data::DataType;
using data::TypeId;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// A stream buffer that cannot seek.
class PipeBuffer : public std::streambuf {
 public:
  explicit PipeBuffer(std::string text) : text_(std::move(text)) {
    setg(text_.data(), text_.data(), text_.data() + text_.size());
  }

 private:
  std::string text_;
};

std::string Repeated(const std::string& line, int count) {
  std::string text;
  for (int i = 0; i < count; ++i) text += line;
  return text;
}

class RowSourceTest : public testing::Test {
 protected:
  using Rows = std::vector<std::string>;

  // The table has the column k of type int, and then v, w and so on.
  void SetTypes(const std::vector<DataType>& types) {
    table_.resize(1);
    for (const DataType& type : types) {
      table_.push_back({std::string(1, static_cast<char>('u' + table_.size())), type});
    }
  }

  // Each row as its values between bars, or as its error. Rows whose key is 0 are left out.
  Rows Read(std::istream& in, const std::string& command) {
    const LoadOptions options = LoadOptionsOf(*ParseCopy(*SplitShellWords(command))).value();
    testing::internal::CaptureStderr();
    auto source = RowSource::Open(in, options, table_);
    Rows rows;
    if (!source.ok()) rows.push_back(source.status().ToString());
    while (source.ok()) {
      const absl::StatusOr<bool> more = (*source)->Next();
      if (more.ok() && !*more) break;
      const std::string row = more.ok() ? Show(**source) : more.status().ToString();
      if (!row.starts_with("0|")) rows.push_back(row);
      if (absl::IsDataLoss(more.status())) break;
    }
    notes_ = testing::internal::GetCapturedStderr();
    return rows;
  }

  // A file and a pipe must agree.
  Rows Read(const std::string& text, const std::string& with = "") {
    Rows rows = ReadFile(text, with);
    EXPECT_EQ(ReadPipe(text, with), rows);
    return rows;
  }
  Rows ReadFile(const std::string& text, const std::string& with = "") {
    std::istringstream file(text);
    return Read(file, Command(with));
  }
  Rows ReadPipe(const std::string& text, const std::string& with = "") {
    PipeBuffer buffer(text);
    std::istream pipe(&buffer);
    return Read(pipe, Command(with));
  }

  std::string columns_;  // as COPY lists them
  std::string notes_;

 private:
  std::string Command(const std::string& with) const {
    return absl::StrCat("COPY t ", columns_, " FROM STDIN", with.empty() ? "" : " WITH ", with);
  }

  std::string Show(const RowSource& source) const {
    const auto values = source.Values();
    if (!values.ok()) return std::string(values.status().message());
    std::vector<std::string> shown;
    for (const data::Value& value : *values) {
      shown.push_back(value.has_value() ? table_[shown.size()].type.ToDisplay(*value) : "-");
    }
    return absl::StrJoin(shown, "|");
  }

  std::vector<ColumnOfTable> table_ = {{"k", DataType(TypeId::kInt)},
                                       {"v", DataType(TypeId::kText)}};
};

TEST_F(RowSourceTest, BackslashesAreReadAsTheWholeTextSuggests) {
  const struct {
    const char* text;
    Rows rows;
  } cases[] = {
      // COPY TO
      {R"(1,"say \"hi\"")", {R"(1|say "hi")"}},
      {R"(1,"C:\\new")", {R"(1|C:\new)"}},
      {"1,\"C:\\\\new\"\r\n", {R"(1|C:\new)"}},
      {"1,\"a, C:\\\\new\"\r\n2,\"b\nc\"\r\n", {R"(1|a, C:\new)", "2|b\nc"}},
      {R"(1,C:\\temp\\new)", {R"(1|C:\temp\new)"}},
      // RFC 4180
      {R"(1,C:\dir)", {R"(1|C:\dir)"}},
      {R"(1,"C:\dir\")", {R"(1|C:\dir\)"}},
      {"1,\\\\nas\\share\r\n", {R"(1|\\nas\share)"}},
      {R"(1,"{""a"": ""x \""y\"" z""}")", {R"(1|{"a": "x \"y\" z"})"}},
      {"1,\"say \"\"hi\"\"\"\n2,\"a\\\\b\"", {R"(1|say "hi")", R"(2|a\\b)"}},
      // dsbulk
      {R"(1,"say \"hi\" to C:\dir")", {R"(1|say "hi" to C:\dir)"}},
      {"1,\"say \\\"hi\\\"\"\n2,\\\\nas\\share", {R"(1|say "hi")", R"(2|\\nas\share)"}},
      // cqlsh
      {R"(1,a\\nb\\tc\\x00\\xa0)"
       "\r\n",
       {std::string("1|a\nb\tc\0\xC2\xA0", 10)}},
      {R"(1,D:\\\\new \"x\")"
       "\r\n",
       {R"(1|D:\new "x")"}},
      {"1,\"a,\\\\r\\\\nb\"\r\n", {"1|a,\r\nb"}},
  };
  for (const auto& c : cases) EXPECT_EQ(Read(c.text), c.rows) << c.text;
  EXPECT_THAT(notes_, HasSubstr("as cqlsh writes them"));
  EXPECT_THAT(Read(R"(1,a\\nb)", "TEXTESCAPES = 'none'"), ElementsAre(R"(1|a\nb)"));
  SetTypes({DataType::List(DataType(TypeId::kText), false)});
  EXPECT_THAT(Read(R"(1,['it''s\\n\\\\'])"
                   "\r\n"),
              ElementsAre("1|['it''s\n\\']"));
}

TEST_F(RowSourceTest, AmbiguousEscapesAreReportedAndNeedAnOption) {
  const std::string old_cqlsh = "1,\"a\\nb\"\r\n2,\"C:\\\\new\"\r\n3,\\\"c\r\n";
  EXPECT_EQ(Read(old_cqlsh)[0], R"(1|a\nb)");
  EXPECT_THAT(notes_, HasSubstr("TEXTESCAPES = 'single'"));
  EXPECT_THAT(Read(old_cqlsh, "TEXTESCAPES = 'single'"),
              ElementsAre("1|a\nb", R"(2|C:\new)", "3|\"c"));
  EXPECT_THAT(notes_, IsEmpty());
  EXPECT_THAT(Read(R"(1,"a,\\nb")"), ElementsAre(R"(1|a,\nb)"));
  EXPECT_THAT(notes_, HasSubstr("TEXTESCAPES = 'double'"));
}

TEST_F(RowSourceTest, AGivenEscapeAppliesBeforeAnyCharacter) {
  EXPECT_THAT(Read("1,\"it\\'s\"\n2,a\\,b\\ \\d\\\ne\n3,\\N\n4,\"\\N\"\n",
                   R"(ESCAPE = '\' AND NULL = '\N')"),
              ElementsAre("1|it's", "2|a,b d\ne", "3|-", "4|N"));
  EXPECT_THAT(notes_, IsEmpty());
  EXPECT_THAT(Read(R"(1,a\,b)"), ElementsAre(HasSubstr("give ESCAPE")));
  EXPECT_THAT(Read(R"(1,a^,b\c^^)", "ESCAPE = '^'"), ElementsAre(R"(1|a,b\c^)"));
  EXPECT_THAT(Read(R"(1,a\nb\')", R"(ESCAPE = '\')"), ElementsAre("1|anb'"));
  EXPECT_THAT(notes_, HasSubstr("TEXTESCAPES = 'single'"));
  EXPECT_THAT(Read(R"(1,a\nb\'\\n)", R"(ESCAPE = '\' AND TEXTESCAPES = 'single')"),
              ElementsAre("1|a\nb'\\n"));
}

TEST_F(RowSourceTest, BackslashesEscapeApostrophesIfTheyStandBeforeNothingElse) {
  EXPECT_THAT(Read("1,\"Miller\\'s\"\n2,it\\'s \\\"\n"), ElementsAre("1|Miller's", "2|it's \""));
  EXPECT_THAT(notes_, HasSubstr("before an apostrophe is dropped"));
  EXPECT_THAT(Read(R"(1,cd 'C:\')"), ElementsAre(R"(1|cd 'C:\')"));
  EXPECT_THAT(Read("1,it\\'s\n2,C:\\dir\n"), ElementsAre(R"(1|it\'s)", R"(2|C:\dir)"));
  EXPECT_THAT(notes_, HasSubstr("a backslash is kept as a letter"));
  // A pipe shows the other backslash only after its sample.
  const std::string filler = Repeated("0," + std::string(1000, 'x') + "\n", 300);
  EXPECT_THAT(ReadPipe("1,it\\'s\n" + filler + "2,C:\\dir\n"),
              ElementsAre("1|it's", R"(2|C:\dir)"));
  EXPECT_THAT(notes_, HasSubstr("first in line 302, column v"));
  SetTypes({DataType::List(DataType(TypeId::kText), false)});
  EXPECT_THAT(Read(R"(1,"['it\'s', 'b']")"), ElementsAre("1|['it''s', 'b']"));
}

TEST_F(RowSourceTest, AGuessThatDiffersFromCqlshIsReportedOnce) {
  const DataType text(TypeId::kText);
  const DataType list = DataType::List(text, false);
  const DataType place = DataType::Udt({"ks", "place", {"town"}, {text}}, true);
  const struct {
    DataType type;
    std::string field;
    std::string value;
    std::string note;
  } cases[] = {
      {list, "[401(k), a:b]", "['401(k)', 'a:b']", ""},
      {list, R"([""a""])", "['a']", "double quotes"},
      {list, "[it's, b]", "['it''s', 'b']", "apostrophe"},
      {list, "[1) a, b :(]", "['1) a', 'b :(']", "without its partner"},
      {list, "[np.str_('a')]", "['a']", "np.str_"},
      {DataType::Map(text, text, false), "{a: https://b}", "{'a': 'https://b'}", "colon"},
      {DataType::Tuple({text, text}), "(a, None)", "('a', null)", "is null"},
      {DataType::Tuple({text, text}), "(a, )", "('a', null)", "is null"},
      {place, "{town: }", "{town: null}", ""},
      {DataType(TypeId::kBoolean), "TRUE", "true", ""},
      {DataType(TypeId::kBoolean), "yes", "true", "would store false"},
      {DataType(TypeId::kDouble), "-inf", "-Infinity", ""},
      {DataType::List(DataType(TypeId::kFloat), false), "[inf, -Inf]", "[Infinity, -Infinity]", ""},
  };
  for (const auto& c : cases) {
    SetTypes({c.type});
    EXPECT_EQ(Read(Repeated("1,\"" + c.field + "\"\n", 2)), Rows(2, "1|" + c.value));
    EXPECT_THAT(notes_, HasSubstr(c.note));
    EXPECT_EQ(std::ranges::count(notes_, '\n'), c.note.empty() ? 0 : 1) << c.field << notes_;
  }
  SetTypes({place});
  EXPECT_THAT(Read("1,{town: NA}\n", "NULL = 'NA'"), ElementsAre("1|{town: null}"));
  SetTypes({text, DataType(TypeId::kDouble)});
  EXPECT_THAT(Read("1; a; 1.234\n2; b; 0,5\n"), ElementsAre("1|a|1234", "2|b|0.5"));
  EXPECT_THAT(notes_, testing::AllOf(HasSubstr("blanks"), HasSubstr("separates thousands")));
}

TEST_F(RowSourceTest, TheFirstBackslashMayComeLate) {
  const std::string top = Repeated("0," + std::string(1000, 'x') + "\r\n", 300);
  EXPECT_THAT(Read(top + R"(1,a\\nb)" + "\r\n"), ElementsAre("1|a\nb"));
  EXPECT_THAT(Read(top + R"(1,"\\a\")"), ElementsAre(R"(1|\\a\)"));
}

TEST_F(RowSourceTest, SkipRowsCountsLinesFromTheTop) {
  for (const char* columns : {"", "(k, v)"}) {
    columns_ = columns;
    for (const char* top : {"Report,\n\nk,v\n", "Report,May\r\n,\r\nk,v\r\n", "\n\nk,v\n"}) {
      for (const char* with : {"HEADER = TRUE AND SKIPROWS = 2", "SKIPROWS = 3"}) {
        EXPECT_THAT(Read(absl::StrCat(top, "1,a\n2,b\n"), with), ElementsAre("1|a", "2|b"))
            << columns << top << with;
      }
    }
    EXPECT_THAT(Read("k,v\n1,a\n2,b\n", "SKIPROWS = 1"), ElementsAre("1|a", "2|b"));
    EXPECT_THAT(Read("k,v\n1,\"a\nb\"\n2,b\n", "HEADER = TRUE AND SKIPROWS = 1"),
                ElementsAre("2|b"));
  }
}

TEST_F(RowSourceTest, OtherNumbersDecideWhatAThousandIs) {
  SetTypes({DataType(TypeId::kDouble), DataType(TypeId::kInt)});
  EXPECT_THAT(Read("1,2.5,\"1,234\"\n"), ElementsAre("1|2.5|1234"));
  EXPECT_THAT(Read("1;1.234;2.000\n2;0,5;\n"), ElementsAre("1|1234|2000", "2|0.5|-"));
  // Another column never turns a decimal point into a thousands separator: 52.520 may be a latitude.
  EXPECT_THAT(Read("1;52.520;\n2;1,234;1.234.567\n"),
              ElementsAre(HasSubstr("can be two numbers"), "2|1.234|1234567"));
  // A column's own numbers come first.
  EXPECT_THAT(Read("1;1.234;1.000\n2;0.5;7,0\n"), ElementsAre("1|1.234|1000", "2|0.5|7"));
  EXPECT_THAT(Read("1;1.234;\n2;0,5;\n3;0.5;\n")[0], HasSubstr("can be two numbers"));
  EXPECT_THAT(Read("1;1,234;\n")[0], HasSubstr("can be two numbers"));
  const std::string filler = Repeated("0;1" + std::string(300, '0') + ";1\n", 1000);
  EXPECT_THAT(ReadFile("1;1;1,000\n" + filler + "0;1;1,000,000\n"), ElementsAre("1|1|1000"));
}

TEST_F(RowSourceTest, BlobsAndNullsOfDsbulk) {
  const DataType blob(TypeId::kBlob);
  SetTypes({blob, DataType::Map(DataType(TypeId::kText), blob, false)});
  EXPECT_THAT(Read(R"(1,yv4A/w==,{}
2,,"{\"a\":\"qw==\"}"
3,"",null
4,0xAB,)"),
              ElementsAre("1|0xcafe00ff|{}", "2|-|{'a': 0xab}", "3|0x|-", "4|0xd31001|-"));
  EXPECT_THAT(notes_, HasSubstr("blobs are read as base64\n"));
  EXPECT_THAT(
      Read("1,0xAB,\n2,oops,\n3,\"\",\n4,NULL,\n"),
      ElementsAre("1|0xab|-", HasSubstr("BLOBFORMAT"), "3|-|-", HasSubstr("give NULL = 'NULL'")));
  EXPECT_THAT(Read("1,0xcafe,\n2,none,\n3,test,\n")[0], "1|0xcafe|-");
  EXPECT_THAT(Read("1,deadbeef,\n"), ElementsAre(HasSubstr("expected 0x")));
  EXPECT_THAT(Read("1,0xAB,\n", "BLOBFORMAT = 'base64'"), ElementsAre("1|0xd31001|-"));
}

TEST_F(RowSourceTest, JsonLines) {
  const DataType pair = DataType::Tuple({DataType(TypeId::kInt), DataType(TypeId::kBlob)});
  const DataType place = DataType::Udt({"ks", "place", {"Day"}, {DataType(TypeId::kDate)}}, true);
  SetTypes({DataType(TypeId::kText), DataType(TypeId::kDouble), DataType::Map(pair, place, false)});
  EXPECT_THAT(
      Read(
          "\xEF\xBB\xBF"
          R"({"k": 1, "v": "a\\n\n\u00e9", "W": 1.234, "x": {"[1, \"qw==\"]": {"\"Day\"": "2026-03-04"}}})"
          "\r\n \r\n"
          R"({"v": null, "k": "2"}
{"k": 3, "v": {"a": [true]}, "note": 1}
{"k": 4, "other": 1}
{"k": 5,
[6]
{"k": 7.5})",
          "SKIPCOLS = 'note'"),
      ElementsAre("1|a\\n\né|1.234|{(1, 0xab): {\"Day\": '2026-03-04'}}", "2|-|-|-",
                  R"(3|{"a":[true]}|-|-)", HasSubstr("key \"other\" names no column"),
                  HasSubstr("invalid JSON"), "expected a JSON object", HasSubstr("column k: ")));
  EXPECT_THAT(Read("Export\n\n{\"k\": 1}\n", "SKIPROWS = 1"), ElementsAre("1|-|-|-"));
  EXPECT_THAT(Read("Export\n{\"k\": 1}\n"), ElementsAre(HasSubstr("invalid JSON"), "1|-|-|-"));
  for (const char* text : {"[{\"k\": 1}]", "[\n  {\n    \"k\": 1\n  }\n]", "{\n  \"k\": 1\n}\n"}) {
    EXPECT_THAT(Read(text), ElementsAre(HasSubstr("JSON, but not one object per line"))) << text;
  }
}

TEST_F(RowSourceTest, ATruncatedFileYieldsNoRowAndATruncatedPipeEndsWithAnError) {
  const std::string filler(1000, 'x');
  for (const std::string& line : {"1," + filler + "\n", R"({"k": 1, "v": ")" + filler + "\"}\n"}) {
    std::ostringstream out;
    CompressingBuffer buffer(Compression::kGzip, out);
    std::ostream(&buffer) << Repeated(line, 500);
    buffer.Finish();
    EXPECT_TRUE(Read(out.str()) == Rows(500, "1|" + filler));
    const std::string cut = out.str().substr(0, out.str().size() - 20);
    EXPECT_THAT(ReadFile(cut), ElementsAre(HasSubstr("the gzip data is truncated")));
    Rows piped = ReadPipe(cut);
    EXPECT_THAT(piped.back(), HasSubstr("the gzip data is truncated"));
    piped.pop_back();
    EXPECT_TRUE(piped == Rows(piped.size(), "1|" + filler));
  }
}

}  // namespace
}  // namespace tholos::cli

#include "cli/load/csv_look.h"

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::cli {
namespace {

using data::DataType;
using data::TypeId;
using ::testing::ElementsAre;

CsvQuestion Question(std::optional<bool> header) {
  return {.format = {.escape = '\\'},
          .header = header,
          .table = {{"id", DataType(TypeId::kInt)},
                    {"name", DataType(TypeId::kText)},
                    {"Amount", DataType(TypeId::kDouble)}}};
}

CsvLook Look(const std::string& text, std::optional<bool> header = true) {
  const auto look = LookAtCsv(Question(header), text, true);
  EXPECT_TRUE(look.ok()) << look.status();
  return look.value_or(CsvLook());
}

TEST(CsvLook, HeadersHoweverTheyAreWritten) {
  const std::vector<std::string> files = {
      "id,name,Amount\n1,a,2\n",
      "ID,Name,AMOUNT\r\n1,a,2\r\n",
      "\"id\",\"name\",\"Amount\"\n\"1\",\"a\",\"2\"\n",
      "id, name, Amount\n1, a, 2\n",
      "id;name;Amount\n1;a;2,5\n",
      "id\tname\tAmount\n1\ta\t2\n",
      "id|name|Amount\r1|a|2\r",
      "Sales of 2026\n\nid,name,Amount\n1,a,2\n",
      "Sales of 2026;;\n;;\nid;name;Amount\n1;a;2\n",
      "id,name,Amount,\n1,a,2,\n",
  };
  for (const std::string& file : files) {
    const CsvLook look = Look(file);
    ASSERT_GE(look.columns.size(), 3u) << file;
    EXPECT_EQ(look.columns[0], "id") << file;
    EXPECT_EQ(look.columns[1], "name") << file;
    EXPECT_EQ(look.columns[2], "Amount") << file;
    EXPECT_EQ(look.records_before_rows,
              file.starts_with("Sales") ? file.find(";;\n;") != file.npos ? 3u : 2u : 1u)
        << file;
    EXPECT_EQ(look.format.returns_end_lines, file.find('\n') == file.npos);
  }
}

TEST(CsvLook, ColumnsWithoutAHeader) {
  const CsvLook semicolons = Look("1;a,b;2,5\n2;c;3,25\n", false);
  EXPECT_EQ(semicolons.format.delimiter, ';');
  EXPECT_EQ(semicolons.notes, "fields are separated by ';'\n");
  EXPECT_THAT(semicolons.columns, ElementsAre("id", "name", "Amount"));
  EXPECT_EQ(Look("1,a;b;c,2\n", false).format.delimiter, ',');
  EXPECT_EQ(Look("", false).format.delimiter, ',');
  EXPECT_EQ(Look("1;a;2;\n2;b;3;\n", false).format.delimiter, ';');
}

// COPY without HEADER: names are no row where a column takes numbers.
TEST(CsvLook, AHeaderThatNobodyMentioned) {
  EXPECT_EQ(Look("id,name,Amount\n1,a,2\n", std::nullopt).records_before_rows, 1u);
  EXPECT_EQ(Look("1,\"a\"b,2\nid,name,Amount\n", std::nullopt).records_before_rows, 0u);
  EXPECT_EQ(Look("1,name,2\n", std::nullopt).records_before_rows, 0u);
  CsvQuestion texts = Question(std::nullopt);
  texts.table = {{"key", DataType(TypeId::kText)}, {"value", DataType(TypeId::kText)}};
  EXPECT_EQ(LookAtCsv(texts, "key,value\n", true)->records_before_rows, 0u);
}

TEST(CsvLook, ColumnsThatAreLeftOut) {
  CsvQuestion question = Question(true);
  question.skipped = {"NOTE"};
  EXPECT_THAT(LookAtCsv(question, "id,note,name\n1,x,a\n", true)->columns,
              ElementsAre("id", "", "name"));
  // An unknown name stays, and is an error of the statement that names it.
  EXPECT_THAT(Look("id,note,name\n1,x,a\n").columns, ElementsAre("id", "note", "name"));
  // Listed columns are those of the fields, whatever stands above.
  question.columns = {"name", "id"};
  const auto listed = LookAtCsv(question, "Kunde;Nummer\na;1\n", true);
  EXPECT_THAT(listed->columns, ElementsAre("name", "id"));
  EXPECT_EQ(listed->records_before_rows, 1u);
  EXPECT_EQ(listed->format.delimiter, ';');
}

TEST(CsvLook, AHeaderNeedNotSpellTheColumns) {
  CsvQuestion question = Question(true);
  question.table[0].name = "loan_id";
  const auto look = [&question](const std::string& header) {
    return LookAtCsv(question, header + "\n1,2,3,4\n", true).value();
  };
  EXPECT_THAT(look("Name,Loan ID").columns, ElementsAre("name", "loan_id"));
  EXPECT_EQ(look("Name,Loan ID").notes,
            "the header spells columns differently: \"Loan ID\" -> loan_id\n");
  EXPECT_THAT(look("No.,name,Sum").columns, ElementsAre("loan_id", "name", "Amount"));
  EXPECT_THAT(look("No.,name,Sum").notes,
              testing::EndsWith("SELECT *: \"No.\" -> loan_id, \"Sum\" -> Amount\n"));
  // A name is out of its place, a field is missing, or two fields have a column's letters.
  EXPECT_THAT(look("name,No.,Sum").columns, ElementsAre("name", "No.", "Sum"));
  EXPECT_THAT(look("No.,name").columns, ElementsAre("No.", "name"));
  EXPECT_THAT(look("loan id,Loan-Id").columns, ElementsAre("loan id", "Loan-Id"));
  EXPECT_THAT(look("loan_id,name,").columns, ElementsAre("loan_id", "name", ""));
  EXPECT_EQ(look("loan_id,name,").notes, "field 3 has no name in the header, and is left out\n");
  question.skipped = {"note", "amount"};
  EXPECT_THAT(look("No.,note,name,Sum").columns, ElementsAre("loan_id", "", "name", ""));
}

// A blank is part of a text unless it stands behind every delimiter.
TEST(CsvLook, BlanksBehindDelimiters) {
  EXPECT_TRUE(Look("1, a, 2\n2, b, 3\n", false).format.blank_delimited);
  EXPECT_FALSE(Look("1, a,2\n2, b,3\n", false).format.blank_delimited);
  EXPECT_TRUE(Look("id, name\n1, a\n").format.blank_delimited);
  EXPECT_FALSE(Look("id,name\n1, a\n").format.blank_delimited);
}

// Columns are called like words that rows have, too: no row may be taken for the header of those above.
TEST(CsvLook, NoRowIsAHeader) {
  CsvQuestion question{
      .header = true,
      .table = {{"key", DataType(TypeId::kText)}, {"value", DataType(TypeId::kText)}}};
  const std::string file = "Name,Wert\na,1\nb,\nvalue,3\nkey,value\nc,4\n";
  const auto unknown = LookAtCsv(question, file, true);
  EXPECT_EQ(unknown->records_before_rows, 1u);
  EXPECT_THAT(unknown->columns, ElementsAre("Name", "Wert"));
  // Whatever the first line is where the columns are listed.
  question.columns = {"key", "value"};
  for (const std::string& first : {"Name,Wert\n", "Name\n", "\"Name\"x,Wert\n", "a,b,c\n"}) {
    const auto listed = LookAtCsv(question, first + "value,3\nkey,value\nc,4\n", true);
    EXPECT_EQ(listed->records_before_rows, 1u) << first;
    EXPECT_EQ(listed->notes, "");
  }
}

TEST(CsvLook, TitlesAreCounted) {
  EXPECT_EQ(Look("id,name\n1,a\n").notes, "");
  EXPECT_EQ(Look("Sales\nid,name\n1,a\n").notes, "1 line above the header is left out\n");
  EXPECT_EQ(Look("Sales,,\n,,\nid,name,Amount\n1,a,2\n").notes,
            "2 lines above the header are left out\n");
}

// Read with commas, no line of such a file is a record.
TEST(CsvLook, EveryFieldQuoted) {
  for (const char delimiter : {',', ';', '\t', '|'}) {
    const std::string d(1, delimiter);
    const CsvLook look = Look(absl::StrCat("\"id\"", d, "\"name\"\n\"1\"", d, "\"a\"\n"));
    EXPECT_THAT(look.columns, ElementsAre("id", "name")) << d;
    EXPECT_EQ(look.format.delimiter, delimiter);
    EXPECT_EQ(look.records_before_rows, 1u);
    // Nothing but the records themselves tells the delimiter.
    const CsvLook strange = Look(absl::StrCat("\"Kunde\"", d, "\"Nummer\"\n\"x\"", d, "\"y\"\n"));
    EXPECT_THAT(strange.columns, ElementsAre("Kunde", "Nummer")) << d;
  }
}

TEST(CsvLook, EmptyWithoutItsHeader) {
  EXPECT_EQ(LookAtCsv(Question(true), "\n\n", true).status().message(),
            "empty: its first line must name the columns");
}

}  // namespace
}  // namespace tholos::cli

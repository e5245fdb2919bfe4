#include "cli/load/copy.h"

#include <fstream>

#include "cli/load/copy_options.h"

#include "cli/shell/help.h"
#include "cli/shell/line_editor.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::cli {
namespace {

using ::testing::HasSubstr;

CopyCommand Command(const std::string& text) {
  const auto command = ParseCopy(*SplitShellWords(text));
  EXPECT_TRUE(command.ok()) << command.status();
  return command.value_or(CopyCommand());
}

std::string ErrorOf(const std::string& text) {
  const CopyCommand command = Command(text);
  const absl::Status status =
      command.from ? LoadOptionsOf(command).status() : ExportOptionsOf(command).status();
  return std::string(status.message());
}

TEST(CopyOptions, OfBothDirections) {
  const auto from = LoadOptionsOf(
      Command("COPY ks.t (a) FROM 'f' WITH HEADER=TRUE AND DELIMITER='\\t' AND QUOTE='|' AND "
              "ESCAPE='|' AND NULL='nil' AND SKIPROWS=2 AND MAXROWS=5 AND MAXERRORS=-1 AND TTL=9"));
  ASSERT_TRUE(from.ok()) << from.status();
  EXPECT_EQ(from->header, true);
  EXPECT_EQ(from->format.delimiter, '\t');
  EXPECT_EQ(from->format.quote, '|');
  EXPECT_EQ(from->format.null, "nil");
  EXPECT_EQ(from->skip_rows, 2u);
  EXPECT_EQ(from->max_rows, 5u);
  EXPECT_EQ(from->max_errors, std::numeric_limits<uint64_t>::max());
  EXPECT_EQ(from->ttl_seconds, 9);
  EXPECT_EQ(from->bad_file, "f.bad");
  const auto to = ExportOptionsOf(Command("COPY ks.t TO 'f' WITH PAGESIZE=7 AND BEGINTOKEN=-5"));
  ASSERT_TRUE(to.ok()) << to.status();
  EXPECT_EQ(to->page_rows, 7u);
  EXPECT_EQ(to->begin_token, -5);
  EXPECT_EQ(to->format.escape, '\\');
}

TEST(CopyOptions, ErrorsNameTheOption) {
  const struct {
    const char* options;
    const char* error;
  } kCases[] = {
      {"DELIMITER='ab'", "DELIMITER: expected one character of one byte, found 'ab'"},
      {"HEADER=maybe", "HEADER: expected TRUE or FALSE, found 'maybe'"},
      {"MAXROWS=many", "MAXROWS: expected a number of rows, or -1, found 'many'"},
      {"TTL=-2", "TTL: expected a number from 0 to 630720000, found '-2'"},
      {"INFLIGHT=0", "INFLIGHT: expected a number from 1 to 100000, found '0'"},
      {"PAGESIZES=7", "COPY FROM has no option PAGESIZES; it has CONFIGFILE, BLOBFORMAT"},
      {"BOOLSTYLE='ja'", "BOOLSTYLE: expected two words, as 'true, false', found 'ja'"},
      {"THOUSANDSSEP='.'", "DECIMALSEP is the same character as THOUSANDSSEP"},
      {"CONFIGFILE='/nowhere'", "CONFIGFILE: cannot read /nowhere"},
      {"DELIMITER='\"'", "DELIMITER is the same character as QUOTE or ESCAPE"},
      {"NULL='a,b'", "NULL has a delimiter, a quote or a line break in it"},
  };
  for (const auto& c : kCases) {
    EXPECT_THAT(ErrorOf(std::string("COPY ks.t FROM 'f' WITH ") + c.options), HasSubstr(c.error));
  }
}

// All that cqlsh takes is taken; what means nothing here is said.
TEST(CopyOptions, OfCqlsh) {
  const std::string all =
      " WITH CHUNKSIZE=5 AND INGESTRATE=100 AND MINBATCHSIZE=2 AND MAXBATCHSIZE=20 AND "
      "MAXPARSEERRORS=-1 AND MAXINSERTERRORS=-1 AND ERRFILE='e' AND SKIPCOLS='a, b' AND "
      "PREPAREDSTATEMENTS=TRUE AND TTL=-1 AND ENCODING='utf8' AND PAGESIZE=10 AND PAGETIMEOUT=10 "
      "AND "
      "BEGINTOKEN='1' AND ENDTOKEN='2' AND MAXOUTPUTSIZE=-1 AND MAXREQUESTS=6 AND FLOATPRECISION=5 "
      "AND DOUBLEPRECISION=12 AND DECIMALSEP=',' AND THOUSANDSSEP='.' AND BOOLSTYLE='Ja, Nein' AND "
      "NUMPROCESSES=2 AND MAXATTEMPTS=5 AND REPORTFREQUENCY=0.25 AND RATEFILE='r' AND "
      "DELIMITER=';' AND QUOTE='|' AND ESCAPE='|' AND HEADER=true AND NULL='-' AND "
      "DATETIMEFORMAT='%Y' AND MAXROWS=1 AND SKIPROWS=0";
  std::string notes;
  const auto from = LoadOptionsOf(Command("COPY ks.t FROM 'f'" + all), &notes);
  ASSERT_TRUE(from.ok()) << from.status();
  EXPECT_THAT(notes, HasSubstr("NUMPROCESSES has no effect here\n"));
  EXPECT_THAT(notes, HasSubstr("PAGESIZE has no effect here\n"));
  EXPECT_THAT(notes, testing::Not(HasSubstr("TTL")));
  EXPECT_EQ(from->skip_columns, std::vector<std::string>({"a", "b"}));
  EXPECT_EQ(from->rows_per_second, 100u);
  EXPECT_EQ(from->ttl_seconds, std::nullopt);
  EXPECT_EQ(from->values.numbers.decimal, ',');
  EXPECT_EQ(from->values.booleans.second, "Nein");
  EXPECT_FALSE(from->finds_delimiter);
  notes.clear();
  const auto to = ExportOptionsOf(Command("COPY ks.t TO 'f'" + all), &notes);
  ASSERT_TRUE(to.ok()) << to.status();
  EXPECT_THAT(notes, HasSubstr("TTL has no effect here\n"));
  EXPECT_EQ(to->values.double_digits, 12);
}

TEST(CopyOptions, FromAFile) {
  const std::string path = testing::TempDir() + "/copy_options_cqlshrc";
  std::ofstream(path) << "[ui]\ncolor = on\n\n[copy]\nnull = -\nmaxattempts: 3\n; no\n"
                         "[copy-from]\nmaxrows=7\n[copy-to]\nmaxrows=8\n"
                         "[copy-from:ks.t]\nttl=60\n[copy:ks.other]\nttl=70\n";
  const auto options =
      LoadOptionsOf(Command("COPY ks.t FROM 'f' WITH MAXATTEMPTS=4 AND CONFIGFILE='" + path + "'"));
  ASSERT_TRUE(options.ok()) << options.status();
  EXPECT_EQ(options->format.null, "-");
  EXPECT_EQ(options->attempts_max, 4);
  EXPECT_EQ(options->max_rows, 7u);
  EXPECT_EQ(options->ttl_seconds, 60);
  EXPECT_TRUE(options->finds_delimiter);
  EXPECT_TRUE(options->finds_escape);
  // What it gives is given, also where it is what a COPY begins with.
  std::ofstream(path) << "[copy]\ndelimiter = ,\nescape = \\\n";
  const auto given = LoadOptionsOf(Command("COPY ks.t FROM 'f' WITH CONFIGFILE='" + path + "'"));
  EXPECT_FALSE(given->finds_delimiter);
  EXPECT_FALSE(given->finds_escape);
}

TEST(FindFiles, ByNamesAndPatterns) {
  const std::string folder = testing::TempDir() + "/find_files_";
  for (const char* name : {"a1.csv", "a2.csv", "b,c.csv"}) std::ofstream(folder + name) << "x";
  EXPECT_EQ(FindFiles(folder + "b,c.csv").value(), std::vector<std::string>({folder + "b,c.csv"}));
  EXPECT_EQ(FindFiles(folder + "a2.csv, " + folder + "a*.csv").value(),
            std::vector<std::string>({folder + "a2.csv", folder + "a1.csv", folder + "a2.csv"}));
  EXPECT_EQ(FindFiles(folder + "x*").status().message(),
            "cannot read " + folder + "x*: there is no such file");
}

TEST(CopyOptions, AllAreKnownByName) {
  for (const std::string& name : CopyOptionNames()) {
    const std::string option = " WITH " + name + "='?'";
    const bool both = ErrorOf("COPY ks.t TO 'f'" + option).find("no option") == std::string::npos ||
                      ErrorOf("COPY ks.t FROM 'f'" + option).find("no option") == std::string::npos;
    EXPECT_TRUE(both) << name;
    EXPECT_THAT(HelpOn("copy").value_or(""), HasSubstr(name));
  }
}

TEST(CutTokens, CoversARangeOnce) {
  const struct {
    int64_t first, last;
    int count;
  } kCases[] = {{INT64_MIN, INT64_MAX, 256},
                {-5, 5, 3},
                {0, 1, 10},
                {0, 7, 7},
                {INT64_MAX - 3, INT64_MAX, 256}};
  for (const auto& c : kCases) {
    const auto ranges = CutTokens(c.first, c.last, c.count);
    ASSERT_FALSE(ranges.empty());
    EXPECT_LE(ranges.size(), static_cast<size_t>(c.count));
    EXPECT_EQ(ranges.front().first, c.first);
    EXPECT_EQ(ranges.back().second, c.last);
    for (size_t i = 0; i < ranges.size(); ++i) {
      EXPECT_LT(ranges[i].first, ranges[i].second);
      if (i > 0) EXPECT_EQ(ranges[i].first, ranges[i - 1].second);
    }
  }
  EXPECT_TRUE(CutTokens(3, 3, 4).empty());
}

TEST(Help, FindsTopics) {
  EXPECT_THAT(*HelpOn(""), HasSubstr("COPY"));
  EXPECT_THAT(*HelpOn("select"), HasSubstr("SELECT [JSON]"));
  EXPECT_THAT(*HelpOn("create table"), HasSubstr("PRIMARY KEY"));
  EXPECT_THAT(std::string(HelpOn("create").status().message()), HasSubstr("CREATE KEYSPACE"));
  EXPECT_FALSE(HelpOn("nonsense").ok());
}

TEST(CommonPrefix, IgnoresCase) {
  EXPECT_EQ(CommonPrefix({"orders", "ORDER"}), "order");
  EXPECT_EQ(CommonPrefix({"a"}), "a");
  EXPECT_EQ(CommonPrefix({}), "");
}

}  // namespace
}  // namespace tholos::cli

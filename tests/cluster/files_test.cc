// Files of other programs, loaded by COPY FROM and by the load command: both read them alike.
#include <algorithm>
#include <fstream>
#include <future>
#include <map>
#include <sstream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/process_cluster.h"

namespace tholos::cluster_test {
namespace {

using namespace std::string_literals;
using ::testing::HasSubstr;

std::string Utf16(const std::string& ascii) {
  std::string out = "\xFF\xFE";
  for (const char c : ascii) out += {c, '\0'};
  return out;
}

class FilesTest : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster_.StartAll();
    ASSERT_TRUE(cluster_.WaitUp(1));
    ASSERT_EQ(Cql("CREATE KEYSPACE f WITH replication = {'class': 'SimpleStrategy', "
                  "'replication_factor': 1};")
                  .exit_code,
              0);
  }
  ProcessResult Cql(const std::string& statements) {
    return RunProcess({BinaryPath("tholos"), "--host", cluster_.host(0), "cql", "-e", statements});
  }
  ProcessResult Load(const std::string& table, const std::string& path,
                     const std::string& with = "") {
    std::vector<std::string> command = {
        BinaryPath("tholos"), "--host", cluster_.host(0), "load", "--table", "f." + table, path};
    if (!with.empty()) command.insert(command.end(), {"--with", with});
    return RunProcess(command);
  }
  std::string Path(const std::string& name) const { return cluster_.root() + "/" + name; }
  std::string Write(const std::string& name, const std::string& bytes) {
    std::ofstream(Path(name), std::ios::binary) << bytes;
    return Path(name);
  }
  static std::string Read(const std::string& path) {
    std::ifstream in(path, std::ios::binary);
    std::ostringstream out;
    out << in.rdbuf();
    return out.str();
  }
  // The rows of a table as COPY TO writes them, in order.
  std::string Rows(const std::string& table) {
    const ProcessResult result = Cql("COPY f." + table + " TO STDOUT;");
    EXPECT_EQ(result.exit_code, 0) << result.output;
    std::vector<std::string> lines = absl::StrSplit(result.output, '\n', absl::SkipEmpty());
    std::sort(lines.begin(), lines.end());
    std::string out;
    for (const std::string& line : lines) out += line + "\n";
    return out;
  }

  ProcessCluster cluster_{1};
};

// The file is large enough for batches. Later rows have smaller values, which would lose at equal timestamps.
TEST_F(FilesTest, TheLastRowOfAKeyWinsAndARefusedRowIsLeftOutAlone) {
  ASSERT_EQ(Cql("CREATE TABLE f.plain (k int, c int, v int, PRIMARY KEY (k, c)); "
                "CREATE TABLE f.shared (k int, c int, v int STATIC, PRIMARY KEY (k, c));")
                .exit_code,
            0);
  std::string text = "k,c,v\n";
  std::map<std::pair<int, int>, int> of_row;
  std::map<int, int> of_partition;
  for (int i = 0; i < 6000; ++i) {
    if (i == 4000) text += ",1,1\n";
    // Each partition comes twice, 300 rows apart, and every second one with the same clustering key.
    const int k = i / 600 * 300 + i % 300;
    const int c = k % 2 == 0 ? 0 : i % 600 / 300;
    absl::StrAppend(&text, k, ",", c, ",", 9999 - i, "\n");
    of_partition[k] = of_row[{k, c}] = 9999 - i;
  }
  for (const std::string table : {"plain", "shared"}) {
    const std::string path = Write(table + ".csv", text);
    EXPECT_THAT(Load(table, path).output, HasSubstr("1 row was not loaded"));
    EXPECT_THAT(Read(path + ".bad"), HasSubstr(",1,1,\"line 4002: "));
    std::vector<std::string> expected;
    expected.reserve(of_row.size());
    for (const auto& [key, value] : of_row) {
      const int v = table == "plain" ? value : of_partition[key.first];
      expected.push_back(absl::StrCat(key.first, ",", key.second, ",", v, "\n"));
    }
    std::ranges::sort(expected);
    EXPECT_EQ(Rows(table), absl::StrJoin(expected, "")) << table;
  }
}

TEST_F(FilesTest, AdjacentRowsOfAKeyDoNotOvertakeEachOther) {
  ASSERT_EQ(Cql("CREATE TABLE f.repeats (k int PRIMARY KEY, v int)").exit_code, 0);
  std::string text = "k,v\n";
  for (int i = 0; i < 40'000; ++i) absl::StrAppend(&text, i / 4, ",", 3 - i % 4, "\n");
  ASSERT_EQ(Load("repeats", Write("repeats.csv", text)).exit_code, 0);
  EXPECT_THAT(Cql("SELECT count(*) + 7 FROM f.repeats WHERE v = 0 ALLOW FILTERING").output,
              HasSubstr("10007"));
}

TEST_F(FilesTest, ALoadIntoOneClusterDoesNotCountForAnother) {
  const std::string table = "CREATE TABLE f.twice (k int PRIMARY KEY)";
  ASSERT_EQ(Cql(table).exit_code, 0);
  const std::string path = Write("twice.csv", "k\n41\n");
  ASSERT_EQ(Load("twice", path).exit_code, 0);
  ProcessCluster other(1);
  other.StartAll();
  ASSERT_TRUE(other.WaitUp(1));
  const auto tool = [&other](std::vector<std::string> words) {
    words.insert(words.begin(), {BinaryPath("tholos"), "--host", other.host(0)});
    return RunProcess(words).output;
  };
  tool({"cql", "-e",
        "CREATE KEYSPACE f WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
        "1};" +
            table});
  tool({"load", "--table", "f.twice", path});
  EXPECT_THAT(tool({"cql", "-e", "SELECT k + 1000 FROM f.twice"}), HasSubstr("1041"));
}

TEST_F(FilesTest, AreReadHoweverTheyWereSaved) {
  ASSERT_EQ(Cql("CREATE TABLE f.people (id int PRIMARY KEY, name text, amount double, seen "
                "timestamp, tags set<text>, ref uuid, ok boolean);")
                .exit_code,
            0);
  const std::string header = "id,name,amount,seen,tags,ref,ok\n";
  const std::string lines =
      "1,ann,2.5,2026-01-31 10:00:00.123456,\"{'a', 'b'}\","
      "123e4567-e89b-12d3-a456-426614174000,true\n2,,,,,,\n";
  const struct {
    const char* name;
    std::string bytes;
    std::string with;
  } files[] = {
      {"plain", header + lines, ""},
      {"mark", "\xEF\xBB\xBF" + header + lines, ""},
      {"utf16", Utf16(header + lines), ""},
      {"crlf", absl::StrReplaceAll(header + lines, {{"\n", "\r\n"}}), ""},
      {"cr", absl::StrReplaceAll(header + lines, {{"\n", "\r"}}), ""},
      {"quoted",
       "\"id\",\"name\",\"amount\",\"seen\",\"tags\",\"ref\",\"ok\"\n"
       "\"1\",\"ann\",\"2.5\",\"2026-01-31T10:00:00.123Z\",\"[\"\"b\"\", \"\"a\"\"]\","
       "\"{123E4567-E89B-12D3-A456-426614174000}\",\"1\"\n2,,\"\",\"\",\"\",\"\",\"\"\n",
       ""},
      {"spreadsheet",
       "Customers;;;;;;\r\n;;;;;;\r\nID;Name;Amount;Seen;Tags;Ref;OK\r\n"
       "1;ann;2,5;2026/01/31 10:00:00.123;['a', 'b'];123e4567e89b12d3a456426614174000;WAHR\r\n"
       "2;;;;;;\r\n;;;;;;\r\n",
       "BOOLSTYLE = 'WAHR, FALSCH'"},
      {"blanks",
       "id, name, amount, seen, tags, ref, ok\n1, ann, 2.5, 2026-01-31 11:00:00.123 CET, \"{'a', "
       "'b'}\", 123e4567-e89b-12d3-a456-426614174000, yes\n2, , , , , , \n",
       ""},
      {"tabs",
       absl::StrReplaceAll("id,name,amount,seen,tags,ref,ok\n1,ann,2.5,1769853600123,"
                           "\"{'a', 'b'}\",123e4567-e89b-12d3-a456-426614174000,t\n2,,,,,,\n",
                           {{",", "\t"}, {"'a',", "'a',"}}),
       ""},
  };
  const std::string rows =
      "1,2.5,ann,true,123e4567-e89b-12d3-a456-426614174000,2026-01-31 "
      "10:00:00.123+0000,\"{'a', 'b'}\"\n2,,,,,,\n";
  for (const auto& file : files) {
    const std::string path = Write(file.name, file.bytes);
    ProcessResult result = Load("people", path, file.with);
    EXPECT_EQ(result.exit_code, 0) << file.name << ": " << result.output;
    EXPECT_EQ(Rows("people"), rows) << "load " << file.name;
    result = Cql(absl::StrCat("TRUNCATE f.people; COPY f.people FROM '", path,
                              "' WITH HEADER = TRUE", file.with.empty() ? "" : " AND ", file.with));
    EXPECT_EQ(result.exit_code, 0) << file.name << ": " << result.output;
    EXPECT_EQ(Rows("people"), rows) << "COPY " << file.name;
    Cql("TRUNCATE f.people");
  }
}

TEST_F(FilesTest, AnotherEncodingIsNamedOrTold) {
  ASSERT_EQ(Cql("CREATE TABLE f.t (id int PRIMARY KEY, name text);").exit_code, 0);
  const std::string path = Write("ansi.csv", "id,name\n1,ann\n2,M\xFCller\n");
  ProcessResult result = Load("t", path);
  EXPECT_EQ(result.exit_code, 1);
  EXPECT_THAT(result.output, HasSubstr("line 3: byte 0xFC is not UTF-8; name the file's encoding"));
  EXPECT_THAT(Read(path + ".bad"), testing::StartsWith("2,M\xFCller,\"line 3: "));
  EXPECT_EQ(Load("t", path, "ENCODING = 'windows-1252'").exit_code, 0);
  EXPECT_EQ(Rows("t"), "1,ann\n2,M\xC3\xBCller\n");
  // Scripts, too.
  const std::string script =
      Write("ansi.cql", "SELECT id FROM f.t;\nSELECT 'M\xFCller' FROM f.t;\n");
  const std::vector<std::string> run = {
      BinaryPath("tholos"), "--host", cluster_.host(0), "cql", "-f", script};
  EXPECT_THAT(RunProcess(run).output, HasSubstr("ansi.cql: line 2: byte 0xFC is not UTF-8"));
  std::vector<std::string> named = run;
  named.insert(named.end(), {"--encoding", "windows-1252"});
  EXPECT_THAT(RunProcess(named).output, HasSubstr("M\xC3\xBCller"));
  Write("ansi.cql", Utf16("SELECT id FROM f.t;\r\nCONSISTENCY ONE\r\n\r\nSELECT id FROM f.t;"));
  EXPECT_EQ(RunProcess(run).exit_code, 0);
}

// Rows that were loaded and rows that were kept are all there are.
TEST_F(FilesTest, StrayQuotesCostTheirLinesOnly) {
  ASSERT_EQ(Cql("CREATE TABLE f.t (id int PRIMARY KEY, name text, n int);").exit_code, 0);
  std::string text = "id,name,n\n";
  for (int i = 1; i <= 1000; ++i) {
    absl::StrAppend(&text, i, ",", i % 300 == 3 ? "\"" : "", "name,", i, "\n");
  }
  const std::string path = Write("quotes.csv", text);
  EXPECT_EQ(Load("t", path).exit_code, 1);
  const std::string bad = Read(path + ".bad");
  EXPECT_EQ(cluster_.Number(0, "SELECT count(*) FROM f.t", tholos::v1::CONSISTENCY_ONE), 996);
  EXPECT_EQ(std::count(bad.begin(), bad.end(), '\n'), 4);
  EXPECT_THAT(bad, HasSubstr("903,\"name,903,\"line 904: "));
}

TEST_F(FilesTest, ComeBackAsTheyWere) {
  ASSERT_EQ(Cql("CREATE TABLE f.t (id int PRIMARY KEY, a text, b int, l list<text>);").exit_code,
            0);
  const std::vector<std::string> texts = {"x, \"y\" z", "back\\slash",
                                          "\\\\",       "\\\"",
                                          "C:\\dir\\",  "two\nlines",
                                          "r\r\nn",     "it''s",
                                          "\"",         " ",
                                          "null",       "a, b",
                                          "'",          "{\"a\": \"x\\\"y\"}"};
  std::string script;
  for (size_t i = 0; i < texts.size(); ++i) {
    absl::StrAppend(&script, "INSERT INTO f.t (id, a, l) VALUES (", i, ", $$", texts[i], "$$, [$$",
                    texts[i], "$$]);\n");
  }
  // Null, the empty text and the empty int.
  script +=
      "INSERT INTO f.t (id, a) VALUES (100, ''); INSERT INTO f.t (id) VALUES (101);"
      "INSERT INTO f.t JSON '{\"id\": 102, \"b\": \"\"}';";
  ASSERT_EQ(Cql(script).exit_code, 0);
  const std::string rows = Rows("t");
  for (const std::string& with : {""s, "ESCAPE = '\"'"s, "DELIMITER = ';' AND NULL = '-'"s,
                                  "ENCODING = 'utf-16'"s, "DELIMITER = '\\t' AND QUOTE = ''''"s}) {
    const std::string options = with.empty() ? "" : " AND " + with;
    const std::string path = Path("there.csv");
    ProcessResult result =
        Cql(absl::StrCat("COPY f.t TO '", path, "' WITH HEADER = TRUE", options,
                         "; TRUNCATE f.t; COPY f.t FROM '", path, "' WITH HEADER = TRUE", options));
    EXPECT_EQ(result.exit_code, 0) << result.output;
    EXPECT_EQ(Rows("t"), rows) << "COPY " << with;
    Cql("TRUNCATE f.t");
    // What the file does not tell is said again.
    const bool tells = with.find("NULL") == with.npos && with.find("QUOTE") == with.npos;
    result = RunProcess({BinaryPath("tholos"), "--host", cluster_.host(0), "load", "--table", "f.t",
                         "--again", "--with", tells ? "MAXERRORS = 0" : with, path});
    EXPECT_EQ(result.exit_code, 0) << result.output;
    EXPECT_EQ(Rows("t"), rows) << "load " << with;
  }
}

TEST_F(FilesTest, CompressedPipedAndInScripts) {
  ASSERT_EQ(Cql("CREATE TABLE f.t (id int PRIMARY KEY, name text);").exit_code, 0);
  const auto shell = [this](const std::string& commands) {
    return RunProcess({"/bin/sh", "-c",
                       absl::StrCat("cd ", cluster_.root(), "; t() { ", BinaryPath("tholos"),
                                    " --host ", cluster_.host(0), " \"$@\"; }; ", commands)});
  };
  Write("seed.cql",
        "COPY f.t FROM STDIN;\n1,it's; tea\n\\.\nINSERT INTO f.t (id, name) VALUES (2, 'b');\n"
        "COPY f.t FROM STDIN WITH HEADER = TRUE; -- rows\nname,id\nc,3\n\\.\nSELEKT;");
  EXPECT_THAT(shell("t cql -f seed.cql </dev/null").output, HasSubstr("seed.cql:9:1: "));
  const std::string rows = "1,it's; tea\n2,b\n3,c\n";
  ASSERT_EQ(Rows("t"), rows);
  // The standard tools read what COPY TO writes, and the other way round.
  const ProcessResult result = shell(
      "t cql -e \"COPY f.t TO 'a.gz' WITH HEADER = TRUE; COPY f.t TO 'a.zst' WITH HEADER = TRUE; "
      "TRUNCATE f.t\" && gzip -t a.gz && zstd -dc a.zst | gzip | t load --table f.t -");
  EXPECT_EQ(result.exit_code, 0) << result.output;
  EXPECT_EQ(Rows("t"), rows);
  EXPECT_THAT(shell("t cql -e \"COPY f.t TO '/dev/stdout'\" 2>/dev/null | sort").output, rows);
  // A script that goes on with a statement still takes the rows from standard input.
  Write("plain.cql", "COPY f.t FROM STDIN;\nSELECT name FROM f.t WHERE id = 4;\n");
  EXPECT_THAT(shell("echo 4,milk | t cql -f plain.cql").output, HasSubstr(" milk\n"));
  EXPECT_EQ(shell("echo '{\"id\": 5}' | t load --table f.t /dev/stdin").exit_code, 0);
  EXPECT_EQ(Rows("t"), rows + "4,milk\n5,\n");
}

TEST_F(FilesTest, AResumedLoadOfCountersCountsEachRowOnce) {
  ASSERT_EQ(Cql("CREATE TABLE f.c (id int PRIMARY KEY, n counter);").exit_code, 0);
  const std::string path = Write("c.csv", "id,n\n1,1\n1,10\n2,100\n1,1000\n");
  ASSERT_EQ(Load("c", path, "MAXROWS = 3").exit_code, 0);
  // A process that is killed leaves fewer settled records in its progress file than it has sent.
  const std::string progress = Read(path + ".tholos-load");
  const std::string killed = absl::StrReplaceAll(progress, {{" 3 0 ", " 1 0 "}});
  ASSERT_NE(killed, progress);
  Write("c.csv.tholos-load",
        killed.substr(0, killed.rfind(' ', killed.find(" nodes") - 1)) + " 1000\n");
  EXPECT_THAT(Load("c", path).output, HasSubstr("more than an hour ago"));
  Write("c.csv.tholos-load", killed);
  EXPECT_THAT(Load("c", path, "NULL = '-'").output, HasSubstr("the options have changed"));
  EXPECT_THAT(Load("c", path).output, HasSubstr("going on after 1 rows"));
  EXPECT_EQ(Rows("c"), "1,1011\n2,100\n");
}

TEST_F(FilesTest, KeepsWriteTimesTtlsStaticValuesAndNaN) {
  ASSERT_EQ(Cql("CREATE TABLE f.t (k int PRIMARY KEY, a text, b double); CREATE TABLE f.s (p int, "
                "c int, s text STATIC, PRIMARY KEY (p, c));")
                .exit_code,
            0);
  const std::string times =
      "k,a,writetime(a),ttl(a),b,writetime(b),ttl(b)\n1,x,2025-01-31T10:00:00.123456Z,,2,2025-01-"
      "31T10:00:01Z,\n2,y,2025-01-31T10:00:00Z,1,,,\n";
  EXPECT_EQ(Load("t", Write("t.csv", times)).exit_code, 0);
  EXPECT_THAT(Cql("SELECT writetime(a), writetime(b) FROM f.t WHERE k = 1").output,
              HasSubstr("1738317600123456 | 1738317601000000"));
  EXPECT_THAT(Load("t", Write("t.json", "{\"k\": 3, \"b\": NaN}\n{\"k\": 4, \"a\": NaN}\n")).output,
              HasSubstr("NaN is only for float"));
  EXPECT_TRUE(Eventually(absl::Seconds(30), [this] { return Rows("t") == "1,x,2\n3,,NaN\n"; }))
      << Rows("t");
  EXPECT_THAT(Load("t", Write("u.csv", "k,a,b,z\n5,a,1,b\n")).output, HasSubstr("SKIPCOLS = 'z'"));
  const std::string wide = Write("wide.csv", "x,k,a,y,b,z\n0,5,a,0,1,b\n");
  EXPECT_THAT(Load("t", wide, "SKIPCOLS = 'y'").output, HasSubstr("SKIPCOLS = 'y, x, z'"));
  std::string rows = "p,c,s\n";
  for (int c = 0; c < 2000; ++c)
    absl::StrAppend(&rows, c % 20, ",", c, c == 1999 ? ",last\n" : ",usual\n");
  EXPECT_EQ(Load("s", Write("s.csv", rows)).exit_code, 0);
  EXPECT_THAT(Cql("SELECT s, count(*) FROM f.s WHERE p = 19").output, HasSubstr("last |   100"));
}

TEST_F(FilesTest, StaticValuesExpireApartFromRowsAndListsTakeNoWriteTime) {
  ASSERT_EQ(
      Cql("CREATE TABLE f.t (p int, c int, s int STATIC, v int, l list<int>, PRIMARY KEY (p, c));")
          .exit_code,
      0);
  EXPECT_EQ(Load("t", Write("t.csv", "p,c,s,ttl(s),v,ttl(v)\n1,1,5,1,,\n2,1,5,,6,1\n")).exit_code,
            0);
  EXPECT_TRUE(Eventually(absl::Seconds(30), [this] { return Rows("t") == "1,1,,,\n2,,5,,\n"; }))
      << Rows("t");
  for (const char* name : {"l.csv", "again.csv"}) {
    EXPECT_THAT(Load("t", Write(name, "p,c,v,writetime(v),l\n3,1,1,1735689600000000,[1]\n")).output,
                HasSubstr("lists (l) get the time of this load"));
  }
  EXPECT_THAT(Cql("SELECT l, writetime(v) FROM f.t WHERE p = 3").output,
              HasSubstr("[1] | 1735689600000000"));
  EXPECT_THAT(Load("t", Write("n.csv", "p,c,v,writetime(v)\n3,1,1,1735689600000000000\n")).output,
              HasSubstr("microseconds since 1970"));
}

TEST_F(FilesTest, LoadsPartitionsThatHaveOnlyStaticValues) {
  ASSERT_EQ(
      Cql("CREATE TABLE f.t (p int, c int, s int STATIC, v int, PRIMARY KEY (p, c));").exit_code,
      0);
  EXPECT_EQ(Load("t", Write("a.csv", "p,c,v,s\n1,,,5\n")).exit_code, 0);
  EXPECT_EQ(
      Load("t", Write("b.csv", "p,c,v,ttl(v),s,writetime(s)\n2,,,,6,1735689600000000\n")).exit_code,
      0);
  EXPECT_EQ(Load("t", Write("c.csv", "p,c,v,s\n3,,1,5\n")).exit_code, 1);
  EXPECT_EQ(Rows("t"), "1,,5,\n2,,6,\n");
}

TEST_F(FilesTest, ARerunWithAnotherErrorFileStillReportsBadRows) {
  ASSERT_EQ(Cql("CREATE TABLE f.t (k int PRIMARY KEY);").exit_code, 0);
  const std::string path = Write("t.csv", "k\n1\nx\n2\n");
  EXPECT_EQ(Load("t", path).exit_code, 1);
  EXPECT_EQ(Load("t", path, "ERRFILE = '" + path + ".other'").exit_code, 1);
}

TEST_F(FilesTest, ALoadOutlastsARestartOfItsNode) {
  ASSERT_EQ(Cql("CREATE TABLE f.t (k int PRIMARY KEY);").exit_code, 0);
  std::string rows = "k\n";
  for (int k = 0; k < 3000; ++k) absl::StrAppend(&rows, k, "\n");
  const auto count = [this] {
    return cluster_.Number(0, "SELECT count(*) FROM f.t", v1::CONSISTENCY_ONE);
  };
  auto load = std::async(std::launch::async, [&] {
    return Load("t", Write("t.csv", rows), "INGESTRATE = 1000 AND MAXATTEMPTS = 20");
  });
  EXPECT_TRUE(Eventually(absl::Seconds(30), [&] { return count() > 0; }));
  cluster_.Kill(0);
  cluster_.StartAll();
  ASSERT_TRUE(cluster_.WaitUp(1));
  EXPECT_EQ(load.get().exit_code, 0);
  EXPECT_TRUE(Eventually(absl::Seconds(30), [&] { return count() == 3000; }));
}

TEST_F(FilesTest, ALoadStartsOverAfterATruncation) {
  ASSERT_EQ(Cql("CREATE TABLE f.t (id int PRIMARY KEY, name text);").exit_code, 0);
  const std::string path = Write("t.csv", "id,name\n1,a\n2,b\n");
  ASSERT_EQ(Load("t", path, "MAXROWS = 1").exit_code, 0);
  for (int round = 0; round < 2; ++round) {
    ASSERT_EQ(Cql("TRUNCATE f.t").exit_code, 0);
    EXPECT_EQ(Load("t", path).exit_code, 0);
    EXPECT_EQ(Rows("t"), "1,a\n2,b\n");
  }
}

TEST_F(FilesTest, SeveralAndInPieces) {
  ASSERT_EQ(Cql("CREATE TABLE f.t (id int PRIMARY KEY, name text);").exit_code, 0);
  Write("p1.csv", "1,a\nx,b\n");
  Write("p2.csv", "2,a\n3,b,c\n4,d,\n5,e,,\n");
  const ProcessResult result = Cql(absl::StrCat("COPY f.t FROM '", Path("p*.csv"), "'"));
  EXPECT_EQ(result.exit_code, 1);
  EXPECT_THAT(result.output,
              HasSubstr(absl::StrCat("3 rows were not loaded, kept in ", Path("p1.csv"), ".bad, ",
                                     Path("p2.csv"), ".bad")));
  EXPECT_EQ(Rows("t"), "1,a\n2,a\n4,d\n");
  EXPECT_EQ(Cql(absl::StrCat("COPY f.t TO '", Path("o.csv"),
                             "' WITH MAXOUTPUTSIZE = 2 AND HEADER = "
                             "TRUE AND NUMPROCESSES = 1"))
                .exit_code,
            0);
  Cql("TRUNCATE f.t");
  EXPECT_EQ(Cql(absl::StrCat("COPY f.t FROM '", Path("o.csv"), ",", Path("o.csv.1"),
                             "' WITH HEADER = TRUE"))
                .exit_code,
            0);
  EXPECT_EQ(Rows("t"), "1,a\n2,a\n4,d\n");
}

}  // namespace
}  // namespace tholos::cluster_test

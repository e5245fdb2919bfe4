// Folding, tokens and LIKE patterns, and the index terms that go with them.
#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "base/random.h"
#include "data/index_terms.h"
#include "data/schema/indexes.h"
#include "data/text/ascii_folding.h"
#include "data/text/characters.h"
#include "data/text/like_pattern.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::data {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

TableSchema TableWithColumn(TypeId type) {
  return {
      .keyspace = "ks",
      .name = "t",
      .columns = {{.name = "k", .type = DataType(TypeId::kText), .kind = ColumnKind::kPartitionKey},
                  {.name = "v", .type = DataType(type), .kind = ColumnKind::kRegular}}};
}

IndexSchema SasiWith(OptionMap options) {
  return {.name = "i", .column = "v", .class_name = "SASIIndex", .options = std::move(options)};
}

IndexTerms TextIndex(const IndexSchema& index) { return {TableWithColumn(TypeId::kText), index}; }

bool IsFound(const IndexTerms& index, const std::string& value, const std::vector<Slice>& slices) {
  bool found = false;
  index.OfRow({.cells = {Cell::Value(0, 1, value)}}, [&](std::string_view term) {
    found |= std::ranges::any_of(slices, [&](const Slice& slice) { return slice.Contains(term); });
  });
  return found;
}

bool IsCandidate(const IndexTerms& index, const std::string& value, const LikePattern& pattern) {
  return std::ranges::all_of(index.Like(pattern), [&](const std::vector<Slice>& slices) {
    return IsFound(index, value, slices);
  });
}

TEST(AsciiFolding, ChangesWhatLuceneChanges) {
  EXPECT_EQ(FoldToAscii("Łódź Tromsø Ærø Đà Nẵng Diyarbakır Þórshöfn Straße Œuvre"),
            "Lodz Tromso AEro Da Nang Diyarbakir THorshofn Strasse OEuvre");
  EXPECT_EQ(FoldToAscii("L’Aquila “a” – ﬁn ① Ａ"), "L'Aquila \"a\" - fin 1 A");
  for (const char* same :
       {"Йошкар-Ола", "Αθήνα", "हिन्दी", "が", "서울", "u\xCC\x88", "\xFF\xC3", ""}) {
    EXPECT_EQ(FoldToAscii(same), same);
  }
}

TEST(Words, EndAtUnicodeWordBoundaries) {
  EXPECT_THAT(WordsOf("It's 3.5, e-mail x_1 (example.org). 東京タワー"),
              ElementsAre("It's", "3.5", "e", "mail", "x_1", "example.org", "東", "京", "タワー"));
  EXPECT_THAT(WordsOf("a.1 1,000 end. Mu\xCC\x88he"),
              ElementsAre("a", "1", "1,000", "end", "Mu\xCC\x88he"));
  EXPECT_THAT(WordsOf(" ... __ \xFF"), IsEmpty());
}

std::string RandomLetters(base::RandomStream& random, uint64_t count) {
  const std::vector<std::string> letters = {"a", "b", "A",  "ä",
                                            "░", " ", "東", std::string(1, '\0')};
  std::string text;
  for (uint64_t i = 0; i < count; ++i) text += letters[random.Below(letters.size())];
  return text;
}

std::vector<IndexSchema> EveryKindOfTextIndex() {
  std::vector<IndexSchema> all = {{.name = "i", .column = "v"},
                                  {.name = "i", .column = "v", .options = {{"ascii", "true"}}}};
  for (const char* mode : {"PREFIX", "CONTAINS"}) {
    all.push_back(SasiWith({{"mode", mode}}));
    all.push_back(SasiWith({{"mode", mode},
                            {"analyzer_class", "NonTokenizingAnalyzer"},
                            {"normalize_uppercase", "true"}}));
    all.push_back(
        SasiWith({{"mode", mode}, {"analyzer_class", "DelimiterAnalyzer"}, {"delimiter", "░"}}));
    all.push_back(SasiWith(
        {{"mode", mode}, {"analyzed", "true"}, {"tokenization_normalize_lowercase", "true"}}));
  }
  return all;
}

TEST(LikeTerms, FindEveryValueThatMatchesAndFewOthers) {
  base::RandomStream random(4);
  for (const IndexSchema& schema : EveryKindOfTextIndex()) {
    SCOPED_TRACE(::testing::PrintToString(schema.options));
    const IndexTerms index = TextIndex(schema);
    int matches = 0;
    int needless = 0;
    for (int i = 0; i < 1000; ++i) {
      const std::string middle = RandomLetters(random, 1 + random.Below(5));
      const std::string text =
          (random.Chance(0.5) ? "%" : "") + middle + (random.Chance(0.5) ? "%" : "");
      const LikePattern pattern = LikePattern::Parse(text, index.like_analysis()).value();
      if (!index.CanFind(pattern.kind())) continue;
      std::string value = RandomLetters(random, random.Below(3));
      value += random.Chance(0.5) ? middle : "";
      value += RandomLetters(random, random.Below(3));
      const bool candidate = IsCandidate(index, value, pattern);
      if (pattern.Matches(value)) EXPECT_TRUE(candidate) << value << " LIKE " << text;
      matches += pattern.Matches(value) ? 1 : 0;
      needless += candidate && !pattern.Matches(value) ? 1 : 0;
    }
    EXPECT_GT(matches, 30);
    EXPECT_LT(needless, matches);
  }
}

TEST(LikeTerms, FindLongValuesAndTokens) {
  for (const IndexSchema& schema : EveryKindOfTextIndex()) {
    const IndexTerms index = TextIndex(schema);
    for (const size_t size : {1022, 1023, 1024, 20000}) {
      const std::string start(size, 'a');
      for (const std::string& text :
           {start + "bc", start + "%", start + "b%", "%" + start + "bc", std::string("%ab%")}) {
        const LikePattern pattern = LikePattern::Parse(text, index.like_analysis()).value();
        EXPECT_TRUE(pattern.Matches(start + "bc"));
        EXPECT_TRUE(IsCandidate(index, start + "bc", pattern)) << size;
      }
    }
  }
}

// The identity names the index's directory, so it decides which files of release 4c14128 are used as they are.
TEST(Level6Terms, KeepTheirFilesUnlessThereAreMoreNow) {
  const auto identity = [](OptionMap options) {
    return absl::BytesToHexString(TextIndex(SasiWith(std::move(options))).Identity());
  };
  const std::string plain = identity({});
  EXPECT_THAT(plain, ::testing::EndsWith("0541cc88c384"));
  EXPECT_EQ(identity({{"mode", "PREFIX"}}), plain);
  EXPECT_THAT(identity({{"case_sensitive", "false"}}), ::testing::EndsWith("0561cc88c3a4"));
  EXPECT_THAT(identity({{"ascii", "true"}}), ::testing::Not(::testing::EndsWith("024141")));
  std::vector<std::string> all;
  for (const IndexSchema& schema : EveryKindOfTextIndex())
    all.push_back(TextIndex(schema).Identity());
  std::ranges::sort(all);
  EXPECT_EQ(std::ranges::unique(all).size(), 1)
      << "only a plain index and one in PREFIX mode share their files";
}

TEST(AddressTerms, CoverBothFamiliesInTheOrderOfIpv6) {
  const DataType inet(TypeId::kInet);
  const IndexTerms index(TableWithColumn(TypeId::kInet), {.name = "i", .column = "v"});
  std::vector<std::string> all = {AsIpv6(inet.FromText("10.0.0.7").value())};
  for (const char* text : {"::", "::1", "0.0.0.0", "10.0.0.1", "10.0.0.7", "32.1.13.184",
                           "255.255.255.255", "a00:2::", "2001:db8::1"}) {
    all.push_back(inet.FromText(text).value());
  }
  for (const std::string& first : all) {
    for (const std::string& last : all) {
      const std::vector<Slice> slices = index.Addresses(AsIpv6(first), AsIpv6(last));
      for (const std::string& value : all) {
        const bool inside = AsIpv6(first) <= AsIpv6(value) && AsIpv6(value) <= AsIpv6(last);
        EXPECT_TRUE(!inside || IsFound(index, value, slices)) << inet.ToDisplay(value);
      }
      EXPECT_TRUE(slices.size() < 2 || slices[0].upper <= slices[1].lower);
    }
  }
  EXPECT_FALSE(IsFound(index, inet.FromText("9.0.0.0").value(),
                       index.Addresses(AsIpv6(all[4]), AsIpv6(all[5]))));
}

TEST(IgnoredOptions, AreThoseThatAskForWhatIsNotDone) {
  EXPECT_THAT(IgnoredOptions(SasiWith({{"analyzer_class", "StandardAnalyzer"},
                                       {"delimiter", ","},
                                       {"mode", "CONTAINS"},
                                       {"tokenization_enable_stemming", "true"},
                                       {"tokenization_locale", "en"},
                                       {"tokenization_normalize_lowercase", "true"},
                                       {"tokenization_skip_stop_words", "false"},
                                       {"unknown", "1"}})),
              ElementsAre("delimiter", "tokenization_enable_stemming", "unknown"));
  EXPECT_THAT(IgnoredOptions(SasiWith({{"normalize_lowercase", "true"}})),
              ElementsAre("normalize_lowercase"));
  EXPECT_THAT(IgnoredOptions({.class_name = "sai",
                              .options = {{"ascii", "true"}, {"optimize_for", "recall"}}}),
              ElementsAre("optimize_for"));
}

}  // namespace
}  // namespace tholos::data

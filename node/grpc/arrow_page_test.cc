#include "node/grpc/arrow_page.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstring>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/sim/test_world.h"
#include "cql/rows.h"
#include "data/types/type_parser.h"

namespace tholos::node {
namespace {

using namespace std::string_literals;
using ::testing::HasSubstr;

class ArrowPageTest : public ::testing::Test {
 protected:
  // One column named c. The text "null" stands for null.
  absl::StatusOr<ArrowPage> Convert(std::string_view type_name,
                                    const std::vector<std::string>& values,
                                    size_t bytes_max = SIZE_MAX) {
    const data::DataType type = data::ParseType(type_name, [](std::string_view, std::string_view) {
                                  return std::optional<data::UserType>();
                                }).value();
    cql::RowsResult rows{.columns = std::make_shared<std::vector<cql::ResultColumn>>(
                             1, cql::ResultColumn{.name = "c", .type = type})};
    for (const std::string& text : values)
      cql::AddRow({text == "null" ? data::Value() : type.FromText(text).value()}, &rows);
    return world_.Run(ToArrowPage(rows, choices_, bytes_max));
  }

  void Choose(uint32_t precision, uint32_t scale) {
    choices_.Clear();
    v1::ArrowChoice* choice = choices_.Add();
    choice->set_column("c");
    choice->set_precision(precision);
    choice->set_scale(scale);
  }

 private:
  base::sim::TestWorld world_;
  ArrowChoices choices_;
};

TEST_F(ArrowPageTest, NumbersAreLittleEndianAndNullsAreClearBits) {
  const ArrowPage page = Convert("smallint", {"1", "null", "-2"}).value();
  const v1::ArrowArray& array = page.arrays.Get(0);
  EXPECT_EQ(array.length(), 3u);
  EXPECT_EQ(array.null_count(), 1u);
  EXPECT_EQ(array.validity(), "\xfd");
  EXPECT_EQ(array.data(), "\x01\0\0\0\xfe\xff"s);
  EXPECT_GE(page.bytes, array.ByteSizeLong());
}

TEST_F(ArrowPageTest, AMapIsAListOfKeysAndValues) {
  const ArrowPage page =
      Convert("map<text, boolean>", {"{'a': false, 'bc': true}", "null"}).value();
  const v1::ArrowArray& map = page.arrays.Get(0);
  EXPECT_EQ(map.offsets(), "\0\0\0\0\x02\0\0\0\x02\0\0\0"s);
  const v1::ArrowArray& entries = map.children(0);
  EXPECT_EQ(entries.length(), 2u);
  EXPECT_EQ(entries.children(0).offsets(), "\0\0\0\0\x01\0\0\0\x03\0\0\0"s);
  EXPECT_EQ(entries.children(0).data(), "abc");
  EXPECT_EQ(entries.children(1).data(), "\x02");
}

TEST_F(ArrowPageTest, DecimalsAreExactOrRefused) {
  Choose(4, 2);
  const std::vector<std::pair<std::string, int>> fitting = {
      {"99.99", 9999}, {"-99.99", -9999},    {"1E+1", 1000},
      {"0E+99", 0},    {"0E-2000000000", 0}, {"-1.5" + std::string(60, '0'), -150}};
  for (const auto& [text, expected] : fitting) {
    const std::string data = Convert("decimal", {text}).value().arrays.Get(0).data();
    __int128 number = 0;
    ASSERT_EQ(data.size(), sizeof(number));
    std::memcpy(&number, data.data(), sizeof(number));
    EXPECT_TRUE(number == expected) << text;
  }
  for (const std::string& text : {"100"s, "-100"s, "0.001"s, "1E+2000000000"s, "1E-2000000000"s,
                                  "1." + std::string(60, '0') + "1", std::string(60, '9')})
    EXPECT_THAT(Convert("decimal", {text}).status().ToString(), HasSubstr("column c (decimal)"));
}

TEST_F(ArrowPageTest, WrongChoicesAreRefused) {
  for (const auto& [precision, scale] :
       {std::pair(39u, 0u), std::pair(5u, 6u), std::pair(0u, 1u)}) {
    Choose(precision, scale);
    EXPECT_THAT(Convert("decimal", {"1"}).status().ToString(), HasSubstr("arrow_choices"));
  }
  Choose(5, 0);
  EXPECT_THAT(Convert("int", {"1"}).status().ToString(), HasSubstr("neither a decimal"));
}

TEST_F(ArrowPageTest, TellsHowManyRowsFitAndTakesAtLeastOne) {
  const std::vector<std::string> nulls(10, "null");
  EXPECT_EQ(Convert("vector<double, 1000>", nulls, 30'000).value().rows, 3u);
  EXPECT_EQ(Convert("vector<double, 1000>", nulls, 1).value().rows, 1u);
  EXPECT_EQ(Convert("vector<double, 1000>", {"null"}, 1).value().arrays.size(), 1);
}

}  // namespace
}  // namespace tholos::node

#include "cli/load/value_text.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::cli {
namespace {

using data::DataType;
using data::TypeId;
using ::testing::HasSubstr;

// What the field says, as CQL writes the value; or the error.
std::string Read(TypeId type, const std::string& text, const ValueFormat& format = {}) {
  const auto bytes = ValueFromText(DataType(type), text, format);
  return bytes.ok() ? DataType(type).ToCqlLiteral(*bytes) : std::string(bytes.status().message());
}

TEST(ValueText, NumbersSpeakForThemselves) {
  const struct {
    TypeId type;
    const char* text;
    const char* value;
  } cases[] = {{TypeId::kDouble, "1234.5", "1234.5"},
               {TypeId::kDouble, " 1234.5 ", "1234.5"},
               {TypeId::kDouble, "12,5", "12.5"},
               {TypeId::kDouble, "-12,55", "-12.55"},
               {TypeId::kDouble, "0,125", "0.125"},
               {TypeId::kDouble, "1234,567", "1234.567"},
               {TypeId::kDouble, "1.234,5", "1234.5"},
               {TypeId::kDouble, "1,234.5", "1234.5"},
               {TypeId::kDouble, "1,234,567", "1234567"},
               {TypeId::kDouble, "1.234.567", "1234567"},
               {TypeId::kDouble, "1.234", "1.234"},
               {TypeId::kDouble, "1,5E+3", "1500"},
               {TypeId::kDecimal, "12,50", "12.50"},
               {TypeId::kDouble, "1 234,567", "1234.567"},
               {TypeId::kDouble, "-1'234.5", "-1234.5"},
               {TypeId::kInt, "1\u202F234\u00A0567", "1234567"},
               {TypeId::kInt, "7.0", "7"},
               {TypeId::kInt, "-7.00", "-7"},
               {TypeId::kInt, "1,234,567", "1234567"},
               {TypeId::kInt, "''", "''"}};
  for (const auto& c : cases) EXPECT_EQ(Read(c.type, c.text), c.value) << c.text;
  EXPECT_THAT(Read(TypeId::kDouble, "1,234"), HasSubstr("'1,234' can be two numbers: DECIMALSEP"));
  EXPECT_THAT(Read(TypeId::kInt, "1,234"), HasSubstr("can be two numbers"));
  // A thousand in German, where 1.234 is read by the same rule.
  for (const char* text : {"1.000", "-12.000", " 100.000 ", "2.500"}) {
    EXPECT_THAT(Read(TypeId::kInt, text), HasSubstr("can be two numbers: DECIMALSEP")) << text;
  }
  EXPECT_EQ(Read(TypeId::kBigint, "1234.000"), "1234");
  EXPECT_EQ(Read(TypeId::kVarint, "0.000"), "0");
  EXPECT_THAT(Read(TypeId::kInt, "7.5"), HasSubstr("not \"7.5\""));
  EXPECT_THAT(Read(TypeId::kDouble, "1,23,4"), HasSubstr("can be two numbers"));
  EXPECT_THAT(Read(TypeId::kDouble, "12 34"), HasSubstr("expected a number"));
  EXPECT_THAT(Read(TypeId::kDouble, "12 EUR"), HasSubstr("expected a number"));
}

TEST(ValueText, WhatOthersOfTheFileSay) {
  EXPECT_EQ(CommaUseOf("12,5"), CommaUse::kDecimal);
  EXPECT_EQ(CommaUseOf("1,234.5"), CommaUse::kGroups);
  EXPECT_EQ(CommaUseOf("1.234.567"), CommaUse::kDecimal);
  EXPECT_EQ(CommaUseOf("2.5"), CommaUse::kGroups);
  EXPECT_EQ(CommaUseOf("1,234"), CommaUse::kUnknown);
  EXPECT_EQ(CommaUseOf("7"), CommaUse::kUnknown);
  const ValueFormat decimals{.numbers = {.decimal = ','}};
  EXPECT_EQ(Read(TypeId::kDouble, "1,234", decimals), "1.234");
  EXPECT_THAT(Read(TypeId::kDouble, "1.234", decimals), HasSubstr("can be two numbers"));
  const ValueFormat groups{.numbers = {.group = ','}};
  EXPECT_EQ(Read(TypeId::kDouble, "1,234", groups), "1234");
  EXPECT_EQ(Read(TypeId::kInt, "1,000", decimals), "1");
  EXPECT_EQ(Read(TypeId::kInt, "1.000", groups), "1");
  EXPECT_EQ(Read(TypeId::kInt, "1.000", {.numbers = {.given = true}}), "1");
}

TEST(ValueText, NumbersWithMarksThatWereGiven) {
  const ValueFormat german{.numbers = {.decimal = ',', .group = '.', .given = true}};
  for (const char* text : {"1234567.25", "-1234567.25", "0.5", "123", "NaN", "1e+30"}) {
    const std::string bytes = DataType(TypeId::kDouble).FromText(text).value();
    const std::string shown = ValueToText(DataType(TypeId::kDouble), bytes, german);
    const auto back = ValueFromText(DataType(TypeId::kDouble), shown, german);
    ASSERT_TRUE(back.ok()) << shown << ": " << back.status();
    if (std::string(text) != "NaN") EXPECT_EQ(*back, bytes) << shown;
  }
  EXPECT_EQ(ValueToText(DataType(TypeId::kDouble), data::EncodeDouble(-1234567.25), german),
            "-1.234.567,25");
  EXPECT_EQ(ValueToText(DataType(TypeId::kInt), data::EncodeInt(123456), german), "123.456");
  EXPECT_EQ(Read(TypeId::kDouble, "1.234", german), "1234");
  const ValueFormat comma{.numbers = {.decimal = ',', .given = true}};
  EXPECT_THAT(Read(TypeId::kDouble, "1.234,5", comma), HasSubstr("neither DECIMALSEP nor"));
  const ValueFormat digits{.float_digits = 3, .double_digits = 4};
  EXPECT_EQ(ValueToText(DataType(TypeId::kDouble), data::EncodeDouble(3.14159), digits), "3.142");
}

TEST(ValueText, Truth) {
  for (const char* text : {"true", "TRUE", "t", "yes", "Y", "1", " on "}) {
    EXPECT_EQ(Read(TypeId::kBoolean, text), "true") << text;
  }
  for (const char* text : {"False", "f", "no", "0"})
    EXPECT_EQ(Read(TypeId::kBoolean, text), "false");
  EXPECT_EQ(Read(TypeId::kBoolean, "maybe"), "'maybe' is neither true nor false");
  const ValueFormat german{.booleans = {"WAHR", "FALSCH"}};
  EXPECT_EQ(Read(TypeId::kBoolean, "wahr", german), "true");
  EXPECT_EQ(Read(TypeId::kBoolean, "true", german), "'true' is neither WAHR nor FALSCH");
  EXPECT_EQ(ValueToText(DataType(TypeId::kBoolean), data::EncodeBoolean(false), german), "FALSCH");
}

TEST(ValueText, AFormattedValueIsRightOrRefused) {
  EXPECT_EQ(Read(TypeId::kDate, "2026-03-04 00:00+0100", {.datetime = "%Y-%m-%d %H:%M%z"}),
            "'2026-03-04'");
  EXPECT_EQ(Read(TypeId::kDate, "2026-03-04 UTC", {.datetime = "%Y-%m-%d %Z"}), "'2026-03-04'");
  EXPECT_THAT(Read(TypeId::kTimestamp, "2026-03-04 PST", {.datetime = "%Y-%m-%d %Z"}),
              HasSubstr("not in UTC"));
  EXPECT_THAT(Read(TypeId::kDate, "04.03.26", {.datetime = "%d.%m.%Y"}), HasSubstr("two digits"));
  EXPECT_THAT(Read(TypeId::kDate, "2026-063", {.datetime = "%Y-%j"}), HasSubstr("day of the year"));
  for (const TypeId type : {TypeId::kDate, TypeId::kTimestamp})
    EXPECT_THAT(Read(type, "1772582400000000000", {.datetime = "%s"}),
                HasSubstr("out of the range"));
  const ValueFormat commas{.numbers = {.decimal = '.', .group = ',', .given = true}};
  EXPECT_THAT(Read(TypeId::kDouble, "12,5", commas), HasSubstr("three digits"));
  EXPECT_EQ(Read(TypeId::kInt, "12,34,567", commas), "1234567");
}

TEST(ValueText, TimesByFormat) {
  const DataType type(TypeId::kTimestamp);
  const ValueFormat format{.datetime = "%d.%m.%Y %H:%M:%E3S"};
  const std::string bytes = data::EncodeBigint(1'700'000'000'123);
  EXPECT_EQ(ValueToText(type, bytes, format), "14.11.2023 22:13:20.123");
  EXPECT_EQ(*ValueFromText(type, "14.11.2023 22:13:20.123", format), bytes);
  // What CQL has is read as well.
  EXPECT_EQ(*ValueFromText(type, "2023-11-14 22:13:20.123", format), bytes);
  EXPECT_THAT(std::string(ValueFromText(type, "11/14/2023", format).status().message()),
              HasSubstr("expected a timestamp as '%d.%m.%Y %H:%M:%E3S', found '11/14/2023'"));
  EXPECT_EQ(ValueToText(DataType(TypeId::kText), "x", format), "x");
  EXPECT_EQ(Read(TypeId::kDate, "14.11.2023", {.datetime = "%d.%m.%Y"}), "'2023-11-14'");
  // Python's letters.
  const ValueFormat python{.datetime = "%Y-%m-%d %H:%M:%S.%f%z"};
  EXPECT_EQ(*ValueFromText(type, "2023-11-14 22:13:20.123456+00:00", python), bytes);
  EXPECT_EQ(ValueToText(type, bytes, python), "2023-11-14 22:13:20.123+0000");
  EXPECT_THAT(Read(TypeId::kTimestamp, "14.11.2023"),
              HasSubstr("DATETIMEFORMAT names another form"));
  EXPECT_TRUE(ValueFromText(type, "now", {}).ok());
}

TEST(ValueText, NumbersForTimesAreReadOnlyInAPlausibleUnit) {
  EXPECT_EQ(Read(TypeId::kDate, "20260304"), "'2026-03-04'");
  EXPECT_EQ(Read(TypeId::kDate, "2147483648"), "'1970-01-01'");
  for (const char* text : {"46085", "0", "-5", "04032026", "20122012", "260304", "1772582400"}) {
    EXPECT_THAT(Read(TypeId::kDate, text), HasSubstr("is a number, not a date")) << text;
  }
  EXPECT_EQ(Read(TypeId::kDate, "04032026", {.datetime = "%d%m%Y"}), "'2026-03-04'");

  const std::string midnight = "'2026-03-04 00:00:00.000+0000'";
  EXPECT_EQ(Read(TypeId::kTimestamp, "1772582400000"), midnight);
  EXPECT_EQ(Read(TypeId::kTimestamp, "0"), "'1970-01-01 00:00:00.000+0000'");
  for (const char* text :
       {"46085", "20260304", "1772582400", "20260304000000", "1772582400000000"}) {
    EXPECT_THAT(Read(TypeId::kTimestamp, text), HasSubstr("as milliseconds would be")) << text;
  }
  EXPECT_EQ(Read(TypeId::kTimestamp, "1772582400", {.datetime = "%s"}), midnight);
  EXPECT_EQ(Read(TypeId::kTimestamp, "20260304", {.datetime = "%Y%m%d"}), midnight);
  EXPECT_EQ(Read(TypeId::kTimestamp, "20260304000000", {.datetime = "%Y%m%d%H%M%S"}), midnight);
  EXPECT_EQ(Read(TypeId::kTimestamp, "46085", {.datetime = "%Q"}),
            "'1970-01-01 00:00:46.085+0000'");
  EXPECT_EQ(ValueToText(DataType(TypeId::kTimestamp), data::EncodeBigint(7), {.datetime = "%Q"}),
            "7");

  EXPECT_EQ(Read(TypeId::kTime, "37800000000000"), "'10:30:00.000000000'");
  EXPECT_THAT(Read(TypeId::kTime, "103000"), HasSubstr("would be nanoseconds"));

  const DataType days = DataType::List(DataType(TypeId::kDate), false);
  EXPECT_EQ(days.ToDisplay(ValueFromText(days, "[20260304]", {}).value()), "['2026-03-04']");
  EXPECT_FALSE(ValueFromText(days, "[46085]", {}).ok());
}

// Null and the empty value are two things, in types that have both.
TEST(ValueText, TheEmptyValue) {
  for (const TypeId id : {TypeId::kInt, TypeId::kTimestamp, TypeId::kInet, TypeId::kUuid}) {
    EXPECT_EQ(ValueToText(DataType(id), "", {}), "''");
    EXPECT_EQ(ValueFromText(DataType(id), "''", {}).value(), "");
  }
  EXPECT_EQ(ValueToText(DataType(TypeId::kText), "", {}), "");
  EXPECT_EQ(ValueFromText(DataType(TypeId::kText), "''", {}).value(), "''");
  EXPECT_EQ(ValueToText(DataType(TypeId::kBlob), "", {}), "0x");
}

}  // namespace
}  // namespace tholos::cli

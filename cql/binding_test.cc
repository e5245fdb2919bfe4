#include "cql/binding.h"

#include "base/coding.h"
#include "gtest/gtest.h"

namespace tholos::cql {
namespace {

std::string WithLength(std::string_view value) {
  std::string raw;
  base::PutBigEndian32(&raw, static_cast<uint32_t>(value.size()));
  return raw.append(value);
}

TEST(BindValueViews, TakeExactlyOneValidValueForEachMarker) {
  const data::DataType text(data::TypeId::kText);
  const std::vector<ResultColumn> parameters = {{.type = text},
                                                {.type = data::DataType::Set(text, false)}};
  const std::string null = "\xFF\xFF\xFF\xFF";
  const std::string unset = "\xFF\xFF\xFF\xFE";
  const std::string two = data::EncodeInt(2);
  KeptBytes kept;
  std::vector<ArgumentView> views;
  const auto binds = [&](const std::string& raw) {
    return BindValueViews(parameters, {.value_bytes_max = 20}, raw, kept, &views);
  };
  ASSERT_TRUE(binds(null + WithLength(two + WithLength("b") + WithLength("a"))));
  EXPECT_FALSE(views[0].value.has_value() || views[0].unset);
  EXPECT_EQ(views[1].value, two + WithLength("a") + WithLength("b"));
  ASSERT_TRUE(binds(WithLength("") + unset));
  EXPECT_TRUE(views[0].value.has_value() && views[1].unset);

  for (const std::string& raw :
       {null, std::string(12, '\xFF'), null + "\xFF\xFF\xFF\xFD", null + "\xFF", null + two,
        WithLength("\xC0") + null, WithLength(std::string(21, 'v')) + null, null + WithLength(two)})
    EXPECT_FALSE(binds(raw)) << testing::PrintToString(raw);
}

}  // namespace
}  // namespace tholos::cql

#include "cli/shell/script_rows.h"

#include "gtest/gtest.h"

namespace tholos::cli {
namespace {

TEST(ScriptRows, EndAtTheirMarkOrWithTheScript) {
  const struct {
    std::string_view script;
    std::string_view rows;
    std::string_view rest;
  } cases[] = {{";\n1,a\n2,b", "1,a\n2,b", ""},
               {"; -- rows\n1,it's\n\\.\r\nUSE a;", "1,it's\n", "\nUSE a;"},
               {";\n\\.\n", "", "\n"},
               {";\nupdate profile,1\ncopy file,2\n\\.", "update profile,1\ncopy file,2\n", ""},
               {";\nselect,1\n", "select,1\n", ""},
               {";\nUpdate failed,1\n\\.", "Update failed,1\n", ""}};
  for (const auto& c : cases) {
    std::string_view rest = c.script;
    EXPECT_EQ(TakeScriptRows(&rest), c.rows) << c.script;
    EXPECT_EQ(rest, c.rest) << c.script;
  }
}

TEST(ScriptRows, AreOnStandardInputIfTheScriptHasNone) {
  for (const std::string_view script :
       {"", ";", ";\n\n-- done\n", "; USE a;\n1,a\n", ";\n/* next */ select\n* FROM t;", ";\nEXIT",
        ";\nSELECT\ta,b FROM t;", ";\nCOPY u FROM STDIN;\n1,a\n\\.\n"}) {
    std::string_view rest = script;
    EXPECT_EQ(TakeScriptRows(&rest), std::nullopt) << script;
    EXPECT_EQ(rest, script);
  }
}

}  // namespace
}  // namespace tholos::cli

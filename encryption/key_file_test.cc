#include "encryption/key_file.h"

#include "absl/strings/escaping.h"
#include "absl/strings/str_replace.h"
#include "base/random.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::encryption {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

std::string TextOfTwoKeys() {
  return FormatKeyFile(
      {KeyLine::Plain(std::string(kKeyBytes, 'a')), KeyLine::Plain(std::string(kKeyBytes, 'b'))});
}

TEST(KeyFile, IsReadAsEditorsSaveIt) {
  const std::string text = TextOfTwoKeys();
  for (const std::string& saved :
       {text, "\xEF\xBB\xBF" + absl::StrReplaceAll(text, {{"\n", " \r\n\r\n"}}),
        absl::StrReplaceAll(text, {{" plain ", "\tplain  "}}), text.substr(0, text.size() - 1)}) {
    Keyring keyring;
    ASSERT_TRUE(LoadKeys(saved, "key", nullptr, &keyring).ok()) << saved;
    EXPECT_EQ(keyring.newest(), IdOfKey(std::string(kKeyBytes, 'b')));
    EXPECT_EQ(keyring.listed().size(), 2u);
  }
  EXPECT_THAT(ParseKeyFile("\xFF\xFE#", "key").status().ToString(), HasSubstr("UTF-16"));
  EXPECT_THAT(ParseKeyFile("# none\n", "key").status().ToString(), HasSubstr("has no key"));
  EXPECT_THAT(ParseKeyFile("\nsecret\n", "key").status().ToString(),
              testing::AllOf(HasSubstr("key:2"), Not(HasSubstr("secret"))));
}

TEST(KeyFile, NoDamageYieldsAnotherKey) {
  base::RandomStream random(1);
  const std::string first(kKeyBytes, 'a');
  const std::string second(kKeyBytes, 'b');
  int refused = 0;
  for (int i = 0; i < 2000; ++i) {
    std::string text = TextOfTwoKeys();
    text[random.Below(text.size())] = static_cast<char>(random.Next());
    if (random.Chance(0.2)) text.resize(random.Below(text.size()));
    Keyring keyring;
    const absl::Status loaded = LoadKeys(text, "key", nullptr, &keyring);
    refused += loaded.ok() ? 0 : 1;
    EXPECT_EQ(loaded.ok(), keyring.newest().has_value());
    EXPECT_THAT(loaded.ToString(), Not(HasSubstr(absl::Base64Escape(first).substr(0, 12))));
    for (const KeyId id : keyring.listed())
      EXPECT_THAT(keyring.Find(id), testing::AnyOf(first, second));
  }
  EXPECT_GT(refused, 500);
}

TEST(KeyFile, TheServerIsAskedOnlyForNewKeys) {
  const std::string key(kKeyBytes, 'a');
  const std::string text = FormatKeyFile({{IdOfKey(key), "vault:transit/x", "vault:v1:abc"}});
  int calls = 0;
  const Unwrap unwrap = [&](const KeyLine&) {
    return ++calls == 1 ? std::string(kKeyBytes, 'x') : key;
  };
  Keyring keyring;
  EXPECT_THAT(LoadKeys(text, "key", nullptr, &keyring).ToString(), HasSubstr("only plain keys"));
  EXPECT_THAT(LoadKeys(text, "key", unwrap, &keyring).ToString(),
              HasSubstr("does not match its id"));
  EXPECT_TRUE(LoadKeys(text, "key", unwrap, &keyring).ok());
  EXPECT_TRUE(LoadKeys(text, "key", unwrap, &keyring).ok());
  EXPECT_EQ(calls, 2);
}

TEST(Keyring, KeepsAKeyThatHasLeftTheFile) {
  const std::string old_key(kKeyBytes, 'a');
  Keyring keyring;
  keyring.Set({old_key});
  keyring.Set({std::string(kKeyBytes, 'b')});
  EXPECT_FALSE(keyring.listed().contains(IdOfKey(old_key)));
  EXPECT_TRUE(keyring.Derive(IdOfKey(old_key), "salt", "purpose", "a file").ok());
  EXPECT_TRUE(IsMissingKey(keyring.Derive(1, "salt", "purpose", "a file").status()));
}

}  // namespace
}  // namespace tholos::encryption

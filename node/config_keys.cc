#include "node/config_keys.h"

#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "node/memory.h"
#include "node/setting_forms.h"

namespace tholos::node {
namespace {

template <typename T>
T ValueOf(const T& member) {
  return member;
}
template <typename T>
T ValueOf(const base::Tunable<T>& member) {
  return member.get();
}

template <typename T>
void SetIfTunable(const T& /*from*/, const T& /*running*/) {}
template <typename T>
void SetIfTunable(const base::Tunable<T>& from, const base::Tunable<T>& running) {
  running.Set(from);
}

template <typename Member, typename T>
ConfigKey KeyOfRow(std::string_view section, std::string_view name, Member& (*write)(Settings&),
                   const Member& (*read)(const Settings&), const form::Form<T>& form,
                   SettingChange change, std::string_view help, std::string_view flag = {}) {
  const auto get = [read](const Config& config) { return static_cast<T>(ValueOf(read(config))); };
  return {.name = name,
          .section = section,
          .is_live = change == SettingChange::kLive,
          .range = form.range,
          .help = help,
          .flag = flag,
          .set =
              [=](const std::string& text, Config* config) {
                T value = get(*config);
                THOLOS_RETURN_IF_ERROR(form.parse(text, &value));
                write(*config) = static_cast<decltype(ValueOf(read(*config)))>(value);
                return absl::OkStatus();
              },
          .show = [=](const Config& config) { return form.show(get(config), config); }};
}

std::vector<ConfigKey> KeysOfRows() {
  using namespace form;  // NOLINT(google-build-using-namespace): the rows name the forms.
  using enum SettingChange;
  std::vector<ConfigKey> keys;
  std::string_view section;
#define THOLOS_SECTION(title) section = #title;
#define THOLOS_SETTING(name, type, value, ...) THOLOS_OPTION(name, name, __VA_ARGS__)
#define THOLOS_OPTION(name, member, ...)                                  \
  keys.push_back(KeyOfRow(                                                \
      section, #name, +[](Settings& all) -> auto& { return all.member; }, \
      +[](const Settings& all) -> auto& { return all.member; }, __VA_ARGS__));
#include "node/settings.def"
  return keys;
}

}  // namespace

const std::vector<ConfigKey>& ConfigKeys() {
  static const auto* keys = new std::vector<ConfigKey>(KeysOfRows());
  return *keys;
}

Config Unshared(Config config) {
#define THOLOS_SECTION(title)
#define THOLOS_SETTING(name, ...) THOLOS_OPTION(name, name, )
#define THOLOS_OPTION(name, member, ...) config.member = ValueOf(config.member);
#include "node/settings.def"
  return config;
}

void SetTunables(const Settings& from, const Settings& running) {
#define THOLOS_SECTION(title)
#define THOLOS_SETTING(name, ...) THOLOS_OPTION(name, name, )
#define THOLOS_OPTION(name, member, ...) SetIfTunable(from.member, running.member);
#include "node/settings.def"
}

std::string DescribeSettings() {
  std::string text;
  std::string_view section;
  for (const ConfigKey& key : ConfigKeys()) {
    if (std::exchange(section, key.section) != key.section)
      base::StrAppend(&text, text.empty() ? "" : "\n",
                      "| setting | default | values | live | meaning |\n|---|---|---|---|---|\n");
    const std::string value = key.show(Config());
    base::StrAppend(&text, "| `", key.name, "` |", value.empty() ? "" : " `" + value + "`", " |",
                    key.range.empty() ? "" : " " + key.range, " |", key.is_live ? " yes" : "",
                    " | ", key.help, " |\n");
  }
  return text;
}

}  // namespace tholos::node

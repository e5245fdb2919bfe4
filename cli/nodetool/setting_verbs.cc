// The verbs that read or change one setting, as `tholos settings` does.
#include <iostream>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "cli/nodetool/verbs.h"

namespace tholos::cli::nodetool {
namespace {

std::string ReadSetting(NodeClient& node, const char* name) {
  pb::GetSettingsRequest request;
  request.add_names(name);
  const pb::Settings response = node.Call(&pb::Admin::Stub::GetSettings, request);
  if (response.settings().empty()) throw Failure(2, absl::StrCat("the node has no setting ", name));
  return response.settings(0).value();
}

int64_t ReadMilliseconds(NodeClient& node, const char* name) {
  absl::Duration duration;
  if (!absl::ParseDuration(ReadSetting(node, name), &duration))
    throw Failure(2, absl::StrCat(name, " is not a duration"));
  return absl::ToInt64Milliseconds(duration);
}

void ChangeSetting(NodeClient& node, const char* name, const std::string& value) {
  pb::SetSettingsRequest request;
  (*request.mutable_values())[name] = value;
  node.Call(&pb::Admin::Stub::SetSettings, request);
}

std::string NumberWithUnit(const Arguments& arguments, size_t index, const char* unit) {
  uint64_t number = 0;
  if (index >= arguments.positional.size() ||
      !absl::SimpleAtoi(arguments.positional[index], &number))
    throw UsageError(absl::StrCat("expected a whole number of ", unit));
  return absl::StrCat(number, unit);
}

const std::string& TimeoutType(const Arguments& arguments) {
  constexpr std::string_view kTypes[] = {"read",         "range",    "write",
                                         "counterwrite", "truncate", "misc"};
  if (arguments.positional.empty() || std::ranges::count(kTypes, arguments.positional[0]) == 0)
    throw UsageError(
        "Timeout type requires one of (read, range, write, counterwrite, truncate, misc)");
  return arguments.positional[0];
}

template <bool kOn>
void SwitchHandoff(NodeClient& node, const Arguments& /*arguments*/) {
  ChangeSetting(node, "hinted_handoff", kOn ? "true" : "false");
}

template <bool kOn>
void SwitchDelivery(NodeClient& node, const Arguments& /*arguments*/) {
  ChangeSetting(node, "hints_delivery", kOn ? "true" : "false");
}

void StatusHandoff(NodeClient& node, const Arguments& /*arguments*/) {
  std::cout << (ReadSetting(node, "hinted_handoff") == "true" ? "Hinted handoff is running\n"
                                                              : "Hinted handoff is not running\n");
}

void SetHintThrottle(NodeClient& node, const Arguments& arguments) {
  const std::string rate = NumberWithUnit(arguments, 0, "KiB");
  // In Cassandra, 0 lifts the limit.
  ChangeSetting(node, "hints_rate", rate == "0KiB" ? "32MiB" : rate);
}

void SetHintWindow(NodeClient& node, const Arguments& arguments) {
  ChangeSetting(node, "hints_window", NumberWithUnit(arguments, 0, "ms"));
}

void GetHintWindow(NodeClient& node, const Arguments& /*arguments*/) {
  std::cout << absl::StrCat("Current max hint window: ", ReadMilliseconds(node, "hints_window"),
                            " ms\n");
}

void SetTimeout(NodeClient& node, const Arguments& arguments) {
  const std::string& type = TimeoutType(arguments);
  ChangeSetting(node, "request_timeout", NumberWithUnit(arguments, 1, "ms"));
  std::cerr << "The timeout holds for all requests, not only for the type " << type << "\n";
}

void GetTimeout(NodeClient& node, const Arguments& arguments) {
  const std::string& type = TimeoutType(arguments);
  std::cout << absl::StrCat("Current timeout for type ", type, ": ",
                            ReadMilliseconds(node, "request_timeout"), " ms\n");
}

}  // namespace

std::vector<Verb> SettingVerbs() {
  return {
      {"disablehandoff", "", "Stores no new hints", "", 0, {}, &SwitchHandoff<false>},
      {"enablehandoff", "", "Stores hints again", "", 0, {}, &SwitchHandoff<true>},
      {"getmaxhintwindow", "", "How long hints are kept", "", 0, {}, &GetHintWindow},
      {"gettimeout", "", "The timeout of all requests", "<type>", 1, {}, &GetTimeout},
      {"pausehandoff", "", "Delivers no hints", "", 0, {}, &SwitchDelivery<false>},
      {"resumehandoff", "", "Delivers hints again", "", 0, {}, &SwitchDelivery<true>},
      {"sethintedhandoffthrottlekb", "", "Sets hints_rate", "<KiB/s>", 1, {}, &SetHintThrottle},
      {"setmaxhintwindow", "", "Sets hints_window", "<ms>", 1, {}, &SetHintWindow},
      {"settimeout", "", "Sets the timeout of all requests", "<type> <ms>", 2, {}, &SetTimeout},
      {"statushandoff", "", "Whether hints are stored", "", 0, {}, &StatusHandoff},
  };
}

}  // namespace tholos::cli::nodetool

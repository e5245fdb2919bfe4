#include "cli/json_output.h"

#include <google/protobuf/stubs/common.h>
#include <google/protobuf/util/json_util.h>

#include <iostream>
#include <map>
#include <optional>
#include <sstream>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "cli/options.h"
#include "cql/json/json.h"
#include "data/types/data_type.h"

namespace tholos::cli {
namespace {

struct JsonReport {
  std::stringstream text;
  std::streambuf* standard_output = std::cout.rdbuf(text.rdbuf());
  std::map<std::string, std::string> members;
  std::map<std::string, std::map<std::string, std::string>> objects;
};

std::optional<JsonReport>& CurrentReport() {
  static std::optional<JsonReport> report;
  return report;
}

std::string JsonOfMessage(const google::protobuf::Message& message) {
  google::protobuf::util::JsonPrintOptions options;
#if GOOGLE_PROTOBUF_VERSION >= 5026000
  options.always_print_fields_with_no_presence = true;
#else
  options.always_print_primitive_fields = true;
#endif
  options.preserve_proto_field_names = true;
  std::string json;
  if (const auto status = google::protobuf::util::MessageToJsonString(message, &json, options);
      !status.ok())
    Fail("cannot print the response as JSON: " + status.ToString());
  return json;
}

}  // namespace

void StartJsonOutput() {
  if (!CurrentReport()) CurrentReport().emplace();
}

void FinishJsonOutput(bool ok) {
  std::optional<JsonReport>& report = CurrentReport();
  if (!report) return;
  std::cout.rdbuf(report->standard_output);
  if (ok) {
    report->members.erase("error");
  } else {
    report->members.emplace("error", JsonText("the command failed: see standard error"));
  }
  std::vector<std::pair<std::string, std::string>> members = {{"ok", ok ? "true" : "false"}};
  members.insert(members.end(), report->members.begin(), report->members.end());
  for (const auto& [name, object] : report->objects)
    members.emplace_back(name, JsonObject({object.begin(), object.end()}));
  std::vector<std::string> lines;
  for (std::string line; std::getline(report->text, line);) lines.push_back(JsonText(line));
  members.emplace_back("lines", JsonArray(lines));
  std::cout << JsonObject(members) << "\n";
  report.reset();
}

void ReportJson(const std::string& name, std::string json) {
  if (auto& report = CurrentReport()) report->members[name] = std::move(json);
}

void ReportJson(const std::string& name, const google::protobuf::Message& message) {
  if (CurrentReport()) ReportJson(name, JsonOfMessage(message));
}

void ReportJsonOf(const std::string& name, const std::string& key, std::string json) {
  if (auto& report = CurrentReport()) report->objects[name][key] = std::move(json);
}

void ReportJsonOf(const std::string& name, const std::string& key,
                  const google::protobuf::Message& message) {
  if (CurrentReport()) ReportJsonOf(name, key, JsonOfMessage(message));
}

std::string JsonObject(const std::vector<std::pair<std::string, std::string>>& members) {
  const auto append = [](std::string* out, const auto& member) {
    *out += JsonText(member.first) + ":" + member.second;
  };
  return "{" + absl::StrJoin(members, ",", append) + "}";
}

std::string JsonArray(const std::vector<std::string>& values) {
  return "[" + absl::StrJoin(values, ",") + "]";
}

std::string JsonText(const std::string& text) {
  return cql::QuoteJson(data::IsValidUtf8(text) ? text : absl::CHexEscape(text));
}

}  // namespace tholos::cli

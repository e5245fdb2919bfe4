// With --json, a command prints one JSON object when it ends (docs/reference/commands.md). It has `ok`, the members that the
// command has reported, and in `lines` the text that it would have printed.
#pragma once

#include <google/protobuf/message.h>

#include <string>
#include <utility>
#include <vector>

namespace tholos::cli {

// Diverts std::cout until FinishJsonOutput. Without this call, the functions that report or finish do nothing.
void StartJsonOutput();
void FinishJsonOutput(bool ok);

// Sets or replaces a member.
void ReportJson(const std::string& name, std::string json);
void ReportJson(const std::string& name, const google::protobuf::Message& message);
// Sets a member of the object `name`, which is keyed by node or table.
void ReportJsonOf(const std::string& name, const std::string& key, std::string json);
void ReportJsonOf(const std::string& name, const std::string& key,
                  const google::protobuf::Message& message);

// The values are JSON.
std::string JsonObject(const std::vector<std::pair<std::string, std::string>>& members);
std::string JsonArray(const std::vector<std::string>& values);
// Bytes that are not UTF-8 are shown as escapes.
std::string JsonText(const std::string& text);

}  // namespace tholos::cli

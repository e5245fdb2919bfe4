// How views are stored among the extensions of tables. docs/internals/views.md has the layouts.
#include "absl/strings/escaping.h"
#include "base/strings.h"
#include "base/uuid_coding.h"
#include "data/schema/state.h"
#include "data/schema/views.h"

namespace tholos::data {
namespace {

constexpr std::string_view kViewExtensionPrefix = kViewMarker;
constexpr char kBuildExtension[] = "tholos_view_build";

std::string BytesOfExtension(const std::string& hex) {
  return DataType(TypeId::kBlob).FromText(hex).value_or("");
}

void PutTexts(std::string* out, const std::vector<std::string>& texts) {
  base::PutVarint(out, texts.size());
  for (const std::string& text : texts) base::PutBytes(out, text);
}

std::vector<std::string> TakeTexts(base::Reader* in) {
  std::vector<std::string> texts(in->Count(1));
  for (std::string& text : texts) text = in->Bytes();
  return texts;
}

std::string EncodeView(const ViewDefinition& view) {
  std::string out;
  base::PutVarint(&out, view.key.size());
  for (const ViewDefinition::KeyColumn& column : view.key) {
    base::PutBytes(&out, column.name);
    base::PutU8(&out, column.in_partition_key ? 1 : 0);
    base::PutU8(&out, column.descending ? 1 : 0);
  }
  PutTexts(&out, view.selected);
  base::PutVarint(&out, view.where.size());
  for (const ViewCondition& condition : view.where) {
    PutTexts(&out, condition.columns);
    base::PutU8(&out, condition.outcomes);
    base::PutVarint(&out, condition.alternatives.size());
    for (const auto& values : condition.alternatives) PutTexts(&out, values);
  }
  PutSettings(&out, view.settings);
  return out;
}

ViewDefinition TakeView(base::Reader* in) {
  ViewDefinition view;
  view.key.resize(in->Count(3));
  for (ViewDefinition::KeyColumn& column : view.key)
    column = {std::string(in->Bytes()), in->U8() != 0, in->U8() != 0};
  view.selected = TakeTexts(in);
  view.where.resize(in->Count(3));
  for (ViewCondition& condition : view.where) {
    condition = {TakeTexts(in), in->U8()};
    if (condition.outcomes > 6) in->Fail();
    condition.alternatives.resize(in->Count(1));
    for (auto& values : condition.alternatives) {
      values = TakeTexts(in);
      if (values.size() != condition.columns.size()) in->Fail();
    }
  }
  view.settings = TakeSettings(in);
  return view;
}

}  // namespace

bool IsViewExtension(std::string_view name) { return name.starts_with(kViewExtensionPrefix); }

std::vector<ViewDefinition> ViewDefinitionsOf(const TableSchema& table) {
  std::vector<ViewDefinition> views;
  for (const auto& [name, hex] : table.options.extensions) {
    if (!IsViewExtension(name)) continue;
    const std::string bytes = BytesOfExtension(hex);
    base::Reader in(bytes);
    ViewDefinition view = TakeView(&in);
    view.name = name.substr(kViewExtensionPrefix.size());
    // The schema has a checksum, so anything else is an extension that a user of an earlier release has set.
    if (in.AtEnd()) views.push_back(std::move(view));
  }
  return views;
}

void SetViewDefinitions(const std::vector<ViewDefinition>& views, TableSchema* table) {
  OptionMap& extensions = table->options.extensions;
  std::erase_if(extensions, [](const auto& each) { return IsViewExtension(each.first); });
  for (const ViewDefinition& view : views)
    extensions[base::StrCat(kViewExtensionPrefix, view.name)] =
        "0x" + absl::BytesToHexString(EncodeView(view));
}

ViewBuild ViewBuildOf(const TableSchema& entries) {
  const auto found = entries.options.extensions.find(kBuildExtension);
  if (found == entries.options.extensions.end()) return {};
  const std::string bytes = BytesOfExtension(found->second);
  base::Reader in(bytes);
  const ViewBuild build{base::TakeUuid(&in), in.Varint(), in.U8() != 0, std::string(in.Bytes()),
                        std::string(in.Bytes())};
  return in.AtEnd() ? build : ViewBuild();
}

void SetViewBuild(const ViewBuild& build, TableSchema* entries) {
  std::string out;
  base::PutUuid(&out, build.table);
  base::PutVarint(&out, build.fence_epoch);
  base::PutU8(&out, build.complete ? 1 : 0);
  base::PutBytes(&out, build.done_tokens);
  base::PutBytes(&out, build.problem);
  entries->options.extensions[kBuildExtension] = "0x" + absl::BytesToHexString(out);
}

}  // namespace tholos::data

#include "tests/sim/year/intent.h"

#include "base/strings.h"
#include "node/grpc/runtime_settings.h"

namespace tholos::sim::year {
namespace {

constexpr char kHarmlessSetting[] = "tombstones_warn";

}  // namespace

Task<void> Intent::ChangeSetting() {
  const std::string value = world_.Chance(0.2) ? "" : base::StrCat(1'000'000 + world_.NextValue());
  if (values_.has_value()) values_->insert(value);
  if ((co_await admin_.StoreSetting(kHarmlessSetting, value)).ok()) values_ = {{value}};
}

Task<void> Intent::Weigh(int n) {
  const std::optional<ring::NodeId> id = world_.IdOf(n);
  // A node's own setting may come later than the command, if the node has only just started.
  if (!id.has_value() || !world_.Metadata()->weights.contains(*id)) co_return;
  const auto thousandths = world_.Pick<uint32_t>({250, 750, 1500, 4000});
  weights_.erase(*id);
  if ((co_await admin_.Weigh(n, thousandths / 1000.0)).ok()) weights_[*id] = thousandths;
}

void Intent::NoteMove(int n) { weights_.erase(world_.IdOf(n).value_or(ring::NodeId())); }

void Intent::Forget() {
  values_.reset();
  weights_.clear();
}

Task<void> Intent::Audit() {
  const cluster::Metadata::Ptr now = world_.Metadata();
  for (const auto& [id, thousandths] : weights_) {
    if (now->members.contains(id) && ring::WeightOf(now->Weights(), id) != thousandths / 1000.0)
      world_.Violation(base::StrCat("node ", id.ToString(), " has lost the weight ", thousandths));
  }
  std::set<std::string> in_force;
  for (const int n : world_.Serving()) {
    v1::GetSettingsRequest request;
    request.add_names(kHarmlessSetting);
    v1::Settings response;
    const absl::Status read = co_await world_.Call(
        n, [&](node::Node&) { return world_.settings(n).Get(request, &response); });
    if (!read.ok()) continue;
    const v1::Settings::Setting& setting = response.settings(0);
    const std::string value = setting.source() == "default" ? "" : setting.value();
    in_force.insert(value);
    if (in_force.size() > 1 || (values_.has_value() && !values_->contains(value)))
      world_.Violation(base::StrCat("n", n, " has ", setting.ShortDebugString(),
                                    ", which is not the stored value"));
  }
}

}  // namespace tholos::sim::year

#include "cluster/intent_codec.h"

#include "base/uuid_coding.h"
#include "ring/features.h"

namespace tholos::cluster {
namespace {

void PutSettingValue(std::string* out, const std::optional<std::string>& value) {
  base::PutU8(out, value.has_value() ? 1 : 0);
  if (value.has_value()) base::PutBytes(out, *value);
}

std::optional<std::string> TakeSettingValue(base::Reader* in) {
  if (in->U8() == 0) return std::nullopt;
  return std::string(in->Bytes());
}

uint32_t TakeThousandths(base::Reader* in) {
  const uint32_t weight = in->Fixed32();
  if (weight < NodeWeight::kMin || weight > NodeWeight::kMax) in->Fail();
  return weight;
}

RingOutcome TakeRingOutcome(base::Reader* in) {
  RingOutcome outcome{in->Varint(), in->Varint(), static_cast<RingOutcome::Kind>(in->U8()),
                      std::string(in->Bytes()), std::string(in->Bytes())};
  if (outcome.kind < RingOutcome::Kind::kDone || outcome.kind > RingOutcome::Kind::kPostponed)
    in->Fail();
  return outcome;
}

}  // namespace

void PutWeights(std::string* out, const std::map<ring::NodeId, uint32_t>& weights) {
  base::PutVarint(out, weights.size());
  for (const auto& [id, thousandths] : weights) {
    base::PutUuid(out, id);
    base::PutFixed32(out, thousandths);
  }
}

std::map<ring::NodeId, uint32_t> TakeWeights(base::Reader* in) {
  std::map<ring::NodeId, uint32_t> weights;
  for (size_t left = in->Count(base::kUuidBytes + 4); left > 0 && in->ok(); --left) {
    const ring::NodeId id = base::TakeUuid(in);
    weights[id] = TakeThousandths(in);
  }
  return weights;
}

void PutSettingsEntry(std::string* out, const StoreSettings& store) {
  base::PutVarint(out, store.settings_epoch);
  base::PutVarint(out, store.values.size());
  for (const auto& [name, value] : store.values) {
    base::PutBytes(out, name);
    PutSettingValue(out, value);
  }
}

StoreSettings TakeSettingsEntry(base::Reader* in) {
  StoreSettings store{.settings_epoch = in->Varint()};
  for (size_t left = in->Count(2); left > 0 && in->ok(); --left) {
    const std::string name(in->Bytes());
    store.values[name] = TakeSettingValue(in);
  }
  return store;
}

bool HasIntent(const Metadata& value) {
  const std::optional<RingChange>& change = value.ring_change;
  return feature::kIntent.WasOnAt(value.FormatLevel()) &&
         (!value.settings.empty() || !value.weights.empty() || !value.outcomes.empty() ||
          (change.has_value() &&
           (change->first_began != 0 || change->unattended || !change->weights_after.empty())));
}

void PutIntent(std::string* out, const Metadata& value) {
  base::PutVarint(out, value.settings.size());
  for (const auto& [name, setting] : value.settings) {
    base::PutBytes(out, name);
    PutSettingValue(out, setting.value);
    base::PutVarint(out, setting.epoch);
  }
  base::PutVarint(out, value.weights.size());
  for (const auto& [id, weight] : value.weights) {
    base::PutUuid(out, id);
    base::PutFixed32(out, weight.thousandths);
    base::PutFixed32(out, weight.configured);
  }
  base::PutVarint(out, value.outcomes.size());
  for (const RingOutcome& outcome : value.outcomes) {
    base::PutVarint(out, outcome.id);
    base::PutVarint(out, outcome.epoch);
    base::PutU8(out, static_cast<uint8_t>(outcome.kind));
    base::PutBytes(out, outcome.what);
    base::PutBytes(out, outcome.reason);
  }
  if (!value.ring_change.has_value()) return;
  base::PutVarint(out, value.ring_change->first_began);
  base::PutU8(out, value.ring_change->unattended ? 1 : 0);
  PutWeights(out, value.ring_change->weights_after);
}

void TakeIntent(base::Reader* in, Metadata* value) {
  for (size_t left = in->Count(3); left > 0 && in->ok(); --left) {
    const std::string name(in->Bytes());
    value->settings[name] = StoredSetting{TakeSettingValue(in), in->Varint()};
  }
  for (size_t left = in->Count(base::kUuidBytes + 8); left > 0 && in->ok(); --left) {
    const ring::NodeId id = base::TakeUuid(in);
    value->weights[id] = NodeWeight{TakeThousandths(in), in->Fixed32()};
  }
  const size_t outcomes = in->Count(5);
  if (outcomes > RingOutcome::kKeptMax) in->Fail();
  while (value->outcomes.size() < outcomes && in->ok())
    value->outcomes.push_back(TakeRingOutcome(in));
  if (!value->ring_change.has_value()) return;
  value->ring_change->first_began = in->Varint();
  value->ring_change->unattended = in->U8() != 0;
  value->ring_change->weights_after = TakeWeights(in);
}

}  // namespace tholos::cluster

// The encodings of intent.h in entries and snapshots (docs/internals/format-metadata-log.md). What is malformed makes the reader fail.
#pragma once

#include <map>
#include <string>

#include "base/coding.h"
#include "cluster/metadata.h"

namespace tholos::cluster {

void PutWeights(std::string* out, const std::map<ring::NodeId, uint32_t>& weights);
std::map<ring::NodeId, uint32_t> TakeWeights(base::Reader* in);

void PutSettingsEntry(std::string* out, const StoreSettings& store);
StoreSettings TakeSettingsEntry(base::Reader* in);

// Whether a snapshot of `value` has this part.
bool HasIntent(const Metadata& value);
void PutIntent(std::string* out, const Metadata& value);
// The ring change of `value` has been read.
void TakeIntent(base::Reader* in, Metadata* value);

}  // namespace tholos::cluster

#include "data/schema/tombstone_gc.h"

#include <algorithm>
#include <array>
#include <limits>
#include <string>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "base/strings.h"

namespace tholos::data {
namespace {

constexpr char kGcExtension[] = "tombstone_gc";
constexpr char kGcDelayKey[] = "propagation_delay_in_seconds";
constexpr std::array<std::string_view, 4> kGcModeNames = {"timeout", "repair", "immediate",
                                                          "disabled"};

}  // namespace

OptionMap TombstoneGc::ToOptions() const {
  return {{"mode", std::string(kGcModeNames[static_cast<size_t>(mode)])},
          {kGcDelayKey, base::StrCat(propagation_delay_seconds)}};
}

// The extension has five bytes: the mode, and the delay in big-endian order.
std::optional<TombstoneGc> TombstoneGcOf(const TableSchema& table) {
  const auto found = table.options.extensions.find(kGcExtension);
  uint64_t packed = 0;
  if (found == table.options.extensions.end() || found->second.size() != 12 ||
      !absl::SimpleHexAtoi(found->second, &packed) || packed >> 32 >= kGcModeNames.size()) {
    return std::nullopt;
  }
  return TombstoneGc{static_cast<TombstoneGc::Mode>(packed >> 32),
                     static_cast<int32_t>(packed & 0x7FFFFFFF)};
}

absl::Status SetTombstoneGc(const OptionMap& options, TableSchema* table) {
  TombstoneGc gc;
  for (const auto& [key, value] : options) {
    if (key == "mode") {
      const auto mode = std::ranges::find(kGcModeNames, absl::AsciiStrToLower(value));
      if (mode == kGcModeNames.end()) {
        return absl::InvalidArgumentError(
            base::StrCat("tombstone_gc: the mode is timeout, repair, immediate or disabled, not '",
                         value.substr(0, 40), "'"));
      }
      gc.mode = static_cast<TombstoneGc::Mode>(mode - kGcModeNames.begin());
    } else if (key != kGcDelayKey) {
      return absl::InvalidArgumentError(
          base::StrCat("tombstone_gc: unknown option '", key.substr(0, 40), "'"));
    } else if (!absl::SimpleAtoi(value, &gc.propagation_delay_seconds) ||
               gc.propagation_delay_seconds < 0) {
      return absl::InvalidArgumentError(
          base::StrCat("tombstone_gc: ", kGcDelayKey, " takes a number of seconds"));
    }
  }
  table->options.extensions[kGcExtension] =
      absl::StrFormat("0x%02x%08x", static_cast<int>(gc.mode), gc.propagation_delay_seconds);
  return absl::OkStatus();
}

int64_t GraceSeconds(const TableSchema& table) {
  const TombstoneGc gc = TombstoneGcOf(table).value_or(TombstoneGc());
  switch (gc.mode) {
    case TombstoneGc::Mode::kRepair:
      return gc.propagation_delay_seconds;
    case TombstoneGc::Mode::kImmediate:
      return 0;
    case TombstoneGc::Mode::kDisabled:
      return std::numeric_limits<int32_t>::max();
    case TombstoneGc::Mode::kTimeout:
      break;
  }
  return table.gc_grace_seconds;
}

void NoteGraceChange(const TableSchema& before, int64_t now_seconds, TableSchema* after) {
  const int64_t purged_before = now_seconds - UnpurgedSeconds(before, now_seconds);
  if (GraceSeconds(*after) > GraceSeconds(before) && purged_before > 0)
    after->options.extensions[kPurgedBeforeExtension] = absl::StrFormat("0x%016x", purged_before);
}

// A time in the future is from a wrong clock, and void.
int64_t UnpurgedSeconds(const TableSchema& table, int64_t now_seconds) {
  const auto found = table.options.extensions.find(kPurgedBeforeExtension);
  int64_t purged_before = 0;
  if (found == table.options.extensions.end() ||
      !absl::SimpleHexAtoi(found->second, &purged_before) || purged_before < 0 ||
      purged_before > now_seconds)
    return GraceSeconds(table);
  return std::min(GraceSeconds(table), now_seconds - purged_before);
}

}  // namespace tholos::data

#include "coordinator/coordinator.h"

#include <utility>

#include "base/errors.h"
#include "coordinator/trace.h"

namespace tholos::coordinator {

absl::Status Coordinator::CheckClock() { return absl::OkStatus(); }

base::Task<absl::StatusOr<bool>> Coordinator::Decide(Conditional /*conditional*/,
                                                     RequestOptions /*options*/) {
  co_return base::InvalidRequest("conditional statements are not possible here");
}

base::Task<absl::Status> Coordinator::Count(data::Mutation /*mutation*/,
                                            std::optional<base::Uuid> /*request*/,
                                            RequestOptions /*options*/) {
  co_return base::InvalidRequest("counters are not possible here");
}

base::Task<std::vector<IndexName>> Coordinator::UnbuiltIndexes() {
  co_return std::vector<IndexName>();
}

base::Task<absl::StatusOr<ReadPage>> Coordinator::Find(IndexCondition /*condition*/,
                                                       data::ReadCommand command,
                                                       RequestOptions options) {
  if (!command.key.has_value()) command.slices.clear();
  return Read(std::move(command), std::move(options));
}

base::Task<absl::StatusOr<bool>> Coordinator::Scan(const ScanRequest& /*request*/,
                                                   RequestOptions /*options*/, ScanPage* /*page*/) {
  co_return false;
}

TraceHandle Coordinator::BeginTrace(TraceRequest /*request*/) { return nullptr; }

void Coordinator::EndTrace(TraceHandle /*trace*/) {}

base::Task<absl::Status> Coordinator::ReadOneState(data::TableId /*table*/,
                                                   data::DecoratedKey /*key*/,
                                                   RequestOptions /*options*/, StateRead read) {
  co_return (co_await read(std::nullopt)).status();
}

}  // namespace tholos::coordinator

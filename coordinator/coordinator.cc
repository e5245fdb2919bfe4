#include "coordinator/coordinator.h"

#include <algorithm>
#include <utility>

#include "base/async/when_all.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "coordinator/trace.h"
#include "coordinator/transaction/transaction.h"

namespace tholos::coordinator {

absl::Status Coordinator::CheckClock() { return absl::OkStatus(); }

base::Task<absl::Status> Coordinator::WriteEncoded(data::EncodedMutation mutation,
                                                   RequestOptions options) {
  return Write(mutation.Decode(), std::move(options));
}

base::Task<absl::Status> Coordinator::WriteEncodedBatch(
    std::vector<data::EncodedMutation> mutations, bool logged, RequestOptions options) {
  std::vector<data::Mutation> decoded(mutations.size());
  std::ranges::transform(mutations, decoded.begin(), &data::EncodedMutation::Decode);
  return WriteBatch(std::move(decoded), logged, std::move(options));
}

base::Task<absl::StatusOr<bool>> Coordinator::Decide(Conditional /*conditional*/,
                                                     RequestOptions /*options*/) {
  co_return base::InvalidRequest("conditional statements are not possible here");
}

base::Task<absl::Status> Coordinator::Transact(Transaction transaction, RequestOptions options) {
  if (transaction.read_page != nullptr && transaction.reads.size() == 1) {
    options.consistency = transaction.serial;
    co_return co_await ReadOneState(transaction.reads[0].table, *transaction.reads[0].key,
                                    std::move(options), transaction.read_page);
  }
  if (transaction.reads.size() != 1)
    co_return base::InvalidRequest("a transaction over several partitions is not possible here");
  Conditional conditional{.read = std::move(transaction.reads[0]),
                          .request = transaction.request,
                          .serial = transaction.serial,
                          .on_repeated = std::move(transaction.on_repeated),
                          .connection_note = transaction.connection_note,
                          .keeps_timestamps = transaction.own_timestamp.has_value(),
                          .attempt = transaction.attempt,
                          .in_datacenter = transaction.in_datacenter,
                          .result = std::move(transaction.result)};
  conditional.decide =
      [&transaction, table = conditional.read.table](
          const data::Partition& found,
          data::Timestamp timestamp) -> absl::StatusOr<std::optional<data::Mutation>> {
    THOLOS_ASSIGN_OR_RETURN(auto updates, transaction.decide({found}, timestamp));
    if (updates[0].IsEmpty()) return std::nullopt;
    return data::Mutation{table, std::move(updates[0])};
  };
  co_return (co_await Decide(std::move(conditional), std::move(options))).status();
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

base::Task<ReadPages> Coordinator::ReadMany(std::vector<KeyRead> reads, RequestOptions options) {
  if (reads.size() > kReadsAtOnceMin) reads.resize(kReadsAtOnceMin);
  options.ahead = true;
  std::vector<base::Task<absl::StatusOr<ReadPage>>> reading;
  for (KeyRead& read : reads) {
    read.command.bytes_limit = read.command.bytes_max = kReadManyBytes / reads.size();
    options.including = read.including;
    reading.push_back(Read(std::move(read.command), options));
  }
  return base::WhenAll(std::move(reading));
}

}  // namespace tholos::coordinator

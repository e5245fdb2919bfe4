#include "replica/service.h"

#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/uuid_coding.h"
#include "data/scan/scan.h"
#include "replica/answer_room.h"
#include "replica/digest.h"
#include "replica/read_batch.h"
#include "replica/unconfirmed_result.h"
#include "rpc/verbs/read_many.h"
#include "rpc/verbs/repair_source.h"
#include "rpc/verbs/scan.h"

namespace tholos::replica {
namespace {

using Answered = base::Task<absl::StatusOr<std::string>>;

// `message` outlives the request.
Request RequestOf(const rpc::Incoming& message) {
  return {.deadline = message.deadline,
          .epoch = message.epoch,
          .planned = message.verb != rpc::Verb::kHint,
          .from = &message.from,
          .late = message.verb == rpc::Verb::kHint || message.verb == rpc::Verb::kReplayWrite,
          .read_repair = message.verb == rpc::Verb::kRepairWrite};
}

}  // namespace

Service::Service(ServiceOptions options, Deps deps) : deps_(deps) {
  for (int i = 0; i < deps_.executor.shard_count(); ++i)
    shards_.push_back(std::make_unique<Shard>(options));
}

Service::Shard& Service::Here() {
  const int shard = deps_.executor.current_shard();
  THOLOS_CHECK(shard >= 0) << "a handler runs on a shard";
  return *shards_[static_cast<size_t>(shard)];
}

void Service::RegisterWith(rpc::Transport& transport) {
  for (rpc::Verb verb : {rpc::Verb::kWrite, rpc::Verb::kRepairWrite, rpc::Verb::kHint,
                         rpc::Verb::kReplayWrite, rpc::Verb::kRepairRead, rpc::Verb::kRepairDigest,
                         rpc::Verb::kReadData, rpc::Verb::kReadDigest, rpc::Verb::kFind,
                         rpc::kScanVerb, rpc::kReadManyVerb, rpc::Verb::kForwardWrite}) {
    transport.Handle(verb,
                     [this](rpc::Incoming message) { return Answer(std::move(message), nullptr); });
  }
  transport.Handle(rpc::kRepairSourceVerb, std::bind_front(&Service::CheckRepairSource, this));
  transport.Handle(rpc::Verb::kTraced,
                   [this](rpc::Incoming message) { return AnswerTraced(std::move(message)); });
}

Answered Service::Answer(rpc::Incoming message, StepNotes* notes) {
  switch (message.verb) {
    case rpc::Verb::kWrite:
    case rpc::Verb::kRepairWrite:
    case rpc::Verb::kHint:
    case rpc::Verb::kReplayWrite: {
      absl::StatusOr<Write> write = Write::Parse(std::move(message.body));
      if (!write.ok()) return Answered::Ready(write.status());
      return Apply(*std::move(write), std::move(message), notes);
    }
    case rpc::Verb::kReadData:
    case rpc::Verb::kRepairRead:
    case rpc::Verb::kReadDigest:
    case rpc::Verb::kRepairDigest:
      return Read(std::move(message), notes);
    case rpc::kReadManyVerb:
      return ReadMany(std::move(message));
    case rpc::Verb::kFind:
      return Find(std::move(message), notes);
    case rpc::kScanVerb:
      return Scan(std::move(message), notes);
    case rpc::Verb::kForwardWrite:
      if (forward_ != nullptr) return forward_(std::move(message), notes);
      [[fallthrough]];
    default:
      return Answered::Ready(absl::UnimplementedError("no such verb of replicas"));
  }
}

Answered Service::CheckRepairSource(rpc::Incoming message) {
  base::Reader in(message.body);
  const data::TableId table = base::TakeUuid(&in);
  const ring::NodeId target = base::TakeUuid(&in);
  const auto first = static_cast<data::Token>(in.Fixed64());
  const auto last = static_cast<data::Token>(in.Fixed64());
  if (!in.AtEnd() || first > last)
    co_return absl::DataLossError("malformed check of a read repair's source");
  THOLOS_CO_RETURN_IF_ERROR(
      co_await deps_.replica.CheckRepairSource(table, first, last, target, message.deadline));
  co_return std::string();
}

Answered Service::AnswerTraced(rpc::Incoming message) {
  THOLOS_CO_ASSIGN_OR_RETURN(TracedRequest request, DecodeTracedRequest(message.body));
  StepNotes notes(deps_.clock);
  notes.Add(base::StrCat(rpc::VerbName(request.verb), " of ", request.body.size(),
                         " bytes received from ", message.from.ToString()));
  message.verb = request.verb;
  message.body = std::move(request.body);
  TracedAnswer answer;
  answer.answer = co_await Answer(std::move(message), &notes);
  answer.steps = notes.steps();
  co_return EncodeTracedAnswer(answer);
}

Answered Service::Apply(Write write, rpc::Incoming message, StepNotes* notes) {
  const auto bytes = Here().in_flight.TryAcquire(static_cast<int64_t>(write.body.size()));
  if (!bytes) co_return base::Overloaded("too many bytes of writes in flight at the replica");
  deps_.timestamps.Observe(write.timestamp);
  const absl::Status applied = co_await deps_.replica.Apply(write, RequestOf(message));
  if (notes != nullptr)
    notes->Add(applied.ok() ? "durable in the commit log, visible in the memtable"
                            : base::StrCat("not applied: ", base::ToStd(applied.message())));
  if (!applied.ok()) co_return applied;
  co_return std::string();
}

Answered Service::Read(rpc::Incoming message, StepNotes* notes) {
  const absl::StatusOr<data::ReadCommand> command = data::DecodeReadCommand(message.body);
  if (!command.ok()) co_return command.status();
  base::Semaphore::Units room;
  if (command->bytes_max > static_cast<uint64_t>(kSmallAnswer))
    room = co_await Here().answers.Acquire(ChargeOfAnswer(command->bytes_max));
  const bool was_unconfirmed = deps_.replica.MarksResults();
  auto result = co_await deps_.replica.ReadEncoded(*command, RequestOf(message));
  if (notes != nullptr)
    notes->Add(result.ok() ? DescribeResult(result->Decode())
                           : base::StrCat("not read: ", base::ToStd(result.status().message())));
  if (!result.ok()) co_return result.status();
  if (message.verb == rpc::Verb::kReadDigest || message.verb == rpc::Verb::kRepairDigest)
    co_return EncodeDigest(deps_.replica.DigestOf(*result));
  if (was_unconfirmed || deps_.replica.MarksResults()) MarkUnconfirmed(&result->partitions.bytes);
  co_return std::move(result->partitions.bytes);
}

Answered Service::ReadMany(rpc::Incoming message) {
  THOLOS_CO_ASSIGN_OR_RETURN(ReadBatch batch, ReadBatch::Decode(message.body));
  base::Semaphore::Units room;
  if (batch.result_bytes_max > static_cast<uint64_t>(kSmallAnswer))
    room = co_await Here().answers.Acquire(ChargeOfAnswer(batch.result_bytes_max));
  struct Answer {
    std::string data;
    std::optional<base::Hash128> digest;
  };
  std::vector<Answer> answers(batch.commands.size());
  const auto take = [&](size_t i, absl::StatusOr<data::EncodedResult>&& result) {
    if (!result.ok()) return;
    if (batch.wants_data[i]) {
      answers[i].data = std::move(result->partitions.bytes);
    } else {
      answers[i].digest = deps_.replica.DigestOf(*result);
    }
  };
  co_await deps_.replica.ReadMany(std::move(batch.commands), RequestOf(message), take);
  std::string response;
  for (Answer& answer : answers)
    base::PutBytes(&response, answer.digest.has_value() ? EncodeDigest(*answer.digest)
                                                        : std::move(answer.data));
  co_return response;
}

Answered Service::Find(rpc::Incoming message, StepNotes* notes) {
  THOLOS_CO_ASSIGN_OR_RETURN(data::IndexQuery query, data::DecodeIndexQuery(message.body));
  const auto found = co_await deps_.replica.Find(std::move(query), RequestOf(message));
  if (notes != nullptr)
    notes->Add(found.ok() ? base::StrCat(found->places.size(), " postings found")
                          : base::StrCat("not found: ", base::ToStd(found.status().message())));
  if (!found.ok()) co_return found.status();
  co_return data::EncodeIndexMatches(*found);
}

Answered Service::Scan(rpc::Incoming message, StepNotes* notes) {
  THOLOS_CO_ASSIGN_OR_RETURN(const data::ScanCommand command,
                             data::DecodeScanCommand(message.body));
  THOLOS_CO_ASSIGN_OR_RETURN(const data::ScanResult result,
                             co_await deps_.replica.Scan(command, RequestOf(message)));
  if (notes != nullptr) notes->Add(base::StrCat(result.groups.size(), " groups aggregated"));
  co_return data::EncodeScanResult(result);
}

}  // namespace tholos::replica

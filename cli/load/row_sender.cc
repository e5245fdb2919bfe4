#include "cli/load/row_sender.h"

#include <algorithm>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/backoff.h"
#include "base/error_cause.h"
#include "cli/connection.h"
#include "cli/consistency.h"
#include "client/messages.h"
#include "data/types/data_type.h"

namespace tholos::cli {
namespace {

// A node runs each session on one shard, so several spread the work of binding rows and coordinating writes.
constexpr int kLoadSessions = 4;
constexpr int kSingleRowsInFlight = 512;
constexpr int kBatchedRowsInFlight = 4096;
constexpr int kRowsOfLoadBatchMax = 256;
// A window of this size is written in one round trip either way.
constexpr size_t kRowsNotWorthBatching = 256;
// By default a node refuses a batch of more than 50 KiB that spans partitions.
constexpr size_t kBytesOfLoadBatchMax = 40 << 10;
constexpr size_t kBytesOfLoadBatchMin = 1 << 10;

int BatchedRowsInFlight(const LoadOptions& options) {
  return options.in_flight > 0 ? options.in_flight : kBatchedRowsInFlight;
}

// Each session has at least one batch in flight. A result of 1 means that there are no batches.
int RowsOfLoadBatch(const LoadOptions& options) {
  return std::clamp(BatchedRowsInFlight(options) / kLoadSessions, 1, kRowsOfLoadBatchMax);
}

void AddValuesOfRaw(std::string_view raw, v1::ExecuteRequest* request) {
  while (!raw.empty()) {
    const int32_t length = data::DecodeInt(raw.substr(0, 4));
    raw.remove_prefix(4);
    v1::Value* value = request->add_values();
    if (length == kUnsetLength) value->set_unset(true);
    if (length < 0) continue;
    value->set_cql(raw.data(), static_cast<size_t>(length));
    raw.remove_prefix(static_cast<size_t>(length));
  }
}

// Round n has the n-th row of each key. Requests in flight together can overtake each other, and so can
// retries, so a round must be settled before the next one starts.
std::vector<std::vector<LoadRow*>> RoundsOfDistinctKeys(const std::vector<LoadRow*>& rows) {
  std::vector<std::vector<LoadRow*>> rounds;
  std::unordered_map<std::string_view, size_t> seen;
  for (LoadRow* row : rows) {
    const size_t round = row->key.empty() ? 0 : seen[row->key]++;
    if (round == rounds.size()) rounds.emplace_back();
    rounds[round].push_back(row);
  }
  return rounds;
}

}  // namespace

RowSender::RowSender(const GlobalOptions& global, const std::string& target,
                     const LoadOptions& options, Statement statement, BadRecords& bad,
                     SettledRecords& settled)
    : global_(global),
      target_(target),
      options_(options),
      statement_(std::move(statement)),
      consistency_(ToProtoConsistency(options.consistency)),
      singles_in_flight_(options.in_flight > 0 ? options.in_flight : kSingleRowsInFlight),
      bounds_{.rows_max = static_cast<size_t>(RowsOfLoadBatch(options)),
              .bytes_max = kBytesOfLoadBatchMax},
      batches_in_flight_(BatchedRowsInFlight(options) / RowsOfLoadBatch(options) / kLoadSessions),
      bad_(bad),
      settled_(settled) {
  sessions_.emplace_back(global_, target_);
}

void RowSender::LimitRetries() {
  if (RetriesWaiting() >= static_cast<size_t>(singles_in_flight_)) Settle();
}

void RowSender::Send(LoadRow row) {
  v1::SessionCall call;
  v1::ExecuteRequest* request = call.mutable_execute();
  row.only_statics ? request->set_query(statement_.statics_query)
                   : request->set_prepared_id(statement_.prepared_id);
  // The node may have restarted, or a proxy may lead to another one.
  if (!row.only_statics && row.attempts > 0) request->set_prepared_text(statement_.query);
  request->set_consistency(consistency_);
  if (!row.request_id.empty()) request->set_request_id(row.request_id);
  AddValuesOfRaw(row.values, request);
  const size_t bytes = call.ByteSizeLong();
  Pipeline& session = sessions_.front();
  session.WaitBelow(bytes_in_flight_ + bytes <= kLoadBytesInFlightMax ? singles_in_flight_ : 1);
  bytes_in_flight_ += bytes;
  ++row.attempts;
  session.Submit(std::move(call),
                 [this, bytes, row = std::move(row)](const v1::SessionAnswer& answer) mutable {
                   bytes_in_flight_ -= bytes;
                   if (answer.has_error()) return HandleError(std::move(row), answer.error());
                   ++written_;
                   settled_.Add(row.number);
                 });
}

void RowSender::Write(std::vector<LoadRow>& window) {
  if (GivesUp()) return;
  const BatchBounds bounds =
      window.size() > kRowsNotWorthBatching && !statement_.is_batch ? bounds_ : BatchBounds();
  const BatchPlan plan = PlanBatches(window, statement_.columns, bounds);
  for (const std::vector<LoadRow*>& round : RoundsOfDistinctKeys(WriteBatches(plan))) {
    for (LoadRow* row : round) {
      LimitRetries();
      if (GivesUp()) break;
      Send(std::move(*row));
    }
    Settle();
  }
  if (!options_.interrupted()) saw_transient_error_ = false;
}

std::vector<LoadRow*> RowSender::WriteBatches(const BatchPlan& plan) {
  std::vector<absl::StatusCode> outcomes(plan.batches.size(), absl::StatusCode::kCancelled);
  // The node is spared further batches once it is in trouble, because single rows back off.
  for (size_t i = 0; i < plan.batches.size() && !saw_transient_error_; ++i) {
    const size_t session = i % kLoadSessions;
    if (session == sessions_.size()) sessions_.emplace_back(global_, target_);
    SubmitBatch(sessions_[session], plan.batches[i], &outcomes[i]);
  }
  for (Pipeline& session : sessions_) session.WaitBelow(1);

  std::vector<LoadRow*> singles = plan.singles;
  std::vector<uint64_t> numbers;
  for (size_t i = 0; i < outcomes.size(); ++i) {
    if (outcomes[i] == absl::StatusCode::kOk) {
      for (const LoadRow* row : plan.batches[i]) numbers.push_back(row->number);
    } else {
      singles.insert(singles.end(), plan.batches[i].begin(), plan.batches[i].end());
    }
  }
  written_ += numbers.size();
  settled_.Add(numbers);
  if (std::ranges::count(outcomes, absl::StatusCode::kOutOfRange) > 0) {
    bounds_.bytes_max = std::max(bounds_.bytes_max / 2, kBytesOfLoadBatchMin);
  }
  std::ranges::sort(singles);
  return singles;
}

// The outcome is kOutOfRange if the batch was too large for the node.
void RowSender::SubmitBatch(Pipeline& session, const std::vector<LoadRow*>& rows,
                            absl::StatusCode* outcome) {
  v1::SessionCall call;
  v1::BatchRequest* batch = call.mutable_batch();
  batch->set_kind(v1::BatchRequest::UNLOGGED);
  batch->set_consistency(consistency_);
  batch->mutable_statements()->Reserve(static_cast<int>(rows.size()));
  for (const LoadRow* row : rows) {
    v1::BatchStatement* statement = batch->add_statements();
    statement->set_prepared_id(statement_.prepared_id);
    statement->set_raw_values(row->values);
  }
  session.WaitBelow(batches_in_flight_);
  session.Submit(std::move(call), [this, outcome](const v1::SessionAnswer& answer) {
    *outcome = static_cast<absl::StatusCode>(answer.error().code());
    if (!answer.has_error()) return;
    if (IsRetriable(answer.error().code())) saw_transient_error_ = true;
    if (base::CauseOf(client::StatusFrom(answer.error())) == base::ErrorCause::kBatchTooLarge) {
      *outcome = absl::StatusCode::kOutOfRange;
    }
  });
}

void RowSender::HandleError(LoadRow row, const v1::Error& error) {
  const auto code = static_cast<absl::StatusCode>(error.code());
  const bool unprepared = code == absl::StatusCode::kNotFound;
  const bool transient = IsRetriable(error.code()) || unprepared;
  if (transient) saw_transient_error_ = true;
  if (transient && row.attempts < options_.attempts_max) {
    const absl::MutexLock lock(&mutex_);
    retries_.push_back(std::move(row));
    return;
  }
  std::string reason =
      absl::StrCat(CodeName(static_cast<int>(error.code())), ": ", error.message());
  if (code != absl::StatusCode::kInvalidArgument) {
    if (!row.request_id.empty()) reason += "; the row may have been counted";
    const char* advice =
        options_.progress_file.empty() ? "This row and others are not loaded"
        : row.request_id.empty()
            ? "Run the same command again to resume"
            : "Run the same command again within an hour, and each row counts once";
    const absl::MutexLock lock(&mutex_);
    failure_.Update(absl::UnavailableError(absl::StrCat(
        "line ", row.line, ": ", reason, ". ", advice, options_.again ? "; leave out --again" : "",
        AdviceOnConsistency(options_.consistency, reason))));
    return;
  }
  bad_.Add(BadRecords::Kind::kRefused, row.line, row.record, reason);
  settled_.Add(row.number);
}

void RowSender::Settle() {
  for (int round = 0;; ++round) {
    sessions_.front().WaitBelow(1);
    std::vector<LoadRow> retries;
    {
      const absl::MutexLock lock(&mutex_);
      retries.swap(retries_);
    }
    // An interrupted load leaves them for the next one.
    if (retries.empty() || options_.interrupted()) return;
    absl::SleepFor(base::Backoff(absl::Milliseconds(100), absl::Milliseconds(6400), round + 1));
    for (LoadRow& row : retries) Send(std::move(row));
  }
}

absl::Status RowSender::failure() const {
  const absl::MutexLock lock(&mutex_);
  return failure_;
}

size_t RowSender::RetriesWaiting() const {
  const absl::MutexLock lock(&mutex_);
  return retries_.size();
}

}  // namespace tholos::cli

// The part of a connection that makes requests wait for room for their answers.
#include <algorithm>
#include <utility>

#include "base/errors.h"
#include "base/strings.h"
#include "node/native/connection.h"
#include "node/native/shard_server.h"

namespace tholos::node::native {

void Connection::Expect(const std::string& prepared_id, Ticket* ticket) {
  ticket->statement = AnswerSizes::KeyOfId(prepared_id);
  int64_t unknown = AnswerSizes::kUnknownRead;
  if (!server_.answer_sizes().Knows(ticket->statement) &&
      server_.OnlyMetadataId(prepared_id) == server_.no_columns_id()) {
    unknown = AnswerSizes::kUnknownWrite;
  }
  ticket->expected = server_.answer_sizes().Expected(ticket->statement, unknown);
}

void Connection::ExpectOfText(std::string_view statement, Ticket* ticket) {
  ticket->statement = AnswerSizes::KeyOfText(statement);
  ticket->expected = server_.answer_sizes().Expected(
      ticket->statement,
      AnswerSizes::IsWrite(statement) ? AnswerSizes::kUnknownWrite : AnswerSizes::kUnknownRead);
}

bool Connection::TakeRoom(Ticket* ticket) {
  if (OutputIsFull()) return false;
  const bool fits_here =
      expected_ == 0 || output_bytes() + expected_ + ticket->expected <=
                            server_options_.output_bytes_max +
                                (Passes(*ticket) ? server_options_.output_bytes_max / 8 : 0);
  // Asked for again when one of this connection's requests ends.
  if (!fits_here) return false;
  ShardBytes& budget = server_.budget();
  // A large request could otherwise wait for the room that it holds itself.
  const int64_t held = ticket->bytes > kSmallBytes ? ticket->bytes : 0;
  const int64_t charge = std::max<int64_t>(budget.ChargeOf(ticket->expected) - held, 1);
  const bool small = charge <= kSmallBytes && !write_blocked_;
  if (!share_.Fits(charge, small ? ShardBytes::Part::kAll : ShardBytes::Part::kShared)) {
    if (!waits_for_shard_) server_.WaitForRoom(id_);
    waits_for_shard_ = true;
    return false;
  }
  ticket->charge = charge;
  share_.Take(charge);
  expected_ += ticket->expected;
  if (ticket->expected > kSmallBytes) ++large_in_flight_;
  return true;
}

base::Task<bool> Connection::WaitForRoom(Ticket* ticket) {
  server_.metrics().waits->Add();
  ticket->waited = true;
  Waiting waiting{ticket};
  waiting_.push_back(&waiting);
  // Whoever waits for a client to read must not hold up others.
  server_.GiveSlot(share_, ticket->bytes);
  co_await waiting.decided.WaitUntil(base::AdmissionDeadline(ticket->deadline));
  server_.TakeSlot(share_, ticket->bytes);
  if (!closed() && !waiting.begins) {
    std::erase(waiting_, &waiting);
    server_.metrics().overloaded->Add();
    AnswerError(
        ticket->version, ticket->stream,
        base::Overloaded(
            "not enough client_memory on this node for the answer within the request's time"));
  }
  co_return !closed() && waiting.begins;
}

void Connection::BeginWaiting() {
  while (!waiting_.empty() && TakeRoom(waiting_.front()->ticket)) {
    waiting_.front()->begins = true;
    waiting_.front()->decided.Set();
    waiting_.pop_front();
  }
}

void Connection::OnRoom() {
  waits_for_shard_ = false;
  if (closed() || waiting_.empty()) return;
  BeginWaiting();
  if (readable_ && !ReadingPaused()) server_.ScheduleRead(id_);
}

void Connection::Learn(const Ticket& ticket, const absl::StatusOr<cql::QueryResult>& result) {
  if (!result.ok()) return server_.answer_sizes().Failed(ticket.statement, ticket.expected);
  const auto* rows = std::get_if<cql::RowsResult>(&result->result);
  server_.answer_sizes().Answered(ticket.statement,
                                  rows == nullptr ? 0 : static_cast<int64_t>(rows->rows.size()));
}

absl::Status Connection::Receiver::Reserve(size_t bytes) {
  ShardServer& server = connection.server_;
  const int64_t charge = server.budget().ChargeOfRequest(bytes);
  if (charge <= ticket.charge) return absl::OkStatus();
  if (!connection.share_.FitsInstead(charge, ticket.charge)) {
    if (ticket.statement != 0)
      server.answer_sizes().Answered(ticket.statement, static_cast<int64_t>(bytes));
    server.metrics().overloaded->Add();
    return base::Overloaded(
        base::StrCat("not enough client_memory on this node for an answer of ", bytes, " bytes"));
  }
  connection.share_.Take(charge - std::exchange(ticket.charge, charge));
  return absl::OkStatus();
}

bool Connection::Receiver::ReserveToReadOn(size_t bytes) {
  const ShardBytes& budget = connection.server_.budget();
  if (budget.ChargeOfRequest(bytes) <= ticket.charge) return true;
  return !budget.crowded() && Reserve(bytes).ok();
}

// After a refusal, later requests of the statement wait for more memory before they begin.
bool Connection::GrowPage(Ticket* ticket, int64_t bytes) {
  // Small pages clear a backlog before the requests in it time out.
  const absl::Duration left = ticket->deadline - server_.deps().clock.Now();
  if (ticket->waited && left < server_options_.request_timeout.get() * 3 / 4) return false;
  ShardBytes& budget = server_.budget();
  const int64_t more = budget.GrowthOfPage(bytes, ticket->charge);
  if (more > 0 && !share_.Fits(more, ShardBytes::Part::kShared)) {
    server_.answer_sizes().Answered(ticket->statement, 2 * bytes);
    return false;
  }
  share_.Take(more);
  ticket->charge += more;
  return true;
}

void Connection::CountBytes() {
  counted_frame_ = closed() ? 0 : server_.budget().ChargeOfRequest(stream_.unfinished_bytes());
  const int64_t now =
      closed()
          ? 0
          : static_cast<int64_t>(ahead_bytes_ + frames_.size() + wire_.size()) + counted_frame_;
  const int64_t more = now - counted_;
  if (more == 0) return;
  counted_ = now;
  if (more > 0) {
    share_.Take(more);
  } else {
    server_.GiveBytes(share_, -more);
  }
}

}  // namespace tholos::node::native

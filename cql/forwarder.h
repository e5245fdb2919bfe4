// Runs a statement at the proposer of its popular partition (coordinator/decide/forwarding.h). Internal to processor.cc.
//
// The statement begins where it arrives, which checks, counts and audits it. The coordinator may then redirect it, before any
// effect. Only a final reply ends it: after anything else it runs here a second time, and the notes of decide/resend.h keep both
// runs from applying.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "coordinator/decide/forwarding.h"
#include "cql/forward_message.h"
#include "cql/processor_shard.h"

namespace tholos::cql {

// Lets the coordinator redirect a request, and keeps what the first run uses up. The request outlives it.
class ForwardOffer {
 public:
  explicit ForwardOffer(Request& request);
  ForwardOffer(const ForwardOffer&) = delete;
  ForwardOffer& operator=(const ForwardOffer&) = delete;
  ~ForwardOffer() { request_.forwarding = nullptr; }

  // Call it when the request has the bound values of its next statement. Large values end the offer.
  void KeepValues();

 private:
  friend class Forwarder;

  Request& request_;
  coordinator::Forwarding forwarding_;
  ForwardMessage message_;
  size_t bytes_ = 0;
};

// Confined to its shard.
class Forwarder {
 public:
  // Fills in the id and the text of the statement with this number.
  using Describe = std::function<void(size_t, ForwardedStatement*)>;

  Forwarder(const QueryProcessorDeps& deps, ProcessorShard& shard, Processor& processor, int index);

  // Plan::Execute, here or at another proposer.
  base::Task<absl::Status> Execute(const PlanPtr& plan, Describe describe, Request& request);
  // Goes on with a request whose first run has ended with Forwarding::Redirect.
  base::Task<absl::Status> Forward(std::span<const PlanPtr> plans, std::optional<BatchType> batch,
                                   Describe describe, ForwardOffer& offer);
  // Processor::ServeForward.
  base::Task<absl::StatusOr<std::string>> Serve(std::string bytes, base::Deadline deadline);

 private:
  base::Task<absl::StatusOr<ForwardReply>> Send(const ForwardMessage& message,
                                                const coordinator::Forwarding::Target& target);
  base::Task<absl::Status> Accept(ForwardReply reply, const Plan& plan,
                                  const coordinator::Forwarding::Target& target, Request& request);
  base::Task<absl::Status> RunAgain(std::span<const PlanPtr> plans, ForwardOffer& offer);
  // A reply of "not applied" would mean nothing if a duplicate of the message could still run.
  bool IsNew(const base::Uuid& forward);
  base::Task<absl::StatusOr<PlanPtr>> PlanOf(const ForwardedStatement& statement, Request& request);
  // `request` has its services, state, routing and receiver.
  base::Task<absl::Status> Run(std::span<const PlanPtr> plans, ForwardMessage& message,
                               Request& request);

  const QueryProcessorDeps& deps_;
  ProcessorShard& shard_;
  Processor& processor_;
  absl::Duration reply_time_ = absl::Milliseconds(500);  // about the longest of late
  std::set<base::Uuid> served_;
  std::deque<base::Uuid> served_order_;
  base::Counter& forwarded_;
  base::Counter& run_again_;
};

}  // namespace tholos::cql

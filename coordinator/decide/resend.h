// How the notes in the Paxos table tell a request from its earlier attempts. `Request` is a Conditional or a Transaction.
//
//                                  id of the client      derived id
//   notes                          the id                the id and the connection note
//   noted                          if it is applied      also if it is not, or a late copy could still apply
//   a later request matches        by the id             by the id, unless it comes on the same connection
//   its answer                     applied               unknown, because it may be another client's equal request
//
// A client may number the attempts of its id. One that is not applied then notes the earlier ones as superseded, so that a copy
// in a frozen coordinator cannot apply after the client has heard otherwise.
//
// A forwarded statement runs a second time on its first node if the answer is lost. A run that applies notes the client's id, or else
// the forward's, and the other run is then answered as applied. A second run that does not apply leaves a note that stops a late first one.
#pragma once

#include <algorithm>
#include <iterator>
#include <optional>
#include <vector>

#include "base/uuid.h"
#include "coordinator/conditional.h"
#include "coordinator/decide/common.h"
#include "replica/request_notes.h"

namespace tholos::coordinator {

// What the notes say of a request. If its partitions differ, the last of these counts.
enum class Earlier : uint8_t { kNothing, kSuperseded, kTakenForResend, kApplied };

// The id whose note proves that this very request was applied. Its result is kept under it.
inline std::optional<base::Uuid> ProvingId(const std::optional<base::Uuid>& request,
                                           bool is_derived,
                                           const std::optional<ForwardNote>& forward) {
  if (request.has_value() && !is_derived) return request;
  return forward.transform([](const ForwardNote& note) { return note.id; });
}

template <typename Request>
std::optional<base::Uuid> ProvingId(const Request& request) {
  return ProvingId(request.request, request.connection_note.has_value(), request.forward);
}

template <typename Request>
std::vector<base::Uuid> DerivedNotesOf(const Request& request) {
  if (!request.request.has_value() || !request.connection_note.has_value()) return {};
  return {*request.request, *request.connection_note};
}

template <typename Request>
std::vector<base::Uuid> NotesOf(const Request& request) {
  std::vector<base::Uuid> notes = DerivedNotesOf(request);
  if (const auto id = ProvingId(request)) notes.push_back(*id);
  return notes;
}

template <typename Request>
std::vector<base::Uuid> NotesOfUnapplied(const Request& request) {
  std::vector<base::Uuid> notes = DerivedNotesOf(request);
  for (uint32_t earlier = 1; earlier < request.attempt && request.request.has_value(); ++earlier)
    notes.push_back(replica::SupersededAttempt(*request.request, earlier));
  if (request.forward.has_value() && request.forward->is_lost)
    notes.push_back(replica::UnappliedForward(request.forward->id));
  return notes;
}

// Any of these notes keeps the request from running.
template <typename Request>
std::vector<base::Uuid> SupersedingNotesOf(const Request& request) {
  std::vector<base::Uuid> notes;
  if (request.attempt > 0 && request.request.has_value())
    notes.push_back(replica::SupersededAttempt(*request.request, request.attempt));
  if (request.forward.has_value() && !request.forward->is_lost)
    notes.push_back(replica::UnappliedForward(request.forward->id));
  return notes;
}

// Adds the notes that EarlierOf must be told about.
template <typename Request>
void AskForNotes(const Request& request, std::vector<base::Uuid>* asked) {
  std::ranges::copy(NotesOf(request), std::back_inserter(*asked));
  std::ranges::copy(SupersedingNotesOf(request), std::back_inserter(*asked));
}

// `noted` has what a quorum has found.
template <typename Request>
Earlier EarlierOf(const Request& request, const std::vector<base::Uuid>& noted) {
  if (noted.empty()) return Earlier::kNothing;
  const auto has = [&noted](const std::optional<base::Uuid>& note) {
    return std::ranges::count(noted, note) > 0;
  };
  if (has(ProvingId(request))) return Earlier::kApplied;
  if (has(request.request) && !has(request.connection_note)) return Earlier::kTakenForResend;
  return std::ranges::any_of(SupersedingNotesOf(request), has) ? Earlier::kSuperseded
                                                               : Earlier::kNothing;
}

// Such requests must see each other's notes, so they are not decided together.
template <typename Request>
bool AreCopies(const Request& a, const Request& b) {
  return (a.request.has_value() && a.request == b.request) ||
         (a.forward.has_value() && b.forward.has_value() && a.forward->id == b.forward->id);
}

// For a request that writes nothing, and whose function returned `evaluated`. A driver resends after other errors.
template <typename Request>
bool IsNotedUnapplied(const Request& request, const absl::Status& evaluated) {
  return (request.connection_note.has_value() || request.attempt > 1 ||
          (request.forward.has_value() && request.forward->is_lost)) &&
         (evaluated.ok() || absl::IsInvalidArgument(evaluated));
}

inline absl::Status TakenForResend(ConsistencyLevel serial) {
  return OutcomeUnknown(serial,
                        "the outcome is not known: an equal request with the same client timestamp "
                        "has run on another connection, so this one was taken for a resend and did "
                        "not run. With a request id, a resend gets the real outcome");
}

inline absl::Status Superseded(ConsistencyLevel serial) {
  return OutcomeUnknown(
      serial,
      "a later attempt with this request id was answered as not applied, so this one did not run");
}

}  // namespace tholos::coordinator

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
#pragma once

#include <algorithm>
#include <vector>

#include "base/uuid.h"
#include "coordinator/decide/common.h"
#include "replica/request_notes.h"

namespace tholos::coordinator {

template <typename Request>
std::vector<base::Uuid> NotesOf(const Request& request) {
  std::vector<base::Uuid> notes;
  if (request.request.has_value()) notes.push_back(*request.request);
  if (request.connection_note.has_value()) notes.push_back(*request.connection_note);
  return notes;
}

template <typename Request>
std::vector<base::Uuid> NotesOfUnapplied(const Request& request) {
  if (request.connection_note.has_value()) return NotesOf(request);
  std::vector<base::Uuid> notes;
  for (uint32_t earlier = 1; earlier < request.attempt && request.request.has_value(); ++earlier)
    notes.push_back(replica::SupersededAttempt(*request.request, earlier));
  return notes;
}

template <typename Request>
std::optional<base::Uuid> SupersededNoteOf(const Request& request) {
  if (request.attempt == 0 || !request.request.has_value()) return std::nullopt;
  return replica::SupersededAttempt(*request.request, request.attempt);
}

// `noted` has what a quorum has found of NotesOf and SupersededNoteOf.
template <typename Request>
bool IsSuperseded(const Request& request, const std::vector<base::Uuid>& noted) {
  return std::ranges::count(noted, SupersededNoteOf(request)) > 0;
}

template <typename Request>
bool IsRepeated(const Request& request, const std::vector<base::Uuid>& noted) {
  return std::ranges::count(noted, request.request) > 0 &&
         std::ranges::count(noted, request.connection_note) == 0;
}

// For a request that writes nothing, and whose function returned `evaluated`. A driver resends after other errors.
template <typename Request>
bool IsNotedUnapplied(const Request& request, const absl::Status& evaluated) {
  return (request.connection_note.has_value() || request.attempt > 1) &&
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

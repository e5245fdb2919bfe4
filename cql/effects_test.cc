#include "cql/effects.h"

#include "base/errors.h"
#include "gtest/gtest.h"

namespace tholos::cql {
namespace {

// "same", or the write type of the timeout that takes the error's place.
std::string AnswerAfter(const Effects& effects, const absl::Status& error) {
  const absl::Status answer = effects.ErrorFor(error, coordinator::ConsistencyLevel::kOne);
  if (answer == error) return "same";
  EXPECT_TRUE(absl::IsDeadlineExceeded(answer)) << answer;
  return base::GetRequestError(answer).value_or(base::RequestError()).write_type;
}

TEST(EffectsTest, NoErrorInvitesAResendOnceAnEffectIsPossible) {
  using enum base::RequestErrorKind;
  using coordinator::WriteType;
  for (const auto kind : {kUnavailable, kOverloaded, kUnprepared, kInvalid, kNotReplica}) {
    const absl::Status refusal = base::MakeRequestError({.kind = kind}, "refused");
    Effects effects{WriteType::kCounter};
    effects.Note(refusal);
    EXPECT_EQ(AnswerAfter(effects, refusal), "same");
    effects.Note(absl::OkStatus());
    EXPECT_EQ(AnswerAfter(effects, refusal), "COUNTER");
  }
  for (const absl::Status& error : {absl::InternalError("a server error"),
                                    base::MakeRequestError({.kind = kTimeout}, "of a read")}) {
    EXPECT_EQ(AnswerAfter({}, error), "same");
    EXPECT_EQ(AnswerAfter({WriteType::kCas}, error), "CAS");
  }
  const absl::Status batchlog =
      base::MakeRequestError({.kind = kTimeout, .write = true, .write_type = "BATCH_LOG"}, "late");
  EXPECT_EQ(AnswerAfter({WriteType::kSimple}, batchlog), "same");
  EXPECT_EQ(AnswerAfter({.sent = WriteType::kSimple, .idempotent = false}, batchlog), "SIMPLE");
}

}  // namespace
}  // namespace tholos::cql

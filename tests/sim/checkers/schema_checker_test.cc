#include "tests/sim/checkers/schema_checker.h"

#include "base/errors.h"
#include "gtest/gtest.h"

namespace tholos::sim {
namespace {

using Answer = SchemaChecker::Answer;
using Kind = SchemaChecker::Kind;
constexpr int kAbsent = SchemaChecker::kAbsent;

// One change after another.
void Make(SchemaChecker* checker, Kind kind, Answer answer, int value = 1) {
  checker->End("x", checker->Begin("x", kind, value), answer);
}
// Whether an order is found for a thing that ends like this.
bool Explained(const SchemaChecker& checker, int value) {
  return !checker.Check("x", value).has_value();
}

TEST(SchemaChecker, AnAcknowledgedChangeStays) {
  SchemaChecker checker;
  EXPECT_TRUE(Explained(checker, kAbsent));
  EXPECT_FALSE(Explained(checker, 1)) << "from nowhere";
  Make(&checker, Kind::kCreate, Answer::kDone, 3);
  EXPECT_TRUE(Explained(checker, 3));
  EXPECT_FALSE(Explained(checker, kAbsent)) << "a lost create";
  Make(&checker, Kind::kSet, Answer::kDone, 4);
  EXPECT_FALSE(Explained(checker, 3)) << "a lost set";
  Make(&checker, Kind::kDrop, Answer::kDone);
  EXPECT_TRUE(Explained(checker, kAbsent));
  EXPECT_EQ(checker.Check("x", 4),
            "x is there with 4 in the end: no order of changes leads to that"
            "\n    create 3 from 1 to 2: done"
            "\n    set 4 from 3 to 4: done"
            "\n    drop from 5 to 6: done");
}

TEST(SchemaChecker, OfWhatIsUnknownBothAreRight) {
  SchemaChecker checker;
  Make(&checker, Kind::kCreate, Answer::kUnknown, 3);
  EXPECT_TRUE(Explained(checker, 3));
  EXPECT_TRUE(Explained(checker, kAbsent));
  Make(&checker, Kind::kCreate, Answer::kDone, 4);
  EXPECT_TRUE(Explained(checker, 4));
  EXPECT_FALSE(Explained(checker, 3)) << "a create of what is there";
  Make(&checker, Kind::kDrop, Answer::kDone);
  EXPECT_TRUE(Explained(checker, 3)) << "the first one, late";
}

TEST(SchemaChecker, WhatWasNotMadeLeavesNoTrace) {
  SchemaChecker checker;
  Make(&checker, Kind::kCreate, Answer::kNotMade);
  EXPECT_FALSE(Explained(checker, 1));
  EXPECT_TRUE(Explained(checker, kAbsent));
}

TEST(SchemaChecker, ARefusalHasAReason) {
  SchemaChecker checker;
  Make(&checker, Kind::kDrop, Answer::kRefused);
  EXPECT_TRUE(Explained(checker, kAbsent));
  Make(&checker, Kind::kCreate, Answer::kDone);
  Make(&checker, Kind::kCreate, Answer::kRefused);
  EXPECT_TRUE(Explained(checker, 1));
  Make(&checker, Kind::kDrop, Answer::kRefused);
  EXPECT_FALSE(Explained(checker, 1)) << "it was there";
}

TEST(SchemaChecker, ChangesAtOnceHaveSomeOrder) {
  SchemaChecker checker;
  const uint64_t a = checker.Begin("x", Kind::kCreate, 1);
  const uint64_t b = checker.Begin("x", Kind::kCreate, 2);
  const uint64_t c = checker.Begin("x", Kind::kDrop);
  checker.End("x", a, Answer::kDone);
  checker.End("x", b, Answer::kDone);
  EXPECT_TRUE(Explained(checker, 1)) << "b, c, a";
  EXPECT_TRUE(Explained(checker, 2));
  EXPECT_FALSE(Explained(checker, kAbsent)) << "two creates need a drop between them";
  checker.End("x", c, Answer::kRefused);
  EXPECT_FALSE(Explained(checker, 1)) << "two creates of one table are acknowledged";
  EXPECT_EQ(checker.Check("x", 1),
            "x: no order of changes explains the answer of moment 6"
            "\n    create 1 from 1 to 4: done"
            "\n    create 2 from 2 to 5: done"
            "\n    drop from 3 to 6: refused");
}

TEST(SchemaChecker, ReadsAnswers) {
  const auto of = [](base::RequestErrorKind kind) {
    return SchemaChecker::AnswerOf(base::MakeRequestError({.kind = kind}, "why"));
  };
  EXPECT_EQ(SchemaChecker::AnswerOf(absl::OkStatus()), Answer::kDone);
  EXPECT_EQ(SchemaChecker::AnswerOf(absl::UnavailableError("")), Answer::kNotMade);
  EXPECT_EQ(SchemaChecker::AnswerOf(absl::UnknownError("")), Answer::kUnknown);
  EXPECT_EQ(of(base::RequestErrorKind::kAlreadyExists), Answer::kRefused);
  EXPECT_EQ(of(base::RequestErrorKind::kInvalid), Answer::kRefused);
  EXPECT_EQ(of(base::RequestErrorKind::kTimeout), Answer::kUnknown);
}

}  // namespace
}  // namespace tholos::sim

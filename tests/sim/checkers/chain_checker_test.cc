#include "tests/sim/checkers/chain_checker.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::sim {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using Outcome = ChainChecker::Outcome;

class Chain {
 public:
  uint64_t Begin(int now) { return checker_.Begin("r", absl::Seconds(now)); }
  // What it has written.
  std::string Apply(uint64_t number, int now, const std::string& found,
                    Outcome outcome = Outcome::kApplied) {
    const std::string value = checker_.Next("r", number, found);
    checker_.End("r", number, absl::Seconds(now), outcome, found);
    return value;
  }
  void Saw(uint64_t number, int now, const std::string& value) {
    checker_.End("r", number, absl::Seconds(now), Outcome::kNotApplied, value);
  }
  std::vector<std::string> Check() const { return checker_.Check(); }

 private:
  ChainChecker checker_;
};

TEST(ChainChecker, AcceptsWhatOneOrderExplains) {
  Chain chain;
  const uint64_t a = chain.Begin(1), b = chain.Begin(1), c = chain.Begin(1), d = chain.Begin(1);
  const std::string of_b = chain.Apply(b, 5, "");
  const std::string of_a = chain.Apply(a, 5, of_b, Outcome::kUnknown);
  chain.Saw(c, 5, of_a);
  chain.Saw(d, 5, "");
  const uint64_t e = chain.Begin(6);
  chain.Apply(e, 7, of_a);
  EXPECT_THAT(chain.Check(), IsEmpty());
}

TEST(ChainChecker, FindsAWriteThatWasRefused) {
  Chain chain;
  const std::string refused = chain.Apply(chain.Begin(1), 2, "", Outcome::kRefused);
  chain.Saw(chain.Begin(3), 4, "");
  EXPECT_THAT(chain.Check(), IsEmpty());
  Chain broken;
  broken.Apply(broken.Begin(1), 2, "", Outcome::kRefused);
  broken.Saw(broken.Begin(3), 4, refused);
  EXPECT_THAT(broken.Check(), ElementsAre(HasSubstr("of an operation that was refused")));
}

TEST(ChainChecker, FindsTwoThatFollowOne) {
  Chain chain;
  const uint64_t a = chain.Begin(1), b = chain.Begin(1);
  chain.Apply(a, 5, "");
  chain.Apply(b, 5, "");
  EXPECT_THAT(chain.Check(), ElementsAre(HasSubstr("were written over ''")));
}

TEST(ChainChecker, FindsALostChangeAndAnOldValue) {
  for (const bool reads : {false, true}) {
    Chain chain;
    const uint64_t a = chain.Begin(1);
    chain.Apply(a, 2, "");
    const uint64_t b = chain.Begin(3);
    if (reads) {
      chain.Saw(b, 4, "");
      EXPECT_THAT(chain.Check(), ElementsAre(HasSubstr("operation 2 saw or left")));
    } else {
      chain.Apply(b, 4, "");
      EXPECT_THAT(chain.Check(), ElementsAre(HasSubstr("were written over ''")));
    }
  }
}

TEST(ChainChecker, FindsWhatAppearsAfterSomebodyLooked) {
  Chain chain;
  const uint64_t lost = chain.Begin(1);
  const std::string late = chain.Apply(lost, 2, "", Outcome::kUnknown);
  const uint64_t b = chain.Begin(3);
  chain.Saw(b, 4, "");
  const uint64_t c = chain.Begin(5);
  chain.Saw(c, 6, late);
  EXPECT_THAT(chain.Check(), ElementsAre(HasSubstr("operation 2 saw or left")));
}

TEST(ChainChecker, FindsARefusedOneThatWasApplied) {
  Chain chain;
  const uint64_t a = chain.Begin(1);
  const std::string value = chain.Apply(a, 2, "", Outcome::kNotApplied);
  const uint64_t b = chain.Begin(3);
  chain.Saw(b, 4, value);
  EXPECT_THAT(chain.Check(), ElementsAre(HasSubstr("not applied")));
}

}  // namespace
}  // namespace tholos::sim

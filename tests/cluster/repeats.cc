#include "tests/cluster/repeats.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/clock.h"
#include "cli/bench/latency.h"

namespace tholos::cluster_test {
namespace {

constexpr absl::Duration kStrikeInterval = absl::Seconds(5);
constexpr double kSuccessMin = 0.999;

[[noreturn]] void GiveUp(const std::string& what, const absl::Status& why) {
  std::fprintf(stderr, "%s: %s\n", what.c_str(), why.ToString().c_str());
  std::exit(2);
}

class Requests {
 public:
  Requests(std::vector<std::string> contact_points, const ChaosSettings& settings,
           const Repeats& repeats)
      : settings_(settings), repeats_(repeats), random_(settings.seed) {
    client::Options how;
    how.contact_points = std::move(contact_points);
    how.timeout = absl::Seconds(5);
    auto connected = client::Client::Connect(std::move(how));
    if (!connected.ok()) GiveUp("connecting", connected.status());
    client_ = *std::move(connected);
    for (const std::string& statement :
         {std::string("CREATE KEYSPACE chaos WITH replication = {'class': 'SimpleStrategy', "
                      "'replication_factor': 3}"),
          repeats.table}) {
      const auto result = client_->Execute(client::Statement(statement)).Get();
      if (!result.ok()) GiveUp(statement, result.status());
    }
  }

  // Until `end`, with settings.in_flight requests under way.
  void RunUntil(absl::Time end) {
    while (absl::Now() < end) {
      Repeatable next = repeats_.next(random_);
      next.statement.request_id.resize(16);
      for (char& byte : next.statement.request_id) byte = static_cast<char>(random_());
      Send(std::move(next));
    }
    AwaitNone();
  }

  // Sends what failed again until nothing does; false if that does not end.
  bool Settle() {
    for (int round = 0; round < 60; ++round) {
      std::vector<Repeatable> failed;
      {
        absl::MutexLock lock(&mutex_);
        failed.swap(failed_);
      }
      if (failed.empty()) return true;
      for (Repeatable& request : failed) Send(std::move(request));
      AwaitNone();
    }
    return false;
  }

  uint64_t done() const {
    absl::MutexLock lock(&mutex_);
    return done_;
  }
  uint64_t failures() const {
    absl::MutexLock lock(&mutex_);
    return failures_;
  }
  cli::LatencyHistogram& latencies() { return latencies_; }
  client::Client& client() { return *client_; }

 private:
  void Send(Repeatable request) {
    {
      const auto room = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
        return open_ < settings_.in_flight;
      };
      absl::MutexLock lock(&mutex_);
      mutex_.Await(absl::Condition(&room));
      ++open_;
    }
    client::Statement statement = request.statement;
    const absl::Time begun = absl::Now();
    client_->Execute(std::move(statement))
        .Then([this, begun,
               request = std::move(request)](const absl::StatusOr<client::Result>& result) {
          latencies_.Record(absl::Now() - begun);
          absl::MutexLock lock(&mutex_);
          --open_;
          ++done_;
          if (!result.ok()) {
            if (failures_++ == 0)
              std::printf("first failure: %s\n", result.status().ToString().c_str());
            failed_.push_back(request);
          } else if (request.answered != nullptr) {
            request.answered(*result);
          }
        });
  }

  void AwaitNone() {
    const auto none = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return open_ == 0; };
    absl::MutexLock lock(&mutex_);
    mutex_.Await(absl::Condition(&none));
  }

  const ChaosSettings& settings_;
  const Repeats& repeats_;
  std::mt19937_64 random_;
  std::unique_ptr<client::Client> client_;
  cli::LatencyHistogram latencies_;
  mutable absl::Mutex mutex_;
  int open_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t done_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t failures_ ABSL_GUARDED_BY(mutex_) = 0;
  std::vector<Repeatable> failed_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

int RunRepeats(const ChaosSettings& settings, const Repeats& repeats) {
  ProcessCluster cluster(kChaosNodes);
  if (!StartCluster(cluster, settings)) return 1;
  Requests requests(Hosts(cluster), settings, repeats);
  std::mt19937_64 random(settings.seed);
  const absl::Time start = absl::Now();
  const absl::Time end = start + absl::Seconds(settings.seconds);
  std::thread load([&requests, end] { requests.RunUntil(end); });
  int strikes = 0;
  for (absl::Time next = start + kStrikeInterval; next < end; next += kStrikeInterval) {
    Pause(next - absl::Now());
    const int n = static_cast<int>(random() % kChaosNodes);
    cluster.Kill(n);
    cluster.Start(n);
    ++strikes;
  }
  load.join();
  const uint64_t done = requests.done();
  const uint64_t failures = requests.failures();
  if (!Check(cluster.WaitUp(kChaosNodes), "three nodes are up in the end")) return 1;
  if (!Check(requests.Settle(), "what failed could be repeated")) return 1;
  const double success =
      1 - static_cast<double>(failures) / static_cast<double>(std::max<uint64_t>(done, 1));
  std::printf("%d times a node was killed; %llu %s, %llu failed; p50 %s, p99 %s, max %s\n", strikes,
              static_cast<unsigned long long>(done), repeats.requests.c_str(),
              static_cast<unsigned long long>(failures),
              cli::FormatLatency(requests.latencies().Quantile(0.5)).c_str(),
              cli::FormatLatency(requests.latencies().Quantile(0.99)).c_str(),
              cli::FormatLatency(requests.latencies().Max()).c_str());
  const int wrong = repeats.count_wrong(requests.client());
  bool kept = Check(wrong == 0, absl::StrCat(wrong, " ", repeats.wrong));
  kept &= Check(success >= kSuccessMin, absl::StrFormat("%.3f %% succeeded", 100 * success));
  return Check(done > 0, "something was done") && kept ? 0 : 1;
}

int64_t ReadNumber(client::Client& client, client::Statement statement, int64_t none) {
  const std::string text = statement.text;
  const auto result = client.Execute(std::move(statement)).Get();
  if (!result.ok()) GiveUp(text, result.status());
  return result->row_count() == 1 ? (*result->begin()).At<int64_t>(size_t{0}) : none;
}

}  // namespace tholos::cluster_test

#include "backup/store.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/backoff.h"
#include "base/checksum.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "encryption/keyring.h"

namespace tholos::backup {
namespace {

class PatientStore final : public Store {
 public:
  PatientStore(std::unique_ptr<Store> inner, const std::atomic<bool>& stop, absl::Duration patience)
      : inner_(std::move(inner)), stop_(stop), patience_(patience) {}

  Task<absl::Status> Put(std::string key, std::string_view bytes) override {
    if (bytes.size() > kWholeObjectBytesMax)
      return Task<absl::Status>::Ready(
          absl::OutOfRangeError(NameOf(key) + " would have more than 5 GiB"));
    return Repeat([=, this] { return inner_->Put(key, bytes); });
  }
  Task<absl::StatusOr<std::string>> Get(std::string key, uint64_t offset,
                                        uint64_t length) override {
    return Repeat([=, this] { return inner_->Get(key, offset, length); });
  }
  Task<absl::StatusOr<std::vector<StoredObject>>> List(std::string prefix) override {
    return Repeat([=, this] { return inner_->List(prefix); });
  }
  Task<absl::Status> Remove(std::string key) override {
    return Repeat([=, this] { return inner_->Remove(key); });
  }
  Task<absl::StatusOr<std::string>> Erase(std::string key) override {
    return Repeat([=, this] { return inner_->Erase(key); });
  }
  Task<absl::StatusOr<MultipartUpload>> BeginParts(std::string key) override {
    return Repeat([=, this] { return inner_->BeginParts(key); });
  }
  Task<absl::StatusOr<std::string>> PutPart(MultipartUpload upload, uint32_t number,
                                            uint64_t offset, std::string_view bytes) override {
    return Repeat([=, this] { return inner_->PutPart(upload, number, offset, bytes); });
  }
  Task<absl::Status> FinishParts(MultipartUpload upload, std::vector<std::string> tags) override {
    return Repeat([=, this] { return inner_->FinishParts(upload, tags); });
  }
  Task<absl::Status> AbortParts(MultipartUpload upload) override {
    return inner_->AbortParts(std::move(upload));
  }
  Task<absl::StatusOr<std::vector<MultipartUpload>>> ListParts(std::string prefix) override {
    return Repeat([=, this] { return inner_->ListParts(prefix); });
  }
  std::string NameOf(std::string_view key) const override { return inner_->NameOf(key); }
  Encryption encryption() const override { return inner_->encryption(); }
  std::string SSTableSuffix() const override { return inner_->SSTableSuffix(); }

 private:
  static constexpr absl::Duration kFirstPause = absl::Milliseconds(100);
  static constexpr absl::Duration kLongestPause = absl::Seconds(5);

  template <typename Call>
  auto Repeat(Call call) -> decltype(call()) {
    const base::Clock& clock = base::Loop::Current().clock();
    const base::Deadline deadline = clock.Now() + patience_;
    for (int failures = 1;; ++failures) {
      if (stop_) co_return absl::CancelledError("the operation was stopped");
      auto result = co_await call();
      if (!absl::IsUnavailable(base::ToStatus(result)) || clock.Now() >= deadline) co_return result;
      // Nodes that were throttled together must not come back together.
      const auto jitter = static_cast<int64_t>(base::Checksum64("", clock.Now().nanos) % 50);
      const base::MonotonicTime until =
          clock.Now() + base::Backoff(kFirstPause, kLongestPause, failures) * (50 + jitter) / 100;
      while (!stop_ && clock.Now() < until)
        co_await base::SleepUntil(std::min(until, clock.Now() + 5 * kFirstPause));
    }
  }

  const std::unique_ptr<Store> inner_;
  const std::atomic<bool>& stop_;
  const absl::Duration patience_;
};

}  // namespace

Task<absl::StatusOr<std::string>> Store::Erase(std::string key) {
  THOLOS_CO_RETURN_IF_ERROR(co_await Remove(std::move(key)));
  co_return std::string();
}

absl::StatusOr<std::string> CheckLocation(std::string_view location) {
  constexpr std::string_view kS3 = "s3://";
  constexpr size_t kLocationBytesMax = 512;
  while (location.size() > 1 && location.ends_with('/')) location.remove_suffix(1);
  const auto is_control = [](unsigned char c) { return c < ' ' || c == 0x7F; };
  const bool plain =
      location.size() <= kLocationBytesMax && std::ranges::none_of(location, is_control);
  if (plain && location.size() > 1 && location.starts_with('/')) return std::string(location);
  if (!plain || !location.starts_with(kS3) || location.size() == kS3.size()) {
    return absl::InvalidArgumentError(
        "a backup location is an absolute directory, such as /mnt/backups, or s3://BUCKET/PREFIX");
  }
  const std::string_view path = location.substr(kS3.size());
  const auto is_safe = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.' || c == '/';
  };
  if (!std::ranges::all_of(path, is_safe) || path.starts_with('/') || path.starts_with('.') ||
      path.find("//") != std::string_view::npos || path.find("/.") != std::string_view::npos) {
    return absl::InvalidArgumentError(
        "an S3 location is s3://BUCKET/PREFIX, in letters, digits and the signs - _ . / alone. The "
        "endpoint and the credentials come from the environment (docs/reference/backups.md)");
  }
  return std::string(location);
}

absl::StatusOr<std::unique_ptr<Store>> OpenPatiently(Stores& stores, const std::string& location,
                                                     const std::atomic<bool>& stop,
                                                     absl::Duration patience) {
  THOLOS_ASSIGN_OR_RETURN(std::unique_ptr<Store> store, stores.Open(location, stop));
  return std::make_unique<PatientStore>(std::move(store), stop, patience);
}

bool IsDamage(const absl::Status& status) {
  return absl::IsDataLoss(status) || absl::IsNotFound(status);
}

bool LacksItsKey(const Store& store, const absl::Status& status) {
  return store.encryption() != Store::Encryption::kNoKey && encryption::IsMissingKey(status);
}

// Each request repeats the last byte of the one before, because S3 refuses a range that begins at the end of an object.
Task<absl::StatusOr<std::string>> GetWhole(Store& store, std::string key, uint64_t step_bytes) {
  THOLOS_CO_ASSIGN_OR_RETURN(std::string whole, co_await store.Get(key, 0, step_bytes));
  for (uint64_t asked = step_bytes; whole.size() == asked; asked += step_bytes) {
    if (asked > kWholeObjectBytesMax)
      co_return absl::DataLossError(store.NameOf(key) + " has more than 5 GiB");
    whole.pop_back();
    THOLOS_CO_ASSIGN_OR_RETURN(const std::string part,
                               co_await store.Get(key, whole.size(), step_bytes + 1));
    whole += part;
  }
  co_return whole;
}

}  // namespace tholos::backup

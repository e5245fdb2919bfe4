// A store for the simulator: one bucket in memory that all nodes share, with delays, outages and lost
// answers. It outlives crashes, and may be shared by the clusters of several simulations.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "backup/store.h"
#include "base/random.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::backup {

class MemoryStores final : public Stores {
 public:
  explicit MemoryStores(uint64_t seed) : random_(seed) {}

  // All locations are the same store.
  absl::StatusOr<std::unique_ptr<Store>> Open(const std::string&,
                                              const std::atomic<bool>&) override {
    return Open();
  }
  std::unique_ptr<Store> Open() { return std::make_unique<Handle>(*this); }

  std::map<std::string, std::string> objects;
  bool down = false;
  double error_share = 0;  // of the calls, half of which have their effect all the same
  // A call waits before it has its effect as long as this returns true for its name and key.
  std::function<bool(std::string_view call, const std::string& key)> holds = nullptr;

 private:
  class Handle final : public Store {
   public:
    explicit Handle(MemoryStores& all) : all_(all) {}

    Task<absl::Status> Put(std::string key, std::string_view bytes) override {
      THOLOS_CO_RETURN_IF_ERROR(co_await all_.Travel("put", key));
      all_.objects[key] = bytes;
      co_return co_await all_.Travel("", key);
    }
    Task<absl::StatusOr<std::string>> Get(std::string key, uint64_t offset,
                                          uint64_t length) override {
      THOLOS_CO_RETURN_IF_ERROR(co_await all_.Travel("get", key));
      const auto object = all_.objects.find(key);
      if (object == all_.objects.end()) co_return absl::NotFoundError(NameOf(key) + " is missing");
      co_return object->second.substr(std::min<uint64_t>(offset, object->second.size()), length);
    }
    Task<absl::StatusOr<std::vector<StoredObject>>> List(std::string prefix) override {
      THOLOS_CO_RETURN_IF_ERROR(co_await all_.Travel("list", prefix));
      std::vector<StoredObject> listed;
      for (auto at = all_.objects.lower_bound(prefix);
           at != all_.objects.end() && at->first.starts_with(prefix); ++at)
        listed.push_back({at->first, at->second.size()});
      co_return listed;
    }
    Task<absl::Status> Remove(std::string key) override {
      THOLOS_CO_RETURN_IF_ERROR(co_await all_.Travel("remove", key));
      all_.objects.erase(key);
      co_return co_await all_.Travel("", key);
    }
    Task<absl::StatusOr<MultipartUpload>> BeginParts(std::string key) override {
      THOLOS_CO_RETURN_IF_ERROR(co_await all_.Travel("begin", key));
      MultipartUpload upload{std::move(key), base::StrCat(all_.random_.Next())};
      all_.uploads_[upload.id].first = upload.key;
      co_return upload;
    }
    Task<absl::StatusOr<std::string>> PutPart(MultipartUpload upload, uint32_t number, uint64_t,
                                              std::string_view bytes) override {
      THOLOS_CO_RETURN_IF_ERROR(co_await all_.Travel("part", upload.key));
      if (!all_.uploads_.contains(upload.id))
        co_return absl::AbortedError("there is no such upload");
      all_.uploads_[upload.id].second[number] = bytes;
      co_return base::StrCat(number);
    }
    Task<absl::Status> FinishParts(MultipartUpload upload, std::vector<std::string>) override {
      THOLOS_CO_RETURN_IF_ERROR(co_await all_.Travel("finish", upload.key));
      const auto parts = all_.uploads_.extract(upload.id);
      if (parts.empty()) co_return absl::AbortedError("there is no such upload");
      std::string& object = all_.objects[upload.key] = "";
      for (const auto& [number, bytes] : parts.mapped().second) object += bytes;
      co_return co_await all_.Travel("", upload.key);
    }
    Task<absl::Status> AbortParts(MultipartUpload upload) override {
      all_.uploads_.erase(upload.id);
      co_return absl::OkStatus();
    }
    Task<absl::StatusOr<std::vector<MultipartUpload>>> ListParts(std::string) override {
      std::vector<MultipartUpload> uploads;
      uploads.reserve(all_.uploads_.size());
      for (const auto& [id, upload] : all_.uploads_) uploads.push_back({upload.first, id});
      co_return uploads;
    }
    std::string NameOf(std::string_view key) const override { return base::StrCat("memory/", key); }

   private:
    MemoryStores& all_;
  };

  // The way to the store, or without a call's name the way back.
  Task<absl::Status> Travel(std::string_view call, std::string key) {
    co_await base::SleepFor(absl::Microseconds(random_.Between(100, 5000)));
    while (!call.empty() && holds != nullptr && holds(call, key))
      co_await base::SleepFor(absl::Milliseconds(100));
    co_return down || random_.Chance(error_share / 2)
        ? absl::UnavailableError("the store does not answer")
        : absl::OkStatus();
  }

  base::RandomStream random_;
  std::map<std::string, std::pair<std::string, std::map<uint32_t, std::string>>> uploads_;
};

}  // namespace tholos::backup

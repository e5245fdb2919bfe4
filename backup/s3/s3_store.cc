#include "backup/s3/s3_store.h"

#include <algorithm>
#include <pugixml.hpp>
#include <sstream>
#include <utility>

#include "absl/strings/str_split.h"
#include "backup/text.h"
#include "base/status_macros.h"

namespace tholos::backup {
namespace {

StoredObject::Archived ArchivedBy(std::string_view storage_class) {
  using enum StoredObject::Archived;
  if (storage_class == "GLACIER" || storage_class == "DEEP_ARCHIVE") return kYes;
  return storage_class == "INTELLIGENT_TIERING" ? kPerhaps : kNo;
}

absl::Status StatusOfAnswer(int64_t http, const ServerError& error) {
  const std::string& code = error.code;
  const std::string message = base::StrCat("S3 answered ", http, code.empty() ? "" : " ", code,
                                           error.message.empty() ? "" : ": ", error.message);
  if (code == "InvalidObjectState")
    return absl::FailedPreconditionError("the object is archived, so retrieve it in S3 first (" +
                                         message + ")");
  if (code == "NoSuchBucket") return absl::FailedPreconditionError(message);
  if (http == 404 && code != "NoSuchUpload")
    return absl::NotFoundError(base::StrCat("the object is missing (", message, ")"));
  if (http == 404 || code == "InvalidPart") return absl::AbortedError(message);
  if (http == 200 || MayPassAtServer(http, code)) return absl::UnavailableError(message);
  if (http == 401 || http == 403) return absl::PermissionDeniedError(message);
  const bool elsewhere = http == 301 || http == 307 || code == "AuthorizationHeaderMalformed";
  return absl::FailedPreconditionError(elsewhere ? message + "; check AWS_REGION" : message);
}

class S3Store final : public Store {
 public:
  S3Store(S3Client& client, const std::string& location, const std::atomic<bool>& stop)
      : client_(client), location_(location), stop_(stop) {
    const std::pair<std::string, std::string> parts =
        absl::StrSplit(location.substr(location.find("//") + 2), absl::MaxSplits('/', 1));
    bucket_ = parts.first;
    prefix_ = parts.second.empty() ? "" : parts.second + "/";
  }

  Task<absl::Status> Put(std::string key, std::string_view bytes) override {
    co_return (co_await Send({.method = "PUT", .body = bytes}, std::move(key))).status();
  }

  Task<absl::StatusOr<std::string>> Get(std::string key, uint64_t offset,
                                        uint64_t length) override {
    constexpr uint64_t kErrorBytesMax = 64 << 10;
    if (length == 0) co_return std::string();
    S3Request request{.range = base::StrCat("bytes=", offset, "-", offset + length - 1),
                      .answer_bytes_max = length + kErrorBytesMax};
    THOLOS_CO_ASSIGN_OR_RETURN(S3Answer answer, co_await Send(std::move(request), std::move(key)));
    if (answer.http_status == kBeyondTheEnd) co_return std::string();
    // 200 is the whole object, and 206 the range.
    if (answer.http_status == 200)
      co_return answer.body.substr(std::min<uint64_t>(offset, answer.body.size()), length);
    co_return std::move(answer.body);
  }

  Task<absl::StatusOr<std::vector<StoredObject>>> List(std::string prefix) override {
    std::vector<StoredObject> objects;
    std::map<std::string, std::string> query = {{"list-type", "2"}, {"prefix", prefix_ + prefix}};
    while (true) {
      pugi::xml_document document;
      THOLOS_CO_ASSIGN_OR_RETURN(
          const pugi::xml_node page,
          co_await Ask({.query = query}, std::nullopt, "ListBucketResult", &document));
      for (const pugi::xml_node object : page.children("Contents")) {
        const std::string key = object.child_value("Key");
        if (key.starts_with(prefix_ + prefix) && !key.ends_with('/'))
          objects.push_back({key.substr(prefix_.size()), object.child("Size").text().as_ullong(),
                             ArchivedBy(object.child_value("StorageClass"))});
      }
      if (!page.child("IsTruncated").text().as_bool()) break;
      const std::string next = page.child_value("NextContinuationToken");
      if (next.empty() || next == std::exchange(query["continuation-token"], next))
        co_return Endless(prefix);
    }
    std::ranges::sort(objects, {}, &StoredObject::key);
    co_return objects;
  }

  Task<absl::Status> Remove(std::string key) override {
    const absl::Status status = (co_await Send({.method = "DELETE"}, std::move(key))).status();
    co_return absl::IsNotFound(status) ? absl::OkStatus() : status;
  }

  // Object Lock or a policy may protect the versions. The object is removed all the same.
  Task<absl::StatusOr<std::string>> Erase(std::string key) override {
    const auto removed = co_await Send({.method = "DELETE"}, key);
    if (!removed.ok() && !absl::IsNotFound(removed.status())) co_return removed.status();
    if (!removed.ok() || !removed->has_left_delete_marker) co_return std::string();
    const absl::Status erased = co_await RemoveVersions(std::move(key));
    if (absl::IsUnavailable(erased) || absl::IsCancelled(erased)) co_return erased;
    co_return MessageOf(erased);
  }

  Task<absl::StatusOr<MultipartUpload>> BeginParts(std::string key) override {
    pugi::xml_document document;
    THOLOS_CO_ASSIGN_OR_RETURN(const pugi::xml_node result,
                               co_await Ask({.method = "POST", .query = {{"uploads", ""}}}, key,
                                            "InitiateMultipartUploadResult", &document));
    co_return MultipartUpload{std::move(key), result.child_value("UploadId")};
  }

  Task<absl::StatusOr<std::string>> PutPart(MultipartUpload upload, uint32_t number, uint64_t,
                                            std::string_view bytes) override {
    S3Request request{.method = "PUT",
                      .query = {{"partNumber", base::StrCat(number)}, {"uploadId", upload.id}},
                      .body = bytes};
    THOLOS_CO_ASSIGN_OR_RETURN(S3Answer answer, co_await Send(std::move(request), upload.key));
    co_return std::move(answer.etag);
  }

  Task<absl::Status> FinishParts(MultipartUpload upload, std::vector<std::string> tags) override {
    pugi::xml_document document;
    pugi::xml_node parts = document.append_child("CompleteMultipartUpload");
    for (size_t i = 0; i < tags.size(); ++i) {
      pugi::xml_node part = parts.append_child("Part");
      part.append_child("PartNumber").text() = i + 1;
      part.append_child("ETag").text() = tags[i].c_str();
    }
    std::ostringstream text;
    document.save(text, "", pugi::format_raw);
    const std::string body = text.str();
    co_return (co_await Ask({.method = "POST", .query = {{"uploadId", upload.id}}, .body = body},
                            upload.key, "CompleteMultipartUploadResult", &document))
        .status();
  }

  Task<absl::Status> AbortParts(MultipartUpload upload) override {
    co_return (co_await Send({.method = "DELETE", .query = {{"uploadId", upload.id}}}, upload.key))
        .status();
  }

  // One page is enough, because the next prune goes on. A policy may not allow this listing.
  Task<absl::StatusOr<std::vector<MultipartUpload>>> ListParts(std::string prefix) override {
    pugi::xml_document document;
    const auto page = co_await Ask({.query = {{"prefix", prefix_ + prefix}, {"uploads", ""}}},
                                   std::nullopt, "ListMultipartUploadsResult", &document);
    std::vector<MultipartUpload> uploads;
    for (const pugi::xml_node upload : page.value_or(pugi::xml_node()).children("Upload")) {
      const std::string key = upload.child_value("Key");
      if (key.starts_with(prefix_ + prefix))
        uploads.push_back({key.substr(prefix_.size()), upload.child_value("UploadId")});
    }
    co_return uploads;
  }

  std::string NameOf(std::string_view key) const override {
    return base::StrCat(location_, "/", key);
  }

 private:
  static constexpr int64_t kBeyondTheEnd = 416;

  absl::Status Endless(const std::string& prefix) const {
    return absl::FailedPreconditionError(NameOf(prefix) + ": the server's listing does not go on");
  }

  // The delete markers go last, or a version would become the object again.
  Task<absl::Status> RemoveVersions(std::string key) {
    std::vector<std::string> versions;
    std::vector<std::string> markers;
    for (S3Request request{.query = {{"prefix", prefix_ + key}, {"versions", ""}}};;) {
      pugi::xml_document document;
      THOLOS_CO_ASSIGN_OR_RETURN(
          const pugi::xml_node page,
          co_await Ask(request, std::nullopt, "ListVersionsResult", &document));
      for (const pugi::xml_node entry : page.children())
        if (entry.child_value("Key") == prefix_ + key)
          (std::string_view(entry.name()) == "Version" ? versions : markers)
              .emplace_back(entry.child_value("VersionId"));
      if (!page.child("IsTruncated").text().as_bool() ||
          page.child_value("NextKeyMarker") != prefix_ + key)
        break;
      request.query["key-marker"] = prefix_ + key;
      const std::string next = page.child_value("NextVersionIdMarker");
      if (next == std::exchange(request.query["version-id-marker"], next)) co_return Endless(key);
    }
    versions.insert(versions.end(), markers.begin(), markers.end());
    for (const std::string& version : versions) {
      const absl::Status status =
          (co_await Send({.method = "DELETE", .query = {{"versionId", version}}}, key)).status();
      if (!status.ok() && !absl::IsNotFound(status)) co_return status;
    }
    co_return absl::OkStatus();
  }

  // Without a key the request is for the bucket.
  Task<absl::StatusOr<S3Answer>> Send(S3Request request, std::optional<std::string> key) {
    request.bucket = bucket_;
    if (key.has_value()) request.key = prefix_ + *key;
    const bool ranged = !request.range.empty();
    auto answer = co_await client_.Send(std::move(request), stop_);
    if (!answer.ok()) co_return base::Annotated(NameOf(key.value_or("")), answer.status());
    if (answer->http_status / 100 == 2 || (ranged && answer->http_status == kBeyondTheEnd))
      co_return answer;
    co_return base::Annotated(NameOf(key.value_or("")),
                              StatusOfAnswer(answer->http_status, answer->error));
  }

  // S3 may send "200 OK" and then an error, or break off.
  Task<absl::StatusOr<pugi::xml_node>> Ask(S3Request request, std::optional<std::string> key,
                                           const char* root, pugi::xml_document* document) {
    THOLOS_CO_ASSIGN_OR_RETURN(const S3Answer answer, co_await Send(std::move(request), key));
    const bool parsed = document->load_buffer(answer.body.data(), answer.body.size());
    if (parsed && !document->child(root).empty()) co_return document->child(root);
    co_return base::Annotated(NameOf(key.value_or("")), StatusOfAnswer(200, answer.error));
  }

  S3Client& client_;
  const std::string location_;
  const std::atomic<bool>& stop_;
  std::string bucket_;
  std::string prefix_;  // empty, or with a slash at its end
};

}  // namespace

std::unique_ptr<Store> MakeS3Store(S3Client& client, const std::string& location,
                                   const std::atomic<bool>& stop) {
  return std::make_unique<S3Store>(client, location, stop);
}

}  // namespace tholos::backup

#include "node/grpc/standard_services.h"
#include "node/grpc/request_size.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>

#include <algorithm>
#include <functional>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "base/status_macros.h"
#include "proto/standard/health.pb.h"
#include "proto/standard/reflection.pb.h"

namespace tholos::node {
namespace {

namespace grpc_health = ::grpc::health::v1;
namespace grpc_reflection = ::grpc::reflection::v1alpha;
using ServingStatus = grpc_health::HealthCheckResponse::ServingStatus;

ServingStatus StatusOfService(std::string_view service, HealthService::State state) {
  using Response = grpc_health::HealthCheckResponse;
  if (service == "tholos.v1.Admin")
    return state == HealthService::State::kStopping ? Response::NOT_SERVING : Response::SERVING;
  if (!service.empty() && service != "tholos.v1.Tholos") return Response::SERVICE_UNKNOWN;
  return state == HealthService::State::kServing ? Response::SERVING : Response::NOT_SERVING;
}

std::string HealthResponse(ServingStatus status) {
  grpc_health::HealthCheckResponse response;
  response.set_status(status);
  return response.SerializeAsString();
}

// The file comes first, and then all that it depends on.
void AddFiles(const google::protobuf::FileDescriptor* first,
              grpc_reflection::FileDescriptorResponse* out) {
  std::vector files = {first};
  for (size_t i = 0; i < files.size(); ++i) {
    google::protobuf::FileDescriptorProto file;
    files[i]->CopyTo(&file);
    out->add_file_descriptor_proto(file.SerializeAsString());
    for (int j = 0; j < files[i]->dependency_count(); ++j)
      if (std::ranges::count(files, files[i]->dependency(j)) == 0)
        files.push_back(files[i]->dependency(j));
  }
}

// No message has extensions.
void Reflect(const grpc_reflection::ServerReflectionRequest& request,
             grpc_reflection::ServerReflectionResponse* response) {
  const auto& pool = *google::protobuf::DescriptorPool::generated_pool();
  const google::protobuf::FileDescriptor* file = nullptr;
  if (request.has_file_by_filename()) file = pool.FindFileByName(request.file_by_filename());
  if (request.has_file_containing_symbol())
    file = pool.FindFileContainingSymbol(request.file_containing_symbol());
  if (file != nullptr) return AddFiles(file, response->mutable_file_descriptor_response());
  if (request.has_list_services()) {
    for (const char* name : {"grpc.health.v1.Health", "grpc.reflection.v1alpha.ServerReflection",
                             "tholos.v1.Admin", "tholos.v1.Tholos"})
      response->mutable_list_services_response()->add_service()->set_name(name);
  } else if (request.has_all_extension_numbers_of_type() &&
             pool.FindMessageTypeByName(request.all_extension_numbers_of_type()) != nullptr) {
    response->mutable_all_extension_numbers_response()->set_base_type_name(
        request.all_extension_numbers_of_type());
  } else {
    response->mutable_error_response()->set_error_code(
        static_cast<int32_t>(absl::StatusCode::kNotFound));
    response->mutable_error_response()->set_error_message("this node has no such file or symbol");
  }
}

base::Task<absl::Status> ServeReflection(StreamCall& call) {
  const base::OwnerScope scope(base::WorkOwner::Logins());
  while (const std::optional<std::string> message = co_await call.Read()) {
    grpc_reflection::ServerReflectionResponse response;
    THOLOS_CO_RETURN_IF_ERROR(ParseRequest(*message, response.mutable_original_request()));
    response.set_valid_host(response.original_request().host());
    Reflect(response.original_request(), &response);
    THOLOS_CO_RETURN_IF_ERROR(co_await call.Write(response.SerializeAsString()));
  }
  co_return absl::OkStatus();
}

}  // namespace

HealthService::HealthService(ClientPort& port) : first_shard_(port.context().shard(0)) {
  AddStreamMethod(port, "/grpc.health.v1.Health/Check",
                  {.serve = std::bind_front(&HealthService::Check, this)});
  AddStreamMethod(port, "/grpc.health.v1.Health/Watch",
                  {.serve = std::bind_front(&HealthService::Watch, this),
                   .shard = StreamMethod::Shard::kFirst});
}

void HealthService::Report(State state) {
  state_ = state;
  first_shard_.Post([watches = watches_] {
    for (base::Event& changed : *watches) changed.Set();
  });
}

base::Task<absl::Status> HealthService::Check(StreamCall& call) {
  grpc_health::HealthCheckRequest request;
  THOLOS_CO_RETURN_IF_ERROR(co_await call.ReadOnly(&request));
  const ServingStatus status = StatusOfService(request.service(), state_);
  if (status == grpc_health::HealthCheckResponse::SERVICE_UNKNOWN)
    co_return absl::NotFoundError("this node has no such service");
  call.StartWrite(HealthResponse(status));
  co_return absl::OkStatus();
}

base::Task<absl::Status> HealthService::Watch(StreamCall& call) {
  grpc_health::HealthCheckRequest request;
  THOLOS_CO_RETURN_IF_ERROR(co_await call.ReadOnly(&request));
  const auto changed = watches_->emplace(watches_->end());
  const absl::Cleanup remove = [&] { watches_->erase(changed); };
  call.WhenGone([changed] { changed->Set(); });
  for (std::optional<ServingStatus> told; !call.is_gone(); co_await changed->Wait()) {
    changed->Reset();
    const ServingStatus status = StatusOfService(request.service(), state_);
    if (std::exchange(told, status) != status)
      THOLOS_CO_RETURN_IF_ERROR(co_await call.Write(HealthResponse(status)));
  }
  co_return absl::OkStatus();
}

void AddReflection(ClientPort& port) {
  for (const char* version : {"v1", "v1alpha"}) {
    AddStreamMethod(
        port, base::StrCat("/grpc.reflection.", version, ".ServerReflection/ServerReflectionInfo"),
        {.serve = ServeReflection, .has_one_request = false});
  }
}

}  // namespace tholos::node

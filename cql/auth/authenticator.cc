#include "cql/auth/authenticator.h"

namespace tholos::cql::auth {
namespace {

class AllowAllAuthenticator final : public Authenticator {
 public:
  std::string_view class_name() const override { return ""; }
  base::Task<absl::StatusOr<Identity>> Authenticate(std::string, std::string) override {
    co_return Identity::Role(Identity::kAnonymous);
  }
  base::Task<absl::StatusOr<Identity>> AuthenticateCertificate(std::string name,
                                                               std::string) override {
    co_return Identity::Role(name);
  }
};

}  // namespace

std::unique_ptr<Authenticator> AllowAll() { return std::make_unique<AllowAllAuthenticator>(); }

}  // namespace tholos::cql::auth

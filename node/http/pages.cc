#include "node/http/pages.h"

#include <utility>

#include "base/strings.h"
#include "node/health/health.h"

namespace tholos::node::http {

std::optional<Page> Pages::Make(std::string_view path) {
  if (path == "/metrics") {
    return Page{.text = metrics_.RenderText(), .type = "text/plain; version=0.0.4; charset=utf-8"};
  }
  if (path == "/healthz") return Health();
  if (path == "/readyz") return Readiness();
  if (path == "/") return Page{.text = "/metrics\n/healthz\n/readyz\n"};
  return std::nullopt;
}

void Pages::SetNode(const Node* node) {
  base::MutexLock lock(&mutex_);
  node_ = node;
}

void Pages::SetDrivers(const DriverDoor* drivers, std::string why_not) {
  base::MutexLock lock(&mutex_);
  drivers_ = drivers;
  why_not_ = std::move(why_not);
}

Page Pages::Health() const {
  const int shard = pulse_.stuck_shard();
  if (shard < 0) return {.text = "ok\n"};
  return {.status = 503, .text = base::StrCat("shard ", shard, " does not answer\n")};
}

Page Pages::Readiness() {
  if (Page health = Health(); health.status != 200) return health;
  base::MutexLock lock(&mutex_);
  if (drivers_ == nullptr) return {.status = 503, .text = why_not_ + "\n"};
  if (const std::string reason = node_->health().readiness.verdict().reason; !reason.empty())
    return {.status = 503, .text = reason + "\n"};
  return {.text = "ok\n"};
}

}  // namespace tholos::node::http

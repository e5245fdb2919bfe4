#include "cql/clients.h"

#include <utility>

namespace tholos::cql {
namespace {

ConnectedClient::Facts Bounded(ConnectedClient::Facts facts) {
  std::erase_if(facts.options, [](const auto& option) {
    return option.first.size() + option.second.size() > ConnectedClient::kOptionBytesMax;
  });
  while (facts.options.size() > ConnectedClient::kOptionsMax) {
    facts.options.erase(std::prev(facts.options.end()));
  }
  return facts;
}

}  // namespace

ConnectedClient::ConnectedClient(Facts facts) : facts_(Bounded(std::move(facts))) {}

void ConnectedClient::SetRole(std::string role) {
  absl::MutexLock lock(&mutex_);
  role_ = std::move(role);
}

void ConnectedClient::SetKeyspace(std::string keyspace) {
  absl::MutexLock lock(&mutex_);
  keyspace_ = std::move(keyspace);
}

std::string ConnectedClient::role() const {
  absl::MutexLock lock(&mutex_);
  return role_;
}

std::string ConnectedClient::keyspace() const {
  absl::MutexLock lock(&mutex_);
  return keyspace_;
}

std::shared_ptr<ConnectedClient> ClientList::Add(ConnectedClient::Facts facts) {
  auto client = std::make_shared<ConnectedClient>(std::move(facts));
  absl::MutexLock lock(&mutex_);
  // Each sweep is paid for by as many clients as it looks at.
  if (clients_.size() >= 2 * swept_ + 64) {
    std::erase_if(clients_, [](const auto& one) { return one.expired(); });
    swept_ = clients_.size();
  }
  clients_.push_back(client);
  return client;
}

std::vector<std::shared_ptr<const ConnectedClient>> ClientList::All() const {
  std::vector<std::shared_ptr<const ConnectedClient>> all;
  absl::MutexLock lock(&mutex_);
  for (const auto& one : clients_) {
    auto client = one.lock();
    if (client != nullptr) all.push_back(std::move(client));
  }
  return all;
}

}  // namespace tholos::cql

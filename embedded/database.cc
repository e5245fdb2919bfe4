#include "embedded/database.h"

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <utility>

#include "base/errors.h"
#include "base/real/block_on.h"
#include "base/real/real_clock.h"
#include "base/real/real_executor.h"
#include "base/real/real_file_system.h"
#include "base/real/real_random.h"
#include "base/status_macros.h"
#include "client/pages.h"
#include "embedded/alone.h"
#include "embedded/convert.h"
#include "embedded/watchers.h"
#include "encryption/key_file.h"
#include "node/encryption.h"
#include "node/memory.h"
#include "node/migration.h"
#include "node/node.h"
#include "node/node_options.h"
#include "node/raw_values.h"

namespace tholos::embedded {
namespace {

constexpr size_t kPreparedMax = 1024;

using Answer = absl::StatusOr<client::Result>;

base::NullLog& NoLog() {
  static base::NullLog log;
  return log;
}

}  // namespace

class Database::Impl {
 public:
  explicit Impl(Options options)
      : options_(std::move(options)),
        executor_(base::RealExecutor::Start({.shards = options_.shards, .background = 1}, clock_)),
        files_(*executor_),
        log_(options_.log == nullptr ? NoLog() : *options_.log) {}

  absl::Status Open();
  void Close();
  struct Reencryption {};
  // Blocks. It does nothing without a key file.
  absl::Status ReadKeys() const;
  absl::StatusOr<std::unique_ptr<client::Watcher>> Watch(client::Statement statement,
                                                         client::WatchOptions options) {
    return watchers_->Open(ToWatchRequest(std::move(statement), std::move(options)));
  }

  template <typename What>
  client::Future<Answer> Start(What what) {
    client::Promise<Answer> promise;
    client::Future<Answer> future = promise.future();
    {
      std::lock_guard lock(mutex_);
      if (closed_)
        return client::Future<Answer>::Ready(absl::CancelledError("the database is closed"));
      ++open_;
    }
    const uint32_t shard = next_shard_.fetch_add(1, std::memory_order_relaxed) %
                           static_cast<uint32_t>(executor_->shard_count());
    base::SpawnDetached(executor_->shard(static_cast<int>(shard)),
                        Finish(std::move(what), std::move(promise)));
    return future;
  }

 private:
  template <typename What>
  base::Task<void> Finish(What what, client::Promise<Answer> promise) {
    Answer answer = co_await Run(std::move(what));
    if (answer.ok() && answer->schema_change.has_value()) ForgetPrepared();
    promise.Set(std::move(answer));
    std::lock_guard lock(mutex_);
    if (--open_ == 0) none_open_.notify_all();
  }
  base::Task<Answer> Run(client::Statement statement);
  base::Task<Answer> Run(client::Batch batch);
  base::Task<Answer> Run(Reencryption);
  base::Task<absl::StatusOr<cql::QueryResult>> RunPrepared(const client::Statement& statement,
                                                           cql::QueryOptions options);
  base::Task<absl::StatusOr<std::shared_ptr<const client::Prepared>>> Prepare(std::string text,
                                                                              std::string keyspace);
  base::Task<absl::StatusOr<watch::Request>> ToWatchRequest(client::Statement statement,
                                                            client::WatchOptions options);
  absl::StatusOr<cql::QueryOptions> ToOptions(const client::CallOptions& call) const;
  // Its markers may have other types now.
  void ForgetPrepared() {
    std::lock_guard lock(mutex_);
    prepared_ = std::make_shared<client::PreparedCache>(kPreparedMax);
  }
  std::shared_ptr<client::PreparedCache> prepared() {
    std::lock_guard lock(mutex_);
    return prepared_;
  }

  const Options options_;
  base::RealClock clock_;
  base::RealRandom random_;
  base::Metrics metrics_;
  const std::unique_ptr<base::RealExecutor> executor_;
  base::RealFileSystem files_;
  base::Log& log_;
  Alone transport_;
  std::shared_ptr<encryption::Keyring> keyring_;
  std::unique_ptr<node::Node> node_;
  std::shared_ptr<Watchers> watchers_;
  std::atomic<uint32_t> next_shard_ = 0;

  std::mutex mutex_;
  std::condition_variable none_open_;
  int open_ = 0;  // calls
  bool closed_ = true;
  std::shared_ptr<client::PreparedCache> prepared_ =
      std::make_shared<client::PreparedCache>(kPreparedMax);
};

absl::Status Database::Impl::Open() {
  node::Config shares;
  shares.memory = std::max(options_.memory, node::kMemoryMin);
  node::DivideMemory({}, &shares);
  node::NodeOptions options;
  options.cluster_name = options_.cluster_name;
  options.data_directory = options_.directory;
  options.advertise_client = {"127.0.0.1", 9043};
  options.advertise_native = {"127.0.0.1", 9042};
  options.engine.memtable_bytes_max = shares.memtable_memory;
  options.engine.cache_bytes_max = shares.cache_memory;
  options.engine.memory_shared = shares.memory_shared;
  // It owns all tokens, so plain slices are even.
  options.sharding_ignore_msb = 0;
  options.is_embedded = true;
  options.statement_statistics = false;
  if (!options_.master_key.empty()) {
    options.keyring = std::make_shared<encryption::Keyring>();
    keyring_ = options.keyring;
    THOLOS_RETURN_IF_ERROR(ReadKeys());
  }
  auto node = base::BlockOn(
      executor_->shard(0),
      node::Node::Start(std::move(options),
                        {clock_, random_, *executor_, files_, transport_, metrics_, log_}));
  if (!node.ok()) return node.status();
  node_ = *std::move(node);
  watchers_ = std::make_shared<Watchers>(executor_->shard(0), node_->watch());
  closed_ = false;
  return absl::OkStatus();
}

void Database::Impl::Close() {
  {
    std::unique_lock lock(mutex_);
    closed_ = true;
    none_open_.wait(lock, [this] { return open_ == 0; });
  }
  if (node_ == nullptr) return;
  watchers_->Close();
  // Destroyed on the loop that its parts belong to.
  base::BlockOn(executor_->shard(0), [](std::unique_ptr<node::Node> last) -> base::Task<void> {
    co_await last->Stop();
    last.reset();
  }(std::move(node_)));
}

absl::StatusOr<cql::QueryOptions> Database::Impl::ToOptions(const client::CallOptions& call) const {
  cql::QueryOptions options;
  options.consistency = coordinator::ConsistencyLevel::kOne;
  options.deadline = clock_.Now() + call.timeout.value_or(options_.timeout);
  options.keyspace = call.keyspace.value_or(options_.keyspace);
  options.timestamp = call.timestamp;
  options.tracing = call.tracing;
  THOLOS_ASSIGN_OR_RETURN(options.request_id, node::ToRequestId(call.request_id));
  return options;
}

base::Task<absl::StatusOr<std::shared_ptr<const client::Prepared>>> Database::Impl::Prepare(
    std::string text, std::string keyspace) {
  const std::shared_ptr<client::PreparedCache> cache = prepared();
  std::shared_ptr<const client::Prepared> known = cache->Find(keyspace, text);
  if (known != nullptr) co_return known;
  THOLOS_CO_ASSIGN_OR_RETURN(const cql::PreparedStatementInfo info,
                             co_await node_->queries().Prepare(text, {.keyspace = keyspace}));
  known = ToPrepared(info);
  cache->Put(keyspace, text, known);
  co_return known;
}

base::Task<absl::StatusOr<cql::QueryResult>> Database::Impl::RunPrepared(
    const client::Statement& statement, cql::QueryOptions options) {
  while (true) {
    THOLOS_CO_ASSIGN_OR_RETURN(const std::shared_ptr<const client::Prepared> prepared,
                               co_await Prepare(statement.text, options.keyspace));
    THOLOS_CO_ASSIGN_OR_RETURN(options.values, ToBoundValues(*prepared, statement));
    auto result = co_await node_->queries().ExecutePrepared(prepared->id, options);
    const auto error = base::GetRequestError(result.status());
    // The node keeps so many; this one was not used for long.
    if (!error.has_value() || error->kind != base::RequestErrorKind::kUnprepared) co_return result;
    ForgetPrepared();
  }
}

base::Task<Answer> Database::Impl::Run(client::Statement statement) {
  THOLOS_CO_ASSIGN_OR_RETURN(cql::QueryOptions options, ToOptions(statement));
  if (statement.page_size != 0) options.page_size = statement.page_size;
  options.paging_state = statement.paging_state;
  const bool has_values = !statement.values.empty() || !statement.named.empty();
  auto result = has_values ? co_await RunPrepared(statement, std::move(options))
                           : co_await node_->queries().Execute(statement.text, std::move(options));
  if (!result.ok()) co_return result.status();
  co_return ToResult(*std::move(result));
}

base::Task<Answer> Database::Impl::Run(client::Batch batch) {
  THOLOS_CO_ASSIGN_OR_RETURN(cql::QueryOptions options, ToOptions(batch));
  std::vector<cql::BatchItem> items;
  for (const client::Statement& statement : batch.statements) {
    THOLOS_CO_ASSIGN_OR_RETURN(const std::shared_ptr<const client::Prepared> prepared,
                               co_await Prepare(statement.text, options.keyspace));
    THOLOS_CO_ASSIGN_OR_RETURN(std::vector<cql::BoundValue> values,
                               ToBoundValues(*prepared, statement));
    items.push_back(cql::BatchItem::OfText(statement.text, std::move(values)));
  }
  const auto type = batch.kind == client::Batch::Kind::kLogged     ? cql::BatchType::kLogged
                    : batch.kind == client::Batch::Kind::kUnlogged ? cql::BatchType::kUnlogged
                                                                   : cql::BatchType::kCounter;
  auto result = co_await node_->queries().ExecuteBatch(type, std::move(items), std::move(options));
  if (!result.ok()) co_return result.status();
  co_return ToResult(*std::move(result));
}

absl::Status Database::Impl::ReadKeys() const {
  if (keyring_ == nullptr) return absl::OkStatus();
  THOLOS_ASSIGN_OR_RETURN(const std::string text, encryption::ReadKeyFile(options_.master_key));
  return encryption::LoadKeys(text, options_.master_key, /*unwrap=*/nullptr, keyring_.get());
}

base::Task<Answer> Database::Impl::Run(Reencryption /*unused*/) {
  using Work = node::Encryption::Work;
  co_await base::SwitchTo(executor_->shard(0));
  auto status = co_await node_->encryption().Poll(Work::kRewrite);
  while (status.ok() && status->working) status = co_await node_->encryption().Poll(Work::kNone);
  THOLOS_CO_RETURN_IF_ERROR(status.ok() ? status->error : status.status());
  co_return client::Result();
}

base::Task<absl::StatusOr<watch::Request>> Database::Impl::ToWatchRequest(
    client::Statement statement, client::WatchOptions options) {
  watch::Request request{.query = statement.text,
                         .cursor = std::move(options.cursor),
                         .snapshot = options.snapshot,
                         .standalone = true,
                         .row_bytes_max = options.row_bytes_max};
  THOLOS_CO_ASSIGN_OR_RETURN(request.options, ToOptions(statement));
  THOLOS_CO_ASSIGN_OR_RETURN(const auto prepared,
                             co_await Prepare(statement.text, request.options.keyspace));
  THOLOS_CO_ASSIGN_OR_RETURN(request.options.values, ToBoundValues(*prepared, statement));
  co_return request;
}

absl::StatusOr<std::unique_ptr<Database>> Database::Open(Options options) {
  if (options.directory.empty()) return absl::InvalidArgumentError("no directory is given");
  auto impl = std::make_unique<Impl>(options);
  absl::Status status = impl->Open();
  if (node::HasMigrated(status)) {
    impl = std::make_unique<Impl>(std::move(options));
    status = impl->Open();
  }
  if (!status.ok()) return status;
  return std::unique_ptr<Database>(new Database(std::move(impl)));
}

Database::Database(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Database::~Database() { Close(); }

client::Future<Answer> Database::Execute(client::Statement statement) {
  if (client::AsksForOnePage(statement)) return impl_->Start(std::move(statement));
  return client::FetchAllPages(std::move(statement), [impl = impl_.get()](client::Statement page) {
    return impl->Start(std::move(page));
  });
}
client::Future<Answer> Database::Execute(client::Batch batch) {
  return impl_->Start(std::move(batch));
}
absl::StatusOr<std::unique_ptr<client::Watcher>> Database::Watch(client::Statement statement,
                                                                 client::WatchOptions options) {
  return impl_->Watch(std::move(statement), std::move(options));
}
absl::Status Database::Reencrypt() {
  THOLOS_RETURN_IF_ERROR(impl_->ReadKeys());
  return impl_->Start(Impl::Reencryption()).Get().status();
}
void Database::Close() { impl_->Close(); }

}  // namespace tholos::embedded

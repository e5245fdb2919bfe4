#include "storage/shards/disjoint_source.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"

namespace tholos::storage {
namespace {

class DisjointSource final : public data::PartitionSource {
 public:
  using Moved = base::Task<absl::StatusOr<bool>>;

  DisjointSource(const std::vector<data::Token>& first_tokens, OpenSource open)
      : open_(std::move(open)) {
    waiting_.reserve(first_tokens.size());
    for (size_t i = 0; i < first_tokens.size(); ++i)
      waiting_.push_back({first_tokens[i], i, nullptr});
    std::ranges::make_heap(waiting_, std::greater(), &Waiting::token);
  }

  Moved NextPartition() override {
    if (current_ == nullptr && TakeFirst()) return Moved::Ready(current_ != nullptr);
    while (true) {
      Moved moving = current_->NextPartition();
      auto moved = moving.TakeReady();
      if (!moved.has_value()) return Await(std::move(moving));
      if (!moved->ok()) return Moved::Ready(*std::move(moved));
      if (Choose(**moved)) return Moved::Ready(current_ != nullptr);
    }
  }
  const data::PartitionHeader& partition() const override { return current_->partition(); }
  base::Task<absl::StatusOr<data::Item>> NextItem() override { return current_->NextItem(); }
  data::Row& row() override { return current_->row(); }
  const data::DeletionChange& change() const override { return current_->change(); }

 private:
  struct Waiting {
    data::Token token = 0;
    size_t index = 0;
    std::unique_ptr<data::PartitionSource>
        source;  // It stands on a partition of that token, or is not open yet.
  };

  Moved Await(Moved moving) {
    while (true) {
      THOLOS_CO_ASSIGN_OR_RETURN(const bool has_partition, co_await std::move(moving));
      if (Choose(has_partition)) co_return current_ != nullptr;
      moving = current_->NextPartition();
    }
  }

  // These two set current_, to null at the end. They return false if it was just opened, and must still move.
  bool Choose(bool has_partition) {
    if (!has_partition) return TakeFirst();
    const data::Token token = current_->partition().key.token;
    if (waiting_.empty() || token <= waiting_.front().token) return true;
    waiting_.push_back({token, 0, std::move(current_)});
    std::ranges::push_heap(waiting_, std::greater(), &Waiting::token);
    return TakeFirst();
  }
  bool TakeFirst() {
    current_.reset();
    if (waiting_.empty()) return true;
    std::ranges::pop_heap(waiting_, std::greater(), &Waiting::token);
    Waiting first = std::move(waiting_.back());
    waiting_.pop_back();
    const bool was_open = first.source != nullptr;
    current_ = was_open ? std::move(first.source) : open_(first.index);
    return was_open;
  }

  const OpenSource open_;
  std::unique_ptr<data::PartitionSource> current_;
  std::vector<Waiting> waiting_;  // a heap
};

}  // namespace

std::unique_ptr<data::PartitionSource> JoinDisjoint(const std::vector<data::Token>& first_tokens,
                                                    OpenSource open) {
  if (first_tokens.size() == 1) return open(0);
  return std::make_unique<DisjointSource>(first_tokens, std::move(open));
}

}  // namespace tholos::storage

#include "sstable/slice_copy.h"

#include <algorithm>
#include <deque>
#include <utility>
#include <vector>

#include "base/annotate.h"
#include "base/async/event.h"
#include "base/async/scope.h"
#include "base/async/when_all.h"
#include "base/digest.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "sstable/block_entry.h"
#include "sstable/entry.h"

namespace tholos::sstable {
namespace {

using base::Task;

// What lies between two blocks that are read together: an index page, or a block of no use.
constexpr uint64_t kGapBytesMax = 16 << 10;
constexpr size_t kPagesAtOnce = 16;

struct Part {
  uint64_t offset = 0;
  uint64_t length = 0;
  uint64_t end() const { return offset + length; }
};

// Gives parts of a file in their order, with some of the next ones on their way.
class ReadAhead {
 public:
  ReadAhead(base::File& file, const std::vector<Part>& parts) : file_(file), parts_(parts) {}

  // The next part, all of it.
  Task<absl::StatusOr<std::string>> Next() {
    while (begun_ < parts_.size() && reads_.size() < kCopyReadsAtOnce) {
      reads_.push_back(std::make_unique<Arriving>());
      scope_.SpawnNow(Read(parts_[begun_++], reads_.back().get()));
    }
    absl::StatusOr<std::string> bytes = co_await reads_.front()->Wait();
    reads_.pop_front();
    co_return bytes;
  }
  // Before it is destroyed.
  Task<void> Stop() { return scope_.Stop(); }

 private:
  using Arriving = base::Completion<absl::StatusOr<std::string>>;

  Task<void> Read(Part part, Arriving* arriving) {
    absl::StatusOr<std::string> bytes = co_await file_.Read(part.offset, part.length);
    if (bytes.ok() && bytes->size() != part.length) {
      bytes = base::DamagedFile(file_.path(), base::StrCat("ends at ", part.offset + bytes->size(),
                                                           " and not at ", part.end()));
    }
    arriving->Set(std::move(bytes));
  }

  base::File& file_;
  const std::vector<Part>& parts_;
  size_t begun_ = 0;
  std::deque<std::unique_ptr<Arriving>> reads_;
  base::Scope scope_;
};

}  // namespace

class SliceCopy {
 public:
  SliceCopy(std::shared_ptr<SSTable> from, TokenIntervals tokens)
      : from_(std::move(from)), tokens_(std::move(tokens)) {}

  Task<absl::StatusOr<TableMetadata>> Run(base::FileSystem& fs, WriterOptions output) {
    THOLOS_CO_RETURN_IF_ERROR(co_await Plan());
    std::string dictionary;
    if (from_->footer_.dictionary != BlockHandle()) {
      THOLOS_CO_ASSIGN_OR_RETURN(
          dictionary, co_await from_->ReadSection(from_->footer_.dictionary, "dictionary"));
    }
    output.dictionary_bytes = 0;
    // A file has bounds only where all nodes can read them.
    output.clustering_bounds = from_->metadata().statistics.bounds.has_value();
    output.partition_marks =
        from_->metadata().statistics.filter_keys() > from_->metadata().statistics.partitions;
    output.merged_expiry = from_->metadata().statistics.merged_expiry;
    THOLOS_CO_ASSIGN_OR_RETURN(writer_, co_await SSTableWriter::Create(fs, std::move(output)));
    writer_->TakeDictionary(std::move(dictionary));
    ReadAhead ahead(*from_->file_, parts_);
    absl::Status status = co_await CopyBlocks(ahead);
    co_await ahead.Stop();
    absl::StatusOr<TableMetadata> copy = TableMetadata();
    if (status.ok()) {
      copy = co_await writer_->Finish();
    } else {
      copy = status;
    }
    if (!copy.ok()) co_await writer_->Abandon();
    co_return copy;
  }

  Task<absl::Status> RunWhole(base::FileSystem& fs, std::string directory) {
    const uint64_t file_bytes = from_->metadata().file_bytes;
    for (uint64_t at = 0; at < file_bytes; at += kCopyReadBytes)
      parts_.push_back({at, std::min(kCopyReadBytes, file_bytes - at)});
    std::string path = base::StrCat(directory, "/", FileName(from_->footer_.generation));
    THOLOS_CO_ASSIGN_OR_RETURN(auto to, co_await fs.Open(std::move(path), base::OpenMode::kCreate));
    ReadAhead ahead(*from_->file_, parts_);
    absl::Status status = co_await CopyBytes(ahead, *to);
    co_await ahead.Stop();
    const absl::Status closed = co_await to->Close();
    co_return status.ok() ? closed : status;
  }

 private:
  // A data block that has, or may have, something of the tokens.
  struct Wanted {
    BlockHandle handle;
    std::string header;  // IndexEntry::header
    bool whole = false;  // nothing else is in it
  };
  struct Page {
    BlockHandle handle;
    data::Token last = 0;  // no entry of its blocks has a greater one
  };

  static data::Token TokenOf(std::string_view entry_key) {
    return static_cast<data::Token>(base::LoadBigEndian64(entry_key.data()) ^ (uint64_t{1} << 63));
  }
  // The first interval that does not end before `token`.
  TokenIntervals::const_iterator IntervalFrom(data::Token token) const {
    return std::partition_point(
        tokens_.begin(), tokens_.end(),
        [token](const TokenInterval& interval) { return interval.last < token; });
  }
  bool IsWanted(data::Token token) const {
    const auto interval = IntervalFrom(token);
    return interval != tokens_.end() && interval->first <= token;
  }

  // Calls `take(index entry, first, last)` for each entry of an index, where all that it stands for has tokens
  // from `first` to `last`.
  template <typename Take>
  absl::Status ForEachEntry(std::shared_ptr<const Block> index, data::Token end, Take take) const {
    BlockCursor cursor(std::move(index));
    if (!cursor.Next()) return absl::OkStatus();
    while (cursor.valid()) {
      if (cursor.key().size() < sizeof(data::Token))
        return from_->Corrupt("index", 0, "malformed key");
      const data::Token first = TokenOf(cursor.key());
      const absl::StatusOr<IndexEntry> entry = DecodeIndexEntry(cursor.value());
      if (!entry.ok()) return from_->Corrupt("index", 0, base::ToStd(entry.status().message()));
      if (entry->handle.end() > from_->footer_.body_bytes)
        return from_->Corrupt("index", 0, "it points outside of the body");
      const bool more = cursor.Next() && cursor.key().size() >= sizeof(data::Token);
      take(*entry, TokenInterval{first, more ? TokenOf(cursor.key()) : end});
    }
    return absl::OkStatus();
  }

  Task<absl::Status> Plan() {
    const TableStatistics& statistics = from_->metadata().statistics;
    if (statistics.partitions == 0) co_return absl::OkStatus();
    std::vector<Page> pages;
    THOLOS_CO_RETURN_IF_ERROR(
        ForEachEntry(from_->root_, statistics.last_key.token,
                     [&](const IndexEntry& entry, const TokenInterval& tokens) {
                       if (MayHold(tokens)) pages.push_back({entry.handle, tokens.last});
                     }));
    for (size_t first = 0; first < pages.size(); first += kPagesAtOnce) {
      std::vector<Task<absl::StatusOr<std::shared_ptr<const Block>>>> reads;
      const size_t end = std::min(first + kPagesAtOnce, pages.size());
      for (size_t i = first; i < end; ++i) reads.push_back(ReadPage(pages[i].handle));
      const auto read = co_await base::WhenAll(std::move(reads));
      for (size_t i = first; i < end; ++i) {
        THOLOS_CO_RETURN_IF_ERROR(read[i - first].status());
        THOLOS_CO_RETURN_IF_ERROR(ForEachEntry(
            *read[i - first], pages[i].last,
            [&](const IndexEntry& entry, const TokenInterval& tokens) { Want(entry, tokens); }));
      }
    }
    for (const Wanted& block : blocks_) AddToParts(block.handle);
    co_return absl::OkStatus();
  }

  bool MayHold(const TokenInterval& tokens) const {
    const auto interval = IntervalFrom(tokens.first);
    return interval != tokens_.end() && interval->first <= tokens.last;
  }
  void Want(const IndexEntry& entry, const TokenInterval& tokens) {
    if (!MayHold(tokens)) return;
    blocks_.push_back(
        {entry.handle, std::string(entry.header), IntervalFrom(tokens.first)->Contains(tokens)});
  }
  void AddToParts(const BlockHandle& block) {
    if (!parts_.empty() && block.offset >= parts_.back().end() &&
        block.offset - parts_.back().end() <= kGapBytesMax &&
        block.end() - parts_.back().offset <= kCopyReadBytes) {
      parts_.back().length = block.end() - parts_.back().offset;
    } else {
      parts_.push_back({block.offset, block.stored_bytes});
    }
  }

  Task<absl::StatusOr<std::shared_ptr<const Block>>> ReadPage(BlockHandle handle) const {
    THOLOS_CO_ASSIGN_OR_RETURN(const std::string stored,
                               co_await from_->file_->Read(handle.offset, handle.stored_bytes));
    co_return from_->ParseBlock(stored, handle, "index page");
  }

  Task<absl::Status> CopyBlocks(ReadAhead& ahead) {
    size_t next = 0;
    for (const Part& part : parts_) {
      THOLOS_CO_ASSIGN_OR_RETURN(const std::string bytes, co_await ahead.Next());
      for (; next < blocks_.size() && blocks_[next].handle.end() <= part.end(); ++next) {
        const Wanted& block = blocks_[next];
        const std::string_view stored = std::string_view(bytes).substr(
            block.handle.offset - part.offset, block.handle.stored_bytes);
        if (const absl::Status taken = TakeBlock(block, stored); !taken.ok())
          co_return from_->Damaged("data block", block.handle, taken);
        if (writer_->needs_relief()) THOLOS_CO_RETURN_IF_ERROR(co_await writer_->Relieve());
      }
      co_await base::Yield();
    }
    co_return absl::OkStatus();
  }

  absl::Status TakeBlock(const Wanted& block, std::string_view stored) {
    THOLOS_ASSIGN_OR_RETURN(const SealedBlock sealed,
                            CheckSeal(stored, from_->footer_.file_id, block.handle.offset));
    std::string_view payload = sealed.data;
    if (sealed.compression != Compression::kNone) {
      payload_.resize(sealed.raw_size);
      THOLOS_RETURN_IF_ERROR(from_->decompressor_.DecompressTo(sealed.compression, sealed.data,
                                                               sealed.raw_size, payload_.data()));
      payload = payload_;
    }
    if (block.whole) return writer_->AddBlock({payload, sealed, block.header});
    THOLOS_ASSIGN_OR_RETURN(const Kept kept, Keep(payload));
    if (kept == Kept::kNothing) return absl::OkStatus();
    if (kept == Kept::kAll) {
      (void)kept_.Finish();
      return writer_->AddBlock({payload, sealed, block.header});
    }
    // A partition has one token, so what was left out is whole partitions.
    const std::string_view header = kept == Kept::kStart ? block.header : std::string_view();
    return writer_->AddBlock({kept_.Finish(), {}, header});
  }

  enum class Kept : uint8_t {
    kNothing,
    kAll,
    kStart,
    kOthers
  };  // kStart: the first entry, and not all
  // Puts the wanted entries into kept_.
  absl::StatusOr<Kept> Keep(std::string_view payload) {
    THOLOS_ASSIGN_OR_RETURN(const std::string_view entries, EntriesOf(payload));
    const char* const end = entries.data() + entries.size();
    std::string key;
    bool first = false, any = false, all = true;
    for (const char* at = entries.data(); at != end;) {
      EntryInPlace entry;
      if (!TakeCheckedEntry(at, end, key.size(), &entry) ||
          entry.shared + entry.rest.size() < sizeof(data::Token)) {
        return absl::DataLossError("malformed block: entry");
      }
      key.resize(entry.shared);
      key.append(entry.rest);
      const bool wanted = IsWanted(TokenOf(key));
      if (wanted) kept_.Add(key, entry.value);
      if (at == entries.data()) first = wanted;
      any |= wanted;
      all &= wanted;
      at = entry.end;
    }
    if (!any) return Kept::kNothing;
    return all ? Kept::kAll : first ? Kept::kStart : Kept::kOthers;
  }

  Task<absl::Status> CopyBytes(ReadAhead& ahead, base::File& to) {
    const uint64_t digested = from_->metadata().file_bytes - kFooterBytes;
    base::Digest64 digest;
    for (const Part& part : parts_) {
      THOLOS_CO_ASSIGN_OR_RETURN(const std::string bytes, co_await ahead.Next());
      if (part.offset < digested)
        digest.Add(std::string_view(bytes).substr(0, digested - part.offset));
      THOLOS_CO_RETURN_IF_ERROR(co_await to.WriteDurably(part.offset, bytes));
      co_await base::Yield();
    }
    if (digest.value() == from_->footer_.digest) co_return absl::OkStatus();
    co_return base::DamagedFile(from_->path(),
                                "its contents are not those that its footer was made for");
  }

  const std::shared_ptr<SSTable> from_;
  const TokenIntervals tokens_;
  std::vector<Wanted> blocks_;
  std::vector<Part> parts_;  // what is read for them
  std::unique_ptr<SSTableWriter> writer_;
  std::string payload_;
  BlockBuilder kept_;
};

Task<absl::StatusOr<TableMetadata>> CopySlice(base::FileSystem& fs, std::shared_ptr<SSTable> from,
                                              TokenIntervals tokens, WriterOptions output) {
  SliceCopy copy(std::move(from), std::move(tokens));
  co_return co_await copy.Run(fs, std::move(output));
}

Task<absl::Status> CopyWhole(base::FileSystem& fs, std::shared_ptr<SSTable> from,
                             std::string directory) {
  SliceCopy copy(std::move(from), {});
  co_return co_await copy.RunWhole(fs, std::move(directory));
}

}  // namespace tholos::sstable

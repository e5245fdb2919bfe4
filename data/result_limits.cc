#include "data/result_limits.h"

#include "base/short_bytes.h"
#include "data/encoded_row.h"

namespace tholos::data {

size_t PrepareRow(const ReadCommand& command, Row* row) {
  ExpireRow(row, command.now_seconds);
  return command.columns.has_value()
             ? KeepColumns({*command.columns, command.elements}, command.now_seconds, row)
             : 0;
}

size_t PrepareRow(const ReadCommand& command, std::optional<Row>* row) {
  if (!row->has_value()) return 0;
  const size_t left_out = PrepareRow(command, &**row);
  if ((*row)->IsEmpty()) row->reset();
  return left_out;
}

ResultLimits::ResultLimits(const ReadCommand& command)
    : command_(command),
      budget_{command.row_limit, command.bytes_limit, command.bytes_max},
      ranges_(command.reversed) {}

bool ResultLimits::BeginPartition(const DecoratedKey& key, const Deletion& deletion,
                                  const std::optional<Row>& static_row, size_t left_out) {
  left_out_ += left_out;
  key_.CopyFrom(key);
  before_ = budget_;
  taken_ = rows_ = live_rows_ = 0;
  live_static_ = static_row.has_value() && static_row->LiveAt(command_.now_seconds);
  last_.reset();
  stop_at_.reset();
  const size_t bytes =
      key.key.size() + (static_row.has_value() ? ApproximateBytes(*static_row) : 0);
  key_refused_ = bytes > budget_.room;
  if (!key_refused_) {
    Count(bytes);
  } else if (!deletion.live() || static_row.has_value()) {
    Refuse(std::nullopt, bytes);
  }
  return !key_refused_;
}

// A row, or without `clustering` the partition's header, does not fit.
void ResultLimits::Refuse(std::optional<std::string_view> clustering, size_t bytes) {
  more_ = true;
  if (command_.row_bytes_max != 0 && taken_ + bytes > command_.row_bytes_max && rows_ == 0 &&
      !kept_key_.has_value()) {
    // The tombstones before the row stay, because they may cover rows of other replicas.
    omitted_ = true;
    end_ = Position{key_, std::optional<std::string>(clustering)};
    last_ = clustering.value_or("");
    return;
  }
  before_row_ = true;
  last_ = rows_ == 0 ? std::string() : last_row_;
  if (rows_ > 0) return;
  if (kept_key_.has_value()) {
    end_ = Position{*kept_key_, std::nullopt};
  } else {
    needed_ = taken_ + bytes;
  }
}

bool ResultLimits::TakeRow(std::string_view clustering, size_t bytes, size_t left_out, bool live) {
  if (key_refused_) {
    Refuse(std::nullopt, key_.key.size());
    return false;
  }
  if (stop_at_.has_value() && clustering != *stop_at_) {
    StopBehind(*stop_at_);
    return false;
  }
  if (bytes > budget_.room) {
    Refuse(clustering, bytes);
    return false;
  }
  Count(bytes);
  left_out_ += left_out;
  ++rows_;
  if (live) {
    CountLiveRow();
    ++live_rows_;
  }
  base::AssignShort(clustering, &last_row_);
  more_ = budget_.rows == 0 || MayStopForBytes() || stop_at_.has_value();
  if (more_ || live_rows_ >= command_.per_partition_limit) last_ = last_row_;
  return true;
}

// Between two range tombstones, a result ends with a key that replicas of the first and of the second both know. Forward, that is
// the first key of the second, which may have a row still to come. Reversed, it is the last key of the first.
void ResultLimits::TakeChange(std::string_view at, const Deletion& deletion) {
  if (key_refused_) return Refuse(std::nullopt, key_.key.size());
  if (stop_at_.has_value()) return StopBehind(*stop_at_);
  const bool not_first = ranges_.open() || !ranges_.closed().empty() || rows_ > 0;
  if (not_first && MayStopForBytes()) {
    if (command_.reversed && ranges_.open()) return StopBehind(at);
    if (!command_.reversed && !deletion.live()) stop_at_ = at;
  }
  ranges_.Add({std::string(at), deletion});
  if (ranges_.open()) Count(CountBytesOfRange(at));
}

void ResultLimits::StopBehind(std::string_view last) {
  more_ = true;
  end_ = Position{key_, std::string(last)};
  last_ = last;
}

bool ResultLimits::EndPartition(bool has_header, RangeTombstones* ranges) {
  ranges->clear();
  if (before_row_ && rows_ == 0) return false;
  if (before_row_) {
    // The collector also has the changes behind the last row.
    const Slice known =
        command_.reversed ? Slice{.lower = last_row_} : Slice{.upper = Behind(last_row_)};
    *ranges = ClipRanges(ranges_.Finish(), {known});
  } else if (ranges_.open() || !ranges_.closed().empty()) {
    *ranges = ranges_.Finish(last_);
  }
  if (is_static_row_alone()) CountLiveRow();
  if (!has_header && ranges->empty() && rows_ == 0 && !omitted_) {
    budget_ = before_;
    return false;
  }
  const bool ends_inside = more_;
  if (budget_.rows == 0 || budget_.bytes == 0 || budget_.room == 0 || left_out_ >= left_out_max_)
    more_ = true;
  // All that the partition may give was given, though there may be rows behind the last.
  if (more_ && (!ends_inside || live_rows_ >= command_.per_partition_limit))
    end_ = Position{key_, std::nullopt};
  if (!kept_key_.has_value()) kept_key_.emplace();
  kept_key_->CopyFrom(key_);
  return true;
}

std::optional<Position> ResultLimits::Next() const {
  if (end_.has_value() || !kept_key_.has_value()) return end_;
  return Position{*kept_key_, last_row_};
}

}  // namespace tholos::data

#include "rpc/grpc_call.h"

#include <zlib.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "base/strings.h"
#include "rpc/grpc_session.h"

namespace tholos::rpc {
namespace {

// A length may be a lie, so memory beyond this comes as the bytes do.
constexpr size_t kFirstReserveBytes = 16 << 10;
constexpr size_t kHeldPieceBytes = 4 << 10;
constexpr size_t kInflateStepBytes = 64 << 10;
constexpr size_t kInflaterBytes = 40 << 10;

absl::Status TooLarge(size_t bytes, size_t bytes_max) {
  return absl::ResourceExhaustedError(
      base::StrCat("Received message larger than max (", bytes, " vs. ", bytes_max, ")"));
}

}  // namespace

class GrpcCall::Inflater : public z_stream {
 public:
  // With 32 more, zlib reads both its own header and gzip's.
  Inflater() : z_stream{} { THOLOS_CHECK(inflateInit2(this, MAX_WBITS + 32) == Z_OK); }
  ~Inflater() { inflateEnd(this); }
  Inflater(const Inflater&) = delete;
};

GrpcCall::GrpcCall() = default;
GrpcCall::~GrpcCall() {
  THOLOS_CHECK(session_ == nullptr) << "a call was deleted while it was open";
}

void GrpcCall::SendHeaders(std::span<const GrpcHeader> metadata) {
  if (session_ == nullptr || finishing_) return;
  THOLOS_CHECK(!has_headers_);
  session_->SubmitHeaders(*this, metadata);
  session_->owner_.OnOutput();
}

void GrpcCall::Send(GrpcMessage message) {
  THOLOS_CHECK(idle());
  if (session_ == nullptr || finishing_) return;
  out_ = std::move(message);
  unsent_ = out_.bytes();
  session_->OfferData(*this);
}

void GrpcCall::WantToSend() {
  if (session_ == nullptr || finishing_ || std::exchange(wants_to_send_, true)) return;
  session_->OfferData(*this);
}

void GrpcCall::Finish(GrpcStatus status) {
  if (session_ == nullptr || std::exchange(finishing_, true)) return;
  wants_to_send_ = false;
  unwanted_ = true;
  if (status.code != absl::StatusCode::kOk)
    failure_ = std::make_unique<GrpcStatus>(std::move(status));
  // Trailers need no window.
  if (idle()) session_->SubmitTrailers(*this);
  session_->owner_.OnOutput();
}

void GrpcCall::Reset() {
  if (session_ == nullptr || std::exchange(is_reset_, true)) return;
  finishing_ = unwanted_ = true;
  session_->MakeDue(*this);
}

void GrpcCall::SetWindow(int32_t bytes) {
  if (session_ != nullptr) session_->SetWindow(*this, bytes);
}

void GrpcCall::Resume() {
  if (session_ == nullptr || !paused_) return;
  if (held_.empty() && !end_is_held_) {
    paused_ = false;
  } else {
    session_->MakeDue(*this);
  }
}

void GrpcCall::Produce(size_t bytes, std::string* wire) {
  THOLOS_CHECK(bytes <= unsent_);
  size_t at = out_.bytes() - unsent_;
  unsent_ -= bytes;
  bytes_produced_ += bytes;
  for (const std::string* part : {&out_.head, &out_.body, &out_.tail}) {
    const size_t count = std::min(bytes, part->size() - std::min(at, part->size()));
    if (count > 0) wire->append(part->data() + at, count);
    bytes -= count;
    at -= std::min(at, part->size());
  }
  if (unsent_ > 0) return;
  std::string().swap(out_.body);
  OnProduced();
}

size_t GrpcCall::Receive(std::string_view bytes) {
  if ((bytes_received_ % kBulkBytes) + bytes.size() >= kBulkBytes) OnBulk();
  bytes_received_ += bytes.size();
  THOLOS_CHECK(paused_ || held_.empty());
  const size_t taken = Take(bytes);
  if (taken < bytes.size()) Hold(bytes.substr(taken));
  ReportBuffered();
  if (unwanted_) DropInput();
  return taken;
}

void GrpcCall::Hold(std::string_view bytes) {
  if (held_.empty() || held_.back().size() + bytes.size() > held_.back().capacity()) {
    held_.emplace_back().reserve(std::max(bytes.size(), kHeldPieceBytes));
    held_bytes_ += held_.back().capacity();
  }
  held_.back().append(bytes);
}

size_t GrpcCall::TakeHeld() {
  paused_ = false;
  // While it is set aside, Resume() within an event cannot mistake it for waiting input.
  std::list<std::string> held = std::exchange(held_, {});
  size_t taken = 0;
  while (!held.empty()) {
    const size_t count = Take(held.front());
    taken += count;
    if (!held.front().erase(0, count).empty()) break;
    held_bytes_ -= held.front().capacity();
    held.pop_front();
  }
  held_ = std::move(held);
  ReportBuffered();
  if (unwanted_) DropInput();
  if (std::exchange(end_is_held_, false)) ReceiveEnd(absl::OkStatus());
  return taken;
}

void GrpcCall::ReceiveEnd(absl::Status why) {
  end_is_held_ = why.ok() && !held_.empty() && !unwanted_;
  if (end_is_held_ || std::exchange(peer_ended_, true)) return;
  if (!why.ok() || prefix_size_ == 0 || unwanted_) return OnPeerEnded(std::move(why));
  DropInput();
  Refuse(absl::InternalError("the call ends within a message"));
}

size_t GrpcCall::Take(std::string_view bytes) {
  const size_t all = bytes.size();
  while (!bytes.empty() && !paused_ && !unwanted_) {
    if (prefix_size_ < prefix_.size()) {
      const size_t count = bytes.copy(prefix_.data() + prefix_size_, prefix_.size() - prefix_size_);
      prefix_size_ += count;
      bytes.remove_prefix(count);
      if (prefix_size_ < prefix_.size() || !BeginMessage()) break;
      if (inflater_ == nullptr && bytes.size() >= missing_) {
        Deliver(bytes.substr(0, missing_));
        bytes.remove_prefix(missing_);
        continue;
      }
    }
    std::string_view piece = bytes.substr(0, missing_);
    if (inflater_ != nullptr) {
      piece = piece.substr(0, Inflate(piece));
    } else {
      Reserve(piece.size(), partial_.size() + missing_);
      partial_.append(piece);
    }
    bytes.remove_prefix(piece.size());
    missing_ -= piece.size();
    if (unwanted_) break;
    if (missing_ == 0) {
      Deliver(partial_);
      std::string().swap(partial_);
    } else if (inflater_ != nullptr) {
      // A few bytes can stand for megabytes, so the user sees each step, and others get their turn.
      ReportBuffered();
      if (!paused_ && !bytes.empty() && session_->owner_.ShouldYield()) {
        paused_ = true;
        session_->MakeDue(*this);
      }
    }
  }
  if (!unwanted_) return all - bytes.size();
  std::string().swap(partial_);
  return all;
}

bool GrpcCall::BeginMessage() {
  missing_ = base::LoadBigEndian32(&prefix_[1]);
  if (missing_ > message_bytes_max_) {
    Refuse(TooLarge(missing_, message_bytes_max_));
  } else if (prefix_[0] == 1 && encoding_ == Encoding::kZlib) {
    inflater_ = std::make_unique<Inflater>();
  } else if (prefix_[0] == 1 && encoding_ == Encoding::kUnknown) {
    Refuse(absl::UnimplementedError("grpc-encoding: only gzip and deflate are known"));
  } else if (prefix_[0] != 0) {
    Refuse(absl::InternalError("a message is flagged as compressed, without a grpc-encoding"));
  }
  return !unwanted_;
}

// zlib reads the checksum only after it has written all output, so the two end together.
size_t GrpcCall::Inflate(std::string_view bytes) {
  Inflater& zlib = *inflater_;
  const size_t start = partial_.size();
  Reserve(kInflateStepBytes, message_bytes_max_ + kInflateStepBytes);
  int result = Z_OK;
  partial_.resize_and_overwrite(start + kInflateStepBytes, [&](char* out, size_t size) {
    zlib.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data()));
    zlib.avail_in = static_cast<uInt>(bytes.size());
    zlib.next_out = reinterpret_cast<Bytef*>(out + start);
    zlib.avail_out = kInflateStepBytes;
    result = inflate(&zlib, Z_NO_FLUSH);
    return size - zlib.avail_out;
  });
  const size_t consumed = bytes.size() - zlib.avail_in;
  const bool goes_on = result == Z_OK || (result == Z_BUF_ERROR && bytes.empty());
  if (partial_.size() > message_bytes_max_) {
    Refuse(TooLarge(partial_.size(), message_bytes_max_));
  } else if (consumed == missing_ ? result != Z_STREAM_END : !goes_on) {
    Refuse(absl::InternalError("a compressed message is malformed"));
  }
  return consumed;
}

// std::string would double its capacity also for the last few bytes.
void GrpcCall::Reserve(size_t more, size_t bytes_max) {
  const size_t needed = partial_.size() + more;
  if (needed <= partial_.capacity()) return;
  std::string larger;
  larger.reserve(std::min(bytes_max, std::max(2 * needed, kFirstReserveBytes)));
  partial_.swap(larger.append(partial_));
}

void GrpcCall::Deliver(std::string_view message) {
  prefix_size_ = 0;
  inflater_.reset();
  if (!OnMessage(message)) unwanted_ = true;
}

std::string GrpcCall::KeepMessage(std::string_view message) {
  return message.data() == partial_.data() && message.size() == partial_.size()
             ? std::exchange(partial_, {})
             : std::string(message);
}

void GrpcCall::Refuse(absl::Status why) {
  unwanted_ = true;
  OnMalformed(std::move(why));
}

void GrpcCall::DropInput() {
  unwanted_ = true;
  if (reported_ == 0) return;
  std::string().swap(partial_);
  held_.clear();
  held_bytes_ = 0;
  inflater_.reset();
  ReportBuffered();
}

void GrpcCall::ReportBuffered() {
  const size_t bytes = (partial_.empty() ? 0 : partial_.capacity()) + held_bytes_ +
                       (inflater_ == nullptr ? 0 : kInflaterBytes);
  if (std::exchange(reported_, bytes) != bytes) OnBuffered(bytes);
}

}  // namespace tholos::rpc

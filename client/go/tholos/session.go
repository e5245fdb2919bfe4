package tholos

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	api "tholos.invalid/tholos.git/client/go/tholosv1"
)

const (
	messageBytes       = 256 << 10
	messagePrefixBytes = 5
	requestBytesMax    = 63 << 20
	reloginPause       = time.Second
	// By default nginx takes 1 MiB in the body of one request, and waits a minute for its next part.
	streamBytesMax, streamAgeMax = 1_000_000, 30 * time.Second
	// Each stream has its own window. So that the node can still slow a session down, no further one opens beyond this.
	unansweredBytesMax = 8 << 20
)

type pending struct {
	request []byte                  // a SessionRequest with one call, until it is sent or abandoned
	done    chan *api.SessionAnswer // It is closed after `failure` is set.
	failure *Error
	stream  *sessionStream // once it is sent
	size    int
}

type sessionStream struct {
	*lease
	bytes  atomic.Int64 // that were sent
	closed atomic.Bool  // It takes no more calls.
}

// A session has the calls to one shard, in one stream after another. No call is written before its stream has a connection, so a failure
// to connect is known to have had no effect.
type session struct {
	link  *link
	shard uint64
	wake  chan struct{}

	mutex           sync.Mutex
	waiting         map[uint64]*pending
	unsent          []*pending
	unansweredBytes int
	streams         []*sessionStream // the oldest first
	hasSender       bool
}

func (s *session) call(ctx context.Context, call *api.SessionCall, patience time.Duration) (*api.SessionAnswer, *Error) {
	call.Id = s.link.node.lastID.Add(1)
	request, err := proto.Marshal(&api.SessionRequest{Calls: []*api.SessionCall{call}})
	if err != nil {
		return nil, errorf(codes.InvalidArgument, "%v", err)
	}
	if len(request) > requestBytesMax {
		return nil, errorf(codes.InvalidArgument, "a request of %d bytes, the limit is %d", len(request), requestBytesMax)
	}
	s.link.open.Add(1)
	defer s.link.open.Add(-1)
	p := s.submit(call.Id, request)
	timer := time.NewTimer(patience)
	defer timer.Stop()
	select {
	case answer := <-p.done:
		if refusal := answer.GetError(); refusal != nil {
			return nil, errorOfAnswer(refusal)
		}
		return answer, p.failure
	case <-timer.C:
		return nil, s.abandon(call.Id, p, errorf(codes.DeadlineExceeded, "%s: no response in time", s.link.address))
	case <-ctx.Done():
		return nil, s.abandon(call.Id, p, errorOfContext(ctx))
	}
}

func (s *session) submit(id uint64, request []byte) *pending {
	p := &pending{request: request, size: len(request), done: make(chan *api.SessionAnswer, 1)}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.waiting[id], s.unsent = p, append(s.unsent, p)
	if !s.hasSender {
		s.hasSender = true
		go s.send()
	}
	signal(s.wake)
	return p
}

func (s *session) abandon(id uint64, p *pending, failure *Error) *Error {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.remove(id)
	failure.MaybeApplied, p.request = p.stream != nil, nil
	if p.stream != nil && failure.Code == codes.DeadlineExceeded {
		p.stream.missResponse()
	}
	return failure
}

// remove requires the mutex. It returns nil if the call does not wait any more.
func (s *session) remove(id uint64) *pending {
	p := s.waiting[id]
	delete(s.waiting, id)
	if p != nil && p.stream != nil {
		if s.unansweredBytes > unansweredBytesMax {
			signal(s.wake)
		}
		s.unansweredBytes -= p.size
	}
	return p
}

// send runs while a stream takes calls, or calls wait for one.
func (s *session) send() {
	for s.awaitTurn() {
		stream := &sessionStream{}
		s.mutex.Lock()
		stream.lease = newLease(s.link, unlimited, func() bool { return s.hasEarlier(stream) })
		s.streams = append(s.streams, stream)
		s.mutex.Unlock()
		client, err := s.link.stub.Session(metadata.AppendToOutgoingContext(stream.ctx, "tholos-shard", strconv.FormatUint(s.shard, 10),
			"tholos-login-key", s.link.loginKey))
		if err != nil {
			s.end(stream, err)
			continue
		}
		stream.opened()
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			s.end(stream, s.receive(stream, client))
		}()
		if s.fill(stream, client, ended) {
			stream.closed.Store(true)
			_ = client.CloseSend() // It always returns nil.
		} else {
			<-ended
		}
	}
}

func (s *session) hasEarlier(stream *sessionStream) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return slices.Index(s.streams, stream) > 0
}

// awaitTurn returns false if no call waits for a stream.
func (s *session) awaitTurn() bool {
	for {
		s.mutex.Lock()
		s.unsent = slices.DeleteFunc(s.unsent, func(p *pending) bool { return p.request == nil })
		s.hasSender = len(s.unsent) > 0
		hasCalls, mayOpen := s.hasSender, s.hasSender && s.unansweredBytes <= max(unansweredBytesMax, 2*s.unsent[0].size)
		s.mutex.Unlock()
		if !hasCalls || mayOpen {
			return mayOpen
		}
		<-s.wake
	}
}

// fill sends calls. It returns true when the stream is to be closed, and false if it has failed.
func (s *session) fill(stream *sessionStream, client api.Tholos_SessionClient, ended <-chan struct{}) bool {
	expiry := time.NewTimer(streamAgeMax)
	defer expiry.Stop()
	for {
		for {
			encoded, isFull := s.takeUnsent(stream)
			if encoded != nil {
				var message api.SessionRequest
				message.ProtoReflect().SetUnknown(encoded)
				if client.Send(&message) != nil {
					return false // The receiver gets the reason.
				}
			}
			if isFull {
				return true
			}
			if encoded == nil {
				break
			}
		}
		select {
		case <-ended:
			return false
		case <-expiry.C:
			return true
		case <-stream.goesAway:
			return true
		case <-s.link.retired:
			return true
		case <-s.wake:
		}
		if s.link.open.Load() > 1 {
			runtime.Gosched() // Other callers that are ready share the message.
		}
	}
}

// Concatenated messages merge their calls.
func (s *session) takeUnsent(stream *sessionStream) (message []byte, isFull bool) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if stream.ctx.Err() != nil {
		return nil, false
	}
	sent := int(stream.bytes.Load())
	for ; len(s.unsent) > 0 && len(message) < messageBytes; s.unsent = s.unsent[1:] {
		p := s.unsent[0]
		if p.request == nil {
			continue
		}
		if isFull = sent+len(message) > 0 && sent+len(message)+p.size > streamBytesMax; isFull {
			break
		}
		message, p.request, p.stream = append(message, p.request...), nil, stream
		s.unansweredBytes += p.size
	}
	if message != nil {
		stream.bytes.Add(int64(len(message) + messagePrefixBytes))
	}
	return message, isFull
}

func (s *session) receive(stream *sessionStream, client api.Tholos_SessionClient) error {
	if header, err := client.Header(); err == nil && header != nil {
		stream.hear(nil)
		s.link.learnSharding(header)
	}
	for {
		response, err := client.Recv()
		if err != nil {
			return err
		}
		stream.hear(response.Notice)
		s.mutex.Lock()
		for _, answer := range response.Answers {
			if failure := answer.GetError(); failure != nil {
				stream.hearError(failure)
			}
			if p := s.remove(answer.Id); p != nil {
				p.done <- answer
			}
		}
		s.mutex.Unlock()
	}
}

// end fails the stream's calls, and those that wait for it.
func (s *session) end(stream *sessionStream, err error) {
	var failure *Error
	if errors.Is(err, io.EOF) {
		failure = errorf(codes.Unavailable, "%s: the node has ended the stream", s.link.address)
		stream.cancel(nil)
	} else if failure = stream.fail(err); stream.bytes.Load() > 1<<20 && failure.Code != codes.Unavailable {
		failure.Message += fmt.Sprintf(". A proxy may refuse a request of %d bytes", stream.bytes.Load())
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.streams = slices.DeleteFunc(s.streams, func(each *sessionStream) bool { return each == stream })
	for id, p := range s.waiting {
		if p.stream == stream || p.stream == nil && !stream.closed.Load() {
			s.remove(id)
			p.request, p.failure = nil, &Error{Code: failure.Code, Message: failure.Message, MaybeApplied: p.stream != nil}
			close(p.done)
		}
	}
}

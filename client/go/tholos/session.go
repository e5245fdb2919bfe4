package tholos

import (
	"cmp"
	"context"
	"runtime"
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
	messageBytes    = 256 << 10
	requestBytesMax = 63 << 20
	reloginPause    = time.Second
)

type pending struct {
	request []byte                  // a SessionRequest with one call, until it is sent or abandoned
	done    chan *api.SessionAnswer // It is closed if the session ends first.
}

// A session is one stream to one shard. It sends nothing until the node has answered the stream, so a failure to connect is known
// to have no effect.
type session struct {
	link    *link
	wake    chan struct{}
	ctx     context.Context
	cancel  context.CancelFunc
	began   time.Time
	refused atomic.Bool // The node has refused its login.

	mutex   sync.Mutex
	waiting map[uint64]*pending
	unsent  []*pending
	ended   error
	retired bool
}

func startSession(l *link, shard uint64) *session {
	s := &session{link: l, wake: make(chan struct{}, 1), waiting: map[uint64]*pending{}, began: time.Now()}
	s.ctx, s.cancel = context.WithCancel(l.ctx)
	go func() {
		defer s.cancel()
		err := s.receive(shard)
		s.mutex.Lock()
		defer s.mutex.Unlock()
		if !s.retired {
			l.end(err)
		}
		s.ended, s.unsent = cmp.Or(context.Cause(l.ctx), err), nil
		for _, p := range s.waiting {
			close(p.done)
		}
	}()
	return s
}

// retire ends the session when its calls have their answers.
func (s *session) retire() {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.retired = true
	s.endIfRetired()
}

// endIfRetired requires the mutex.
func (s *session) endIfRetired() {
	if s.retired && len(s.waiting) == 0 {
		s.cancel()
	}
}

func (s *session) call(ctx context.Context, call *api.SessionCall, patience time.Duration) (*api.SessionAnswer, *Error) {
	call.Id = s.link.lastID.Add(1)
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
	var failure *Error
	select {
	case answer := <-p.done:
		if refusal := answer.GetError(); refusal != nil {
			if codes.Code(refusal.Code) == codes.Unauthenticated {
				s.refused.Store(true)
			}
			return nil, errorOfAnswer(refusal)
		}
		if answer != nil {
			return answer, nil
		}
		failure = errorf(codes.Unavailable, "%s: %v", s.link.address, s.ended)
	case <-timer.C:
		failure = errorf(codes.DeadlineExceeded, "%s: no response in time", s.link.address)
	case <-ctx.Done():
		failure = errorOfContext(ctx)
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	delete(s.waiting, call.Id)
	s.endIfRetired()
	failure.MaybeApplied, p.request = p.request == nil, nil
	return nil, failure
}

func (s *session) submit(id uint64, request []byte) *pending {
	p := &pending{request: request, done: make(chan *api.SessionAnswer, 1)}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.ended != nil {
		close(p.done)
		return p
	}
	s.waiting[id], s.unsent = p, append(s.unsent, p)
	select {
	case s.wake <- struct{}{}:
	default:
	}
	return p
}

// Concatenated messages merge their calls.
func (s *session) takeUnsent() (message []byte) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for ; len(s.unsent) > 0 && len(message) < messageBytes; s.unsent = s.unsent[1:] {
		message, s.unsent[0].request = append(message, s.unsent[0].request...), nil
	}
	return message
}

func (s *session) send(stream api.Tholos_SessionClient) {
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-s.wake:
		}
		if s.link.open.Load() > 1 {
			runtime.Gosched() // Other callers that are ready share the message.
		}
		for encoded := s.takeUnsent(); encoded != nil; encoded = s.takeUnsent() {
			var message api.SessionRequest
			message.ProtoReflect().SetUnknown(encoded)
			if stream.Send(&message) != nil {
				return // The receiver gets the reason.
			}
		}
	}
}

func (s *session) receive(shard uint64) error {
	stream, err := s.link.stub.Session(metadata.AppendToOutgoingContext(s.ctx, "tholos-shard", strconv.FormatUint(shard, 10)))
	if err != nil {
		return err
	}
	if header, err := stream.Header(); err == nil && header != nil {
		s.link.learnSharding(header)
		go s.send(stream)
	}
	for {
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		s.link.responses.Add(1)
		s.mutex.Lock()
		for _, answer := range response.Answers {
			if p := s.waiting[answer.Id]; p != nil {
				delete(s.waiting, answer.Id)
				p.done <- answer
			}
		}
		s.endIfRetired()
		s.mutex.Unlock()
	}
}

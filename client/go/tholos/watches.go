package tholos

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	api "tholos.invalid/tholos.git/client/go/tholosv1"
)

const (
	watchWindowBytes, heartbeatSeconds = 1 << 20, 30
	// Of a watch whose node keeps to no window. Beyond it the watch ends, and later resumes at its cursor.
	unreadBytesMax = 8 << 20
	// A stream takes new watches up to this size, and says something this often. Both are for nginx, as for a session.
	watchStreamBytesMax, watchQuietMax = 500_000, 20 * time.Second
)

// A watchStream is one call of WatchMany. Each watch has a window, so a slow consumer holds up no other. It ends with its last watch.
type watchStream struct {
	link *link
	wake chan struct{}

	mutex   sync.Mutex // also of its subscriptions
	watches map[uint64]*subscription
	unsent  []*api.WatchManyRequest
	bytes   int
	ended   bool
}

type subscription struct {
	stream       *watchStream
	id           uint64
	changed      chan struct{}
	responses    []*api.WatchManyResponse
	unread, owed int // in bytes
	end          *Error
}

func (l *link) subscribe(request *api.WatchRequest) *subscription {
	s := &subscription{id: l.node.lastID.Add(1), changed: make(chan struct{}, 1)}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.watchStream == nil || !l.watchStream.add(s, request) {
		l.watchStream = &watchStream{link: l, wake: make(chan struct{}, 1), watches: map[uint64]*subscription{}}
		l.watchStream.add(s, request)
		go l.watchStream.run()
	}
	return s
}

func signal(channel chan struct{}) {
	select {
	case channel <- struct{}{}:
	default:
	}
}

func (w *watchStream) add(s *subscription, request *api.WatchRequest) bool {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if w.ended || w.bytes > watchStreamBytesMax {
		return false
	}
	s.stream, w.watches[s.id] = w, s
	w.send(&api.WatchManyRequest{Id: s.id, Start: request, WindowBytes: watchWindowBytes})
	return true
}

// send requires the mutex.
func (w *watchStream) send(request *api.WatchManyRequest) {
	w.unsent, w.bytes = append(w.unsent, request), w.bytes+proto.Size(request)
	signal(w.wake)
}

// finish requires the mutex.
func (w *watchStream) finish(s *subscription, end *Error) {
	delete(w.watches, s.id)
	s.end = end
	signal(s.changed)
	signal(w.wake)
}

func (w *watchStream) end(failure *Error) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.ended = true
	for _, s := range w.watches {
		w.finish(s, new(*failure))
	}
}

func (w *watchStream) run() {
	e := newLease(w.link, 10*heartbeatSeconds*time.Second, func() bool { return false })
	defer e.cancel(nil)
	client, err := w.link.stub.WatchMany(e.ctx)
	if err != nil {
		w.end(e.fail(err))
		return
	}
	e.opened()
	go w.receive(e, client)
	quiet := time.NewTicker(watchQuietMax)
	defer quiet.Stop()
	for {
		w.mutex.Lock()
		w.ended = w.ended || len(w.watches) == 0
		requests, ended := w.unsent, w.ended
		w.unsent = nil
		w.mutex.Unlock()
		if ended {
			return
		}
		for _, request := range requests {
			if client.Send(request) != nil {
				break // The receiver gets the reason.
			}
		}
		select {
		case <-w.wake:
		case <-quiet.C:
			w.mutex.Lock()
			w.send(&api.WatchManyRequest{})
			w.mutex.Unlock()
		case <-e.goesAway:
			w.end(errorf(codes.Unavailable, "%s: the connection is closing", w.link.address))
		}
	}
}

func (w *watchStream) receive(e *lease, client api.Tholos_WatchManyClient) {
	for {
		response, err := client.Recv()
		if errors.Is(err, io.EOF) {
			err = status.Error(codes.Unavailable, "the node has ended the watch")
		}
		if err != nil {
			if context.Cause(e.ctx) != context.Canceled || w.link.ctx.Err() != nil { // Otherwise its last watch has ended.
				w.end(e.fail(err))
			}
			return
		}
		if e.hear(response.Notice); response.Notice.GetLeave() {
			w.end(errorf(codes.Unavailable, "%s: the node is not ready", w.link.address))
		}
		if failure := response.GetError(); failure != nil {
			e.hearError(failure)
		}
		w.deliver(response)
	}
}

func (w *watchStream) deliver(response *api.WatchManyResponse) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	switch s := w.watches[response.Id]; {
	case s == nil:
	case response.GetError() != nil:
		failure := errorOfAnswer(response.GetError())
		failure.MaybeApplied = false
		w.finish(s, failure)
	case s.unread > unreadBytesMax:
		w.send(&api.WatchManyRequest{Id: s.id})
		w.finish(s, errorf(codes.ResourceExhausted, "the watch's consumer has fallen behind"))
	case response.GetResponse() != nil:
		s.responses, s.unread = append(s.responses, response), s.unread+proto.Size(response)
		signal(s.changed)
	}
}

func (s *subscription) next(ctx context.Context) (*api.WatchResponse, *Error) {
	for ctx.Err() == nil {
		if response, end := s.take(); response != nil || end != nil {
			return response, end
		}
		select {
		case <-s.changed:
		case <-ctx.Done():
		}
	}
	return nil, errorOfContext(ctx)
}

func (s *subscription) take() (*api.WatchResponse, *Error) {
	s.stream.mutex.Lock()
	defer s.stream.mutex.Unlock()
	if len(s.responses) == 0 {
		return nil, s.end
	}
	response := s.responses[0]
	s.responses[0], s.responses = nil, s.responses[1:]
	size := proto.Size(response)
	if s.unread, s.owed = s.unread-size, s.owed+size; s.owed >= watchWindowBytes/4 && s.end == nil {
		s.stream.send(&api.WatchManyRequest{Credits: []*api.WatchCredit{{Id: s.id, Bytes: uint32(s.owed)}}})
		s.owed = 0
	}
	return response.GetResponse(), nil
}

func (s *subscription) cancel() {
	s.stream.mutex.Lock()
	defer s.stream.mutex.Unlock()
	if s.end == nil {
		s.stream.send(&api.WatchManyRequest{Id: s.id})
		s.stream.finish(s, errorf(codes.Canceled, "the watch was cancelled"))
	}
}

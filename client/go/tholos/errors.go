package tholos

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	api "tholos.invalid/tholos.git/client/go/tholosv1"
)

// ErrNoRows is the error of the first row of an empty result.
var ErrNoRows = errors.New("tholos: no rows")

// ErrApplied matches the Error of a transaction that an earlier attempt has applied, and whose result is lost. Do not run it again.
var ErrApplied = errors.New("tholos: the transaction was applied")

// Error is the error of a request.
type Error struct {
	Code         codes.Code
	Message      string
	MaybeApplied bool             // If false, no attempt has had an effect, and none will.
	Detail       *api.ErrorDetail // nil unless a node has sent it
}

func (e *Error) Error() string {
	text := fmt.Sprintf("tholos: %v: %s", e.Code, e.Message)
	if e.MaybeApplied && !e.Is(ErrApplied) {
		return text + " (the request may have been applied)"
	}
	return text
}

// Is matches ErrApplied, and the errors of a context.
func (e *Error) Is(target error) bool {
	if e.Detail.GetCause() == api.ErrorDetail_APPLIED {
		return target == ErrApplied
	}
	return target == context.Canceled && e.Code == codes.Canceled || target == context.DeadlineExceeded && e.Code == codes.DeadlineExceeded
}

func (e *Error) transient() bool {
	switch e.Code {
	case codes.Unavailable, codes.ResourceExhausted, codes.DeadlineExceeded, codes.Aborted, codes.Canceled, codes.Internal, codes.Unknown:
		return true
	}
	return false
}

func errorf(code codes.Code, format string, values ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, values...)}
}

func errorOfAnswer(answer *api.Error) *Error {
	e := &Error{Code: codes.Code(answer.Code), Message: answer.Message, Detail: answer.Detail}
	switch e.Code {
	case codes.Unavailable, codes.ResourceExhausted, codes.InvalidArgument, codes.NotFound, codes.AlreadyExists, codes.PermissionDenied,
		codes.Unauthenticated:
	default:
		e.MaybeApplied = true
	}
	return e
}

func errorOfCall(address string, err error) *Error {
	return errorf(status.Code(err), "%s: %s", address, status.Convert(err).Message())
}

func errorOfContext(ctx context.Context) *Error {
	return errorf(status.FromContextError(ctx.Err()).Code(), "%v", ctx.Err())
}

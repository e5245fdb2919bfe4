// Package tholosotel gives each request of a Tholos client an OpenTelemetry span.
package tholosotel

import (
	"context"
	"errors"
	"net"
	"strconv"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"
	"tholos.invalid/tholos.git/client/go/tholos"
)

// Tracer is for tholos.Config. A span has no bound value, no literal and no error message, since those may quote values.
func Tracer(tracer trace.Tracer) tholos.Tracer {
	return func(ctx context.Context, request tholos.Traced) func(error) {
		level := strings.ToLower(strings.TrimPrefix(request.Consistency.String(), "CONSISTENCY_"))
		attributes := []attribute.KeyValue{attribute.String("db.system.name", "tholos"), attribute.String("db.operation.name", request.Operation),
			attribute.String("db.query.text", request.Text), attribute.String("db.query.summary", request.Summary),
			attribute.String("cassandra.consistency.level", level)}
		if request.Keyspace != "" {
			attributes = append(attributes, attribute.String("db.namespace", request.Keyspace))
		}
		if request.Statements > 1 {
			attributes = append(attributes, attribute.Int("db.operation.batch.size", request.Statements))
		}
		_, span := tracer.Start(ctx, request.Summary, trace.WithSpanKind(trace.SpanKindClient), trace.WithAttributes(attributes...))
		return func(err error) {
			if failure := (*tholos.Error)(nil); errors.As(err, &failure) {
				span.SetAttributes(attribute.String("error.type", failure.Code.String()))
				if request.Address() != "" {
					span.SetAttributes(attribute.String("db.response.status_code", failure.Code.String()))
				}
			}
			if host, port, malformed := net.SplitHostPort(request.Address()); malformed == nil {
				if number, malformed := strconv.Atoi(port); malformed == nil {
					span.SetAttributes(attribute.String("server.address", host), attribute.Int("server.port", number))
				}
			}
			if err != nil {
				span.SetStatus(codes.Error, "")
			}
			span.End()
		}
	}
}

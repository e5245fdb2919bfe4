package tholos

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
)

// loginOptions says what each connection presents to its node.
func loginOptions(config Config) ([]grpc.DialOption, error) {
	security := insecure.NewCredentials()
	switch {
	case config.CA != "" || config.Certificate != "" || config.Key != "":
		files, err := newTLSFiles(config)
		if err != nil {
			return nil, err
		}
		security = files
	case config.TLS != nil:
		security = credentials.NewTLS(config.TLS)
	}
	options := []grpc.DialOption{grpc.WithTransportCredentials(security)}
	if config.User != "" {
		options = append(options, grpc.WithPerRPCCredentials(basicLogin{config.User, config.Password, config.PasswordFunc}))
	}
	return options, nil
}

type basicLogin struct {
	user, password string
	source         func(context.Context) (string, error)
}

func (basicLogin) RequireTransportSecurity() bool { return false }

func (l basicLogin) GetRequestMetadata(ctx context.Context, _ ...string) (_ map[string]string, err error) {
	if l.source != nil {
		if l.password, err = l.source(ctx); err != nil {
			return nil, status.Errorf(codes.Unavailable, "Config.PasswordFunc: %v", err)
		}
	}
	return map[string]string{"authorization": "Basic " + base64.StdEncoding.EncodeToString([]byte(l.user+":"+l.password))}, nil
}

// tlsFiles reads the files again for each handshake.
type tlsFiles struct {
	credentials.TransportCredentials
	base                 *tls.Config
	ca, certificate, key string
	last                 atomic.Pointer[tls.Config]
}

func newTLSFiles(config Config) (_ *tlsFiles, err error) {
	if config.CA == "" && config.TLS == nil || (config.Certificate == "") != (config.Key == "") {
		return nil, errors.New("a client certificate needs CA, Certificate and Key")
	}
	f := &tlsFiles{base: config.TLS, ca: config.CA, certificate: config.Certificate, key: config.Key}
	if f.base == nil {
		f.base = &tls.Config{}
	}
	for _, path := range []*string{&f.ca, &f.certificate, &f.key} {
		if *path != "" && err == nil {
			*path, err = filepath.Abs(*path)
		}
	}
	if err == nil {
		err = f.read()
	}
	f.TransportCredentials = credentials.NewTLS(f.last.Load())
	return f, err
}

func (f *tlsFiles) read() error {
	config := f.base.Clone()
	if f.ca != "" {
		pem, err := os.ReadFile(f.ca)
		if err != nil {
			return err
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(pem) {
			return fmt.Errorf("%s has no certificate in PEM form", f.ca)
		}
	}
	if f.certificate != "" {
		own, err := tls.LoadX509KeyPair(f.certificate, f.key)
		if err != nil {
			return fmt.Errorf("%s and %s: %w", f.certificate, f.key, err)
		}
		config.Certificates = []tls.Certificate{own}
	}
	f.last.Store(config)
	return nil
}

func (f *tlsFiles) Clone() credentials.TransportCredentials { return f }

// Files that cannot be read may be half replaced, so their earlier contents are tried.
func (f *tlsFiles) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	unread := f.read()
	connection, info, err := credentials.NewTLS(f.last.Load()).ClientHandshake(ctx, authority, raw)
	if err != nil {
		err = errors.Join(err, unread)
	}
	return connection, info, err
}

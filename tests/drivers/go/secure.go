// Scenarios of nodes that ask for passwords, and have certificates or want some.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strings"
	"sync/atomic"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
)

func encrypted() (*gocql.SslOptions, error) {
	pem, err := os.ReadFile(os.Getenv("THOLOS_CERTIFICATES") + "/ca.pem")
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(pem)
	return &gocql.SslOptions{Config: &tls.Config{RootCAs: pool, ServerName: "localhost"}, EnableHostVerification: true}, nil
}

func askedWith(config *gocql.ClusterConfig, password string, ssl *gocql.SslOptions) error {
	config.Authenticator = gocql.PasswordAuthenticator{Username: "tholos", Password: password}
	config.SslOpts = ssl
	return use(config, func(session *gocql.Session) error {
		var name string
		if err := session.Query("SELECT cluster_name FROM system.local").Scan(&name); err != nil {
			return err
		}
		return expectEqual(name, "tholos", "cluster")
	})
}

func secured(password string, ssl *gocql.SslOptions) error {
	for _, version := range []int{3, 4, 5} {
		if err := askedWith(cluster(version, ""), password, ssl); err != nil {
			return err
		}
	}
	return nil
}

func wrongPassword() error {
	if err := secured("secret", nil); err != nil {
		return err
	}
	err := secured("wrong", nil)
	if err == nil || !strings.Contains(err.Error(), "incorrect") {
		return fmt.Errorf("not the error of a wrong password: %v", err)
	}
	return nil
}

func encryption() error {
	ssl, err := encrypted()
	if err != nil {
		return err
	}
	return secured("secret", ssl)
}

// Where clients show a certificate, every connection to a node but the first takes up a session.
func sessionsAreResumed() error {
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		ssl, err := encrypted()
		if err != nil {
			return err
		}
		ssl.CertPath = os.Getenv("THOLOS_CERTIFICATES") + "/user.pem"
		ssl.KeyPath = os.Getenv("THOLOS_CERTIFICATES") + "/user.key"
		ssl.MinVersion, ssl.MaxVersion = version, version
		ssl.ClientSessionCache = tls.NewLRUClientSessionCache(0)
		var begun, resumed atomic.Int32
		ssl.VerifyConnection = func(state tls.ConnectionState) error {
			begun.Add(1)
			if state.DidResume {
				resumed.Add(1)
			}
			return nil
		}
		config := cluster(5, "")
		config.Hosts = hosts[:1]
		config.HostFilter = gocql.WhiteListHostFilter(hosts[0])
		config.NumConns = 1
		if err := askedWith(config, "secret", ssl); err != nil {
			return err
		}
		if begun.Load() < 2 || resumed.Load() != begun.Load()-1 {
			return fmt.Errorf("%s: %d of %d connections were resumed", tls.VersionName(version), resumed.Load(), begun.Load())
		}
	}
	return nil
}

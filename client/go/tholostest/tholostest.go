// Package tholostest starts a temporary node for a test. The program is $THOLOSD, or tholosd in PATH.
package tholostest

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"tholos.invalid/tholos.git/client/go/tholos"
	api "tholos.invalid/tholos.git/client/go/tholosv1"
)

var errExited = errors.New("it has exited")

// Connect starts a node, and returns a client with an empty keyspace.
func Connect(t testing.TB, settings ...string) *tholos.Client {
	t.Helper()
	db, err := tholos.Connect(t.Context(), tholos.Config{Hosts: []string{Start(t, settings...)}, Keyspace: "test"})
	if err == nil {
		t.Cleanup(db.Close)
		err = db.Exec(t.Context(), "CREATE KEYSPACE test WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
	}
	if err != nil {
		t.Fatal(err)
	}
	return db
}

// Start starts a node on free ports of 127.0.0.1, and returns its address. Each setting is NAME=VALUE. The node and its data are gone
// when the test ends.
func Start(t testing.TB, settings ...string) string {
	t.Helper()
	program, err := exec.LookPath(cmp.Or(os.Getenv("THOLOSD"), "tholosd"))
	if err != nil {
		t.Fatalf("a temporary node needs the program tholosd: put it in PATH, or name it in THOLOSD: %v", err)
	}
	address, err := start(t, program, settings)
	for tries := 1; tries < 3 && errors.Is(err, errExited); tries++ { // Another process may take a port before the node does.
		address, err = start(t, program, settings)
	}
	if err != nil {
		t.Fatalf("the temporary node has not started: %v", err)
	}
	return address
}

func freePorts(count int) (ports []int, err error) {
	for range count {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer listener.Close()
		ports = append(ports, listener.Addr().(*net.TCPAddr).Port)
	}
	return ports, nil
}

func start(t testing.TB, program string, settings []string) (address string, err error) {
	ports, err := freePorts(3)
	if err != nil {
		return "", err
	}
	name, address := "test-"+rand.Text(), fmt.Sprint("127.0.0.1:", ports[0])
	node := exec.Command(program, "--data", t.TempDir()+"/data", "--listen", "127.0.0.1", "--shards", "1")
	for _, each := range slices.Concat([]string{"memory=512MiB", "http_port=0"}, settings, []string{"cluster_name=" + name,
		fmt.Sprint("client_port=", ports[0]), fmt.Sprint("native_port=", ports[1]), fmt.Sprint("internode_port=", ports[2])}) {
		node.Args = append(node.Args, "--set="+each)
	}
	var log bytes.Buffer
	node.Stdout, node.Stderr = &log, &log
	node.Env = slices.DeleteFunc(os.Environ(), func(each string) bool { return strings.HasPrefix(each, "THOLOS_") })
	if err := node.Start(); err != nil {
		return "", err
	}
	running, exited := context.WithCancelCause(context.Background())
	go func() { exited(errors.Join(errExited, node.Wait())) }()
	stop := func() {
		_ = node.Process.Kill() // It fails only if the node has exited.
		<-running.Done()
	}
	t.Cleanup(stop)
	starting, cancel := context.WithTimeout(running, time.Minute)
	defer cancel()
	for !isServing(starting, address, name) {
		select {
		case <-starting.Done():
			stop()
			return "", fmt.Errorf("%w\n%s", context.Cause(starting), log.Bytes())
		case <-time.After(50 * time.Millisecond):
		}
	}
	return address, nil
}

// Another node may have taken the port. A new cluster protects retried writes once it shows its id.
func isServing(ctx context.Context, address, name string) bool {
	connection, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	if err != nil {
		return false
	}
	defer connection.Close()
	topology, err := api.NewTholosClient(connection).GetTopology(ctx, &api.TopologyRequest{})
	return err == nil && topology.ClusterName == name
}

package tholos

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"os"
	"reflect"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// tests/clients/scenarios_test.py starts the nodes that the environment names.
func setting(t *testing.T, name string) string {
	if os.Getenv(name) == "" {
		t.Skip(name + " is not set")
	}
	return os.Getenv(name)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func same(t *testing.T, found, expected any) {
	t.Helper()
	if !reflect.DeepEqual(found, expected) {
		t.Errorf("%#v instead of %#v", found, expected)
	}
}

func fails(t *testing.T, err error, text string, maybeApplied bool) {
	t.Helper()
	var failure *Error
	if !errors.As(err, &failure) || !strings.Contains(err.Error(), text) || failure.MaybeApplied != maybeApplied {
		t.Errorf("%v instead of %q with MaybeApplied %v", err, text, maybeApplied)
	}
}

func connect(t *testing.T, variable string, config Config) *Client {
	t.Helper()
	config.Hosts, config.Timeout = []string{setting(t, variable)}, time.Minute
	db, err := Connect(t.Context(), config)
	check(t, err)
	t.Cleanup(db.Close)
	return db
}

// with creates the objects, and returns a client that knows their keyspace's replicas.
func with(t *testing.T, objects ...string) *Client {
	t.Helper()
	check(t, connect(t, "THOLOS_NODE", Config{}).Exec(t.Context(),
		"CREATE KEYSPACE IF NOT EXISTS go WITH replication = {'class': 'NetworkTopologyStrategy', 'east': 1}"))
	db := connect(t, "THOLOS_NODE", Config{Keyspace: "go"})
	for _, object := range objects {
		check(t, db.Exec(t.Context(), "CREATE "+object))
	}
	return db
}

func one[T any](t *testing.T, db *Client, text string, values ...any) (value T) {
	t.Helper()
	check(t, db.QueryRow(t.Context(), text, values...).Scan(&value))
	return value
}

func TestNamedValuesUnsetAndNull(t *testing.T) {
	db, insert := with(t, "TABLE named (k int PRIMARY KEY, v text)"), "INSERT INTO named (k, v) VALUES (:id, :value)"
	same(t, db.QueryRow(t.Context(), "SELECT v FROM named").Scan(nil), ErrNoRows)
	for _, step := range [][2]any{{"a", "a"}, {Unset{}, "a"}, {nil, nil}} {
		check(t, db.Exec(t.Context(), insert, Named{"value": step[0], "id": 1}))
		same(t, one[any](t, db, "SELECT v FROM named"), step[1])
	}
	fails(t, db.Exec(t.Context(), insert, Named{"id": 1}), "marker value", false)
	fails(t, db.Exec(t.Context(), insert, 1), "takes 2 values", false)
}

func TestBatches(t *testing.T) {
	db, insert := with(t, "TABLE batched (k int PRIMARY KEY, v int)"), "INSERT INTO batched (k, v) VALUES "
	check(t, db.Batch(t.Context(), Logged, Options{Timestamp: 21}, Statement{insert + "(?, ?)", []any{1, 1}},
		Statement{Text: insert + "(2, 2)"}).Err())
	same(t, one[int](t, db, "SELECT sum(writetime(v)) FROM batched"), 42)
	for _, expected := range []bool{true, false} {
		applied, err := db.Batch(t.Context(), Logged, Options{}, Statement{Text: insert + "(3, 3) IF NOT EXISTS"}).First().Applied()
		check(t, err)
		same(t, applied, expected)
	}
}

func TestRequestsGoToTheReplicaOfTheirToken(t *testing.T) {
	db := with(t, "TABLE blobs (a blob, b blob, PRIMARY KEY (a, b))", "TABLE pairs (a blob, b blob, PRIMARY KEY ((a, b)))")
	owners := map[int64]string{}
	for row := range connect(t, "THOLOS_NODE", Config{Datacenter: "west"}).Query(t.Context(), "SELECT peer, tokens FROM system.peers").All() {
		var peer netip.Addr
		var tokens []string
		check(t, row.Scan(&peer, &tokens))
		for _, text := range tokens {
			token, err := strconv.ParseInt(text, 10, 64)
			check(t, err)
			owners[token] = peer.String() + ":9043"
		}
	}
	tokens, random := slices.Sorted(maps.Keys(owners)), rand.NewChaCha8([32]byte{})
	for size := 1; size < 70; size++ {
		key := make([]byte, 5*size)
		_, _ = random.Read(key) // It cannot fail.
		values := []any{key[size:], key[:size]}
		for table, columns := range map[string]string{"blobs": "a", "pairs": "a, b"} {
			r := db.newExecute("INSERT INTO "+table+" (b, a) VALUES (?, ?)", values)
			check(t, newRows(t.Context(), r).Err())
			same(t, r.token, one[int64](t, db, fmt.Sprintf("SELECT token(%s) FROM %s WHERE b = ? AND a = ?", columns, table), values...))
			i, _ := slices.BinarySearch(tokens, r.token)
			same(t, db.nodes.pick(r.keyspace, r.token, nil, false).address, owners[tokens[i%len(tokens)]])
		}
	}
}

func TestRequestsStayInTheDatacenter(t *testing.T) {
	for given, used := range map[string]string{"": "east", "west": "west"} {
		db := connect(t, "THOLOS_NODE", Config{Datacenter: given})
		for range 3 * picksPerTurn {
			same(t, one[string](t, db, "SELECT data_center FROM system.local"), used)
		}
	}
	_, err := Connect(t.Context(), Config{Hosts: []string{setting(t, "THOLOS_NODE")}, Datacenter: "north"})
	fails(t, err, "no datacenter", false)
}

func TestWritesFollowTheClustersClock(t *testing.T) {
	db := with(t, "TABLE stamped (k int PRIMARY KEY, v int)")
	for k, wrong := range []time.Duration{-time.Hour, time.Hour} {
		db = connect(t, "THOLOS_NODE", Config{Keyspace: db.config.Keyspace})
		db.nodes.clockOffset.Store(wrong.Microseconds()) // as after a step of this host's clock
		for began := time.Now(); db.nodes.clockOffset.Load() == wrong.Microseconds() && time.Since(began) < time.Minute; {
			time.Sleep(10 * time.Millisecond)
		}
		check(t, db.Exec(t.Context(), "UPDATE stamped SET v = 1 WHERE k = ?", k))
		stamp := time.UnixMicro(one[int64](t, db, "SELECT writetime(v) FROM stamped WHERE k = ?", k))
		same(t, time.Since(stamp).Abs() < 10*time.Minute, true)
	}
}

func TestOnlyProtectedWritesAreSentAgain(t *testing.T) {
	db, ctx := with(t, "TABLE counts (k int PRIMARY KEY, n counter)", "TABLE drawn (k uuid PRIMARY KEY)"), t.Context()
	lossy, add := connect(t, "THOLOS_LOSSY_NODE", Config{Keyspace: "go"}), "UPDATE counts SET n = n + ? WHERE k = 0"
	fails(t, lossy.Exec(ctx, add, Options{NoRequestID: true}, 1), "lost", true)
	check(t, lossy.Batch(ctx, Counter, Options{}, Statement{add, []any{10}}).Err())
	for range 2 {
		check(t, db.Exec(ctx, add, Options{RequestID: [16]byte{6: 0x40}}, 100))
	}
	same(t, one[int](t, db, "SELECT n FROM counts"), 111)
	fails(t, lossy.Exec(ctx, "INSERT INTO drawn (k) VALUES (uuid()) IF NOT EXISTS"), "lost", true)
	same(t, one[int](t, db, "SELECT count(*) FROM drawn"), 1)
	fails(t, db.Exec(ctx, "INSERT INTO missing (k) VALUES (1)"), "InvalidArgument", false)
}

func TestTLSAndLogins(t *testing.T) {
	directory, hosts := setting(t, "THOLOS_CERTIFICATES"), []string{setting(t, "THOLOS_SECURE_NODE")}
	pem, err := os.ReadFile(directory + "/ca.crt")
	check(t, err)
	certificate, err := tls.LoadX509KeyPair(directory+"/client.crt", directory+"/client.key")
	check(t, err)
	trusting := &tls.Config{RootCAs: x509.NewCertPool()}
	trusting.RootCAs.AppendCertsFromPEM(pem)
	for _, config := range []Config{{TLS: trusting, User: "tholos", Password: "secret"},
		{TLS: &tls.Config{RootCAs: trusting.RootCAs, Certificates: []tls.Certificate{certificate}}}} {
		check(t, connect(t, "THOLOS_SECURE_NODE", config).Exec(t.Context(), "LIST ROLES"))
	}
	_, err = Connect(t.Context(), Config{Hosts: hosts, TLS: trusting, User: "nobody", Password: "wrong", Timeout: time.Minute})
	fails(t, err, "Unauthenticated", false)
	_, err = Connect(t.Context(), Config{Hosts: hosts, Timeout: 200 * time.Millisecond})
	fails(t, err, "TLS", false)
}

func TestCancelledWritesTellWhetherTheyMayHaveApplied(t *testing.T) {
	db := with(t, "TABLE cancelled (k int PRIMARY KEY)")
	var outcomes [200]error
	var group sync.WaitGroup
	for key := range outcomes {
		group.Go(func() {
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(time.Duration(key*key)*time.Microsecond, cancel)
			outcomes[key] = db.Exec(ctx, "INSERT INTO cancelled (k) VALUES (?)", key)
		})
	}
	group.Wait()
	for key, err := range outcomes {
		var failure *Error
		same(t, errors.As(err, &failure), errors.Is(err, context.Canceled))
		if failure == nil || !failure.MaybeApplied {
			same(t, one[int](t, db, "SELECT count(*) FROM cancelled WHERE k = ?", key) == 1, err == nil)
		}
	}
}

func TestCancelAndCloseEndWatchesAndGoroutines(t *testing.T) {
	t.Run("watches", func(t *testing.T) {
		db := with(t, "TABLE events (k int PRIMARY KEY) WITH cdc = true")
		lastError := func(ctx context.Context, end func()) (last error) {
			for _, last = range db.Watch(ctx, WatchOptions{}, "SELECT * FROM events WHERE k = ?", 1) {
				go end()
			}
			return last
		}
		fails(t, lastError(context.WithCancel(t.Context())), "Canceled", false)
		fails(t, lastError(t.Context(), db.Close), "closed", false)
		fails(t, db.Exec(t.Context(), "INSERT INTO events (k) VALUES (1)"), "closed", false)
	})
	// The main goroutine and this one remain.
	for began := time.Now(); runtime.NumGoroutine() > 2; time.Sleep(10 * time.Millisecond) {
		if stacks := make([]byte, 1<<16); time.Since(began) > 30*time.Second {
			t.Fatalf("%s", stacks[:runtime.Stack(stacks, true)])
		}
	}
}

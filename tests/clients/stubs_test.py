"""Plain generated stubs with gRPC's default limits, against real nodes. The long tests wait, or need the tools of Go and Java."""
import ast
import json
import re
import shutil
import socket
import subprocess
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest
from clients.distant import relay
from google.protobuf.descriptor_pb2 import FileDescriptorProto, FileDescriptorSet
from harness import ROOT, Cluster, eventually
from harness.grpc_api import api, grpc

MIB = 1 << 20
SERVICE_CONFIG = (ROOT / "proto/tholos/v1/service_config.json").read_text()


@pytest.fixture(scope="module")
def shared():
    with Cluster(shards=1, memory="512MiB") as cluster:
        cluster.start(3)
        cluster.create_keyspace("k", 3)
        cluster.create_keyspace("one", 1)
        cluster.cql("""CREATE TABLE k.t (p int PRIMARY KEY, n int, s text, d date, l list<text>);
                       CREATE TABLE k.counts (p uuid PRIMARY KEY, n counter);
                       CREATE TABLE one.blobs (p int, c int, v blob, PRIMARY KEY (p, c))""")
        yield cluster


@pytest.fixture
def cluster(shared):
    """Three nodes that run, whatever an earlier test has stopped."""
    if shared.running() != shared.nodes:
        shared.start()
    return shared


@pytest.fixture
def stub(cluster):
    return connect(cluster.addresses[0])


@pytest.fixture(scope="module")
def generated(tmp_path_factory):
    """A copy of the clients in which client/generate has run."""
    copy = tmp_path_factory.mktemp("tree")
    for name in ("client", "proto"):
        shutil.copytree(ROOT / name, copy / name)
    subprocess.run([copy / "client/generate"], check=True)
    return copy


def connect(*addresses, options=()):
    """Returns a stub on connections of its own. Its methods take requests as dictionaries."""
    channel = grpc.insecure_channel("ipv4:" + ",".join(f"{address}:9043" for address in addresses),
                                    [("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1), *options])

    def method(name, kind):
        of = api.DESCRIPTOR.services_by_name["Tholos"].methods_by_name[name]
        request, response = getattr(api, of.input_type.name), getattr(api, of.output_type.name)
        return kind(f"/tholos.v1.Tholos/{name}", lambda fields: request(**fields).SerializeToString(), response.FromString)

    return SimpleNamespace(channel=channel, Query=method("Query", channel.unary_stream), Session=method("Session", channel.stream_stream),
                           **{name: method(name, channel.unary_unary) for name in ("Prepare", "Execute", "Batch", "GetTopology")})


def execute(stub, query, *values, **fields):
    """Returns the contents of the first column."""
    page = stub.Execute(dict(query=query, values=values, **fields), timeout=30).rows
    return [content for row in page.rows for _, content in row.values[0].ListFields()]


def fails(method, request, code, text=""):
    error = method.future(request, timeout=30).exception()
    assert error and error.code().name == code and text in error.details(), error


def in_session(stub, *requests):
    calls = [dict(id=number, execute=request) for number, request in enumerate(requests)]
    answers = [answer for response in stub.Session(iter([dict(calls=calls)]), timeout=30) for answer in response.answers]
    assert not [answer.error for answer in answers if answer.HasField("error")]
    return [answer.execute for answer in answers]


def count_rows(fetch, request):
    page = fetch(request).rows
    return page.row_count + (count_rows(fetch, {**request, "paging_state": page.paging_state}) if page.paging_state else 0)


def store_blobs(stub, partition, sizes):
    for number, size in enumerate(sizes):
        execute(stub, f"INSERT INTO one.blobs (p, c, v) VALUES ({partition}, {number}, ?)", dict(blob=bytes(size)))


def test_responses_stay_below_4_mib(stub):
    sizes = [MIB * 9 // 10, MIB * 39 // 10, MIB * 9 // 10]
    store_blobs(stub, 1, sizes)
    assert len(in_session(stub, *[dict(query="SELECT v FROM one.blobs WHERE p = 1 AND c = 0")] * 12)) == 12
    for query in ("SELECT v FROM one.blobs WHERE p = 1 ORDER BY c DESC", "SELECT max(v) FROM one.blobs WHERE p = 1 GROUP BY c",
                  "SELECT * FROM one.blobs"):
        for row_format in api.RowFormat.values():
            request = dict(query=query, row_format=row_format)
            counts = [count_rows(stub.Execute, request), count_rows(lambda each: in_session(stub, each)[0], request),
                      sum(response.rows.row_count for response in stub.Query(request))]
            assert counts == [len(sizes)] * 3, (request, counts)


def test_a_larger_row_needs_the_documented_option(cluster, stub):
    store_blobs(stub, 2, [5 * MIB])
    query = "SELECT v FROM one.blobs WHERE p = 2"
    fails(stub.Execute, dict(query=query), "RESOURCE_EXHAUSTED", "larger than max")
    assert execute(connect(cluster.addresses[0], options=[("grpc.max_receive_message_length", 6 * MIB)]), query) == [bytes(5 * MIB)]


def test_a_burst_of_large_writes_is_refused_while_small_calls_go_on(cluster, stub):
    writers, value = [connect(cluster.addresses[0]) for _ in range(8)], dict(blob=bytes(8 * MIB))
    for writer in writers:
        writer.GetTopology({})
    cluster.nodes[0].pause()  # So the calls arrive together, however slowly they are made.
    calls = [writers[n % 8].Execute.future(dict(query=f"INSERT INTO one.blobs (p, c, v) VALUES (3, {n}, ?)", values=[value]), timeout=60)
             for n in range(32)]
    cluster.nodes[0].resume()
    while not all(call.done() for call in calls):
        assert execute(stub, "SELECT key FROM system.local") == ["local"]
    codes = [call.code().name for call in calls]
    assert set(codes) == {"OK", "RESOURCE_EXHAUSTED"}, codes
    assert [bool(execute(stub, f"SELECT c FROM one.blobs WHERE p = 3 AND c = {n}")) for n in range(32)] == [code == "OK" for code in codes]


def test_any_node_serves_an_id_with_its_text(cluster, stub):
    text, second = "INSERT INTO t (p) VALUES (?)", connect(cluster.addresses[1])
    bare = dict(prepared_id=stub.Prepare(dict(query=text, keyspace="k")).id, keyspace="k", values=[dict(int=1)])
    fails(second.Execute, bare, "NOT_FOUND")
    fails(second.Execute, dict(bare, prepared_text="DELETE FROM t WHERE p = ?"), "INVALID_ARGUMENT", "prepared_id was made")
    fails(second.Execute, dict(bare, prepared_text="nonsense"), "INVALID_ARGUMENT")
    fails(second.Execute, dict(bare, prepared_text=text, values=[], raw_values=bytes(4)), "INVALID_ARGUMENT", "parameters_id")
    second.Execute(dict(bare, prepared_text=text))
    statements = [dict(prepared_id=stub.Prepare(dict(query=each, keyspace="k")).id, prepared_text=each, values=[dict(int=key)])
                  for key, each in ((2, text), (3, "UPDATE t SET n = 0 WHERE p = ?"))]
    connect(cluster.addresses[2]).Batch(dict(keyspace="k", statements=statements))
    assert execute(stub, "SELECT p FROM k.t WHERE p IN (1, 2, 3)") == [1, 2, 3]


def test_raw_values_do_not_reach_a_recreated_table_of_other_types(cluster, stub):
    text = "INSERT INTO k.again (p) VALUES (?)"
    cluster.cql("CREATE TABLE k.again (p int PRIMARY KEY)")
    old = stub.Prepare(dict(query=text))
    statement = dict(prepared_id=old.id, prepared_text=text, parameters_id=old.parameters_id, raw_values=b"\0\0\0\4abcd")
    stub.Execute(statement)
    cluster.cql("DROP TABLE k.again; CREATE TABLE k.again (p text PRIMARY KEY)")
    for each in (stub, connect(cluster.addresses[1])):
        fails(each.Execute, statement, "NOT_FOUND")
        fails(each.Batch, dict(statements=[statement]), "NOT_FOUND")
    assert execute(stub, "SELECT p FROM k.again") == []
    statement["parameters_id"] = stub.Prepare(dict(query=text)).parameters_id
    stub.Execute(statement)
    stub.Batch(dict(statements=[dict(statement, raw_values=b"\0\0\0\2ef")]))
    assert len(execute(stub, "SELECT p FROM k.again")) == 2


def test_a_literal_is_text_for_any_type(stub):
    for column, text, stored in (("n", "1234", 1234), ("s", "it's", "it's"), ("d", "2024-02-29", "2024-02-29"), ("l", "['a']", ["a"])):
        execute(stub, f"UPDATE k.t SET {column} = ? WHERE p = ?", dict(literal=text), dict(literal="4"))
        assert json.loads(*execute(stub, f"SELECT toJson({column}) FROM k.t WHERE p = 4")) == stored
    for column, value in (("n", dict(literal="1x")), ("n", dict(literal="9" * 10)), ("l", dict(list=dict(values=[dict(literal="a")])))):
        fails(stub.Execute, dict(query=f"UPDATE k.t SET {column} = ? WHERE p = 4", values=[value]), "INVALID_ARGUMENT")


def test_prepare_reports_whether_a_write_applies_once(cluster, stub):
    append = "UPDATE k.t SET l = l + ['a'] WHERE p = 5"
    eventually(lambda: stub.Prepare(dict(query=append)).applies_once)
    for text, expected in (("UPDATE k.counts SET n = n + 1 WHERE p = ?", True), ("UPDATE k.counts SET n = n + 1 WHERE p = uuid()", False),
                           ("SELECT * FROM k.t", False), ("TRUNCATE k.t", False)):
        assert stub.Prepare(dict(query=text)).applies_once == expected, text
    request = dict(query=append, request_id=uuid.uuid4().bytes, timestamp=1)
    for number, address in enumerate(cluster.addresses, 1):
        connect(address).Execute(dict(request, attempt=number))
    assert execute(stub, "SELECT toJson(l) FROM k.t WHERE p = 5") == ['["a"]']
    fails(stub.Execute, dict(request, attempt=33), "INVALID_ARGUMENT", "attempt")


def test_a_malformed_request_is_invalid(stub):
    for name in ("Prepare", "Execute", "Batch", "Query"):
        method = stub.channel.stream_unary(f"/tholos.v1.Tholos/{name}")
        fails(method, iter([b"\xff"]), "INVALID_ARGUMENT", "malformed")
        fails(method, iter([]), "INVALID_ARGUMENT", "no request")


def test_the_service_config_does_not_repeat_a_write_whose_response_is_too_large(cluster, stub):
    execute(stub, "INSERT INTO k.t (p, n, s) VALUES (6, 0, ?)", dict(text="x" * 2000))
    narrow = connect(cluster.addresses[0], options=[("grpc.service_config", SERVICE_CONFIG), ("grpc.max_receive_message_length", 1000)])
    query = "BEGIN TRANSACTION SELECT s FROM k.t WHERE p = 6; UPDATE k.t SET n += 1 WHERE p = 6; COMMIT TRANSACTION"
    fails(narrow.Execute, dict(query=query), "RESOURCE_EXHAUSTED")
    assert execute(stub, "SELECT n FROM k.t WHERE p = 6") == [1]


def increment_during(addresses, fault, with_ids):
    """Four threads increment a counter each, over all nodes. Returns the errors."""
    config = json.loads(SERVICE_CONFIG)
    if with_ids:
        config["methodConfig"][0]["retryPolicy"]["retryableStatusCodes"] += ["UNAVAILABLE", "ABORTED"]
    stub, answering, ended = connect(*addresses, options=[("grpc.service_config", json.dumps(config))]), set(), threading.Event()
    eventually(lambda: answering.add(stub.GetTopology({}).host_id) or len(answering) == 3)
    outcomes = {uuid.uuid4(): [] for _ in range(4)}

    def increment(key):
        while not ended.is_set():
            fields = dict(request_id=uuid.uuid4().bytes, timestamp=time.time_ns() // 1000) if with_ids else {}
            call = stub.Execute.future(dict(fields, query=f"UPDATE k.counts SET n = n + 1 WHERE p = {key}"), timeout=30)
            outcomes[key].append(call.exception())

    def await_successes():
        goals = {key: each.count(None) + 20 for key, each in outcomes.items()}
        eventually(lambda: all(outcomes[key].count(None) >= goal for key, goal in goals.items()))

    with ThreadPoolExecutor(len(outcomes)) as pool:
        pool.map(increment, outcomes)
        try:
            await_successes()
            fault()
            await_successes()
        finally:
            ended.set()
    for key, each in outcomes.items():
        assert each.count(None) <= execute(stub, f"SELECT n FROM k.counts WHERE p = {key}")[0] <= len(each)
    return [error for each in outcomes.values() for error in each if error]


def test_the_service_config_hides_a_stopping_node(cluster):
    errors = increment_during(cluster.addresses, cluster.nodes[2].stop, with_ids=False)
    assert not errors, errors


def test_calls_on_their_way_to_a_stopping_node_succeed(cluster):
    distant = cluster.network.new_address()
    with relay((distant, 9043), (cluster.nodes[2].address, 9043), delay_seconds=0.05):
        errors = increment_during([*cluster.addresses[:2], distant], cluster.nodes[2].stop, with_ids=False)
    assert not errors, errors


@pytest.mark.long
def test_the_service_config_loses_only_the_calls_under_way_on_a_killed_node(cluster):
    errors = increment_during(cluster.addresses, cluster.nodes[2].kill, with_ids=False)
    assert len(errors) <= 8, errors


def test_with_request_ids_it_hides_a_killed_node(cluster):
    errors = increment_during(cluster.addresses, cluster.nodes[2].kill, with_ids=True)
    assert not errors, errors


def test_the_committed_descriptors_match_the_proto(tmp_path):
    def normalized(serialized):
        return re.sub(r"(?m)^( *json_)?name: .*\n", "", str(FileDescriptorProto.FromString(serialized)))

    subprocess.run(["protoc", "-I", ROOT / "proto/tholos/v1", "-o", tmp_path / "set", "tholos.proto"], check=True)
    (proto,) = FileDescriptorSet.FromString((tmp_path / "set").read_bytes()).file
    python = re.search(r"AddSerializedFile\((.*)\)", (ROOT / "client/python/tholos/v1/tholos_pb2.py").read_text())[1]
    go = re.search(r"(?s)_rawDesc = (.*?)\n\n", (ROOT / "client/go/tholosv1/tholos.pb.go").read_text())[1]
    for serialized in (ast.literal_eval(python), b"".join(ast.literal_eval("b" + part) for part in re.findall(r'".*"', go))):
        assert normalized(serialized) == normalized(proto.SerializeToString()), "run client/generate"


@pytest.mark.long
def test_idle_pings_get_no_goaway(cluster):
    """This speaks HTTP/2 itself, because a gRPC library would reconnect silently. A server's patience ends at the fourth ping."""
    settings, ping, goaway, ack = 4, 6, 7, 1
    with socket.create_connection((cluster.nodes[0].address, 9043), timeout=30) as connection, connection.makefile("rb") as frames:
        def send(kind, flags=0, payload=b""):
            connection.sendall(len(payload).to_bytes(3) + bytes([kind, flags, 0, 0, 0, 0]) + payload)

        connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        send(settings)
        for pause in (0, 6, 6, 6, 6):
            time.sleep(pause)
            send(ping, payload=bytes(8))
            kind = flags = None
            while (kind, flags) != (ping, ack):
                header = frames.read(9)
                assert header and header[3] != goaway, frames.read()
                kind, flags, payload = header[3], header[4], frames.read(int.from_bytes(header[:3]))
                if kind in (settings, ping) and flags != ack:
                    send(kind, ack, payload if kind == ping else b"")


@pytest.mark.long
def test_a_query_outlives_the_default_deadline(cluster, stub):
    store_blobs(stub, 4, [MIB] * 20)
    # The window stays small, so the node cannot send ahead.
    slow = connect(cluster.addresses[0], options=[("grpc.http2.bdp_probe", 0)])
    streams = [slow.Query(dict(query="SELECT v FROM one.blobs WHERE p = 4"), timeout=seconds) for seconds in (None, 2 * 86400)]
    time.sleep(11)
    assert [sum(response.rows.row_count for response in stream) for stream in streams] == [20, 20]


@pytest.mark.long
def test_generating_the_clients_again_changes_nothing(generated):
    for name in ("client/go/tholosv1", "client/python/tholos/v1"):
        subprocess.run(["diff", "-r", ROOT / name, generated / name], check=True)


@pytest.mark.long
def test_the_documented_commands_make_go_and_java_that_compile(generated):
    subprocess.run([ROOT / "deploy/install-dependencies", "protobuf-compiler-grpc-java-plugin", "libgrpc-java", "libprotobuf-java",
                    "libgeronimo-annotation-1.3-spec-java"], check=True)
    commands = "\n".join(re.findall(r"(?m)^    ((?:protoc |M=).*)", (ROOT / "docs/reference/grpc-api.md").read_text()))
    subprocess.run(["bash", "-euc", f"""
        PATH=$PWD/build/client-tools:$PATH PROTO=$PWD/proto
        mkdir app && cp client/go/go.* app && cd app && go mod edit -module example.com/app
        {commands}
        go build ./pb
        jars=$(printf %s: /usr/share/java/{{grpc-*,protobuf,guava,geronimo-annotation-1.3-spec}}.jar)
        javac -cp "$jars" tholos/v1/TholosGrpc.java tholos/v1/TholosOuterClass.java"""], cwd=generated, check=True)


def test_a_node_that_stops_for_an_error_serves_no_longer(cluster):
    """A wiped seed founds a cluster, and stops when a peer of the real one appears. That ruins the shared cluster, so this test is last."""
    seed, peer, orderly = cluster.nodes
    client = connect(orderly.address)  # A node without clients gives no notice.
    client.GetTopology({})
    orderly.stop()
    seed.kill()
    peer.kill()
    shutil.rmtree(seed.data)
    seed.start()
    client = connect(seed.address)
    client.GetTopology({}, timeout=60, wait_for_ready=True)
    peer.start()
    assert seed.wait() != 0
    peer.kill()
    assert [node for node in (seed, orderly) if "for one more second" in node.log()] == [orderly]

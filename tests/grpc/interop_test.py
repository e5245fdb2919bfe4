"""The cases of gRPC's interoperability tests that apply to our API, under their names, and the rest of what stock clients expect."""
import contextlib
import functools
import random
import socket
import ssl
import time
import uuid

import pytest
from google.protobuf.descriptor_pool import DescriptorPool
from google.protobuf.empty_pb2 import Empty
from google.protobuf.unknown_fields import UnknownFieldSet
from harness import PATIENCE_SECONDS, SEED, Cluster, eventually, http2, tool
from harness.grpc_api import api, grpc
from harness.stubs import Stub, rows_of

MIB = 1 << 20
LOCAL = "SELECT key FROM system.local"
PUT, GET = "INSERT INTO k.blobs (p, c, v) VALUES (?, ?, ?)", "SELECT v FROM k.blobs WHERE p = ? AND c = ?"
WATCH = dict(query="SELECT * FROM k.watched")
REQUEST_SIZES, RESPONSE_SIZES = [27182, 8, 1828, 45904], [31415, 9, 2653, 58979]
SERVING, NOT_SERVING, SERVICE_UNKNOWN = b"\x08\x01", b"\x08\x02", b"\x08\x03"
COMPRESSIONS = pytest.mark.parametrize("compression", [grpc.Compression.Gzip, grpc.Compression.Deflate], ids=["gzip", "deflate"])


@pytest.fixture(scope="module")
def shared():
    with Cluster(shards=3, memory="2GiB") as cluster:
        cluster.start(1)
        cluster.create_keyspace("k", 1)
        columns = "p int, c text, n bigint, s text, b blob, f boolean, d double, u uuid, t timestamp, h smallint, PRIMARY KEY (p, c)"
        cluster.cql(f"""CREATE TABLE k.blobs (p bigint, c int, v blob, PRIMARY KEY (p, c));
                        CREATE TABLE k.watched (p int PRIMARY KEY) WITH cdc = true;
                        CREATE TABLE k.prepared ({columns}); CREATE TABLE k.plain ({columns});
                        CREATE TABLE k.kinds (p int PRIMARY KEY, n bigint, s text)""")
        yield cluster.nodes[0]


@pytest.fixture
def stub(shared):
    with Stub(shared, [("grpc.max_receive_message_length", -1)]) as stub:
        yield stub


@pytest.fixture
def partition():
    """One of k.blobs that no other test uses."""
    return uuid.uuid4().int >> 65


def put(partition, row, blob):
    return dict(query=PUT, values=[dict(bigint=partition), dict(int=row), dict(blob=blob)])


def get(partition, row):
    return dict(query=GET, values=[dict(bigint=partition), dict(int=row)])


def stored(stub, partition):
    pages = stub.Query(dict(query=f"SELECT v FROM k.blobs WHERE p = {partition}"))
    return [blob for page in pages for (blob,) in rows_of(page)]


def text_field(number, text):
    return bytes([number << 3 | 2, len(text)]) + text.encode()


def fields(encoded, *path):
    """The values at a path of field numbers, in a message for which we have no class."""
    values = [each.data for each in UnknownFieldSet(Empty.FromString(encoded)) if each.field_number == path[0]]
    return [leaf for value in values for leaf in fields(value, *path[1:])] if path[1:] else values


def test_empty_unary(stub):
    assert len(stub.GetTopology({}).result().nodes) == 1
    assert stub.method("/tholos.v1.Tholos/Execute")(api.ExecuteRequest(**put(0, 0, b"")).SerializeToString()).result() == b""


@pytest.mark.parametrize("size", [271828, 314159, 12 * MIB])
def test_large_unary(stub, partition, size):
    blob = random.randbytes(size)
    stub.Execute(put(partition, 0, blob)).result()
    assert rows_of(stub.Execute(get(partition, 0)).result()) == [[blob]]


@pytest.mark.parametrize("size, code", [(20 * MIB, "OK"), (64 * MIB, "OK"), (64 * MIB + 1, "RESOURCE_EXHAUSTED")])
def test_a_request_may_have_64_mib(stub, size, code):
    """An unknown field fills it, because a write has a lower limit of its own."""
    head = api.ExecuteRequest(query=LOCAL).SerializeToString() + b"\xfa\x7f"
    rest = size - len(head) - 4
    request = head + bytes(rest >> shift & 0x7F | 0x80 * (shift < 21) for shift in (0, 7, 14, 21)) + bytes(rest)
    call = stub.method("/tholos.v1.Tholos/Execute")(request)
    assert (len(request), call.code().name) == (size, code), call.details()
    assert stub.rows(LOCAL) == [["local"]]


@COMPRESSIONS
def test_client_compressed_unary(stub, partition, compression):
    blobs = [bytes(271828), random.randbytes(MIB).hex().encode(), random.randbytes(1000), b""]  # The last two go uncompressed.
    for row, blob in enumerate(blobs):
        stub.Execute(put(partition, row, blob), compression=compression).result()
    assert stored(stub, partition) == blobs


@pytest.mark.parametrize("compression", [grpc.Compression.NoCompression, *COMPRESSIONS.args[1]], ids=["plain", "gzip", "deflate"])
def test_client_streaming_and_client_compressed_streaming(stub, partition, compression):
    blobs = [blob for size in REQUEST_SIZES for blob in (bytes(size), random.randbytes(size))]
    requests = [dict(calls=[dict(id=row, execute=put(partition, row, blob))]) for row, blob in enumerate(blobs)]
    answers = [answer for response in stub.Session(iter(requests), compression=compression) for answer in response.answers]
    assert sorted((answer.id, answer.WhichOneof("answer")) for answer in answers) == [(row, "execute") for row in range(len(blobs))]
    assert stored(stub, partition) == blobs


def test_an_unknown_compression_is_refused_with_the_known_ones(shared):
    with http2.Connection(shared.address) as raw:
        call = raw.call("Execute", http2.message(b"x", compressed=True), [("grpc-encoding", "snappy")])
        assert call.status == "UNIMPLEMENTED" and {"gzip", "deflate"} <= set(call.headers["grpc-accept-encoding"].split(", "))
        assert raw.call("Execute", http2.message(b"x", compressed=True)).status == "INTERNAL"


def test_server_streaming(stub, partition):
    blobs = [random.randbytes(size) for size in RESPONSE_SIZES]
    stub.Batch(dict(statements=[put(partition, row, blob) for row, blob in enumerate(blobs)])).result()
    pages = stub.Query(dict(query=f"SELECT v FROM k.blobs WHERE p = {partition}", page_size=1))
    assert [rows_of(page) for page in pages if page.rows.row_count] == [[[blob]] for blob in blobs]


def test_ping_pong(stub, partition):
    send, responses = stub.open_session()
    for row, size in enumerate(REQUEST_SIZES + RESPONSE_SIZES):
        blob = random.randbytes(size)
        for request, expected in ((put(partition, row, blob), []), (get(partition, row), [[blob]])):
            send(dict(calls=[dict(id=row, execute=request)]))
            (answer,) = next(responses).answers
            assert (answer.id, answer.WhichOneof("answer"), rows_of(answer.execute)) == (row, "execute", expected)
    send(None)
    assert list(responses) == []


def test_empty_stream(stub):
    assert list(stub.Session(iter([]))) == []


def test_cancel_after_begin_and_cancel_after_first_response(stub):
    for _ in range(20):
        (_, begun), (send, answered), watch = stub.open_session(), stub.open_session(), stub.Watch(WATCH)
        begun.cancel()
        send(dict(calls=[dict(execute=dict(query=LOCAL))]))
        for call in (answered, watch):
            next(call)
            call.cancel()
        assert [call.code().name for call in (begun, answered, watch)] == ["CANCELLED"] * 3
    assert stub.rows(LOCAL) == [["local"]]


def test_timeout_on_sleeping_server(stub):
    with pytest.raises(grpc.RpcError) as failure:
        list(stub.Watch(WATCH, timeout=0.2))
    assert failure.value.code().name == "DEADLINE_EXCEEDED"
    assert stub.open_session(timeout=0.001)[1].code().name == "DEADLINE_EXCEEDED"


def test_the_node_ends_a_call_at_its_deadline_if_the_client_does_not(shared):
    with http2.Connection(shared.address, [("grpc-timeout", "300m")]) as raw:
        began = time.monotonic()
        calls = [raw.begin("Watch", http2.message(api.WatchRequest(**WATCH))), raw.begin("Session", end=False),
                 raw.begin("Execute", end=False)]
        raw.read_until(lambda: any(call.ended for call in calls))
        assert time.monotonic() - began >= 0.3
        raw.read_until(lambda: all(call.ended for call in calls))
        assert time.monotonic() - began < 10
        assert [call.status for call in calls] == ["DEADLINE_EXCEEDED"] * 3 and calls[0].data


@pytest.mark.parametrize("text", ["test status message", "BMP ☺ and non-BMP 😈", "100% %41 +", "\t\nwhitespace\r\n"])
def test_status_code_and_message_and_special_status_message(stub, text):
    """The error quotes the name of the column. A Session has it in a protobuf message, without the percent-encoding of a trailer."""
    request = dict(query=f'SELECT "{text}" FROM k.blobs')
    (answer,) = stub.in_session(dict(execute=request))
    assert repr(text)[1:-1] in answer.error.message
    for call in (stub.Execute(request), stub.Query(request)):
        assert (call.code().name, call.details()) == ("INVALID_ARGUMENT", answer.error.message)
        status = api.RpcStatus.FromString(dict(call.trailing_metadata())["grpc-status-details-bin"])
        assert (status.code, status.message) == (answer.error.code, answer.error.message)
        assert [api.ErrorDetail.FromString(each.value) for each in status.details] == [answer.error.detail]


@pytest.mark.parametrize("path", ["/tholos.v1.Tholos/UnimplementedCall", "/grpc.testing.UnimplementedService/UnimplementedCall"])
def test_unimplemented_method_and_unimplemented_service(stub, path):
    for request in (b"", bytes(5 * MIB)):
        assert stub.method(path)(request).code().name == "UNIMPLEMENTED"
    assert stub.rows(LOCAL) == [["local"]]


def test_custom_metadata(stub):
    def calls(cluster):
        metadata = [("tholos-cluster-bin", cluster), ("x-grpc-test-echo-initial", "a"), ("x-grpc-test-echo-trailing-bin", b"\xab\xab\xab")]
        query = stub.Query(dict(query=LOCAL), metadata=metadata)
        with contextlib.suppress(grpc.RpcError):
            list(query)
        return stub.Execute(dict(query=LOCAL), metadata=metadata), query

    cluster_id = eventually(lambda: stub.GetTopology({}).result().cluster_id).encode()
    assert [dict(call.initial_metadata())["tholos-cluster-bin"] for call in calls(b"")] == [cluster_id] * 2
    assert [call.code().name for call in calls(cluster_id)] == ["OK"] * 2
    for call in calls(b"\xff\0other"):
        assert call.code().name == "RESOURCE_EXHAUSTED" and "another cluster" in call.details()
    for asked, allowed in (("2", {"2"}), ("3", {"0", "1", "2"}), ("-1", {"0", "1", "2"}), ("x", {"0", "1", "2"})):
        told = dict(stub.Session(iter([]), metadata=[("tholos-shard", asked), ("tholos-cluster-bin", b"")]).initial_metadata())
        assert told["tholos-shard"] in allowed and (told["tholos-shard-count"], told["tholos-cluster-bin"]) == ("3", cluster_id)


def test_concurrent_large_unary_beside_sessions_on_every_shard(stub, partition):
    blobs = [random.randbytes(size) for size in (*RESPONSE_SIZES, 314159)]
    for row, blob in enumerate(blobs):
        stub.Execute(put(partition + row, 0, blob)).result()
    sessions = [stub.open_session(metadata=[("tholos-shard", str(number % 3))]) for number in range(6)]
    unary = []
    for number in range(50):
        request = get(partition + number % 5, 0)
        unary += [stub.Execute(request), stub.Execute(request)]
        for send, _ in sessions:
            send(dict(calls=[dict(id=number, execute=request)]))
    for number, (send, responses) in enumerate(sessions):
        send(None)
        assert dict(responses.initial_metadata())["tholos-shard"] == str(number % 3)
        answers = sorted((answer.id, rows_of(answer.execute)) for response in responses for answer in response.answers)
        assert answers == [(each, [[blobs[each % 5]]]) for each in range(50)]
    assert [rows_of(call.result()) for call in unary] == [[[blobs[each // 2 % 5]]] for each in range(100)]


def test_health_check(stub):
    check = stub.method("/grpc.health.v1.Health/Check")
    assert [check(text_field(1, name)).result() for name in ("", "tholos.v1.Tholos", "tholos.v1.Admin")] == [SERVING] * 3
    assert check(text_field(1, "unknown")).code().name == "NOT_FOUND"


def test_a_stop_is_told_to_health_watches_and_then_by_goaway(node):
    with Stub(node) as stub, http2.Connection(node.address) as raw:
        watch = stub.method("/grpc.health.v1.Health/Watch", "unary_stream")
        *known, unknown = [watch(text_field(1, name)) for name in ("", "tholos.v1.Tholos", "unknown")]
        assert [next(each) for each in (*known, unknown)] == [SERVING, SERVING, SERVICE_UNKNOWN]
        last = raw.call("GetTopology", http2.message(b""))
        assert not unknown.done()
        node.process.terminate()
        assert [next(each) for each in known] == [NOT_SERVING] * 2
        raw.read_to_the_end()
        assert raw.goaways[-1:] == [(last.id, http2.NO_ERROR)]
        assert node.wait() == 0


@pytest.mark.parametrize("version", ["v1", "v1alpha"])
def test_reflection(stub, version):
    reflect = stub.method(f"/grpc.reflection.{version}.ServerReflection/ServerReflectionInfo", "stream_stream")

    def files(response):
        pool = DescriptorPool()
        for each in reversed(fields(response, 4, 1)):
            pool.AddSerializedFile(each)
        return pool

    requests = [text_field(7, ""), text_field(4, "no.such.Symbol"), text_field(4, "tholos.v1.Tholos.Execute")]
    listed, missing, method = responses = list(reflect(iter(requests)))
    assert [fields(response, 2) for response in responses] == [[request] for request in requests]
    assert fields(missing, 7, 1) == [grpc.StatusCode.NOT_FOUND.value[0]]
    services = [name.decode() for name in fields(listed, 6, 1, 1)]
    assert {"tholos.v1.Tholos", "tholos.v1.Admin", "grpc.health.v1.Health"} <= set(services)
    for name, response in zip(services, reflect(text_field(4, name) for name in services), strict=True):
        assert files(response).FindServiceByName(name).methods
    described = files(method).FindServiceByName("tholos.v1.Tholos")
    assert list(described.methods_by_name) == list(api.DESCRIPTOR.services_by_name["Tholos"].methods_by_name)
    (by_name,) = reflect(iter([text_field(3, described.file.name)]))
    assert fields(by_name, 4, 1) == fields(method, 4, 1)


def test_keepalive_pings_are_echoed_with_and_without_a_call(shared):
    with http2.Connection(shared.address) as raw:
        for _ in range(2):
            assert [raw.ping(bytes([number]) * 8) for number in range(10)] == [bytes([number]) * 8 for number in range(10)]
            raw.begin("Session", end=False)
        assert not raw.goaways


def test_the_unix_socket(shared, partition):
    with Stub(f"unix:{shared.socket}") as stub:
        blob = random.randbytes(3 * MIB)
        assert not stub.in_session(dict(execute=put(partition, 0, blob)))[0].HasField("error")
        assert stored(stub, partition) == [blob]


def test_tls_with_alpn(cluster):
    node, certificates = cluster.add(), cluster.directory / "tls"
    tool("certificates", "authority", cluster.directory / "authority")
    tool("certificates", "node", cluster.directory / "authority", node.address, "--out", certificates)
    node.configure(certificates=certificates)
    cluster.start()
    with Stub(node, tls=grpc.ssl_channel_credentials((certificates / "ca.crt").read_bytes())) as stub:
        stub.rows("CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        stub.rows("CREATE TABLE k.blobs (p bigint, c int, v blob, PRIMARY KEY (p, c))")
        stub.Execute(put(0, 0, blob := random.randbytes(3 * MIB))).result()
        assert stored(stub, 0) == [blob]
    context = ssl.create_default_context(cafile=certificates / "ca.crt")
    context.set_alpn_protocols(["http/1.1", "h2"])
    with context.wrap_socket(socket.create_connection((node.address, 9043), PATIENCE_SECONDS), server_hostname=node.address) as secured:
        assert secured.selected_alpn_protocol() == "h2"
    with Stub(node) as plaintext:
        assert plaintext.Execute(dict(query=LOCAL)).code().name == "UNAVAILABLE"


def outcomes(stub, method, request):
    """The code and message of a call of its own, and of one in a Session."""
    call, (answer,) = getattr(stub, method)(request), stub.in_session({method.lower(): request})
    return [(call.code().value[0], call.details()), (answer.error.code, answer.error.message)]


# Most have as many bytes as the right kind, so only the kind tells that they are wrong.
@pytest.mark.parametrize("position, wrong", [(0, dict(float=1)), (0, dict(text="abcd")), (0, dict(date=1)), (0, dict(bigint=1 << 31)),
                                             (1, dict(double=1)), (1, dict(timestamp=1)), (1, dict(blob=bytes(8))), (1, dict(varint=b"\x01" * 9)),
                                             (2, dict(blob=b"a")), (2, dict(boolean=True)), (2, dict(list={}))], ids=str)
def test_a_value_of_the_wrong_kind_fails_alike_when_prepared(stub, position, wrong):
    insert, select = "INSERT INTO k.kinds (p, n, s) VALUES (?, ?, ?)", "SELECT * FROM k.kinds WHERE p = ?"
    right = [dict(int=1), dict(bigint=1), dict(text="a")]
    values = [wrong if at == position else value for at, value in enumerate(right)]

    def attempts(statement):
        write, batched = dict(statement(insert), values=values), dict(statement(insert), values=right)
        return [*outcomes(stub, "Execute", write), *outcomes(stub, "Batch", dict(statements=[batched, write])),
                *(outcomes(stub, "Execute", dict(statement(select), values=[wrong])) if position == 0 else [])]

    expected = attempts(lambda text: dict(query=text))
    assert {code for code, _ in expected} == {grpc.StatusCode.INVALID_ARGUMENT.value[0]}, expected
    assert attempts(lambda text: dict(prepared_id=stub.Prepare(dict(query=text)).result().id)) == expected
    assert stub.rows("SELECT * FROM k.kinds") == []


def test_an_integer_of_another_kind_is_converted_when_prepared(stub):
    prepared = stub.Prepare(dict(query="INSERT INTO k.kinds (p, n, s) VALUES (?, ?, ?)")).result().id
    request = dict(prepared_id=prepared, values=[dict(bigint=-7), dict(int=-8), dict(text="a")])
    assert {code for code, _ in outcomes(stub, "Execute", request)} == {0}
    assert stub.rows("SELECT * FROM k.kinds") == [[-7, -8, "a"]]
    stub.rows("DELETE FROM k.kinds WHERE p = -7")


def random_values(chance):
    """For each column of k.prepared and k.plain, a typed value and its literal."""
    def number(kind, bits):
        value = chance.choice([0, -1, -(1 << bits), (1 << bits) - 1, chance.randrange(-(1 << bits), 1 << bits)])
        return {kind: value}, str(value)

    def text(value):
        return dict(text=value), "'" + value.replace("'", "''") + "'"

    key, blob, flag = chance.randrange(-2, 2), chance.randbytes(chance.choice([0, 4, 200])), chance.random() < 0.5
    real, unique = chance.uniform(-1e9, 1e9), uuid.UUID(int=chance.getrandbits(128), version=4)
    regular = dict(n=number("bigint", 63), s=text("".join(chance.choices("a'ü😈", k=chance.randrange(5)))), t=number("timestamp", 40),
                   b=(dict(blob=blob), "0x" + blob.hex()), f=(dict(boolean=flag), str(flag)), d=(dict(double=real), repr(real)),
                   u=(dict(uuid=unique.bytes), str(unique)), h=number("smallint", 15))
    return dict(p=(dict(int=key), str(key)), c=text(chance.choice(["", "a", "ü"])),
                **{name: value if chance.random() < 0.8 else ({}, "null") for name, value in regular.items()})


def test_prepared_statements_with_typed_values_match_their_text(stub):
    chance, row = random.Random(SEED), "WHERE p = :p AND c = :c"
    writes = ["INSERT INTO {} (p, c, n, s, b, f, d, u, t, h) VALUES (:p, :c, :n, :s, :b, :f, :d, :u, :t, :h)"] * 3 + [
        f"UPDATE {{}} SET s = :s, n = :n {row}", f"UPDATE {{}} SET h = :h, b = :b, d = :d {row}", f"DELETE u, t FROM {{}} {row}",
        f"DELETE FROM {{}} {row}"]
    reads = [f"SELECT * FROM {{}} {row}", f"SELECT h, s, c FROM {{}} {row}", "SELECT * FROM {} WHERE p = :p"]
    prepare = functools.cache(lambda text: stub.Prepare(dict(query=text.format("k.prepared"))).result())

    def both_forms(text):
        values, plain = random_values(chance), text.format("k.plain")
        for name, (_, literal) in values.items():
            plain = plain.replace(f":{name}", literal)
        return dict(prepared_id=prepare(text).id, values=[values[each.name][0] for each in prepare(text).parameters]), dict(query=plain)

    def run(method, request):
        if chance.random() < 0.5:
            return rows_of(getattr(stub, method)(request).result())
        (answer,) = stub.in_session({method.lower(): request}, metadata=[("tholos-shard", str(chance.randrange(3)))])
        assert not answer.HasField("error"), request
        return rows_of(answer.execute)

    for step in range(1, 101):
        forms = zip(*(both_forms(chance.choice(writes)) for _ in range(chance.choice([1, 1, 3]))), strict=True)
        for first, *more in forms:
            method, request = ("Batch", dict(statements=[first, *more], kind=step % 2)) if more else ("Execute", first)
            run(method, dict(request, timestamp=step))
        prepared, plain = both_forms(chance.choice(reads))
        assert run("Execute", prepared) == run("Execute", plain), (step, plain)
    assert stub.rows("SELECT * FROM k.prepared") == stub.rows("SELECT * FROM k.plain") != []

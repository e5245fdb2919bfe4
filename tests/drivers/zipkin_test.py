"""An unmodified Zipkin server stores traces in three real nodes, and finds them by tag, annotation and duration.

Unless THOLOS_ZIPKIN_JAR names the server, Maven fetches it into build/drivers/.
"""

import json
import os
import subprocess
import time
import urllib.parse
import urllib.request

import pytest
from harness import ROOT, Cluster, eventually

pytestmark = pytest.mark.long

VERSION = "3.5.1"
ZIPKIN_PORT = 9411
TRACES = range(1, 61)

# Each search, and which traces it must find.
SEARCHES = [
    ({"annotationQuery": "error"}, lambda n: n % 5 == 0),
    ({"annotationQuery": "http.path"}, lambda n: True),
    ({"annotationQuery": "http.path=/api/1"}, lambda n: n % 12 == 1),
    ({"annotationQuery": "http.path=/api"}, lambda n: False),
    ({"annotationQuery": "cache miss"}, lambda n: n % 3 == 0),
    ({"annotationQuery": "cache"}, lambda n: False),
    ({"annotationQuery": "error and cache miss"}, lambda n: n % 15 == 0),
    ({"annotationQuery": "error=timed out", "serviceName": "shop-0"}, lambda n: n % 10 == 0),
    ({"serviceName": "shop-1", "minDuration": 50_000}, lambda n: n % 2 == 1 and n >= 50),
]
# Requests go to the server of this test, whatever proxy the environment names.
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def fetch_jar():
    jar = ROOT / f"build/drivers/zipkin-server-{VERSION}-exec.jar"
    if not jar.exists():
        subprocess.run(["mvn", "-q", "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy",
                        f"-Dartifact=io.zipkin:zipkin-server:{VERSION}:jar:exec", f"-DoutputDirectory={jar.parent}"], check=True)
    return jar


def start_zipkin(cluster, host):
    environment = os.environ | {"STORAGE_TYPE": "cassandra3", "CASSANDRA_CONTACT_POINTS": cluster.addresses[0],
                                "CASSANDRA_LOCAL_DC": "datacenter1", "QUERY_PORT": str(ZIPKIN_PORT)}
    command = ["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-jar", os.environ.get("THOLOS_ZIPKIN_JAR") or fetch_jar(),
               f"--armeria.ports[0].ip={host}", f"--armeria.ports[0].port={ZIPKIN_PORT}", "--armeria.ports[0].protocols[0]=http"]
    process = cluster.enter_context(subprocess.Popen(command, stdin=subprocess.DEVNULL, env=environment))  # A failure shows its output.
    cluster.callback(process.kill)


def call(host, path, body=None):
    request = urllib.request.Request(f"http://{host}:{ZIPKIN_PORT}{path}", body and json.dumps(body).encode(),
                                     {"Content-Type": "application/json"})
    with HTTP.open(request, timeout=60) as response:
        return json.loads(response.read() or "null")


def span(n, start_micros):
    tags = {"http.path": f"/api/{n % 12}"} | ({"error": "timed out"} if n % 5 == 0 else {})
    annotations = [{"timestamp": start_micros + 1, "value": "cache miss"}] if n % 3 == 0 else []
    return {"traceId": f"{n:016x}", "id": f"{n:016x}", "name": "get", "timestamp": start_micros, "duration": 1000 * n,
            "localEndpoint": {"serviceName": f"shop-{n % 2}"}, "tags": tags, "annotations": annotations}


def search(host, parameters):
    traces = call(host, "/api/v2/traces?" + urllib.parse.urlencode(parameters | {"limit": 100}))
    return sorted(int(trace[0]["traceId"], 16) for trace in traces)


@pytest.fixture(scope="module")
def cluster():
    with Cluster(memory="512MiB") as cluster:
        cluster.start(3)
        yield cluster


@pytest.fixture(scope="module")
def zipkin(cluster):
    """The address of a server that has stored the traces."""
    host = cluster.network.new_address()
    start_zipkin(cluster, host)
    eventually(lambda: call(host, "/health")["status"] == "UP", despite=OSError)
    now_micros = int(time.time() - 60) * 1_000_000
    call(host, "/api/v2/spans", [span(n, now_micros + 1000 * n) for n in TRACES])
    eventually(lambda: len(search(host, {})) == len(TRACES), despite=OSError)
    return host


@pytest.fixture(scope="module")
def flushed(cluster, zipkin):
    for node in cluster.nodes:
        cluster.tool("flush", "zipkin2.span", on=node)


each_search = pytest.mark.parametrize(("parameters", "holds"), SEARCHES, ids=[urllib.parse.urlencode(each) for each, _ in SEARCHES])


@each_search
def test_a_search_in_memtables(zipkin, parameters, holds):
    assert search(zipkin, parameters) == [n for n in TRACES if holds(n)]


@each_search
def test_a_search_in_sstables(zipkin, flushed, parameters, holds):
    assert search(zipkin, parameters) == [n for n in TRACES if holds(n)]

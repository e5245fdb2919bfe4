"""lossy.py ADDRESS NODE: poses as a cluster of one node. It passes calls on, and fails the gRPC call after a write's first attempt."""
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import grpc
from tholos.v1 import tholos_pb2 as api
from tholos.v1 import tholos_pb2_grpc as services

ADDRESS, NODE = (f"{host}:9043" for host in sys.argv[1:])
node = services.TholosStub(grpc.insecure_channel(NODE, [("grpc.enable_http_proxy", 0)]))
timestamps = {0}  # Only writes have another, which all their attempts share.


def get_topology(_request, _context):
    real = node.GetTopology(api.TopologyRequest())
    own = next(each for each in real.nodes if each.host_id == real.host_id)
    return api.Topology(cluster_name=real.cluster_name, cluster_id=real.cluster_id, host_id=real.host_id, version=b"1",
                        nodes=[api.TopologyNode(host_id=real.host_id, address=ADDRESS, datacenter=own.datacenter, up=True)])


def lose_first_attempts(attempts, context):
    if new := attempts - timestamps:
        timestamps.update(new)
        context.abort(grpc.StatusCode.UNAVAILABLE, "the answer is lost")


def session(requests, context):
    context.send_initial_metadata([("tholos-shard", "0")])
    for request in requests:
        responses = list(node.Session(iter([request])))
        lose_first_attempts({call.execute.timestamp or call.batch.timestamp for call in request.calls}, context)
        yield from responses


# A new cluster protects writes only after it has raised its format level. Until then, clients rightly do not send them again.
for text in ("CREATE KEYSPACE lossy WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
             "CREATE TABLE lossy.t (k int PRIMARY KEY, n counter)"):
    node.Execute(api.ExecuteRequest(query=text), timeout=60)
while not node.Prepare(api.PrepareRequest(query="UPDATE lossy.t SET n = n + 1 WHERE k = 0")).applies_once or not get_topology(None, None).cluster_id:
    time.sleep(0.05)

servicer, server = services.TholosServicer(), grpc.server(ThreadPoolExecutor(32))
servicer.GetTopology, servicer.Session = get_topology, session
services.add_TholosServicer_to_server(servicer, server)
server.add_insecure_port(ADDRESS)
server.start()
for _ in sys.stdin:
    print("ok", flush=True)

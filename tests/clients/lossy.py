"""lossy.py ADDRESS NODE: poses as a cluster of one node. It passes calls on, and breaks the stream after a write's first attempt."""
import sys
from concurrent.futures import ThreadPoolExecutor

import grpc
from tholos.v1 import tholos_pb2 as api
from tholos.v1 import tholos_pb2_grpc as services

ADDRESS, NODE = (f"{host}:9043" for host in sys.argv[1:])
node = services.TholosStub(grpc.insecure_channel(NODE, [("grpc.enable_http_proxy", 0)]))
timestamps = {0}  # Only writes have another, which all their attempts share.


def get_topology(_request, _context):
    real = node.GetTopology(api.TopologyRequest())
    return api.Topology(cluster_name=real.cluster_name, host_id=real.host_id, version=b"1",
                        nodes=[api.TopologyNode(host_id=real.host_id, address=ADDRESS, datacenter="lossy", up=True)])


def session(requests, context):
    context.send_initial_metadata([("tholos-shard", "0")])
    for request in requests:
        responses = list(node.Session(iter([request])))
        if new := {call.execute.timestamp or call.batch.timestamp for call in request.calls} - timestamps:
            timestamps.update(new)
            context.abort(grpc.StatusCode.UNAVAILABLE, "the answer is lost")
        yield from responses


servicer, server = services.TholosServicer(), grpc.server(ThreadPoolExecutor(32))
servicer.GetTopology, servicer.Session = get_topology, session
services.add_TholosServicer_to_server(servicer, server)
server.add_insecure_port(ADDRESS)
server.start()
for _ in sys.stdin:
    print("ok", flush=True)

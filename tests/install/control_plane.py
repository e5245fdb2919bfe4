"""A real Kubernetes control plane inside the namespaces of pod_network.py, and a stand-in for the kubelet and the provisioner."""

import base64
import itertools
import json
import os
import secrets
import signal
import ssl
import subprocess
import threading
import time
import traceback
import urllib.error
import urllib.request

from harness import eventually
from pod_network import GATEWAY, PROGRAMS, WORK, must, run, volume
from pod_nodes import start_pod

CONTROLLERS = "statefulset,job,disruption,serviceaccount,garbagecollector,namespace,persistentvolume-binder"


class ControlPlane:
    """etcd, the API server, the controllers and the scheduler."""

    def __init__(self):
        self.directory, self.token, self.programs = WORK / "plane", secrets.token_hex(16), {}
        at = self.directory
        must(PROGRAMS / "tholos", "certificates", "authority", at)
        must(PROGRAMS / "tholos", "certificates", "node", at, GATEWAY, "--out", at)
        must("openssl", "genrsa", "-out", at / "accounts.key", 2048)
        self.authority = (at / "ca.crt").read_text()
        (at / "tokens").write_text(f"{self.token},admin,1,system:masters\n")
        (at / "config").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "clusters": [{"name": "test", "cluster": {"server": f"https://{GATEWAY}", "certificate-authority": str(at / "ca.crt")}}]}))
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(at), "KUBECONFIG": str(at / "config")}
        self.opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=ssl.create_default_context(cadata=self.authority)))
        self.start("etcd", f"--data-dir={at}/etcd")
        self.start("kube-apiserver", "--etcd-servers=http://localhost:2379", f"--bind-address={GATEWAY}", "--secure-port=443",
                   f"--advertise-address={GATEWAY}", "--endpoint-reconciler-type=none", f"--tls-cert-file={at}/node.crt",
                   f"--tls-private-key-file={at}/node.key", f"--token-auth-file={at}/tokens", "--authorization-mode=RBAC",
                   f"--service-account-issuer=https://{GATEWAY}", f"--service-account-key-file={at}/accounts.key",
                   f"--service-account-signing-key-file={at}/accounts.key", "--disable-admission-plugins=TaintNodesByCondition")
        eventually(self.is_ready)
        alone = [f"--kubeconfig={at}/config", "--leader-elect=false", "--secure-port=0"]
        self.start("kube-controller-manager", *alone, f"--controllers={CONTROLLERS}")
        self.start("kube-scheduler", *alone)

    def start(self, *command):
        with (self.directory / f"{command[0]}.log").open("w") as log:
            self.programs[command[0]] = subprocess.Popen(command, env=self.environment, stdout=log, stderr=log)

    def is_ready(self):
        for name, process in self.programs.items():
            assert process.poll() is None, (self.directory / f"{name}.log").read_text()[-2000:]
        return run("curl", "--fail", "--noproxy", "*", "--cacert", self.directory / "ca.crt", f"https://{GATEWAY}/readyz").returncode == 0

    def call(self, method, path, body=None):
        """Returns None for an object that is not there."""
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        request = urllib.request.Request(f"https://{GATEWAY}{path}", None if body is None else json.dumps(body).encode(),
                                         {"Authorization": f"Bearer {self.token}", "Content-Type": kind}, method=method)
        try:
            with self.opener.open(request, timeout=30) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            assert error.code == 404, f"{method} {path}: {error.read()}"
            return None

    def items(self, path):
        return self.call("GET", path)["items"]

    def add_machine(self, name, labels, taints=()):
        room = {"cpu": "64", "memory": "1Ti", "pods": "100"}
        self.call("POST", "/api/v1/nodes", {"metadata": {"name": name, "labels": {"kubernetes.io/hostname": name, **labels}},
                                            "spec": {"taints": list(taints)}, "status": {"capacity": room, "allocatable": room}})


class Pod:
    def __init__(self, item):
        self.item, self.name, self.namespace = item, item["metadata"]["name"], item["metadata"]["namespace"]
        self.path = f"/api/v1/namespaces/{self.namespace}/pods/{self.name}"
        self.is_job = item["spec"]["restartPolicy"] == "Never"
        self.container = self.status = None
        self.terminating = False

    def runs(self):
        return self.container is not None and self.container.process.poll() is None


class Kubelet:
    """Runs the pods of jobs, and all pods of the namespaces in `with_nodes`. Other pods are ready without a process."""

    def __init__(self, plane, dns):
        self.plane, self.dns = plane, dns
        self.with_nodes = set()
        self.held = set()  # Pods of these names get no process.
        self.pods, self.volumes, self.provided = {}, {}, set()
        self.early_stops = []  # the pods that got SIGTERM while another of their namespace was missing
        self.addresses = (f"10.77.0.{number}" for number in itertools.cycle(range(10, 250)))
        threading.Thread(target=self.serve, daemon=True).start()

    def pod(self, namespace, name):
        return self.pods.get((namespace, name))

    def serve(self):
        while True:
            try:
                self.provide_volumes()
                for item in self.plane.items("/api/v1/pods"):
                    if "nodeName" in item["spec"]:
                        self.tend(item)
            except (AssertionError, OSError):
                traceback.print_exc()
            time.sleep(0.3)

    def provide_volumes(self):
        for claim in self.plane.items("/api/v1/persistentvolumeclaims"):
            about, spec = claim["metadata"], claim["spec"]
            if about["uid"] not in self.provided:
                self.provided.add(about["uid"])
                self.plane.call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": about["uid"]}, "spec": {
                    "capacity": spec["resources"]["requests"], "accessModes": spec["accessModes"],
                    "storageClassName": spec.get("storageClassName", ""), "csi": {"driver": "test", "volumeHandle": about["uid"]},
                    "claimRef": {key: about[key] for key in ("namespace", "name", "uid")}}})

    def tend(self, item):
        key = item["metadata"]["namespace"], item["metadata"]["name"]
        if key not in self.pods or self.pods[key].item["metadata"]["uid"] != item["metadata"]["uid"]:
            self.pods[key] = Pod(item)
        pod = self.pods[key]
        if pod.terminating:
            return
        if "deletionTimestamp" in item["metadata"]:
            pod.terminating = True
            threading.Thread(target=self.terminate, args=(pod,), daemon=True).start()
            return
        is_real = pod.is_job or pod.namespace in self.with_nodes
        if is_real and pod.name not in self.held and not (pod.container if pod.is_job else pod.runs()):
            self.start(pod)
        if pod.is_job and not pod.runs():
            status = {"phase": "Failed" if pod.container.process.returncode else "Succeeded"}
        else:
            ready = not is_real or (not pod.is_job and pod.runs() and pod.container.is_ready())
            status = {"phase": "Running",
                      "conditions": [{"type": "Ready", "status": str(ready), "lastTransitionTime": "2026-01-01T00:00:00Z"}]}
        if status != pod.status:
            self.plane.call("PATCH", pod.path + "/status", {"status": status})
            pod.status = status

    def start(self, pod):
        spec, within = pod.item["spec"], f"/api/v1/namespaces/{pod.namespace}"

        def secret_named(name):
            return {key: base64.b64decode(value).decode()
                    for key, value in self.plane.call("GET", f"{within}/secrets/{name}")["data"].items()}

        token = self.plane.call("POST", f"{within}/serviceaccounts/{spec['serviceAccountName']}/token", {"spec": {}})["status"]["token"]
        account = {"token": token, "namespace": pod.namespace, "ca.crt": self.plane.authority}
        data = self.volumes.setdefault((pod.namespace, pod.name), volume())
        pod.container = start_pod(pod.name, next(self.addresses), spec, secret_named, account, data, pod.item["metadata"]["uid"])
        self.dns.names[f"{pod.name}.{spec.get('subdomain')}.{pod.namespace}.svc"] = pod.container.address

    def terminate(self, pod):
        if pod.runs():
            pod.container.execute(*pod.item["spec"]["containers"][0]["lifecycle"]["preStop"]["exec"]["command"])
            # A pod that waits for its own turn closes its native port for a moment.
            others = [each for each in list(self.pods.values()) if each.namespace == pod.namespace and each is not pod]
            if not all(each.runs() and (each.terminating or each.container.is_ready()) for each in others):
                self.early_stops.append(pod.name)
            pod.container.stop(signal.SIGTERM)
        self.plane.call("DELETE", pod.path, {"gracePeriodSeconds": 0})

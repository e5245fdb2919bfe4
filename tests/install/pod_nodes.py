"""Starts a node from a pod's specification, and asks it about its cluster and its rows."""

import os
import re

from harness import eventually
from pod_network import GATEWAY, Container, volume

SOCKET = "/var/lib/tholos/tholos.sock"
ROWS = 200


def start_pod(name, address, pod, secret_named, account, data, uid):
    """`account` has the files of the service account, and `data` is the directory of the claim."""
    spec = pod["containers"][0]
    fields = {"metadata.name": name, "metadata.uid": uid, "status.podIP": address, "spec.nodeName": pod.get("nodeName")}
    environment = {"KUBERNETES_SERVICE_HOST": GATEWAY, "KUBERNETES_SERVICE_PORT": "443"}
    for variable in spec.get("env", []):
        source = variable.get("valueFrom", {})
        if secret := source.get("secretKeyRef"):
            environment[variable["name"]] = secret_named(secret["name"])[secret["key"]]
        elif field := source.get("fieldRef"):
            environment[variable["name"]] = fields[field["fieldPath"]]
        else:
            environment[variable["name"]] = variable["value"]
    sources = {"data": data}
    for each in pod["volumes"]:
        if secret := each.get("secret"):
            sources[each["name"]] = volume(secret_named(secret["secretName"]))
            for file in sources[each["name"]].iterdir():
                assert not secret["defaultMode"] & 0o007, f"all users can read {file.name}"
                file.chmod(secret["defaultMode"])
                os.chown(file, 0, pod["securityContext"]["fsGroup"])
    mounts = {each["mountPath"]: sources[each["name"]] for each in spec["volumeMounts"] if each["name"] in sources}
    mounts["/var/run/secrets/kubernetes.io/serviceaccount"] = volume(account)
    command = [re.sub(r"\$\$|\$\((\w+)\)", lambda found: environment.get(found[1], found[0]) if found[1] else "$", each)
               for each in spec["command"] + spec["args"]]
    return Container(name, address, command, environment, mounts)


def cql(container, statement):
    done = container.execute("tholos", "--host", SOCKET, "cql", "-e", "CONSISTENCY ALL; " + statement)
    assert done.returncode == 0, done.stdout
    return done.stdout


def states(container):
    status = container.execute("tholos", "--host", SOCKET, "status").stdout
    return re.findall(r"^([UD][NJLM]) ", status, re.MULTILINE)


def await_cluster(containers):
    containers = list(containers)
    eventually(lambda: all(each.is_ready() and states(each) == ["UN"] * len(containers) for each in containers))


def load(container, factor):
    cql(container, f"CREATE KEYSPACE k WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {factor}}};"
                   "CREATE TABLE k.t (id int PRIMARY KEY);" +
                   "".join(f"INSERT INTO k.t (id) VALUES ({number});" for number in range(ROWS)))


def has_all_rows(container):
    return re.search(rf"\b{ROWS}\b", cql(container, "SELECT count(*) FROM k.t"))

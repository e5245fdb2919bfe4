"""A real node keeps its master key in a real Vault, and then in moto's KMS. It also backs up to moto's S3.

Vault comes from conda-forge, unless `vault` is installed, and moto from PyPI. Both hold their keys in memory, so the node reaches them
through a relay, and an outage closes the relay's port. moto checks no credentials, so its wrong token is a ciphertext of an unknown key.
"""
import base64
import contextlib
import http
import json
import os
import random
import re
import shutil
import socket
import subprocess
import sys
import threading
import urllib.error
import urllib.request
from pathlib import Path
from unittest import mock

import pytest
from backup import mock_s3
from encryption import decrypt
from encryption.keyed_cluster import KeyedCluster, contents, key_ids, marker, markers_in
from harness import ROOT, eventually
from harness.s3 import use_s3

pytestmark = pytest.mark.long
VAULT_PORT, MOTO_PORT = 8200, 5000
TOKEN, WRONG_TOKEN = "root-token-of-the-test", "wrong-token-of-the-test"


class Relay:
    """Passes connections from a port of `address` to the same port of `target`."""

    def __init__(self, address, target, port):
        self.address, self.target, self.port = address, target, port
        self.sockets = []
        self.open()

    def open(self):
        listener = socket.create_server((self.address, self.port))
        self.sockets = [listener]
        threading.Thread(target=self._accept, args=(listener,), daemon=True).start()

    def close(self):
        for each in self.sockets:
            with contextlib.suppress(OSError), each:
                each.shutdown(socket.SHUT_RDWR)

    @contextlib.contextmanager
    def closed(self):
        self.close()
        try:
            yield
        finally:
            self.open()

    def _accept(self, listener):
        with contextlib.suppress(OSError):
            while True:
                pair = listener.accept()[0], socket.create_connection((self.target, self.port))
                self.sockets += pair
                for ends in (pair, pair[::-1]):
                    threading.Thread(target=self._copy, args=ends, daemon=True).start()

    @staticmethod
    def _copy(source, target):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)


class Standby(mock_s3.MockServer):
    """Redirects as a standby of Vault does that forwards no requests. A development server has no standby."""

    def __init__(self, address, active_url):
        self.redirects, self.active_url = 0, active_url
        super().__init__(address)

    def respond(self, call):
        self.redirects += 1
        return 307, b"", ("Location", self.active_url + call.path)


class KeyServer:
    """A server, and a cluster of one node that keeps its key there. Both end with the cluster.

    A subclass has a `name`, a `port`, the options of create-key as `source`, and as `key_name` how its key begins in the key file.
    """

    def __init__(self, cluster):
        self.cluster, self.node, self.key, self.master_keys = cluster, cluster.nodes[0], cluster.key, set()
        self.address = cluster.network.new_address()
        self.url = f"http://{self.address}:{self.port}"
        self.relay = Relay(cluster.network.new_address(), self.address, self.port)
        cluster.callback(self.relay.close)
        with open(cluster.directory / "server.log", "ab") as log:
            process = cluster.enter_context(subprocess.Popen(self.install(), stdout=log, stderr=log, cwd=cluster.directory))
        cluster.callback(process.kill)
        eventually(lambda: process.poll() is not None or self.is_ready())
        assert process.poll() is None, (cluster.directory / "server.log").read_text()
        self.set_up()
        cluster.enter_context(use_s3(f"http://{self.address}:{MOTO_PORT}"))
        relay = f"http://{self.relay.address}"
        cluster.enter_context(mock.patch.dict(
            os.environ, {name: value for name, value in os.environ.items() if not name.startswith("VAULT_")}, clear=True, VAULT_TOKEN=TOKEN,
            VAULT_ADDR=f"{relay}:{VAULT_PORT}", AWS_ENDPOINT_URL_KMS=f"{relay}:{MOTO_PORT}", AWS_EC2_METADATA_DISABLED="true"))

    def request(self, method, path, body, headers):
        call = urllib.request.Request(f"{self.url}/{path}", body, headers, method=method)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(call, timeout=120) as response:
            return response.read()

    def ciphertexts(self):
        return [line.split()[2] for line in self.key.read_text().splitlines() if line and not line.startswith("#")]

    def open_keys(self):
        """Has the server decrypt the key file, without Tholos."""
        keys = {bytes.fromhex(key_id): self.unwrap(data) for key_id, data in zip(key_ids(self.key), self.ciphertexts(), strict=True)}
        self.master_keys |= set(keys.values())
        return keys


class Vault(KeyServer):
    name, port, source = "vault", VAULT_PORT, ("--vault", "transit/tholos")
    key_name = "transit/tholos "

    def call(self, path, **fields):
        return json.loads(self.request("POST", f"v1/{path}", json.dumps(fields).encode(), {"X-Vault-Token": TOKEN}) or "{}")

    def install(self):
        program = shutil.which("vault") or ROOT / "build/vault/bin/vault"
        if not Path(program).exists():
            subprocess.run(["micromamba", "create", "-q", "-y", "-p", ROOT / "build/vault", "-c", "conda-forge", "vault"], check=True)
        return [program, "server", "-dev", "-dev-no-store-token", f"-dev-root-token-id={TOKEN}",
                f"-dev-listen-address={self.address}:{self.port}"]

    def is_ready(self):
        """It listens before it has its root token."""
        return "Root Token:" in (self.cluster.directory / "server.log").read_text()

    def set_up(self):
        self.call("sys/mounts/transit", type="transit")

    def token_for(self, operation, **lifetime):
        self.call(f"sys/policies/acl/{operation}", policy=f'path "transit/{operation}/tholos" {{ capabilities = ["update"] }}')
        return self.call("auth/token/create", policies=[operation], **lifetime)["auth"]["client_token"]

    def has_expired(self, token):
        try:
            self.call("auth/token/lookup", token=token)
        except urllib.error.HTTPError as error:
            return error.code == http.HTTPStatus.FORBIDDEN
        return False

    def unwrap(self, ciphertext):
        return base64.b64decode(self.call("transit/decrypt/tholos", ciphertext=ciphertext)["data"]["plaintext"])

    def rotate_own_key(self):
        self.call("transit/keys/tholos/rotate")


class Kms(KeyServer):
    name, port, source = "kms", MOTO_PORT, ("--kms", "alias/tholos")
    key_name = "arn:aws:kms:us-east-1:"

    def aws(self, service, method, path, body=None, **headers):
        """moto takes the service from the signature's scope, and does not check the signature."""
        scope = f"AWS4-HMAC-SHA256 Credential=test/20270101/us-east-1/{service}/aws4_request, SignedHeaders=host, Signature=0"
        return self.request(method, path, body, {"Authorization": scope, **headers})

    def call(self, action, **fields):
        headers = {"X-Amz-Target": f"TrentService.{action}", "Content-Type": "application/x-amz-json-1.1"}
        return json.loads(self.aws("kms", "POST", "", json.dumps(fields).encode(), **headers) or "{}")

    def install(self):
        venv = ROOT / "build/moto"
        if not (venv / "bin/moto_server").exists():
            subprocess.run([sys.executable, "-m", "venv", venv], check=True)
            subprocess.run([venv / "bin/pip", "install", "-q", "moto[s3]", "flask", "flask-cors"], check=True)
        return [venv / "bin/moto_server", "--host", self.address, "--port", str(self.port)]

    def is_ready(self):
        with socket.socket() as probe:
            return probe.connect_ex((self.address, self.port)) == 0

    def set_up(self):
        self.call("CreateAlias", AliasName="alias/tholos", TargetKeyId=self.call("CreateKey")["KeyMetadata"]["KeyId"])

    def unwrap(self, ciphertext):
        return base64.b64decode(self.call("Decrypt", CiphertextBlob=ciphertext)["Plaintext"])

    def rotate_own_key(self):
        """KMS rotates a key's material unseen, so this points the alias at a new key."""
        self.call("DeleteAlias", AliasName="alias/tholos")
        self.set_up()


def write_and_back_up(server, name):
    server.cluster.cql(f"INSERT INTO k.t (k, v) VALUES ('{name}', '{marker('secret', name)}')")
    server.cluster.tool("backup", "create", "--location", server.cluster.location)


def assert_no_secret_in_any_output(server):
    cluster = server.cluster
    cluster.run("doctor", "--bundle", cluster.directory / "bundle.tar.gz")
    cluster.tool("settings")
    server.node.stop()
    secrets = [text.encode() for text in (TOKEN, WRONG_TOKEN, mock_s3.SECRET)]
    secrets += [form for key in server.master_keys for form in (key, key.hex().encode(), base64.b64encode(key))]
    assert len(server.master_keys) == 2
    places = {"the tool's output": "".join(cluster.printed).encode(), "the log": server.node.log().encode(),
              "the bundle": subprocess.check_output(["tar", "-xzOf", cluster.directory / "bundle.tar.gz"]),
              "the key file": server.key.read_bytes(), **dict(contents(server.node.data, cluster.location))}
    assert not (leaks := [place for place, data in places.items() if any(secret in data for secret in secrets)]), leaks


@pytest.fixture(scope="class")
def server(request):
    with KeyedCluster(1) as cluster:
        yield request.cls.kind(cluster)


class FirstSteps:
    def test_a_node_starts_and_takes_a_backup(self, server):
        cluster = server.cluster
        cluster.tool("encryption", "create-key", server.key, *server.source)
        assert f" {server.name}:{server.key_name}" in server.key.read_text()
        server.node.configure(master_key=server.key)
        cluster.start()
        cluster.create_keyspace("k", 1)
        write_and_back_up(server, "first")
        cluster.tool("backup", "verify", "--location", cluster.location, "--master-key", server.key)
        keys, files = server.open_keys(), [stored for _, stored in contents(server.node.data)]
        assert any(markers_in(decrypt.decrypt_file(keys, stored), "secret") for stored in files)
        assert not any(markers_in(stored, "secret") for _, stored in contents(server.node.data, cluster.location))

    def test_only_a_start_and_a_new_key_need_the_server(self, server):
        cluster, before = server.cluster, server.key.read_text()
        with server.relay.closed():
            write_and_back_up(server, "outage")
            cluster.tool("backup", "restore", "k.t", "--as", "k.copy", "--location", cluster.location)
            assert len(cluster.rows("k.copy")) == 2
            cluster.refused("encryption", "rotate-key", server.key)
            assert server.key.read_text() == before
            cluster.refused("encryption", "create-key", cluster.directory / "other.key", *server.source)
            assert not (cluster.directory / "other.key").exists()
            server.node.stop()
            said = cluster.refused_start(server.node, server.key)
        cluster.start()
        assert server.relay.address in said and key_ids(server.key)[0] in said, said
        assert len(cluster.rows("k.t")) == 2

    def test_a_node_takes_a_new_key_once_the_server_is_back(self, server):
        cluster, (old,) = server.cluster, key_ids(server.key)
        rotated = Path(shutil.copy(server.key, cluster.directory / "rotated.key"))
        cluster.tool("encryption", "rotate-key", rotated)
        (new,) = set(key_ids(rotated)) - {old}
        with server.relay.closed():
            rotated.rename(server.key)
            assert server.relay.address in cluster.reported("next_start_fails", "critical")["evidence"]
            write_and_back_up(server, "waiting")
        cluster.wait_for_key(new)
        cluster.gone("next_start_fails")
        cluster.tool("encryption", "rewrite")
        assert old not in cluster.tool("encryption", "status")
        write_and_back_up(server, "rotated")

    def test_a_rewrap_keeps_the_keys(self, server):
        cluster, keys, before = server.cluster, server.open_keys(), server.ciphertexts()
        server.rotate_own_key()
        cluster.tool("encryption", "rotate-key", server.key, "--rewrap-only")
        if isinstance(server, Vault):
            server.call("transit/keys/tholos/config", min_decryption_version=2)
        assert list(server.open_keys().items()) == list(keys.items()) and not set(server.ciphertexts()) & set(before)
        server.node.stop()
        cluster.start()
        assert len(cluster.rows("k.t")) == 4
        cluster.tool("backup", "verify", "--location", cluster.location, "--master-key", server.key)


@pytest.mark.story
class TestVault(FirstSteps):
    kind = Vault

    def test_a_wrong_token_is_refused_and_a_node_needs_only_to_decrypt(self, server):
        cluster, before = server.cluster, server.key.read_text()
        assert "permission denied" in cluster.refused("encryption", "rotate-key", server.key, VAULT_TOKEN=WRONG_TOKEN)
        token = server.token_for("decrypt")
        assert "permission denied" in cluster.refused("encryption", "rotate-key", server.key, VAULT_TOKEN=token)
        assert server.key.read_text() == before
        server.node.stop()
        assert "permission denied" in cluster.refused_start(server.node, server.key, VAULT_TOKEN=WRONG_TOKEN)
        (cluster.directory / "token").write_text(token + "\n")
        server.node.env = {"VAULT_TOKEN": "", "VAULT_TOKEN_FILE": cluster.directory / "token"}
        cluster.start()
        assert not any(token in text for text in (*cluster.printed, server.node.log()))

    def test_a_node_follows_the_redirect_of_a_standby(self, server):
        standby = Standby(server.relay.address, server.url)
        server.node.stop()
        server.node.env = {"VAULT_ADDR": standby.url}
        server.cluster.start()
        assert standby.redirects and len(server.cluster.rows("k.t")) == 4

    def test_a_token_is_renewed_or_its_end_is_announced(self, server):
        """It takes three nodes for `can-stop` to say yes."""
        with KeyedCluster(3, master_key=server.key, shards=1) as cluster:
            periodic, *ending = cluster.nodes
            lifetimes = {"period": "20s"}, {"ttl": "60s", "renewable": False}, {"ttl": "20s", "explicit_max_ttl": "60s"}
            for node, lifetime in zip(cluster.nodes, lifetimes, strict=True):
                node.env = {"VAULT_TOKEN": server.token_for("decrypt", **lifetime)}
            unrenewed = server.token_for("decrypt", period="20s")
            cluster.start()
            eventually(lambda: server.has_expired(unrenewed))
            for node in ending:
                cluster.reported("key_server_token_ends", subject=node.address)
                cluster.tool("can-stop", node.address, "--wait")
                assert not server.has_expired(node.env["VAULT_TOKEN"])
            for node in ending:
                eventually(lambda node=node: server.has_expired(node.env["VAULT_TOKEN"]))
                assert "permission denied" in cluster.refused("can-stop", node.address)
                assert "permission denied" in cluster.reported("next_start_fails", "critical", node.address)["evidence"]
            assert not [finding for finding in cluster.findings()
                        if finding["check"] in {"key_server_token_ends", "next_start_fails"} and periodic.address in finding["subject"]]
            cluster.tool("can-stop", periodic.address, "--wait")
            periodic.stop()
            cluster.start()
            ending[0].stop()
            assert "permission denied" in cluster.refused_start(ending[0], server.key, **ending[0].env)

    def test_no_output_has_a_key_or_a_token(self, server):
        assert_no_secret_in_any_output(server)


@pytest.mark.story
class TestKms(FirstSteps):
    kind = Kms

    def test_a_ciphertext_that_the_server_rejects_is_refused(self, server):
        foreign = Path(shutil.copy(server.key, server.cluster.directory / "foreign.key"))
        foreign.write_text(foreign.read_text().replace(server.ciphertexts()[0], base64.b64encode(b"0" * 100).decode()))
        server.node.stop()
        said = server.cluster.refused_start(server.node, foreign)
        server.cluster.start()
        assert key_ids(foreign)[0] in said and "KMS" in said, said

    def test_a_key_in_another_region_is_found_by_its_arn(self, server):
        """moto keeps the keys of each region apart."""
        moved = Path(shutil.copy(server.key, server.cluster.directory / "moved.key"))
        moved.write_text(moved.read_text().replace("us-east-1", "eu-central-1"))
        server.node.stop()
        assert "KMS" in server.cluster.refused_start(server.node, moved)
        server.node.env = {"AWS_REGION": "eu-central-1"}
        server.cluster.start()
        assert len(server.cluster.rows("k.t")) == 4

    def test_a_multipart_object_in_s3_is_verified_and_restored(self, server):
        cluster, at, generator = server.cluster, ("--location", "s3://bucket/shop"), random.Random(1)
        server.aws("s3", "PUT", "bucket")
        # Each of the two shards gets about 25 MB.
        cluster.load("k, v", (f"{number},{marker('secret', 'large')}{generator.randbytes(10_000).hex()}" for number in range(2500)))
        cluster.tool("flush", "k.t")
        cluster.tool("compact", "k.t")
        cluster.tool("backup", "create", "k.t", *at)
        listing = server.aws("s3", "GET", "bucket?list-type=2").decode()
        size, name, tag = max((int(size), name, tag) for name, tag, size in
                              re.findall(r"<Key>(.*?)</Key>.*?<ETag>(.*?)</ETag>.*?<Size>(\d+)</Size>", listing, re.DOTALL))
        assert size > 16 * 2**20 and "-" in tag, listing
        stored = server.aws("s3", "GET", f"bucket/{name}")
        assert not markers_in(stored, "secret")
        assert "large" in markers_in(decrypt.decrypt_object(server.open_keys(), name.removeprefix("shop/"), stored), "secret")
        assert "All checksums are right" in cluster.tool("backup", "verify", *at, "--master-key", server.key, warnings=True)
        cluster.tool("backup", "restore", "k.t", "--as", "k.restored", *at)
        assert cluster.rows("k.restored") == cluster.rows("k.t")

    def test_no_output_has_a_key_or_a_token(self, server):
        assert_no_secret_in_any_output(server)

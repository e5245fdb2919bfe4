"""A real node backs up to a mock of S3 that pages, throttles and breaks off."""
import collections
import contextlib
import datetime
import functools
import os
import re
import ssl
import subprocess
import time

import harness
import pytest
from backup.mock_identity import MockIdentity
from backup.mock_s3 import KEY_ID, SECRET, MockS3, error
from harness import Cluster, Network, eventually
from harness.digest import digest
from harness.s3 import use_s3

AT = ("--location", "s3://bucket/some/prefix")
tool = functools.partial(harness.tool, warnings=True)  # A secret must not be in a warning either.


class ClusterWithWarnings(Cluster):
    tool = functools.partialmethod(Cluster.tool, warnings=True)


@contextlib.contextmanager
def one_node(env):
    with ClusterWithWarnings(shards=1) as cluster:
        cluster.add().env = env
        cluster.start()
        cluster.create_keyspace("k", 1)
        yield cluster


@pytest.fixture(scope="module")
def server():
    with Network() as network:
        server = MockS3(network.new_address())
        with use_s3(server.url):
            yield server


@pytest.fixture(autouse=True)
def s3(server):
    server.fault, server.region, server.versioning = lambda *_: None, "us-east-1", False
    return server


@pytest.fixture(scope="module")
def cluster(server, tmp_path_factory):
    with one_node({}) as cluster:
        fill(cluster, tmp_path_factory.mktemp("rows"))
        yield cluster


def fill(cluster, directory):
    with open(directory / "rows.csv", "w") as rows:
        rows.write("k,v\n")
        rows.writelines(f"{key},0x{os.urandom(50_000).hex()}\n" for key in range(400))
    cluster.cql("CREATE TABLE k.t (k int PRIMARY KEY, v blob);"
                + "".join(f"CREATE TABLE k.s{n} (k int PRIMARY KEY); INSERT INTO k.s{n} (k) VALUES (1);" for n in range(3)))
    cluster.tool("load", "--table", "k.t", directory / "rows.csv")
    (directory / "rows.csv").unlink()
    cluster.tool("flush")
    cluster.tool("compact", "k.t")


def comes_back(cluster):
    cluster.tool("backup", "restore", "k.t", "--as", "k.back", *AT)
    assert digest(cluster, "k.back") == digest(cluster, "k.t")
    assert digest(cluster, "k.back")[0] == 400
    cluster.cql("DROP TABLE k.back")


def assert_no_leak(secrets, said, cluster, s3):
    files = [path.read_bytes() for path in cluster.directory.rglob("*") if path.is_file() and "commitlog" not in path.parts]
    for contents in (said.encode(), *files, *list(s3.objects.values())):
        assert not any(secret.encode() in contents for secret in secrets)


@pytest.mark.story
class TestThreeBackupsInOneLocation:
    def test_large_files_go_in_parts_and_listings_have_pages(self, cluster, s3):
        cluster.tool("backup", "create", *AT)
        assert s3.multipart_objects > 0 and not s3.uploads
        assert "of which 0 bytes were sent" in cluster.tool("backup", "create", *AT)
        assert len(s3.objects) > 4 and all(key.startswith("some/prefix/") for key in s3.objects)
        assert "All checksums are right: 2 backups" in tool("backup", "verify", *AT)
        comes_back(cluster)

    def test_every_kind_of_request_is_repeated_after_every_kind_of_failure(self, cluster, s3):
        faults = [error(503, "SlowDown"), "hang up", error(500, "InternalError"), "hang up afterwards"]
        seen = collections.Counter()

        def fault(method, key, query):
            kind = method, bool(key), tuple(sorted(query))
            seen[kind] += 1
            if (method, "uploadId" in query, seen[kind]) == ("POST", True, 1):
                return error(200, "InternalError")
            return faults[seen[kind] - 1] if seen[kind] <= len(faults) else None

        s3.fault = fault
        cluster.tool("backup", "create", "--full", *AT)
        comes_back(cluster)
        assert len(seen) >= 7, seen

    def test_prune_keeps_the_newest_backup_whole_and_aborts_abandoned_uploads(self, cluster, s3):
        ids = re.findall(r"^(\d{8}T\S+)", tool("backup", "list", *AT), re.MULTILINE)
        assert len(ids) == 3 and s3.uploads
        before = sum(map(len, s3.objects.values()))
        tool("backup", "prune", *ids[:2], *AT)
        assert s3.later_pages > 0 and not s3.uploads
        assert sum(map(len, s3.objects.values())) < 0.6 * before
        assert "All checksums are right: 1 backup," in tool("backup", "verify", *AT)

    def test_a_damaged_or_missing_object_is_named_and_nothing_is_restored(self, cluster, s3):
        key = max(s3.objects, key=lambda key: len(s3.objects[key]))
        whole = s3.objects.pop(key)
        middle = len(whole) // 2
        for damaged in (None, whole[:middle] + bytes([whole[middle] ^ 1]) + whole[middle + 1:], whole[:middle]):
            if damaged is not None:
                s3.objects[key] = damaged
            assert key in tool("backup", "verify", *AT, code=1)
            assert key in cluster.tool("backup", "restore", "k", "--as", "other", *AT, code=1)
            assert "other" not in cluster.cql("SELECT keyspace_name FROM system_schema.keyspaces")
        s3.objects[key] = whole


def test_refusals_name_their_cause_at_once(cluster, s3):
    assert "NoSuchBucket" in cluster.tool("backup", "create", "--location", "s3://another", code=1)
    assert "no S3 credentials" in tool("backup", "list", *AT, code=1,
                                       env={"AWS_ACCESS_KEY_ID": "", "AWS_SHARED_CREDENTIALS_FILE": "/dev/null"})
    s3.fault = lambda *_: error(301, "PermanentRedirect")
    assert "AWS_REGION" in cluster.tool("backup", "create", *AT, code=1)


def test_errors_show_the_message_of_the_server(cluster, s3):
    assert "SignatureDoesNotMatch" in tool("backup", "list", *AT, code=1, env={"AWS_SECRET_ACCESS_KEY": "wrong"})
    s3.fault = lambda *_: error(400, "KMS.DisabledException", "The key &quot;backups&quot;\nis disabled")
    assert 'KMS.DisabledException: The key "backups" is disabled' in cluster.tool("backup", "create", *AT, code=1)


def test_a_bucket_in_another_region_is_followed(cluster, s3):
    at = ("--location", "s3://bucket/abroad")
    s3.region = "eu-central-1"
    cluster.tool("backup", "create", "k.s0", *at)
    assert "All checksums are right: 1 backup," in tool("backup", "verify", *at, env={"AWS_REGION": "eu-west-1"})
    cluster.tool("backup", "restore", "k.s0", "--as", "k.abroad", *at)
    assert digest(cluster, "k.abroad")[0] == 1


def test_prune_removes_the_versions_or_says_how_many_stay(cluster, s3):
    at = ("--location", "s3://bucket/versioned")
    s3.versioning = True

    def back_up():
        cluster.tool("backup", "create", "k.s0", "--full", *at)
        return re.findall(r"^(\d{8}T\S+)", tool("backup", "list", *at), re.MULTILINE)[-1]

    def readable():
        """The versions of removed objects, but for the markers of running backups, which have no rows."""
        return {key for (key, _), contents in s3.versions.items() if contents is not None and "/pending/" not in key} - s3.objects.keys()

    old = back_up()
    pruned = {key for key, _ in s3.versions if "/data/" in key or "/backups/" in key}
    assert any("/data/" in key for key in pruned)
    # The versions of one object then need a second page.
    for key in [*pruned] * 2:
        s3.store(key, s3.objects[key])
    new = back_up()
    tool("backup", "prune", old, *at)
    assert not pruned & {key for key, _ in s3.versions} and not readable(), s3.versions.keys()
    assert "All checksums are right: 1 backup," in tool("backup", "verify", *at)

    for denied in ("versionId", "versions"):
        old, new, before = new, back_up(), readable()
        s3.fault = lambda _, __, query, denied=denied: error(403, "AccessDenied") if denied in query else None
        said = tool("backup", "prune", old, *at, code=1)
        assert "AccessDenied" in said and f"versions of {len(readable() - before)} removed objects" in said, said
        assert "All checksums are right: 1 backup," in tool("backup", "verify", *at)


def test_archived_objects_are_sent_again(cluster, s3):
    at = ("--location", "s3://bucket/archive")
    cluster.tool("backup", "create", "k.s0", *at)
    for storage_class, archived in (("GLACIER_IR", False), ("INTELLIGENT_TIERING", False), ("INTELLIGENT_TIERING", True),
                                    ("GLACIER", True), ("DEEP_ARCHIVE", True)):
        keys = {key for key in s3.objects if key.startswith("archive/data/")} - s3.archived
        s3.storage_classes.update(dict.fromkeys(keys, storage_class))
        s3.archived.update(keys if archived else ())
        assert ("of which 0 bytes were sent" in cluster.tool("backup", "create", "k.s0", *at)) != archived, storage_class
    cluster.tool("backup", "restore", "k.s0", "--as", "k.thawed", *at)
    assert digest(cluster, "k.thawed")[0] == 1
    assert "retrieve it in S3" in tool("backup", "verify", *at, code=1)


def test_the_latest_time_without_shipped_logs_is_that_of_the_backup(cluster):
    cluster.tool("backup", "create", "--full", *AT)
    said = cluster.tool("backup", "restore", "k.t", "--as", "k.latest", "--at", "latest", *AT)
    assert "no complete logs" in said and digest(cluster, "k.latest") == digest(cluster, "k.t")


def test_slips_of_the_hand_are_refused(cluster):
    assert "--as: it is empty" in cluster.tool("backup", "restore", "k.t", "--as", "", *AT, code=2)
    assert "s3://" in cluster.tool("backup", "create", "--location", "s3:/bucket/x", code=1)
    assert "there is no directory" in cluster.tool("backup", "create", "--location", cluster.directory / "typo", code=1)
    assert not (cluster.directory / "typo").exists()


def test_logs_are_not_shipped_into_the_files_of_the_node(cluster):
    own = cluster.nodes[0].data / "backup"
    own.mkdir(exist_ok=True)
    assert "keeps its own files" in cluster.tool("backup", "schedule", "--ship-logs", "1s", "--location", own, code=1)
    assert str(own) not in cluster.tool("backup", "schedule")


def test_log_shipping_has_no_gap_after_idle_restarts_and_shows_its_errors(cluster, s3):
    cluster.tool("backup", "schedule", "--ship-logs", "1s", *AT)
    eventually(lambda: "Can be restored" in tool("backup", "list", *AT))
    cluster.cql("CREATE TABLE k.late (k int PRIMARY KEY)")
    for _ in range(3):
        cluster.nodes[0].stop()
        cluster.start()
    cluster.cql("INSERT INTO k.late (k) VALUES (1)")
    cluster.tool("backup", "restore", "k.late", "--as", "k.then", "--at", datetime.datetime.now(datetime.UTC).isoformat())
    assert digest(cluster, "k.then")[0] == 1
    assert "does not ship" not in cluster.nodes[0].log()
    s3.fault = lambda *_: error(403, "AccessDenied")
    eventually(lambda: "CANNOT SHIP" in cluster.tool("status"))
    cluster.tool("backup", "schedule", "--off")


def test_credentials_reach_no_message_and_no_file(cluster, s3):
    s3.fault = lambda *_: error(403, "SignatureDoesNotMatch", f"{KEY_ID} {SECRET}")
    said = cluster.tool("backup", "create", *AT, code=1)
    assert "SignatureDoesNotMatch" in said
    said += cluster.tool("backup", "schedule", "--location", f"s3://{KEY_ID}:{SECRET}@bucket", code=1)
    s3.fault = lambda *_: None
    said += cluster.tool("backup", "schedule", *AT) + cluster.tool("backup", "status")
    cluster.nodes[0].kill()
    assert_no_leak((KEY_ID, SECRET), said, cluster, s3)


def renews_its_credentials(cluster, s3, identity):
    """Only the test expires credentials in S3, so a slow machine changes no outcome."""
    said = cluster.tool("backup", "create", "k.s0", *AT)
    issued = len(identity.issued)
    said += cluster.tool("backup", "create", "k.s0", *AT)
    assert len(identity.issued) == issued > 0, "valid credentials are reused"

    identity.rotate_token()
    identity.lifetime_seconds = 0.5
    s3.expired.update(identity.issued)
    said += cluster.tool("backup", "create", "k.s0", *AT)

    time.sleep(identity.lifetime_seconds)
    identity.rotate_token()
    identity.lifetime_seconds = 3600
    issued = len(identity.issued)
    said += cluster.tool("backup", "create", "k.s0", *AT)
    assert s3.last_key_id in identity.issued[issued:], "the node renews them without a refusal from S3"

    s3.fault = lambda *_: error(403, "AccessDenied", f"{s3.last_key_id} {s3.credentials[s3.last_key_id]}")
    said += cluster.tool("backup", "create", *AT, code=1) + cluster.tool("backup", "status")
    assert "AccessDenied" in said
    cluster.nodes[0].kill()
    assert_no_leak(identity.secrets, said, cluster, s3)


def test_a_pod_identity_backs_up_with_aes256(network, tmp_path):
    s3 = MockS3(network.new_address(), keys_per_page=1000)
    s3.encryption = "AES256", None
    identity = MockIdentity(s3, tmp_path / "token")
    with one_node({**identity.pod, "AWS_S3_SERVER_SIDE_ENCRYPTION": "AES256"}) as cluster:
        cluster.cql("CREATE TABLE k.s0 (k int PRIMARY KEY); INSERT INTO k.s0 (k) VALUES (1)")
        renews_its_credentials(cluster, s3, identity)


def test_a_web_identity_backs_up_to_a_virtual_host_over_https_with_a_kms_key(tmp_path):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=mock",
                    "-addext", "subjectAltName=DNS:bucket.localhost", "-keyout", tmp_path / "s3.key", "-out", tmp_path / "s3.crt"],
                   check=True, capture_output=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(tmp_path / "s3.crt", tmp_path / "s3.key")
    s3 = MockS3("127.0.0.1", tls, keys_per_page=1000)     # libcurl resolves all names under localhost to this address.
    s3.virtual_hosts, s3.region, s3.encryption = True, "eu-west-1", ("aws:kms", "arn:aws:kms:eu-west-1:111122223333:key/backups")
    identity = MockIdentity(s3, tmp_path / "token")
    env = {**identity.web, "AWS_ENDPOINT_URL": f"https://localhost:{s3.server_port}", "AWS_S3_ADDRESSING_STYLE": "virtual",
           "AWS_CA_BUNDLE": str(tmp_path / "s3.crt"), "AWS_REGION": s3.region, "AWS_S3_SSE_KMS_KEY_ID": s3.encryption[1]}
    for untrusted in ({"AWS_CA_BUNDLE": ""}, {"AWS_S3_ADDRESSING_STYLE": "path"}):
        assert "certificate" in tool("backup", "list", *AT, code=1, env={**env, **untrusted})
    with one_node(env) as cluster:
        fill(cluster, tmp_path)
        cluster.tool("backup", "create", *AT)
        assert s3.multipart_objects > 0
        assert "All checksums are right" in tool("backup", "verify", *AT, env=env)
        renews_its_credentials(cluster, s3, identity)


def test_a_refused_identity_names_the_cause_and_no_secret(network, tmp_path):
    identity = MockIdentity(MockS3(network.new_address()), tmp_path / "token")

    def refused(cause, env, **changes):
        said = tool("backup", "list", *AT, code=1, env={**env, **changes})
        assert cause in said and not any(secret in said for secret in identity.secrets), said

    refused("Not authorized to perform", identity.web, AWS_ROLE_ARN="arn:aws:iam::111122223333:role/other")
    refused("needs AWS_ROLE_ARN", identity.web, AWS_ROLE_ARN="")
    for env, cause in ((identity.web, "InvalidIdentityToken: Unknown token"), (identity.pod, "agent answered 400")):
        identity.rotate_token()
        identity.faults = [(503, b""), None]
        assert "no backups" in tool("backup", "list", *AT, env=env)
        identity.faults = [(200, b'{"SecretAccessKey": "' + identity.new_secret().encode())]
        refused("no valid credentials", env)
        identity.token_file.write_text(identity.new_secret())
        refused(cause, env)
        identity.token_file.unlink()
        refused("_TOKEN_FILE names is empty or cannot be read", env)

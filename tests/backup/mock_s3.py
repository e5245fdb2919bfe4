"""An S3 server in memory that enforces Amazon's limits, and misbehaves in the ways that its documentation describes."""
import base64
import collections
import hashlib
import hmac
import re
import threading
import time
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, quote, unquote, urlsplit

KEY_ID, SECRET = "tholostestkey", "secret-of-the-backup-tests"
PART_BYTES_MIN = 5 << 20
ENCRYPTION_HEADERS = ("x-amz-server-side-encryption", "x-amz-server-side-encryption-aws-kms-key-id")
AUTHORIZATION = re.compile(r"AWS4-HMAC-SHA256 Credential=([^/]+)/([^,]+), ?SignedHeaders=([^,]+), ?Signature=(\w+)")

Request = collections.namedtuple("Request", "method path query headers body")


def error(status, code, message=""):
    return status, f"<Error><Code>{code}</Code><Message>{message}</Message></Error>".encode()


def signature_of(request, secret, scope, names):
    """Signature version 4. Like S3, it encodes and sorts the decoded request itself, whatever the client has sent."""
    query = "&".join(f"{quote(name, safe='')}={quote(value, safe='')}" for name, value in sorted(request.query.items()))
    headers = "".join(f"{name}:{' '.join(request.headers.get(name, '').split())}\n" for name in sorted(names))
    canonical = "\n".join((request.method, quote(request.path), query, headers, ";".join(sorted(names)),
                           request.headers.get("x-amz-content-sha256", "")))
    text = f"AWS4-HMAC-SHA256\n{request.headers['x-amz-date']}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}"
    key = f"AWS4{secret}".encode()
    for step in (*scope.split("/"), text):
        key = hmac.digest(key, step.encode(), "sha256")
    return key.hex()


class MockServer(ThreadingHTTPServer):
    """Calls `respond(request)` for one request at a time. That returns a status, a body and any headers, or None to hang up."""
    request_queue_size = 64

    def __init__(self, address, tls=None):
        super().__init__((address, 0), Handler)
        self.tls = tls
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        self.url = f"{'https' if tls else 'http'}://{address}:{self.server_port}"
        self.lock = threading.Lock()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, request, client_address):
        """Clients are killed while they are connected."""


class MockS3(MockServer):
    """One bucket, named `bucket`. It verifies every signature, and demands checksums as a bucket with Object Lock does.

    `fault(method, key, query)` returns an answer, "hang up", "hang up afterwards", or None for the right answer.
    """

    def __init__(self, address, tls=None, keys_per_page=2):
        self.keys_per_page = keys_per_page
        self.region = "us-east-1"
        self.virtual_hosts = False
        self.encryption = None, None                    # the ENCRYPTION_HEADERS that the bucket's policy demands
        self.credentials = {KEY_ID: (SECRET, None)}     # the secret and the session token of each key id
        self.expired, self.last_key_id = set(), None
        self.objects, self.uploads = {}, {}
        self.versioning, self.versions = False, {}      # by key and version id, the contents, or None for a delete marker
        self.storage_classes, self.archived = {}, set()
        self.fault = lambda *_: None
        self.later_pages = self.multipart_objects = 0
        super().__init__(address, tls)

    def respond(self, request):
        bucket, _, key = request.path[1:].partition("/")
        if self.virtual_hosts:
            bucket, key = request.headers["host"].partition(".")[0], request.path[1:]
        if bucket != "bucket":
            return error(404, "NoSuchBucket", "The specified bucket does not exist")
        fault = (self.check_signature(request) or self.check_body(request) or self.check_encryption(request)
                 or self.fault(request.method, key, request.query))
        answer = fault
        if fault in (None, "hang up afterwards"):
            answer = self.answer(request.method, key, request.query, request.body, request.headers["range"])
        return None if isinstance(fault, str) else answer

    def check_signature(self, request):
        found = AUTHORIZATION.fullmatch(request.headers.get("authorization", ""))
        if not found or found[2] != f"{request.headers.get('x-amz-date', '')[:8]}/{self.region}/s3/aws4_request":
            return (*error(400, "AuthorizationHeaderMalformed", f"The authorization header is malformed; expecting '{self.region}'"),
                    ("x-amz-bucket-region", self.region))
        key_id, scope, names = found[1], found[2], found[3].split(";")
        secret, token = self.credentials.get(key_id, (None, None))
        if secret is None or token != request.headers["x-amz-security-token"]:
            return error(403, "InvalidAccessKeyId")
        if any(name not in names for name in map(str.lower, request.headers) if name.startswith(("host", "content-md5", "x-amz-"))):
            return error(403, "AccessDenied", "There were headers present in the request which were not signed")
        if found[4] != signature_of(request, secret, scope, names):
            return error(403, "SignatureDoesNotMatch")
        self.last_key_id = key_id
        return error(400, "ExpiredToken", "The provided token has expired.") if key_id in self.expired else None

    def check_body(self, request):
        sha256, md5 = request.headers["x-amz-content-sha256"], request.headers["content-md5"]
        if not (self.tls and sha256 == "UNSIGNED-PAYLOAD") and sha256 != hashlib.sha256(request.body).hexdigest():
            return error(400, "XAmzContentSHA256Mismatch")
        if md5 is None and request.method == "PUT":
            return error(400, "InvalidRequest", "Content-MD5 is required for requests with Object Lock parameters")
        return None if md5 in (None, base64.b64encode(hashlib.md5(request.body).digest()).decode()) else error(400, "BadDigest")

    def check_encryption(self, request):
        named = tuple(request.headers[name] for name in ENCRYPTION_HEADERS)
        if request.method in ("PUT", "POST") and "uploadId" not in request.query:
            return None if named == self.encryption else error(403, "AccessDenied", "The bucket's policy demands another encryption")
        return error(400, "InvalidArgument", "The encryption header is not supported for this operation") if any(named) else None

    def store(self, key, contents):
        self.objects[key] = contents
        self.storage_classes.pop(key, None)
        self.archived.discard(key)
        self.add_version(key, contents)

    def add_version(self, key, contents):
        if self.versioning:
            self.versions[key, f"{time.monotonic_ns():020}+/="] = contents

    def delete(self, key, version):
        if version is None:
            self.objects.pop(key, None)
            self.add_version(key, None)
            return (204, b"", ("x-amz-delete-marker", "true")) if self.versioning else (204, b"")
        self.versions.pop((key, version), None)
        # The newest version that is left becomes the object.
        self.objects.pop(key, None)
        left = [contents for (name, _), contents in self.versions.items() if name == key]
        if left and left[-1] is not None:
            self.objects[key] = left[-1]
        return 204, b""

    def answer(self, method, key, query, body, wanted_range):
        if not key:
            return (self.list_uploads if "uploads" in query else self.list_versions if "versions" in query else self.list_objects)(query)
        if "uploads" in query:
            upload = f"{uuid.uuid4()}+/="
            self.uploads[upload] = key, {}
            return 200, f"<InitiateMultipartUploadResult><UploadId>{upload}</UploadId></InitiateMultipartUploadResult>".encode()
        if "uploadId" in query:
            return self.continue_upload(method, query, body)
        if method == "PUT":
            self.store(key, body)
            return 200, b""
        if method == "DELETE":
            return self.delete(key, query.get("versionId"))
        if key not in self.objects:
            return error(404, "NoSuchKey")
        if key in self.archived:
            return error(403, "InvalidObjectState", "The operation is not valid for the object's storage class")
        first, last = map(int, wanted_range.removeprefix("bytes=").split("-"))
        return (206, self.objects[key][first:last + 1]) if first < len(self.objects[key]) else error(416, "InvalidRange")

    def list_objects(self, query):
        after = query.get("continuation-token", "").removeprefix("+/= ")
        self.later_pages += bool(after)
        keys = sorted(key for key in self.objects if key.startswith(query["prefix"]) and key > after)
        page = "".join(f"<Contents><Key>{key}</Key><Size>{len(self.objects[key])}</Size>"
                       f"<StorageClass>{self.storage_classes.get(key, 'STANDARD')}</StorageClass></Contents>"
                       for key in keys[:self.keys_per_page])
        if len(keys) > self.keys_per_page:
            page += f"<IsTruncated>true</IsTruncated><NextContinuationToken>+/= {keys[self.keys_per_page - 1]}</NextContinuationToken>"
        return 200, f"<ListBucketResult>{page}</ListBucketResult>".encode()

    def list_versions(self, query):
        after = query.get("key-marker", ""), query.get("version-id-marker", "")
        names = sorted(name for name in self.versions if name[0].startswith(query["prefix"]) and name > after)
        page = ""
        for key, version in names[:self.keys_per_page]:
            kind = "DeleteMarker" if self.versions[key, version] is None else "Version"
            page += f"<{kind}><Key>{key}</Key><VersionId>{version}</VersionId></{kind}>"
        if len(names) > self.keys_per_page:
            page += f"<IsTruncated>true</IsTruncated><NextKeyMarker>{key}</NextKeyMarker>"
            page += f"<NextVersionIdMarker>{version}</NextVersionIdMarker>"
        return 200, f"<ListVersionsResult>{page}</ListVersionsResult>".encode()

    def list_uploads(self, query):
        page = "".join(f"<Upload><Key>{key}</Key><UploadId>{upload}</UploadId></Upload>"
                       for upload, (key, _) in self.uploads.items() if key.startswith(query["prefix"]))
        return 200, f"<ListMultipartUploadsResult>{page}</ListMultipartUploadsResult>".encode()

    def continue_upload(self, method, query, body):
        if query["uploadId"] not in self.uploads:
            return error(404, "NoSuchUpload")
        key, parts = self.uploads[query["uploadId"]]
        if method == "PUT":
            if not 1 <= int(query["partNumber"]) <= 10_000:
                return error(400, "InvalidArgument")
            parts[int(query["partNumber"])] = body
            return 200, b""
        if method == "POST":
            listed = [(int(number), tag) for number, tag in re.findall(r"<PartNumber>(\d+)</PartNumber><ETag>(.*?)</ETag>", body.decode())]
            if not listed or listed != sorted(listed) or any(tag != etag(parts.get(number, b"")) for number, tag in listed):
                return error(400, "InvalidPart")
            if any(len(parts[number]) < PART_BYTES_MIN for number, _ in listed[:-1]):
                return error(400, "EntityTooSmall")
            self.store(key, b"".join(parts[number] for number, _ in listed))
            self.multipart_objects += 1
        del self.uploads[query["uploadId"]]
        return (200, b"<CompleteMultipartUploadResult/>") if method == "POST" else (204, b"")


def etag(body):
    return f'"{hashlib.md5(body).hexdigest()}"'


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def serve(self):
        url = urlsplit(self.path)
        query = dict(parse_qsl(url.query, keep_blank_values=True))
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        with self.server.lock:
            answer = self.server.respond(Request(self.command, unquote(url.path), query, self.headers, body))
        if answer is None:
            self.close_connection = True
            return
        self.send_response(answer[0])
        for name, value in (("ETag", etag(body)), *answer[2:]):
            self.send_header(name, value)
        self.send_header("Content-Length", str(len(answer[1])))
        self.end_headers()
        self.wfile.write(answer[1])

    do_GET = do_PUT = do_POST = do_DELETE = serve

    def log_message(self, *_):
        """The tests print only their results."""

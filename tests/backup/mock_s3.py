"""An S3 server in memory that enforces Amazon's limits, and misbehaves in the ways that its documentation describes."""
import hashlib
import re
import threading
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, unquote, urlsplit

PART_BYTES_MIN = 5 << 20
KEYS_PER_PAGE = 2


def error(status, code, message=""):
    return status, f"<Error><Code>{code}</Code><Message>{message}</Message></Error>".encode()


class MockS3(ThreadingHTTPServer):
    """`fault(method, key, query)` returns an answer, "hang up", "hang up afterwards", or None for the right answer."""

    def __init__(self, address):
        super().__init__((address, 0), Handler)
        self.url = f"http://{address}:{self.server_port}"
        self.lock = threading.Lock()
        self.objects, self.uploads = {}, {}
        self.fault = lambda *_: None
        self.later_pages = self.multipart_objects = 0
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, request, client_address):
        """Clients are killed while they are connected."""

    def answer(self, method, key, query, body, wanted_range):
        if not key:
            return self.list_uploads(query) if "uploads" in query else self.list_objects(query)
        if "uploads" in query:
            upload = f"{uuid.uuid4()}+/="
            self.uploads[upload] = key, {}
            return 200, f"<InitiateMultipartUploadResult><UploadId>{upload}</UploadId></InitiateMultipartUploadResult>".encode()
        if "uploadId" in query:
            return self.continue_upload(method, query, body)
        if method == "PUT":
            self.objects[key] = body
            return 200, b""
        if method == "DELETE":
            self.objects.pop(key, None)
            return 204, b""
        if key not in self.objects:
            return error(404, "NoSuchKey")
        first, last = map(int, wanted_range.removeprefix("bytes=").split("-"))
        return (206, self.objects[key][first:last + 1]) if first < len(self.objects[key]) else error(416, "InvalidRange")

    def list_objects(self, query):
        after = query.get("continuation-token", "").removeprefix("+/= ")
        self.later_pages += bool(after)
        keys = sorted(key for key in self.objects if key.startswith(query["prefix"]) and key > after)
        page = "".join(f"<Contents><Key>{key}</Key><Size>{len(self.objects[key])}</Size></Contents>" for key in keys[:KEYS_PER_PAGE])
        if len(keys) > KEYS_PER_PAGE:
            page += f"<IsTruncated>true</IsTruncated><NextContinuationToken>+/= {keys[KEYS_PER_PAGE - 1]}</NextContinuationToken>"
        return 200, f"<ListBucketResult>{page}</ListBucketResult>".encode()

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
            self.objects[key] = b"".join(parts[number] for number, _ in listed)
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
        bucket, _, key = unquote(url.path)[1:].partition("/")
        query = dict(parse_qsl(url.query, keep_blank_values=True))
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        with self.server.lock:
            fault = self.server.fault(self.command, key, query)
            if bucket != "bucket":
                fault = error(404, "NoSuchBucket")
            if self.headers["x-amz-content-sha256"] != hashlib.sha256(body).hexdigest():
                fault = error(400, "XAmzContentSHA256Mismatch")
            answer = fault
            if fault in (None, "hang up afterwards"):
                answer = self.server.answer(self.command, key, query, body, self.headers["range"])
        if isinstance(fault, str):
            self.close_connection = True
            return
        self.send_response(answer[0])
        self.send_header("ETag", etag(body))
        self.send_header("Content-Length", str(len(answer[1])))
        self.end_headers()
        self.wfile.write(answer[1])

    do_GET = do_PUT = do_POST = do_DELETE = serve

    def log_message(self, *_):
        """The tests print only their results."""

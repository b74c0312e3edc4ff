"""A small S3 and STS server on loopback that is as strict as Ceph and R2 about signatures and parts. It lists three keys a page,
and injects faults."""

import base64
import calendar
import hashlib
import hmac
import http.server
import re
import ssl
import threading
import time
import urllib.parse
import uuid
from dataclasses import dataclass
from typing import Callable, Optional
from xml.etree import ElementTree
from xml.sax.saxutils import escape

ACCESS_KEY, SECRET_KEY, TOKEN, REGION, BUCKET = "AKIDTEST", "se/cr+et:key", "to/k+en==", "eu-test-1", "vault"
PAGE_KEYS = 3
PART_BYTES_MIN = 5 << 20

# Faults. The request is not carried out, except with LOSE_RESPONSE and CUT_RESPONSE.
STALL, LOSE_RESPONSE, CUT_RESPONSE = "stall", "lose", "cut"

Response = tuple[int, bytes]


@dataclass
class Request:
    method: str
    key: str
    query: dict[str, str]
    body: bytes
    headers: dict[str, str]


def error(status: int, code: str, extra: str = "") -> Response:
    return status, f"<Error><Code>{code}</Code><Message>As the test says.</Message>{extra}</Error>".encode()


def document(root: str, content: str) -> Response:
    return 200, f'<?xml version="1.0"?><{root} xmlns="http://s3.amazonaws.com/doc/2006-03-01/">{content}</{root}>'.encode()


def etag(data: bytes) -> str:
    return '"%s"' % hashlib.sha256(data).hexdigest()[:32]


def quote(text: str, safe: str = "") -> str:
    return urllib.parse.quote(text, safe=safe)


class S3Mock(http.server.ThreadingHTTPServer):
    """`fault` sees every correctly signed request, and returns None, a fault, or the response to send instead."""

    def __init__(self, tls: Optional[ssl.SSLContext] = None) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.endpoint = "%s://127.0.0.1:%d" % ("https" if tls else "http", self.server_port)
        self.objects: dict[str, bytes] = {}
        self.modified: dict[str, float] = {}
        self.classes: dict[str, str] = {}  # the storage classes of archived objects
        self.unreadable: set[str] = set()  # objects under a key that has been disabled
        self.default_class = "STANDARD"  # of the others
        self.is_versioned = False
        self.tokens = {TOKEN}  # the session tokens that have not expired
        self.roles: list[dict[str, str]] = []  # the requests to STS
        self.lock_days = 0  # the default retention of Object Lock
        self.locked_until: dict[str, float] = {}
        self.deleted: dict[str, bytes] = {}  # locked objects behind delete markers
        self.uploads: dict[str, tuple[str, dict[int, bytes]]] = {}
        self.fault: Callable[[Request], Optional[str | Response]] = lambda request: None
        self.lock = threading.Lock()
        self.closing = threading.Event()
        threading.Thread(target=self.serve_forever, args=(0.02,)).start()

    def close(self) -> None:
        self.closing.set()
        self.shutdown()
        self.server_close()

    def handle_error(self, request: object, client_address: object) -> None:
        """Tests kill clients in the middle of a request."""

    def store(self, key: str, data: bytes) -> None:
        self.objects[key], self.modified[key] = data, time.time()
        self.classes.pop(key, None)
        self.locked_until[key] = time.time() + self.lock_days * 86400

    def delete(self, key: str) -> None:
        data = self.objects.pop(key, None)
        if data is not None and self.locked_until.get(key, 0) > time.time():
            self.deleted[key] = data

    def object_lock(self, request: Request) -> Response:
        if not self.lock_days:
            return error(404, "ObjectLockConfigurationNotFoundError")
        if request.method == "GET":
            return document("ObjectLockConfiguration",
                            f"<Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>{self.lock_days}</Days></DefaultRetention></Rule>")
        until = ElementTree.fromstring(request.body).findtext("{*}RetainUntilDate", "")
        self.locked_until[request.key] = calendar.timegm(time.strptime(until, "%Y-%m-%dT%H:%M:%SZ"))
        return 200, b""

    def list_versions(self, request: Request) -> Response:
        return document("ListVersionsResult", "".join(
            f"<Version><Key>{escape(key)}</Key><VersionId>{version}</VersionId><LastModified>2026-01-01T00:00:00.000Z</LastModified>"
            f"<Size>{len(data)}</Size></Version>"
            for key, data in sorted((self.deleted | self.objects).items()) if key.startswith(request.query["prefix"])
            for version in ("last", "earlier")))

    def assume_role(self, request: Request) -> Response:
        form = dict(urllib.parse.parse_qsl(request.body.decode()))
        self.roles.append(form)
        token = uuid.uuid4().hex
        self.tokens.add(token)
        expiration = time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(time.time() + 3600))
        return document(f"{form['Action']}Response", (
            f"<{form['Action']}Result><Credentials><AccessKeyId>{ACCESS_KEY}</AccessKeyId><SecretAccessKey>{SECRET_KEY}</SecretAccessKey>"
            f"<SessionToken>{token}</SessionToken><Expiration>{expiration}</Expiration></Credentials></{form['Action']}Result>"))

    def run(self, request: Request, byte_range: str) -> Response:
        if request.method == "POST" and not request.key:
            return self.assume_role(request)
        if "object-lock" in request.query or "retention" in request.query:
            return self.object_lock(request)
        if "versions" in request.query:
            return self.list_versions(request)
        if not request.key:
            return self.list_uploads(request) if "uploads" in request.query else self.list_objects(request)
        if "uploads" in request.query:
            upload_id = "u/+=" + uuid.uuid4().hex
            self.uploads[upload_id] = (request.key, {})
            return document("InitiateMultipartUploadResult", f"<UploadId>{upload_id}</UploadId>")
        if "uploadId" in request.query:
            return self.continue_upload(request)
        if request.method == "PUT":
            self.store(request.key, request.body)
            return 200, b""
        if request.method == "DELETE":
            self.delete(request.key)
            return 204, b""
        objects = self.deleted | self.objects if request.query.get("versionId") == "last" else self.objects
        if request.key not in objects:
            return error(404, "NoSuchKey")
        if request.key in self.unreadable:
            return error(400, "KMS.DisabledException")
        if request.key in self.classes:
            return error(403, "InvalidObjectState")
        first, last = map(int, byte_range.removeprefix("bytes=").split("-"))
        data = objects[request.key][first:last + 1]
        return (206, data) if data else error(416, "InvalidRange")

    def list_objects(self, request: Request) -> Response:
        after = request.query.get("continuation-token", "")
        keys = sorted(key for key in self.objects if key.startswith(request.query["prefix"]) and key > after)
        content = "".join(
            "<Contents><Key>%s</Key><LastModified>%s</LastModified><Size>%d</Size><StorageClass>%s</StorageClass></Contents>"
            % (escape(key), time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(self.modified[key])), len(self.objects[key]),
               self.classes.get(key, self.default_class))
            for key in keys[:PAGE_KEYS])
        if len(keys) > PAGE_KEYS:
            content += f"<IsTruncated>true</IsTruncated><NextContinuationToken>{escape(keys[PAGE_KEYS - 1])}</NextContinuationToken>"
        return document("ListBucketResult", content)

    def list_uploads(self, request: Request) -> Response:
        return document("ListMultipartUploadsResult", "".join(
            f"<Upload><Key>{escape(key)}</Key><UploadId>{upload_id}</UploadId></Upload>"
            for upload_id, (key, _) in self.uploads.items() if key.startswith(request.query["prefix"])))

    def continue_upload(self, request: Request) -> Response:
        upload_id = request.query["uploadId"]
        if upload_id not in self.uploads:
            return error(404, "NoSuchUpload")
        parts = self.uploads[upload_id][1]
        if request.method == "PUT":
            parts[int(request.query["partNumber"])] = request.body
            return 200, b""
        if request.method == "DELETE":
            del self.uploads[upload_id]
            return 204, b""
        named = [(part.findtext("{*}PartNumber"), part.findtext("{*}ETag")) for part in ElementTree.fromstring(request.body)]
        data = [parts[number] for number in sorted(parts)]
        if named != [(str(number), etag(part)) for number, part in enumerate(data, 1)]:
            return error(400, "InvalidPart")
        if any(len(part) < PART_BYTES_MIN for part in data[:-1]):
            return error(400, "EntityTooSmall")
        if any(len(part) != len(data[0]) for part in data[:-1]) or len(data[-1]) > len(data[0]):
            return error(400, "InvalidPart")
        self.store(request.key, b"".join(data))
        del self.uploads[upload_id]
        return document("CompleteMultipartUploadResult", "")


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: S3Mock

    def log_message(self, format: str, *args: object) -> None:
        pass

    def refusal(self, request: Request, path: str) -> Optional[Response]:
        """Signature Version 4, computed from the decoded request as Amazon does."""
        service = "sts" if path == "/" else "s3"
        if service == "sts" and b"WebIdentityToken=" in request.body:
            return None
        found = re.fullmatch(r"AWS4-HMAC-SHA256 Credential=(\w+)/(\S+), ?SignedHeaders=(\S+), ?Signature=(\w+)",
                             self.headers.get("authorization", ""))
        if not found or found[1] != ACCESS_KEY:
            return error(403, "InvalidAccessKeyId")
        if self.headers["x-amz-security-token"] not in self.server.tokens:
            return error(400, "ExpiredToken")
        scope, signed = found[2], found[3].split(";")
        if scope.split("/")[1:] != [REGION, service, "aws4_request"]:
            return error(400, "AuthorizationHeaderMalformed", f"<Region>{REGION}</Region>")
        payload = hashlib.sha256(request.body).hexdigest()
        if self.headers["x-amz-content-sha256"] != payload:
            return error(400, "XAmzContentSHA256Mismatch")
        md5 = base64.b64encode(hashlib.md5(request.body).digest()).decode()
        # Only a bucket with Object Lock needs it.
        if request.method == "PUT" and self.headers.get("content-md5", None if self.server.lock_days else md5) != md5:
            return error(400, "InvalidRequest")
        required = {name.lower() for name in self.headers} - {"authorization"}
        canonical = "\n".join([
            request.method, quote(path, "/"), "&".join(f"{quote(name)}={quote(value)}" for name, value in sorted(request.query.items())),
            "".join(f"{name}:{self.headers[name]}\n" for name in sorted(signed)), ";".join(sorted(signed)), payload])
        key = ("AWS4" + SECRET_KEY).encode()
        for part in scope.split("/"):
            key = hmac.digest(key, part.encode(), "sha256")
        text = "\n".join(["AWS4-HMAC-SHA256", self.headers["x-amz-date"], scope, hashlib.sha256(canonical.encode()).hexdigest()])
        if not required <= set(signed) or hmac.digest(key, text.encode(), "sha256").hex() != found[4]:
            return error(403, "SignatureDoesNotMatch")
        return None if service == "sts" or path.split("/")[1] == BUCKET else error(404, "NoSuchBucket")

    def serve(self) -> None:
        url = urllib.parse.urlsplit(self.path)
        path = urllib.parse.unquote(url.path)
        request = Request(self.command, path.split("/", 2)[-1], dict(urllib.parse.parse_qsl(url.query, keep_blank_values=True)),
                          self.rfile.read(int(self.headers.get("content-length", 0))), dict(self.headers))
        fault = self.refusal(request, path) or self.server.fault(request)
        self.close_connection = isinstance(fault, str)
        if fault == STALL:
            self.server.closing.wait()
            return
        with self.server.lock:
            status, body = fault if isinstance(fault, tuple) else self.server.run(request, self.headers.get("range", ""))
        if fault == LOSE_RESPONSE:
            return
        self.send_response(status)
        self.send_header("ETag", etag(request.body))
        if self.server.lock_days or self.server.is_versioned:
            self.send_header("x-amz-version-id", "last")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body[:len(body) // 2] if fault == CUT_RESPONSE else body)

    do_GET = do_PUT = do_POST = do_DELETE = serve

"""A small S3-compatible server for tests: objects in memory, and no request without a signature
that fits (AWS Signature Version 4, written down from its definition)."""

import base64
import hashlib
import hmac
import http.server
import threading
import time
from urllib.parse import parse_qsl, quote, quote_plus, unquote

KEY, SECRET, REGION = "key", "secret/with+signs", "eu-test-1"


def signed(key, text):
    return hmac.new(key, text.encode(), hashlib.sha256).digest()


def md5_of(body):
    return base64.b64encode(hashlib.md5(body).digest()).decode()


def etag_of(body):
    return f'"{hashlib.md5(body).hexdigest()}"'


def signature(method, path, fields, names, scope, when, payload, secret):
    heads = "".join(f"{n}:{' '.join(fields[n].split())}\n" for n in names.split(";"))
    path, _, query = path.partition("?")
    query = "&".join(f"{k}={quote(v, safe='')}" for k, v in sorted(parse_qsl(query)))
    request = f"{method}\n{quote(unquote(path))}\n{query}\n{heads}\n{names}\n{payload}"
    text = "\n".join(["AWS4-HMAC-SHA256", when, scope,
                      hashlib.sha256(request.encode()).hexdigest()])
    key = f"AWS4{secret}".encode()
    for part in scope.split("/"):
        key = signed(key, part)
    return signed(key, text).hex()


class Bucket:
    """`objects` by their path; `fail(method, path)` may name a status, or a status and a code, that
    is answered instead. Without `may_list` a missing object is a 403, as it is for a key without
    s3:ListBucket. With a `token`, each request must have signed it. `writes` has the path and the
    time of each PUT that was taken. `keys` has the secret and the token of each key; one that is
    taken out has expired. `callers` has the key and the client's port of each signed request.

    `fields(path)` gives further fields of the replies about an object. The paths in `archived` are
    in the class GLACIER until they are written again. A bucket that `is_locked` has Object Lock
    with a default retention: it demands a checksum, and keeps each body in `versions`."""

    def __init__(self, may_list=True, token=None, is_locked=False):
        self.versions = []
        self.archived = set()
        self.fields = lambda path: {}
        self.objects = {}
        self.writes = []
        self.keys = {KEY: (SECRET, token)}
        self.callers = []
        self.page_len = 1000
        self.fail = lambda method, path: None
        bucket = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def log_message(self, *_):
                pass

            def answer(self, status, body=b""):
                self.send_response(status)
                self.send_header("Content-Length", str(len(body)))
                self.send_header("x-amz-bucket-region", REGION)
                if status == 200:
                    for name, value in bucket.fields(self.path).items():
                        self.send_header(name, value)
                    if self.command == "GET":
                        self.send_header("ETag", etag_of(body))
                    if self.path in bucket.archived:
                        self.send_header("x-amz-storage-class", "GLACIER")
                self.end_headers()
                if self.command != "HEAD":
                    self.wfile.write(body)

            def refuse(self, status, code="SlowDown", message=""):
                message = message and f"<Message>{message}</Message>"
                self.answer(status, f"<Error><Code>{code}</Code>{message}</Error>".encode())

            def refuse_archived(self):
                self.refuse(403, "InvalidObjectState",
                            "The operation is not valid for the object's storage class")

            def has_checksum(self):
                return any(name.lower().startswith(("content-md5", "x-amz-checksum-"))
                           for name in self.headers)

            def key(self):
                return self.headers["Authorization"].partition("Credential=")[2].partition("/")[0]

            def is_signed(self, body):
                secret, token = bucket.keys[self.key()]
                bucket.callers.append((self.key(), self.client_address[1]))
                kind, _, rest = self.headers["Authorization"].partition(" ")
                given = dict(part.strip().split("=", 1) for part in rest.split(","))
                scope = given["Credential"].partition("/")[2]
                payload = self.headers["x-amz-content-sha256"]
                fields = {name.lower(): value for name, value in self.headers.items()}
                expected = signature(self.command, self.path, fields, given["SignedHeaders"], scope,
                                     self.headers["x-amz-date"], payload, secret)
                return (kind == "AWS4-HMAC-SHA256"
                        and scope.split("/")[1:] == [REGION, "s3", "aws4_request"]
                        and payload == hashlib.sha256(body).hexdigest()
                        and fields.get("x-amz-security-token") == token
                        and ("x-amz-security-token" in given["SignedHeaders"]) == bool(token)
                        and given["Signature"] == expected)

            def handle_all(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                failure = bucket.fail(self.command, self.path)
                if failure:
                    self.refuse(*failure if isinstance(failure, tuple) else (failure,))
                elif self.key() not in bucket.keys:
                    self.refuse(400, "ExpiredToken")
                elif not self.is_signed(body):
                    self.refuse(403, "SignatureDoesNotMatch")
                elif self.headers["If-None-Match"] == "*" and self.path in bucket.objects:
                    self.refuse(412, "PreconditionFailed")
                elif (wanted := self.headers["If-Match"]) and wanted != etag_of(
                        bucket.objects.get(self.path, b"")):
                    self.refuse(412, "PreconditionFailed")
                elif source := self.headers["x-amz-copy-source"]:
                    if "x-amz-copy-source" not in self.headers["Authorization"]:
                        self.refuse(403, "AccessDenied")
                    elif source not in bucket.objects:
                        self.refuse(404, "NoSuchKey")
                    elif source in bucket.archived:
                        self.refuse_archived()
                    else:
                        bucket.objects[self.path] = bucket.objects[source]
                        self.answer(200, b"<CopyObjectResult/>")
                elif self.headers.get("Content-MD5", md5_of(body)) != md5_of(body):
                    self.refuse(400, "BadDigest")
                elif self.command == "PUT" and is_locked and not self.has_checksum():
                    self.refuse(400, "InvalidRequest", "Content-MD5 OR x-amz-checksum- HTTP header "
                                "is required for Put Object requests with Object Lock parameters")
                elif self.command == "GET" and self.path in bucket.archived:
                    self.refuse_archived()
                elif self.command == "PUT":
                    bucket.archived.discard(self.path)
                    bucket.versions += [(self.path, body)] * is_locked
                    bucket.writes.append((self.path, time.monotonic()))
                    bucket.objects[self.path] = body
                    self.answer(200)
                elif self.command == "DELETE":
                    bucket.objects.pop(self.path, None)
                    bucket.archived.discard(self.path)
                    self.answer(204)
                elif "list-type=2" in self.path and may_list:
                    self.answer(200, bucket.listing(self.path))
                elif self.path in bucket.objects and self.headers["Range"]:
                    first, last = map(int, self.headers["Range"].removeprefix("bytes=").split("-"))
                    part = bucket.objects[self.path][first:last + 1]
                    self.answer(206 if part else 416, part)
                elif self.path in bucket.objects:
                    self.answer(200, bucket.objects[self.path])
                elif may_list:
                    self.refuse(404, "NoSuchKey")
                else:
                    self.refuse(403, "AccessDenied")

            do_GET = do_HEAD = do_PUT = do_DELETE = handle_all

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.socket.listen(512)  # Parts and ranges come over many connections.
        self.thread = threading.Thread(target=self.server.serve_forever, args=[0.02], daemon=True)

    def listing(self, target):
        """Returns a page of ListObjectsV2. The paths in `objects` are escaped."""
        top, _, query = target.partition("?")
        asked = dict(parse_qsl(query))
        prefix, after = top + quote(asked.get("prefix", "")), asked.get("continuation-token", "")
        rest = sorted(item for item in self.objects.copy().items()
                      if item[0] > after and item[0].startswith(prefix))
        page = rest[:self.page_len]
        entries = "".join(
            f"<Contents><Key>{quote_plus(unquote(path[len(top):]))}</Key><Size>{len(data)}</Size>"
            f"<ETag>&quot;{hashlib.sha256(data).hexdigest()[:32]}&quot;</ETag></Contents>"
            for path, data in page)
        token = f"<NextContinuationToken>{page[-1][0]}</NextContinuationToken>" * (
            len(rest) > len(page)) if page else ""
        return (f"<ListBucketResult><IsTruncated>{str(bool(token)).lower()}</IsTruncated>{token}"
                f"{entries}<EncodingType>url</EncodingType></ListBucketResult>").encode()

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()

    def environment(self, **more):
        return {"AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_REGION": REGION,
                "AWS_ENDPOINT_URL": f"http://127.0.0.1:{self.server.server_port}", **more}

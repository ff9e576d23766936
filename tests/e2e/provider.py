"""A provider for tests: a server on loopback with OpenAI's API, whose models need no weights. It
notes every request, and a test can put replies of its own before the usual ones."""

import contextlib
import http.server
import json
import re
import socket
import threading
import zlib

DIM = 96
MODELS = ("big-chat", "word-embed", "word-rerank")
# Shoal asks each language model this once, to see how its text begins. Plans and notes omit it.
GREETING = [{"role": "user", "content": "Reply with the word OK."}]


def words_of(text):
    return re.findall(r"\w{3,}", text.lower())


def vector_of(text, weights):
    """Texts with the same words are close. Other `weights` make another model."""
    vector = [0.01] * DIM
    for word in words_of(text):
        vector[zlib.crc32((weights + word).encode() * 3) // 7 % DIM] += 3
    return vector


def cut(text):
    """What another Shoal adds to the vector or score of a text that was too long."""
    return {"truncated": True} if text.startswith("endless") else {}


def chunk(finish=None, **delta):
    return {"choices": [{"index": 0, "delta": delta, "finish_reason": finish}]}


def whole(status, body, **fields):
    """A reply with this status. A body that is no bytes is sent as JSON."""

    def send(handler):
        data = body if isinstance(body, bytes) else json.dumps(body).encode()
        handler.send_response(status)
        for name, value in {"Content-Length": len(data), **fields}.items():
            handler.send_header(name.replace("_", "-"), str(value))
        handler.end_headers()
        handler.wfile.write(data)

    return send


def stream(*parts):
    """A reply of server-sent events. Bytes are sent as they are, and a function is called."""

    def send(handler):
        handler.send_response(200)
        handler.send_header("Connection", "close")
        handler.end_headers()
        handler.close_connection = True
        for part in parts:
            if callable(part):
                part(handler)
            else:
                handler.wfile.write(
                    part if isinstance(part, bytes) else b"data: %s\n\n" % json.dumps(part).encode()
                )

    return send


def silence(handler):
    """Says nothing until Shoal hangs up, and counts that."""
    handler.close_connection = True
    with contextlib.suppress(ConnectionError):
        handler.connection.recv(1)
    handler.server.provider.hang_ups += 1


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def handle(self):
        self.server.provider.connections.append(self.connection)
        with contextlib.suppress(OSError):
            super().handle()

    def do_GET(self):
        provider = self.server.provider
        data = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        body = json.loads(data) if data else None
        if (body or {}).get("messages") == GREETING:
            provider.greetings.append(body)
            provider.greet(body)(self)
            return
        provider.requests.append((self.path, body))
        provider.keys.add(self.headers.get("Authorization"))
        planned = provider.planned.get(self.path)
        (planned.pop(0) if planned else provider.usual(self.path, body))(self)

    do_POST = do_GET


class Provider:
    def __init__(self, models=MODELS):
        self.models = list(models)
        self.weights = "first"
        self.tells_usage = True
        self.requests = []
        self.greetings = []
        self.keys = set()
        self.planned = {}
        self.connections = []
        self.hang_ups = 0
        self.server = None
        # The port stays taken while the provider is down, so that nobody else gets it.
        self.holder = socket.socket()
        self.holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        self.holder.bind(("127.0.0.1", 0))
        self.name = f"127.0.0.1:{self.holder.getsockname()[1]}"
        self.url = f"http://{self.name}"

    def start(self):
        self.server = http.server.ThreadingHTTPServer(self.holder.getsockname(), Handler, False)
        self.server.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        self.server.server_bind()
        self.server.server_activate()
        self.server.provider = self
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def stop(self):
        if self.server:
            self.server.shutdown()
            self.server.server_close()
            self.server = None
        for connection in self.connections:
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.stop()
        self.holder.close()

    def plan(self, route, *replies):
        self.planned["/v1/" + route] = list(replies)

    def sent(self, route):
        """The bodies of the requests to a route."""
        return [body for path, body in self.requests if path == "/v1/" + route]

    def has_seen(self, word):
        return word.lower() in json.dumps(self.requests).lower()

    def usual(self, path, body):
        if path == "/v1/models":
            return whole(
                200, {"data": [{"id": name, "context_length": 4000} for name in self.models]}
            )
        model = (body or {}).get("model", "")
        kind = (
            "embeddings" if "embed" in model else "rerank" if "rerank" in model else "completions"
        )
        if model not in self.models or not path.endswith(kind):
            return whole(404, {"error": {"message": f"no {model} at {path}"}})
        return getattr(self, kind)(body)

    def greet(self, body):
        return stream(chunk(content="OK"), chunk("stop"), b"data: [DONE]\n\n")

    def usage(self, **tokens):
        return {"usage": tokens} if self.tells_usage else {}

    def embeddings(self, body):
        data = [
            {"index": i, "embedding": vector_of(text, self.weights), **cut(text)}
            for i, text in enumerate(body["input"])
        ]
        return whole(200, {"data": data[::-1], **self.usage(prompt_tokens=7 * len(data))})

    def rerank(self, body):
        asked = set(words_of(body["query"]))
        results = [
            {"index": i, "relevance_score": 0.999 if len(asked & set(words_of(text))) > 1 else 0}
            for i, text in enumerate(body["documents"])
        ]
        results = [{**r, **cut(text)} for r, text in zip(results, body["documents"])]
        return whole(200, {"results": results[::-1], **self.usage(total_tokens=1000)})

    def completions(self, body):
        """Repeats the sentence of the prompt that says what is kept where, or else greets."""
        found = re.search(r"The \w+ is kept[^.]*", body["messages"][-1]["content"])
        pieces = [found[0], " [1]."] if found else ["Hello", " there"]
        return stream(
            *(chunk(content=piece) for piece in pieces),
            chunk("stop"),
            {"choices": [], **self.usage(prompt_tokens=50, completion_tokens=5)},
            b"data: [DONE]\n\n",
        )

"""Messages of Shoal's processes to each other (wire/frame.h), from lists of fields: what Python
holds becomes MessagePack, as wire/ writes it. And a client of NNG's request and reply over TCP that
is just enough to send them."""

import hmac
import math
import random
import socket
import struct

KINDS = {"call": 1, "upsert": 2, "search": 3, "stream_open": 4, "stream_next": 5,
         "stream_cancel": 6, "shard_write": 20, "shard_search": 21, "shard_fetch": 22,
         "shard_scroll": 23, "shard_count": 24, "shard_order": 25, "shard_facet": 26,
         "shard_terms": 27, "shard_words": 28, "shard_piece_get": 30, "shard_piece_put": 31,
         "embed": 40}
HEADER = struct.Struct("<4sHHIIQII")
IS_REPLY = 1
PING = 7  # enum wire_kind


def sized(code, n):
    """A type that is followed by a length of 32 bits."""
    return struct.pack(">BI", code, n)


def packed(value):
    if value is None or isinstance(value, bool):
        return {None: b"\xc0", False: b"\xc2", True: b"\xc3"}[value]
    if isinstance(value, int):
        known = -(2**63) <= value < 2**64
        if known and value >= 0:
            return struct.pack(">BQ", 0xcf, value)
        return struct.pack(">Bq", 0xd3, value if known else -1)
    if isinstance(value, float):
        single = not 3.4e38 < abs(value) < math.inf
        return struct.pack(">Bf" if single else ">Bd", 0xca if single else 0xcb, value)
    if isinstance(value, str):
        data = value.encode("utf-8", "surrogatepass")
        return sized(0xdb, len(data)) + data
    if isinstance(value, bytes):
        return sized(0xc6, len(value)) + value
    return sized(0xdd, len(value)) + b"".join(map(packed, value))


def frame(kind, fields, raw=b"", timeout_ms=9000):
    head = packed(fields)
    raw += bytes(-len(raw) % 4)
    begin = HEADER.pack(b"SHL1", kind, 0, 0, timeout_ms, 1, len(head), len(raw))
    return begin + head + bytes(-(len(begin) + len(head)) % 16) + raw


def floats(*values):
    return struct.pack(f"<{len(values)}f", *values)


def search(shard=0, vector=(1, 2, 3), raw=None, **fields):
    """A search by one dense vector; the fields in their order (wire/message.c)."""
    every = {
        "collection": "", "shard": shard, "using": "", "space": 0, "kind": 0, "dim": len(vector),
        "vector_len": 0, "k": 5, "offset": 0, "ef": 50, "nprobe": 0, "min_recall": 0.0,
        "exact": False, "ignore_codes": False, "no_rescore": False, "oversampling": 0.0,
        "indexed_only": False, "has_threshold": False, "threshold": 0.0, "with_payload": True,
        "spaces": 15, "complete_only": True, "filter": "", "rows_len": 1, "scorer": 0,
        "positives_len": 0, "has_weights": False, "listed": False, "ids": [], "formula": "",
        "sources": 0, "has_lens": False, "text_key": "", "text_k": 1.2, "text_b": 0.75,
        "text_mean": 5.0, "words_len": 0, "distance": 0}
    assert fields.keys() <= every.keys()
    return [*{**every, **fields}.values()], floats(*vector) if raw is None else raw


# What a shard's log takes (shard/state/op.h).
OPS = {"upsert": 1, "delete": 2, "set_payload": 3, "overwrite_payload": 4, "delete_payload": 5,
       "clear_payload": 6, "update_vectors": 7, "delete_vectors": 8, "create_index": 9,
       "delete_index": 10, "merge_payload": 11, "set_schema": 12}


def op(kind, ids=(), payloads=(), condition="", rows=(), spaces=0, vectors=None, mode=0):
    """An operation; `rows` are dense vectors of all points in the first space. `vectors`: what is
    said of any others, and their bytes."""
    texts = [p.encode() for p in payloads]
    body = b"".join(struct.pack(">BQ", 0, i) if isinstance(i, int) else b"\1" + i for i in ids)
    body += b"".join(struct.pack("<I", len(t)) for t in texts) + b"".join(texts)
    body += struct.pack("<I", len(condition)) + condition.encode()
    if rows:
        every = ((1 << len(ids)) - 1).to_bytes((len(ids) + 7) // 8, "little")
        vectors = (struct.pack("<4I", 1, 0, len(rows[0]), 0) + every,
                   b"".join(floats(*row) for row in rows))
    said, words = vectors or (struct.pack("<I", spaces), b"")
    body += said
    body += bytes(-len(body) % 16)
    head = struct.pack("<4s4B16s2IIQI", b"SHOP", 2, OPS[kind], mode, 0, random.randbytes(16),
                       len(ids), 0, len(body), len(words), 0)
    return head + body + words


class Requester:
    """One connection; an answer for each request, in turn."""

    def __init__(self, url, seconds):
        host, port = url.removeprefix("tcp://").rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)), timeout=seconds)
        self.socket.sendall(b"\0SP\0" + struct.pack(">HH", 0x30, 0))
        assert self.take(8) == b"\0SP\0" + struct.pack(">HH", 0x31, 0)

    def take(self, n):
        data = b""
        while len(data) < n:
            piece = self.socket.recv(n - len(data))
            if not piece:
                raise ConnectionError("the server hung up")
            data += piece
        return data

    def exchange(self, message):
        """The whole frame of the reply."""
        request = struct.pack(">I", 0x80000000 | random.randrange(2**31))
        self.socket.sendall(struct.pack(">Q", len(message) + 4) + request + message)
        reply = self.take(struct.unpack(">Q", self.take(8))[0])
        assert reply[:4] == request
        return reply[4:]

    def ask(self, message):
        """Status and head of the reply."""
        reply = self.exchange(message)
        magic, _, flags, status, _, _, head_len, _ = HEADER.unpack(reply[:HEADER.size])
        assert magic == b"SHL1" and flags == IS_REPLY
        return status, reply[HEADER.size:][:head_len]

    def prove(self, key):
        """Makes it a process of the cluster that has this key (wire/peer_proof.h)."""
        own, wanted = random.randbytes(16), bytes(8)
        other = self.exchange(frame(PING, [], b"SHLCHAL1" + own))[-16:]
        codes = [hmac.digest(peer_secret(key), side + wanted + own + other, "sha256")
                 for side in (b"\0", b"\1")]
        assert self.exchange(frame(PING, [], b"SHLPROF1" + wanted + codes[0])).endswith(codes[1])

    def close(self):
        self.socket.close()


def peer_secret(key):
    return hmac.digest(key.encode(), b"the processes of a Shoal cluster, 1", "sha256")


def as_process(server, seconds):
    """A connection that may send the server the messages of its cluster."""
    peer = Requester(server.nng, seconds)
    if "--api-key" in server.command:
        peer.prove(server.command[server.command.index("--api-key") + 1])
    return peer

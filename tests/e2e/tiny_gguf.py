"""GGUF files for tests: one that the converter wrote is taken apart, changed and split."""

import struct

UINT16, UINT32, INT32, BOOL, STRING, ARRAY = 2, 4, 5, 7, 8, 9
SIZES = {0: 1, 1: 1, 2: 2, 3: 2, 4: 4, 5: 4, 6: 4, 7: 1, 10: 8, 11: 8, 12: 8}
ALIGNMENT = 32


def text(value):
    return struct.pack("<Q", len(value.encode())) + value.encode()


def padded(data):
    return data + bytes(-len(data) % ALIGNMENT)


class Gguf:
    """`keys` is {name: (type, bytes)}, and `tensors` is {name: (shape and type, data)}."""

    def __init__(self, data):
        self.data, self.at = data, 8
        tensors, keys = self.number("Q"), self.number("Q")
        self.keys = {}
        for _ in range(keys):
            name, kind, begin = self.text(), self.number("I"), self.at
            self.skip(kind)
            self.keys[name] = (kind, data[begin:self.at])
        heads = []
        for _ in range(tensors):
            name, begin = self.text(), self.at
            dims = self.number("I")
            self.at += 8 * dims + 4
            heads.append((name, data[begin:self.at], self.number("Q")))
        body = data[self.at + -self.at % ALIGNMENT:]
        ends = [offset for _, _, offset in heads[1:]] + [len(body)]
        self.tensors = {name: (shape, body[offset:end])
                        for (name, shape, offset), end in zip(heads, ends, strict=True)}

    def number(self, form):
        self.at += struct.calcsize(form)
        return struct.unpack_from("<" + form, self.data, self.at - struct.calcsize(form))[0]

    def text(self):
        size = self.number("Q")
        self.at += size
        return self.data[self.at - size:self.at].decode()

    def skip(self, kind):
        if kind == ARRAY:
            element = self.number("I")
            for _ in range(self.number("Q")):
                self.skip(element)
        else:
            size = self.number("Q") if kind == STRING else SIZES[kind]
            self.at += size

    def value(self, key, form):
        return struct.unpack("<" + form, self.keys[key][1])[0]

    def put(self, key, value):
        self.keys[key] = ((STRING, text(value)) if isinstance(value, str)
                          else (UINT32, struct.pack("<I", value)))
        return self

    def put_floats(self, name, rows):
        shape = struct.pack("<IQQI", 2, len(rows[0]), len(rows), 0)
        self.tensors[name] = (shape, b"".join(struct.pack(f"<{len(r)}f", *r) for r in rows))
        return self

    def rename(self, old, new):
        """Makes it a file of another architecture."""
        self.keys = {key.replace(f"{old}.", f"{new}.", 1) if key.startswith(f"{old}.") else key: v
                     for key, v in self.keys.items()}
        return self.put("general.architecture", new)

    def whole(self):
        return write(self.keys, self.tensors)

    def split(self, stem, count):
        """The files of llama.cpp's gguf-split, by their names."""
        tensors = list(self.tensors.items())
        each = -(-len(tensors) // count)
        return {
            f"{stem}-{n + 1:05}-of-{count:05}.gguf": write(
                {**(self.keys if n == 0 else {}),
                 "split.no": (UINT16, struct.pack("<H", n)),
                 "split.count": (UINT16, struct.pack("<H", count)),
                 "split.tensors.count": (INT32, struct.pack("<i", len(tensors)))},
                dict(tensors[n * each:(n + 1) * each]))
            for n in range(count)}


def write(keys, tensors):
    head = b"GGUF" + struct.pack("<IQQ", 3, len(tensors), len(keys))
    head += b"".join(text(key) + struct.pack("<I", kind) + value
                     for key, (kind, value) in keys.items())
    body = b""
    for name, (shape, data) in tensors.items():
        head += text(name) + shape + struct.pack("<Q", len(body))
        body += padded(data)
    return padded(head) + body

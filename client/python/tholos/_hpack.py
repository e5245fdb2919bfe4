"""Header compression of HTTP/2 (RFC 7541). Headers are sent as plain literals, and received in every form."""

from __future__ import annotations

from collections.abc import Iterable

TABLE_BYTES = 4096
STATIC_TABLE = [(name, value) for name, _, value in (entry.partition("=") for entry in """
    :authority :method=GET :method=POST :path=/ :path=/index.html :scheme=http :scheme=https :status=200 :status=204 :status=206
    :status=304 :status=400 :status=404 :status=500 accept-charset accept-encoding accept-language accept-ranges accept
    access-control-allow-origin age allow authorization cache-control content-disposition content-encoding content-language
    content-length content-location content-range content-type cookie date etag expect expires from host if-match if-modified-since
    if-none-match if-range if-unmodified-since last-modified link location max-forwards proxy-authenticate proxy-authorization range
    referer refresh retry-after server set-cookie strict-transport-security transfer-encoding user-agent vary via www-authenticate
    """.split())]
STATIC_TABLE[15] = ("accept-encoding", "gzip, deflate")
# The Huffman code is canonical, so the length of each byte's code defines it. "a" stands for 5 bits, "b" for 6, and so on.
CODE_LENGTHS = ("isxxxxxxxtzxxzxxxxxxxxzxxxxxxxxxbffhibdgffdgdbbbaaabbbbbbbcdkbhfibccccccccccccccccccccccdcdioijbkabababbbaccbbbabcbaabccccckgjix"
                "prpprrrsrssssststtrstssssqrsrsstrqprrssqsrrtqrssqqrqsrssprrrsrrsvvporsruvvvwwvtuoqvwwvwtqqvvxwwwptpqrqqsrruuttvsvwvvwwwwwxwwwwwv")


def huffman_codes() -> dict[int, int]:
    """Maps each code, after a leading 1 bit, to its byte."""
    codes, code, last = {}, 0, 0
    for length, byte in sorted((ord(letter) - ord("a") + 5, byte) for byte, letter in enumerate(CODE_LENGTHS)):
        code <<= length - last
        codes[1 << length | code] = byte
        code, last = code + 1, length
    return codes


HUFFMAN_CODES = huffman_codes()


def decode_huffman(data: bytes) -> bytes:
    decoded, code = bytearray(), 1
    for byte in data:
        for shift in range(7, -1, -1):
            code = code << 1 | byte >> shift & 1
            if code in HUFFMAN_CODES:
                decoded.append(HUFFMAN_CODES[code])
                code = 1
        if code >> 31:
            break
    if code >> 8 or code & (code + 1):  # Only up to seven ones may remain.
        raise ValueError("a header has a malformed Huffman code")
    return bytes(decoded)


def encode_length(length: int) -> bytes:
    if length < 127:
        return bytes([length])
    encoded, length = bytearray([127]), length - 127
    while length >= 128:
        encoded.append(length & 127 | 128)
        length >>= 7
    return bytes([*encoded, length])


def encode_headers(headers: Iterable[tuple[str, str]]) -> bytes:
    """No proxy may index these, because one of them has the password."""
    pairs = ((name.encode(), value.encode()) for name, value in headers)
    return b"".join(b"\x10" + encode_length(len(name)) + name + encode_length(len(value)) + value for name, value in pairs)


class HeaderDecoder:
    """It must see all header blocks of a connection, in their order."""

    def __init__(self) -> None:
        self._table: list[tuple[str, str]] = []  # the newest first
        self._capacity = TABLE_BYTES
        self._block, self._at = b"", 0

    def decode(self, block: bytes) -> dict[str, str]:
        """Raises ValueError if the block is malformed."""
        self._block, self._at = block, 0
        headers: dict[str, str] = {}
        try:
            while self._at < len(block):
                first = block[self._at]
                if first & 0x80:
                    name, value = self._entry(self._integer(7))
                elif first & 0xE0 == 0x20:
                    self._capacity = min(self._integer(5), TABLE_BYTES)
                    self._evict()
                    continue
                else:
                    index = self._integer(6 if first & 0x40 else 4)
                    name, value = self._entry(index)[0] if index else self._string(), self._string()
                    if first & 0x40:
                        self._table.insert(0, (name, value))
                        self._evict()
                headers[name] = value
        except IndexError:
            raise ValueError("a header block is cut short, or refers to a missing entry") from None
        return headers

    def _entry(self, index: int) -> tuple[str, str]:
        if index == 0:
            raise IndexError
        return STATIC_TABLE[index - 1] if index <= len(STATIC_TABLE) else self._table[index - len(STATIC_TABLE) - 1]

    def _evict(self) -> None:
        while sum(len(name) + len(value) + 32 for name, value in self._table) > self._capacity:
            self._table.pop()

    def _byte(self) -> int:
        self._at += 1
        return self._block[self._at - 1]

    def _integer(self, bits: int) -> int:
        limit = (1 << bits) - 1
        value = self._byte() & limit
        if value < limit:
            return value
        for shift in range(0, 35, 7):
            byte = self._byte()
            value += (byte & 127) << shift
            if byte < 128:
                return value
        raise ValueError("a header block has a number that is too large")

    def _string(self) -> str:
        is_huffman = self._block[self._at] & 0x80
        length = self._integer(7)
        data = self._block[self._at:self._at + length]
        if len(data) < length:
            raise IndexError
        self._at += length
        return (decode_huffman(data) if is_huffman else data).decode("latin-1")

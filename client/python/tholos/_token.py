"""The token of a partition key: Cassandra's variant of MurmurHash3."""

import struct

MASK = (1 << 64) - 1
C1, C2 = 0x87C37B91114253D5, 0x4CF5AD432745937F


def mixed(word: int, first: int, bits: int, second: int) -> int:
    word = word * first & MASK
    return (word << bits | word >> 64 - bits) * second & MASK


def finished(word: int) -> int:
    word = (word ^ word >> 33) * 0xFF51AFD7ED558CCD & MASK
    word = (word ^ word >> 33) * 0xC4CEB9FE1A85EC53 & MASK
    return word ^ word >> 33


def tail_word(data: bytes) -> int:
    """Cassandra extends the sign of each byte, so a byte above 127 inverts all later ones."""
    word = int.from_bytes(data, "little")
    return word ^ (((word >> 7 & 0x0101010101010101) * 0x0101010101010100) & 0x0101010101010101) * 0xFF


def token_of(parts: list[bytes]) -> int:
    """Each part is a value after its length of 4 bytes."""
    key = parts[0][4:] if len(parts) == 1 else b"".join(part[2:] + b"\0" for part in parts)
    tail = len(key) & ~15
    h1 = h2 = 0
    for k1, k2 in struct.iter_unpack("<QQ", key[:tail]):
        h1 ^= mixed(k1, C1, 31, C2)
        h1 = (((h1 << 27 | h1 >> 37) + h2) * 5 + 0x52DCE729) & MASK
        h2 ^= mixed(k2, C2, 33, C1)
        h2 = (((h2 << 31 | h2 >> 33) + h1) * 5 + 0x38495AB5) & MASK
    h1 ^= mixed(tail_word(key[tail:tail + 8]), C1, 31, C2) ^ len(key)
    h2 ^= mixed(tail_word(key[tail + 8:]), C2, 33, C1) ^ len(key)
    token = (finished((h1 + h2) & MASK) + finished((h1 + 2 * h2) & MASK)) & MASK
    return token - (token >> 63 << 64)

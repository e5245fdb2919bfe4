#!/usr/bin/env python3
"""Decrypts a node's file or a backup object to standard output. It follows docs/internals/format-encryption.md, and shares no code
with Tholos.

    tests/encryption/decrypt.py KEY_FILE FILE
    tests/encryption/decrypt.py KEY_FILE LOCATION OBJECT      OBJECT is a path inside the directory LOCATION

It needs Python's `cryptography`, and reads only `plain` keys. It does not check the XXH3 of headers, which that library lacks.
"""
import base64
import struct
import sys
from pathlib import Path

from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

FILE_MAGIC, OBJECT_MAGIC = b"THOLCRYP", b"THOLCOB1"
STREAM, SECTORS = 1, 2
SECTOR_BYTES, CHUNK_BYTES = 512, 65536

# Master keys by their ids, in the byte order of the key file.
Keys = dict[bytes, bytes]


def derive(master: bytes, salt: bytes, info: bytes) -> bytes:
    return HKDF(SHA256(), 64, salt, info).derive(master)


def read_keys(path: Path) -> Keys:
    keys = {}
    for line in path.read_text().splitlines():
        if line and not line.startswith("#"):
            key_id, source, data = line.split()
            if source == "plain":
                master = base64.b64decode(data)
                if derive(master, b"tholos", b"tholos key id")[:8].hex() != key_id:
                    raise ValueError(f"the key {key_id} has another id")
                keys[bytes.fromhex(key_id)] = master
    return keys


def decrypt_sector(key: bytes, number: int, sector: bytes) -> bytes:
    if sector == bytes(SECTOR_BYTES):
        return sector
    return Cipher(algorithms.AES(key), modes.XTS(number.to_bytes(16, "little"))).decryptor().update(sector)


def decrypt_file(keys: Keys, stored: bytes) -> bytes:
    if not stored.startswith(FILE_MAGIC):
        return stored
    version, mode, key_id, _, salt = struct.unpack_from("<II8sQ24s", stored, 8)
    if version != 1 or mode not in (STREAM, SECTORS):
        raise ValueError(f"version {version} with mode {mode} is unknown")
    key = derive(keys[key_id[::-1]], salt, b"tholos file")
    if mode == STREAM:
        return Cipher(algorithms.AES(key[:32]), modes.CTR(bytes(16))).decryptor().update(stored[64:])
    starts = range(4096, len(stored), SECTOR_BYTES)
    return b"".join(decrypt_sector(key, number, stored[start:start + SECTOR_BYTES]) for number, start in enumerate(starts))


def decrypt_object(keys: Keys, name: str, stored: bytes) -> bytes:
    """`name` is the object's key inside its location."""
    parts, size = [], None
    for number, start in enumerate(range(0, len(stored), CHUNK_BYTES)):
        chunk = stored[start:start + CHUNK_BYTES]
        magic, key_id, salt, size = struct.unpack_from("<8s8s16sQ", chunk)
        if magic != OBJECT_MAGIC:
            raise ValueError(f"chunk {number} of {name} has no header")
        key = derive(keys[key_id[::-1]], salt, b"tholos object")[:32]
        associated = chunk[:48] + number.to_bytes(8, "little") + name.removesuffix("-enc").encode()
        parts.append(AESGCM(key).decrypt(number.to_bytes(12, "little"), chunk[48:], associated))
    if sum(map(len, parts)) != size:
        raise ValueError(f"{name} is cut")
    return b"".join(parts)


def main() -> None:
    match sys.argv[1:]:
        case [key_file, file]:
            plain = decrypt_file(read_keys(Path(key_file)), Path(file).read_bytes())
        case [key_file, location, name]:
            plain = decrypt_object(read_keys(Path(key_file)), name, Path(location, name).read_bytes())
        case _:
            sys.exit(__doc__)
    sys.stdout.buffer.write(plain)


if __name__ == "__main__":
    main()

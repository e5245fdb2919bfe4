package tholos

import (
	"encoding/binary"
	"math/bits"
)

// tokenOf is Cassandra's variant of MurmurHash3, which extends the sign of the last bytes.
func tokenOf(key []byte) int64 {
	const c1, c2 = 0x87c37b91114253d5, 0x4cf5ad432745937f
	var h1, h2 uint64
	rest := key
	for ; len(rest) >= 16; rest = rest[16:] {
		h1 ^= bits.RotateLeft64(binary.LittleEndian.Uint64(rest)*c1, 31) * c2
		h1 = (bits.RotateLeft64(h1, 27)+h2)*5 + 0x52dce729
		h2 ^= bits.RotateLeft64(binary.LittleEndian.Uint64(rest[8:])*c2, 33) * c1
		h2 = (bits.RotateLeft64(h2, 31)+h1)*5 + 0x38495ab5
	}
	var tail [2]uint64
	for i, b := range rest {
		tail[i/8] ^= uint64(int8(b)) << (i % 8 * 8)
	}
	h1 ^= bits.RotateLeft64(tail[0]*c1, 31)*c2 ^ uint64(len(key))
	h2 ^= bits.RotateLeft64(tail[1]*c2, 33)*c1 ^ uint64(len(key))
	return int64(finishHash(h1+h2) + finishHash(h1+2*h2))
}

func finishHash(h uint64) uint64 {
	h = (h ^ h>>33) * 0xff51afd7ed558ccd
	h = (h ^ h>>33) * 0xc4ceb9fe1a85ec53
	return h ^ h>>33
}

// partitionKey joins the values at these indexes of a well-formed sequence.
func partitionKey(values []byte, indexes []uint32) (key []byte) {
	for _, index := range indexes {
		in := reader{rest: values}
		for range index {
			in.value()
		}
		part := in.value()
		if len(indexes) == 1 {
			return part
		}
		key = append(append(binary.BigEndian.AppendUint16(key, uint16(len(part))), part...), 0)
	}
	return key
}

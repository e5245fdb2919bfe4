package tholos

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/big"
	"math/bits"
	"net/netip"
	"reflect"
	"strings"
	"time"

	api "tholos.invalid/tholos.git/client/go/tholosv1"
)

// Decimal is Unscaled * 10^-Scale.
type Decimal struct {
	Unscaled *big.Int
	Scale    int32
}

// Duration is a value of CQL's type duration.
type Duration struct {
	Months, Days int32
	Nanoseconds  int64
}

// Raw has the CQL bytes of a value of any type. It also tells the empty value of a type such as int from null.
type Raw []byte

// Unset is a bound value that leaves its column as it is.
type Unset struct{}

// The numbers of Type.id in tholos.proto.
const (
	typeVector = iota
	typeASCII
	typeBigint
	typeBlob
	typeBoolean
	typeCounter
	typeDecimal
	typeDouble
	typeFloat
	typeInt
	_
	typeTimestamp
	typeUUID
	typeText
	typeVarint
	typeTimeUUID
	typeInet
	typeDate
	typeTime
	typeSmallint
	typeTinyint
	typeDuration
	typeList  = 0x20
	typeMap   = 0x21
	typeSet   = 0x22
	typeUser  = 0x30
	typeTuple = 0x31
)

const secondsPerDay = 86400

// For each simple type: the Go type that an `any` gets, its size if that is fixed, and whether a vector omits that size.
var simpleTypes = [...]struct {
	zero   any
	size   int
	packed bool
}{
	typeASCII: {zero: ""}, typeText: {zero: ""}, typeBlob: {zero: []byte{}}, typeBoolean: {false, 1, true},
	typeTinyint: {int8(0), 1, false}, typeSmallint: {int16(0), 2, false}, typeInt: {int32(0), 4, true},
	typeBigint: {int64(0), 8, true}, typeCounter: {int64(0), 8, false}, typeVarint: {zero: &big.Int{}}, typeDecimal: {zero: Decimal{}},
	typeFloat: {float32(0), 4, true}, typeDouble: {0.0, 8, true}, typeUUID: {[16]byte{}, 16, true}, typeTimeUUID: {[16]byte{}, 16, true},
	typeTimestamp: {time.Time{}, 8, true}, typeDate: {time.Time{}, 4, false}, typeTime: {time.Duration(0), 8, false},
	typeDuration: {zero: Duration{}}, typeInet: {zero: netip.Addr{}},
}

var errMalformed = errors.New("malformed value in the response")

func isSimple(of *api.Type) bool {
	return int(of.Id) < len(simpleTypes) && simpleTypes[of.Id].zero != nil
}

// Timestamps and times count, as milliseconds and nanoseconds.
func isInteger(id uint32) bool {
	return id == typeInt || id == typeBigint || id == typeCounter || id == typeSmallint || id == typeTinyint || id == typeTimestamp ||
		id == typeTime
}

func isSequence(v reflect.Value) bool { return v.Kind() == reflect.Slice || v.Kind() == reflect.Array }

func isBytes(v reflect.Value) bool {
	return isSequence(v) && v.Type().Elem() == reflect.TypeFor[byte]()
}

// packedSize is 0 if each element of a vector has a length.
func packedSize(of *api.Type) int {
	if of.Id == typeVector && len(of.Arguments) == 1 {
		return packedSize(of.Arguments[0]) * int(of.Dimension)
	}
	if isSimple(of) && simpleTypes[of.Id].packed {
		return simpleTypes[of.Id].size
	}
	return 0
}

func mismatch(v reflect.Value) error { return fmt.Errorf("the Go type %v does not fit", v.Type()) }

// fieldsOf returns the part of a struct, slice or array for each field of a tuple or user type. A struct may lack fields of a user type.
func fieldsOf(of *api.Type, v reflect.Value) ([]reflect.Value, error) {
	fields := make([]reflect.Value, len(of.Arguments))
	if isSequence(v) && v.Len() == len(fields) {
		for i := range fields {
			fields[i] = v.Index(i)
		}
		return fields, nil
	}
	if v.Kind() != reflect.Struct {
		return nil, mismatch(v)
	}
	count := 0
	for i := range v.NumField() {
		field := v.Type().Field(i)
		if !field.IsExported() || field.Tag.Get("cql") == "-" {
			continue
		}
		index := count
		if of.Id == typeUser {
			index = indexOfField(of.FieldNames, field)
		}
		if index >= len(fields) {
			return nil, fmt.Errorf("the CQL type has no field %s", field.Name)
		}
		fields[index] = v.Field(i)
		count++
	}
	if count == 0 || of.Id != typeUser && count != len(fields) {
		return nil, mismatch(v)
	}
	return fields, nil
}

func indexOfField(names []string, field reflect.StructField) int {
	tag := field.Tag.Get("cql")
	for i, name := range names {
		if name == tag || tag == "" && strings.EqualFold(strings.ReplaceAll(name, "_", ""), field.Name) {
			return i
		}
	}
	return len(names)
}

// After its first error, a reader is at its end.
type reader struct {
	rest []byte
	err  error
}

func (r *reader) take(size uint64) (data []byte) {
	if size > uint64(len(r.rest)) {
		r.rest, r.err = nil, errMalformed
		return nil
	}
	data, r.rest = r.rest[:size:size], r.rest[size:]
	return data
}

// value reads a length and that many bytes. Null is nil.
func (r *reader) value() []byte {
	if length := r.take(4); length != nil && length[0] < 0x80 {
		return r.take(uint64(binary.BigEndian.Uint32(length)))
	}
	return nil
}

func (r *reader) values(count int) [][]byte {
	all := make([][]byte, count)
	for i := range all {
		all[i] = r.value()
	}
	return all
}

// The leading ones of the first byte count the bytes that follow.
func (r *reader) vint() uint64 {
	first := r.take(1)
	if first == nil {
		return 0
	}
	more := bits.LeadingZeros8(^first[0])
	value := uint64(first[0] & (0xff >> more))
	for _, b := range r.take(uint64(more)) {
		value = value<<8 | uint64(b)
	}
	return value
}

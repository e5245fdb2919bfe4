package tholos

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/bits"
	"net/netip"
	"reflect"
	"slices"
	"time"

	api "tholos.invalid/tholos.git/client/go/tholosv1"
)

func appendBound(out []byte, of *api.Type, value any) ([]byte, error) {
	if _, ok := value.(Unset); ok {
		return appendInteger(out, -2, 4), nil
	}
	return appendFramed(out, of, reflect.ValueOf(value))
}

// indirect returns the invalid Value for null.
func indirect(v reflect.Value) reflect.Value {
	for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if (v.Kind() == reflect.Slice || v.Kind() == reflect.Map) && v.IsNil() {
		return reflect.Value{}
	}
	return v
}

func appendFramed(out []byte, of *api.Type, v reflect.Value) ([]byte, error) {
	start := len(out)
	out = appendInteger(out, -1, 4)
	out, isNull, err := appendNullable(out, of, v)
	if err == nil && !isNull {
		binary.BigEndian.PutUint32(out[start:], uint32(len(out)-start-4))
	}
	return out, err
}

func appendValue(out []byte, of *api.Type, v reflect.Value) ([]byte, error) {
	switch {
	case !v.IsValid():
		return nil, errors.New("null is not allowed here")
	case v.Type() == reflect.TypeFor[Raw]():
		return append(out, v.Bytes()...), nil
	case isSimple(of):
		return appendSimple(out, of.Id, v)
	case of.Id == typeUser || of.Id == typeTuple:
		return appendFields(out, of, v)
	case of.Id == typeMap && v.Kind() == reflect.Map:
		pairs := make([][2]any, 0, v.Len())
		for key, value := range v.Seq2() {
			pairs = append(pairs, [2]any{key.Interface(), value.Interface()})
		}
		return appendElements(out, of, reflect.ValueOf(pairs))
	case isSequence(v) && len(of.Arguments) > 0:
		return appendElements(out, of, v)
	}
	return nil, mismatch(v)
}

func appendElements(out []byte, of *api.Type, v reflect.Value) (_ []byte, err error) {
	if of.Id != typeVector {
		out = appendInteger(out, int64(v.Len()), 4)
	} else if v.Len() != int(of.Dimension) {
		return nil, fmt.Errorf("expected %d elements, not %d", of.Dimension, v.Len())
	}
	for i := 0; i < v.Len() && err == nil; i++ {
		switch element := indirect(v.Index(i)); {
		case of.Id == typeMap:
			out, err = appendValue(out, &api.Type{Id: typeTuple, Arguments: of.Arguments}, element)
		case of.Id != typeVector:
			out, err = appendFramed(out, of.Arguments[0], element)
		case packedSize(of) > 0:
			out, err = appendValue(out, of.Arguments[0], element)
		default:
			var data []byte
			data, err = appendValue(nil, of.Arguments[0], element)
			out = append(appendVint(out, uint64(len(data))), data...)
		}
	}
	return out, err
}

func appendFields(out []byte, of *api.Type, v reflect.Value) ([]byte, error) {
	if named, ok := v.Interface().(map[string]any); ok {
		ordered := make([]any, len(of.FieldNames))
		for name, value := range named {
			i := slices.Index(of.FieldNames, name)
			if i < 0 {
				return nil, fmt.Errorf("the CQL type has no field %s", name)
			}
			ordered[i] = value
		}
		v = reflect.ValueOf(ordered)
	}
	fields, err := fieldsOf(of, v)
	for i := 0; i < len(fields) && err == nil; i++ {
		out, err = appendFramed(out, of.Arguments[i], fields[i])
	}
	return out, err
}

func appendSimple(out []byte, id uint32, v reflect.Value) ([]byte, error) {
	size := simpleTypes[id].size
	switch {
	case v.CanInt() && id != typeDuration:
		return appendNumber(out, id, v, v.Int())
	case v.CanUint() && id == typeVarint:
		return appendVarint(out, new(big.Int).SetUint64(v.Uint())), nil
	case v.CanUint() && v.Uint() <= math.MaxInt64:
		return appendNumber(out, id, v, int64(v.Uint()))
	case v.Kind() == reflect.String && (id == typeText || id == typeASCII):
		return append(out, v.String()...), nil
	case v.Kind() == reflect.String && hasTextForm(id):
		return appendFromText(out, id, v.String())
	case v.Kind() == reflect.Bool && id == typeBoolean:
		return binary.Append(out, binary.BigEndian, v.Bool())
	case v.CanFloat() && id == typeDouble:
		return binary.BigEndian.AppendUint64(out, math.Float64bits(v.Float())), nil
	case v.CanFloat() && id == typeFloat && !reflect.TypeFor[float32]().OverflowFloat(v.Float()):
		return binary.BigEndian.AppendUint32(out, math.Float32bits(float32(v.Float()))), nil
	case isBytes(v) && (id == typeBlob || size == 16 && v.Len() == 16):
		out = append(out, make([]byte, v.Len())...)
		reflect.Copy(reflect.ValueOf(out[len(out)-v.Len():]), v)
		return out, nil
	}
	if out, ok := appendNamedType(out, id, v.Interface()); ok {
		return out, nil
	}
	return nil, mismatch(v)
}

func appendNumber(out []byte, id uint32, v reflect.Value, n int64) ([]byte, error) {
	size := simpleTypes[id].size
	switch {
	case id == typeVarint:
		return appendVarint(out, big.NewInt(n)), nil
	case id == typeDouble || id == typeFloat:
		return appendSimple(out, id, reflect.ValueOf(float64(n)))
	case !isInteger(id) || id != typeTime && v.Type() == reflect.TypeFor[time.Duration]():
		return nil, mismatch(v)
	case n>>(8*size-1) != n>>63:
		return nil, fmt.Errorf("%d is out of range", n)
	}
	return appendInteger(out, n, size), nil
}

func appendNamedType(out []byte, id uint32, value any) ([]byte, bool) {
	switch v := value.(type) {
	case time.Time:
		if id == typeDate {
			days := time.Date(v.Year(), v.Month(), v.Day(), 0, 0, 0, 0, time.UTC).Unix() / secondsPerDay
			return appendInteger(out, days+1<<31, 4), days == int64(int32(days))
		}
		return appendInteger(out, v.UnixMilli(), 8), id == typeTimestamp
	case time.Duration:
		return appendNamedType(out, id, Duration{Nanoseconds: int64(v)})
	case Duration:
		for _, n := range []int64{int64(v.Months), int64(v.Days), v.Nanoseconds} {
			out = appendVint(out, uint64(n<<1^n>>63))
		}
		return out, id == typeDuration
	case big.Int:
		return appendVarint(out, &v), id == typeVarint
	case Decimal:
		if v.Unscaled == nil {
			v.Unscaled = new(big.Int)
		}
		return appendVarint(appendInteger(out, int64(v.Scale), 4), v.Unscaled), id == typeDecimal
	case netip.Addr:
		return append(out, v.AsSlice()...), id == typeInet && v.IsValid()
	}
	return nil, false
}

func appendInteger(out []byte, n int64, size int) []byte {
	for shift := 8 * (size - 1); shift >= 0; shift -= 8 {
		out = append(out, byte(n>>shift))
	}
	return out
}

func appendVarint(out []byte, n *big.Int) []byte {
	var sign byte
	if n.Sign() < 0 {
		n, sign = new(big.Int).Not(n), 0xff
	}
	for _, b := range n.FillBytes(make([]byte, n.BitLen()/8+1)) {
		out = append(out, b^sign)
	}
	return out
}

func appendVint(out []byte, n uint64) []byte {
	more := min(8, max(0, bits.Len64(n)-1)/7)
	return appendInteger(append(out, ^byte(0xff>>more)|byte(n>>(8*more))), int64(n), more)
}

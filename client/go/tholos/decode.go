package tholos

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/big"
	"net/netip"
	"reflect"
	"time"

	api "tholos.invalid/tholos.git/client/go/tholosv1"
)

// The empty value of a type such as int counts as null.
func isNull(of *api.Type, data []byte) bool {
	return data == nil || len(data) == 0 && of.Id != typeText && of.Id != typeASCII && of.Id != typeBlob
}

// decodePlain is decode for a target that is not taken as a Scanner.
func decodePlain(of *api.Type, data []byte, target reflect.Value) error {
	target.SetZero()
	switch {
	case target.Type() == reflect.TypeFor[Raw]():
		target.SetBytes(bytes.Clone(data))
		return nil
	case isNull(of, data):
		return nil
	case target.Kind() == reflect.Pointer:
		target.Set(reflect.New(target.Type().Elem()))
		return decode(of, data, target.Elem())
	case target.Kind() == reflect.Interface && target.NumMethod() == 0:
		value := reflect.New(defaultType(of)).Elem()
		err := decode(of, data, value)
		target.Set(value)
		return err
	case isSimple(of):
		return decodeSimple(of.Id, data, target)
	case of.Id == typeUser || of.Id == typeTuple:
		return decodeFields(of, &reader{rest: data}, target)
	case len(of.Arguments) == 0:
		return errMalformed
	case of.Id == typeMap && target.Kind() == reflect.Map:
		return decodeMap(of, data, target)
	case target.Kind() == reflect.Slice:
		return decodeElements(of, data, target)
	case target.Kind() == reflect.Array:
		elements := reflect.New(reflect.SliceOf(target.Type().Elem())).Elem()
		if err := decodeElements(of, data, elements); err != nil {
			return err
		}
		if elements.Len() != target.Len() {
			return fmt.Errorf("%d elements do not fit %v", elements.Len(), target.Type())
		}
		reflect.Copy(target, elements)
		return nil
	}
	return mismatch(target)
}

func defaultType(of *api.Type) reflect.Type {
	switch {
	case isSimple(of):
		return reflect.TypeOf(simpleTypes[of.Id].zero)
	case of.Id == typeUser:
		return reflect.TypeFor[map[string]any]()
	case of.Id == typeTuple || len(of.Arguments) == 0:
		return reflect.TypeFor[[]any]()
	case of.Id != typeMap:
		return reflect.SliceOf(defaultType(of.Arguments[0]))
	}
	if key := of.Arguments[0]; isSimple(key) && key.Id != typeBlob && key.Id != typeVarint && key.Id != typeDecimal {
		return reflect.MapOf(defaultType(key), defaultType(of.Arguments[len(of.Arguments)-1]))
	}
	return reflect.TypeFor[[][2]any]()
}

func decodeMap(of *api.Type, data []byte, target reflect.Value) error {
	in := reader{rest: data}
	target.Set(reflect.MakeMap(target.Type()))
	key, value := reflect.New(target.Type().Key()).Elem(), reflect.New(target.Type().Elem()).Elem()
	for in.take(4); len(in.rest) > 0; target.SetMapIndex(key, value) {
		key.SetZero()
		value.SetZero()
		if err := decode(of.Arguments[0], in.value(), key); err != nil {
			return err
		}
		if !key.Comparable() {
			return mismatch(target)
		}
		if err := decode(of.Arguments[len(of.Arguments)-1], in.value(), value); err != nil {
			return err
		}
	}
	return in.err
}

func decodeElements(of *api.Type, data []byte, target reflect.Value) (err error) {
	in := reader{rest: data}
	if of.Id != typeVector {
		in.take(4)
	}
	target.Set(reflect.MakeSlice(target.Type(), 0, 0))
	for i := 0; len(in.rest) > 0; i++ {
		target.Grow(1)
		target.SetLen(i + 1)
		switch element := of.Arguments[0]; {
		case of.Id == typeMap:
			err = decodeFields(of, &in, target.Index(i))
		case of.Id != typeVector:
			err = decode(element, in.value(), target.Index(i))
		case packedSize(element) > 0:
			err = decode(element, in.take(uint64(packedSize(element))), target.Index(i))
		default:
			err = decode(element, in.take(in.vint()), target.Index(i))
		}
		if err != nil {
			return err
		}
	}
	return in.err
}

func decodeFields(of *api.Type, in *reader, target reflect.Value) error {
	if of.Id == typeUser && target.Type() == reflect.TypeFor[map[string]any]() {
		var ordered []any
		err := decodeFields(of, in, reflect.ValueOf(&ordered).Elem())
		named := map[string]any{}
		for i := range min(len(ordered), len(of.FieldNames)) {
			named[of.FieldNames[i]] = ordered[i]
		}
		target.Set(reflect.ValueOf(named))
		return err
	}
	if target.Kind() == reflect.Slice {
		target.Set(reflect.MakeSlice(target.Type(), len(of.Arguments), len(of.Arguments)))
	}
	fields, err := fieldsOf(of, target)
	for i := 0; i < len(fields) && err == nil && len(in.rest) > 0; i++ {
		if data := in.value(); fields[i].IsValid() {
			err = decode(of.Arguments[i], data, fields[i])
		}
	}
	if err != nil {
		return err
	}
	return in.err
}

func decodeSimple(id uint32, data []byte, target reflect.Value) error {
	size := simpleTypes[id].size
	switch {
	case size != 0 && len(data) != size:
		return errMalformed
	case (target.CanInt() || target.CanUint()) && (isInteger(id) || id == typeVarint):
		return decodeInteger(data, target)
	case target.Kind() == reflect.String && (id == typeText || id == typeASCII):
		target.SetString(string(data))
	case target.Kind() == reflect.Bool && id == typeBoolean:
		target.SetBool(data[0] != 0)
	case id == typeDouble:
		return setFloat(target, math.Float64frombits(uint64(integerOf(data))))
	case id == typeFloat:
		return setFloat(target, float64(math.Float32frombits(uint32(integerOf(data)))))
	case target.Kind() == reflect.String && hasTextForm(id):
		text, err := textOf(id, data)
		target.SetString(text)
		return err
	case isBytes(target) && (id == typeBlob || size == 16) && target.Kind() == reflect.Slice:
		target.SetBytes(bytes.Clone(data))
	case isBytes(target) && (id == typeBlob || size == 16) && target.Len() == len(data):
		copy(target.Bytes(), data)
	default:
		value, err := namedTypeOf(id, data)
		if err != nil {
			return err
		}
		if d, ok := value.(Duration); ok && target.Type() == reflect.TypeFor[time.Duration]() {
			if d.Months != 0 || d.Days != 0 {
				return errors.New("a time.Duration has no months or days")
			}
			value = time.Duration(d.Nanoseconds)
		}
		if reflect.TypeOf(value) != target.Type() {
			return mismatch(target)
		}
		target.Set(reflect.ValueOf(value))
	}
	return nil
}

func setFloat(target reflect.Value, value float64) error {
	switch {
	case target.CanFloat() && !target.OverflowFloat(value):
		target.SetFloat(value)
		return nil
	case !target.CanFloat() && !target.CanInt() && !target.CanUint():
		return mismatch(target)
	case target.CanFloat() || value != math.Trunc(value) || math.IsInf(value, 0):
		return fmt.Errorf("%v does not fit %v", value, target.Type())
	}
	whole, _ := big.NewFloat(value).Int(nil)
	return decodeInteger(appendVarint(nil, whole), target)
}

func decodeInteger(data []byte, target reflect.Value) error {
	if n := integerOf(data); len(data) <= 8 && target.CanInt() && !target.OverflowInt(n) {
		target.SetInt(n)
		return nil
	}
	n := varintOf(data)
	if !target.CanUint() || !n.IsUint64() || target.OverflowUint(n.Uint64()) {
		return fmt.Errorf("%v is out of range for %v", n, target.Type())
	}
	target.SetUint(n.Uint64())
	return nil
}

func namedTypeOf(id uint32, data []byte) (value any, err error) {
	in := reader{rest: data}
	switch id {
	case typeTimestamp:
		value = time.UnixMilli(integerOf(data)).UTC()
	case typeDate:
		value = time.Unix((int64(uint32(integerOf(data)))-1<<31)*secondsPerDay, 0).UTC()
	case typeVarint:
		value = *varintOf(data)
	case typeDecimal:
		scale := integerOf(in.take(4))
		value = Decimal{varintOf(in.rest), int32(scale)}
	case typeDuration:
		next := func() int64 { n := in.vint(); return int64(n>>1) ^ -int64(n&1) }
		value = Duration{int32(next()), int32(next()), next()}
	case typeInet:
		var ok bool
		if value, ok = netip.AddrFromSlice(data); !ok {
			return nil, errMalformed
		}
	}
	return value, in.err
}

func integerOf(data []byte) (n int64) {
	if len(data) > 0 && data[0] >= 0x80 {
		n = -1
	}
	for _, b := range data {
		n = n<<8 | int64(b)
	}
	return n
}

func varintOf(data []byte) *big.Int {
	n := new(big.Int).SetBytes(data)
	if len(data) > 0 && data[0] >= 0x80 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(data))))
	}
	return n
}

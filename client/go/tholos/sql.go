package tholos

import (
	"database/sql"
	"database/sql/driver"
	"fmt"
	"reflect"
	"strings"

	api "tholos.invalid/tholos.git/client/go/tholosv1"
)

// isSQLNull reports whether it is a sql.Null[T] or a sql.NullString, sql.NullTime and so on. Field 0 is the value, and field 1 is Valid.
func isSQLNull(of reflect.Type) bool {
	return of.Kind() == reflect.Struct && of.PkgPath() == "database/sql" && strings.HasPrefix(of.Name(), "Null") && of.NumField() == 2
}

// The method may belong to the pointer, which a value in an interface does not have.
func valuerOf(v reflect.Value) (driver.Valuer, bool) {
	if v.Type().PkgPath() == "" && v.Kind() != reflect.Struct || !reflect.PointerTo(v.Type()).Implements(reflect.TypeFor[driver.Valuer]()) {
		return nil, false
	}
	pointer := reflect.New(v.Type())
	pointer.Elem().Set(v)
	return pointer.Interface().(driver.Valuer), true
}

// appendNullable appends nothing for null. A simple type gets what a Valuer returns, if that fits. Other types prefer the value's own
// elements and fields, since its Valuer is probably meant for a column of another database.
func appendNullable(out []byte, of *api.Type, v reflect.Value) (_ []byte, isNull bool, err error) {
	if v = indirect(v); !v.IsValid() {
		return out, true, nil
	}
	valuer, ok := valuerOf(v)
	switch {
	case ok && isSQLNull(v.Type()) && !v.Field(1).Bool():
		return out, true, nil
	case ok && isSQLNull(v.Type()):
		return appendNullable(out, of, v.Field(0))
	case !ok || !isSimple(of):
		if own, err := appendValue(out, of, v); err == nil || !ok {
			return own, false, err
		}
	}
	value, err := valuer.Value()
	given := indirect(reflect.ValueOf(value))
	if err != nil || !given.IsValid() {
		return out, true, err
	}
	if isBytes(given) && given.Kind() == reflect.Slice && (of.Id == typeText || of.Id == typeASCII) {
		given = reflect.ValueOf(string(given.Bytes())) // as from json.Marshal
	}
	converted, err := appendValue(out, of, given)
	if err == nil {
		return converted, false, nil
	}
	if own, ownErr := appendValue(out, of, v); ownErr == nil {
		return own, false, nil
	}
	return nil, false, fmt.Errorf("the Value of %v: %w", v.Type(), err)
}

// decode replaces the target, and shares no memory with its earlier value. A Scanner sees to that by itself.
func decode(of *api.Type, data []byte, target reflect.Value) error {
	if target.Type().PkgPath() == "" && target.Kind() != reflect.Struct || !target.CanAddr() {
		return decodePlain(of, data, target)
	}
	scanner, ok := target.Addr().Interface().(sql.Scanner)
	switch {
	case !ok:
		return decodePlain(of, data, target)
	case isSQLNull(target.Type()):
		target.Field(1).SetBool(!isNull(of, data))
		if err := decode(of, data, target.Field(0)); err == nil || !isSimple(of) {
			return err
		}
	case !isSimple(of):
		if own := reflect.New(target.Type()).Elem(); decodePlain(of, data, own) == nil {
			target.Set(own)
			return nil
		}
	}
	if isNull(of, data) {
		if target.Kind() != reflect.Struct { // Some Scanners ignore null. A struct may hold settings or a destination.
			target.SetZero()
		}
		return scanner.Scan(nil)
	}
	value := reflect.New(driverType(of)).Elem()
	if err := decodePlain(of, data, value); err != nil {
		return err
	}
	return scanner.Scan(value.Interface())
}

// driverType is what a Scanner gets: one of the types of driver.Value, where one fits.
func driverType(of *api.Type) reflect.Type {
	switch {
	case hasTextForm(of.Id):
		return reflect.TypeFor[string]()
	case of.Id == typeFloat:
		return reflect.TypeFor[float64]()
	case isInteger(of.Id) && of.Id != typeTimestamp:
		return reflect.TypeFor[int64]()
	}
	return defaultType(of)
}

package tholos

import (
	"fmt"
	"reflect"
	"slices"
	"sync"
)

// Fields binds each marker to the field of its name in a struct, or in a pointer to one. Pass it as the only value. A `?` has the name of
// its column.
type Fields struct{ Of any }

// structFields has, for each struct type, the fields that stand for columns. Those of embedded structs are among them.
var structFields sync.Map

func columnFieldsOf(of reflect.Type) []reflect.StructField {
	if known, ok := structFields.Load(of); ok {
		return known.([]reflect.StructField)
	}
	fields := slices.DeleteFunc(reflect.VisibleFields(of), func(field reflect.StructField) bool {
		return !field.IsExported() || field.Tag.Get("cql") == "-" || field.Anonymous && field.Tag.Get("cql") == ""
	})
	structFields.Store(of, fields)
	return fields
}

func (f Fields) inOrder(names []string) ([]any, error) {
	v := indirect(reflect.ValueOf(f.Of))
	if v.Kind() != reflect.Struct {
		return nil, fmt.Errorf("tholos.Fields needs a struct, not %T", f.Of)
	}
	fields, values := columnFieldsOf(v.Type()), make([]any, len(names))
	for i, name := range names {
		at := slices.IndexFunc(fields, func(field reflect.StructField) bool { return indexOfField(names[i:i+1], field) == 0 })
		if at < 0 {
			return nil, fmt.Errorf("%v has no field for the marker %s", v.Type(), name)
		}
		if slices.Index(names, name) != i {
			return nil, fmt.Errorf("two markers have the name %s, so a struct cannot fill them", name)
		}
		if field, err := v.FieldByIndexErr(fields[at].Index); err == nil { // Behind a nil pointer it is null.
			values[i] = field.Interface()
		}
	}
	return values, nil
}

// ScanStruct stores the columns in the fields that have their names, as for a user type. It skips other columns. A field without a
// column is an error, unless it has the tag `cql:"-"`.
func (r Row) ScanStruct(target any) error {
	if r.err != nil {
		return r.err
	}
	v := reflect.ValueOf(target)
	if v.Kind() == reflect.Pointer && v.Elem().Kind() == reflect.Pointer {
		v.Elem().Set(reflect.New(v.Type().Elem().Elem()))
		v = v.Elem()
	}
	if v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
		return fmt.Errorf("tholos: the target %T is nil or no pointer to a struct", target)
	}
	targets := make([]any, len(r.values))
	for _, each := range columnFieldsOf(v.Elem().Type()) {
		i := indexOfField(r.Columns(), each)
		if i == len(targets) {
			return fmt.Errorf("tholos: the field %s of %T is not among the columns %v", each.Name, target, r.Columns())
		}
		field, err := v.Elem().FieldByIndexErr(each.Index)
		if err != nil {
			return fmt.Errorf("tholos: the field %s of %T: %w", each.Name, target, err)
		}
		targets[i] = field.Addr().Interface()
	}
	return r.Scan(targets...)
}

// Collect returns the remaining rows as structs, or as pointers to them (Row.ScanStruct).
func Collect[T any](rows *Rows) (all []T, err error) {
	for rows.Next() {
		var each T
		if err := rows.ScanStruct(&each); err != nil {
			return nil, err
		}
		all = append(all, each)
	}
	return all, rows.Err()
}

package tholos

import (
	"database/sql"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"testing"
	"time"

	api "tholos.invalid/tholos.git/client/go/tholosv1"
)

type place struct {
	StreetName string
	Level      *int `cql:"floor"`
}

var samples = []struct {
	cqlType, literal string
	value, bad       any
}{
	{"tinyint", "-128", int8(-128), 128},
	{"smallint", "258", uint16(258), -32769},
	{"int", "-2", -2, "1"},
	{"int", "null", (*int)(nil), 1.5},
	{"int", "blobAsInt(0x)", Raw{}, Raw{1}},
	{"bigint", "9223372036854775807", int64(math.MaxInt64), uint64(1 << 63)},
	{"varint", "18446744073709551615", uint64(math.MaxUint64), 1.0},
	{"varint", "-129", big.NewInt(-129), "one"},
	{"decimal", "-1.50", Decimal{big.NewInt(-150), 2}, 1.5},
	{"float", "0.1", float32(0.1), 1e300},
	{"double", "0.1", 0.1, true},
	{"boolean", "true", true, 1},
	{"ascii", "''", new(string), "é"},
	{"text", "'é😀'", "é😀", "\xff"},
	{"blob", "0x00ff", []byte{0, 255}, 1},
	{"uuid", "01000000-0000-4000-0000-000000000002", [16]byte{0: 1, 6: 0x40, 15: 2}, []byte{1}},
	{"timeuuid", "00000000-0000-1000-0000-000000000000", [16]byte{6: 0x10}, [16]byte{6: 0x40}},
	{"timestamp", "'1969-12-31 23:59:59.999Z'", time.UnixMilli(-1).UTC(), time.Second},
	{"date", "'1969-12-31'", time.Date(1969, 12, 31, 0, 0, 0, 0, time.UTC), 1},
	{"time", "'01:00:00.000000001'", time.Hour + 1, 24 * time.Hour},
	{"duration", "-1y2d3s", Duration{-12, -2, -3e9}, Duration{1, -1, 0}},
	{"inet", "'192.0.2.1'", netip.MustParseAddr("192.0.2.1"), netip.Addr{}},
	{"list<int>", "[2, 1]", []int{2, 1}, []any{nil}},
	{"set<text>", "{'b', 'a'}", []string{"a", "b"}, "a"},
	{"frozen<map<text, list<int>>>", "{'a': [1], 'b': []}", map[string][]int{"a": {1}, "b": {}}, map[int]int{1: 1}},
	{"map<blob, int>", "{0x01: 2}", [][2]any{{[]byte{1}, int32(2)}}, []int{1}},
	{"tuple<int, int>", "(1, 2)", struct{ A, B int }{1, 2}, []int{1}},
	{"place", "{street_name: 'a', floor: 0}", place{"a", new(int)}, struct{ Other int }{}},
	{"place", "{street_name: 'a'}", map[string]any{"street_name": "a", "floor": nil}, map[string]any{"other": 1}},
	{"vector<float, 2>", "[1, 0.5]", []float32{1, 0.5}, []float32{1}},
	{"vector<text, 2>", "['a', 'bc']", []string{"a", "bc"}, []any{"a", nil}},
	{"vector<float, 2>", "[1, 0.5]", [2]float64{1, 0.5}, [3]float64{}},
	{"double", "3", 3, "3"},
	{"double", "0.5", float32(0.5), time.Time{}},
	{"duration", "90s", 90 * time.Second, 90},
	{"uuid", "01000000-0000-4000-0000-0000000000ab", "01000000-0000-4000-0000-0000000000ab", "01000000-0000-4000-0000-0000000000a-"},
	{"inet", "'2001:db8::1'", "2001:db8::1", "localhost"},
	{"varint", "-18446744073709551616", "-18446744073709551616", "1.5"},
	{"list<decimal>", "[-0.050, 12, 1E+30, 1.5]", []string{"-0.050", "12", "1E30", "1.5"}, []string{"1.-5"}},
	{"text", "'a'", sql.NullString{String: "a", Valid: true}, sql.NullInt64{Valid: true}},
	{"int", "null", sql.NullInt32{}, sql.NullString{Valid: true}},
	{"timestamp", "0", sql.NullTime{Time: time.UnixMilli(0).UTC(), Valid: true}, sql.NullBool{Valid: true}},
	{"list<int>", "[1]", sql.Null[[]int]{V: []int{1}, Valid: true}, sql.Null[int]{Valid: true}},
	{"set<text>", "{'green'}", []color{1}, color(1)},
}

func TestValuesEqualTheirLiteralsAndBadOnesNameTheirMarker(t *testing.T) {
	table := "TABLE samples (k int PRIMARY KEY"
	for i, sample := range samples {
		table += fmt.Sprintf(", c%d %s", i, sample.cqlType)
	}
	db := with(t, "TYPE place (street_name text, floor int)", table+")")
	for i, sample := range samples {
		t.Run(sample.cqlType, func(t *testing.T) {
			column, ctx := fmt.Sprint("c", i), t.Context()
			insert, asJSON := "INSERT INTO samples (k, "+column+") VALUES ", "SELECT JSON "+column+" FROM samples WHERE k = ?"
			check(t, db.Exec(ctx, insert+"(1, "+sample.literal+")"))
			check(t, db.Exec(ctx, insert+"(2, ?)", sample.value))
			fails(t, db.Exec(ctx, insert+"(2, ?)", sample.bad), column, false)
			same(t, one[string](t, db, asJSON, 2), one[string](t, db, asJSON, 1))
			target := reflect.New(reflect.TypeOf(sample.value))
			check(t, db.QueryRow(ctx, "SELECT "+column+" FROM samples WHERE k = 1").Scan(target.Interface()))
			same(t, target.Elem().Interface(), sample.value)
		})
	}
}

// The type may be malformed, too.
func randomType(random *rand.Rand, depth int) *api.Type {
	if depth == 0 {
		return &api.Type{Id: random.Uint32N(typeDuration + 2)}
	}
	of := &api.Type{Id: []uint32{typeVector, typeList, typeMap, typeSet, typeUser, typeTuple}[random.IntN(6)],
		Dimension: random.Uint32N(3), FieldNames: []string{"street_name", "floor"}[:random.IntN(3)]}
	for range random.IntN(4) {
		of.Arguments = append(of.Arguments, randomType(random, random.IntN(depth)))
	}
	return of
}

// Most lengths are right, so that the decoder gets to the inner values.
func randomBytes(random *rand.Rand, depth int) (data []byte) {
	if depth == 0 {
		for range []int{0, 1, 2, 3, 4, 8, 16}[random.IntN(7)] {
			data = append(data, byte(random.Uint32()))
		}
		return data
	}
	data = make([]byte, 4*random.IntN(2))
	for range random.IntN(5) {
		inner := randomBytes(random, random.IntN(depth))
		data = append(appendInteger(data, int64(len(inner)-random.IntN(10)/9), 4), inner...)
	}
	return data
}

func TestTheDecoderSurvivesRandomInput(t *testing.T) {
	random, accepted := rand.New(rand.NewPCG(1, 2)), 0
	targets := []reflect.Type{reflect.TypeFor[any](), reflect.TypeFor[map[any]any]()}
	for _, sample := range samples {
		targets = append(targets, reflect.TypeOf(sample.value))
	}
	for i := range 20000 {
		of, data := randomType(random, i%4), randomBytes(random, i%4)
		for j, target := range targets {
			if decode(of, data, reflect.New(target).Elem()) == nil && j == 0 && len(data) > 0 {
				accepted++
			}
		}
	}
	if accepted < 1000 {
		t.Errorf("only %d values were well-formed", accepted)
	}
}

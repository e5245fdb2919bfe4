package tholos

import (
	"encoding/hex"
	"errors"
	"fmt"
	"math/big"
	"net/netip"
	"strconv"
	"strings"
)

// Values of these types also bind and scan as strings.
func hasTextForm(id uint32) bool {
	return id == typeUUID || id == typeTimeUUID || id == typeInet || id == typeVarint || id == typeDecimal
}

var errNoTextForm = errors.New("the string does not spell a value of the type")

func appendFromText(out []byte, id uint32, text string) (_ []byte, err error) {
	var value any
	switch id {
	case typeUUID, typeTimeUUID:
		if len(text) == 36 && text[8] == '-' && text[13] == '-' && text[18] == '-' && text[23] == '-' {
			text = strings.ReplaceAll(text, "-", "")
			if bytes, err := hex.DecodeString(text); err == nil && len(bytes) == 16 {
				return append(out, bytes...), nil
			}
		}
	case typeInet:
		if address, err := netip.ParseAddr(text); err == nil {
			value = address
		}
	case typeVarint:
		if n, ok := new(big.Int).SetString(text, 10); ok {
			value = *n
		}
	case typeDecimal:
		value = parseDecimal(text)
	}
	if out, ok := appendNamedType(out, id, value); ok {
		return out, nil
	}
	return nil, errNoTextForm
}

// parseDecimal returns a Decimal, or nil.
func parseDecimal(text string) any {
	digits, power, hasPower := strings.Cut(strings.ToUpper(text), "E")
	whole, fraction, _ := strings.Cut(digits, ".")
	exponent, err := strconv.ParseInt(power, 10, 33)
	unscaled, ok := new(big.Int).SetString(whole+fraction, 10)
	scale := int64(len(fraction)) - exponent
	if !ok || hasPower && err != nil || strings.ContainsAny(fraction, "+-") || scale != int64(int32(scale)) {
		return nil
	}
	return Decimal{unscaled, int32(scale)}
}

func textOf(id uint32, data []byte) (string, error) {
	if id == typeUUID || id == typeTimeUUID {
		return fmt.Sprintf("%x-%x-%x-%x-%x", data[:4], data[4:6], data[6:8], data[8:10], data[10:]), nil
	}
	value, err := namedTypeOf(id, data)
	switch v := value.(type) {
	case big.Int:
		return v.String(), err
	case Decimal:
		return formatDecimal(v), err
	}
	return fmt.Sprint(value), err
}

// An exponent keeps the scale, and stands for many zeros.
func formatDecimal(d Decimal) string {
	digits, negative := strings.CutPrefix(d.Unscaled.String(), "-")
	switch scale := int(d.Scale); {
	case scale < 0 || scale > len(digits)+20:
		digits += "E" + strconv.Itoa(-scale)
	case scale > 0:
		digits = strings.Repeat("0", max(scale+1-len(digits), 0)) + digits
		digits = digits[:len(digits)-scale] + "." + digits[len(digits)-scale:]
	}
	if negative {
		return "-" + digits
	}
	return digits
}

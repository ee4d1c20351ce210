package node

import (
	"fmt"
	"hash/fnv"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// Text returns a label for data without cycles, such as "Vote Term 2 Granted true". It has the name
// of a struct's type, and each field that is not zero and whose name is not among the omitted. It
// follows pointers and sorts maps. Bytes that are no text are shown by their number and a hash.
func Text(data any, omitted ...string) string {
	value := reflect.Indirect(reflect.ValueOf(data))
	if value.Kind() != reflect.Struct {
		return valueText(value, omitted)
	}
	return strings.TrimSpace(value.Type().Name() + " " + fieldsText(value, omitted))
}

func fieldsText(value reflect.Value, omitted []string) string {
	var words []string
	for i := 0; i < value.NumField(); i++ {
		if field := value.Field(i); !field.IsZero() {
			if name := value.Type().Field(i).Name; !slices.Contains(omitted, name) {
				words = append(words, name, valueText(field, omitted))
			}
		}
	}
	return strings.Join(words, " ")
}

func valueText(value reflect.Value, omitted []string) string {
	var parts []string
	switch value.Kind() {
	case reflect.Invalid:
		return "nil"
	case reflect.Pointer:
		return valueText(value.Elem(), omitted)
	case reflect.Interface:
		// Two types may have the same fields.
		if inner := reflect.Indirect(value.Elem()); inner.Kind() == reflect.Struct {
			return inner.Type().Name() + valueText(inner, omitted)
		}
		return valueText(value.Elem(), omitted)
	case reflect.Struct:
		return "{" + fieldsText(value, omitted) + "}"
	case reflect.String:
		return bytesText(value.String())
	case reflect.Slice, reflect.Array:
		if value.Kind() == reflect.Slice && value.Type().Elem().Kind() == reflect.Uint8 {
			return bytesText(string(value.Bytes()))
		}
		for i := 0; i < value.Len(); i++ {
			parts = append(parts, valueText(value.Index(i), omitted))
		}
	case reflect.Map:
		for entry := value.MapRange(); entry.Next(); {
			parts = append(parts, valueText(entry.Key(), omitted)+":"+valueText(entry.Value(), omitted))
		}
		slices.Sort(parts)
	case reflect.Chan, reflect.Func, reflect.UnsafePointer:
		panic(Error(fmt.Sprintf("a %s is no data: leave it out of messages and disks", value.Type())))
	default:
		return fmt.Sprint(value)
	}
	return "[" + strings.Join(parts, " ") + "]"
}

func bytesText(bytes string) string {
	quoted := strconv.Quote(bytes)
	if !strings.Contains(quoted, `\x`) {
		return quoted
	}
	hash := fnv.New64a()
	hash.Write([]byte(bytes))
	return fmt.Sprintf("<%d bytes %x>", len(bytes), hash.Sum64())
}

package node

import (
	"fmt"
	"hash/fnv"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Text returns a label for data without cycles, such as "Vote Term 2 Granted true". It has the name
// of a declared type, and each field that is not zero and whose name is not among the omitted. It
// follows pointers and sorts maps. Bytes that are no text are shown by their number and a hash.
func Text(data any, omitted ...string) string {
	value := reflect.Indirect(reflect.ValueOf(data))
	if value.Kind() != reflect.Struct {
		return strings.TrimSpace(typeName(value) + " " + valueText(value, omitted))
	}
	return strings.TrimSpace(value.Type().Name() + " " + fieldsText(value, omitted))
}

// typeName returns the name of a value's type, unless that type is built into Go.
func typeName(value reflect.Value) string {
	if !value.IsValid() || value.Type().PkgPath() == "" {
		return ""
	}
	return value.Type().Name()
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
		} else if name := typeName(inner); name != "" {
			return name + "(" + valueText(inner, omitted) + ")"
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

// fingerprint returns a hash of all the data that a value leads to. An empty slice or map counts as nil.
func fingerprint(data any) uint64 { return valueHash(reflect.ValueOf(data), 0) }

func valueHash(value reflect.Value, depth int) (hash uint64) {
	if depth > 10_000 {
		panic(Error("a disk has a cycle of pointers: return plain data from Describe"))
	}
	add := func(part uint64) {
		hash = (hash + part + 1) * 0x9e3779b97f4a7c15
		hash ^= hash >> 29
	}

	switch kind := value.Kind(); {
	case kind == reflect.Pointer || kind == reflect.Interface:
		// A time zone is loaded when it is first used.
		if !value.IsNil() && value.Type() != reflect.TypeOf(time.Local) {
			add(valueHash(value.Elem(), depth+1))
		}
	case kind == reflect.Struct:
		for i := 0; i < value.NumField(); i++ {
			add(valueHash(value.Field(i), depth+1))
		}
	case kind == reflect.String:
		for _, part := range []byte(value.String()) {
			add(uint64(part))
		}
	case kind == reflect.Slice && value.Type().Elem().Kind() == reflect.Uint8:
		for _, part := range value.Bytes() {
			add(uint64(part))
		}
	case kind == reflect.Slice || kind == reflect.Array:
		for i := 0; i < value.Len(); i++ {
			add(valueHash(value.Index(i), depth+1))
		}
	case kind == reflect.Map:
		var sum uint64
		for entry := value.MapRange(); entry.Next(); sum += hash {
			hash = 0
			add(valueHash(entry.Key(), depth+1))
			add(valueHash(entry.Value(), depth+1))
		}
		return sum
	case kind == reflect.Bool && value.Bool():
		return 1
	case value.CanInt():
		return uint64(value.Int())
	case value.CanUint():
		return value.Uint()
	case value.CanFloat():
		return math.Float64bits(value.Float())
	}
	return hash
}

package dlog

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Key is a composite primary key, with its parts in the table's column order.
type Key []any

// EncodeKey returns the record key that SQL writes for a primary key. key is a string, integer, bool, [16]byte (a UUID)
// or a [Key] of these. Pass a date as "2006-01-02", and any other type as text. A [Table] accepts any
// spelling of a value, whereas a record needs the text that SQL shows in _key.
func EncodeKey(key any) (string, error) {
	parts, composite := key.(Key)
	if !composite || len(parts) == 0 {
		parts = Key{key}
	}
	texts := make([]string, len(parts))
	for index, part := range parts {
		text, quoted := "", false
		switch value := reflect.ValueOf(part); {
		case value.Kind() == reflect.String:
			text, quoted = value.String(), true
		case value.Kind() == reflect.Bool:
			text = strconv.FormatBool(value.Bool())
		case value.CanInt():
			text = strconv.FormatInt(value.Int(), 10)
		case value.CanUint():
			text = strconv.FormatUint(value.Uint(), 10)
		case value.Kind() == reflect.Array && value.CanConvert(reflect.TypeFor[[16]byte]()):
			id := value.Convert(reflect.TypeFor[[16]byte]()).Interface().([16]byte)
			text, quoted = fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:]), true
		default: // The text of a float, decimal or timestamp depends on the column's exact type.
			return "", newError(ErrUsage, "unsupported key type %T; pass it as text", part)
		}
		if len(parts) == 1 {
			return text, nil
		}
		if texts[index] = text; quoted {
			texts[index] = quoteKeyPart(text)
		}
	}
	return "[" + strings.Join(texts, ",") + "]", nil
}

// quoteKeyPart escapes exactly as the node does. encoding/json also escapes U+2028, and uses lowercase digits.
func quoteKeyPart(text string) string {
	quoted := []byte{'"'}
	for _, character := range []byte(text) {
		if index := strings.IndexByte("\"\\\b\f\n\r\t", character); index >= 0 {
			quoted = append(quoted, '\\', `"\bfnrt`[index])
		} else if character < ' ' {
			quoted = fmt.Appendf(quoted, `\u%04X`, character)
		} else {
			quoted = append(quoted, character)
		}
	}
	return string(append(quoted, '"'))
}

// PartitionFor returns the partition that DLog, this client and Kafka's Java client choose for a key. It panics if
// partitions is less than 1.
func PartitionFor(key []byte, partitions int) int32 {
	if partitions < 1 {
		panic("dlog: partitions must be at least 1")
	}
	record := &Record{Key: append([]byte{}, key...)} // A nil key would get a random partition.
	return int32(kgo.StickyKeyPartitioner(nil).ForTopic("").Partition(record, partitions))
}

// encodeValue never returns a tombstone.
func encodeValue(value any) ([]byte, error) {
	switch value := value.(type) {
	case nil:
		return nil, newError(ErrUsage, "the value is nil")
	case []byte:
		return append([]byte{}, value...), nil
	case string:
		return append([]byte{}, value...), nil
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(value); err != nil {
		return nil, newError(ErrUsage, "cannot encode the value as JSON: %v", err)
	}
	return bytes.TrimSuffix(text.Bytes(), []byte("\n")), nil
}

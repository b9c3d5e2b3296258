package dlog

import (
	"encoding/hex"
	"encoding/json"
	"os"
	"testing"
)

func TestKeysGoToTheirHashRanges(t *testing.T) {
	var cases []struct {
		Layout     string
		Partitions map[string]int32
	}
	text, _ := os.ReadFile("../vectors/ranges.json")
	if err := json.Unmarshal(text, &cases); err != nil || len(cases) == 0 {
		t.Fatal("cannot read the vectors:", err)
	}
	for _, each := range cases {
		ranges, err := parseRanges(each.Layout)
		if err != nil {
			t.Fatal(err)
		}
		for keyHex, want := range each.Partitions {
			key, _ := hex.DecodeString(keyHex)
			if got := ranges.route(append([]byte{}, key...)); got != want {
				t.Errorf("%s routes %q to %d, want %d", each.Layout, keyHex, got, want)
			}
		}
	}
}

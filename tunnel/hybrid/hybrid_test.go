package hybrid

import (
	"bytes"
	"net"
	"testing"

	"dlog/tunnel/conf"
)

func agree(t *testing.T, initiator, responder Ends) (conf.Key, conf.Key) {
	near, far := net.Pipe()
	installed := make(chan conf.Key, 1)
	go Respond(far, responder, func(key conf.Key) { installed <- key })
	key, err := Initiate(near, initiator)
	if err != nil || len(installed) == 0 {
		t.Fatal("the responder must install the key before the initiator has it:", err)
	}
	return key, <-installed
}

func TestEachExchangeAgreesOnANewKeyThatDependsOnBothEnds(t *testing.T) {
	ends := Ends{conf.NewKey(), conf.NewKey(), conf.NewKey()}
	first, other := agree(t, ends, ends)
	if second, _ := agree(t, ends, ends); first != other || first == second {
		t.Fatal(first, other, second)
	}
	swapped := Ends{ends.Responder, ends.Initiator, ends.Preshared}
	for _, changed := range []Ends{swapped, {ends.Initiator, ends.Responder, conf.Key{}}} {
		if near, far := agree(t, ends, changed); near == far {
			t.Error("the key does not depend on", changed)
		}
	}
}

func TestAnInvalidRequestInstallsNoKey(t *testing.T) {
	for _, request := range [][]byte{[]byte(label), make([]byte, 2000),
		append([]byte(label), bytes.Repeat([]byte{255}, 1568)...)} {
		if Respond(bytes.NewBuffer(request), Ends{}, func(conf.Key) { t.Error("installed") }) == nil {
			t.Error("accepted")
		}
	}
}

package local

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestOnlyAnOpenConnectionHasAnOwner(t *testing.T) {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	for _, linger := range []int{-1, 0} { // A close, and a reset.
		client := must(net.Dial("tcp", listener.Addr().String())).(*net.TCPConn)
		accepted := must(listener.Accept()).(*net.TCPConn)
		defer accepted.Close()
		client.CloseWrite()
		if uid, err := Owner(accepted); err != nil || uid != os.Geteuid() {
			t.Fatal(uid, err)
		}
		client.SetLinger(linger)
		client.Close()
		if impostor, err := net.Listen("tcp", client.LocalAddr().String()); err == nil {
			defer impostor.Close()
		}
		if uid, err := Owner(accepted); err == nil {
			t.Fatal("a closed connection belongs to", uid)
		}
	}
}

func TestASocketInALongDirectoryIsReached(t *testing.T) {
	directory := filepath.Join(t.TempDir(), strings.Repeat("d", 200))
	os.Mkdir(directory, 0o700)
	t.Chdir(directory)
	defer must(net.Listen("unix", "a.sock")).Close()
	must(Dial(t.Context(), filepath.Join(directory, "a.sock"))).Close()
}

func TestASecretIsNeverReplaced(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	if WriteSecret(path, "first") != nil || WriteSecret(path, "second") == nil || must(ReadSecret(path)) != "first" {
		t.Fatal("the file was not written exactly once")
	}
}

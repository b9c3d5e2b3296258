// Package local has the operations that rely on this machine's access control: files with secrets, Unix sockets, and
// the owner of a loopback connection.
package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
)

// socketPathBytesMax is the size of sun_path on Linux, without the terminator.
const socketPathBytesMax = 107

// Dial connects to a Unix socket. On Linux, its directory can have a path of any length.
func Dial(ctx context.Context, path string) (*net.UnixConn, error) {
	short := path
	if len("./"+path) > socketPathBytesMax && runtime.GOOS == "linux" {
		directory, err := os.Open(filepath.Dir(path))
		if err != nil {
			return nil, err
		}
		defer directory.Close()
		short = fmt.Sprintf("/proc/self/fd/%d/%s", directory.Fd(), filepath.Base(path))
	} else if !filepath.IsAbs(path) {
		short = "./" + path // A leading @ would select an abstract socket, which any user can bind.
	}
	connection, err := new(net.Dialer).DialContext(ctx, "unix", short)
	if err != nil {
		return nil, err
	}
	return connection.(*net.UnixConn), nil
}

// ReadSecret rejects a file that all users can access.
func ReadSecret(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	if info, err := file.Stat(); err == nil && runtime.GOOS != "windows" && info.Mode()&0o007 != 0 {
		return "", fmt.Errorf("other users can access %s, which has a secret; run `chmod 600` on it", path)
	}
	const bytesMax = 16 << 20
	text, err := io.ReadAll(io.LimitReader(file, bytesMax))
	if len(text) == bytesMax {
		err = fmt.Errorf("%s has 16 MiB or more", path)
	}
	return string(text), err
}

// CreateSecret never replaces a file, because it may have the only copy of a key.
func CreateSecret(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
}

// WriteSecret creates a file like CreateSecret, and flushes it.
func WriteSecret(path, text string) error {
	file, err := CreateSecret(path)
	if err != nil {
		return err
	}
	_, err = file.WriteString(text)
	return errors.Join(err, file.Sync(), file.Close())
}

// Rename renames a file within its directory, and flushes the directory.
func Rename(from, to string) error {
	directory, err := os.Open(filepath.Dir(to))
	if err != nil {
		return err
	}
	return errors.Join(os.Rename(from, to), directory.Sync(), directory.Close())
}

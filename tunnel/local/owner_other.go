//go:build !linux

package local

import (
	"errors"
	"net"
)

// Owner is implemented only for Linux.
func Owner(*net.TCPConn) (uid int, err error) { return 0, errors.ErrUnsupported }

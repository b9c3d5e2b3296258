package dlogtest

import "syscall"

// A test that times out exits without running its cleanup functions.
func init() { processAttributes = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

package local

import (
	"bytes"
	"encoding/binary"
	"errors"
	"net"
	"syscall"
)

const sockDiagByFamily, noCookie = 20, ^uint32(0)

// These are inet_diag_sockid, inet_diag_req_v2 and inet_diag_msg of sock_diag(7).
type (
	socketID struct {
		Ports               [4]byte
		Source, Destination [16]byte
		Interface           uint32
		Cookie              [2]uint32
	}
	diagRequest struct {
		syscall.NlMsghdr
		Family, Protocol, _, _ uint8
		States                 uint32
		ID                     socketID
	}
	diagResponse struct {
		syscall.NlMsghdr
		_                   [4]uint8
		ID                  socketID
		_, _, _, UID, Inode uint32
	}
)

// Owner returns the user who created the other end of an accepted IPv4 connection on loopback.
func Owner(accepted *net.TCPConn) (uid int, err error) {
	client, server := accepted.RemoteAddr().(*net.TCPAddr), accepted.LocalAddr().(*net.TCPAddr)
	id := socketID{Cookie: [2]uint32{noCookie, noCookie}}
	binary.BigEndian.PutUint32(id.Ports[:], uint32(client.Port)<<16|uint32(server.Port))
	copy(id.Source[:], client.IP.To4())
	copy(id.Destination[:], server.IP.To4())
	found, err := findSocket(id)
	if err != nil {
		return 0, err
	}
	// The kernel can report root for a closed socket, and falls back to a listener on the client's port. After a reset,
	// another user's connection can have the same ports.
	if found.Inode == 0 || found.ID.Ports != id.Ports || !isConnected(accepted) {
		return 0, net.ErrClosed
	}
	return int(found.UID), nil
}

func findSocket(id socketID) (found diagResponse, err error) {
	kernel, err := syscall.Socket(syscall.AF_NETLINK, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, syscall.NETLINK_INET_DIAG)
	if err != nil {
		return found, err
	}
	defer syscall.Close(kernel)
	request := diagRequest{Family: syscall.AF_INET, Protocol: syscall.IPPROTO_TCP, States: ^uint32(0), ID: id}
	request.Len, request.Type, request.Flags = uint32(binary.Size(request)), sockDiagByFamily, syscall.NLM_F_REQUEST
	message, _ := binary.Append(nil, binary.NativeEndian, request)
	if _, err := syscall.Write(kernel, message); err != nil {
		return found, err
	}
	message = make([]byte, 4096)
	count, err := syscall.Read(kernel, message)
	if err != nil {
		return found, err
	}
	if binary.Read(bytes.NewReader(message[:count]), binary.NativeEndian, &found) != nil || found.Type != request.Type {
		return found, errors.New("sock_diag does not find the client's socket")
	}
	return found, nil
}

func isConnected(connection *net.TCPConn) bool {
	raw, err := connection.SyscallConn()
	if err != nil || raw.Control(func(socket uintptr) { _, err = syscall.Getpeername(int(socket)) }) != nil {
		return false
	}
	return err == nil
}

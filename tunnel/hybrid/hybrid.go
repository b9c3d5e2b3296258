// Package hybrid agrees on a WireGuard pre-shared key with ML-KEM-1024 (FIPS 203). The stream must already be
// authenticated: package link runs it in a WireGuard session between the two static keys.
package hybrid

import (
	"crypto/hkdf"
	"crypto/mlkem"
	"crypto/sha256"
	"errors"
	"io"

	"dlog/tunnel/conf"
)

const label = "dlog-tunnel ml-kem-1024 v1"

// Ends has the public keys of both ends, and their configured pre-shared key, which may be zero.
type Ends struct{ Initiator, Responder, Preshared conf.Key }

// derive keeps the protection of a configured pre-shared key, which the result replaces.
func (e Ends) derive(secret []byte) conf.Key {
	key, err := hkdf.Key(sha256.New, secret, e.Preshared[:], label+string(e.Initiator[:])+string(e.Responder[:]), 32)
	if err != nil {
		panic(err) // HKDF fails only for an excessive length.
	}
	return conf.Key(key)
}

// Initiate sends a new encapsulation key, and returns the agreed key.
func Initiate(stream io.ReadWriter, ends Ends) (conf.Key, error) {
	private, err := mlkem.GenerateKey1024()
	if err != nil {
		return conf.Key{}, err
	}
	if _, err := stream.Write(append([]byte(label), private.EncapsulationKey().Bytes()...)); err != nil {
		return conf.Key{}, err
	}
	ciphertext := make([]byte, mlkem.CiphertextSize1024)
	if _, err := io.ReadFull(stream, ciphertext); err != nil {
		return conf.Key{}, err
	}
	secret, err := private.Decapsulate(ciphertext)
	if err != nil {
		return conf.Key{}, err
	}
	return ends.derive(secret), nil
}

// Respond calls install before it responds, so that the initiator's first handshake with the key succeeds.
func Respond(stream io.ReadWriter, ends Ends, install func(conf.Key)) error {
	request := make([]byte, len(label)+mlkem.EncapsulationKeySize1024)
	if _, err := io.ReadFull(stream, request); err != nil {
		return err
	}
	if string(request[:len(label)]) != label {
		return errors.New("the peer uses an unknown version of the key exchange")
	}
	public, err := mlkem.NewEncapsulationKey1024(request[len(label):])
	if err != nil {
		return err
	}
	secret, ciphertext := public.Encapsulate()
	install(ends.derive(secret))
	_, err = stream.Write(ciphertext)
	return err
}

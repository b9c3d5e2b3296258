package link

import (
	"context"
	"errors"
	"io"
	"log"
	"net/netip"
	"os"
	"time"

	"dlog/tunnel/conf"
	"dlog/tunnel/hybrid"
)

const (
	exchangePort    = 1
	exchangeTimeout = 10 * time.Second
	// exchangeGap bounds the CPU time that one initiator can cause.
	exchangeGap   = 100 * time.Millisecond
	retryInterval = 250 * time.Millisecond
	// Several exchanges can fail before a key expires, and a restarted responder gets a key soon.
	exchangesPerLifetime = 6
	// Rosenpass renews a key after 120 to 130 seconds, and overwrites a stale one with random bytes after 180. That looks
	// like a renewal, so the tunnel must close before it.
	rosenpassLifetimeMax = 170 * time.Second
)

// install opens the peer's tunnel with this key, and closes it after the lifetime unless another key follows.
func (l *Link) install(p *peer, key conf.Key, lifetime time.Duration) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if p.life.Err() != nil {
		return
	}
	wasClosed := p.session == nil
	if err := l.openTunnel(p, key); err != nil {
		log.Printf("warning: closed the tunnel to %v: cannot set its key: %v", p, err)
		l.closeTunnel(p)
		return
	}
	if l.exchanges++; wasClosed {
		log.Printf("opened the tunnel to %v with a post-quantum key", p)
	}
	if p.expiry != nil {
		p.expiry.Stop()
	}
	var timer *time.Timer
	timer = time.AfterFunc(lifetime, func() {
		l.mutex.Lock()
		defer l.mutex.Unlock()
		if p.expiry == timer && p.session != nil {
			l.closeTunnel(p)
			l.expiries++
			log.Printf("warning: closed the tunnel to %v: its post-quantum key was not renewed in %v", p,
				lifetime.Round(time.Second))
		}
	})
	p.expiry = timer
}

func pause(ctx context.Context, duration time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(duration):
	}
}

func (l *Link) initiate(p *peer) {
	ends := hybrid.Ends{Initiator: l.self.PrivateKey.Public(), Responder: p.PublicKey, Preshared: p.PresharedKey}
	exchange := func() (conf.Key, error) {
		ctx, cancel := context.WithTimeout(p.life, exchangeTimeout)
		defer cancel()
		stream, err := l.controlStack.Dial(ctx, netip.AddrPortFrom(p.Address(), exchangePort))
		if err != nil {
			return conf.Key{}, err
		}
		defer stream.Close()
		stream.SetDeadline(time.Now().Add(exchangeTimeout))
		return hybrid.Initiate(stream, ends)
	}
	for isReported := false; p.life.Err() == nil; {
		key, err := exchange()
		if err == nil {
			l.install(p, key, l.self.KeyLifetime)
			pause(p.life, l.self.KeyLifetime/exchangesPerLifetime)
		} else if pause(p.life, retryInterval); !isReported && p.life.Err() == nil {
			log.Printf("the key exchange with %v at UDP %v failed, and is retried: %v", p, p.controlEndpoint(), err)
		}
		isReported = err != nil
	}
}

func (l *Link) acceptExchange(from netip.Addr, port uint16) func(*Conn) {
	l.mutex.Lock()
	p := l.peers[from]
	l.mutex.Unlock()
	if p == nil || p.Exchange != conf.Responder || port != exchangePort {
		return nil
	}
	return func(stream *Conn) {
		defer stream.Close()
		if !p.exchanging.TryLock() {
			stream.Abort()
			return
		}
		defer p.exchanging.Unlock()
		stream.SetDeadline(time.Now().Add(exchangeTimeout))
		ends := hybrid.Ends{Initiator: p.PublicKey, Responder: l.self.PrivateKey.Public(), Preshared: p.PresharedKey}
		if err := hybrid.Respond(stream, ends, func(key conf.Key) { l.install(p, key, l.self.KeyLifetime) }); err != nil {
			l.warnings.Do(func() { log.Printf("warning: the key exchange with %v failed: %v", p, err) })
		}
		pause(p.life, exchangeGap)
	}
}

// followKeyFile installs each new key in Rosenpass's key_out file. Writing the same key again does not renew it.
func (l *Link) followKeyFile(p *peer) {
	var installed conf.Key
	var reported string
	lifetime := min(l.self.KeyLifetime, rosenpassLifetimeMax)
	for ; p.life.Err() == nil; pause(p.life, retryInterval) {
		key, age, err := readKeyFile(p.KeyFile)
		if err == nil && key != installed && age >= lifetime {
			err = errors.New("it is older than KeyLifetime; check that Rosenpass is running")
		}
		if err == nil && key != installed {
			installed, reported = key, ""
			l.install(p, key, lifetime-max(age, 0))
		} else if err != nil && err.Error() != reported {
			reported = err.Error()
			log.Printf("no new key for %v in %s: %v", p, p.KeyFile, err)
		}
	}
}

func readKeyFile(path string) (conf.Key, time.Duration, error) {
	file, err := os.Open(path)
	if err != nil {
		return conf.Key{}, 0, err
	}
	defer file.Close()
	// The time is read last, so that it is never older than the key.
	text, readErr := io.ReadAll(io.LimitReader(file, 128))
	info, err := file.Stat()
	if err = errors.Join(readErr, err); err != nil {
		return conf.Key{}, 0, err
	}
	key, err := conf.ParseKey(string(text))
	return key, time.Since(info.ModTime()), err
}

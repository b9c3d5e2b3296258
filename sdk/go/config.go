package dlog

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// Config configures [Connect]. The zero value reaches a local node. As in the CLI, fields override the profile, which
// overrides the environment. Credentials and TLS apply to all three listeners.
type Config struct {
	// Address lists Kafka listeners as "HOST:PORT,HOST:PORT". The default is the profile, DLOG_BOOTSTRAP, and then
	// 127.0.0.1:9092.
	Address string
	// Postgres and HTTP list the listeners for queries and for receipts. The defaults are those that the cluster
	// advertises. An HTTP address may start with http:// or https://.
	Postgres, HTTP string
	// Profile names a profile saved by `dlog profile add`. The default is DLOG_PROFILE, unless NoProfile is set.
	Profile   string
	NoProfile bool
	// User and Password are the credentials for SCRAM. Password defaults to the profile, and then to DLOG_PASSWORD.
	User, Password string
	// TLS enables encryption. An empty tls.Config trusts the system's certificate authorities.
	TLS *tls.Config
	// CAFile is a PEM file with the trusted certificate authorities. It enables TLS.
	CAFile string
	// LogKeys must have signed each fetched receipt, as in [Verify]. If it is nil, any key is accepted.
	LogKeys []string
	// Timeout limits a connection attempt, acknowledgement, lookup or admin request whose context has no deadline,
	// and always limits the delivery of a batched record. It must be 1 s to 15 min. The default is 30 s.
	Timeout time.Duration
	// QueryTimeout limits a statement, including the transfer of its rows, if its context has no deadline. The
	// default is 10 min.
	QueryTimeout time.Duration
	// RecordTime makes time travel compare with record timestamps instead of commit timestamps, for imported history.
	RecordTime bool
	// KafkaOptions are applied to each franz-go client, for example to add a logger or hooks.
	KafkaOptions []kgo.Opt
}

type address struct {
	scheme, host string
	port         uint16
}

func (a address) String() string { return net.JoinHostPort(a.host, strconv.Itoa(int(a.port))) }

var (
	addressPattern = regexp.MustCompile(`^(?:(https?)://)?(?:\[([0-9a-fA-F:.]+)\]|([\w.-]+)):([0-9]{1,5})/?$`)
	profilePattern = regexp.MustCompile(`^[\w-][\w.-]{0,63}$`)
	// Ignoring any other ssl.* or sasl.* setting could weaken the connection.
	securitySettings = strings.Fields(`ssl.ca.location ssl.certificate.location ssl.key.location sasl.mechanism
		sasl.mechanisms sasl.username sasl.password sasl.password.file`)
)

func parseAddresses(text string, allowScheme bool) ([]address, error) {
	if strings.ContainsAny(text, "@=") { // A connection URL or string may contain a password, so it is not shown.
		return nil, newError(ErrUsage, "invalid address: expected HOST:PORT; set Config.User and Config.Password instead")
	}
	var addresses []address
	for part := range strings.SplitSeq(text, ",") {
		match := addressPattern.FindStringSubmatch(strings.TrimSpace(part))
		if match == nil || match[1] != "" && !allowScheme {
			return nil, newError(ErrUsage, "invalid address %q: expected HOST:PORT,HOST:PORT", part)
		}
		port, err := strconv.ParseUint(match[4], 10, 16)
		if err != nil || port == 0 {
			return nil, newError(ErrUsage, "the address %q has an invalid port", part)
		}
		addresses = append(addresses, address{match[1], match[2] + match[3], uint16(port)})
	}
	return addresses, nil
}

func readProfile(name string) (map[string]string, error) {
	settings := map[string]string{}
	if name == "" {
		return settings, nil
	}
	if !profilePattern.MatchString(name) {
		return nil, newError(ErrUsage, "invalid profile name %q: use letters, digits, '-', '_' and '.'", name)
	}
	base := os.Getenv("XDG_CONFIG_HOME")
	if !filepath.IsAbs(base) {
		home, err := os.UserHomeDir()
		if err != nil {
			return nil, newError(ErrUsage, "cannot find profile %q: %v", name, err)
		}
		base = filepath.Join(home, ".config")
	}
	text, err := os.ReadFile(filepath.Join(base, "dlog", name+".conf"))
	if err != nil {
		return nil, newError(ErrUsage, "cannot read profile %q: %v; create it with `dlog profile add`", name, err)
	}
	for index, line := range strings.Split(string(text), "\n") {
		if trimmed := strings.TrimSpace(line); trimmed == "" || trimmed[0] == '#' {
			continue
		}
		key, value, found := strings.Cut(line, "=")
		if !found {
			return nil, newError(ErrUsage, "line %d of profile %q is not NAME=VALUE", index+1, name)
		}
		if key = strings.TrimSpace(key); key != "sasl.password" {
			value = strings.TrimSpace(value)
		}
		if (strings.HasPrefix(key, "ssl.") || strings.HasPrefix(key, "sasl.")) && !slices.Contains(securitySettings, key) {
			return nil, newError(ErrUsage, "the Go client does not support the setting %s of profile %q", key, name)
		}
		settings[key] = value
	}
	return settings, nil
}

func readPassword(path string) (string, error) {
	if info, err := os.Stat(path); err == nil && filepath.Separator == '/' && info.Mode()&0o007 != 0 {
		return "", newError(ErrUsage, "other users can access the password file %s; run `chmod 600` on it", path)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return "", newError(ErrUsage, "cannot read the password file: %v", err)
	}
	return strings.TrimSuffix(strings.TrimSuffix(string(text), "\n"), "\r"), nil
}

// resolved is a Config whose defaults are filled in.
type resolved struct {
	Config
	kafka, postgres, http []address
	mechanism             sasl.Mechanism
}

func resolve(config Config) (*resolved, error) {
	r := &resolved{Config: config}
	if !r.NoProfile {
		r.Profile = cmp.Or(r.Profile, os.Getenv("DLOG_PROFILE"))
	}
	profile, err := readProfile(r.Profile)
	if err != nil {
		return nil, err
	}
	r.Timeout, r.QueryTimeout = cmp.Or(r.Timeout, 30*time.Second), cmp.Or(r.QueryTimeout, 10*time.Minute)
	if r.Timeout < time.Second || r.Timeout > 15*time.Minute || r.QueryTimeout < 0 {
		return nil, newError(ErrUsage, "Timeout must be between 1 s and 15 min, and QueryTimeout must be positive")
	}
	r.Address = cmp.Or(r.Address, profile["bootstrap.servers"], os.Getenv("DLOG_BOOTSTRAP"), "127.0.0.1:9092")
	if r.kafka, err = parseAddresses(r.Address, false); err != nil {
		return nil, err
	}
	if r.postgres, err = parseOptional(r.Postgres, false); err != nil {
		return nil, err
	}
	if r.http, err = parseOptional(r.HTTP, true); err != nil {
		return nil, err
	}
	protocol := strings.ToLower(cmp.Or(profile["security.protocol"], "plaintext"))
	if !slices.Contains([]string{"plaintext", "ssl", "sasl_plaintext", "sasl_ssl"}, protocol) {
		return nil, newError(ErrUsage, "profile %q has the unknown security.protocol %q", r.Profile, protocol)
	}
	if err := r.resolveTLS(profile, strings.HasSuffix(protocol, "ssl")); err != nil {
		return nil, err
	}
	return r, r.resolveCredentials(profile, strings.HasPrefix(protocol, "sasl"))
}

func parseOptional(text string, allowScheme bool) ([]address, error) {
	if text == "" {
		return nil, nil
	}
	return parseAddresses(text, allowScheme)
}

func (r *resolved) resolveTLS(profile map[string]string, required bool) error {
	if r.TLS == nil || r.TLS.RootCAs == nil {
		r.CAFile = cmp.Or(r.CAFile, profile["ssl.ca.location"])
	}
	certificate := profile["ssl.certificate.location"]
	if !required && r.TLS == nil && r.CAFile == "" && certificate == "" {
		return nil
	}
	r.TLS = cmp.Or(r.TLS.Clone(), &tls.Config{})
	if r.CAFile != "" {
		text, err := os.ReadFile(r.CAFile)
		if err != nil {
			return newError(ErrUsage, "cannot read the certificate authorities: %v", err)
		}
		if r.TLS.RootCAs = x509.NewCertPool(); !r.TLS.RootCAs.AppendCertsFromPEM(text) {
			return newError(ErrUsage, "%s contains no PEM certificate", r.CAFile)
		}
	}
	if certificate != "" && r.TLS.Certificates == nil {
		pair, err := tls.LoadX509KeyPair(certificate, cmp.Or(profile["ssl.key.location"], certificate))
		if err != nil {
			return newError(ErrUsage, "cannot load the client certificate: %v", err)
		}
		r.TLS.Certificates = []tls.Certificate{pair}
	}
	return nil
}

func (r *resolved) resolveCredentials(profile map[string]string, required bool) (err error) {
	// The profile's password belongs to the profile's user.
	if r.User == "" && r.Password == "" {
		r.Password = profile["sasl.password"]
		if file := profile["sasl.password.file"]; file != "" {
			if r.Password, err = readPassword(file); err != nil {
				return err
			}
		}
	}
	r.User = cmp.Or(r.User, profile["sasl.username"])
	if !required && r.User == "" && r.Password == "" {
		return nil
	}
	if r.Password = cmp.Or(r.Password, os.Getenv("DLOG_PASSWORD")); r.User == "" || r.Password == "" {
		return newError(ErrUsage, "authentication needs Config.User, and Config.Password or DLOG_PASSWORD")
	}
	credentials := scram.Auth{User: r.User, Pass: r.Password}
	switch name := cmp.Or(profile["sasl.mechanism"], profile["sasl.mechanisms"]); strings.ToUpper(name) {
	case "", "SCRAM-SHA-256":
		r.mechanism = credentials.AsSha256Mechanism()
	case "SCRAM-SHA-512":
		r.mechanism = credentials.AsSha512Mechanism()
	default:
		return newError(ErrUsage, "the Go client does not support the mechanism %s; use SCRAM", name)
	}
	return nil
}

const defaultClientID = "dlog-go"

// kafkaOptions returns the common options, followed by the given ones. Any of them can override clientID.
func (r *resolved) kafkaOptions(clientID string, own ...kgo.Opt) []kgo.Opt {
	var seeds []string
	for _, each := range r.kafka {
		seeds = append(seeds, each.String())
	}
	options := []kgo.Opt{
		kgo.SeedBrokers(seeds...),
		kgo.ClientID(clientID),
		kgo.RetryTimeout(r.Timeout),
		kgo.DialTimeout(max(10*time.Second, r.Timeout/3)),
		kgo.RequestTimeoutOverhead(max(10*time.Second, r.Timeout/3)),
		// The defaults would take seconds to notice a new topic or leader.
		kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.MetadataMaxAge(10 * time.Second),
		kgo.RetryBackoffFn(func(tries int) time.Duration { return min(time.Duration(tries)*retryInterval, time.Second) }),
		kgo.DisableClientMetrics(),
	}
	if r.TLS != nil {
		options = append(options, kgo.DialTLSConfig(r.TLS))
	}
	if r.mechanism != nil {
		options = append(options, kgo.SASL(r.mechanism))
	}
	return slices.Concat(options, r.KafkaOptions, own)
}

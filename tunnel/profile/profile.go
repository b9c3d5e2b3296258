// Package profile reads the profiles and -X settings of the dlog command. It follows src/cli/target.cc and
// src/core/client/security.cc, and rejects every setting that it does not implement.
package profile

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"dlog/tunnel/local"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

var (
	namePattern = regexp.MustCompile(`^[\w-][\w.-]{0,63}$`)
	supported   = []string{"bootstrap.servers", "security.protocol", "sasl.mechanism", "sasl.mechanisms", "sasl.username",
		"sasl.password", "sasl.password.file", "sasl.token.file", "sasl.tokenauth", "ssl.ca.location", "ssl.key.location",
		"ssl.certificate.location", "ssl.endpoint.identification.algorithm"}
)

// Settings have the names of librdkafka's.
type Settings map[string]string

// Load reads a profile, unless its name is empty, and applies overrides of the form NAME=VALUE.
func Load(name string, overrides []string) (Settings, error) {
	settings := Settings{}
	if name != "" {
		if err := settings.read(name); err != nil {
			return nil, err
		}
	}
	for _, override := range overrides {
		setting, value, hasValue := strings.Cut(override, "=")
		switch {
		case !hasValue:
			return nil, fmt.Errorf("-X %q is not NAME=VALUE", override)
		case setting == "sasl.password":
			return nil, errors.New("a password on the command line is visible to every user of this machine; use " +
				"-X sasl.password.file=FILE or DLOG_PASSWORD")
		case setting == "sasl.username": // The profile's password belongs to another user.
			delete(settings, "sasl.password")
			delete(settings, "sasl.password.file")
		}
		settings[setting] = value
	}
	for setting := range settings {
		if !slices.Contains(supported, setting) {
			return nil, fmt.Errorf("the tunnel commands do not support the setting %s; remove it, or run them on a node "+
				"with --bootstrap unix:DATA_DIR/dlog.sock and no profile", setting)
		}
	}
	return settings, nil
}

func (s Settings) read(name string) error {
	if !namePattern.MatchString(name) {
		return fmt.Errorf("%q is not a valid profile name: use letters, digits, '-', '_' and '.'", name)
	}
	directory := os.Getenv("XDG_CONFIG_HOME")
	if !filepath.IsAbs(directory) {
		home, err := os.UserHomeDir()
		if err != nil {
			return fmt.Errorf("cannot locate profiles: %w", err)
		}
		directory = filepath.Join(home, ".config")
	}
	path := filepath.Join(directory, "dlog", name+".conf")
	text, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("there is no profile %s; see `dlog profile list`: %w", name, err)
	}
	for index, line := range strings.Split(string(text), "\n") {
		setting, value, hasValue := strings.Cut(line, "=")
		switch setting = strings.TrimSpace(setting); {
		case strings.TrimSpace(line) == "" || strings.HasPrefix(setting, "#"):
		case !hasValue:
			return fmt.Errorf("line %d of %s is not NAME=VALUE", index+1, path)
		case setting == "sasl.password": // A password may start or end with whitespace.
			s[setting] = value
		default:
			s[setting] = strings.TrimSpace(value)
		}
	}
	return nil
}

// uses reports whether the connection has a layer, which is "ssl" or "sasl".
func (s Settings) uses(layer string) (bool, error) {
	protocol := strings.ToLower(s["security.protocol"])
	if !slices.Contains([]string{"", "plaintext", "ssl", "sasl_plaintext", "sasl_ssl"}, protocol) {
		return false, errors.New("security.protocol must be plaintext, ssl, sasl_plaintext or sasl_ssl")
	}
	isNamed := strings.Contains(protocol, layer)
	for setting := range s {
		if strings.HasPrefix(setting, layer+".") {
			if protocol != "" && !isNamed { // Otherwise a password that is meant for TLS could be sent in plaintext.
				return false, fmt.Errorf("security.protocol=%s does not allow the setting %s", protocol, setting)
			}
			return true, nil
		}
	}
	return isNamed, nil
}

// TLS returns nil for a connection without TLS.
func (s Settings) TLS() (*tls.Config, error) {
	if isUsed, err := s.uses("ssl"); !isUsed {
		return nil, err
	}
	config := &tls.Config{}
	if path := s["ssl.ca.location"]; path != "" {
		text, err := os.ReadFile(path)
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(text) {
			return nil, errors.Join(fmt.Errorf("cannot read a PEM certificate from %s", path), err)
		}
	}
	if certificate, key := s["ssl.certificate.location"], s["ssl.key.location"]; certificate+key != "" {
		pair, err := tls.LoadX509KeyPair(certificate, cmp.Or(key, certificate))
		if err != nil {
			return nil, fmt.Errorf("cannot load ssl.certificate.location and ssl.key.location: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	switch strings.ToLower(s["ssl.endpoint.identification.algorithm"]) {
	case "", "https":
	case "none": // The chain is still verified, but not the host name.
		config.InsecureSkipVerify = true
		config.VerifyConnection = func(state tls.ConnectionState) error {
			options := x509.VerifyOptions{Roots: config.RootCAs, Intermediates: x509.NewCertPool()}
			for _, each := range state.PeerCertificates[1:] {
				options.Intermediates.AddCert(each)
			}
			_, err := state.PeerCertificates[0].Verify(options)
			return err
		}
	default:
		return nil, errors.New("ssl.endpoint.identification.algorithm must be https or none")
	}
	return config, nil
}

// A Prompt returns a user's password if the settings have none.
type Prompt func(ctx context.Context, user string) (string, error)

// SASL returns nil for a connection without SASL.
func (s Settings) SASL(ctx context.Context, prompt Prompt) (sasl.Mechanism, error) {
	if isUsed, err := s.uses("sasl"); !isUsed {
		return nil, err
	}
	mechanism := strings.ToUpper(cmp.Or(s["sasl.mechanism"], s["sasl.mechanisms"]))
	if mechanism == "OAUTHBEARER" || mechanism == "" && s["sasl.token.file"] != "" {
		token, err := os.ReadFile(s["sasl.token.file"])
		if err != nil {
			return nil, fmt.Errorf("OAUTHBEARER requires sasl.token.file: %w", err)
		}
		return oauth.Auth{Token: strings.TrimSpace(string(token))}.AsMechanism(), nil
	}
	password, err := s.password(ctx, prompt)
	auth := scram.Auth{User: s["sasl.username"], Pass: password, IsToken: s["sasl.tokenauth"] != ""}
	switch {
	case err != nil:
		return nil, err
	case auth.IsToken && (s["sasl.tokenauth"] != "true" || mechanism == "PLAIN"):
		return nil, errors.New("sasl.tokenauth must be true, and requires a SCRAM mechanism")
	case mechanism == "PLAIN":
		return plain.Auth{User: auth.User, Pass: auth.Pass}.AsMechanism(), nil
	case mechanism == "SCRAM-SHA-256" || mechanism == "":
		return auth.AsSha256Mechanism(), nil
	case mechanism == "SCRAM-SHA-512":
		return auth.AsSha512Mechanism(), nil
	}
	return nil, errors.New("sasl.mechanism must be PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER")
}

func (s Settings) password(ctx context.Context, prompt Prompt) (string, error) {
	switch password, file := s["sasl.password"], s["sasl.password.file"]; {
	case s["sasl.username"] == "":
		return "", errors.New("sasl.username is required")
	case password != "" && file != "":
		return "", errors.New("set exactly one of sasl.password and sasl.password.file")
	case password != "":
		return password, nil
	case file != "":
		text, err := local.ReadSecret(file)
		return strings.TrimSuffix(strings.TrimSuffix(text, "\n"), "\r"), err
	}
	return prompt(ctx, s["sasl.username"])
}

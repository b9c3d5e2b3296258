package profile

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func prompt(context.Context, string) (string, error) { return "typed", nil }

func TestAProfilesPasswordIsKeptExactlyButNotSentForAnotherUser(t *testing.T) {
	directory := t.TempDir()
	t.Setenv("XDG_CONFIG_HOME", directory)
	os.Mkdir(filepath.Join(directory, "dlog"), 0o700)
	os.WriteFile(filepath.Join(directory, "dlog/a.conf"),
		[]byte("# a\n\nsasl.username = ann\nsasl.password= a=b \n"), 0o600)
	for overrides, expected := range map[string]string{"": "\x00ann\x00 a=b ", "sasl.username=bob": "\x00bob\x00typed"} {
		settings, _ := Load("a", strings.Fields("sasl.mechanism=PLAIN "+overrides))
		mechanism, err := settings.SASL(t.Context(), prompt)
		if err != nil {
			t.Fatal(err)
		}
		if _, sent, _ := mechanism.Authenticate(t.Context(), ""); string(sent) != expected {
			t.Errorf("%q", sent)
		}
	}
}

func TestASettingThatCannotBeAppliedIsRejected(t *testing.T) {
	for overrides, reason := range map[string]string{
		"tls.profile=cnsa2": "do not support", "sasl.password=a": "visible", "a": "NAME=VALUE",
		"security.protocol=tls": "must be", "security.protocol=sasl_ssl": "sasl.username is required",
		"security.protocol=sasl_plaintext ssl.ca.location=a": "does not allow",
		"security.protocol=ssl sasl.username=a":              "does not allow",
		"sasl.username=a sasl.mechanism=GSSAPI":              "sasl.mechanism must",
	} {
		settings, err := Load("", strings.Fields(overrides))
		_, tlsErr := settings.TLS()
		_, saslErr := settings.SASL(t.Context(), prompt)
		if err = errors.Join(err, tlsErr, saslErr); err == nil || !strings.Contains(err.Error(), reason) {
			t.Error(overrides, err)
		}
	}
}

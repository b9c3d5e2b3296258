package main

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"hash"
	"strconv"
	"strings"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// signIn writes a record as a client that has signed in. The secret is a password or a token.
func (f franz) signIn(topic, mechanism, user, secret string) error {
	var how sasl.Mechanism
	switch mechanism {
	case "PLAIN":
		how = plain.Auth{User: user, Pass: secret}.AsMechanism()
	case "SCRAM-SHA-256":
		how = scram.Auth{User: user, Pass: secret}.AsSha256Mechanism()
	case "SCRAM-SHA-512":
		how = scram.Auth{User: user, Pass: secret}.AsSha512Mechanism()
	case "delegation token":
		how = scram.Auth{User: user, Pass: secret, IsToken: true}.AsSha512Mechanism()
	case "OAUTHBEARER":
		how = oauth.Auth{Token: secret}.AsMechanism()
	}
	client, ctx, done := f.open(kgo.SASL(how), kgo.AllowAutoTopicCreation())
	defer done()
	return client.ProduceSync(ctx, franzRecord(topic, 0)).FirstErr()
}

func (s saramaClient) signIn(topic, mechanism, user, secret string) error {
	config := s.config()
	config.Net.SASL.Enable = true
	config.Net.SASL.Mechanism = sarama.SASLMechanism(mechanism)
	config.Net.SASL.User, config.Net.SASL.Password = user, secret
	config.Net.SASL.TokenProvider = bearer(secret)
	config.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient {
		if mechanism == "SCRAM-SHA-256" {
			return &saramaScram{newHash: sha256.New}
		}
		return &saramaScram{newHash: sha512.New}
	}
	producer, err := sarama.NewSyncProducer([]string{s.bootstrap}, config)
	if err != nil {
		return err
	}
	defer producer.Close()
	_, _, err = producer.SendMessage(saramaMessage(topic, 0))
	return err
}

type bearer string

func (b bearer) Token() (*sarama.AccessToken, error) { return &sarama.AccessToken{Token: string(b)}, nil }

// saramaScram is the client's side of RFC 5802, which Sarama leaves to its users.
type saramaScram struct {
	newHash        func() hash.Hash
	password, bare string
	expected       string
	step           int
}

func (s *saramaScram) Begin(user, password, _ string) error {
	user = strings.NewReplacer("=", "=3D", ",", "=2C").Replace(user)
	s.password, s.bare = password, "n="+user+",r=0123456789abcdef"
	return nil
}

func (s *saramaScram) Done() bool { return s.step == 3 }

func (s *saramaScram) mac(key []byte, text string) []byte {
	mac := hmac.New(s.newHash, key)
	mac.Write([]byte(text))
	return mac.Sum(nil)
}

func (s *saramaScram) Step(challenge string) (string, error) {
	s.step++
	switch s.step {
	case 1:
		return "n,," + s.bare, nil
	case 2:
		parts := strings.SplitN(challenge, ",", 3)
		if len(parts) != 3 {
			return "", fmt.Errorf("no challenge: %q", challenge)
		}
		salt, err := base64.StdEncoding.DecodeString(parts[1][2:])
		if err != nil {
			return "", err
		}
		iterations, err := strconv.Atoi(parts[2][2:])
		if err != nil {
			return "", err
		}
		hashSize := s.newHash().Size()
		salted, err := pbkdf2.Key(s.newHash, s.password, salt, iterations, hashSize)
		if err != nil {
			return "", err
		}
		answer := "c=biws," + parts[0]
		signed := s.bare + "," + challenge + "," + answer
		clientKey := s.mac(salted, "Client Key")
		stored := s.newHash()
		stored.Write(clientKey)
		proof := make([]byte, hashSize)
		subtle.XORBytes(proof, clientKey, s.mac(stored.Sum(nil), signed))
		s.expected = "v=" + base64.StdEncoding.EncodeToString(s.mac(s.mac(salted, "Server Key"), signed))
		return answer + ",p=" + base64.StdEncoding.EncodeToString(proof), nil
	}
	if challenge != s.expected {
		return "", fmt.Errorf("the server does not know the password")
	}
	return "", nil
}


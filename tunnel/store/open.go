package store

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"time"

	"dlog/tunnel/local"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
)

// AdminSocket is beside the owner socket of a node with a gateway, and reaches every node of the cluster.
const AdminSocket = "tunnel-admin.sock"

// ErrUnreachable means that no bootstrap address responds.
var ErrUnreachable = errors.New("cannot connect")

// Config says how to reach the cluster. Bootstrap is HOST:PORT,HOST:PORT, or unix:PATH for an owner socket.
type Config struct {
	Bootstrap string
	TLS       *tls.Config
	SASL      sasl.Mechanism
}

// Store is a connection to the cluster. Its methods retry until their context ends.
type Store struct {
	client *kgo.Client
	// metadata is always the same node for a socket. Another one could lag, and report a new topic as missing.
	metadata kmsg.Requestor
}

// Open connects and authenticates.
func Open(ctx context.Context, config Config) (*Store, error) {
	options := []kgo.Opt{kgo.ClientID("dlog-tunnel"), kgo.DisableClientMetrics(), kgo.DefaultProduceTopic(Topic),
		kgo.MetadataMinAge(retryInterval), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.RequestTimeoutOverhead(5 * time.Second), kgo.DialTimeout(5 * time.Second),
		// A producer id needs a further privilege. A repeated record has the same key and value as the first.
		kgo.DisableIdempotentWrite()}
	reachesAll := true
	path, isSocket := strings.CutPrefix(config.Bootstrap, "unix:")
	if !isSocket {
		options = append(options, kgo.SeedBrokers(strings.Split(config.Bootstrap, ",")...), kgo.DialTLSConfig(config.TLS))
	} else if config.TLS != nil || config.SASL != nil {
		return nil, errors.New("an owner socket uses neither TLS nor SASL; remove those settings, or the profile")
	} else {
		var dialer kgo.Opt
		dialer, reachesAll = socketDialer(ctx, path)
		options = append(options, dialer)
	}
	if config.SASL != nil {
		options = append(options, kgo.SASL(config.SASL))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	s := &Store{client, client}
	if isSocket {
		s.metadata = client.SeedBrokers()[0]
	}
	nodes, err := s.Nodes(ctx)
	if err != nil {
		cause := errors.New("cannot authenticate")
		if errors.As(err, new(net.Error)) {
			cause = ErrUnreachable
		}
		err = fmt.Errorf("%w to %s; check --bootstrap, and --profile or -X: %w", cause, config.Bootstrap, err)
	} else if len(nodes) > 1 && !reachesAll {
		err = fmt.Errorf("%s reaches only one node; use the socket of a node with --wireguard", config.Bootstrap)
	}
	if err != nil {
		client.Close()
		return nil, err
	}
	return s, nil
}

// socketDialer prefers the admin socket beside an owner socket.
func socketDialer(ctx context.Context, owner string) (dialer kgo.Opt, reachesAll bool) {
	admin := filepath.Join(filepath.Dir(owner), AdminSocket)
	dial := func(ctx context.Context, _, address string) (net.Conn, error) {
		node := int32(-1) // A seed address selects the socket's own node.
		fmt.Sscanf(address, "node-%d:", &node)
		connection, err := local.Dial(ctx, admin)
		if err != nil {
			return nil, err
		}
		if err := binary.Write(connection, binary.BigEndian, node); err != nil {
			return nil, errors.Join(err, connection.Close())
		}
		return connection, nil
	}
	if owner != admin {
		probe, err := dial(ctx, "", "")
		if err != nil {
			return kgo.Dialer(func(ctx context.Context, _, _ string) (net.Conn, error) { return local.Dial(ctx, owner) }), false
		}
		probe.Close()
	}
	return kgo.Dialer(dial), true
}

func (s *Store) Close() { s.client.Close() }

// Nodes returns the ids of the running nodes.
func (s *Store) Nodes(ctx context.Context) (ids []int32, err error) {
	response, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, s.client)
	if err != nil {
		return nil, err
	}
	for _, broker := range response.Brokers {
		ids = append(ids, broker.NodeID)
	}
	return ids, nil
}

// LacksACLs reports whether the cluster is known to have no ACL, in which case it allows everything.
func (s *Store) LacksACLs(ctx context.Context) bool {
	request := kmsg.DescribeACLsRequest{ResourceType: kmsg.ACLResourceTypeAny, Operation: kmsg.ACLOperationAny,
		ResourcePatternType: kmsg.ACLResourcePatternTypeAny, PermissionType: kmsg.ACLPermissionTypeAny}
	response, err := request.RequestWith(ctx, s.metadata)
	return err == nil && response.ErrorCode == 0 && len(response.Resources) == 0
}

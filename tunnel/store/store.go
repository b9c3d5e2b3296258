// Package store keeps the tunnel's members in a compacted topic, and verifies that only super users can write it.
package store

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"dlog/tunnel/members"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

const (
	Topic = "_dlog_tunnel"
	// callerResource is DLog's DescribeConfigs resource for the client's own identity.
	callerResource = 101
	fetchBytes     = 4 << 20
	topicBytesMax  = 256 << 20
	retryInterval  = 200 * time.Millisecond
)

// ErrUnsafe means that a user other than a super user could add peers.
var ErrUnsafe = errors.New("the set-up is unsafe")

// Config says how to reach the cluster. Bootstrap is HOST:PORT,HOST:PORT, or unix:PATH for an owner socket.
type Config struct {
	Bootstrap, User, Password string
	TLS                       *tls.Config
}

// Store is a connection to the cluster. Its methods retry until their context ends.
type Store struct{ client *kgo.Client }

// Open connects, and verifies that the client is a super user.
func Open(ctx context.Context, config Config) (*Store, error) {
	options := []kgo.Opt{kgo.ClientID("dlog-tunnel"), kgo.DisableClientMetrics(), kgo.DefaultProduceTopic(Topic),
		kgo.MetadataMinAge(retryInterval), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.AllowIdempotentProduceCancellation(), kgo.RequestTimeoutOverhead(5 * time.Second),
		kgo.DialTimeout(5 * time.Second)}
	path, isSocket := strings.CutPrefix(config.Bootstrap, "unix:")
	if isSocket {
		options = append(options, kgo.Dialer(func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", path)
		}))
	} else {
		options = append(options, kgo.SeedBrokers(strings.Split(config.Bootstrap, ",")...), kgo.DialTLSConfig(config.TLS))
	}
	if config.User != "" {
		options = append(options, kgo.SASL(scram.Auth{User: config.User, Pass: config.Password}.AsSha256Mechanism()))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	s := &Store{client}
	if err = s.checkCaller(ctx); err == nil && isSocket {
		err = s.checkSingleNode(ctx)
	}
	if err != nil {
		client.Close()
		return nil, fmt.Errorf("%s: %w", config.Bootstrap, err)
	}
	return s, nil
}

// failure describes a request that has failed, or whose response lacks the requested item.
func failure(action string, err error) error {
	return fmt.Errorf("%s: %w", action, cmp.Or(err, errors.New("the response is incomplete")))
}

func (s *Store) Close() { s.client.Close() }

func (s *Store) checkCaller(ctx context.Context) error {
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: callerResource}}
	response, err := request.RequestWith(ctx, s.client)
	if err != nil {
		return fmt.Errorf("cannot connect; check --bootstrap, --admin and --tls: %w", err)
	}
	caller := map[string]string{}
	for _, resource := range response.Resources {
		for _, setting := range resource.Configs {
			if setting.Value != nil {
				caller[setting.Name] = *setting.Value
			}
		}
	}
	if caller["rights"] == "super user" && caller["principal"] == "User:ANONYMOUS" {
		return fmt.Errorf("%w: super.users has User:ANONYMOUS, so clients can add peers without authentication", ErrUnsafe)
	}
	if caller["rights"] != "super user" && caller["rights"] != "owner" {
		return fmt.Errorf("%q is not a super user; use --admin with a name in the nodes' super.users, or "+
			"--bootstrap unix:DATA_DIR/dlog.sock", caller["principal"])
	}
	return nil
}

func (s *Store) checkSingleNode(ctx context.Context) error {
	response, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, s.client)
	if err == nil && len(response.Brokers) > 1 {
		err = errors.New("an owner socket reaches only one node of this cluster; use --admin with a super user")
	}
	return err
}

// guard is the ACL that protects the topic. A deny ACL overrides all others, and only super users bypass it.
var guard = kmsg.CreateACLsRequestCreation{ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: Topic,
	ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:*", Host: "*",
	Operation: kmsg.ACLOperationAll, PermissionType: kmsg.ACLPermissionTypeDeny}

// hasACL looks for the guard, or else for any ACL.
func (s *Store) hasACL(ctx context.Context, isGuard bool) (bool, error) {
	request := kmsg.DescribeACLsRequest{ResourceType: kmsg.ACLResourceTypeAny, Operation: kmsg.ACLOperationAny,
		ResourcePatternType: kmsg.ACLResourcePatternTypeAny, PermissionType: kmsg.ACLPermissionTypeAny}
	if isGuard {
		request = kmsg.DescribeACLsRequest{ResourceType: guard.ResourceType, ResourceName: &guard.ResourceName,
			ResourcePatternType: guard.ResourcePatternType, Principal: &guard.Principal, Host: &guard.Host,
			Operation: guard.Operation, PermissionType: guard.PermissionType}
	}
	response, err := request.RequestWith(ctx, s.client)
	if err != nil {
		return false, err
	}
	return len(response.Resources) > 0, kerr.ErrorForCode(response.ErrorCode)
}

var (
	errMissing   = fmt.Errorf("the topic %s does not exist; run `dlog-tunnel init`", Topic)
	errUnguarded = fmt.Errorf("%w: no ACL denies all on the topic %s to User:*, so its peers may be forged; run "+
		"`dlog topic delete %[2]s` and `dlog-tunnel init`, and add the peers again", ErrUnsafe, Topic)
)

// locate returns the topic's metadata if it exists and is protected.
func (s *Store) locate(ctx context.Context) (topic kmsg.MetadataResponseTopic, err error) {
	request := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr(Topic)}}}
	response, err := request.RequestWith(ctx, s.client)
	if err != nil || len(response.Topics) != 1 {
		return topic, failure("cannot get the cluster's metadata", err)
	}
	if topic = response.Topics[0]; topic.ErrorCode == kerr.UnknownTopicOrPartition.Code {
		return topic, errMissing
	} else if topic.ErrorCode != 0 {
		return topic, kerr.ErrorForCode(topic.ErrorCode)
	}
	isGuarded, err := s.hasACL(ctx, true)
	if err == nil && !isGuarded {
		err = errUnguarded
	} else if err == nil && len(topic.Partitions) != 1 {
		err = fmt.Errorf("%w: the topic %s must have one partition", ErrUnsafe, Topic)
	}
	return topic, err
}

// Init creates the ACL and then the topic. It does nothing if both exist.
func (s *Store) Init(ctx context.Context) error {
	if _, err := s.locate(ctx); err != errMissing {
		return err
	}
	if hasAny, err := s.hasACL(ctx, false); err != nil {
		return err
	} else if !hasAny {
		return fmt.Errorf("%w: the cluster has no ACLs, so every client could add peers. Add the ACLs that your "+
			"clients need with `dlog acl add` first, because the first ACL denies everything else", ErrUnsafe)
	}
	acls, err := (&kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{guard}}).RequestWith(ctx, s.client)
	if err != nil || len(acls.Results) != 1 {
		return failure("cannot create the ACL", err)
	} else if err := kerr.ErrorForCode(acls.Results[0].ErrorCode); err != nil {
		return fmt.Errorf("cannot create the ACL: %w", err)
	}
	if err := s.createTopic(ctx); err != nil {
		// Another client may have created and written the topic just before the ACL took effect. With the ACL, all
		// commands would trust that topic.
		return errors.Join(err, s.deleteGuard(ctx))
	}
	return retry(ctx, func() error {
		_, err := s.read(ctx, Snapshot{}, 0)
		return err
	}, nil)
}

func (s *Store) createTopic(ctx context.Context) error {
	request := kmsg.CreateTopicsRequest{TimeoutMillis: 30_000, Topics: []kmsg.CreateTopicsRequestTopic{{
		Topic: Topic, NumPartitions: 1, ReplicationFactor: -1,
		Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "cleanup.policy", Value: kmsg.StringPtr("compact")}}}}}
	response, err := request.RequestWith(ctx, s.client)
	if err == nil && len(response.Topics) == 1 {
		if err = kerr.ErrorForCode(response.Topics[0].ErrorCode); err == nil {
			return nil
		} else if message := response.Topics[0].ErrorMessage; message != nil {
			err = errors.New(*message)
		}
	}
	return failure("cannot create the topic "+Topic, err)
}

func (s *Store) deleteGuard(ctx context.Context) error {
	request := kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{ResourceType: guard.ResourceType,
		ResourceName: &guard.ResourceName, ResourcePatternType: guard.ResourcePatternType, Principal: &guard.Principal,
		Host: &guard.Host, Operation: guard.Operation, PermissionType: guard.PermissionType}}}
	response, err := request.RequestWith(ctx, s.client)
	if err == nil && len(response.Results) == 1 {
		if err = kerr.ErrorForCode(response.Results[0].ErrorCode); err == nil {
			return nil
		}
	}
	return failure("cannot delete its ACL again, so if the topic exists now, delete it before you retry", err)
}

// retry repeats an attempt until it succeeds, fails with one of the final errors, or the context ends.
func retry(ctx context.Context, attempt func() error, final []error) error {
	for {
		err := attempt()
		if err == nil || slices.ContainsFunc(final, func(each error) bool { return errors.Is(err, each) }) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(retryInterval):
		}
	}
}

// Snapshot is the table of one incarnation of the topic.
type Snapshot struct {
	members.Table
	TopicID [16]byte
}

// Read returns the current members.
func (s *Store) Read(ctx context.Context) (Snapshot, error) { return s.Next(ctx, Snapshot{}, 0) }

// Next waits up to wait for a change, and returns the current members. After each change it reads the whole topic
// again, so it cannot miss a tombstone that compaction has removed.
func (s *Store) Next(ctx context.Context, known Snapshot, wait time.Duration) (next Snapshot, err error) {
	err = retry(ctx, func() error {
		next, err = s.read(ctx, known, wait)
		return err
	}, []error{ErrUnsafe, errMissing})
	return next, err
}

func (s *Store) read(ctx context.Context, known Snapshot, wait time.Duration) (Snapshot, error) {
	topic, err := s.locate(ctx)
	if err != nil {
		return Snapshot{}, err
	}
	if topic.TopicID == known.TopicID {
		if part, err := s.fetch(ctx, topic, known.End, wait); err != nil {
			return Snapshot{}, err
		} else if part.ErrorCode != 0 {
			return Snapshot{}, failure("cannot read the topic "+Topic, kerr.ErrorForCode(part.ErrorCode))
		} else if part.HighWatermark == known.End {
			return known, nil
		} else if part.HighWatermark < known.End {
			// A new leader's high watermark can lag, and an older table could bring back a removed peer.
			return Snapshot{}, fmt.Errorf("the leader of the topic %s has not reached offset %d", Topic, known.End)
		}
	}
	var records []members.Record
	for offset, size := int64(0), 0; size < topicBytesMax; {
		part, err := s.fetch(ctx, topic, offset, 0)
		if err != nil {
			return Snapshot{}, err
		}
		if part.ErrorCode == kerr.OffsetOutOfRange.Code && part.LogStartOffset > offset && offset == 0 {
			offset = part.LogStartOffset
			continue
		}
		fetched, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: offset, Topic: Topic},
			part, kgo.DefaultDecompressor(), nil)
		if fetched.Err != nil {
			return Snapshot{}, fmt.Errorf("cannot read the topic %s: %w", Topic, fetched.Err)
		}
		for _, record := range fetched.Records {
			records = append(records, members.Record{Offset: record.Offset, Key: record.Key, Value: record.Value})
			size += 64 + len(record.Key) + len(record.Value)
		}
		if next >= part.HighWatermark {
			return Snapshot{members.Fold(records, part.HighWatermark), topic.TopicID}, nil
		} else if next <= offset {
			return Snapshot{}, fmt.Errorf("the topic %s returns no records at offset %d", Topic, offset)
		}
		offset = next
	}
	return Snapshot{}, fmt.Errorf("the topic %s has more than 256 MiB; check that it is compacted", Topic)
}

func (s *Store) fetch(ctx context.Context, topic kmsg.MetadataResponseTopic, offset int64, wait time.Duration) (
	*kmsg.FetchResponseTopicPartition, error) {
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.FetchOffset, partition.PartitionMaxBytes = offset, fetchBytes
	request := kmsg.NewPtrFetchRequest()
	request.MaxWaitMillis, request.MinBytes, request.MaxBytes = int32(wait.Milliseconds()), 1, fetchBytes
	request.Topics = []kmsg.FetchRequestTopic{{Topic: Topic, TopicID: topic.TopicID,
		Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	response, err := request.RequestWith(ctx, s.client.Broker(int(topic.Partitions[0].Leader)))
	if err != nil || len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return nil, failure("cannot fetch from the leader of the topic "+Topic, err)
	}
	return &response.Topics[0].Partitions[0], nil
}

// Put writes a member, and reports whether it is in effect. If a concurrent writer has won a conflict, Put deletes the
// record again.
func (s *Store) Put(ctx context.Context, member members.Member) (Snapshot, bool, error) {
	if err := s.produce(ctx, member, member.Encode()); err != nil {
		return Snapshot{}, false, err
	}
	current, err := s.Read(ctx)
	if err != nil {
		return current, false, fmt.Errorf("%s was written, but not confirmed; see `dlog-tunnel list`: %w", member.Name, err)
	}
	if current.Has(member) {
		return current, true, nil
	}
	hasKey := func(other members.Member) bool { return other.PublicKey == member.PublicKey }
	if slices.ContainsFunc(current.Members, hasKey) {
		return current, false, nil // The winner has replaced the record.
	}
	return current, false, s.Delete(ctx, member)
}

// Delete writes a member's tombstone.
func (s *Store) Delete(ctx context.Context, member members.Member) error {
	return s.produce(ctx, member, nil)
}

func (s *Store) produce(ctx context.Context, member members.Member, value []byte) error {
	record := &kgo.Record{Key: []byte(member.PublicKey.String()), Value: value}
	if err := s.client.ProduceSync(ctx, record).FirstErr(); err != nil {
		return fmt.Errorf("the outcome of the write to %s is unknown; see `dlog-tunnel list`: %w", Topic, err)
	}
	return nil
}

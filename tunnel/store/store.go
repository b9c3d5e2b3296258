// Package store keeps the tunnel's members in a compacted topic, and verifies that the nodes protect it.
package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dlog/tunnel/members"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	Topic = "_dlog_tunnel"
	// marker is a topic setting that nodes accept only when all of them restrict the topic to administrators.
	marker            = "tunnel.peers"
	replicationFactor = 3
	fetchBytes        = 4 << 20
	topicBytesMax     = 256 << 20
	retryInterval     = 200 * time.Millisecond
)

var (
	errMissing = fmt.Errorf("the topic %s does not exist; a node with --wireguard creates it", Topic)
	errDenied  = errors.New("permission denied: managing the tunnel needs the alter privilege on the cluster; " +
		"use an administrator's --profile, or --bootstrap unix:DATA_DIR/dlog.sock")
	errUnsafe = fmt.Errorf("the topic %s lacks the setting %s=true or has several partitions, so its peers may be "+
		"forged; run `dlog topic delete %[1]s`, wait until a gateway has created it again, and add the peers", Topic, marker)
)

// IsFinal reports whether a retry cannot help.
func IsFinal(err error) bool { return err == errMissing || err == errDenied || err == errUnsafe }

// failure describes a request that has failed, or whose response lacks the requested item.
func failure(action string, err error) error {
	return fmt.Errorf("%s: %w", action, cmp.Or(err, errors.New("the response is incomplete")))
}

// locate returns the topic's metadata if it exists and is protected.
func (s *Store) locate(ctx context.Context) (topic kmsg.MetadataResponseTopic, err error) {
	request := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr(Topic)}}}
	response, err := request.RequestWith(ctx, s.metadata)
	if err != nil || len(response.Topics) != 1 {
		return topic, failure("cannot get the cluster's metadata", err)
	}
	switch topic = response.Topics[0]; {
	case topic.ErrorCode == kerr.UnknownTopicOrPartition.Code:
		return topic, errMissing
	case topic.ErrorCode == kerr.TopicAuthorizationFailed.Code:
		return topic, errDenied
	case topic.ErrorCode != 0:
		return topic, kerr.ErrorForCode(topic.ErrorCode)
	case len(topic.Partitions) != 1:
		return topic, errUnsafe
	}
	return topic, s.checkMarker(ctx, topic.Partitions[0].Leader)
}

// checkMarker asks the leader. If that node has replaced the topic meanwhile, it rejects the fetch with the old id.
func (s *Store) checkMarker(ctx context.Context, leader int32) error {
	request := kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: Topic, ConfigNames: []string{marker}}}}
	response, err := request.RequestWith(ctx, s.client.Broker(int(leader)))
	if err != nil || len(response.Resources) != 1 {
		return failure("cannot reach the leader of the topic "+Topic, err)
	}
	for _, setting := range response.Resources[0].Configs {
		if setting.Name == marker && setting.Value != nil && *setting.Value == "true" {
			return nil
		}
	}
	return cmp.Or(kerr.ErrorForCode(response.Resources[0].ErrorCode), errUnsafe)
}

// ReadOrCreate returns the current members, and first creates the topic if it is missing.
func (s *Store) ReadOrCreate(ctx context.Context) (current Snapshot, err error) {
	// A node can learn of the new topic later than the controller.
	for current, err = s.Read(ctx); err == errMissing; current, err = s.Read(ctx) {
		if err := s.createTopic(ctx, replicationFactor); err != nil {
			return current, err
		}
		time.Sleep(retryInterval / 4)
	}
	return current, err
}

// topicSettings keep broker defaults from blocking the removal of a peer, or from undoing it.
var topicSettings = map[string]string{marker: "true", "cleanup.policy": "compact", "min.insync.replicas": "1",
	"unclean.leader.election.enable": "false", "message.timestamp.type": "LogAppendTime",
	"max.message.bytes": "1048588", "max.decompressed.message.bytes": "16777216"}

// createTopic falls back to the default replication factor if the cluster is too small.
func (s *Store) createTopic(ctx context.Context, replicas int16) error {
	topic := kmsg.CreateTopicsRequestTopic{Topic: Topic, NumPartitions: 1, ReplicationFactor: replicas}
	for name, value := range topicSettings {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	request := kmsg.CreateTopicsRequest{TimeoutMillis: 30_000, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	response, err := request.RequestWith(ctx, s.client)
	if err == nil && len(response.Topics) == 1 {
		if err = kerr.ErrorForCode(response.Topics[0].ErrorCode); err == nil || err == kerr.TopicAlreadyExists {
			return nil
		} else if err == kerr.InvalidReplicationFactor && replicas > 0 {
			return s.createTopic(ctx, -1)
		} else if message := response.Topics[0].ErrorMessage; message != nil {
			err = errors.New(*message)
		}
	}
	return failure("cannot create the topic "+Topic, err)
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
	for {
		if next, err = s.read(ctx, known, wait); err == nil || IsFinal(err) {
			return next, err
		}
		select {
		case <-ctx.Done():
			return next, err
		case <-time.After(retryInterval):
		}
	}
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
		if part.ErrorCode == kerr.OffsetOutOfRange.Code && offset == 0 {
			if offset, err = s.logStart(ctx); offset <= 0 {
				return Snapshot{}, failure("cannot get the log start offset of the topic "+Topic, err)
			}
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

func (s *Store) logStart(ctx context.Context) (int64, error) {
	const earliest = -2
	request, partition := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
	partition.Timestamp = earliest
	request.Topics = []kmsg.ListOffsetsRequestTopic{
		{Topic: Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{partition}}}
	response, err := request.RequestWith(ctx, s.client)
	if err != nil || len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return 0, err
	}
	found := response.Topics[0].Partitions[0]
	return found.Offset, kerr.ErrorForCode(found.ErrorCode)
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
		return current, false, fmt.Errorf("%s was written, but not confirmed; see `dlog tunnel list`: %w", member.Name, err)
	}
	if current.Has(member) {
		return current, true, nil
	}
	hasKey := func(other members.Member) bool { return other.RecordKey() == member.RecordKey() }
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
	record := &kgo.Record{Key: []byte(member.RecordKey()), Value: value}
	if err := s.client.ProduceSync(ctx, record).FirstErr(); err != nil {
		return fmt.Errorf("the outcome of the write to %s is unknown; see `dlog tunnel list`: %w", Topic, err)
	}
	return nil
}

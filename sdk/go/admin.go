package dlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Admin manages topics, consumer groups and users. Privileges are managed in SQL, with GRANT. A missing topic is
// [ErrNotFound], and a change that was not acknowledged is [ErrOutcomeUnknown].
type Admin struct{ client *Client }

// Admin returns the administrative interface.
func (c *Client) Admin() Admin { return Admin{c} }

// Kafka returns franz-go's admin client, for requests that Admin does not wrap. Do not close it.
func (a Admin) Kafka() *kadm.Client {
	admin := kadm.NewClient(a.client.kafka)
	admin.SetTimeoutMillis(int32(a.client.config.Timeout.Milliseconds()))
	return admin
}

// TopicConfig describes a new topic. Zero values take the cluster's defaults.
type TopicConfig struct {
	Partitions int32
	Replicas   int16
	Settings   map[string]string
}

// Partition is a partition and the IDs of its nodes. Leader is -1 during a failover.
type Partition struct {
	ID, Leader       int32
	Replicas, InSync []int32
}

func withMessage(err error, message string) error {
	if err == nil || message == "" {
		return err
	}
	return fmt.Errorf("%s (%w)", message, err)
}

// describe bypasses kadm, whose metadata is cached. The partitions are sorted.
func (a Admin) describe(ctx context.Context, topic string) (kmsg.MetadataResponseTopic, error) {
	return read(ctx, a.client, fmt.Sprintf("describe topic %q", topic),
		func(ctx context.Context) (found kmsg.MetadataResponseTopic, err error) {
			request := kmsg.NewPtrMetadataRequest()
			request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
			response, err := request.RequestWith(ctx, a.client.kafka)
			if err != nil || len(response.Topics) != 1 {
				return found, cmp.Or(err, error(kerr.UnknownTopicOrPartition))
			}
			found = response.Topics[0]
			found.Partitions = slices.SortedFunc(slices.Values(found.Partitions),
				func(x, y kmsg.MetadataResponseTopicPartition) int { return cmp.Compare(x.Partition, y.Partition) })
			return found, kerr.ErrorForCode(found.ErrorCode)
		})
}

// Topics returns the sorted names of the topics that the user may describe, except internal ones.
func (a Admin) Topics(ctx context.Context) ([]string, error) {
	return read(ctx, a.client, "list topics", func(ctx context.Context) (names []string, err error) {
		response, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, a.client.kafka)
		if err != nil {
			return nil, err
		}
		for _, topic := range response.Topics {
			if topic.Topic != nil && !strings.HasPrefix(*topic.Topic, "__") {
				names = append(names, *topic.Topic)
			}
		}
		slices.Sort(names)
		return names, nil
	})
}

// CreateTopic creates a topic, or fails with [ErrAlreadyExists].
func (a Admin) CreateTopic(ctx context.Context, name string, config TopicConfig) error {
	settings := map[string]*string{}
	for key, value := range config.Settings {
		settings[key] = &value
	}
	return a.client.request(ctx, fmt.Sprintf("create topic %q", name), writes, func(ctx context.Context) error {
		response, err := a.Kafka().CreateTopic(ctx, cmp.Or(config.Partitions, -1), cmp.Or(config.Replicas, -1),
			settings, name)
		return withMessage(err, response.ErrMessage)
	})
}

// DeleteTopic deletes a topic and all its records.
func (a Admin) DeleteTopic(ctx context.Context, name string) error {
	return a.client.request(ctx, fmt.Sprintf("delete topic %q", name), writes, func(ctx context.Context) error {
		response, err := a.Kafka().DeleteTopic(ctx, name)
		return withMessage(err, response.ErrMessage)
	})
}

// Partitions returns the topic's partitions, ordered by ID.
func (a Admin) Partitions(ctx context.Context, topic string) ([]Partition, error) {
	found, err := a.describe(ctx, topic)
	var partitions []Partition
	for _, each := range found.Partitions {
		partitions = append(partitions, Partition{each.Partition, each.Leader, each.Replicas, each.ISR})
	}
	return partitions, err
}

// AddPartitions raises the partition count to total. Keys map to other partitions afterwards.
func (a Admin) AddPartitions(ctx context.Context, topic string, total int) error {
	return a.client.request(ctx, fmt.Sprintf("add partitions to %q", topic), writes, func(ctx context.Context) error {
		responses, err := a.Kafka().UpdatePartitions(ctx, total, topic)
		return cmp.Or(err, withMessage(responses[topic].Err, responses[topic].ErrMessage))
	})
}

// Settings returns the topic's effective settings, including defaults.
func (a Admin) Settings(ctx context.Context, topic string) (map[string]string, error) {
	return read(ctx, a.client, fmt.Sprintf("describe the settings of %q", topic),
		func(ctx context.Context) (map[string]string, error) {
			resources, err := a.Kafka().DescribeTopicConfigs(ctx, topic)
			settings := map[string]string{}
			for _, resource := range resources {
				err = cmp.Or(err, resource.Err)
				for _, setting := range resource.Configs {
					if setting.Value != nil {
						settings[setting.Key] = *setting.Value
					}
				}
			}
			return settings, err
		})
}

// AlterSettings changes the settings in set, and restores the defaults of those in reset.
func (a Admin) AlterSettings(ctx context.Context, topic string, set map[string]string, reset ...string) error {
	var changes []kadm.AlterConfig
	for name, value := range set {
		changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: &value})
	}
	for _, name := range reset {
		changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name})
	}
	return a.client.request(ctx, fmt.Sprintf("alter topic %q", topic), writes, func(ctx context.Context) error {
		responses, err := a.Kafka().AlterTopicConfigs(ctx, changes, topic)
		for _, response := range responses {
			err = cmp.Or(err, withMessage(response.Err, response.ErrMessage))
		}
		return err
	})
}

// Offsets maps each partition to the offset at which a consumer would start.
func (a Admin) Offsets(ctx context.Context, topic string, start Start) (map[int32]int64, error) {
	const latest, earliest = -1, -2
	partitions, err := a.Partitions(ctx, topic)
	switch {
	case err != nil:
		return nil, err
	case start.offsets != nil:
		for partition, offset := range start.offsets {
			if partition < 0 || int(partition) >= len(partitions) || offset < 0 {
				return nil, newError(ErrNotFound, "%v does not exist", Position{topic, partition, offset})
			}
		}
		return maps.Clone(start.offsets), nil
	case start.end:
		return a.listOffsets(ctx, topic, partitions, readCommitted, latest)
	case start.time == nil:
		return a.listOffsets(ctx, topic, partitions, readCommitted, earliest)
	}
	// The end is read first, so that a record written between the two requests is not skipped.
	offsets, err := a.listOffsets(ctx, topic, partitions, readCommitted, latest)
	if err != nil {
		return nil, err
	}
	found, err := a.listOffsets(ctx, topic, partitions, readCommitted, max(0, start.time.UnixMilli()))
	for partition, offset := range found {
		if offset >= 0 {
			offsets[partition] = offset
		}
	}
	return offsets, err
}

func (a Admin) listOffsets(ctx context.Context, topic string, partitions []Partition, isolation int8,
	timestamp int64) (map[int32]int64, error) {
	return read(ctx, a.client, fmt.Sprintf("list the offsets of %q", topic),
		func(ctx context.Context) (map[int32]int64, error) {
			request := kmsg.NewPtrListOffsetsRequest()
			request.IsolationLevel, request.Topics = isolation, []kmsg.ListOffsetsRequestTopic{{Topic: topic}}
			for _, partition := range partitions {
				wanted := kmsg.NewListOffsetsRequestTopicPartition()
				wanted.Partition, wanted.Timestamp = partition.ID, timestamp
				request.Topics[0].Partitions = append(request.Topics[0].Partitions, wanted)
			}
			response, err := request.RequestWith(ctx, a.client.kafka)
			if err != nil {
				return nil, err
			}
			offsets := map[int32]int64{}
			for _, each := range response.Topics {
				for _, partition := range each.Partitions {
					offsets[partition.Partition] = partition.Offset
					err = cmp.Or(err, kerr.ErrorForCode(partition.ErrorCode))
				}
			}
			if err == nil && len(offsets) != len(partitions) {
				err = errors.New("the response lacks partitions")
			}
			return offsets, err
		})
}

// Groups returns the sorted IDs of the consumer groups.
func (a Admin) Groups(ctx context.Context) ([]string, error) {
	return read(ctx, a.client, "list consumer groups", func(ctx context.Context) ([]string, error) {
		groups, err := a.Kafka().ListGroups(ctx)
		return groups.Groups(), err
	})
}

// GroupOffsets returns the next position that the group will read in each partition, ordered by topic and partition.
func (a Admin) GroupOffsets(ctx context.Context, group string) ([]Position, error) {
	return read(ctx, a.client, fmt.Sprintf("list the offsets of group %q", group),
		func(ctx context.Context) (positions []Position, err error) {
			offsets, err := a.Kafka().FetchOffsets(kadm.RequireStable(ctx), group)
			for _, each := range offsets.Sorted() {
				if each.At >= 0 {
					positions = append(positions, Position{each.Topic, each.Partition, each.At})
				}
			}
			return positions, cmp.Or(err, offsets.Error())
		})
}

// DeleteGroup deletes a consumer group that has no members, and its offsets.
func (a Admin) DeleteGroup(ctx context.Context, group string) error {
	return a.client.request(ctx, fmt.Sprintf("delete group %q", group), writes, func(ctx context.Context) error {
		response, err := a.Kafka().DeleteGroup(ctx, group)
		return cmp.Or(err, response.Err)
	})
}

// CreateUser creates a SCRAM user. The password is sent to the node, so use TLS on a network.
func (a Admin) CreateUser(ctx context.Context, name, password string) error {
	_, err := a.client.Exec(ctx, "CREATE USER "+identifier(name)+" PASSWORD "+literal(password))
	return err
}

// DeleteUser deletes a user, like SQL's DROP USER.
func (a Admin) DeleteUser(ctx context.Context, name string) error {
	_, err := a.client.Exec(ctx, "DROP USER "+identifier(name))
	return err
}

package dlog;

import static dlog.Errors.Effect.READS;
import static dlog.Errors.Effect.WRITES;
import static java.util.stream.Collectors.toMap;

import java.time.Duration;
import java.util.*;
import java.util.function.Supplier;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.config.ConfigResource;

/**
 * Manages topics, consumer groups and users. Privileges are managed in SQL, with GRANT. A missing topic is
 * {@link DLogException.NotFound}, and a change that was not acknowledged is {@link DLogException.OutcomeUnknown}.
 */
public final class Admin {
    private final DLogClient client;
    private final AdminClient kafka;

    Admin(DLogClient client) {
        this.client = client;
        var settings =
                client.config.kafka(Map.of("default.api.timeout.ms", Config.millis(client.config.timeout)), Map.of());
        kafka = Errors.call("create the admin client", READS, () -> AdminClient.create(settings));
    }

    /** Returns the underlying client, for requests that this class does not wrap. Do not close it. */
    public AdminClient kafka() { return kafka; }

    <T> T request(String action, Errors.Effect effect, Supplier<KafkaFuture<T>> request) {
        client.checkOpen();
        return Errors.call(action, effect, () -> request.get().get());
    }

    /** Returns the sorted names of the topics that the user may describe, except internal ones. */
    public List<String> topics() {
        return request("list topics", READS, () -> kafka.listTopics().names()).stream()
                .filter(name -> !name.startsWith("__")).sorted().toList();
    }

    /** Creates a topic with the cluster's default partition and replica counts. */
    public void createTopic(String name, Map<String, String> settings) {
        createTopic(new NewTopic(name, Optional.empty(), Optional.empty()).configs(settings));
    }

    /** Creates a topic with the cluster's default replica count. */
    public void createTopic(String name, int partitions, Map<String, String> settings) {
        createTopic(new NewTopic(name, Optional.of(partitions), Optional.empty()).configs(settings));
    }

    /** Creates a topic, or throws {@link DLogException.AlreadyExists}. */
    public void createTopic(NewTopic topic) {
        request("create topic '" + topic.name() + "'", WRITES, () -> kafka.createTopics(List.of(topic)).all());
    }

    /** Deletes a topic and all its records. */
    public void deleteTopic(String name) {
        request("delete topic '" + name + "'", WRITES, () -> kafka.deleteTopics(List.of(name)).all());
    }

    TopicDescription describe(String topic) {
        return request("describe topic '" + topic + "'", READS,
                () -> kafka.describeTopics(List.of(topic)).topicNameValues().get(topic));
    }

    /** Returns the topic's partitions, ordered by ID, with their leaders and replicas. */
    public List<TopicPartitionInfo> partitions(String topic) { return describe(topic).partitions(); }

    /** Raises the partition count to {@code total}. Keys map to other partitions afterwards. */
    public void addPartitions(String topic, int total) {
        request("add partitions to '" + topic + "'", WRITES,
                () -> kafka.createPartitions(Map.of(topic, NewPartitions.increaseTo(total))).all());
    }

    /** Returns the topic's effective settings, including defaults. */
    public Map<String, String> settings(String topic) { return settings(topic, client.config.timeout); }

    Map<String, String> settings(String topic, Duration timeout) {
        var resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
        var options = new DescribeConfigsOptions().timeoutMs(Config.millis(timeout));
        return request("describe the settings of '" + topic + "'", READS,
                () -> kafka.describeConfigs(List.of(resource), options).values().get(resource)).entries().stream()
                .filter(entry -> entry.value() != null).collect(toMap(ConfigEntry::name, ConfigEntry::value));
    }

    /** Returns null unless the topic has partitioning=range. It needs only the privilege to describe the topic. */
    Ranges ranges(String topic, Duration timeout) {
        var resource = new ConfigResource(ConfigResource.Type.TOPIC, "dlog:ranges:" + topic);
        var options = new DescribeConfigsOptions().timeoutMs(Config.millis(timeout));
        try {
            // Unlike request(), this works for a producer that flushes while its client is being closed.
            String text = Errors.call("look up the partitions of '" + topic + "'", READS,
                    () -> kafka.describeConfigs(List.of(resource), options).values().get(resource).get())
                    .get("partition.ranges").value();
            return text.isEmpty() ? null : new Ranges(text);
        } catch (DLogException.Rejected | DLogException.NotFound | DLogException.PermissionDenied error) {
            return null; // Apache Kafka rejects the name.
        }
    }

    /** Changes the settings in {@code set}, and restores the defaults of those in {@code reset}. */
    public void alterSettings(String topic, Map<String, String> set, String... reset) {
        Collection<AlterConfigOp> changes = new ArrayList<>();
        set.forEach((name, value) ->
                changes.add(new AlterConfigOp(new ConfigEntry(name, value), AlterConfigOp.OpType.SET)));
        for (String name : reset) {
            changes.add(new AlterConfigOp(new ConfigEntry(name, null), AlterConfigOp.OpType.DELETE));
        }
        request("alter topic '" + topic + "'", WRITES, () -> kafka.incrementalAlterConfigs(
                Map.of(new ConfigResource(ConfigResource.Type.TOPIC, topic), changes)).all());
    }

    /** Maps each partition to the offset at which a consumer would start. */
    public Map<Integer, Long> offsets(String topic, Start start) {
        int count = partitions(topic).size();
        if (start instanceof Start.Offsets given) {
            given.offsets().forEach((partition, offset) -> {
                if (partition < 0 || partition >= count || offset < 0) {
                    throw new DLogException.NotFound(new Position(topic, partition, offset) + " does not exist");
                }
            });
            return new TreeMap<>(given.offsets());
        }
        // The end is read first, so that a record written between the two requests is not skipped.
        var offsets = listOffsets(topic, count, start == Start.BEGINNING ? OffsetSpec.earliest() : OffsetSpec.latest());
        if (start instanceof Start.Time at) {
            var found = listOffsets(topic, count, OffsetSpec.forTimestamp(Math.max(0, at.time().toEpochMilli())));
            found.values().removeIf(offset -> offset < 0);
            offsets.putAll(found);
        }
        return offsets;
    }

    private Map<Integer, Long> listOffsets(String topic, int count, OffsetSpec spec) {
        var wanted = new HashMap<TopicPartition, OffsetSpec>();
        for (int partition = 0; partition < count; partition++) wanted.put(new TopicPartition(topic, partition), spec);
        var offsets = new TreeMap<Integer, Long>();
        request("list the offsets of '" + topic + "'", READS,
                () -> kafka.listOffsets(wanted, new ListOffsetsOptions(IsolationLevel.READ_COMMITTED)).all())
                .forEach((partition, found) -> offsets.put(partition.partition(), found.offset()));
        return offsets;
    }

    /** Returns the sorted IDs of the consumer groups. */
    public List<String> groups() {
        return request("list consumer groups", READS, () -> kafka.listGroups().all()).stream()
                .map(GroupListing::groupId).sorted().toList();
    }

    /** Maps each partition to the group's committed offset. A transaction's offsets appear soon after its commit. */
    public Map<TopicPartition, Long> groupOffsets(String group) {
        // With requireStable, Kafka's client would silently omit the partitions of an open transaction.
        return request("list the offsets of group '" + group + "'", READS,
                () -> kafka.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata())
                .entrySet().stream().filter(each -> each.getValue() != null)
                .collect(toMap(Map.Entry::getKey, each -> each.getValue().offset()));
    }

    /** Deletes a consumer group that has no members, and its offsets. */
    public void deleteGroup(String group) {
        request("delete group '" + group + "'", WRITES, () -> kafka.deleteConsumerGroups(List.of(group)).all());
    }

    /** Creates a SCRAM user. The password is sent to the node, so use TLS on a network. */
    public void createUser(String name, String password) {
        client.execute("CREATE USER " + Session.identifier(name) + " PASSWORD " + Session.literal(password));
    }

    /** Deletes a user, like SQL's DROP USER. */
    public void deleteUser(String name) { client.execute("DROP USER " + Session.identifier(name)); }
}

package dlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	hashSpace             = 1 << 30
	rangesRefreshInterval = time.Second
	// A topic with partitioning=range rejects producers whose client ID lacks this prefix. The node removes it.
	rangeClientPrefix = "dlog-ranges."
)

// openRouted opens a franz-go client or session whose client ID has rangeClientPrefix. Options are opaque, so if
// they set another ID, it opens a second one.
func openRouted[T interface{ Close() }](c *Client, open func(...kgo.Opt) (T, error), kafka func(T) *kgo.Client,
	options []kgo.Opt) (T, error) {
	options = c.config.kafkaOptions(rangeClientPrefix+defaultClientID, options...)
	opened, err := open(options...)
	if err != nil {
		return opened, err
	}
	id, _ := kafka(opened).OptValue(kgo.ClientID).(string)
	if strings.HasPrefix(id, rangeClientPrefix) {
		return opened, nil
	}
	opened.Close()
	return open(append(options, kgo.ClientID(rangeClientPrefix+id))...)
}

type hashRange struct {
	first, last  int32
	open, sealed bool
	barrier      int64
}

// hashRanges is the layout of a topic with partitioning=range. See docs/formats/hash-ranges.md.
type hashRanges struct {
	all      []hashRange
	writable []int32 // In the order of their ranges.
	opened   int32   // The partitions from here on are the children of a split or merge in progress.
}

// parseRanges trusts the node to have validated the layout.
func parseRanges(text string) (*hashRanges, error) {
	r, unsealed := &hashRanges{}, map[int32]int64{}
	for part := range strings.SplitSeq(text, ",") {
		bounds, state, _ := strings.Cut(part, ":")
		each := hashRange{open: state == "", barrier: math.MaxInt64}
		if _, err := fmt.Sscanf(bounds, "%x-%x", &each.first, &each.last); err != nil {
			return nil, newError(ErrRejected, "cannot parse the partition range %q", part)
		}
		if barrier, err := strconv.ParseInt(state, 10, 64); err == nil {
			each.sealed, each.barrier = true, barrier
		} else {
			unsealed[int32(len(r.all))] = 0
		}
		r.all = append(r.all, each)
	}
	r.opened = int32(len(r.all))
	pending := r.held(unsealed)
	for number := range unsealed {
		if pending[number] {
			r.opened = min(r.opened, number)
		} else {
			r.writable = append(r.writable, number)
		}
	}
	slices.SortFunc(r.writable, func(a, b int32) int { return cmp.Compare(r.all[a].first, r.all[b].first) })
	return r, nil
}

func (r *hashRanges) route(key []byte) int32 {
	if key == nil {
		return r.writable[rand.N(len(r.writable))]
	}
	index, _ := slices.BinarySearchFunc(r.writable, PartitionFor(key, hashSpace),
		func(number, hash int32) int { return cmp.Compare(r.all[number].last, hash) })
	return r.writable[index]
}

// held reports for each partition whether it has an ancestor whose position is below its barrier.
func (r *hashRanges) held(positions map[int32]int64) []bool {
	var unread []hashRange
	held := make([]bool, len(r.all))
	for number, each := range r.all {
		held[number] = slices.ContainsFunc(unread, func(other hashRange) bool {
			return each.first <= other.last && other.first <= each.last
		})
		if position, has := positions[int32(number)]; has && !each.open && position < each.barrier {
			unread = append(unread, each)
		}
	}
	return held
}

// ranges returns nil for a topic without ranges. It needs only the privilege to describe the topic.
func (a Admin) ranges(ctx context.Context, topic string) (*hashRanges, error) {
	found, err := a.Settings(ctx, "dlog:ranges:"+topic)
	// Apache Kafka rejects the name.
	if errors.Is(err, ErrRejected) || errors.Is(err, ErrNotFound) || errors.Is(err, ErrPermissionDenied) {
		return nil, nil
	}
	if err != nil || found["partition.ranges"] == "" {
		return nil, err
	}
	return parseRanges(found["partition.ranges"])
}

type route struct {
	ranges    *hashRanges
	lacksAcks bool
	// franz-go did not know a record's partition yet. All later records fail too, so that none overtakes it.
	stalled atomic.Bool
}

type routed struct {
	sequence uint64
	deadline time.Time
	record   *Record
	promise  func(*Record, error)
}

// A router chooses the partitions of one franz-go client's records, and resends those that a sealed partition rejects.
// A layout is replaced only while nothing is in flight. Until then, the later records of a rejected one's key go to
// the same partition and are rejected too, so that none overtakes another.
type router struct {
	client    *Client
	kafka     *kgo.Client
	resends   bool
	routes    atomic.Pointer[map[string]*route] // The map is immutable. A topic without ranges has nil.
	sending   sync.RWMutex                      // settle excludes the senders.
	inFlight  sync.WaitGroup
	sequence  atomic.Uint64
	mutex     sync.Mutex // For the fields below, and for changes of routes.
	rejected  []routed
	resending bool
}

func newRouter(client *Client, resends bool) *router {
	r := &router{client: client, resends: resends}
	r.routes.Store(&map[string]*route{})
	return r
}

// ForTopic makes the router a kgo.Partitioner, which is franz-go's default one for topics without ranges.
func (r *router) ForTopic(topic string) kgo.TopicPartitioner {
	plain := kgo.UniformBytesPartitioner(64<<10, true, true, nil).ForTopic(topic)
	return topicRouter{plain.(kgo.TopicBackupPartitioner), r}
}

type topicRouter struct {
	kgo.TopicBackupPartitioner
	router *router
}

func (t topicRouter) RequiresConsistency(record *Record) bool {
	return (*t.router.routes.Load())[record.Topic] != nil || t.TopicBackupPartitioner.RequiresConsistency(record)
}

func (t topicRouter) PartitionByBackup(record *Record, count int, backup kgo.TopicBackupIter) int {
	route := (*t.router.routes.Load())[record.Topic]
	if route == nil {
		return t.TopicBackupPartitioner.PartitionByBackup(record, count, backup)
	}
	if int(record.Partition) >= count || route.stalled.Load() {
		route.stalled.Store(true)
		record.Partition = -1
	}
	return int(record.Partition)
}

// lacks reports whether franz-go has cached the topic without the partition.
func (r *router) lacks(topic string, partition int32) bool {
	first, _, _ := r.kafka.PartitionLeader(topic, 0)
	leader, _, err := r.kafka.PartitionLeader(topic, partition)
	return first >= 0 && leader < 0 && err == nil
}

// load looks up a topic's layout. If that fails, a new topic counts as plain, and the node rejects misplaced records.
func (r *router) load(ctx context.Context, topic string, replaces bool) *route {
	ctx, cancel := context.WithTimeout(ctx, r.client.config.Timeout/4)
	defer cancel()
	ranges, _ := r.client.Admin().ranges(ctx, topic)
	for ranges != nil && r.lacks(topic, ranges.opened-1) {
		if r.kafka.ForceMetadataRefresh(); !pause(ctx) {
			break
		}
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	routes := maps.Clone(*r.routes.Load())
	known, has := routes[topic]
	if has && !replaces {
		return known
	}
	if known != nil {
		ranges = cmp.Or(ranges, known.ranges)
	}
	if routes[topic] = nil; ranges != nil {
		routes[topic] = &route{ranges: ranges, lacksAcks: r.kafka.OptValue(kgo.RequiredAcks) == kgo.NoAck()}
	}
	r.routes.Store(&routes)
	return routes[topic]
}

func (r *router) produce(ctx context.Context, record *Record, promise func(*Record, error)) {
	route, has := (*r.routes.Load())[record.Topic]
	if route != nil || !has {
		r.sending.RLock()
		defer r.sending.RUnlock()
		if route, has = (*r.routes.Load())[record.Topic]; !has {
			route = r.load(r.client.lifetime, record.Topic, false)
		}
	}
	if route == nil {
		r.kafka.Produce(ctx, record, promise)
		return
	}
	if route.lacksAcks {
		promise(record, newError(ErrUsage, "%q has partitioning=range, so its producers need acknowledgements", record.Topic))
		return
	}
	record.Context = ctx
	r.send(route, routed{r.sequence.Add(1), time.Now().Add(r.client.config.Timeout), record, promise})
}

func (r *router) send(route *route, sent routed) {
	r.inFlight.Add(1)
	sent.record.Partition = route.ranges.route(sent.record.Key)
	r.kafka.Produce(sent.record.Context, sent.record, func(record *Record, err error) {
		defer r.inFlight.Done()
		if !errors.Is(err, kerr.InvalidPartitions) && (err == nil || record.Partition >= 0) {
			sent.promise(record, err)
		} else if !r.resends || time.Now().After(sent.deadline) {
			sent.promise(record, &Error{Kind: ErrConflict, Code: kerr.InvalidPartitions.Message, cause: err,
				message: fmt.Sprintf("a partition of %q was split or merged; write the records again", record.Topic)})
		} else {
			r.mutex.Lock()
			defer r.mutex.Unlock()
			if r.rejected = append(r.rejected, sent); !r.resending {
				r.resending = true
				go r.settle(false)
			}
		}
	})
}

// settle returns when each rejected record is written elsewhere, or has failed. After a failure, forget the layouts,
// because a topic may have been created again.
func (r *router) settle(forget bool) {
	r.sending.Lock()
	defer r.sending.Unlock()
	for attempt := 0; ; attempt++ {
		r.inFlight.Wait()
		r.mutex.Lock()
		rejected := r.rejected
		r.rejected, r.resending = nil, len(rejected) > 0
		if forget && !r.resending {
			r.routes.Store(&map[string]*route{})
		}
		r.mutex.Unlock()
		if len(rejected) == 0 {
			return
		}
		if attempt > 0 {
			pause(r.client.lifetime)
		}
		slices.SortFunc(rejected, func(a, b routed) int { return cmp.Compare(a.sequence, b.sequence) })
		routes := map[string]*route{}
		for _, each := range rejected {
			topic := each.record.Topic
			if routes[topic] == nil {
				routes[topic] = r.load(context.Background(), topic, true)
			}
			r.send(routes[topic], each)
		}
	}
}

func (r *router) flush(ctx context.Context) error {
	for {
		err := r.kafka.Flush(ctx)
		r.mutex.Lock()
		resending := r.resending
		r.mutex.Unlock()
		if err != nil || !resending {
			return err
		}
		if !pause(ctx) {
			return ctx.Err()
		}
	}
}

// A follower tells a consumer without a group when to start each partition of one topic.
type follower struct {
	ranges    *hashRanges
	whole     bool // It also reads the partitions that open later, from their first record.
	positions map[int32]int64
	started   map[int32]bool
	refreshed time.Time
}

func newFollower(ranges *hashRanges, starts map[int32]int64, whole bool) *follower {
	maps.DeleteFunc(starts, func(number int32, _ int64) bool { return whole && number >= ranges.opened })
	return &follower{ranges, whole, starts, map[int32]bool{}, time.Now()}
}

// takeReady returns the partitions to start now, with their offsets.
func (f *follower) takeReady() map[int32]kgo.Offset {
	for number := range int32(len(f.ranges.all)) {
		if _, has := f.positions[number]; f.whole && !has {
			f.positions[number] = 0
		}
	}
	ready := map[int32]kgo.Offset{}
	for index, held := range f.ranges.held(f.positions) {
		number := int32(index)
		if position, has := f.positions[number]; has && !held && !f.started[number] {
			f.started[number], ready[number] = true, kgo.NoResetOffset().At(position)
		}
	}
	return ready
}

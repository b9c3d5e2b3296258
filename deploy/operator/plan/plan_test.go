package plan

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

type node struct {
	replicas, lagging int
	isDraining        bool
}

// world is a model of Kubernetes and a cluster. Pods of the revision "bad" never become ready.
type world struct {
	State
	t      *testing.T
	random *rand.Rand
	nodes  map[int]*node
}

func newWorld(t *testing.T, seed uint64) *world {
	state := State{Now: time.Unix(1e9, 0), Want: 3, Revision: "a", Pods: map[int]Pod{},
		Canary: 20 * time.Second, Settle: 3 * time.Second, Timeout: time.Minute}
	return &world{State: state, t: t, random: rand.New(rand.NewPCG(seed, 0)), nodes: map[int]*node{}}
}

func (w *world) sometimes() bool { return w.random.IntN(2) == 0 }

func (w *world) tick() {
	w.Now = w.Now.Add(time.Second)
	if w.sometimes() {
		w.PodRevision = w.Applied
	}
	w.Members = map[int]Member{}
	for id := 1; id <= 7; id++ {
		pod, exists := w.Pods[id]
		switch {
		case w.sometimes():
		case exists && (pod.Terminating || id > w.Size):
			delete(w.Pods, id)
		case !exists && id <= w.Size:
			w.Pods[id] = Pod{Revision: w.Applied, Since: w.Now}
		case exists && !pod.Ready && pod.Revision != "bad":
			w.Pods[id] = Pod{Revision: pod.Revision, Ready: true, Since: w.Now}
			if w.nodes[id] == nil {
				w.nodes[id] = &node{replicas: 2}
			}
			w.nodes[id].lagging = 3
		case w.nodes[id] == nil:
		case w.nodes[id].lagging > 0:
			w.nodes[id].lagging--
		case w.nodes[id].isDraining && w.nodes[id].replicas > 0:
			w.nodes[id].replicas--
		}
		if n := w.nodes[id]; n != nil {
			w.Members[id] = Member{Up: w.Pods[id].Ready, Replicas: n.replicas, Lagging: n.lagging}
		}
	}
}

func (w *world) require(holds bool, rule string) {
	if !holds {
		w.t.Fatalf("%s: %+v", rule, w.State)
	}
}

func (w *world) requireOthersHealthy(except int) {
	for id := 1; id <= w.Size; id++ {
		pod := w.Pods[id]
		w.require(id == except || (pod.Ready && !pod.Terminating && w.nodes[id].lagging == 0), "a second node is down")
	}
}

// reconcile mirrors the controller. A crash loses the status update after an effect.
func (w *world) reconcile(crashes bool) Step {
	if w.Failed != w.Revision {
		w.Failed = ""
	}
	next := Next(w.State)
	id := next.Node
	switch next.Action {
	case Apply:
		w.require(id >= w.Size || w.nodes[w.Size] == nil, "a member's pod was removed without a drain")
		w.Size, w.Applied, w.PodRevision = id, w.target(), ""
	case Restart:
		if w.Pods[id].Ready {
			w.requireOthersHealthy(id)
		}
		w.Pods[id] = Pod{Revision: w.Pods[id].Revision, Ready: w.Pods[id].Ready, Terminating: true}
	case Fill:
		w.Draining, w.nodes[id].isDraining, w.nodes[id].replicas = 0, false, 2
	case Drain:
		w.Filled, w.nodes[id].isDraining = min(w.Filled, id-1), true
	case Stop:
		w.requireOthersHealthy(id)
		w.require(w.nodes[id].replicas == 0 && id > Founders, "a node with replicas was stopped")
		w.Size, w.PodRevision = id-1, ""
	case Remove:
		_, hasPod := w.Pods[id]
		w.require(!hasPod && w.nodes[id].replicas == 0, "a node in use was removed")
		w.Filled, w.Draining = min(w.Filled, id-1), 0
		delete(w.nodes, id)
	case Finalize:
		w.require(w.Finalize && w.Stable == w.Revision, "the level was raised while a rollback was possible")
		for _, pod := range w.Pods {
			w.require(pod.Revision == w.Revision, "the level was raised during an upgrade")
		}
	}
	switch {
	case crashes:
	case next.Action == Promote:
		w.require(w.target() != "bad", "a broken revision was promoted")
		w.Stable, w.StablePods = w.target(), w.PodRevision
	case next.Action == RollBack:
		w.Failed = w.Revision
	case next.Action == Fill:
		w.Filled = id
	case next.Action == Drain:
		w.Draining = id
	case next.Action == Finalize:
		w.Finalize = false
	}
	return next
}

func (w *world) settle() (last Step) {
	for range 600 {
		w.tick()
		last = w.reconcile(w.sometimes())
	}
	return last
}

func TestAnyHistoryIsSafeAndConverges(t *testing.T) {
	for seed := range uint64(50) {
		w := newWorld(t, seed)
		w.settle()
		for range 8 {
			if w.sometimes() {
				w.Want = 2 + w.random.IntN(5)
			} else {
				w.Revision, w.Finalize = []string{"a", "b", "c", "bad"}[w.random.IntN(4)], w.sometimes()
			}
			for range w.random.IntN(80) {
				w.tick()
				w.reconcile(w.sometimes())
			}
		}
		last, reason := w.settle(), "Healthy"
		if w.Want < Founders {
			reason = "BelowReplicationFactor"
		} else if w.Revision == "bad" {
			reason = "RolledBack"
		}
		w.require(last.Reason == reason, fmt.Sprintf("seed %d ends with %v", seed, last))
		w.require(len(w.nodes) == w.Size && (w.Size == w.Want || w.Want < Founders), "the size is wrong")
		for id, n := range w.nodes {
			w.require(!n.isDraining && w.Pods[id].Revision == w.target(), fmt.Sprint("node ", id, " was left behind"))
		}
	}
}

func TestObstacles(t *testing.T) {
	w := newWorld(t, 0)
	w.Want = 4
	w.settle()
	upgrade := func(s *State) { s.Revision, s.Applied, s.PodRevision = "b", "b", "b" }
	for reason, change := range map[string]func(*State){
		"Restarting":             upgrade,
		"Unreachable":            func(s *State) { upgrade(s); s.Members = nil },
		"NoLeader":               func(s *State) { upgrade(s); s.Leaderless = 1 },
		"Settling":               func(s *State) { upgrade(s); s.Pods[1] = Pod{Revision: "a", Ready: true, Since: s.Now} },
		"BelowReplicationFactor": func(s *State) { s.Want, s.ReplicationFactor = 3, 4 },
		"Canary": func(s *State) {
			upgrade(s)
			s.Pods[3] = Pod{Revision: "abandoned", Ready: true}
			s.Pods[4] = Pod{Revision: "b", Ready: true, Since: s.Now.Add(-s.Settle)}
		},
		"NodeFlapping": func(s *State) {
			s.Want, s.Pods[2] = 3, Pod{Revision: "a", Ready: true, Restarts: FlapRestarts, LastExit: s.Now}
		},
	} {
		state := w.State
		state.Pods = maps.Clone(state.Pods)
		if change(&state); Next(state).Reason != reason {
			t.Errorf("%v instead of %s", Next(state), reason)
		}
	}
}

func TestHalts(t *testing.T) {
	w := newWorld(t, 0)
	w.settle()
	for name, change := range map[string]func(*State){
		"a forged size":    func(s *State) { s.Size = 1 << 30 },
		"a forged node id": func(s *State) { s.Members[1<<30] = Member{Replicas: 1} },
		"a ready canary that stays down": func(s *State) {
			s.Revision, s.Applied, s.PodRevision = "b", "b", "b"
			s.Pods[3], s.Members[3] = Pod{Revision: "b", Ready: true, Since: s.Now.Add(-2 * s.Timeout)}, Member{}
		},
	} {
		state := w.State
		state.Pods, state.Members = maps.Clone(state.Pods), maps.Clone(state.Members)
		if change(&state); Next(state).Action != Halt {
			t.Errorf("%s: %v", name, Next(state))
		}
	}
}

func TestNodesWithoutARackAreReported(t *testing.T) {
	state := State{Members: map[int]Member{1: {Up: true, Rack: "a"}, 2: {Up: true}, 3: {}}}
	if nodes := state.NodesWithoutRack(); !slices.Equal(nodes, []int{2}) {
		t.Error(nodes)
	}
}

func TestOnlyManagedSettingsAreReset(t *testing.T) {
	have := &Topic{Partitions: 1, Replicas: 3, Config: map[string]string{"schema": "x", "old": "1", "same": "2"}}
	commands, err := ChangeTopic("t", have, Topic{Config: map[string]string{"same": "2"}}, []string{"old", "same"})
	if fmt.Sprint(commands, err) != "[[topic alter t --delete-config=old]] <nil>" {
		t.Error(commands, err)
	}
}

func TestChangingACLsNeverWidensAccess(t *testing.T) {
	acls := func(name string) []ACL {
		return []ACL{{"allow", "read", "topic", name, "*"}, {"deny", "read", "topic", name, "*"}}
	}
	var order []string
	for _, words := range ChangeACLs("ann", acls("old"), acls("new")) {
		order = append(order, strings.Join(words[1:3], " "))
	}
	if !slices.Equal(order, []string{"add --deny=ann", "delete --allow=ann", "add --allow=ann", "delete --deny=ann"}) {
		t.Error(order)
	}
}

// Package plan decides what the operator does next. It is pure: it has no clock and no connection.
package plan

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

const (
	// Founders is the number of nodes that form a cluster. It is also the default replication factor.
	Founders = 3
	// NodesMax is the maximum of spec.replicas. It also bounds the sizes that a namespace can forge in a StatefulSet
	// or in a node's response, which would otherwise exhaust the operator's memory.
	NodesMax = 200
	// A pod is flapping if it has restarted FlapRestarts times, most recently within FlapWindow.
	FlapRestarts = 3
	FlapWindow   = 10 * time.Minute
)

// Pod is a node as Kubernetes sees it.
type Pod struct {
	Revision    string
	Ready       bool
	Terminating bool
	Since       time.Time // when Ready last changed, or else the creation
	Restarts    int
	LastExit    time.Time
	Problem     string
}

// Member is a node as the cluster sees it.
type Member struct {
	Up       bool
	Replicas int
	Lagging  int
	Rack     string
}

// State is everything that a decision depends on. Revisions of the resource and of pods are separate hashes, because
// a change of the resource may leave the pods as they are, and a new version of the operator may change only the pods.
type State struct {
	Now time.Time

	// From the specification.
	Want                    int
	Revision                string
	Canary, Settle, Timeout time.Duration
	Finalize                bool // requested for this revision's image, and not yet done

	// From the status.
	Stable, StablePods string
	Failed, Failure    string
	Filled, Draining   int

	// From Kubernetes.
	Size        int    // the StatefulSet's replicas; 0 if it does not exist
	Applied     string // the revision in the StatefulSet
	PodRevision string // that of new pods; empty until Kubernetes has processed the last change
	Pods        map[int]Pod

	// From the cluster.
	Members           map[int]Member // nil if the cluster did not respond
	Unreachable       string
	Leaderless        int
	WidestTopic       string // the topic with the highest replication factor; read only if Want < Size
	ReplicationFactor int
}

type Action string

const (
	Idle     Action = "Idle"
	Wait     Action = "Wait"
	Halt     Action = "Halt"     // like Wait, but a person probably has to act
	Apply    Action = "Apply"    // write the target revision with Node pods
	Restart  Action = "Restart"  // delete the pod, which returns with the applied revision
	Promote  Action = "Promote"  // make the target revision the stable one
	RollBack Action = "RollBack" // make the stable revision the target
	Finalize Action = "Finalize" // raise the feature level
	Fill     Action = "Fill"     // move replicas to the node
	Drain    Action = "Drain"    // start moving replicas off the node
	Stop     Action = "Stop"     // confirm that the node is empty, and remove its pod
	Remove   Action = "Remove"   // remove a stopped node from the cluster
)

// Step is one action. Each can be repeated, so the operator may be killed at any time.
type Step struct {
	Action          Action
	Node            int
	Reason, Message string
}

func step(action Action, node int, reason, format string, arguments ...any) *Step {
	return &Step{action, node, reason, fmt.Sprintf(format, arguments...)}
}

// IsRolledBack reports whether the specified revision has failed, so that the stable one is the target.
func (s State) IsRolledBack() bool { return s.Failed == s.Revision }

// NodesWithoutRack returns the running nodes whose zone is unknown to replica placement.
func (s State) NodesWithoutRack() []int {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Members)), func(id int) bool {
		return !s.Members[id].Up || s.Members[id].Rack != ""
	})
}

func (s State) target() string {
	if s.IsRolledBack() {
		return s.Stable
	}
	return s.Revision
}

// Next returns the step of the first stage that has one:
//
//  1. apply brings the StatefulSet to the target revision. This restarts no pod.
//  2. recover rolls back a failing revision, and replaces the broken pods of an abandoned one.
//  3. align makes the sets of pods and of members equal.
//  4. roll restarts the outdated pods one at a time, and then promotes the revision.
//  5. scale adds nodes, or drains and stops the last one.
//  6. finish raises the feature level on request.
//
// Stages 4 to 6 disrupt a node only while all others are healthy.
func Next(s State) Step {
	for _, stage := range []func() *Step{s.apply, s.recover, s.align, s.roll, s.scale, s.finish} {
		if next := stage(); next != nil {
			return *next
		}
	}
	return *step(Idle, 0, "Healthy", "all %d nodes are up and in sync", s.Size)
}

func (s State) apply() *Step {
	switch {
	case s.Size > NodesMax:
		return step(Halt, 0, "TooManyNodes", "the StatefulSet has %d replicas: scale it to %d", s.Size, s.Want)
	case s.Size == 0 && s.Want < Founders:
		return s.belowDefault()
	case s.Size == 0:
		return step(Apply, s.Want, "Creating", "creating %d nodes", s.Want)
	case s.Applied != s.target():
		return step(Apply, s.Size, "Updating", "applying revision %s", s.target())
	case s.PodRevision == "":
		return step(Wait, 0, "Updating", "waiting for the StatefulSet controller")
	}
	return nil
}

func (s State) isOnTrial(pod Pod) bool {
	return s.Stable != "" && pod.Revision == s.PodRevision && pod.Revision != s.StablePods
}

func (s State) isAbandoned(pod Pod) bool {
	return pod.Revision != s.PodRevision && pod.Revision != s.StablePods
}

func (s State) recover() *Step {
	for _, id := range slices.Sorted(maps.Keys(s.Pods)) {
		pod := s.Pods[id]
		canRollBack := s.isOnTrial(pod) && s.target() != s.Stable
		switch {
		case pod.Terminating || id > s.Size:
		case canRollBack && pod.Restarts >= FlapRestarts:
			return step(RollBack, id, "RollingBack", "node %d restarted %d times: %s", id, pod.Restarts, pod.Problem)
		case canRollBack && !pod.Ready && s.Now.Sub(pod.Since) > s.Timeout:
			return step(RollBack, id, "RollingBack", "node %d was not ready for %v: %s", id, s.Timeout, pod.Problem)
		case s.isAbandoned(pod) && !pod.Ready:
			return step(Restart, id, "Restarting", "replacing node %d, whose revision was abandoned", id)
		}
	}
	return nil
}

func (s State) align() *Step {
	if s.Members == nil {
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(s.Members)) {
		_, hasPod := s.Pods[id]
		switch {
		case id <= s.Size:
		case id > NodesMax:
			return step(Halt, id, "TooManyNodes", "node %d cannot be a pod: drain and remove it", id)
		case s.Members[id].Replicas > 0:
			return step(Apply, max(id, Founders), "ScalingOut", "starting node %d again, because it holds replicas", id)
		case hasPod:
			return step(Wait, id, "ScalingIn", "waiting for node %d to stop", id)
		default:
			return step(Remove, id, "ScalingIn", "removing node %d from the cluster", id)
		}
	}
	_, hasJoined := s.Members[s.Size]
	if s.Size > max(s.Want, Founders) && !hasJoined && !s.Pods[s.Size].Ready {
		return step(Apply, s.Size-1, "ScalingIn", "removing the pod of node %d, which never joined", s.Size)
	}
	return nil
}

func (s State) roll() *Step {
	outdated, abandoned := 0, 0
	var canaryAge time.Duration = -1
	for id := 1; id <= s.Size; id++ {
		pod, exists := s.Pods[id]
		switch {
		case !exists || pod.Terminating:
		case s.isAbandoned(pod):
			abandoned = id
		case pod.Revision != s.PodRevision:
			outdated = id
		case s.isOnTrial(pod):
			canaryAge = max(canaryAge, s.Now.Sub(pod.Since))
		}
	}
	if canaryAge >= 0 && canaryAge < s.Canary {
		return s.ifHealthy(0, step(Wait, 0, "Canary", "the first upgraded node must stay ready for %v", s.Canary))
	}
	if abandoned != 0 {
		// The node's own health is no condition: its revision may be the cause of its problems.
		return s.ifHealthy(abandoned, step(Restart, abandoned, "Restarting", "replacing node %d", abandoned))
	}
	if outdated == 0 && s.Stable == s.target() && s.StablePods == s.PodRevision {
		return nil
	}
	if outdated != 0 {
		return s.ifHealthy(0, step(Restart, outdated, "Restarting", "upgrading node %d", outdated))
	}
	return s.ifHealthy(0, step(Promote, 0, "Updating", "revision %s runs on all nodes", s.target()))
}

func (s State) belowDefault() *Step {
	return step(Halt, 0, "BelowReplicationFactor", "replicas is %d, but the default replication factor is %d",
		s.Want, Founders)
}

func (s State) scale() *Step {
	last, unfilled := s.Size, max(s.Filled, Founders)+1
	isRejected := s.Want < Founders || (s.Want < s.Size && s.Want < s.ReplicationFactor)
	switch {
	case s.Want > s.Size:
		return step(Apply, s.Want, "ScalingOut", "growing to %d nodes", s.Want)
	case unfilled <= s.Want || (isRejected && unfilled <= s.Size):
		// This also cancels a drain.
		return s.ifHealthy(0, step(Fill, unfilled, "Rebalancing", "moving replicas to node %d", unfilled))
	case s.Want < Founders:
		return s.belowDefault()
	case isRejected:
		// Replicas that are being moved inflate the factor, and make the cluster unhealthy.
		return s.ifHealthy(0, step(Halt, 0, "BelowReplicationFactor",
			"replicas is %d, but topic %s has a replication factor of %d", s.Want, s.WidestTopic, s.ReplicationFactor))
	case s.Want == s.Size:
		return nil
	case s.Draining != last:
		return s.ifHealthy(0, step(Drain, last, "Draining", "draining node %d", last))
	case s.Members[last].Replicas > 0:
		return s.ifHealthy(0, step(Wait, last, "Draining", "node %d holds %d replicas", last, s.Members[last].Replicas))
	}
	return s.ifHealthy(last, step(Stop, last, "ScalingIn", "stopping node %d", last))
}

func (s State) finish() *Step {
	switch {
	case s.IsRolledBack():
		return s.ifHealthy(0, step(Halt, 0, "RolledBack", "%s; change the specification to continue", s.Failure))
	case s.Finalize:
		return s.ifHealthy(0, step(Finalize, 0, "Finalizing", "raising the feature level"))
	}
	return s.ifHealthy(0, nil)
}

// ifHealthy returns next if all nodes other than except are healthy, and otherwise the most serious obstacle.
func (s State) ifHealthy(except int, next *Step) *Step {
	for _, check := range []func(int) *Step{s.checkFlapping, s.checkPod, s.checkMember, s.checkSettled} {
		for id := 1; id <= s.Size; id++ {
			if obstacle := check(id); obstacle != nil && id != except {
				return obstacle
			}
		}
	}
	if s.Leaderless > 0 && except == 0 {
		return step(Wait, 0, "NoLeader", "%d partitions have no leader", s.Leaderless)
	}
	return next
}

func (s State) checkFlapping(id int) *Step {
	if pod := s.Pods[id]; pod.Restarts >= FlapRestarts && s.Now.Sub(pod.LastExit) < FlapWindow {
		return step(Halt, id, "NodeFlapping", "node %d has restarted %d times: %s", id, pod.Restarts, pod.Problem)
	}
	return nil
}

func (s State) checkPod(id int) *Step {
	pod, exists := s.Pods[id]
	switch {
	case !exists || pod.Terminating:
		return step(Wait, id, "PodNotReady", "waiting for a new pod for node %d", id)
	case !pod.Ready && s.Now.Sub(pod.Since) > s.Timeout:
		return step(Halt, id, "PodNotReady", "node %d has not been ready for %v: %s", id, s.Timeout, pod.Problem)
	case !pod.Ready:
		return step(Wait, id, "PodNotReady", "node %d is not ready: %s", id, pod.Problem)
	}
	return nil
}

func (s State) checkMember(id int) *Step {
	switch member := s.Members[id]; {
	case s.Members == nil:
		return step(Wait, 0, "Unreachable", "%s", s.Unreachable)
	case !member.Up && s.isOnTrial(s.Pods[id]) && s.Now.Sub(s.Pods[id].Since) > s.Timeout:
		return step(Halt, id, "NodeDown", "the upgraded node %d is ready, but not up in the cluster", id)
	case !member.Up:
		return step(Wait, id, "NodeDown", "node %d is not up in the cluster", id)
	case member.Lagging > 0:
		return step(Wait, id, "CatchingUp", "node %d has %d replicas that are not in sync", id, member.Lagging)
	}
	return nil
}

func (s State) checkSettled(id int) *Step {
	if s.Now.Sub(s.Pods[id].Since) < s.Settle {
		return step(Wait, id, "Settling", "node %d must stay ready for %v", id, s.Settle)
	}
	return nil
}

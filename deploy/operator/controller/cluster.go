package controller

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"dlog/operator/admin"
	"dlog/operator/api"
	"dlog/operator/chart"
	"dlog/operator/plan"
)

const revisionAnnotation = "dlog.internal/revision"

type clusterRun struct {
	scope
	cluster *api.Cluster
	state   plan.State
	podIDs  map[int]types.UID
	admin   admin.Client
}

func reconcileCluster(ctx context.Context, s scope, cluster *api.Cluster) (time.Duration, error) {
	if cluster.DeletionTimestamp != nil {
		return 0, nil
	}
	r := &clusterRun{scope: s, cluster: cluster, podIDs: map[int]types.UID{}}
	step, err := r.advance(ctx)
	if err != nil {
		s.setCondition("Halted", true, reasonOf(err), err.Error())
		return 0, err
	}
	s.setCondition("Ready", step.Action == plan.Idle, step.Reason, step.Message)
	s.setCondition("Halted", step.Action == plan.Halt, step.Reason, step.Message)
	switch step.Action {
	case plan.Idle, plan.Halt:
		return whileIdle, nil
	case plan.Wait:
		return whileBusy, nil
	}
	return afterStep, nil
}

func (r *clusterRun) advance(ctx context.Context) (plan.Step, error) {
	// Pods are read first: the cluster's view of a node must not be older than the readiness of its pod.
	if err := r.observePods(ctx); err != nil {
		return plan.Step{}, err
	}
	if err := r.observeMembers(ctx); err != nil {
		r.state.Members, r.state.Unreachable = nil, err.Error()
		r.setCondition("Available", false, "Unreachable", err.Error())
	} else {
		r.setCondition("Available", r.state.Leaderless == 0, "Reachable",
			fmt.Sprintf("%d partitions have no leader", r.state.Leaderless))
		r.reportZones()
	}
	step := plan.Next(r.state)
	if step.Action == plan.Idle || step.Action == plan.Wait || step.Action == plan.Halt {
		isBusy := step.Action == plan.Wait && r.state.Members != nil
		if r.state.Size == 0 || r.state.Size > plan.NodesMax || isBusy {
			return step, nil
		}
		// This restores objects that were changed or deleted.
		return step, r.write(ctx, r.state.Size)
	}
	logger := log.FromContext(ctx).WithValues("action", step.Action, "node", step.Node, "detail", step.Message)
	logger.Info("step started")
	err := r.execute(ctx, step)
	if errors.Is(err, admin.ErrUnfinished) {
		return step, nil
	} else if err != nil {
		logger.Info("step failed", "error", err.Error())
		return step, err
	}
	logger.Info("step finished")
	return step, nil
}

func (r *clusterRun) reportZones() {
	if nodes := r.state.NodesWithoutRack(); len(nodes) > 0 {
		r.setCondition("ZoneAware", false, "ZoneLabelMissing", fmt.Sprintf("replica placement ignores the zones of "+
			"nodes %v, whose pods lack the label topology.kubernetes.io/zone: see docs/guides/cluster/kubernetes.md", nodes))
	} else {
		r.setCondition("ZoneAware", true, "ZonesKnown", "each node's rack is its zone")
	}
}

func (r *clusterRun) selector() labels.Set {
	return labels.Set{"app.kubernetes.io/name": "dlog", "app.kubernetes.io/instance": r.cluster.Name}
}

func (r *clusterRun) observePods(ctx context.Context) error {
	spec, status := &r.cluster.Spec, &r.cluster.Status
	if status.Failed != spec.Hash() {
		status.Failed, status.Failure = "", ""
	}
	r.state = plan.State{
		Now: time.Now(), Want: spec.Replicas, Revision: spec.Hash(),
		Canary:   time.Duration(spec.Upgrade.CanarySeconds) * time.Second,
		Settle:   time.Duration(spec.Upgrade.SettleSeconds) * time.Second,
		Timeout:  time.Duration(spec.Upgrade.TimeoutSeconds) * time.Second,
		Finalize: spec.Upgrade.Finalize == spec.Image && status.Finalized != spec.Image,
		Stable:   status.Stable.Hash(), StablePods: status.StablePods, Failed: status.Failed, Failure: status.Failure,
		Filled: status.Filled, Draining: status.Draining, Pods: map[int]plan.Pod{},
	}
	set, pods := &apps.StatefulSet{}, &core.PodList{}
	if exists, err := r.getOwned(ctx, "StatefulSet", r.cluster.Name, set); !exists {
		return err
	}
	r.state.Size, r.state.Applied = int(*set.Spec.Replicas), set.Annotations[revisionAnnotation]
	if set.Status.ObservedGeneration == set.Generation {
		r.state.PodRevision = set.Status.UpdateRevision
	}
	status.Replicas, status.Selector = r.state.Size, r.selector().String()
	if err := r.List(ctx, pods, client.MatchingLabels(r.selector())); err != nil {
		return err
	}
	for _, pod := range pods.Items {
		id, err := strconv.Atoi(strings.TrimPrefix(pod.Name, r.cluster.Name+"-"))
		if err == nil && meta.IsControlledBy(&pod, set) {
			r.state.Pods[id], r.podIDs[id] = summarize(pod), pod.UID
		}
	}
	return nil
}

func summarize(pod core.Pod) plan.Pod {
	summary := plan.Pod{Revision: pod.Labels[apps.StatefulSetRevisionLabel], Terminating: pod.DeletionTimestamp != nil,
		Since: pod.CreationTimestamp.Time, Problem: "see the log of pod " + pod.Name}
	for _, condition := range pod.Status.Conditions {
		if condition.Type == core.PodReady {
			summary.Ready, summary.Since = condition.Status == core.ConditionTrue, condition.LastTransitionTime.Time
		} else if condition.Type == core.PodScheduled && condition.Status == core.ConditionFalse {
			summary.Problem = condition.Message
		}
	}
	for _, container := range pod.Status.ContainerStatuses {
		if container.Name != "dlog" {
			continue
		}
		summary.Restarts = int(container.RestartCount)
		if exit := container.LastTerminationState.Terminated; exit != nil {
			const tailBytes = 300
			summary.LastExit = exit.FinishedAt.Time
			summary.Problem = fmt.Sprintf("exit code %d (%s) %s", exit.ExitCode, exit.Reason,
				strings.TrimSpace(exit.Message[max(0, len(exit.Message)-tailBytes):]))
		} else if waiting := container.State.Waiting; waiting != nil {
			summary.Problem = strings.TrimSpace(waiting.Reason + " " + waiting.Message)
		}
	}
	return summary
}

func (r *clusterRun) observeMembers(ctx context.Context) (err error) {
	isAnyReady := false
	for _, pod := range r.state.Pods {
		isAnyReady = isAnyReady || pod.Ready
	}
	if !isAnyReady {
		return errors.New("no pod is ready")
	}
	if r.admin, err = r.connect(ctx, r.cluster.Name); err != nil {
		return err
	}
	if r.state.Members, r.state.Leaderless, err = r.admin.Status(ctx); err != nil {
		return err
	}
	// During a drain the factors are inflated, and the cluster itself rejects a topic that no longer fits.
	isDraining := r.state.Draining == r.state.Size
	if r.state.Want >= r.state.Size || isDraining || r.state.Leaderless > 0 {
		return nil
	}
	topics, err := r.admin.Topics(ctx, func(string) bool { return true })
	for name, topic := range topics {
		widest := r.state.ReplicationFactor
		if topic.Replicas > widest || (topic.Replicas == widest && name < r.state.WidestTopic) {
			r.state.WidestTopic, r.state.ReplicationFactor = name, topic.Replicas
		}
	}
	return err
}

func (r *clusterRun) target() api.Revision {
	if r.state.IsRolledBack() {
		return *r.cluster.Status.Stable
	}
	return r.cluster.Spec.Revision
}

// execute changes the status only after the effect that it records. An update that a later decision needs even if the
// operator is killed in between is saved before the effect.
func (r *clusterRun) execute(ctx context.Context, step plan.Step) (err error) {
	status, node := &r.cluster.Status, strconv.Itoa(step.Node)
	switch step.Action {
	case plan.Apply:
		return r.write(ctx, step.Node)
	case plan.Restart:
		pod := &core.Pod{ObjectMeta: meta.ObjectMeta{Name: r.cluster.Name + "-" + node}}
		return client.IgnoreNotFound(r.Delete(ctx, pod, client.Preconditions{UID: new(r.podIDs[step.Node])}))
	case plan.Promote:
		status.Stable, status.StablePods = new(r.target()), r.state.PodRevision
	case plan.RollBack:
		status.Failed, status.Failure = r.state.Revision, strings.ToValidUTF8(step.Message, "")
	case plan.Finalize:
		if err = r.admin.Run(ctx, []string{"cluster", "upgrade"}); err == nil {
			status.Finalized = r.cluster.Spec.Image
		}
	case plan.Fill:
		status.Draining = 0
		if err = r.saveAndRun(ctx, "cluster", "add", node); err == nil {
			status.Filled = step.Node
		}
	case plan.Drain:
		status.Filled = min(status.Filled, step.Node-1)
		if err = r.saveAndRun(ctx, "cluster", "drain", node, "--no-wait"); err == nil {
			status.Draining = step.Node
		}
	case plan.Stop:
		// Unlike `cluster status`, this also counts the replicas of dropped tables.
		if err = r.admin.Run(ctx, []string{"cluster", "drain", node}); err == nil {
			err = r.write(ctx, step.Node-1)
		}
	case plan.Remove:
		status.Filled, status.Draining = min(status.Filled, step.Node-1), 0
		err = r.saveAndRun(ctx, "cluster", "remove", node)
	}
	return err
}

func (r *clusterRun) saveAndRun(ctx context.Context, words ...string) error {
	if err := r.save(ctx); err != nil {
		return err
	}
	return r.admin.Run(ctx, words)
}

// write applies the chart with the target revision.
func (r *clusterRun) write(ctx context.Context, size int) error {
	target := r.target()
	var readError error
	secrets := func(name string) (map[string]any, error) {
		secret := &unstructured.Unstructured{}
		secret.SetGroupVersionKind(core.SchemeGroupVersion.WithKind("Secret"))
		exists, err := r.getOwned(ctx, "Secret", name, secret)
		if readError = err; !exists {
			return map[string]any{}, err
		}
		return secret.Object, nil
	}
	release := chart.Release{Name: r.cluster.Name, Namespace: r.cluster.Namespace}
	objects, err := chart.Cluster(release, target, size, secrets)
	if readError != nil {
		return readError
	} else if err != nil {
		return failure{"InvalidValues", err}
	}
	objects[len(objects)-1].SetAnnotations(map[string]string{revisionAnnotation: target.Hash()})
	if err := r.apply(ctx, objects); err != nil {
		return err
	}
	return r.prune(ctx, objects)
}

// prune deletes the optional objects that the chart no longer has. Secrets are kept.
func (r *clusterRun) prune(ctx context.Context, wanted []*unstructured.Unstructured) error {
	for _, kind := range []schema.GroupVersionKind{{Version: "v1", Kind: "ServiceList"},
		{Group: "monitoring.coreos.com", Version: "v1", Kind: "ServiceMonitorList"}} {
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(kind)
		if err := r.List(ctx, list, client.MatchingLabels(r.selector())); err != nil && !apimeta.IsNoMatchError(err) {
			return err
		}
		for _, object := range list.Items {
			isSame := func(other *unstructured.Unstructured) bool { return other.GetUID() == object.GetUID() }
			if !meta.IsControlledBy(&object, r.cluster) || slices.ContainsFunc(wanted, isSame) {
				continue
			}
			if err := client.IgnoreNotFound(r.Delete(ctx, &object)); err != nil {
				return err
			}
		}
	}
	return nil
}

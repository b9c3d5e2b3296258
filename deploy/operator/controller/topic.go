package controller

import (
	"context"
	"maps"
	"slices"
	"time"

	"dlog/operator/admin"
	"dlog/operator/api"
	"dlog/operator/plan"
)

func reconcileTopic(ctx context.Context, s scope, topic *api.Topic) (time.Duration, error) {
	_, name := topic.Subject()
	subject := subject{list: &api.List[api.Topic]{}, hasData: true}
	subject.ensure = func(cluster admin.Client) error {
		topics, err := cluster.Topics(ctx, func(other string) bool { return other == name })
		if err != nil {
			return err
		}
		want := plan.Topic{Partitions: topic.Spec.Partitions, Replicas: topic.Spec.Replicas, Config: topic.Spec.Config}
		commands, err := plan.ChangeTopic(name, topics[name], want, topic.Status.Config)
		if err != nil {
			return failure{"Rejected", err}
		}
		if err := cluster.Run(ctx, commands...); err != nil {
			return err
		}
		topic.Status.Config = slices.Sorted(maps.Keys(want.Config))
		return nil
	}
	if topic.Spec.DeletionPolicy == "Delete" {
		subject.remove = func(cluster admin.Client) error {
			return cluster.Run(ctx, []string{"topic", "delete", name, "--if-exists"})
		}
	}
	return s.reconcileSubject(ctx, topic, subject)
}

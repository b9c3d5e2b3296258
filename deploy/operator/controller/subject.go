package controller

import (
	"context"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"dlog/operator/admin"
)

const finalizer = "dlog.internal/delete"

// named is a resource that manages one name in a cluster.
type named interface {
	resource
	Subject() (cluster, name string)
}

// subject is what differs between topics and users.
type subject struct {
	list   client.ObjectList
	ensure func(admin.Client) error
	remove func(admin.Client) error // nil if the subject outlives the resource
	// A subject with data is not removed while another resource names it, as after the renaming of a resource.
	hasData bool
}

func (s scope) reconcileSubject(ctx context.Context, owner named, subject subject) (time.Duration, error) {
	connection, err := s.claim(ctx, owner, subject)
	if owner.GetDeletionTimestamp() != nil {
		if !controllerutil.ContainsFinalizer(owner, finalizer) {
			return 0, nil
		}
		// Without a cluster nothing can be deleted, and waiting for one would block the deletion forever.
		if subject.remove != nil && reasonOf(err) != noCluster && reasonOf(err) != duplicate {
			if err == nil {
				err = subject.remove(connection)
			}
			if err != nil {
				return 0, err
			}
		}
		return 0, s.setFinalizer(ctx, false)
	}
	if err != nil {
		return 0, err
	}
	if err := s.setFinalizer(ctx, subject.remove != nil); err != nil {
		return 0, err
	}
	if err := subject.ensure(connection); err != nil {
		return 0, err
	}
	s.setCondition("Ready", true, "Synchronized", "the cluster matches the specification")
	return forDrift, nil
}

func (s scope) setFinalizer(ctx context.Context, isWanted bool) error {
	change := controllerutil.RemoveFinalizer
	if isWanted {
		change = controllerutil.AddFinalizer
	}
	if !change(s.owner, finalizer) {
		return nil
	}
	return s.Update(ctx, s.owner)
}

const duplicate = "Duplicate"

// claim connects to the cluster, unless another resource manages the same name. The oldest one has priority.
func (s scope) claim(ctx context.Context, owner named, subject subject) (admin.Client, error) {
	cluster, name := owner.Subject()
	reader, isYielding := s.cache, subject.hasData && owner.GetDeletionTimestamp() != nil
	if isYielding {
		// The cache may lack a successor that has just been created.
		reader = s.Client
	}
	err := reader.List(ctx, subject.list, client.InNamespace(owner.GetNamespace()), client.UnsafeDisableDeepCopy)
	if err != nil {
		return admin.Client{}, err
	}
	err = apimeta.EachListItem(subject.list, func(item runtime.Object) error {
		other := item.(named)
		order := other.GetCreationTimestamp().Compare(owner.GetCreationTimestamp().Time)
		isOlder := order < 0 || (order == 0 && other.GetName() < owner.GetName())
		hasPriority := isOlder || (isYielding && other.GetDeletionTimestamp() == nil)
		if otherCluster, otherName := other.Subject(); hasPriority && otherCluster == cluster && otherName == name {
			return fail(duplicate, "the resource %s already manages %s", other.GetName(), name)
		}
		return nil
	})
	if err == nil {
		_, err = s.stableRevision(ctx, cluster)
	}
	if err != nil {
		return admin.Client{}, err
	}
	return s.connect(ctx, cluster)
}

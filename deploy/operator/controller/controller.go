// Package controller has the reconcilers. They observe, call package plan, and execute its decisions.
//
// A reconciler's only access to Kubernetes is a client for the namespace of its resource. It reads from the API
// server and never from a cache, because a stale pod could make it stop a second node.
package controller

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"time"

	core "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"dlog/operator/admin"
	"dlog/operator/api"
)

// The intervals between reconciliations. A change of the specification starts one at once.
const (
	afterStep   = 100 * time.Millisecond
	whileBusy   = 2 * time.Second
	whileFailed = 5 * time.Second
	whileIdle   = 15 * time.Second
	forDrift    = 2 * time.Minute
)

// The workers serve all namespaces, so a cluster that responds slowly must not keep one for long.
const reconcileTimeout = 2 * time.Minute

type resource interface {
	client.Object
	Conditions() *[]meta.Condition
}

// scope is one reconciliation of one resource.
type scope struct {
	client.Client
	cache client.Reader
	owner resource
}

// failure is an error with the reason for its condition.
type failure struct {
	reason string
	error
}

func fail(reason, format string, arguments ...any) error {
	return failure{reason, fmt.Errorf(format, arguments...)}
}

func reasonOf(err error) string {
	if known, ok := errors.AsType[failure](err); ok {
		return known.reason
	}
	return "Error"
}

func Register(m manager.Manager) error {
	direct, err := client.New(m.GetConfig(),
		client.Options{Scheme: m.GetScheme(), Mapper: m.GetRESTMapper(), HTTPClient: m.GetHTTPClient()})
	if err != nil {
		return err
	}
	return errors.Join(register(m, direct, reconcileCluster), register(m, direct, reconcileTopic),
		register(m, direct, reconcileUser), register(m, direct, reconcileBackup))
}

// register runs body for each resource of its type, and then saves the status. An error becomes the Ready condition.
func register[T any, R interface {
	*T
	resource
}](m manager.Manager, direct client.Client, body func(context.Context, scope, R) (time.Duration, error)) error {
	run := func(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
		owner := R(new(T))
		s := scope{client.NewNamespacedClient(direct, request.Namespace), m.GetCache(), owner}
		if err := s.Get(ctx, request.NamespacedName, owner); err != nil {
			return reconcile.Result{}, client.IgnoreNotFound(err)
		}
		before := owner.DeepCopyObject()
		bounded, cancel := context.WithTimeout(ctx, reconcileTimeout)
		defer cancel()
		delay, err := body(bounded, s, owner)
		if err != nil {
			s.setCondition("Ready", false, reasonOf(err), err.Error())
			delay = whileFailed
		}
		if !reflect.DeepEqual(before, owner.DeepCopyObject()) {
			// A conflict is a change of the resource, which the next reconciliation handles.
			if err := s.save(ctx); apierrors.IsConflict(err) {
				delay = afterStep
			} else if err != nil {
				return reconcile.Result{}, client.IgnoreNotFound(err)
			}
		}
		return reconcile.Result{RequeueAfter: delay}, nil
	}
	return builder.ControllerManagedBy(m).
		For(R(new(T)), builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		WithOptions(controller.Options{MaxConcurrentReconciles: 4}).
		Complete(reconcile.Func(run))
}

func (s scope) save(ctx context.Context) error { return s.Status().Update(ctx, s.owner) }

func (s scope) setCondition(kind string, holds bool, reason, message string) {
	const messageBytesMax = 2000
	condition := meta.Condition{Type: kind, Status: meta.ConditionFalse, Reason: reason,
		Message:            strings.ToValidUTF8(message[:min(len(message), messageBytesMax)], ""),
		ObservedGeneration: s.owner.GetGeneration()}
	if holds {
		condition.Status = meta.ConditionTrue
	}
	apimeta.SetStatusCondition(s.owner.Conditions(), condition)
}

// getOwned reports whether the object exists. It fails for one that the resource has not created, so that choosing a
// resource's name gives no control over other objects.
func (s scope) getOwned(ctx context.Context, kind, name string, object client.Object) (bool, error) {
	if err := s.Get(ctx, client.ObjectKey{Name: name}, object); err != nil {
		return false, client.IgnoreNotFound(err)
	}
	if !meta.IsControlledBy(object, s.owner) {
		return false, fail("Conflict", "%s %s exists and does not belong to this resource", kind, name)
	}
	return true, nil
}

func (s scope) own(object client.Object) error {
	object.SetNamespace(s.owner.GetNamespace())
	return controllerutil.SetControllerReference(s.owner, object, s.Scheme(),
		controllerutil.WithBlockOwnerDeletion(false))
}

// apply writes the objects in order, or none of them if one belongs to something else.
func (s scope) apply(ctx context.Context, objects []*unstructured.Unstructured) error {
	for _, object := range objects {
		existing := &unstructured.Unstructured{}
		existing.SetGroupVersionKind(object.GroupVersionKind())
		if _, err := s.getOwned(ctx, object.GetKind(), object.GetName(), existing); err != nil {
			return err
		}
	}
	for _, object := range objects {
		if err := s.own(object); err != nil {
			return err
		}
		configuration := client.ApplyConfigurationFromUnstructured(object)
		if err := s.Apply(ctx, configuration, client.FieldOwner("dlog-operator"), client.ForceOwnership); err != nil {
			return err
		}
	}
	return nil
}

func (s scope) secretValue(ctx context.Context, name, key string) ([]byte, *core.Secret, error) {
	secret := &core.Secret{}
	if err := s.Get(ctx, client.ObjectKey{Name: name}, secret); err != nil {
		return nil, nil, err
	}
	if len(secret.Data[key]) == 0 {
		return nil, nil, fmt.Errorf("secret %s has no %s", name, key)
	}
	return secret.Data[key], secret, nil
}

func (s scope) connect(ctx context.Context, cluster string) (admin.Client, error) {
	password, _, err := s.secretValue(ctx, cluster+"-admin", "password")
	if err != nil {
		return admin.Client{}, err
	}
	authority, _, err := s.secretValue(ctx, cluster+"-tls", "ca.crt")
	// The nodes read only the first line of the password file.
	line, _, _ := strings.Cut(string(password), "\n")
	address := fmt.Sprintf("%s.%s.svc:9092", cluster, s.owner.GetNamespace())
	return admin.Client{Address: address, Password: line, Authority: authority}, err
}

const noCluster = "ClusterNotFound"

// stableRevision fails unless the Cluster resource has run its own nodes.
func (s scope) stableRevision(ctx context.Context, name string) (*api.Revision, error) {
	cluster := &api.Cluster{}
	switch err := s.Get(ctx, client.ObjectKey{Name: name}, cluster); {
	case apierrors.IsNotFound(err):
		return nil, fail(noCluster, "namespace %s has no Cluster %s", s.owner.GetNamespace(), name)
	case err != nil:
		return nil, err
	case cluster.Status.Stable == nil:
		return nil, fail("ClusterNotReady", "Cluster %s has not been ready yet", name)
	}
	return cluster.Status.Stable, nil
}

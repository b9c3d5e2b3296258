// Package api has the Go types of the resources. Their schemas, in deploy/helm/dlog-operator/crds, describe the fields.
package api

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"

	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

var Version = schema.GroupVersion{Group: "dlog.internal", Version: "v1alpha1"}

// Revision is the part of a cluster's specification that is rolled out and rolled back as a unit.
type Revision struct {
	Image  string         `json:"image"`
	Values map[string]any `json:"values,omitempty"`
}

// Hash identifies a revision. That of nil is empty.
func (r *Revision) Hash() string {
	if r == nil {
		return ""
	}
	sum := sha256.Sum256(encode(r))
	return hex.EncodeToString(sum[:8])
}

type Upgrade struct {
	CanarySeconds  int    `json:"canarySeconds"`
	SettleSeconds  int    `json:"settleSeconds"`
	TimeoutSeconds int    `json:"timeoutSeconds"`
	Finalize       string `json:"finalize,omitempty"`
}

type ClusterSpec struct {
	Revision `json:",inline"`
	Replicas int     `json:"replicas"`
	Upgrade  Upgrade `json:"upgrade"`
}

type ClusterStatus struct {
	Replicas   int              `json:"replicas"`
	Selector   string           `json:"selector,omitempty"`
	Stable     *Revision        `json:"stable,omitempty"`
	StablePods string           `json:"stablePods,omitempty"`
	Failed     string           `json:"failed,omitempty"`
	Failure    string           `json:"failure,omitempty"`
	Filled     int              `json:"filled,omitempty"`
	Draining   int              `json:"draining,omitempty"`
	Finalized  string           `json:"finalized,omitempty"`
	Conditions []meta.Condition `json:"conditions,omitempty"`
}

type Cluster struct {
	meta.TypeMeta   `json:",inline"`
	meta.ObjectMeta `json:"metadata"`
	Spec            ClusterSpec   `json:"spec"`
	Status          ClusterStatus `json:"status"`
}

type TopicSpec struct {
	Cluster        string            `json:"cluster"`
	Name           string            `json:"name,omitempty"`
	Partitions     int               `json:"partitions,omitempty"`
	Replicas       int               `json:"replicas,omitempty"`
	Config         map[string]string `json:"config,omitempty"`
	DeletionPolicy string            `json:"deletionPolicy,omitempty"`
}

type TopicStatus struct {
	Config     []string         `json:"config,omitempty"`
	Conditions []meta.Condition `json:"conditions,omitempty"`
}

type Topic struct {
	meta.TypeMeta   `json:",inline"`
	meta.ObjectMeta `json:"metadata"`
	Spec            TopicSpec   `json:"spec"`
	Status          TopicStatus `json:"status"`
}

type ACL struct {
	Resource   string   `json:"resource"`
	Name       string   `json:"name,omitempty"`
	Deny       bool     `json:"deny,omitempty"`
	Operations []string `json:"operations"`
}

type UserSpec struct {
	Cluster        string `json:"cluster"`
	Name           string `json:"name,omitempty"`
	PasswordSecret string `json:"passwordSecret,omitempty"`
	ACLs           []ACL  `json:"acls,omitempty"`
}

type UserStatus struct {
	PasswordVersion string           `json:"passwordVersion,omitempty"`
	Conditions      []meta.Condition `json:"conditions,omitempty"`
}

type User struct {
	meta.TypeMeta   `json:",inline"`
	meta.ObjectMeta `json:"metadata"`
	Spec            UserSpec   `json:"spec"`
	Status          UserStatus `json:"status"`
}

type BackupSpec struct {
	Cluster           string   `json:"cluster"`
	Claim             string   `json:"claim,omitempty"`
	URL               string   `json:"url,omitempty"`
	EnvironmentSecret string   `json:"environmentSecret,omitempty"`
	Topics            []string `json:"topics,omitempty"`
	Schedule          string   `json:"schedule,omitempty"`
	Keep              int      `json:"keep,omitempty"`
}

type BackupStatus struct {
	LastSuccess *meta.Time       `json:"lastSuccess,omitempty"`
	Conditions  []meta.Condition `json:"conditions,omitempty"`
}

type Backup struct {
	meta.TypeMeta   `json:",inline"`
	meta.ObjectMeta `json:"metadata"`
	Spec            BackupSpec   `json:"spec"`
	Status          BackupStatus `json:"status"`
}

type List[T any] struct {
	meta.TypeMeta `json:",inline"`
	meta.ListMeta `json:"metadata"`
	Items         []T `json:"items"`
}

// Subject returns the cluster, and the name that the resource manages in it.
func (t *Topic) Subject() (cluster, name string) { return t.Spec.Cluster, cmp.Or(t.Spec.Name, t.Name) }
func (u *User) Subject() (cluster, name string)  { return u.Spec.Cluster, cmp.Or(u.Spec.Name, u.Name) }

func (c *Cluster) Conditions() *[]meta.Condition { return &c.Status.Conditions }
func (t *Topic) Conditions() *[]meta.Condition   { return &t.Status.Conditions }
func (u *User) Conditions() *[]meta.Condition    { return &u.Status.Conditions }
func (b *Backup) Conditions() *[]meta.Condition  { return &b.Status.Conditions }

func (c *Cluster) DeepCopyObject() runtime.Object { return clone(c) }
func (t *Topic) DeepCopyObject() runtime.Object   { return clone(t) }
func (u *User) DeepCopyObject() runtime.Object    { return clone(u) }
func (b *Backup) DeepCopyObject() runtime.Object  { return clone(b) }
func (l *List[T]) DeepCopyObject() runtime.Object { return clone(l) }

// encode and clone cannot fail, because all resources were decoded from JSON.
func encode(value any) []byte {
	encoded, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return encoded
}

func clone[T any](value *T) *T {
	copied := new(T)
	if err := json.Unmarshal(encode(value), copied); err != nil {
		panic(err)
	}
	return copied
}

func Register(scheme *runtime.Scheme) {
	scheme.AddKnownTypes(Version, &Cluster{}, &Topic{}, &User{}, &Backup{})
	scheme.AddKnownTypeWithName(Version.WithKind("ClusterList"), &List[Cluster]{})
	scheme.AddKnownTypeWithName(Version.WithKind("TopicList"), &List[Topic]{})
	scheme.AddKnownTypeWithName(Version.WithKind("UserList"), &List[User]{})
	scheme.AddKnownTypeWithName(Version.WithKind("BackupList"), &List[Backup]{})
	meta.AddToGroupVersion(scheme, Version)
}

package controller

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"time"

	core "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dlog/operator/admin"
	"dlog/operator/api"
	"dlog/operator/plan"
)

func reconcileUser(ctx context.Context, s scope, user *api.User) (time.Duration, error) {
	_, name := user.Subject()
	if name == admin.User {
		return 0, fail("Rejected", "the user %s belongs to the cluster: choose another name", name)
	}
	return s.reconcileSubject(ctx, user, subject{
		list:   &api.List[api.User]{},
		ensure: func(cluster admin.Client) error { return s.ensureUser(ctx, cluster, user) },
		remove: func(cluster admin.Client) error {
			// The password goes first, because deleting a denial can widen the user's access.
			exists, err := cluster.HasUser(ctx, name)
			if exists {
				err = cluster.Run(ctx, []string{"user", "delete", name})
			}
			if err != nil {
				return err
			}
			return setACLs(ctx, cluster, name, nil)
		},
	})
}

func (s scope) ensureUser(ctx context.Context, cluster admin.Client, user *api.User) error {
	_, name := user.Subject()
	// A cluster without ACLs gives every user full access, so one ACL has to exist before any user does.
	guard := plan.ACL{Permission: "allow", Operation: "all", Resource: "cluster", Host: "*"}
	present, err := cluster.ACLs(ctx, admin.User)
	if err == nil && !slices.Contains(present, guard) {
		err = cluster.Run(ctx, plan.ChangeACLs(admin.User, nil, []plan.ACL{guard})...)
	}
	if err != nil {
		return err
	}
	if err := setACLs(ctx, cluster, name, user.Spec.ACLs); err != nil {
		return err
	}
	secretName := user.Spec.PasswordSecret
	if secretName == "" {
		secretName = user.Name + "-user"
		if err := s.writeCredentials(ctx, secretName, name, cluster); err != nil {
			return err
		}
	}
	password, secret, err := s.secretValue(ctx, secretName, "password")
	if err != nil {
		return err
	}
	version := string(secret.UID) + "/" + secret.ResourceVersion
	exists, err := cluster.HasUser(ctx, name)
	if err == nil && (!exists || user.Status.PasswordVersion != version) {
		err = cluster.SetPassword(ctx, name, string(password))
	}
	if err == nil {
		user.Status.PasswordVersion = version
	}
	return err
}

// writeCredentials keeps everything that an application needs in one secret. It preserves an existing password.
func (s scope) writeCredentials(ctx context.Context, name, user string, cluster admin.Client) error {
	secret := &core.Secret{}
	exists, err := s.getOwned(ctx, "Secret", name, secret)
	if err != nil {
		return err
	}
	before := secret.DeepCopy()
	secret.Name, secret.Data = name, map[string][]byte{"password": []byte(rand.Text())}
	maps.Copy(secret.Data, before.Data)
	maps.Copy(secret.Data, map[string][]byte{
		"username": []byte(user), "bootstrap": []byte(cluster.Address), "ca.crt": cluster.Authority})
	if exists {
		return s.Patch(ctx, secret, client.MergeFrom(before))
	}
	if err := s.own(secret); err != nil {
		return err
	}
	return s.Create(ctx, secret)
}

func setACLs(ctx context.Context, cluster admin.Client, user string, rules []api.ACL) error {
	var want []plan.ACL
	for _, rule := range rules {
		acl := plan.ACL{Permission: "allow", Resource: rule.Resource, Name: rule.Name, Host: "*"}
		if rule.Deny {
			acl.Permission = "deny"
		}
		for _, acl.Operation = range rule.Operations {
			want = append(want, acl)
		}
	}
	have, err := cluster.ACLs(ctx, user)
	if err != nil {
		return err
	}
	return cluster.Run(ctx, plan.ChangeACLs(user, have, want)...)
}

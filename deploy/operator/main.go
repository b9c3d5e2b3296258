// The Kubernetes operator for DLog. See docs/guides/cluster/kubernetes.md.
package main

import (
	"errors"
	"flag"
	"log/slog"
	"os"
	"strings"

	"github.com/go-logr/logr"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/scheme"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client/config"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/manager/signals"
	metrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"dlog/operator/api"
	"dlog/operator/controller"
)

func main() {
	log.SetLogger(logr.FromSlogHandler(slog.NewJSONHandler(os.Stderr, nil)))
	if err := run(); err != nil {
		log.Log.Error(err, "the operator has stopped")
		os.Exit(1)
	}
}

func run() error {
	namespaces := flag.String("namespaces", "", "The namespaces to manage, separated by commas.")
	lease := flag.String("lease", "", "The NAMESPACE/NAME of the lease for leader election.")
	identity := flag.String("identity", "", "The pod's UID. A restarted container keeps its pod's lease.")
	flag.Parse()
	leaseNamespace, leaseName, _ := strings.Cut(*lease, "/")
	if *namespaces == "" || leaseName == "" || *identity == "" {
		return errors.New("--namespaces, --lease and --identity are required")
	}
	connection, err := config.GetConfig()
	if err != nil {
		return err
	}
	leases, err := coordination.NewForConfig(connection)
	if err != nil {
		return err
	}
	watched := map[string]cache.Config{}
	for name := range strings.SplitSeq(*namespaces, ",") {
		watched[name] = cache.Config{}
	}
	api.Register(scheme.Scheme)
	m, err := manager.New(connection, manager.Options{
		Cache:                         cache.Options{DefaultNamespaces: watched},
		Metrics:                       metrics.Options{BindAddress: "0"},
		HealthProbeBindAddress:        ":8081",
		LeaderElection:                true,
		LeaderElectionReleaseOnCancel: true,
		LeaderElectionResourceLockInterface: &resourcelock.LeaseLock{
			LeaseMeta:  meta.ObjectMeta{Namespace: leaseNamespace, Name: leaseName},
			Client:     leases,
			LockConfig: resourcelock.ResourceLockConfig{Identity: *identity},
		},
	})
	if err != nil {
		return err
	}
	if err := errors.Join(m.AddHealthzCheck("ping", healthz.Ping), controller.Register(m)); err != nil {
		return err
	}
	return m.Start(signals.SetupSignalHandler())
}

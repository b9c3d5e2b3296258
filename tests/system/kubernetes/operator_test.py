"""The life of one cluster under load, while the operator is killed at each step. The tests run in order."""

import contextlib
import json
import re

import pytest
from control_plane import ApiError
from kubernetes_site import BROKEN, NEW, OLD, OPERATOR, Killer, Load
from waiting import PATIENCE_S, eventually

CLUSTER = ("shop", "Cluster", "log")
# Nodes that share a busy machine would otherwise hold elections all the time.
VALUES = {"config": {"cores": 1, "failure.detection.ms": 2000}}


@pytest.fixture(scope="module")
def killer(site):
    for name in ("system", "shop", "tenant", "unmanaged"):
        site.add_namespace(name)
    site.shell(f"helm install dlog-operator deploy/helm/dlog-operator -n system --set image={OPERATOR} "
               "--set 'namespaces={shop,tenant}'")
    eventually(lambda: site.kubelet.find("system", "dlog-operator"), "the operator starts")
    with contextlib.closing(Killer(site.kubelet, "system")) as killer:
        yield killer


@pytest.fixture(scope="module")
def admin(site, killer):
    upgrade = {"canarySeconds": 2, "settleSeconds": 1, "timeoutSeconds": PATIENCE_S}
    site.create(*CLUSTER, image=OLD, values=VALUES, upgrade=upgrade)
    site.await_reason(*CLUSTER, "Healthy")
    return site.settings("shop", "log")


@pytest.fixture(scope="module")
def load(site, admin):
    site.create("shop", "Topic", "orders", cluster="log", partitions=6)
    site.create("shop", "User", "app", cluster="log", acls=[
        {"resource": "topic", "name": "orders", "operations": ["read", "write"]},
        {"resource": "group", "name": "*", "operations": ["read"]},
    ])
    site.await_reason("shop", "Topic", "orders", "Synchronized")
    site.await_reason("shop", "User", "app", "Synchronized")
    load = Load(site.settings("shop", "log", "app"), "orders")
    yield load
    load.stop()


def replicas_by_node(site, admin) -> dict[int, int]:
    return {one["node"]: one["replicas"] for one in json.loads(site.dlog(admin, "cluster status --json"))["nodes"]}


def images(site) -> list[str]:
    return site.shell("kubectl get pods -n shop -o jsonpath='{.items[*].spec.containers[0].image}'").split()


def scale(site, replicas: int, reason: str = "Healthy") -> dict[str, dict]:
    site.shell(f"kubectl scale dlogcluster log -n shop --replicas {replicas}")
    return site.await_reason(*CLUSTER, reason)


def test_scaling_out_moves_replicas_and_restarts_nothing(site, admin, load):
    assert scale(site, 5)["ZoneAware"]["status"] == "True"
    replicas = replicas_by_node(site, admin)
    assert list(replicas) == [1, 2, 3, 4, 5] and all(replicas.values())
    assert [pod.restarts for pod in site.kubelet.find("shop", "log-")] == [0] * 5
    assert site.api.request("GET", site.path(*CLUSTER) + "/scale")["status"]["replicas"] == 5


def test_scaling_below_a_replication_factor_halts(site, admin, load):
    site.dlog(admin, "topic create wide --replication-factor 5")
    halted = scale(site, 3, "BelowReplicationFactor")["Halted"]
    assert halted["status"] == "True" and "topic wide has a replication factor of 5" in halted["message"]
    assert "default replication factor is 3" in scale(site, 2, "BelowReplicationFactor")["Halted"]["message"]
    assert len(images(site)) == 5
    site.dlog(admin, "topic delete wide")


def test_scaling_in_drains_and_keeps_the_volumes(site, admin, load, killer):
    scale(site, 3)
    assert list(replicas_by_node(site, admin)) == [1, 2, 3] and len(images(site)) == 3
    assert len(site.shell("kubectl get pvc -n shop -o name").split()) == 5
    assert {"Apply", "Promote", "Fill", "Drain", "Stop", "Remove"} <= killer.actions()


def test_a_removed_node_returns_with_its_old_volume(site, admin, load):
    scale(site, 4)
    assert replicas_by_node(site, admin)[4] > 0
    scale(site, 3)


@pytest.mark.parametrize("image, timeout_s, problem", [(BROKEN, PATIENCE_S, "exit code 1"), ("absent", 5, "not found")])
def test_an_image_that_does_not_start_is_rolled_back(site, load, image, timeout_s, problem):
    others = site.kubelet.find("shop", "log-1") + site.kubelet.find("shop", "log-2")
    site.change(*CLUSTER, image=image, upgrade={"timeoutSeconds": PATIENCE_S, "finalize": image})
    eventually(lambda: problem in json.dumps(site.status(*CLUSTER)), "the status names the problem")
    site.change(*CLUSTER, upgrade={"timeoutSeconds": timeout_s})
    halted = site.await_reason(*CLUSTER, "RolledBack")["Halted"]
    assert halted["status"] == "True" and problem in halted["message"]
    assert images(site) == [OLD] * 3 and not any(pod.deleted.is_set() for pod in others)
    assert "finalized" not in site.status(*CLUSTER)


def test_a_flapping_node_halts_an_upgrade(site, load):
    pod = site.kubelet.find("shop", "log-1")[-1]
    for restarts in (1, 2, 3):
        pod.kill()
        eventually(lambda: pod.restarts == restarts and pod.is_ready, "the node restarts")
    site.change(*CLUSTER, image=NEW, upgrade={"timeoutSeconds": PATIENCE_S, "finalize": None})
    assert "node 1 has restarted 3 times" in site.await_reason(*CLUSTER, "NodeFlapping")["Halted"]["message"]
    assert images(site) == [OLD] * 3
    site.shell("kubectl delete pod log-1 -n shop")
    site.await_reason(*CLUSTER, "Healthy")
    assert images(site) == [NEW] * 3


def test_the_feature_level_is_raised_only_on_request(site, admin, load, killer):
    for image in (OLD, NEW):
        site.change(*CLUSTER, image=image, upgrade={"finalize": NEW if image == NEW else None})
        site.await_reason(*CLUSTER, "Healthy")
        assert images(site) == [image] * 3
    assert site.status(*CLUSTER)["finalized"] == NEW
    assert re.fullmatch(r"feature level \d+ already", site.dlog(admin, "cluster upgrade"))
    assert {"Restart", "RollBack", "Finalize"} <= killer.actions()


def test_invalid_values_change_nothing(site, load):
    site.change(*CLUSTER, values={"storgae": {}})
    assert "values.storgae" in site.await_reason(*CLUSTER, "InvalidValues")["Halted"]["message"]
    site.change(*CLUSTER, values={"storgae": None})
    site.await_reason(*CLUSTER, "Healthy")


def test_a_topic_is_deleted_only_by_its_policy(site, admin):
    topic = ("shop", "Topic", "notes")
    site.create(*topic, cluster="log", name="my_notes", partitions=2, replicas=2, config={"retention.ms": "5000"})
    site.await_reason(*topic, "Synchronized")
    site.change(*topic, partitions=3, replicas=3, config={"retention.ms": None, "cleanup.policy": "compact"})
    site.await_reason(*topic, "Synchronized")
    (described,) = json.loads(site.dlog(admin, "topic describe my_notes --json"))
    assert [len(one["replicas"]) for one in described["partitions"]] == [3, 3, 3]
    assert [one["name"] for one in described["settings"] if one["source"] == "topic"] == ["cleanup.policy"]
    site.change(*topic, partitions=1)
    site.await_reason(*topic, "Rejected")
    site.create("shop", "Topic", "rival", cluster="log", name="my_notes", deletionPolicy="Delete")
    site.await_reason("shop", "Topic", "rival", "Duplicate")
    site.shell("kubectl delete dlogtopic rival notes -n shop")
    assert "my_notes" in site.dlog(admin, "topic list")
    site.create(*topic, cluster="log", name="my_notes", deletionPolicy="Delete")
    site.await_reason(*topic, "Synchronized")
    successor = ("shop", "Topic", "renamed")
    site.create(*successor, cluster="log", name="my_notes", deletionPolicy="Delete")
    site.shell("kubectl delete dlogtopic notes -n shop")
    site.await_reason(*successor, "Synchronized")
    (described,) = json.loads(site.dlog(admin, "topic describe my_notes --json"))
    assert [one["name"] for one in described["settings"] if one["source"] == "topic"] == ["cleanup.policy"]
    site.shell("kubectl delete dlogtopic renamed -n shop")
    eventually(lambda: "my_notes" not in site.dlog(admin, "topic list"), "the topic is deleted")


def test_a_user_has_exactly_its_acls(site, admin, load):
    user = ("shop", "User", "ann")
    rules = [{"resource": "topic", "name": name, "operations": ["read"]} for name in ("*", "a*", "a")]
    site.create(*user, cluster="log", acls=[*rules, {"resource": "cluster", "operations": ["alter"], "deny": True}])
    site.await_reason(*user, "Synchronized")
    site.change(*user, acls=rules[2:])
    site.await_reason(*user, "Synchronized")
    assert [one["resource_name"] for one in json.loads(site.dlog(admin, "acl list --user ann --json"))] == ["a"]
    assert "orders" not in site.dlog(site.settings("shop", "log", "ann"), "topic list")
    site.shell("kubectl delete dloguser ann -n shop")
    assert "ann" not in site.dlog(admin, "user list") + site.dlog(admin, "acl list")
    site.create("shop", "User", "takeover", cluster="log", name="admin")
    site.await_reason("shop", "User", "takeover", "Rejected")


def test_a_user_gets_the_password_of_a_given_secret(site, admin):
    user = ("shop", "User", "bob")
    for password in ("first-password", "second-password"):
        site.shell(f"kubectl create secret generic {password} -n shop --from-literal=password={password}")
    site.create(*user, cluster="log", passwordSecret="first-password")
    for password in ("first-password", "second-password"):
        site.change(*user, passwordSecret=password)
        site.await_reason(*user, "Synchronized")
        settings = admin | {"sasl.username": "bob", "sasl.password": password}
        eventually(lambda: "bob" in site.dlog(settings, "whoami"), "the password is valid", ignoring=AssertionError)


def test_a_schedule_keeps_its_destination(site, killer):
    backup = ("tenant", "Backup", "weekly")
    site.create(*backup, cluster="absent", claim="first", schedule="@weekly")
    site.change(*backup, keep=2)
    for change in ({"claim": "second"}, {"claim": None, "url": "s3://second"}, {"topics": ["orders"]}):
        with pytest.raises(ApiError, match="cannot be changed"):
            site.change(*backup, **change)


def test_a_failed_backup_is_reported(site, admin):
    site.create("shop", "Backup", "nowhere", cluster="log", url="s3://")
    eventually(lambda: site.kubelet.find("shop", "nowhere-backup"), "the job starts")
    site.shell("""kubectl patch job nowhere-backup -n shop -p '{"spec": {"backoffLimit": 0}}'""")
    assert "job nowhere-backup" in site.await_reason("shop", "Backup", "nowhere", "Failed")["Ready"]["message"]
    site.shell("kubectl delete dlogbackup nowhere -n shop")


def test_a_single_backup_can_be_restored(site, admin, load):
    storage = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    claim = site.api.request("POST", "/api/v1/namespaces/shop/persistentvolumeclaims",
                             {"metadata": {"name": "saved"}, "spec": storage})
    eventually(lambda: load.acknowledged, "there are records")
    site.create("shop", "Backup", "once", cluster="log", claim="saved", topics=["orders"])
    site.await_reason("shop", "Backup", "once", "Succeeded")
    site.shell("kubectl delete dlogbackup once -n shop --cascade=foreground")
    volume = site.kubelet.directory / f"pv-{claim['metadata']['uid']}"
    assert "restored 1 topic" in site.dlog(admin, f"backup restore {volume} orders --as restored")


def test_a_service_monitor_comes_and_goes_without_a_restart(site, admin):
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    site.api.request("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
        "metadata": {"name": "servicemonitors.monitoring.coreos.com"},
        "spec": {"group": "monitoring.coreos.com", "scope": "Namespaced",
                 "names": {"kind": "ServiceMonitor", "plural": "servicemonitors"},
                 "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]},
    })
    pods = site.kubelet.find("shop", "log-")
    for count in (1, 0):
        site.change(*CLUSTER, values={"serviceMonitor": {"enabled": bool(count)}})
        site.await_reason(*CLUSTER, "Healthy")
        monitors = site.api.request("GET", "/apis/monitoring.coreos.com/v1/namespaces/shop/servicemonitors")
        assert len(monitors["items"]) == count
    assert site.kubelet.find("shop", "log-") == pods
    assert site.shell("kubectl get pdb log -n shop -o jsonpath='{.status.disruptionsAllowed}'") == "1"


def test_a_resource_reaches_only_its_own_objects(site, admin):
    site.create("tenant", "Topic", "spy", cluster="log")
    site.await_reason("tenant", "Topic", "spy", "ClusterNotFound")
    for spec in ({"cluster": "log.shop"}, {"cluster": "log", "passwordSecret": "shop/log-admin"}):
        with pytest.raises(ApiError, match="should match"):
            site.create("tenant", "User", "spy", **spec)
    site.shell("kubectl create service clusterip web --tcp 80 -n tenant")
    site.create("tenant", "Cluster", "web", image=NEW)
    assert "Service web exists" in site.await_reason("tenant", "Cluster", "web", "Conflict")["Halted"]["message"]
    for request in ("get secrets -n unmanaged", "get secrets -n system", "list secrets -n shop", "delete pvc -n shop"):
        account = "system:serviceaccount:system:dlog-operator"
        assert site.shell(f"kubectl auth can-i {request} --as {account} || true") == "no"


def test_nothing_is_lost_even_if_the_resource_is_deleted(site, load):
    load.stop()
    site.shell("kubectl delete dlogcluster log -n shop --cascade=foreground")
    site.shell("kubectl wait statefulset/log -n shop --for=delete --timeout=4m")
    site.create(*CLUSTER, image=NEW, values=VALUES, upgrade={"settleSeconds": 1})
    site.await_reason(*CLUSTER, "Healthy")
    load.verify(site.settings("shop", "log", "app"))

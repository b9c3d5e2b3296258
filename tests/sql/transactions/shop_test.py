"""Runs the shop, and applies each check to the history. README.md describes the parts and the options."""

import os

import pytest
from fault_injection import drop_incoming, drop_outgoing, freeze, kill, partition
from networks import SeparateCluster
from node import NodeCluster
from selection import require_root
from shop.checks import Check, checks_of
from shop.history import History
from shop.runner import SETTINGS, Plan, Shop, summary
from shop.workloads import SHOP_WORKLOADS

SEED = int(os.environ.get("DLOG_SEED", "1"))
CHECKS = checks_of(SHOP_WORKLOADS)

QUICK = Plan((kill, freeze), calm_steps=4, background_steps=1)
PROCESSES = Plan((kill, freeze) * 6, calm_steps=10, background_steps=5)
NETWORKS = Plan((partition, drop_outgoing, drop_incoming, kill) * 3, calm_steps=10, background_steps=5)


def run(directory, plan: Plan) -> History:
    if plan is NETWORKS:
        require_root("create network namespaces")
        cluster = SeparateCluster(directory, settings=SETTINGS)
    else:
        # At the default of 300 ms, a machine that runs other tests too would have few calm periods.
        patient = {"failure-detection-ms": "1000"} if plan is QUICK else {}
        cluster = NodeCluster(directory, settings=SETTINGS | patient, steady_leaders=False)
    workloads = [kind() for kind in SHOP_WORKLOADS]
    history = Shop(cluster, workloads, SEED).run(plan)
    print(f"seed {SEED}\n{summary(history)}")
    return history


def assert_holds(check: Check, history: History) -> None:
    problems = check.problems(history)
    if problems:
        pytest.fail("\n".join([f"{len(problems)} violations, such as: {problems[0]}", *problems[1:10]]), pytrace=False)


@pytest.fixture(scope="module", params=[
    pytest.param(QUICK, id="quick"),
    pytest.param(PROCESSES, id="processes", marks=pytest.mark.full),
    pytest.param(NETWORKS, id="networks", marks=pytest.mark.full),
])
def history(request, tmp_path_factory) -> History:
    return run(tmp_path_factory.mktemp("shop"), request.param)


@pytest.mark.parametrize("name", list(CHECKS))
def test_the_shop(history, name):
    assert_holds(CHECKS[name], history)

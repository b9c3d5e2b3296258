"""Each module here defines a Workload and its checks. Adding a module adds it to the shop and to nemesis."""

import importlib
import pkgutil

from shop.workload import Workload

for module in pkgutil.iter_modules(__path__):
    importlib.import_module(f"{__name__}.{module.name}")

WORKLOADS: list[type[Workload]] = Workload.__subclasses__()
SHOP_WORKLOADS = [workload for workload in WORKLOADS if not workload.is_nemesis_only]

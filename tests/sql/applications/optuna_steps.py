"""Optuna's RDB storage: concurrent workers share a study, and each queued trial is claimed by exactly one of them."""

import math

import optuna
from application_steps import CLIENTS, URL, concurrently, main, show
from optuna.trial import TrialState

optuna.logging.set_verbosity(optuna.logging.ERROR)
TRIALS_PER_CLIENT = 5


def storage() -> optuna.storages.RDBStorage:
    return optuna.storages.RDBStorage(URL.replace("://", "+psycopg2://"), heartbeat_interval=60)


def objective(trial: optuna.Trial) -> float:
    x = trial.suggest_int("x", 0, 1000)
    trial.suggest_categorical("kind", ["a", "b", None])
    trial.set_user_attr("square", {"value": x * x})
    trial.report(math.inf if x == 3 else x / 2, step=0)
    if x % 7 == 6:
        raise optuna.TrialPruned
    return (x - 10.25) ** 2


def search(start: int) -> None:
    study = optuna.create_study(study_name="shared", storage=storage(), load_if_exists=True)
    for x in range(start, start + CLIENTS * TRIALS_PER_CLIENT):
        study.enqueue_trial({"x": x})
    concurrently(lambda _: optuna.load_study(study_name="shared", storage=storage())
                 .optimize(objective, n_trials=TRIALS_PER_CLIENT))
    for trial in study.trials:
        print(trial.number, trial.state.name, trial.params["x"], trial.values, trial.intermediate_values,
              trial.user_attrs)
    print(study.best_value, len(study.get_trials(states=[TrialState.PRUNED, TrialState.FAIL])))
    show("SELECT state, count(*) FROM trials GROUP BY state ORDER BY state")


def again() -> None:
    search(100)
    # These workers create their trials concurrently, and each trial must get a number of its own.
    optuna.create_study(study_name="pareto", storage=storage(), directions=["minimize", "maximize"])
    concurrently(lambda _: optuna.load_study(study_name="pareto", storage=storage())
                 .optimize(lambda trial: (trial.suggest_float("x", 0, 1), 1.0), n_trials=TRIALS_PER_CLIENT))
    optuna.copy_study(from_study_name="pareto", from_storage=storage(), to_storage=storage(), to_study_name="copy")
    optuna.delete_study(study_name="pareto", storage=storage())
    print(sorted(trial.number for trial in optuna.load_study(study_name="copy", storage=storage()).trials))
    print(sorted((summary.study_name, summary.n_trials) for summary in optuna.get_all_study_summaries(storage())))


main(first=lambda: search(0), again=again)

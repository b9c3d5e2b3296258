#!/usr/bin/env python3
"""Writes src/sql/types/pgtypes/setting_facts.inc: the names, types, limits and defaults of PostgreSQL 15's settings.

Usage: setting_facts.py CONNINFO, of a PostgreSQL 15 that takes the user for a superuser. It needs psql.
"""

import json
import pathlib
import subprocess
import sys

TARGET = pathlib.Path(__file__).parents[1] / "src/sql/types/pgtypes/setting_facts.inc"
COLUMNS = 100
QUERY = """SELECT json_agg(s) FROM (SELECT name, vartype, context, coalesce(boot_val, '') AS value, unit, min_val,
    max_val, array_to_string(enumvals, ',') AS choices, category FROM pg_settings
    WHERE current_setting('server_version_num')::int / 10000 = 15) s"""

# Where PostgreSQL's built-in default would say something untrue of DLog, or of how that server was packaged.
DEFAULTS = {
    "client_encoding": "UTF8",
    "default_text_search_config": "pg_catalog.english",
    "default_transaction_isolation": "repeatable read",
    "jit": "off",
    "krb_server_keyfile": "",
    "lc_collate": "C",
    "lc_ctype": "C",
    "lc_messages": "C",
    "log_timezone": "UTC",
    "server_encoding": "UTF8",
    "server_version": "15.0 (DLog)",
    "server_version_num": "150000",
    "timezone": "UTC",
    "transaction_isolation": "repeatable read",
    "unix_socket_directories": "",
}
# SHOW has these, and pg_settings does not.
HIDDEN = [
    {"name": "is_superuser", "vartype": "bool", "context": "internal", "value": "off"},
    {"name": "role", "vartype": "string", "context": "user", "value": "none"},
]


def lines_of(setting: dict) -> list[str]:
    setting["value"] = DEFAULTS.get(setting["name"].lower(), setting["value"])
    if setting["name"] == "server_version_num":
        setting["min_val"] = setting["max_val"] = setting["value"]
    keys = ("name", "vartype", "context", "value", "unit", "min_val", "max_val", "choices", "category")
    lines = ["{"]
    for key in keys:
        word = json.dumps(setting.get(key) or "") + ("}," if key == keys[-1] else ",")
        if len(lines[-1]) + len(word) >= COLUMNS:
            lines.append("")
        lines[-1] += word if lines[-1] == "{" else " " + word
    return lines


def main() -> None:
    answer = subprocess.run(["psql", "-XAt", sys.argv[1], "-c", QUERY], check=True, capture_output=True, text=True)
    settings = sorted(json.loads(answer.stdout) + HIDDEN, key=lambda setting: setting["name"].lower())
    lines = ["// Written by tools/setting_facts.py. Do not change it by hand.", "// clang-format off"]
    TARGET.write_text("\n".join(lines + [line for setting in settings for line in lines_of(setting)]) + "\n")


if __name__ == "__main__":
    main()

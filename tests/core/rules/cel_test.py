"""The module cel beside CEL's conformance cases, and beside Google's implementation on random expressions.

Each test writes its cases in the format of src/core/format/cel/testdata/cases.txt, and the unit test evaluates them.
"""

import base64
import json
import math
import os
import pathlib
import random
import re
import subprocess

import pytest
from node import BINARY
from waiting import PATIENCE_S

pytestmark = pytest.mark.full

ROOT = pathlib.Path(__file__).resolve().parents[3]
SPECIFICATION = ROOT / ".cache/npm/node_modules/@bufbuild/cel-spec/dist/esm/testdata/conformance.js"
SUITES = "basic comparisons conversions fields fp_math integer_math lists logic macros parse plumbing string timestamps"
PROTOBUF = re.compile(r"TestAllTypes|google\.protobuf\.(?!Timestamp|Duration)|\w\{")
# Unknown names are rejected even if they are never evaluated. A variable's name has no dots. Zones have no names.
UNSUPPORTED = re.compile(r"unbound_is_runtime_error|qualified_identifier|receiver_function_names|'[A-Z]\w+/[A-Z]\w+'")


def evaluate(tmp_path: pathlib.Path, cases: list[tuple[str, str]]) -> None:
    program = BINARY.parent / "src/test_cel"
    if not program.exists():
        pytest.skip("test_cel is not built: run ./dev test cel")
    file = tmp_path / "cases.txt"
    file.write_bytes("".join(f"{text.strip()} => {result}\n" for text, result in cases).encode())
    environment = os.environ | {"DLOG_CEL_CASES": str(file)}
    ran = subprocess.run([program, "-tc=*cases.txt"], env=environment, capture_output=True, timeout=PATIENCE_S)
    assert ran.returncode == 0, "\n".join(re.findall("logged: (.*)", ran.stdout.decode(errors="replace")))


def literal(value: object) -> str:
    match value:
        case bytes() | bytearray():
            return 'b"' + "".join(f"\\x{byte:02x}" for byte in value) + '"'
        case float() if not math.isfinite(value):
            return f'double("{value}")'
        case list():
            return "[" + ", ".join(map(literal, value)) + "]"
    return json.dumps(value, ensure_ascii=False)


def constant(value: dict) -> str:
    """Converts the JSON form of the message cel.expr.Value."""
    ((kind, content),) = value.items()
    match kind:
        case "int64Value" | "typeValue":
            return content
        case "uint64Value":
            return content + "u"
        case "doubleValue":
            return literal(float(content))
        case "bytesValue":
            return literal(base64.b64decode(content))
        case "listValue":
            return "[" + ", ".join(map(constant, content.get("values", []))) + "]"
        case "mapValue":
            entries = (f"{constant(entry['key'])}: {constant(entry['value'])}" for entry in content.get("entries", []))
            return "{" + ", ".join(entries) + "}"
        case "objectValue":
            return f"{content['@type'].rpartition('.')[2].lower()}({literal(content['value'])})"
    return literal(content)


def test_the_conformance_cases_without_protobuf_messages_pass(tmp_path):
    if not SPECIFICATION.exists():
        pytest.skip("@bufbuild/cel-spec is missing: run ./dev setup full")
    signed_zero = "(_, value) => Object.is(value, -0) ? '-0.0' : value"
    script = f"import('{SPECIFICATION}').then(module => console.log(JSON.stringify(module.tests, {signed_zero})))"
    suites = json.loads(subprocess.check_output(["node", "-e", script], timeout=PATIENCE_S))["suites"]
    cases = []
    for section in (section for suite in suites if suite["name"] in SUITES.split() for section in suite["suites"]):
        for case in (test["original"] for test in section["tests"]):
            text = case["expr"]
            if PROTOBUF.search(text) or UNSUPPORTED.search(f"{section['name']} {case['name']} {text}"):
                continue
            for name, bound in case.get("bindings", {}).items():
                text = f"[{constant(bound['value'])}].map({name}, {text})[0]"
            cases.append((text, "error" if "evalError" in case else constant(case.get("value", {"boolValue": True}))))
    assert len(cases) > 1000
    evaluate(tmp_path, cases)


# The productions of each type. A capital letter in angle brackets is an expression of that type.
GRAMMAR = {
    "I": "0; 1; -1; 7; -13; 4294967296; 9223372036854775807; -9223372036854775807 | (<I> + <I>); (<I> - <I>);"
    " (<I> * <I>); (<I> / <I>); (<I> % <I>); -(<I>); size(<S>); size(<L>); int(<U>); int(<D> / 2.0); <L>[<I>];"
    " (<B> ? <I> : <I>);"
    " int(<T>); <T>.getDayOfYear(); <T>.getDayOfWeek('-03:30'); <T>.getHours('+05:45'); <P>.getMinutes();"
    " int(string(<I>)); {'a': <I>, 'ab': <I>}[<S>]",
    "U": "0u; 3u; 18446744073709551615u | (<U> + <U>); (<U> - <U>); (<U> * <U>); (<U> / <U>); (<U> % <U>); uint(<I>)",
    "D": "0.0; 0.1; -2.5; 1e300; 7.0 | (<D> + <D>); (<D> - <D>); (<D> * <D>); (<D> / <D>); -(<D>); double(<I>);"
    " double(<U>)",
    "S": "''; 'a'; 'ab'; 'é😀'; '12' | (<S> + <S>); string(<I>); string(<U>); string(bytes(<S>)); (<B> ? <S> : <S>)",
    "L": "[0]; [1, 7, -1] | [<I>, <I>]; (<L> + <L>); <L>.map(n, n * <I>); <L>.filter(n, n < <I>); <L>.map(n, <B>, n)",
    "T": "timestamp('1969-12-31T23:59:59Z'); timestamp('2024-02-29T12:00:00.25+02:00') | (<T> + <P>); (<T> - <P>)",
    "P": "duration('-1.5s'); duration('1000h1m') | (<P> + <P>); (<P> - <P>); (<T> - <T>)",
    "B": "true; false | !(<B>); (<B> && <B>); (<B> || <B>); (<I> < <I>); (<D> >= <D>); (<D> != <D>); (<S> <= <S>);"
    " (dyn(<I>) == <D>); (dyn(<U>) > <I>); (dyn(<D>) < <U>); (<T> > <T>); (<L> == <L>); (<I> in <L>);"
    " <S>.contains(<S>); <S>.endsWith(<S>); <S>.matches('^a.?$'); <L>.all(n, 7 / n > <I>); <L>.exists(n, 7 % n == <I>);"
    " <L>.exists_one(n, n > <I>); (dyn(<S>) == <I>)",
}


def random_expression(chance: random.Random, kind: str, depth: int) -> str:
    leaves, others = GRAMMAR[kind].split(" | ")
    production = chance.choice((others if depth > 0 and chance.random() < 0.8 else leaves).split(";")).strip()
    return re.sub("<([A-Z])>", lambda found: random_expression(chance, found[1], depth - 1), production)


def test_random_expressions_have_the_results_of_cel_cpp(tmp_path):
    cel = pytest.importorskip("cel_expr_python.cel", reason="cel-expr-python is missing: run ./dev setup full")
    environment = cel.NewEnv()
    chance = random.Random(58)
    cases = []
    for _ in range(4000):
        text = random_expression(chance, chance.choice("BBBIIDSL"), 4)
        result = environment.compile(text).eval()
        cases.append((text, "error" if result.type() == cel.Type.ERROR else literal(result.plain_value())))
    assert 400 < sum(result == "error" for _, result in cases) < 2000
    evaluate(tmp_path, cases)

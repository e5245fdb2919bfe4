"""Tables as Apache Arrow data, for DuckDB, Polars and pandas (docs/reference/arrow.md). Only this package needs pyarrow."""

import importlib.util
import re
from types import ModuleType

# Polars 1.38 crashes Python, and DuckDB 1.5 drops NaN and microseconds from filters. tests/arrow/oldest.txt has these releases.
OLDEST = {"duckdb": (2, 0), "polars": (2, 0), "pyarrow": (21, 0)}


def check_release(package: ModuleType) -> None:
    oldest = OLDEST[package.__name__]
    if tuple(map(int, re.findall(r"\d+", package.__version__)[:2])) < oldest:
        raise ImportError(f"this call needs {package.__name__} {oldest[0]}.{oldest[1]} or later, but {package.__version__} is installed")


if importlib.util.find_spec("pyarrow") is None:
    raise ModuleNotFoundError("this call needs pyarrow: install it, or the client with its extra [arrow]", name="pyarrow")
check_release(importlib.import_module("pyarrow"))

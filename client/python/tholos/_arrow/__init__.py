"""Tables as Apache Arrow data, for DuckDB, Polars and pandas (docs/reference/arrow.md). Only this package needs pyarrow."""

import importlib.util

if importlib.util.find_spec("pyarrow") is None:
    raise ModuleNotFoundError("this call needs pyarrow: install it, or the client with its extra [arrow]", name="pyarrow")

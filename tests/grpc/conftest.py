"""pytest makes a package of this directory, which would hide the library of the same name."""
import importlib
import sys

if not hasattr(sys.modules.get("grpc"), "Channel"):
    sys.modules.pop("grpc", None)
importlib.import_module("harness.grpc_api")

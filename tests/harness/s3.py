"""The environment in which the programs use a test's S3 server."""
import contextlib
import os
from unittest import mock

from backup.mock_s3 import KEY_ID, SECRET


@contextlib.contextmanager
def use_s3(endpoint):
    """Points the processes that start within the block at the server, and hides the user's own AWS settings and proxies from them."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith("AWS_") and not name.lower().endswith("_proxy")}
    with mock.patch.dict(os.environ, kept, clear=True, AWS_ENDPOINT_URL=endpoint, AWS_ENDPOINT_URL_STS=endpoint, AWS_ACCESS_KEY_ID=KEY_ID,
                         AWS_SECRET_ACCESS_KEY=SECRET, AWS_SHARED_CREDENTIALS_FILE=os.devnull):
        yield

"""Load cryptography's compiled module without OpenSSL's legacy provider.

In the image, this file is `cryptography/hazmat/bindings/__init__.py`, which is otherwise empty.
Version 43 fails without that provider, unless a variable is set. We use none of its ciphers, and
OpenSSL would look for it outside `/precheck`. The application must not inherit the variable.
"""

import importlib
import os

_NAME = "CRYPTOGRAPHY_OPENSSL_NO_LEGACY"

# `putenv` leaves `os.environ` as it is.
os.putenv(_NAME, "1")
try:
    importlib.import_module("._rust", __name__)
finally:
    if _NAME in os.environ:
        os.putenv(_NAME, os.environ[_NAME])
    else:
        os.unsetenv(_NAME)

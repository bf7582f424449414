"""The start of `kubectl-precheck.pyz`. Old versions of Python 3 must be able to read this file, too."""

import os
import sys
import zipimport

from service_precheck.cli import precheck


class Importer(zipimport.zipimporter):
    """Imports from the archive in half the time: the base class compiles each module twice."""

    def get_filename(self, fullname: str) -> str:
        """Return the path of a module, without compiling the module."""
        path = os.path.join(self.archive, *fullname.split("."))
        return os.path.join(path, "__init__.py") if self.is_package(fullname) else path + ".py"


def main() -> int:
    """Run `precheck`, and return its exit status."""
    if sys.hexversion < 0x030B0000:
        # For example, the python3 of macOS is 3.9.
        sys.stderr.write(
            f"precheck: this needs Python 3.11 or later, but {sys.executable} is"
            f" {sys.version.split()[0]}; install a newer Python, and put it first on your PATH\n"
        )
        return 2
    sys.path_hooks.insert(0, Importer)
    sys.path_importer_cache.pop(sys.path[0], None)

    return precheck.main()


if __name__ == "__main__":
    sys.exit(main())

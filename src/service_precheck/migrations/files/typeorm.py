"""Read TypeORM's migrations, from TypeScript or from the JavaScript that a compiler makes of it.

TypeORM records the property `name` of each class, or else the name of the class. Either ends with
a timestamp of 13 digits. The name of the file does not matter, and often differs.
"""

import re

from service_precheck.migrations.migration import Migration
from service_precheck.migrations.tools import TYPEORM

from .listing import COMMENT, Folder

_TIMESTAMP = re.compile("[0-9]{13}")
_PROPERTY = re.compile(
    r"""
    (?: (?:^|\{) [ \t]* (?:public[ ]|readonly[ ])* name (?:[ ]*:[ ]*string)? [ ]*=\s*  # a field
      | \bthis\.name [ ]*=\s*                                   # in the constructor
      | \(this,[ ]*["']name["'], [^"'`]{0,200}                  # through a compiler's helper
    ) ["'`] ([^"'`\n]{0,255}[0-9]{13}) ["'`]
    """,
    re.MULTILINE | re.VERBOSE,
)
# Compilers also turn a class into a function, or assign it to a variable. We split before
# each class with a name, so a variable at the end of a part only repeats that name.
_CLASS = re.compile(r"\b(?:class|function|var) (\w{1,255}[0-9]{13})\b(?! = \Z)")
_BEFORE_A_CLASS = re.compile(r"(?=\bclass \w{1,255}[0-9]{13}\b)")


def read_migrations(folder: Folder) -> list[Migration]:
    """Return the migrations in a folder, the oldest first. Raises UsageError."""
    subfolders: dict[str, str] = {}
    for file in filter(re.compile(TYPEORM.files).fullmatch, folder.files):
        source = folder.read(file)
        if not _TIMESTAMP.search(source):
            continue
        for code in _BEFORE_A_CLASS.split(COMMENT.sub("", source)):
            for name in _PROPERTY.findall(code) or _CLASS.findall(code):
                subfolders[name] = file.rpartition("/")[0]
    names = sorted(subfolders, key=lambda name: name[-13:])
    return [Migration(name, subfolder=subfolders[name]) for name in names]

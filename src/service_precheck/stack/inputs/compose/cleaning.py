"""Copy a project for Compose. The copy has only known fields, and only paths that we have made up.

Compose's output does not show where a variable comes from, and it rejects an unknown port. So the
copy carries these facts in places that Compose merges in the same way, but does not interpret.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path, PurePath

from service_precheck.kubernetes.objects import Json
from service_precheck.stack.inputs.boundary import MAX_SCRATCH_BYTES, MAX_SCRATCH_FILES, TooLarge
from service_precheck.stack.inputs.documents import (
    InvalidYaml,
    Tagged,
    dump_tagged,
    listed,
    load_tagged,
)
from service_precheck.stack.inputs.gaps import BrokenFile, Gap, Gaps, Unseen
from service_precheck.stack.inputs.manifests import ManifestFiles, decoded
from service_precheck.stack.model.api.compose import EnvFile

from .projects import Project
from .variables import has_variables, with_defaults

# The variable with this prefix before another one's name has its text as written.
WRITTEN = "precheck.written."
# This list has the indexes of a service's files in `CleanCopy.env_files`.
ENV_FILES = "dns_search"
PORTS = "dns_opt"

# Compose opens no file for these fields of a service.
_HARMLESS = (
    "command",
    "configs",
    "container_name",
    "depends_on",
    "entrypoint",
    "expose",
    "extra_hosts",
    "hostname",
    "image",
    "labels",
)
# A gate copies these fields, so they must not get values from `.env`.
_VERBATIM = ("links", "network_mode", "networks", "profiles", "secrets")
_REMOTE = re.compile(r"\w+://|git@|github\.com/")
_EMPTY = "empty.env"


class BrokenProject(Exception):
    """Raised for a project that the user must correct."""

    def __init__(self, file: BrokenFile) -> None:
        super().__init__(file.problem)
        self.file = file


@dataclass(frozen=True)
class _File:
    """A Compose file, and the `folder` at which its paths start.

    has_own_variables: True if `include` gives it variables that an override file does not get.
    is_base: True if only `extends` uses it.
    """

    path: Path
    folder: Path
    has_own_variables: bool = False
    is_base: bool = False


class CleanCopy:
    """The copy of a project, in one flat folder. Raises BrokenProject.

    main_files, dot_env: the names of the copies for Compose's command line.
    sources: the file and the line of each service.
    readable_secrets: tells for each secret whether any user of a container can read it.
    """

    def __init__(self, project: Project, files: ManifestFiles) -> None:
        self._files = files
        self._boundary = files.boundary
        self._names: dict[_File, str] = {}
        self._queue: list[_File] = []
        self._size = 0
        self._top = project[0].parent
        self._file = _File(project[0], self._top)
        self._line = 1
        self.contents = {PurePath(_EMPTY): b""}
        self.gaps: Gaps = set()
        self.sources: dict[str, str] = {}
        self.env_files: list[EnvFile] = []
        self.readable_secrets: dict[str, bool] = {}
        self.main_files = [self._name_for(_File(path, self._top)) for path in project]
        try:
            self.dot_env = self._copy_variables(self._find(".env", is_required=False))
            # The queue grows with each `include` and `extends`.
            for file in self._queue:
                self._file, self._line = file, 1
                self._add(self._names[file], dump_tagged(self._document()))
        except InvalidYaml as error:
            self._line = error.line
            raise self._broken(str(error)) from None
        except OSError as error:
            raise self._broken(f"cannot read the project: {error.strerror}") from None

    @property
    def paths(self) -> set[Path]:
        """All Compose files that the project uses."""
        return {file.path for file in self._names}

    @property
    def _place(self) -> str:
        return f"{self._files.name(self._file.path)}:{self._line}"

    def _broken(self, problem: str) -> BrokenProject:
        return BrokenProject(BrokenFile.at(self._place, problem, "correct it"))

    def _name_for(self, file: _File) -> str:
        if file not in self._names:
            self._names[file] = f"{len(self._names)}.yaml"
            self._queue.append(file)
        return self._names[file]

    def _add(self, name: str, text: str) -> None:
        self._size += len(text)
        if self._size > MAX_SCRATCH_BYTES or len(self.contents) > MAX_SCRATCH_FILES:
            raise TooLarge
        self.contents[PurePath(name)] = text.encode()

    def _find(self, entry: object, *, is_required: bool = True) -> Path | None:
        """Return the file for a path, or else note why it is unseen."""
        if not isinstance(entry, str):
            raise self._broken("a path is missing, or is not text")
        path = self._file.folder / entry
        if _REMOTE.match(entry) or has_variables(entry):
            self.gaps.add(Gap(Unseen.COMPOSE_PART, self._place, entry))
        elif self._boundary.is_file(path):
            return self._boundary.resolve(path)
        elif not self._boundary.contains(path):
            self.gaps.add(Gap(Unseen.OUTSIDE, self._place, entry))
        elif is_required:
            self.gaps.add(Gap(Unseen.COMPOSE_PART, self._place, entry))
        return None

    def _copy_variables(self, path: Path | None) -> str:
        if path is None:
            return _EMPTY
        name = f"{len(self.contents)}.env"
        self._add(name, with_defaults(decoded(self._boundary.read(path))))
        return name

    def _mapping(self, value: object, what: str) -> Json:
        if value is None:
            return {}
        if not isinstance(value, dict):
            raise self._broken(f"{what} is not a mapping")
        return value

    def _document(self) -> Json:
        value, lines = load_tagged(decoded(self._boundary.read(self._file.path)))
        document = self._mapping(value, "the document")
        for name, secret in self._mapping(_untagged(document.get("secrets")), "secrets").items():
            self.readable_secrets[name] = self._is_readable(
                self._mapping(_untagged(secret), "a secret")
            )
        includes = list(filter(None, map(self._include, listed(document.get("include")))))
        services = {}
        for name, service in self._mapping(document.get("services"), "services").items():
            self._line = lines.get(id(_untagged(service)), 1)
            if not self._file.is_base:
                self.sources.setdefault(name, self._place)
            services[name] = _below_tag(self._service, service)
        if includes:
            return {"include": includes, "services": services}
        return {"services": services}

    def _is_readable(self, secret: Json) -> bool:
        if "file" in secret:
            # Compose mounts the file with the mode that it has on the host.
            return self._boundary.is_readable_by_all(self._file.folder / str(secret["file"]))
        return "environment" in secret

    def _include(self, entry: object) -> Json | None:
        fields = entry if isinstance(entry, dict) else {"path": entry}
        paths = list(filter(None, map(self._find, listed(fields.get("path")))))
        if not paths:
            return None
        folder = paths[0].parent
        if directory := fields.get("project_directory"):
            folder = Path(os.path.normpath(self._file.folder / str(directory)))
        env_files = list(map(self._find, listed(fields.get("env_file"))))
        if not env_files and folder != self._top and self._boundary.is_file(folder / ".env"):
            env_files = [folder / ".env"]
        has_own_variables = self._file.has_own_variables or bool(env_files)
        return {
            "path": [self._name_for(_File(path, folder, has_own_variables)) for path in paths],
            "env_file": list(dict.fromkeys(map(self._copy_variables, [None, *env_files]))),
        }

    def _service(self, value: object) -> Json:
        service = self._mapping(value, "a service")
        cleaners: dict[str, Callable[[object], object]] = {
            **dict.fromkeys(_HARMLESS, partial(_texts, with_defaults)),
            **dict.fromkeys(_VERBATIM, partial(_texts, _verbatim)),
            "volumes": _volumes,
            "environment": self._environment,
            "healthcheck": partial(self._only, ("test", "disable"), "false"),
            "deploy": partial(self._only, ("replicas",), "1"),
            "scale": partial(_texts, partial(with_defaults, default="1")),
        }
        clean = {key: _below_tag(cleaners[key], service[key]) for key in service if key in cleaners}
        if "ports" in service:
            clean[PORTS] = _below_tag(_ports, service["ports"])
        if "env_file" in service:
            first = len(self.env_files)
            clean["env_file"] = _below_tag(self._env_files, service["env_file"])
            indexes = list(map(str, range(first, len(self.env_files))))
            clean[ENV_FILES] = _below_tag(lambda _: indexes, service["env_file"])
        if "extends" in service and (base := self._extends(service["extends"])):
            clean["extends"] = base
        return clean

    def _only(self, keys: tuple[str, ...], default: str, value: object) -> object:
        fields = self._mapping(value, "deploy or healthcheck")
        kept = {key: fields[key] for key in keys if key in fields}
        return _texts(partial(with_defaults, default=default), kept)

    def _extends(self, value: object) -> Json | None:
        fields = value if isinstance(value, dict) else {"service": value}
        base: Json = {"service": with_defaults(str(fields.get("service")))}
        if "file" not in fields:
            return base
        path = self._find(fields["file"])
        if path is None:
            return None
        file = replace(self._file, path=path, folder=path.parent, is_base=True)
        return base | {"file": self._name_for(file)}

    def _environment(self, value: object) -> Json:
        if isinstance(value, list):
            if not all(isinstance(item, str) for item in value):
                raise self._broken("an item of environment is not NAME=VALUE")
            parts = (item.partition("=") for item in value)
            value = {name: text if sign else None for name, sign, text in parts}
        clean: Json = {}
        for name, text in self._mapping(value, "environment").items():
            if not name.startswith(WRITTEN):
                clean[name] = _texts(with_defaults, text)
                clean[WRITTEN + name] = _below_tag(partial(self._written, name), text)
        return clean

    def _written(self, name: str, value: object) -> str:
        text = f"${{{name}}}" if value is None else str(value)
        if self._file.has_own_variables and has_variables(text):
            # This text is never printed, so the gate does not share the variable.
            text = "$NAME of an included project"
        return _verbatim(text)

    def _env_files(self, value: object) -> list[Json]:
        copies: list[Json] = []
        for entry in listed(value):
            fields = entry if isinstance(entry, dict) else {"path": entry}
            is_required = fields.get("required") not in (False, "false")
            found = self._find(fields.get("path"), is_required=is_required)
            syntax = "raw" if fields.get("format") == "raw" else ""
            path = PurePath(os.path.relpath(self._file.folder, self._top), str(fields["path"]))
            is_unseen = is_required and not found
            self.env_files.append(EnvFile(path.as_posix(), is_required, syntax, is_unseen))
            if found:
                copies.append({"path": self._copy_variables(found), "required": True})
                if syntax:
                    copies[-1]["format"] = syntax
        return copies


def _volumes(value: object) -> object:
    """Drop the options of the long syntax, because a mark is neither true nor false."""
    volumes: list[object] = []
    for volume in listed(value):
        if isinstance(volume, dict):
            volumes.append({"type": "volume", "target": volume.get("target")})
        else:
            volumes.append(volume)
    return _texts(with_defaults, volumes)


def _ports(value: object) -> list[str]:
    texts = []
    for port in listed(value):
        if isinstance(port, dict):
            texts.append(
                f"{port.get('published', '')}:{port.get('target')}/{port.get('protocol', 'tcp')}"
            )
        else:
            texts.append(str(port))
    return list(dict.fromkeys(map(with_defaults, texts)))


def _verbatim(text: str) -> str:
    return text.replace("$", "$$")


def _untagged(value: object) -> object:
    return value.value if isinstance(value, Tagged) else value


def _below_tag(change: Callable[[object], object], value: object) -> object:
    """Change a value, and keep its `!reset` or `!override`."""
    if not isinstance(value, Tagged):
        return change(value)
    if value.tag == "!reset":
        return Tagged(value.tag, None)
    return Tagged(value.tag, change(value.value))


def _texts(change: Callable[[str], str], value: object) -> object:
    """Change all texts in a value, except its keys."""
    match value:
        case str():
            return change(value)
        case list():
            return [_texts(change, item) for item in value]
        case dict():
            return {key: _texts(change, item) for key, item in value.items()}
        case Tagged():
            return Tagged(value.tag, _texts(change, value.value))
        case _:
            return value

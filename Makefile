# All tasks of the project. Each target installs what it needs the first time you run it.
#
#   SUITE=...    the suite for `make test` or `make bench`
#   ARGS=...     more arguments for the command that a target runs
#   PYTHON=...   the interpreter (default: the version in .python-version, or else python3)
#   WORKERS=...  the number of processes for the slower suites (default: one for each core, but at
#                least 4, because their tests mostly wait)
#   WAIT4X=...   the full build of wait4x, for `make bench` (default: wait4x-full in
#                ~/.cache/service-precheck)

MAKEFLAGS += --no-print-directory
.DEFAULT_GOAL := help
.DELETE_ON_ERROR:
# Without cached bytecode, each test process would compile everything again.
unexport PYTHONDONTWRITEBYTECODE
export PIP_DISABLE_PIP_VERSION_CHECK := 1

# atheris and cassandra-driver have no wheels for Python 3.15 yet, so .python-version names 3.14.
PYTHON_VERSION := $(shell cat .python-version)
# A command with the right name may not work: version managers leave launchers for disabled versions,
# and Debian's Python has no ensurepip. So each candidate has to run and import the module $(1).
CANDIDATES := python$(PYTHON_VERSION) python3
find-python = $(shell for candidate in $(CANDIDATES); do \
	"$$candidate" -c 'import sys, $(1); sys.exit(sys.version_info < (3, 14))' 2>/dev/null \
	&& command -v "$$candidate" && break; done)

WORKERS ?= $(shell cores=$$(getconf _NPROCESSORS_ONLN 2>/dev/null || echo 1); \
	if [ "$$cores" -gt 4 ]; then echo "$$cores"; else echo 4; fi)

BIN := .venv/bin
SUITE :=
TEST_SUITES := fast slow lowest newest system services image docker cluster policy operator wine
BENCH_SUITES := local cluster
# Expands to SUITE, or to the first of the suites $(1) if SUITE is empty.
suite = $(or $(filter $(or $(SUITE),$(firstword $(1))),$(1)),unknown)

.PHONY: help
help:
	@awk -F ':.*## ' '/^##@ / { print substr($$0, 5) } \
		/^[a-z-]+:.*## / { printf "  %-17s%s\n", $$1, $$2 }' $(MAKEFILE_LIST)

##@ For every change:

.PHONY: test
test: test-$(call suite,$(TEST_SUITES)) ## run the fast tests, or a slower SUITE (see CONTRIBUTING.md)

.PHONY: format
format: .venv/dev.stamp ## format the code, and apply the linter's automatic fixes
	$(BIN)/ruff format .
	$(BIN)/ruff check --fix .

.PHONY: check
check: .venv/dev.stamp ## check the format, the linter's rules, types, imports and workflows
	$(BIN)/ruff format --check .
	$(BIN)/ruff check .
	$(BIN)/mypy src harness tools image bench docgen
	$(BIN)/mypy --platform darwin --no-warn-unreachable --cache-dir .mypy_cache/macos src
	$(BIN)/lint-imports
	$(BIN)/zizmor --offline --quiet --strict-collection .github/workflows action.yml

.PHONY: docs
docs: .venv/dev.stamp ## update the generated parts of the documentation and of deploy/
	$(BIN)/python -m tools.deploy
	$(BIN)/python -m bench.docs_tables $(ARGS)
	$(BIN)/python -m docgen.page_picture

.PHONY: test-all
# The fast tests come first, while .venv still has only the group `test`.
test-all: test-fast check $(TEST_SUITES:%=test-%) ## run all checks and suites (150 minutes; needs root and Debian)

##@ Other tasks:

.PHONY: demo
demo: .venv/package.stamp ## watch a gate wait for a database that is being set up
	@$(BIN)/precheck demo

.PHONY: site
site: .venv/docs.stamp ## build the site in build/site, and check its links
	$(BIN)/python -m docgen.site

.PHONY: serve
serve: .venv/docs.stamp ## serve the site while you edit it (ARGS="-a HOST:PORT")
	@.venv/docs/bin/zensical serve $(ARGS)

.PHONY: image
image: dist/image.stamp ## build the container images in dist (needs Debian 12 or later)

.PHONY: bench
bench: bench-$(call suite,$(BENCH_SUITES)) ## run the benchmarks (SUITE=local or cluster)

.PHONY: fuzz
fuzz: .venv/fuzz.stamp ## look for inputs that break the code (an hour; needs x86-64)
	$(BIN)/python -m tests.fuzz $(ARGS)

# uv can write one lock file for all supported versions of Python. It has its own environment, so
# that `make lock` works even if the lock files are broken.
UV := uv==0.14.1
LOCK = .venv-lock/bin/uv pip compile --quiet --generate-hashes --system-certs \
	--no-emit-index-url --no-emit-find-links --no-emit-package service-precheck \
	--custom-compile-command "make lock" --python-version $(PYTHON_VERSION) $(ARGS)
LIKE_DEV := --constraints requirements/dev.txt
# Only rich's Markdown, syntax highlighting and tracebacks import these, and we use none of them.
FOR_IMAGE := --python-platform linux $(LIKE_DEV) \
	$(addprefix --no-emit-package=,markdown-it-py mdurl pygments)

.PHONY: lock
lock: PYTHON ?= $(call find-python,ensurepip)
lock: python ## pin the packages in requirements/ (ARGS=--upgrade)
	test -x .venv-lock/bin/uv || { "$(PYTHON)" -m venv .venv-lock && \
		.venv-lock/bin/python -m pip install --quiet $(UV); }
	for group in dev docs fuzz; do \
		$(LOCK) --universal --group $$group -o requirements/$$group.txt || exit; \
	done
	$(LOCK) --universal $(LIKE_DEV) --group test -o requirements/test.txt
	$(LOCK) --universal $(LIKE_DEV) --group build -o requirements/build.txt
	$(LOCK) --universal --group test --all-extras pyproject.toml -o requirements/newest.txt
	$(LOCK) --universal --group test --all-extras pyproject.toml -o requirements/lowest.txt \
		--resolution lowest-direct
	$(LOCK) $(FOR_IMAGE) --extra cli pyproject.toml -o requirements/image.txt
	$(LOCK) $(FOR_IMAGE) --group drivers --all-extras pyproject.toml -o requirements/image-full.txt
	$(LOCK) --universal requirements/django-projects.in -o requirements/django-projects.txt

.PHONY: names
names: .venv/dev.stamp ## set REPOSITORY, IMAGE and the image's tag everywhere (see RELEASING.md)
	@$(BIN)/python -m tools.names "$(REPOSITORY)" "$(IMAGE)"
	@$(BIN)/python -m bench.docs_tables

.PHONY: release-dry-run
release-dry-run: dist/image.stamp dist/package.stamp ## build all files in dist, and test the release without publishing
	@$(BIN)/python -m tools.install image
	$(BIN)/python -m image.release dry-run

.PHONY: clean
clean: ## remove all files that the other targets created here
	rm -rf .venv .venv-lock .cache build dist .coverage .coverage.* .hypothesis .import_linter_cache \
		.mypy_cache .pytest_cache .ruff_cache
	find . -path ./.git -prune -o -type d -name __pycache__ -prune -exec rm -rf {} +

# The suites. contributing/tests.md describes them.

PYTEST = $(BIN)/python -m pytest
SERVERS = @$(BIN)/python -m tools.install
# These options leave out the suites that have folders of their own.
LOCAL_TESTS = -n $(WORKERS) --dist worksteal \
	--ignore=tests/image --ignore=tests/docker --ignore=tests/cluster --ignore=tests/operator \
	--ignore=tests/policy --ignore-glob='*/real'
# The tests of the code that uses libraries.
LIBRARY_TESTS = $(LOCAL_TESTS) -m 'not system' tests/cli tests/report tests/stack/shell \
	tests/net/test_http1.py tests/net/test_http2.py tests/net/test_tls.py \
	tests/protocols/test_tls.py tests/protocols/http tests/protocols/grpc tests/protocols/mysql \
	tests/kubernetes/test_kubeconfig.py tests/monitor/test_endpoints.py tests/monitor/test_server.py \
	tests/monitor/test_status_page.py tests/test_imports.py tests/net/aws tests/protocols/sql/test_probe.py \
	tests/formats tests/discovery/test_files.py

.PHONY: $(TEST_SUITES:%=test-%) test-unknown $(BENCH_SUITES:%=bench-%) bench-unknown

test-fast: .venv/test.stamp
	$(PYTEST) --quiet $(ARGS)

test-slow: .venv/dev.stamp
	$(PYTEST) $(LOCAL_TESTS) -m 'slow and not system' $(ARGS)

test-lowest test-newest: test-%: .venv/%/stamp
	.venv/$*/bin/python -m pytest $(LIBRARY_TESTS) $(ARGS)

test-system: .venv/dev.stamp .venv/docs.stamp
	$(SERVERS) base
	$(PYTEST) $(LOCAL_TESTS) -m system $(ARGS)

test-services: .venv/dev.stamp
	$(SERVERS) base services $(if $(filter smoke,$(ARGS)),,rust)
	$(PYTEST) $(wildcard tests/*/real tests/*/*/real) -n $(WORKERS) --dist loadfile \
		-m services $(ARGS)

test-image: dist/image.stamp dist/package.stamp
	$(SERVERS) base image
	$(PYTEST) tests/image -n 3 --dist loadfile -m image $(ARGS)

test-docker: dist/image.stamp
	$(SERVERS) docker
	$(PYTEST) tests/docker -n 3 --dist loadfile -m docker $(ARGS)

test-cluster: dist/image.stamp
	$(SERVERS) cluster
	$(PYTEST) tests/cluster -n 3 --dist loadfile -m cluster $(ARGS)

test-policy: dist/image.stamp
	$(SERVERS) policy
	PRECHECK_API_SERVER=1.36 $(PYTEST) tests/policy -m policy $(ARGS)
	PRECHECK_API_SERVER=1.36 $(PYTEST) tests/cluster/test_policy.py tests/cluster/test_early_pull.py \
		-n 3 -m cluster $(ARGS)
	PRECHECK_API_SERVER=1.36 $(PYTEST) tests/cluster/test_chart.py -m cluster $(ARGS)

test-operator: dist/image.stamp
	$(SERVERS) operator
	$(PYTEST) tests/operator -m operator $(ARGS)

test-wine: .venv/dev.stamp
	$(SERVERS) wine
	$(BIN)/python -m tests.laptop.under_wine $(ARGS)

test-unknown:
	$(error "$(SUITE)" is not a suite; use one of: $(TEST_SUITES))

bench-local: dist/image.stamp
	$(SERVERS) base services
	$(BIN)/python -m bench $(ARGS)

bench-cluster: dist/image.stamp
	$(SERVERS) base cluster nelm
	$(BIN)/python -m bench.cluster $(ARGS)

bench-unknown:
	$(error "$(SUITE)" is not a suite; use one of: $(BENCH_SUITES))

# The environments, and the files in dist.

# Check that there is a Python that can create virtual environments.
.PHONY: python
python: PYTHON ?= $(call find-python,ensurepip)
python:
	@test -n "$(PYTHON)" || { echo "no Python 3.14 or later with ensurepip found;" \
		"set PYTHON=/path/to/python" >&2; exit 1; }

# `uv run` creates this environment, too, but without pip.
.venv/bin/pip: PYTHON ?= $(call find-python,ensurepip)
.venv/bin/pip: | python
	@test -x $(BIN)/python || "$(PYTHON)" -m venv .venv
	@test -x $@ || $(BIN)/python -m ensurepip --default-pip >/dev/null

# The group `dev` includes the group `test`, with the same versions, so they share an environment.
.venv/test.stamp .venv/dev.stamp: .venv/%.stamp: requirements/%.txt pyproject.toml | .venv/bin/pip
	$(BIN)/python -m pip install --quiet --no-deps --require-hashes -r $<
	$(BIN)/python -m pip install --quiet --no-deps --no-build-isolation --editable .
	@touch $@

# The demo needs only the package, which installs much faster than the tools.
.venv/package.stamp: pyproject.toml | .venv/bin/pip
	@$(BIN)/python -m pip install --quiet --editable '.[cli]'
	@touch $@

.venv/lowest/bin/python: | .venv/bin/pip
	$(BIN)/python -m venv $(@:/bin/python=)

.venv/newest/bin/python: | .venv/dev.stamp
	$(SERVERS) python
	"$$($(BIN)/python -c 'from tools.servers.paths import cache; print(cache())')/bin/python3.15" -m venv .venv/newest

.venv/%/stamp: requirements/%.txt pyproject.toml | .venv/%/bin/python
	$(@D)/bin/python -m pip install --quiet --no-deps --require-hashes -r $<
	$(@D)/bin/python -m pip install --quiet --no-deps --no-build-isolation --editable .
	@touch $@

.venv/docs.stamp: requirements/docs.txt | .venv/bin/pip
	$(BIN)/python -m venv .venv/docs
	.venv/docs/bin/python -m pip install --quiet --no-deps --require-hashes -r $<
	@touch $@

.venv/fuzz.stamp: requirements/fuzz.txt | .venv/dev.stamp
	$(BIN)/python -m pip install --quiet --no-deps --require-hashes -r requirements/fuzz.txt
	@touch $@

dist/image.stamp: $(shell find src image -type f -not -name '*.pyc' 2>/dev/null) pyproject.toml README.md LICENSE $(wildcard requirements/image*.txt) | .venv/dev.stamp
	$(BIN)/python -m image.build
	@touch $@

dist/package.stamp: $(shell find src -type f -not -name '*.pyc' 2>/dev/null) pyproject.toml README.md LICENSE | .venv/dev.stamp
	rm -f dist/service_precheck-*
	$(BIN)/python -m build --no-isolation --outdir dist >/dev/null
	$(BIN)/python -m twine check --strict dist/service_precheck-*
	@touch $@

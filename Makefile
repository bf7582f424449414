# All tasks of the project. Each target installs what it needs the first time you run it.
#
#   PYTHON=...   the interpreter (default: the first Python 3.11 or later that is found)
#   WORKERS=...  the number of test processes (default: one for each core, but at least 4,
#                because most tests mostly wait)
#   WAIT4X=...   the full build of wait4x, for `make bench` (default: wait4x-full in
#                ~/.cache/service-precheck)
#   ARGS=...     more arguments for the command, in the targets for tests, benchmarks, demo, docs
#                and lock

MAKEFLAGS += --no-print-directory
.DEFAULT_GOAL := help
.DELETE_ON_ERROR:
# Without cached bytecode, each test process would compile everything again.
unexport PYTHONDONTWRITEBYTECODE
export PIP_DISABLE_PIP_VERSION_CHECK := 1

# A command named python3.12 may not work: version managers leave launchers for disabled versions,
# and Debian's Python has no ensurepip. So each candidate has to run and import the module $(1).
CANDIDATES := python3 python3.14 python3.13 python3.12 python3.11 /usr/bin/python3
find-python = $(shell for candidate in $(CANDIDATES); do \
	"$$candidate" -c 'import sys, $(1); sys.exit(sys.version_info < (3, 11))' 2>/dev/null \
	&& command -v "$$candidate" && break; done)

WORKERS ?= $(shell cores=$$(getconf _NPROCESSORS_ONLN 2>/dev/null || echo 1); \
	if [ "$$cores" -gt 4 ]; then echo "$$cores"; else echo 4; fi)

BIN := .venv/bin
PYTEST = $(BIN)/python -m pytest
LOCAL_TESTS = -n $(WORKERS) --dist worksteal \
	--ignore=tests/image --ignore=tests/docker --ignore=tests/cluster --ignore-glob='*/real'
# The tests of the code that uses libraries.
LIBRARY_TESTS = $(LOCAL_TESTS) -m 'not system' tests/cli tests/report tests/stack/shell \
	tests/net/test_http1.py tests/net/test_http2.py tests/net/test_tls.py \
	tests/protocols/test_tls.py tests/protocols/http tests/protocols/grpc tests/protocols/mysql \
	tests/kubernetes/test_kubeconfig.py tests/monitor/test_pages.py tests/monitor/test_server.py \
	tests/monitor/test_status_page.py tests/test_imports.py tests/aws tests/protocols/sql/test_probe.py
# uv can write one lock file for all supported versions of Python. It has its own environment, so
# that `make lock` works even if the lock files are broken.
UV := uv==0.13.9
LOCK = .venv-lock/bin/uv pip compile --quiet --python-version 3.11 --generate-hashes --system-certs \
	--no-emit-index-url --no-emit-find-links --custom-compile-command "make lock" $(ARGS)

.PHONY: help
help: ## list these targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  %-16s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

.PHONY: demo
demo: .venv/package.stamp ## watch a gate wait for services that start one after another (15 seconds)
	@$(BIN)/precheck demo $(ARGS)

.PHONY: test
test: .venv/dev.stamp ## run the main tests (ten minutes on two slow cores; needs only Python)
	$(PYTEST) $(LOCAL_TESTS) -m 'not system and not slow' $(ARGS)

.PHONY: slow-test
slow-test: .venv/dev.stamp ## run the tests with thousands of attempts or damaged replies (needs only Python)
	$(PYTEST) $(LOCAL_TESTS) -m slow $(ARGS)

.PHONY: lowest-test
lowest-test: .venv/lowest/stamp ## test with the lowest versions of the libraries (needs Python 3.11 or 3.12)
	.venv/lowest/bin/python -m pytest $(LIBRARY_TESTS) $(ARGS)

.PHONY: newest-test
newest-test: .venv/newest/stamp ## test with the newest libraries (downloads the newest Python with micromamba)
	.venv/newest/bin/python -m pytest $(LIBRARY_TESTS) $(ARGS)

.PHONY: system-test
system-test: .venv/dev.stamp .venv/docs.stamp servers ## run the tests that need root or other programs (installs DNS servers, proxies and Chromium)
	$(PYTEST) $(LOCAL_TESTS) -m system $(ARGS)

.PHONY: macos-test
macos-test: .venv/dev.stamp ## run the tests that a Mac can run: they need neither Linux nor other servers
	$(PYTEST) tests/test_macos.py tests/targets tests/engine/test_gate.py tests/net/test_tls.py $(ARGS)

.PHONY: services-test
services-test: .venv/dev.stamp ## test the probes and the monitor with real databases, message queues and other services
	@$(BIN)/python -m tools.servers base services
	$(PYTEST) $(wildcard tests/*/real tests/protocols/*/real) -n $(WORKERS) --dist loadfile $(ARGS)

.PHONY: cluster-test
cluster-test: .venv/dev.stamp cluster-servers image ## test the image on a real Kubernetes on this machine (needs root, Debian, Go and micromamba)
	$(PYTEST) tests/cluster -n 3 --dist loadfile $(ARGS)

.PHONY: cluster-up
cluster-up: .venv/dev.stamp cluster-servers image ## start that Kubernetes with the image, and print how to use its kubectl
	@$(BIN)/python -m tools.cluster up

.PHONY: cluster-down
cluster-down: .venv/dev.stamp ## stop that Kubernetes and remove everything it created
	@$(BIN)/python -m tools.cluster down

.PHONY: fuzz
fuzz: .venv/fuzz.stamp ## look for inputs that break the code, for an hour (needs x86-64; see CONTRIBUTING.md)
	$(BIN)/python -m tests.fuzz $(ARGS)

.PHONY: check
check: .venv/dev.stamp ## check the format, lint, types (also for macOS) and import rules
	$(BIN)/ruff format --check .
	$(BIN)/ruff check .
	$(BIN)/mypy $(wildcard src tests tools image bench)
	$(BIN)/mypy --platform darwin --no-warn-unreachable --cache-dir .mypy_cache/macos src
	$(BIN)/lint-imports

.PHONY: docs
docs: .venv/dev.stamp ## update the tables and the picture of the monitor's page in the documentation from the code
	$(BIN)/python -m bench.docs_tables $(ARGS)
	$(BIN)/python -m tools.page_picture

.PHONY: site
site: .venv/docs.stamp ## build the documentation's site in build/site, and check its links
	$(BIN)/python -m tools.site

.PHONY: serve
serve: .venv/docs.stamp ## serve that site on this machine, and print its address (ARGS="-a localhost:PORT")
	@.venv/docs/bin/zensical serve $(ARGS)

.PHONY: picture
picture: .venv/dev.stamp ## create the picture in the README from a real run (needs root and Debian)
	@$(BIN)/python -m tools.servers base services
	$(BIN)/python -m tools.picture

.PHONY: format
format: .venv/dev.stamp ## format the code and apply the linter's automatic fixes
	$(BIN)/ruff format .
	$(BIN)/ruff check --fix .

.PHONY: coverage
coverage: .venv/dev.stamp .venv/docs.stamp servers ## run the main tests and report their branch coverage
	$(BIN)/coverage erase
	$(BIN)/coverage run -m pytest $(LOCAL_TESTS) $(ARGS)
	$(BIN)/coverage combine --quiet
	$(BIN)/coverage report

.PHONY: bench
bench: .venv/dev.stamp image ## compare the gate and the monitor with other programs (an hour)
	@$(BIN)/python -m tools.servers base services docker
	$(BIN)/python -m tools.fetch_wait4x
	$(BIN)/python -m bench $(if $(WAIT4X),--wait4x "$(WAIT4X)") $(ARGS)

.PHONY: bench-cluster
bench-cluster: .venv/dev.stamp servers cluster-servers image ## compare them on a real Kubernetes (two hours)
	$(BIN)/python -m tools.fetch_wait4x
	$(BIN)/python -m bench.cluster $(ARGS)

.PHONY: bench-outages
bench-outages: .venv/dev.stamp .venv/outages/stamp ## measure the monitor in outages of two public applications (20 minutes)
	@$(BIN)/python -m tools.servers base services
	$(BIN)/python -m bench.outages $(ARGS)

.PHONY: image
image: dist/image.stamp ## build the container images in dist (needs Debian 12 or 13)

.PHONY: image-test
image-test: dist/image.stamp dist/package.stamp ## test the container images (needs root and runc)
	@$(BIN)/python -m tools.servers image
	$(PYTEST) tests/image -n 3 --dist loadfile $(ARGS)

.PHONY: docker-test
docker-test: dist/image.stamp ## test the image with a real Docker engine and Compose (needs root, Debian and micromamba)
	@$(BIN)/python -m tools.servers docker
	$(PYTEST) tests/docker -n 3 --dist loadfile $(ARGS)

.PHONY: package
package: dist/package.stamp ## build the Python package in dist: a wheel and a source archive

.PHONY: names
names: .venv/package.stamp ## name the owner's REPOSITORY=OWNER/NAME and IMAGE everywhere (see RELEASING.md)
	@$(BIN)/python -m tools.names "$(REPOSITORY)" "$(IMAGE)"

.PHONY: release-dry-run
release-dry-run: image package ## rehearse a release: everything except signing and uploading
	@$(BIN)/python -m tools.servers image
	$(BIN)/python -m image.release dry-run

.PHONY: release-check
release-check: image package ## check that the change log, the tag and the built files have the same version
	$(BIN)/python -m image.release check

# This builds nothing: it pushes the files that an earlier job built and tested.
.PHONY: release-image
release-image: .venv/dev.stamp ## push the images and sign them
	$(BIN)/python -m image.release image

.PHONY: lock
lock: PYTHON ?= $(call find-python,ensurepip)
lock: python ## pin the packages in requirements (ARGS=--upgrade for newer versions)
	test -x .venv-lock/bin/uv || { "$(PYTHON)" -m venv .venv-lock && \
		.venv-lock/bin/python -m pip install --quiet $(UV); }
	$(LOCK) --universal --output-file requirements/dev.txt requirements/dev.in pyproject.toml
	for name in airflow build docs fuzz; do \
		$(LOCK) --universal --output-file requirements/$$name.txt requirements/$$name.in || exit; \
	done
	$(LOCK) --universal --output-file requirements/outages.txt requirements/outages.in pyproject.toml
	$(LOCK) --python-platform linux --constraints requirements/dev.txt \
		--output-file requirements/image.txt pyproject.toml
	$(LOCK) --python-platform linux --constraints requirements/dev.txt --all-extras \
		--output-file requirements/image-full.txt requirements/image-full.in pyproject.toml
	$(LOCK) --universal --all-extras --resolution lowest-direct \
		--output-file requirements/lowest.txt requirements/versions.in pyproject.toml
	$(LOCK) --universal --all-extras \
		--output-file requirements/newest.txt requirements/versions.in pyproject.toml

.PHONY: clean
clean: ## remove all files that the other targets created here
	rm -rf .venv .venv-lock .cache build dist .coverage .coverage.* .hypothesis .import_linter_cache \
		.mypy_cache .pytest_cache .ruff_cache
	find . -path ./.git -prune -o -type d -name __pycache__ -prune -exec rm -rf {} +

# The servers and tools that the tests use. This is quick if nothing is missing.
.PHONY: servers
servers: .venv/dev.stamp
	@$(BIN)/python -m tools.servers base

.PHONY: cluster-servers
cluster-servers: .venv/dev.stamp
	@$(BIN)/python -m tools.servers cluster

.PHONY: go-servers
go-servers: .venv/dev.stamp
	@$(BIN)/python -m tools.servers go

# Check that there is a Python that can create virtual environments.
.PHONY: python
python: PYTHON ?= $(call find-python,ensurepip)
python:
	@test -n "$(PYTHON)" || { echo "no Python 3.11 or later with ensurepip found (Debian: python3-venv);" \
		"set PYTHON=/path/to/python" >&2; exit 1; }

.venv/bin/python: PYTHON ?= $(call find-python,ensurepip)
.venv/bin/python: | python
	"$(PYTHON)" -m venv .venv

.venv/dev.stamp: requirements/dev.txt pyproject.toml | .venv/bin/python
	$(BIN)/python -m pip install --quiet --no-deps --require-hashes -r requirements/dev.txt
	$(BIN)/python -m pip install --quiet --no-deps --no-build-isolation --editable .
	@touch $@

# The demo needs only the package, which installs much faster than the tools.
.venv/package.stamp: pyproject.toml | .venv/bin/python
	@$(BIN)/python -m pip install --quiet --editable .
	@touch $@

.venv/lowest/bin/python .venv/outages/bin/python: | .venv/bin/python
	$(BIN)/python -m venv $(@:/bin/python=)

.venv/newest/bin/python: | .venv/dev.stamp
	@$(BIN)/python -m tools.servers python
	"$$($(BIN)/python -c 'from tools.servers.paths import cache; print(cache())')/bin/python3.15" -m venv .venv/newest

.venv/%/stamp: requirements/%.txt pyproject.toml | .venv/%/bin/python
	$(@D)/bin/python -m pip install --quiet --no-deps --require-hashes -r $<
	$(@D)/bin/python -m pip install --quiet --no-deps --no-build-isolation --editable .
	@touch $@

.venv/docs.stamp: requirements/docs.txt | .venv/bin/python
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

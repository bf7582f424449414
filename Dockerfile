# Build the image on any machine with Docker:
#
#     docker build -t service-precheck .
#     docker build -t service-precheck:full --build-arg VARIANT=full .
#
# `make image` builds the same files on Debian, with a reproducible digest (docs/installation.md).

# The builder does not run the files it collects, so it needs no emulator for another architecture.
FROM --platform=$BUILDPLATFORM python:3.14-slim-trixie AS build
WORKDIR /project
COPY requirements requirements
RUN python3 -m venv /venv && /venv/bin/pip install --require-hashes -r requirements/build.txt
COPY . .
ARG TARGETARCH
ARG VARIANT=default
RUN /venv/bin/python -m image.root /image --architecture "$TARGETARCH" --variant "$VARIANT"

# A test compares these settings with those of `make image`.
FROM scratch
COPY --from=build /image /
ENV PATH=/precheck/bin
WORKDIR /
USER 65532:65532
ENTRYPOINT ["/precheck/bin/service-precheck"]
LABEL org.opencontainers.image.title="service-precheck" \
      org.opencontainers.image.description="Waits until the services that your application depends on are ready, and reports what is in the way." \
      org.opencontainers.image.licenses="MIT" \
      org.opencontainers.image.source="https://github.com/OWNER/service-precheck" \
      org.opencontainers.image.version="0.9.0"

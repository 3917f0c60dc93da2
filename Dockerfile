# docker build --build-arg QUORATE_COMMIT="$(git rev-parse HEAD)" --tag quorate .
# docker run --rm --user "$(id -u)" --volume "$PWD:/runs" quorate run stale-read
ARG BUILD_IMAGE=docker.io/library/rust:1-bookworm
ARG RUN_IMAGE=docker.io/library/debian:bookworm-slim

FROM ${BUILD_IMAGE} AS build
WORKDIR /quorate
COPY . .
ARG QUORATE_COMMIT
RUN cargo install --locked --path . --root /installed

FROM ${RUN_IMAGE}
# Certificates for TLS and object storage; the rest for partitions, remote hosts and the example programs.
RUN apt-get update \
    && apt-get install --yes --no-install-recommends ca-certificates iproute2 nftables openssh-client python3 \
    && rm -rf /var/lib/apt/lists/*
COPY --from=build /installed/bin/quorate /usr/local/bin/quorate
COPY LICENSE /usr/share/doc/quorate/copyright
WORKDIR /runs
ENTRYPOINT ["quorate"]
CMD ["--help"]

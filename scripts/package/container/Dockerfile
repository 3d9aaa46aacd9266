# From the root of the clone: docker build -f scripts/package/container/Dockerfile -t casbook .
FROM gcc:16-trixie AS toolchain
RUN apt-get update && apt-get install -y --no-install-recommends python3-pip && \
    pip install --break-system-packages 'cmake==4.4.*'

FROM toolchain AS build
WORKDIR /source
COPY scripts/setup scripts/setup
RUN scripts/setup build package
COPY . .
RUN cmake -B build -G Ninja && cmake --build build && cd build && cpack -G DEB

FROM debian:13-slim
COPY --from=build /source/build/casbook_*.deb /tmp/
RUN groupadd --system --gid 740 casbook && \
    useradd --system --uid 740 --gid 740 --home-dir /var/lib/casbook casbook && \
    install -d -o casbook -g casbook -m 0750 /var/lib/casbook /var/lib/casbook-key && \
    apt-get update && \
    apt-get install -y --no-install-recommends /tmp/casbook_*.deb && \
    rm -rf /tmp/casbook_*.deb /var/lib/apt/lists/*
COPY scripts/package/container/till.toml /etc/casbook/till.toml
# Once for each new volume, before the first start: docker run --rm -v VOLUME:/var/lib/casbook casbook format till
USER 740:740
VOLUME /var/lib/casbook
EXPOSE 9464 7400/tcp 7400/udp
HEALTHCHECK --start-period=2m CMD ["casbook", "health", "till"]
ENTRYPOINT ["casbook"]
CMD ["serve", "/etc/casbook/till.toml"]

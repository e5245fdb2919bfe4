# The image of a Tholos node with the tholos tool in it:
#
#   docker build -f deploy/container/Dockerfile --build-arg THOLOS_COMMIT="$(git rev-parse HEAD)" -t tholos .
#   docker run -p 9042:9042 tholos
FROM debian:12 AS build
WORKDIR /tholos
COPY deploy/install-dependencies deploy/install-dependencies
RUN deploy/install-dependencies python3-venv \
 && python3 -m venv /opt/cmake && /opt/cmake/bin/pip install 'cmake>=4.4' && ln -s /opt/cmake/bin/cmake /usr/local/bin/
COPY . .
ARG THOLOS_COMMIT
RUN cmake --preset release -DTHOLOS_TESTS=OFF && ninja -C build --quiet tholos
# With --build-arg OPTIMISED=no the image compiles the server once instead of twice, and that server is slower.
ARG OPTIMISED=yes
RUN if [ "$OPTIMISED" = yes ]; then deploy/build-optimised && cp build/optimised/bin/tholosd build/bin/; else ninja -C build --quiet tholosd; fi
RUN deploy/debian/build /packages --programs

FROM debian:12-slim
COPY --from=build /packages/ /packages/
# A number that stays the same: volumes and Kubernetes go by it.
RUN groupadd --system --gid 7000 tholos \
 && useradd --system --uid 7000 --gid 7000 --home-dir /var/lib/tholos --shell /usr/sbin/nologin tholos
RUN apt-get update \
 && apt-get install -y --no-install-recommends /packages/*.deb curl ca-certificates \
 && rm -rf /packages /var/lib/apt/lists/*
COPY deploy/container/tholos-* /usr/bin/
# The commands and mount points of Cassandra's images. A new named volume gets the owner of its mount point.
RUN ln -s /usr/bin/tholos-cassandra-tool /usr/local/bin/nodetool \
 && ln -s /usr/bin/tholos-cassandra-tool /usr/local/bin/cqlsh \
 && ln -s /usr/bin/tholos-node /usr/local/bin/cassandra \
 && ln -s /usr/bin/tholos-node /usr/local/bin/docker-entrypoint.sh \
 && install -d -o 7000 -g 7000 /var/lib/cassandra /var/lib/cassandra/data /bitnami /bitnami/cassandra /bitnami/cassandra/data
USER 7000
WORKDIR /var/lib/tholos
VOLUME /var/lib/tholos
EXPOSE 7000 9042 9043 9180
ENTRYPOINT ["/usr/bin/tholos-node"]

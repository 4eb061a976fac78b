# The ram server, built from this tree. It needs nothing on the host but a container engine:
#
#   docker build --tag ram:local .
#
# docs/operating/deploy.md says how to run it. DEBIAN may be 12 or 13.
ARG DEBIAN=12

FROM debian:${DEBIAN}-slim AS build
# The build dependencies come first, so that a change of the source does not install them again.
COPY packaging/debian/control /dependencies/debian/control
RUN apt-get update && apt-get build-dep -y --no-install-recommends /dependencies
# For RAM_LAYOUT. Without them, the server uses more CPU.
RUN [ "$(uname -m)" != x86_64 ] || \
    apt-get install -y --no-install-recommends bolt-19 python3 || true
COPY . /source
WORKDIR /build
ARG DEBEMAIL
# The number of compiler processes. Empty: one for each processor.
ARG JOBS
# OFF keeps the plain binary, which is reproducible.
ARG RAM_LAYOUT=ON
RUN /source/packaging/source --output . && \
    tar --extract --file ram-*.tar.gz && \
    cd ram-*/ && \
    dpkg-buildpackage --build=binary --no-sign --jobs-try="${JOBS:-auto}"

FROM debian:${DEBIAN}-slim
COPY --from=build /build/ram_*.deb /tmp/
# The user has a fixed id, to which mounted files can be given. A new volume at /run/ram or /data
# takes over the folder's owner. The slim base would drop the third-party notices in /usr/share/doc.
RUN groupadd --system --gid 999 ram && \
    useradd --system --uid 999 --gid 999 --home-dir / --shell /usr/sbin/nologin ram && \
    install -d -o ram -g ram -m 0750 /run/ram && \
    install -d -o ram -g ram -m 0700 /data && \
    apt-get update && \
    apt-get install -y --no-install-recommends \
      -o 'Dpkg::Options::=--path-include=/usr/share/doc/ram/*' \
      systemd-standalone-sysusers /tmp/ram_*.deb && \
    rm -rf /var/lib/apt/lists/* /tmp/ram_*.deb
# By number: with runAsNonRoot, Kubernetes refuses an image whose user is a name.
USER 999:999
EXPOSE 6379 7379 8080
ENTRYPOINT ["ram"]
CMD ["serve", "--listen", "[::]:6379"]

# The same image as the Dockerfile in the root of the tree, from a Debian package that is already
# built, so without compiling:
#
#   packaging/deb && docker build --tag ram:local --file packaging/Dockerfile build/packages
#
# Add --build-arg DEBIAN=13 if the package was built on Debian 13. See docs/operating/deploy.md.
ARG DEBIAN=12

FROM debian:${DEBIAN}-slim
COPY ram_*.deb /tmp/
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
